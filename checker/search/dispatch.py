"""Model-checks a problem: chooses the engine, runs it, and merges the results if both engines were needed.

`model_check` is the entry, and `_choose_engine_and_search` has the decision. With `--engine auto`, a simple problem
goes to histories at once. For others, the searches with one and two sends predict the size. Small ones stay with the
state engine, and for large ones a rule tells which engine is faster (`is_faster_than_states`).
Properties that histories leave undecided go back to the state engine.

Histories may call the model in ways that no run does, so an error there counts only once a run confirms it. Whenever a
search is given up, `forget_marks` drops its counts of executed statements.
"""

__lazy_modules__ = ["precede.checker.search.explicit.explore"]

import time
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, replace
from math import inf

from precede.checker.core.bounds import MAX_SENDS
from precede.checker.core.limits import Limits
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.problem import AUTO_SEARCH, STATE_SEARCH, Problem
from precede.checker.core.properties import is_global, property_name
from precede.checker.core.property_records import MINIMALITY, Incidental
from precede.checker.core.result import Detail, Result
from precede.checker.support.clock import search_time
from precede.checker.support.errors import (
    CallDoesNotReturn,
    ImpureModel,
    ModelError,
    PropertyError,
    SymmetryRefused,
    UsageError,
)
from precede.checker.support.hooks import program_checkers
from precede.checker.support.native.kernels import avoid_compiling
from precede.checker.support.stop_reason import Stopped, StopReason, is_interrupt
from precede.checker.support.verdicts import Verdict
from .explicit.explore import explore
from .explicit.steps.abstraction_levels import FULL
from .explicit.steps.step_errors import ForwardingNeeded, retry_with_forwarding
from .histories.applicability import (
    count_choices,
    explain_hand_over,
    explain_unsupported,
    is_faster_than_states,
    is_long_search,
    may_only_buffer,
)
from .histories.buffers import MoreThanBuffers
from .histories.closure import INEXACT_NOTE
from .histories.confirmation import MAX_SHORTENING_STATES
from .histories.explore import UnconfirmedCallError, explore_histories
from .outcome import CheckOutcome
from .reduction import (
    REDUCED_SEARCH,
    SHORTENING_STATES,
    complete_reduced_result,
    merge_violations,
    search_states,
    without_violated,
)
from .series import OnProgress, SearchSeries, SmallSearch
from .symmetry_choice import explain_unknown_symmetry, may_rely_on_source
from .vacuity_checks import add_sending_report, downgrade_unfinished_scenario
from .work import extrapolate_geometrically

CALLED_IN_NO_RUN = (
    "the model failed on a step that may not occur in any real run, so global states were searched instead"
)
NOT_SYMMETRIC = "symmetry could not be verified for every call, so all states were searched"
NOT_ESTABLISHED = "process symmetry is not established from the source: {}"
SYMMETRY_GIVEN_UP = "the search was repeated without symmetry reduction, whose conditions failed a test"
SMALL_PROCESSES, SMALL_CHOICES = 4, 25_000
"""A search with at most so many processes and this `count_choices` may end before its kernels would be compiled."""
INITIAL_SEARCH_STATES = 200_000
"""For a scenario: the number of global states to search before choosing an engine."""
SMALL_PROBLEM_STATES = 500_000
"""A problem with fewer estimated global states takes a few seconds, and stays with the state engine."""
MANY_CALLS = 5_000
"""From this many estimated calls of a user's model, the closure for buffers pays even for few states. A buffer makes
several times as many, over a second's worth, since one and two sends hardly show its orders of arrival."""
SHORTEST_SEARCH_STATES = 3_000
"""For such a problem, where most early states cost a call: the states to search for short counterexamples first."""
SHORT_SEARCH_STATES = 50_000
"""For a larger problem: the number of global states to search for short counterexamples before choosing an engine."""
FAILING_RUN_STATES = 2_000_000
"""When histories find that a model or property fails: the number of global states to search for a run that shows it."""


def model_check(problem: Problem, on_progress: OnProgress = None, series: SearchSeries | None = None) -> Result:
    """Check the properties of a problem with the requested engine, or with the most suitable one.

    histories/README.md explains how `auto` chooses; it reads and extends the problem's `series`. Raises
    UsageError if the requested engine does not apply, and ModelError if the model breaks its contract.
    """
    series = series or build_series(problem)
    if problem.calls.program:
        # This layer may not import the check of programs, and so finds it in a list of hooks.
        result: Result = program_checkers[-1](problem, Engines(on_progress, series))
        return result
    is_small = problem.bounds.processes <= SMALL_PROCESSES and count_choices(problem.bounds) <= SMALL_CHOICES
    try:
        with avoid_compiling(is_small):
            result = _choose_engine_and_search(problem, on_progress, series)
            return downgrade_unfinished_scenario(problem, result, on_progress)
    except SymmetryRefused as error:
        if problem.search.assume_symmetry:  # name the option that the user gave
            error.option = "--assume-symmetry"
        raise


def check_problem(problem: Problem, on_progress: OnProgress = None, series: SearchSeries | None = None) -> CheckOutcome:
    """Run `model_check`, then look for blocked senders. Raises the errors of `model_check`."""
    result = add_sending_report(problem, model_check(problem, on_progress, series), on_progress)
    return CheckOutcome(problem, replace(result, notes=(*result.notes, *problem.notes)))


def _check_properties(problem: Problem, on_progress: OnProgress, series: SearchSeries) -> CheckOutcome:
    """Run `model_check` alone, without the search for blocked senders that `check_problem` adds."""
    return CheckOutcome(problem, model_check(problem, on_progress, series))


def build_series(
    problem: Problem, check: Callable[[Problem, OnProgress, SearchSeries], CheckOutcome] = _check_properties
) -> SearchSeries:
    """Return the empty series of small searches of a problem. Each will be made by `check`."""

    def run(sends: int, engine: str, limits: Limits, on_progress: OnProgress) -> CheckOutcome:
        bounds = replace(problem.bounds, sends=sends)
        search = REDUCED_SEARCH if engine == "reduced" else replace(problem.search, engine=engine)
        # The size of a search is extrapolated from the smaller ones, so they must use the same reduction. With
        # `--sends auto`, whose bound is MAX_SENDS, each is a check of its own.
        if search.engine != "states" and problem.bounds.sends < MAX_SENDS and may_rely_on_source(problem):
            search = replace(search, auto_symmetry="always")
        # Calls of its own, so that a small search adds nothing to the label counts of the check that it interrupts.
        calls = series.running_calls = ModelCalls(problem.calls.loaded, bounds)
        return check(replace(problem, calls=calls, bounds=bounds, search=search, limits=limits), on_progress, series)

    # `run` refers to this variable, so that a small search shares the series with the check itself.
    series = SearchSeries(run, problem.bounds, problem.limits or Limits(), problem.search.engine)
    return series


def copy_program(problem: Problem) -> Problem:
    """Return the problem with a copy of its program, if it has one, for searches that run while another is paused."""
    if (program := problem.calls.program) is None:
        return problem
    return replace(problem, calls=ModelCalls(replace(problem.calls.loaded, model=program.copy()), problem.bounds))


@dataclass(frozen=True)
class Engines:
    """The searches that `programs.search` asks for. They stay within the limits of the problem that they get."""

    on_progress: OnProgress
    series: SearchSeries

    def search(self, problem: Problem) -> Result:
        """Run the requested engine, or the most suitable one."""
        return _choose_engine_and_search(problem, self.on_progress, self.series)

    def complete(self, problem: Problem, reduced: Result) -> Result:
        """Add the shortest counterexamples and fair cycles to a reduced search. `seconds` counts only this work."""
        engines = _EngineRunner(problem.limits or Limits(), self.on_progress, self.series)
        result = complete_reduced_result(problem, engines.run_states, reduced)
        return replace(result, seconds=engines.seconds)


@retry_with_forwarding
def _choose_engine_and_search(problem: Problem, on_progress: OnProgress, series: SearchSeries) -> Result:
    """Run the requested engine. For `auto`, choose by the kind of problem and its estimated size."""
    search = problem.search
    if search.engine == "histories" and search.order != "bfs":
        raise UsageError("--engine histories has no --search, since it follows no single runs; use --engine states")
    if search.engine == "histories" and search.keep != "rows":
        raise UsageError(f"--engine histories keeps no global states, and so no {search.keep}; use --engine states")
    if search.symmetry:
        from .explicit.symmetry.process_symmetry import require_symmetric_problem

        require_symmetric_problem(problem.calls, problem.bounds, problem.properties, problem.scenario)
    engines = _EngineRunner(problem.limits or Limits(), on_progress, series)
    if search.engine == "histories" and (reason := explain_hand_over(problem.calls, problem.bounds)):
        result = engines.run_states(problem)
        return replace(result, notes=(*result.notes, f"{reason}, so global states were searched instead of histories"))
    if search.engine == "histories":
        try:
            return _drop_undecided_incidentals(engines.run_histories(problem, MAX_SHORTENING_STATES))
        except UnconfirmedCallError:
            problem.calls.forget_marks()
        result = engines.with_totals(engines.run_states(problem))
        return replace(result, notes=(*result.notes, CALLED_IN_NO_RUN))
    # What remains is `--engine states`, and the choice of `auto`.
    if search.engine == "states" or not _allows_histories(problem):
        return engines.with_totals(search_states(problem, engines.run_states))
    if _is_simple_problem(problem):
        return engines.with_totals(_run_histories_then_states(problem, engines, MAX_SHORTENING_STATES))
    if search.symmetry or problem.calls.program:
        return engines.with_totals(search_states(problem, engines.run_states))
    return engines.with_totals(_run_states_then_faster_engine(problem, engines))


class _EngineRunner:
    """Runs several searches, one after another, within the time and state limits of one problem."""

    def __init__(self, limits: Limits, on_progress: OnProgress, series: SearchSeries) -> None:
        self.limits = limits
        self.series = series
        self.on_progress = on_progress
        self.seconds = 0.0  # of all searches so far
        self.interrupted: str | None = None  # the reason, once Ctrl-C has stopped one, or a call was broken off

    def run_states(self, problem: Problem, max_states: int | None = None) -> Result:
        """Run the state engine, on about `max_states` global states at most if that is given."""
        from .explicit.symmetry.process_symmetry import AsymmetricRun

        search = problem.search
        keep = "orbits" if search.symmetry else search.keep
        if (search.order, keep) == ("random", "rows"):
            from .directed.sampling import search_randomly

            limited = replace(problem, limits=self._remaining_limits(max_states))
            return self._account_for(search_randomly(limited, self.on_progress))
        started = search_time()
        try:
            result = explore(
                problem.calls, problem.bounds, problem.properties, search=search.order, keep=keep, seed=search.seed,
                walks=search.walks, limits=self._remaining_limits(max_states), scenario=problem.scenario,
                on_progress=self.on_progress,
            )  # fmt: skip
        except AsymmetricRun:
            if search.assume_symmetry:
                raise
            # The verification below would fail too, so the answer must not depend on the luck of random runs.
            self.seconds += search_time() - started
            return self._run_without_symmetry(problem, max_states)
        self._account_for(result)
        # A "holds" under symmetry reduction counts only if the model is symmetric. If that cannot be verified, search
        # again without the reduction.
        if not search.symmetry or search.assume_symmetry:
            return result
        if not result.complete and all(p.verdict != Verdict.HOLDS for p in result.properties):
            return result  # its counterexamples are real runs
        if self._verify_symmetry(problem):
            return self.with_totals(replace(result, symmetry="verified"))
        return self._run_without_symmetry(problem, max_states)

    def _run_without_symmetry(self, problem: Problem, max_states: int | None) -> Result:
        problem.calls.forget_marks()
        full = self.run_states(replace(problem, search=replace(problem.search, symmetry=False)), max_states)
        return self.with_totals(replace(full, notes=(*full.notes, NOT_SYMMETRIC)))

    def _verify_symmetry(self, problem: Problem) -> bool:
        """Return whether causal pasts identify states, and every model call within the bound commutes with renaming.

        The histories engine makes all these calls if it keeps FULL pasts, and has far fewer states than the other.
        """
        with suppress(UsageError, ModelError), problem.calls.marks_apart():
            closure = explore_histories(
                problem.calls, problem.bounds, tuple(p for p in problem.properties if p == MINIMALITY.name),
                limits=replace(self._remaining_limits(None), states=None), on_progress=self.on_progress, weight=FULL,
                by_symmetry=True, shorter_within=0,
            )  # fmt: skip
            return self._account_for(closure).symmetry == "verified" and INEXACT_NOTE not in closure.notes
        return False

    def run_histories(self, problem: Problem, shorter_within: int) -> Result:
        """Run the histories engine, and look for shorter counterexamples among `shorter_within` global states.

        A long search uses symmetry reduction if the model's source establishes that it is sound.
        """
        if not may_rely_on_source(problem):
            return self._explore_histories(problem, shorter_within, is_symmetric=False)
        if reason := explain_unknown_symmetry(problem):
            note = NOT_ESTABLISHED.format(reason)
        else:
            try:
                return self._explore_histories(problem, shorter_within, is_symmetric=True)
            except SymmetryRefused:
                note = SYMMETRY_GIVEN_UP
        result = self._explore_histories(problem, shorter_within, is_symmetric=False)
        return replace(result, notes=(*result.notes, Detail(note)))

    def _explore_histories(self, problem: Problem, shorter_within: int, is_symmetric: bool) -> Result:
        """Run the histories engine once. If the model or a property fails, search global states for the failing run."""
        started = time.monotonic()
        try:
            result = explore_histories(
                problem.calls, problem.bounds, problem.properties, limits=self._remaining_limits(None),
                on_progress=self.on_progress, by_symmetry=problem.search.symmetry, shorter_within=shorter_within,
                scenario=problem.scenario, assume_symmetry=problem.search.assume_symmetry, is_symmetric=is_symmetric,
                only_buffers=problem.search.engine != "histories",
            )  # fmt: skip
        except UnconfirmedCallError, SymmetryRefused, MoreThanBuffers:
            self.seconds += time.monotonic() - started  # another search follows, and gets only the time that is left
            raise
        except ForwardingNeeded, ImpureModel, CallDoesNotReturn:  # these are ModelErrors too, but need no run
            raise
        except (ModelError, PropertyError) as failure:
            self.seconds += time.monotonic() - started
            failure.report = None  # if there is one, it is a run of the confirmation's own scenario
            self.run_states(replace(problem, search=STATE_SEARCH), FAILING_RUN_STATES)  # raises it, with a shortest run
            raise
        return self._account_for(result)

    def run_trial(self, sends: int, max_states: int) -> SmallSearch:
        """Return the series' search of global states with `sends` sends, which visits about `max_states` at most."""
        started = search_time()
        try:
            trial = self.series.search(sends, "states", self._remaining_limits(max_states), self.on_progress)
        finally:
            self.seconds += search_time() - started
        # The series may have had this search already, so the clock counts and not the search's own `seconds`.
        self._account_for(replace(trial.result, seconds=0.0))
        return trial

    def with_totals(self, result: Result) -> Result:
        """Return the result with the total time of all searches, and with what has interrupted any of them."""
        stopped = result.stopped
        if stopped and self.interrupted:  # a search after an interrupt gets no time, and would blame the time limit
            stopped = self.interrupted
        return replace(result, seconds=self.seconds, stopped=stopped)

    def _account_for(self, result: Result) -> Result:
        """Add the time of a search to the total, remember whether it was interrupted, and return its result."""
        self.seconds += result.seconds
        if is_interrupt(result.stopped) or (isinstance(result.stopped, Stopped) and result.stopped.is_aborted):
            self.interrupted = result.stopped
        return result

    def _remaining_limits(self, max_states: int | None) -> Limits:
        if self.interrupted:  # then no time is left
            return replace(self.limits, seconds=0.0)
        return replace(self.limits, states=max_states or self.limits.states, spent=self.limits.spent + self.seconds)


def _drop_undecided_incidentals(result: Result) -> Result:
    """Make a result complete if its search finished and left only `Incidental` properties undecided.

    The user has not asked for these properties, so each becomes a note, such as "Integrity was not decided".
    """
    undecided = [p for p in result.properties if p.verdict == Verdict.INCOMPLETE and not p.empty]
    if not result.exhaustive or not undecided or not all(isinstance(p.name, Incidental) for p in undecided):
        return result
    properties = tuple(p for p in result.properties if p not in undecided)
    notes = (f"{p.name} was not decided: {p.note}" for p in undecided)
    return replace(result, properties=properties, complete=True, stopped=None, notes=(*result.notes, *notes))


def _allows_histories(problem: Problem) -> bool:
    """Return whether histories apply, and no option or property requires global states."""
    search, limits = problem.search, problem.limits or Limits()
    # An order, fingerprints and --max-states are all about global states.
    if search.order != "bfs" or search.keep != "rows" or limits.states is not None:
        return False
    reason = explain_unsupported(problem.calls, problem.bounds, problem.scenario)
    return reason is None and not any(map(is_global, problem.properties))


def _is_simple_problem(problem: Problem) -> bool:
    """Return whether there are no buffers, relays, signals, semantic order, ordered channels, faults or scenario."""
    calls = problem.calls
    is_direct = calls.model.direct or (calls.program is not None and not calls.program.sends_extra_packets)
    is_free = calls.channel_rule == "unordered" and not any(problem.bounds.faults) and problem.scenario is None
    return is_direct and is_free and not calls.model.semantic


def _run_states_then_faster_engine(problem: Problem, engines: _EngineRunner) -> Result:
    """Search the first global states. If many more remain, give the undecided properties to the faster engine."""
    if problem.scenario is None:
        states, calls = _estimate_size(problem, engines)
        may_buffer = may_only_buffer(problem.calls, problem.bounds, problem.properties, None)
        is_small = states < SMALL_PROBLEM_STATES
        is_left_to_states = is_small or not is_long_search(problem.bounds)  # see `is_faster_than_states`
        has_costly_calls = calls >= MANY_CALLS and not problem.calls.loaded.built_in
        if may_buffer and has_costly_calls and is_left_to_states:
            result = _try_buffers(problem, engines)
            if result is not None:
                return result
        if is_small or _needs_no_first_search(problem, engines.series):
            return search_states(problem, engines.run_states, is_large=not is_small)
    max_states = INITIAL_SEARCH_STATES if problem.scenario else SHORT_SEARCH_STATES
    first = engines.run_states(problem, max_states)
    if first.stop_reason is not StopReason.STATE_LIMIT:
        return first
    # Breadth-first search has found shortest counterexamples for what it has violated, so that is settled.
    rest = without_violated(problem, first)
    if _allows_histories(rest) and is_faster_than_states(rest.calls, rest.bounds, rest.properties, rest.scenario):
        with suppress(MoreThanBuffers):
            return merge_violations(first, _run_histories_then_states(rest, engines, SHORTENING_STATES))
    return search_states(problem, engines.run_states, first)


def _needs_no_first_search(problem: Problem, series: SearchSeries) -> bool:
    """Return whether to skip the short search of global states that precedes the choice of an engine.

    It is skipped for a model that is not direct, if histories would not be faster and no smaller bound has a violation.
    """
    if problem.calls.model.direct or is_faster_than_states(problem.calls, problem.bounds, problem.properties, None):
        return False
    return all(small.result.verdict != Verdict.VIOLATED for small in series.searches)


def _try_buffers(problem: Problem, engines: _EngineRunner) -> Result | None:
    """Return the result of the closure for buffers, with symmetry if that is established.

    Returns None if the model does more than buffer, or has a short counterexample: global states then decide.
    """
    first = engines.run_states(problem, SHORTEST_SEARCH_STATES)
    if first.stop_reason is not StopReason.STATE_LIMIT:
        return first
    problem.calls.forget_marks()
    if first.verdict == Verdict.VIOLATED:
        return None
    if problem.search.auto_symmetry == "long":
        problem = replace(problem, search=replace(problem.search, auto_symmetry="always"))
    with suppress(MoreThanBuffers):
        return _run_histories_then_states(problem, engines, SHORTENING_STATES)
    problem.calls.forget_marks()
    return None


def _estimate_size(problem: Problem, engines: _EngineRunner) -> tuple[float, float]:
    """Return the global states and the calls of the model, extrapolated from one and two sends; 0 if they are few."""
    if problem.bounds.sends <= 2:
        return 0, 0
    states, calls = [], []
    for sends in (1, 2):
        try:
            trial = engines.run_trial(sends, SHORT_SEARCH_STATES)
        except CallDoesNotReturn:
            raise
        except ModelError, PropertyError:  # the state engine reports it, unless it finds its counterexamples first
            return 0, 0
        if trial.result.stop_reason is StopReason.STATE_LIMIT:
            return inf, inf
        states.append(trial.result.distinct_states or 1)
        calls.append(sum(trial.outcome.problem.calls.marks.values()))
    expected_states = extrapolate_geometrically(states, problem.bounds.sends)
    expected_calls = extrapolate_geometrically(calls, problem.bounds.sends)
    return expected_states, expected_calls


def _run_histories_then_states(problem: Problem, engines: _EngineRunner, shorter_within: int) -> Result:
    """Run the histories engine, then the state engine on the properties that remain undecided."""
    calls = problem.calls
    try:
        result = engines.run_histories(problem, shorter_within)
    except UnconfirmedCallError:
        calls.forget_marks()
        states = search_states(problem, engines.run_states)
        return replace(states, notes=(*states.notes, Detail(CALLED_IN_NO_RUN)))
    # No engine can decide an `empty` property, which no run puts to the test. After a limit, none has room left.
    undecided = [p.name for p in result.properties if p.verdict == Verdict.INCOMPLETE and not p.empty]
    if result.stop_reason not in (None, StopReason.UNBOUNDED_HISTORY) or not undecided:
        return result
    calls.forget_marks()  # the histories engine may have counted calls that no run makes
    # If the pasts grow without bound, the state engine takes over all properties.
    if result.stop_reason is StopReason.UNBOUNDED_HISTORY:
        return search_states(problem, engines.run_states)
    left = tuple(item for item in problem.properties if property_name(item) in undecided)
    rest = replace(problem, properties=left, search=AUTO_SEARCH)
    return _merge_results(result, search_states(rest, engines.run_states))


def _merge_results(histories: Result, states: Result) -> Result:
    """Merge the results of both engines. The state engine's verdict wins where it has one."""
    by_name = {p.name: p for p in states.properties}
    properties = tuple(by_name.get(p.name, p) for p in histories.properties)
    counts = ("judged", "distinct_states", "transitions", "depth", "reduced", "peak_memory_bytes", "labels")
    incomplete = [p for p in properties if p.verdict == Verdict.INCOMPLETE]
    return replace(
        histories,
        properties=properties,
        complete=all(p.empty for p in incomplete),  # for an `empty` one, all runs were covered
        stopped=states.stopped if incomplete else None,
        shortest=histories.shortest and (states.shortest or not states.reduced),
        notes=(*histories.notes, Detail(f"{', '.join(by_name)}: checked on global states (engine states)")),
        **{name: getattr(states, name) for name in counts},
    )
