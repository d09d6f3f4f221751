"""Confirms the result of checking a program: replays its counterexamples, and notes the assumptions.

With `--merge-states` a counterexample may be spurious until it is replayed. The remarks, which say how far the clock
and the random numbers were controlled, become notes and warnings of the result.
"""

from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import replace
from typing import NamedTuple

from precede.checker.core.external import ProgramError
from precede.checker.core.problem import Problem
from precede.checker.core.properties import (
    LIVENESS,
    UserProperty,
    depends_on_delivery_order,
    depends_on_quiescence,
    property_name,
)
from precede.checker.core.property_records import AGREEMENT, INTEGRITY
from precede.checker.core.result import Counterexample, Detail, FaultEvent, PropertyResult, RestrictionKind, Result
from precede.checker.core.semantics import Run
from precede.checker.core.semantics.explanations import replay_and_explain
from precede.checker.core.semantics.monitor import Monitor
from precede.checker.core.semantics.system import ImpossibleStep
from precede.checker.core.semantics.violations import LoopMonitor
from precede.checker.support.verdicts import Verdict
from .. import control
from ..model import Program
from ..nodes import Node, describe_jumps

MERGED_STATES_NOTE = (
    'states with the same "state" were counted as one: the verdict is right only if that is all the program keeps'
)
OWN_MESSAGES_NOTE = "the deliveries of a process's own messages were left out; --self network checks them too"
INCOMPLETE_STATE_ERROR = (
    'the program\'s "state" is incomplete: with --merge-states a run violates {}, but the program does not make that '
    "run. Put all that it remembers into the state, or omit --merge-states"
)
UNCONTROLLED_WARNING = (
    "the program's clock and random numbers were not controlled, so what it does after a timeout was not checked; it "
    'can take them from "time" and "seed" in its inputs, and answer "clock": true'
)
OWN_CLOCK_WARNING = "only the time in the program's inputs was controlled, not its own clock"
RANDOM_NOTE = "the program's random numbers came from one fixed seed for each process; other values were not tried"
OWN_REPETITION = "a process delivers its own message twice, which only a check with --self at-send can show"
RESTART_NOTE = (
    "the search repeats the first seed and times after a restart, and the run that then fails does not fail if a "
    "restarted process gets new random numbers and a later time"
)


def confirm_program_result(result: Result, problem: Problem, program: Program) -> Result:
    """Replay a program's counterexamples and add notes. Raises ProgramError if it now replies differently.

    A run that is stuck only because `--timers` keeps a timer from firing is no violation: its verdict is incomplete.

    The replies of the program are cached, so the sequences of inputs behind the verdict are also run again, to see that
    it is deterministic.
    """
    ends: list[Node] = []  # the last states of the counterexamples
    properties = tuple(_confirm_property(found, problem, program, ends) for found in result.properties)
    properties = tuple(_confirm_restarts(found, problem, program) for found in properties)
    answers = program.answers
    if ends or (result.verdict == Verdict.HOLDS and answers.is_rechecked):
        answers.recheck_determinism(ends)
    if [found.verdict for found in properties] != [found.verdict for found in result.properties]:
        result = replace(result, complete=False, stopped=None)
    result = replace(result, properties=properties, notes=(*result.notes, *_list_assumptions(problem, program)))
    result = result.with_restrictions(RestrictionKind.COVERAGE, program.list_omissions(problem.bounds))
    return _qualify_by_control(result, problem, program)


def _list_assumptions(problem: Problem, program: Program) -> Iterator[str]:
    """Yield the notes on what a verdict assumes. A `Detail` is printed only with --verbose."""
    answers, is_maelstrom = program.answers, program.is_maelstrom(problem.bounds.processes)
    yield Detail(
        f"the program answered {len(answers.steps):,} distinct sequences of inputs; "
        f"{answers.pool.repeated:,} answers were asked for again, and were the same"
    )
    if is_maelstrom and problem.bounds.sends == 1:
        yield "one broadcast cannot show that a message displaces another: try --sends 2"
    if answers.batches == "known":
        yield "packets do not show their messages, so each was taken to carry all that its sender knew"
    if program.merge_states:
        yield Detail(MERGED_STATES_NOTE)
    needs_own = AGREEMENT.name in problem.properties or any(map(depends_on_delivery_order, problem.properties))
    if problem.bounds.self_addressed == "forbidden" and needs_own:
        yield OWN_MESSAGES_NOTE
    times = "once" if program.timers == 1 else f"{program.timers} times"
    if answers.sets_timers:
        yield f"a timer fired at most {times} until its process sent or delivered a new message (--timers)"
    if is_maelstrom and answers.sets_timers:
        yield (
            "a timer lets time pass until the node transmits, or has been silent for 10 s; before the node has a "
            "message, a timer that transmits counts twice"
        )
    if control.CLOCK in answers.remarks:
        yield (
            f"the program reads the clock, which at each process jumped ahead at most {times} (--timers), by a year "
            "or, where that changed the step, by 3 s, 90 s or 2 hours; otherwise it moved 10 ms with each input"
        )
    if control.RANDOM in answers.remarks:
        yield Detail(RANDOM_NOTE)
    yield from control.select_remarks(answers.remarks, control.NOTE)


def _qualify_by_control(result: Result, problem: Problem, program: Program) -> Result:
    """Add a warning for all that was not controlled. With real timers nothing holds, and no run is surely stuck."""
    remarks = program.answers.remarks
    warnings = [*result.recorded_warnings, *control.select_remarks(remarks, control.WARNING)]
    warnings += control.select_remarks(remarks, control.PAUSED)
    if control.CONTROLLED not in remarks:
        warnings.append(OWN_CLOCK_WARNING if control.CLOCK in remarks else UNCONTROLLED_WARNING)
    doubts = list(control.select_remarks(remarks, control.INCOMPLETE))
    if control.BROADCAST in remarks and control.ACKNOWLEDGED not in remarks:
        doubts.append(control.NEVER_ACKNOWLEDGED)
    uncontrolled = "; ".join(doubts)
    hides_repetition = result.bounds.self_addressed == "forbidden" and program.repeats_own_delivery()
    of_quiescence = {property_name(item) for item in problem.properties if depends_on_quiescence(item)}
    shared = control.explain_shared_draw(remarks)

    def qualify(found: PropertyResult) -> PropertyResult:
        if shared and found.verdict == Verdict.VIOLATED:
            return PropertyResult(found.name, Verdict.INCOMPLETE, note=shared, empty=True, evaluated=found.evaluated)
        is_stuck = found.verdict == Verdict.VIOLATED and found.name in of_quiescence
        reason = "; ".join(program.list_timing_doubts()) if is_stuck else uncontrolled
        if reason and (found.verdict == Verdict.HOLDS or is_stuck):
            return PropertyResult(found.name, Verdict.INCOMPLETE, note=reason, empty=True, evaluated=found.evaluated)
        if found.name == INTEGRITY.name and found.verdict == Verdict.HOLDS and control.DROPPED_REPEAT in remarks:
            return replace(found, verdict=Verdict.NOT_APPLICABLE, note=control.DROPPED_REPEATS)
        if found.name == INTEGRITY.name and found.verdict == Verdict.HOLDS and hides_repetition:
            return replace(found, verdict=Verdict.INCOMPLETE, note=OWN_REPETITION, empty=True)
        return found

    return replace(result, properties=tuple(map(qualify, result.properties)), recorded_warnings=tuple(warnings))


def _confirm_property(outcome: PropertyResult, problem: Problem, program: Program, ends: list[Node]) -> PropertyResult:
    """Replay the counterexample of one property without merging states, and add its final states to `ends`."""
    counterexample = outcome.witness
    if counterexample is None:
        return outcome
    try:
        run, item, violates_safety, violates_liveness = _replay(counterexample, outcome.name, problem)
    except ImpossibleStep:
        raise ProgramError(INCOMPLETE_STATE_ERROR.format(outcome.name)) from None
    ends += [state for state in run.states.values() if isinstance(state, Node)]
    if violates_safety:  # explain it from the replay, with any jumps of the clock
        fresh = Run(problem.calls, problem.bounds, problem.scenario)
        witness = replay_and_explain(fresh, item, counterexample.schedule)
        return replace(outcome, witness=replace(witness, explanation=witness.explanation + _describe_clocks(run)))
    if violates_liveness:
        return outcome
    if outcome.name in LIVENESS and (stopped := run.stopped_timers()):
        note = (
            f"after {len(counterexample.schedule)} steps a message is undelivered and only the timer of process "
            f"{stopped[0]} could help, which --timers {program.timers} does not let fire again; allow more"
        )
        return PropertyResult(outcome.name, Verdict.INCOMPLETE, note=note, evaluated=outcome.evaluated)
    if program.merge_states:
        raise ProgramError(INCOMPLETE_STATE_ERROR.format(outcome.name))
    return outcome


def _confirm_restarts(outcome: PropertyResult, problem: Problem, program: Program) -> PropertyResult:
    """Withdraw a counterexample that needs a restarted process to draw the same numbers, or to read the same times."""
    answers = program.answers
    is_stamp_read = answers.has_stamps and answers.remarks & {control.CLOCK, control.RANDOM}
    if outcome.witness is None or not is_stamp_read or not problem.bounds.restarts:
        return outcome
    with suppress(ImpossibleStep):
        replay = _replay(outcome.witness, outcome.name, problem, answers.start_new_life)
        if replay.violates_safety or replay.violates_liveness:
            return outcome
    return PropertyResult(outcome.name, Verdict.INCOMPLETE, note=RESTART_NOTE, evaluated=outcome.evaluated)


class _Replay(NamedTuple):
    """The `run` at the end of a counterexample, and how it violates the property `item`."""

    run: Run
    item: str | UserProperty
    violates_safety: bool
    violates_liveness: bool


def _replay(
    counterexample: Counterexample, name: str, problem: Problem, restart: Callable[[Node, int], Node] | None = None
) -> _Replay:
    """Take the steps of a counterexample. `restart` gives a restarted process its state. Raises ImpossibleStep."""
    run, loop = Run(problem.calls, problem.bounds, problem.scenario), LoopMonitor(name)
    item = next(item for item in problem.properties if property_name(item) == name)
    monitor = Monitor((item,))
    violated = monitor.wrong_at_start(run)
    last_states: dict[int, Node] = {}
    for number, event in enumerate(counterexample.schedule):
        if number == counterexample.loop:
            loop.observe(run, None)
        before = dict(run.locals)
        last_states |= {process: state for process, state in run.states.items() if isinstance(state, Node)}
        step = run.take(event)
        if restart and isinstance(event, FaultEvent) and event.kind == "restart":
            state = restart(last_states[event.process], run.faults["restart"])
            run.locals[event.process] = run.locals[event.process]._replace(state=state)
        violated = monitor.wrong_after(run, before, step)
        if counterexample.loop is not None and number >= counterexample.loop:
            loop.observe(run, step)
    # Safety is violated in the last step, and liveness if the run is stuck or goes round a fair loop.
    if violated:
        return _Replay(run, item, violates_safety=True, violates_liveness=False)
    is_fair_loop = counterexample.loop is not None and loop.is_fair_violation(run)
    return _Replay(run, item, violates_safety=False, violates_liveness=bool(monitor.is_stuck(run) or is_fair_loop))


def _describe_clocks(run: Run) -> str:
    """Return a parenthesis on the jumps of the clocks in a run; "" if there are none."""
    jumps = [
        f"by {describe_jumps(*state.jumps)} at process {process}"
        for process, state in run.states.items()
        if isinstance(state, Node) and state.jumps
    ]
    return f" (the clock has jumped {', '.join(jumps)})" if jumps else ""
