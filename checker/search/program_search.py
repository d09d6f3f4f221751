"""Searches that only programs need: for the run to a failure, and in the runs of a Maelstrom node with slow timers.

A *program* is an external implementation that precede runs as a child process. If it fails on some input, that input
may belong to no run. So a second search treats failures as violations of a property, and looks for a run to one. If
there is such a run, it is reported with the error. If there is none, the check is repeated with failures tolerated.
Some searches save time by *guessing* which states of the program behave alike, so each result is *confirmed* on the
real program.

A node written for the Maelstrom test bench usually retransmits on a timer, and a timer that may fire at any moment
multiplies the runs. So the main search has *slow* timers, which fire only when no packet is in transit. A short second
search allows any timing, and the result says which runs were left out.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace

from precede.checker.core.limits import Limits
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.problem import AUTO_SEARCH, Problem
from precede.checker.core.properties import NO_FAILURE_PROPERTY, property_name
from precede.checker.core.result import JointEvent, PropertyResult, Result
from precede.checker.programs import Program, ProgramError
from precede.checker.programs.slow_timers import SlowTimerProgram
from precede.checker.support.verdicts import Verdict
from .explicit.explore import explore
from .outcome import CheckOutcome
from .program_confirmation import confirm_program_result
from .program_reduction import may_guess
from .vacuity_checks import OnProgress

Search = Callable[[Problem], Result]

ANY_TIMER_STATES = 2_000
"""For a Maelstrom node: the number of global states to search with timers that fire at any moment."""
SLOW_TIMER_PROPERTIES = (
    "CausalOrder", "FifoOrder", "Delivery", "Integrity", "Agreement", "TotalOrder", NO_FAILURE_PROPERTY,
)  # fmt: skip
"""The properties that the extra steps of `SlowTimerProgram` cannot violate."""
SLOW_TIMERS = "timers that fire only when no packet is in transit"
UNCONFIRMED_FAILURE = "no run with these inputs was found, and there may be none: {}"
SLOW_TIMERS_WARNING = (
    "of the runs in which a timer overtakes a packet, only short ones were tried; --engine states tries all"
)


def search_program(problem: Problem, program: Program, search: Search, on_progress: OnProgress) -> Result:
    """Run `search`, and confirm its result. Raises ProgramError, with the shortest run to a failure as its `report`."""
    return program.answers.retry(lambda: _search_and_confirm(problem, program, search, on_progress))


def _search_and_confirm(problem: Problem, program: Program, search: Search, on_progress: OnProgress) -> Result:
    """Run `search`. If the program fails in a step, find out whether a real run has that step."""

    def search_states(problem: Problem) -> Result:
        """Search for the run to a failure: with `search` if it can guess, and else through all global states."""
        if may_guess(problem):
            return search(problem)
        calls, limits, scenario = problem.calls, problem.limits, problem.scenario
        return explore(
            calls, problem.bounds, problem.properties, limits=limits, scenario=scenario, on_progress=on_progress
        )

    try:
        return confirm_program_result(_search_slow_timers_first(problem, program, search), problem, program)
    except ProgramError as error:
        if not error.is_step_failure:
            raise
        program.answers.tolerate_failures()
        failing = replace(problem, properties=(NO_FAILURE_PROPERTY,))
        try:
            result = _search_slow_timers_first(failing, program, search_states)
            if result.verdict == Verdict.VIOLATED:
                error.report = CheckOutcome(failing, confirm_program_result(result, failing, program), verbose=False)
                _ = error.trace  # recording it needs the program
        except ProgramError as other:  # an unknown message must reach `retry`; a guessed failure may be unreal
            raise (other if other.is_unknown_message or error.is_guessed else error) from None
        # The failure was met under a guess of which states behave alike, and is neither confirmed nor ruled out.
        if error.is_guessed and result.verdict == Verdict.INCOMPLETE:
            properties = tuple(PropertyResult(property_name(item), Verdict.INCOMPLETE) for item in problem.properties)
            result = replace(result, properties=properties, complete=False, exhaustive=False)
            result = replace(result, notes=(*result.notes, UNCONFIRMED_FAILURE.format(error)))
            return confirm_program_result(result, problem, program)
        if result.verdict != Verdict.HOLDS or result.restriction:  # a `restriction` says that runs were left out
            raise
    # No run leads to the failure: an engine may try inputs that the channels rule out. So check again, and ignore it.
    return confirm_program_result(_search_slow_timers_first(problem, program, search), problem, program)


def _search_slow_timers_first(problem: Problem, program: Program, search: Search) -> Result:
    """Search a Maelstrom node with slow timers, and then briefly with any timers. Search other programs as they are."""
    bounds, limits = problem.bounds, problem.limits or Limits()
    allows_slow_timers = problem.search == AUTO_SEARCH and not bounds.crashes and bounds.channel != "rendezvous"
    allows_slow_timers = allows_slow_timers and all(item in SLOW_TIMER_PROPERTIES for item in problem.properties)
    if not allows_slow_timers or not program.timers or not program.is_maelstrom(bounds.processes):
        return search(problem)
    model = SlowTimerProgram(program.command, original=program, losses=bounds.losses, timers=program.timers)
    slow = search(replace(problem, calls=ModelCalls(replace(problem.calls.loaded, model=model), bounds)))
    slow = replace(slow, properties=tuple(map(_remove_joint_steps, slow.properties)), refuses_sends=False)
    if not program.answers.sets_timers:
        return slow
    slow = replace(slow, restriction=SLOW_TIMERS, shortest=False)
    if slow.stopped and slow.verdict != Verdict.VIOLATED:
        return slow
    # The short second search, with any timing. Its result is taken if it is complete or violates a safety property.
    full = search(replace(problem, limits=replace(limits, states=ANY_TIMER_STATES, spent=slow.seconds)))
    if full.complete or any(p.witness and p.name != "Delivery" for p in full.properties):
        return replace(full, seconds=slow.seconds + full.seconds)
    # Only Delivery can be violated here. That counts unless the run is stuck only because of the bound on timers.
    if full.verdict == Verdict.VIOLATED and slow.verdict != Verdict.VIOLATED:
        confirmed = confirm_program_result(full, problem, program)
        if confirmed.verdict == Verdict.VIOLATED:
            return full
    caveats = () if slow.verdict == Verdict.VIOLATED else (SLOW_TIMERS_WARNING,)
    return replace(slow, seconds=slow.seconds + full.seconds, caveats=caveats)


def _remove_joint_steps(found: PropertyResult) -> PropertyResult:
    """Remove from a counterexample the steps of all processes together, by which `SlowTimerProgram` lets time pass."""
    if found.witness is None:
        return found
    schedule = tuple(event for event in found.witness.schedule if not isinstance(event, JointEvent))
    return replace(found, witness=replace(found.witness, schedule=schedule))
