"""Measures the *work* of a search by counts, so that decisions that depend on it repeat.

The unit is one call of a user's model, about 70 microseconds. These calls are the cost of most searches.
"""

from collections.abc import Sequence
from math import exp, log

from precede.checker.core.model_calls import ModelCalls
from .outcome import CheckOutcome
from .series import MAX_COUNT

WORK_PER_SECOND = 14_000
TRANSITIONS_PER_CALL, FAULTY_TRANSITIONS_PER_CALL = 1_000, 150
"""The engines take about this many transitions in the time of one call. That is most of a search with few calls. With
faults, a transition must be looked up among all states, and not only among those of one level."""
STATES_PER_CALL = 100
"""The engines store about this many states in the time of one call."""
BUILT_IN_CALLS_PER_CALL = 4
"""Built-in models have immutable states, which need no copies."""


def weigh_counts(calls: ModelCalls, states: float, transitions: float, call_count: float) -> float:
    """Return the work of a search of the model of `calls` that has these counts."""
    call_work = call_count / (BUILT_IN_CALLS_PER_CALL if calls.loaded.built_in else 1)
    transition_work = transitions / (FAULTY_TRANSITIONS_PER_CALL if any(calls.bounds.faults) else TRANSITIONS_PER_CALL)
    return call_work + states / STATES_PER_CALL + transition_work


def measure_work(calls: ModelCalls, states: int, transitions: int) -> float:
    """Return the work so far of the search that is using `calls`."""
    return weigh_counts(calls, states, transitions, sum(calls.marks.values()))


def predict_work(smaller: Sequence[CheckOutcome], sends: int) -> float:
    """Predict the work with `sends` sends from the finished searches with 1, 2, ... sends."""
    calls = [measure_work(outcome.problem.calls, 0, 0) for outcome in smaller]
    states = [outcome.result.distinct_states or outcome.result.local_states or 0 for outcome in smaller]
    return extrapolate_geometrically(calls, sends) + extrapolate_geometrically(states, sends) / STATES_PER_CALL


def extrapolate_geometrically(counts: Sequence[float], sends: int) -> float:
    """Extrapolate the `counts` for 1, 2, ... sends, if each further send multiplies them as the last one did."""
    *_, before, last = 1.0, *(max(1.0, count) for count in counts)
    return exp(min(log(MAX_COUNT), log(last) + log(last / before) * (sends - len(counts))))
