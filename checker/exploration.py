"""Model-checks a problem: chooses the engine, runs it, and validates its result.

There are two engines. The *state engine* enumerates global states. *Histories* computes the reachable local states of
each process (thread-modular reachability using causal pasts); it is often faster, but does not always apply. This
module also checks the preconditions of symmetry reduction, and confirms the counterexamples of external programs.
"""

from __future__ import annotations

import time
import warnings
from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from math import log

from .calls import ModelCalls
from .engine import Limits, explore
from .engine.past_detail import FULL
from .errors import ModelError, PropertyError, UsageError
from .histories import FailedCall, explore_histories, why_not
from .histories.applicability import needs_transmissions
from .histories.check import NOT_EXACT
from .histories.confirmation import SHORTER
from .program_verdicts import confirmed
from .progress import Progress
from .properties import is_global, name_of
from .question import AUTOMATIC, BY_STATES, Question
from .result import Result
from .stop_reason import StopReason, is_interrupt
from .symmetric import require_alike
from .vacuity import require_finished_scenario

CALLED_IN_NO_RUN = (
    "the model failed on a step that may not occur in any real run, so global states were searched instead"
)
NOT_SYMMETRIC = "symmetry could not be verified for every call, so all states were searched"
FIRST_STATES = 200_000
"""For a program or a scenario: the number of global states to search before choosing an engine."""
FEW_STATES = 500_000
"""A problem with fewer estimated global states takes a few seconds, and stays with the state engine."""
SHORT_RUNS = 50_000
"""For a larger problem: the number of global states to search for short counterexamples before choosing an engine."""
TRIAL_STATES = 5_000
"""The engines are compared at the smallest number of sends that yields this many global states."""
SHORTEST_WITHIN = 5_000_000
"""After that choice: the number of global states to search for a shorter counterexample than histories found."""
MANY_RUNS = (
    "faults, acknowledgements and relays multiply a program's runs, so this may take long and need much memory; fewer "
    "--sends or --merge-states make it faster"
)


def examine(question: Question, on_progress: Callable[[Progress], None] | None = None) -> Result:
    """Check the properties of a problem with the requested engine, or with the most suitable one.

    histories/README.md, "When this engine is used", explains how `auto` chooses. Raises UsageError if the requested
    engine does not apply, and ModelError if the model breaks its contract.
    """
    program = question.calls.program
    if program is None:
        try:
            return require_finished_scenario(question, _searched(question, on_progress), on_progress)
        except UsageError as error:
            if question.search.assume_symmetry and str(error).startswith("--symmetry"):
                raise UsageError(f"--assume-{str(error).removeprefix('--')}") from None
            raise
    with program:
        result = require_finished_scenario(question, _searched_short_runs_first(question, on_progress), on_progress)
        return confirmed(result, question, program)


def _searched_short_runs_first(question: Question, on_progress: Callable[[Progress], None] | None) -> Result:
    """Search a program. A bug in a short run is reported at once, without waiting for the other properties."""
    limits = question.limits or Limits()
    if question.search != AUTOMATIC or limits.states is not None:
        return _searched(question, on_progress)
    first = _searched(replace(question, limits=replace(limits, states=FIRST_STATES)), on_progress)
    if first.complete or (first.distinct_states or 0) < FIRST_STATES:
        return first
    if first.verdict == "violated":
        return replace(first, stopped="a violation was found; --engine states goes on to decide the other properties")
    program = question.calls.program
    if program and not program.merge_states and (any(question.bounds.faults) or program.answers.has_own_packets):
        warnings.warn(MANY_RUNS, stacklevel=1)
    limits = replace(limits, spent=first.seconds)
    result = _searched(replace(question, limits=limits), on_progress)
    return replace(result, seconds=first.seconds + result.seconds)


def _searched(question: Question, on_progress: Callable[[Progress], None] | None) -> Result:
    search = question.search
    if search.engine == "histories" and search.order != "bfs":
        raise UsageError(
            "--engine histories has no --search, since it does not follow single runs; use --engine states"
        )
    if search.engine == "histories" and search.keep != "rows":
        raise UsageError(f"--engine histories keeps no global states, and so no {search.keep}; use --engine states")
    if search.symmetry:
        require_alike(question.calls, question.bounds, question.properties, question.scenario)
    engines = _Engines(question.limits or Limits(), on_progress)
    if search.engine == "histories":
        return engines.histories(question, SHORTER)
    if search.engine == "states" or not _allows_histories(question):
        return engines.states(question)
    if _is_plain(question):
        return engines.in_all(_histories_then_states(question, engines, SHORTER))
    if search.symmetry or question.calls.program:
        return engines.states(question)
    return engines.in_all(_states_then_faster(question, engines))


class _Engines:
    """Runs several searches, one after another, within the time and state limits of one problem."""

    def __init__(self, limits: Limits, on_progress: Callable[[Progress], None] | None) -> None:
        self.limits = limits
        self.on_progress = on_progress
        self.seconds = 0.0
        self.interrupted: str | None = None

    def states(self, question: Question, most: int | None = None) -> Result:
        """Run the state engine, on about `max_states` global states at most if that is given."""
        search = question.search
        result = explore(
            question.calls, question.bounds, question.properties, search=search.order,
            keep="orbits" if search.symmetry else search.keep, limits=self._left(most), scenario=question.scenario,
            on_progress=self.on_progress, seed=search.seed, walks=search.walks,
        )  # fmt: skip
        self._counted(result)
        if not search.symmetry or search.assume_symmetry:
            return result
        if not result.complete and all(p.verdict != "holds" for p in result.properties):
            return result  # its counterexamples are real runs
        if self._is_symmetric(question):
            return self.in_all(replace(result, symmetry="verified"))
        question.calls.forget_marks()
        full = self.states(replace(question, search=replace(search, symmetry=False)), most)
        return self.in_all(replace(full, notes=(*full.notes, NOT_SYMMETRIC)))

    def _is_symmetric(self, question: Question) -> bool:
        """Return whether causal pasts identify states, and every model call within the bound commutes with renaming.

        The histories engine makes all these calls, and its state space is far smaller than the global one.
        """
        with suppress(UsageError, ModelError), question.calls.marks_apart():
            closure = explore_histories(
                question.calls, question.bounds, tuple(p for p in question.properties if p == "Minimality"),
                limits=replace(self._left(None), states=None), on_progress=self.on_progress, weight=FULL,
                by_symmetry=True, shorter_within=0,
            )  # fmt: skip
            return self._counted(closure).symmetry == "verified" and NOT_EXACT not in closure.notes
        return False

    def histories(self, question: Question, shorter_within: int, most: int | None = None) -> Result:
        """Run the histories engine, on about `max_states` local states at most if that is given."""
        started = time.monotonic()
        try:
            result = explore_histories(
                question.calls, question.bounds, question.properties, limits=self._left(most),
                on_progress=self.on_progress, by_symmetry=question.search.symmetry, shorter_within=shorter_within,
                scenario=question.scenario, assume_symmetry=question.search.assume_symmetry,
            )  # fmt: skip
        except FailedCall:
            self.seconds += time.monotonic() - started
            raise
        return self._counted(result)

    def in_all(self, result: Result) -> Result:
        """Return the result with the total time of all searches, and with the interrupt that stopped any of them."""
        return replace(result, seconds=self.seconds, stopped=result.stopped and (self.interrupted or result.stopped))

    def _counted(self, result: Result) -> Result:
        self.seconds += result.seconds
        if is_interrupt(result.stopped):
            self.interrupted = result.stopped
        return result

    def _left(self, most: int | None) -> Limits:
        if self.interrupted:  # after Ctrl-C no time is left
            return replace(self.limits, seconds=0.0)
        return replace(self.limits, states=most or self.limits.states, spent=self.limits.spent + self.seconds)


def _allows_histories(question: Question) -> bool:
    """Return whether histories apply, and no option or property requires global states."""
    search, limits = question.search, question.limits or Limits()
    if search.order != "bfs" or search.keep != "rows" or limits.states is not None:
        return False
    reason = why_not(question.calls, question.bounds, question.scenario)
    return reason is None and not any(map(is_global, question.properties))


def _is_plain(question: Question) -> bool:
    """Return whether the model is direct and causal, on unordered channels, without faults or scenario."""
    calls = question.calls
    is_direct = calls.model.direct or (calls.program is not None and not calls.program.answers.has_own_packets)
    is_free = calls.channel_rule == "unordered" and not any(question.bounds.faults) and question.scenario is None
    return is_direct and is_free and not calls.model.semantic


def _states_then_faster(question: Question, engines: _Engines) -> Result:
    """Search the first global states. If many more remain, give the undecided properties to the faster engine."""
    if question.scenario is None and _has_few_states(question, engines):
        return engines.states(question)
    most = FIRST_STATES if question.scenario else SHORT_RUNS
    first = engines.states(question, most)
    if first.stop_reason is not StopReason.STATE_LIMIT:
        return first
    # Minimality is checked again, since its result also counts all states and packets that violate it
    found = {p.name for p in first.properties if p.verdict == "violated" and p.name != "Minimality"}
    rest = replace(question, properties=tuple(p for p in question.properties if name_of(p) not in found))
    if not needs_transmissions(rest.calls, rest.bounds) or _histories_win(rest, engines):
        return _with_violations_of(first, _histories_then_states(rest, engines, SHORTEST_WITHIN))
    question.calls.forget_marks()
    return _with_violations_of(first, engines.states(question))


def _with_sends(question: Question, sends: int) -> Question:
    bounds = replace(question.bounds, sends=sends)
    return replace(question, calls=ModelCalls(question.calls.loaded, bounds), bounds=bounds)


def _has_few_states(question: Question, engines: _Engines) -> bool:
    """Return whether the state count, extrapolated from one and two sends, is below `SMALL_PROBLEM_STATES`."""
    if question.bounds.sends <= 2:
        return True
    counting = replace(question, properties=())
    try:
        one, two = (engines.states(_with_sends(counting, sends), SHORT_RUNS).distinct_states or 1 for sends in (1, 2))
    except ModelError:  # the state engine reports it, unless it finds its counterexamples first
        return True
    return log(two) + log(two / one) * (question.bounds.sends - 2) < log(FEW_STATES)


def _histories_win(question: Question, engines: _Engines) -> bool:
    """Return whether, with fewer sends, histories prove all that holds with less effort than the state engine.

    Histories count a process state again for each way in which acknowledgements led to it, so either engine may win.
    """
    with suppress(ModelError, PropertyError):
        for sends in range(2, question.bounds.sends) if question.scenario is None else ():
            small = _with_sends(question, sends)
            states = engines.states(small, FEW_STATES)
            if (states.distinct_states or 0) >= TRIAL_STATES or sends + 1 == question.bounds.sends:
                histories = engines.histories(small, shorter_within=0, most=states.distinct_states)
                verdicts = zip(histories.properties, states.properties, strict=True)
                decides = all(ours.verdict != "incomplete" or theirs.verdict == "violated" for ours, theirs in verdicts)
                return histories.stopped is None and decides and histories.effort < (states.distinct_states or 0)
    return False


def _histories_then_states(question: Question, engines: _Engines, shorter_within: int) -> Result:
    """Run the histories engine, then the state engine on the properties that remain undecided."""
    calls = question.calls
    try:
        result = engines.histories(question, shorter_within)
    except FailedCall:
        calls.forget_marks()
        states = engines.states(question)
        return replace(states, notes=(*states.notes, CALLED_IN_NO_RUN))
    undecided = [p.name for p in result.properties if p.verdict == "incomplete" and not p.empty]
    if result.stop_reason not in (None, StopReason.UNBOUNDED_HISTORY) or not undecided:
        return result
    calls.forget_marks()  # the histories engine may have counted calls that no run makes
    if result.stop_reason is StopReason.UNBOUNDED_HISTORY:
        return engines.states(question)
    left = tuple(item for item in question.properties if name_of(item) in undecided)
    return _joined(result, engines.states(replace(question, properties=left, search=BY_STATES)))


def _with_violations_of(first: Result, later: Result) -> Result:
    """Return `later`, adding the violations from `first` that the later search did not look for or reach."""
    judged = {p.name: p for p in later.properties}
    for item in first.properties:
        if item.verdict == "violated" and (item.name not in judged or judged[item.name].verdict != "violated"):
            judged[item.name] = item
    return replace(later, properties=tuple(judged[p.name] for p in first.properties))


def _joined(histories: Result, states: Result) -> Result:
    """Merge the results of both engines. The state engine's verdict wins where it has one."""
    judged = {p.name: p for p in states.properties}
    properties = tuple(judged.get(p.name, p) for p in histories.properties)
    return replace(
        histories,
        properties=properties,
        complete=all(p.verdict != "incomplete" or p.empty for p in properties),
        stopped=states.stopped if any(p.verdict == "incomplete" for p in properties) else None,
        judged=states.judged,
        distinct_states=states.distinct_states,
        transitions=states.transitions,
        depth=states.depth,
        peak_memory_bytes=states.peak_memory_bytes,
        labels=states.labels,
        notes=(*histories.notes, f"{', '.join(judged)}: judged on global states (engine states)"),
    )
