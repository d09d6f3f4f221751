"""Model-checks a program: decides which searches to run, and finds the run to a failure.

If a program fails on some input, that input may belong to no run. So a second search treats failures as violations of a
property, and looks for a run to one. If there is such a run, it is reported with the error. If there is none, the check
is repeated with failures tolerated.

A Maelstrom node usually retransmits on a timer, and a timer that may fire at any moment multiplies the runs. So the
main search has *slow* timers, which fire only when no packet is in transit. A short second search allows any timing,
and the result says which runs were left out.
"""

import warnings
from collections.abc import Callable
from dataclasses import replace

from precede.checker.core.external import ProgramError
from precede.checker.core.limits import Limits
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.problem import AUTO_SEARCH, Problem
from precede.checker.core.properties import NO_FAILURE_PROPERTY, property_name
from precede.checker.core.property_records import AGREEMENT, CAUSAL_ORDER, DELIVERY, FIFO_ORDER, INTEGRITY, TOTAL_ORDER
from precede.checker.core.result import JointEvent, PropertyResult, RestrictionKind, Result
from precede.checker.search.dispatch import Engines
from precede.checker.search.explicit.explore import explore
from precede.checker.search.outcome import CheckOutcome
from precede.checker.search.series import OnProgress
from precede.checker.search.vacuity_checks import downgrade_unfinished_scenario
from precede.checker.support.errors import UsageError
from precede.checker.support.verdicts import Verdict
from ..control import WATCHES_REPEATS
from ..model import Program
from ..slow_timers import SlowTimerProgram
from .confirmation import confirm_program_result
from .guesser import VIOLATION_FOUND, Guesser, may_guess

Search = Callable[[Problem], Result]

INITIAL_SEARCH_STATES = 200_000
"""The number of global states to search before guessing."""
MANY_RUNS_WARNING = (
    "faults, acknowledgements and relays multiply a program's runs, so this may take long and need much memory; fewer "
    "--sends or --merge-states make it faster"
)
ANY_TIMER_STATES = 2_000
"""For a Maelstrom node: the number of global states to search with timers that fire at any moment."""
SLOW_TIMER_PROPERTIES = (
    CAUSAL_ORDER.name, FIFO_ORDER.name, DELIVERY.name, INTEGRITY.name, AGREEMENT.name, TOTAL_ORDER.name,
    NO_FAILURE_PROPERTY,
)  # fmt: skip
"""The properties that the extra steps of `SlowTimerProgram` cannot violate."""
SLOW_TIMERS = "timers that fire only when no packet is in transit"
UNCONFIRMED_FAILURE = "no run with these inputs was found, and there may be none: {}"
SLOW_TIMERS_WARNING = (
    "of the runs in which a timer overtakes a packet, only short ones were tried; --engine states tries all"
)
OUTDATED_ADAPTER = (
    "this copy of the adapter for Maelstrom is outdated, and hides repeated deliveries; `precede node maelstrom` "
    "prints today's"
)


def check_program(problem: Problem, engines: Engines) -> Result:
    """Search, and confirm the result. Raises ProgramError, with the shortest run to a failure as its `report`."""
    program = problem.calls.model
    assert isinstance(program, Program)
    if program.is_maelstrom(problem.bounds.processes) and WATCHES_REPEATS not in program.answers.remarks:
        raise UsageError(OUTDATED_ADAPTER)

    def search(problem: Problem) -> Result:
        result = _search_short_runs_first(problem, engines)
        return downgrade_unfinished_scenario(problem, result, engines.on_progress)

    with program:
        return program.retry(lambda: _search_and_confirm(problem, program, search, engines.on_progress))


def _search_short_runs_first(problem: Problem, engines: Engines) -> Result:
    """Try a short search, then guesses, then the full search. A bug in a short run does not wait for the others."""
    limits = problem.limits or Limits()
    if problem.search != AUTO_SEARCH or limits.states is not None:
        return engines.search(problem)

    def after(seconds: float) -> Problem:
        """Return the problem with so much less time."""
        return replace(problem, limits=replace(limits, spent=limits.spent + seconds))

    first = engines.search(replace(problem, limits=replace(limits, states=INITIAL_SEARCH_STATES)))
    if first.complete or (first.distinct_states or 0) < INITIAL_SEARCH_STATES:
        return first
    if first.verdict == Verdict.VIOLATED:
        return replace(first, stopped=VIOLATION_FOUND)
    spent = first.seconds
    if may_guess(problem):
        guesser = Guesser(after(spent), engines.on_progress)
        guessed, spent = guesser.search(), spent + guesser.seconds
        if guessed is not None:
            result = engines.complete(after(spent), guessed)
            return replace(result, seconds=spent + result.seconds)
    program = problem.calls.model
    assert isinstance(program, Program)
    has_many_runs = any(problem.bounds.faults) or program.sends_extra_packets
    if has_many_runs and not program.merge_states and not limits.is_nested:
        warnings.warn(MANY_RUNS_WARNING, stacklevel=1)
    result = engines.search(after(spent))
    return replace(result, seconds=spent + result.seconds)


def _search_and_confirm(problem: Problem, program: Program, search: Search, on_progress: OnProgress) -> Result:
    """Run `search`. If the program fails in a step, find out whether a real run has that step."""
    try:
        return confirm_program_result(_search_slow_timers_first(problem, program, search), problem, program)
    except ProgramError as error:
        if not error.is_step_failure:
            raise
        result = _search_failing_run(problem, program, search, on_progress, error)
        # The failure was met under a guess of which states behave alike, and is neither confirmed nor ruled out.
        if error.is_guessed and result.verdict == Verdict.INCOMPLETE:
            properties = tuple(PropertyResult(property_name(item), Verdict.INCOMPLETE) for item in problem.properties)
            result = replace(result, properties=properties, complete=False, exhaustive=False)
            result = replace(result, notes=(*result.notes, UNCONFIRMED_FAILURE.format(error)))
            return confirm_program_result(result, problem, program)
        if result.verdict != Verdict.HOLDS or result.list_recorded(RestrictionKind.SCOPE):  # runs were left out
            raise
    # No run leads to the failure: an engine may try inputs that the channels rule out. So check again, and ignore it.
    return confirm_program_result(_search_slow_timers_first(problem, program, search), problem, program)


def _search_failing_run(
    problem: Problem, program: Program, search: Search, on_progress: OnProgress, error: ProgramError
) -> Result:
    """Search for a run in which the program fails, and make it the `report` of the error. Raises ProgramError."""

    def search_states(problem: Problem) -> Result:
        if may_guess(problem):
            return search(problem)
        calls, limits, scenario = problem.calls, problem.limits, problem.scenario
        return explore(
            calls, problem.bounds, problem.properties, limits=limits, scenario=scenario, on_progress=on_progress
        )

    program.answers.tolerate_failures()
    failing = replace(problem, properties=(NO_FAILURE_PROPERTY,))
    try:
        result = _search_slow_timers_first(failing, program, search_states)
        if result.verdict == Verdict.VIOLATED:
            error.report = CheckOutcome(failing, confirm_program_result(result, failing, program), verbose=False)
            _ = error.trace  # recording it needs the program
    except ProgramError as other:  # an unknown message must reach `retry`; a guessed failure may be unreal
        raise (other if other.is_unknown_message or error.is_guessed else error) from None
    return result


def _may_slow_timers(problem: Problem, program: Program) -> bool:
    bounds = problem.bounds
    if problem.search != AUTO_SEARCH or bounds.crashes or bounds.channel == "rendezvous" or not program.timers:
        return False
    return all(item in SLOW_TIMER_PROPERTIES for item in problem.properties) and program.is_maelstrom(bounds.processes)


def _search_slow_timers_first(problem: Problem, program: Program, search: Search) -> Result:
    """Search a Maelstrom node with slow timers, and then briefly with any timers. Search other programs as they are."""
    bounds, limits = problem.bounds, problem.limits or Limits()
    if not _may_slow_timers(problem, program):
        return search(problem)
    model = SlowTimerProgram(program.command, original=program, losses=bounds.losses, timers=program.timers)
    slow = search(replace(problem, calls=ModelCalls(replace(problem.calls.loaded, model=model), bounds)))
    slow = replace(slow, properties=tuple(map(_remove_joint_steps, slow.properties)), refuses_sends=False)
    if not program.answers.sets_timers:
        return slow
    slow = replace(slow, shortest=False).with_restrictions(RestrictionKind.SCOPE, [SLOW_TIMERS])
    if slow.stopped and slow.verdict != Verdict.VIOLATED:
        return slow
    # The short second search, with any timing. Its result is taken if it is complete or violates a safety property.
    full = search(replace(problem, limits=replace(limits, states=ANY_TIMER_STATES, spent=slow.seconds)))
    if full.complete or any(found.witness and found.name != DELIVERY.name for found in full.properties):
        return replace(full, seconds=slow.seconds + full.seconds)
    # Only Delivery can be violated here. That counts unless the run is stuck only because of the bound on timers.
    if full.verdict == Verdict.VIOLATED and slow.verdict != Verdict.VIOLATED:
        confirmed = confirm_program_result(full, problem, program)
        if confirmed.verdict == Verdict.VIOLATED:
            return full
    warnings = () if slow.verdict == Verdict.VIOLATED else (SLOW_TIMERS_WARNING,)
    return replace(slow, seconds=slow.seconds + full.seconds, recorded_warnings=warnings)


def _remove_joint_steps(found: PropertyResult) -> PropertyResult:
    """Remove from a counterexample the steps of all processes together, by which `SlowTimerProgram` lets time pass."""
    if found.witness is None:
        return found
    schedule = tuple(event for event in found.witness.schedule if not isinstance(event, JointEvent))
    return replace(found, witness=replace(found.witness, schedule=schedule))
