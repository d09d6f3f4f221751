"""The last checks of a search of a program: does it still answer alike, and are the counterexamples real?"""

from __future__ import annotations

from dataclasses import replace

from .programs import Node, Program, ProgramError
from .properties import LIVENESS, name_of, reads_order
from .question import Question
from .result import PropertyResult, Result
from .run import ImpossibleStep, Run
from .run.explanations import taken_and_explained
from .run.judge import Judge
from .run.violations import Loop

MERGED = 'states with the same "state" were counted as one: the verdict is right only if that is all the program keeps'
OWN_LEFT_OUT = "the deliveries of a process's own messages were left out; --self network judges them too"
INCOMPLETE_STATE = (
    'the program\'s "state" is incomplete: with --merge-states a run violates {}, but the program does not make that '
    "run. Put all that it remembers into the state, or omit --merge-states"
)


def confirmed(result: Result, question: Question, program: Program) -> Result:
    """Replay a program's counterexamples and add notes. Raises ProgramError if it now replies differently.

    A run that is stuck only because `--timers` keeps a timer from firing is no violation: its verdict is incomplete.
    """
    ends: list[Node] = []
    properties = tuple(_confirmed(found, question, program, ends) for found in result.properties)
    answers = program.answers
    if ends or result.verdict == "holds":
        answers.ask_again(ends)
    notes = [
        f"the program answered {len(answers.steps):,} distinct sequences of inputs; "
        f"{answers.pool.repeated:,} answers were asked for again, and were the same"
    ]
    if program.merge_states:
        notes.append(MERGED)
    if question.bounds.self_addressed == "forbidden" and any(map(reads_order, question.properties)):
        notes.append(OWN_LEFT_OUT)
    if answers.sets_timers:
        times = "once" if program.timers == 1 else f"{program.timers} times"
        notes.append(f"a timer fired at most {times} until its process sent or delivered a new message (--timers)")
    if [found.verdict for found in properties] != [found.verdict for found in result.properties]:
        result = replace(result, complete=False, stopped=None)
    return replace(result, properties=properties, notes=(*result.notes, *notes))


def _confirmed(found: PropertyResult, question: Question, program: Program, ends: list[Node]) -> PropertyResult:
    """Replay the counterexample of one property without merging states, and add its final states to `ends`."""
    witness = found.witness
    if witness is None:
        return found
    run, loop = Run(question.calls, question.bounds, question.scenario), Loop(found.name)
    item = next(item for item in question.properties if name_of(item) == found.name)
    judge = Judge((item,))
    wrong = judge.wrong_at_start(run)
    for number, event in enumerate(witness.schedule):
        if number == witness.loop:
            loop.see(run, None)
        before = dict(run.locals)
        try:
            taken = run.take(event)
        except ImpossibleStep:
            raise ProgramError(INCOMPLETE_STATE.format(found.name)) from None
        wrong = judge.wrong_after(run, before, taken)
        if witness.loop is not None and number >= witness.loop:
            loop.see(run, taken)
    ends += [state for state in run.states.values() if isinstance(state, Node)]
    if wrong:
        told = taken_and_explained(Run(question.calls, question.bounds, question.scenario), item, witness.schedule)
        return replace(found, witness=told)
    if judge.is_stuck(run) or (witness.loop is not None and loop.starves(run)):
        return found
    if found.name in LIVENESS and (stopped := run.stopped_timers()):
        note = (
            f"after {len(witness.schedule)} steps a message is undelivered and only the timer of process {stopped[0]} "
            f"could help, which --timers {program.timers} does not let fire again; allow more"
        )
        return PropertyResult(found.name, "incomplete", note=note)
    if program.merge_states:
        raise ProgramError(INCOMPLETE_STATE.format(found.name))
    return found
