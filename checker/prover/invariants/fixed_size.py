"""Chooses between a theorem for any number of processes and one for the only number that a model is made for.

That number is the model's *size*. The class declares it, as `processes = 3`, or the model raises with more processes
even in the simplest run. `--processes` may ask for a smaller one. A theorem for any number says more, so it is tried
first. One for a size that nobody has stated leaves the verdict open, since that size may be a mistake.
"""

from collections.abc import Callable
from dataclasses import replace

from precede.checker.core.bounds import Bounds
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.problem import DEFAULT_PROCESSES, Problem
from precede.checker.core.problem_options import read_declarations
from precede.checker.search.beyond.subject import Subject
from precede.checker.support.errors import ModelError, PropertyError, UsageError
from precede.checker.support.shell import format_command
from precede.checker.support.verdicts import Verdict
from .explanation.diagnosis import Remedy
from .outcome import Outcome

PROCESSES = range(2, 13)
"""The sizes of a theorem. With more processes, the exhaustive searches around a proof would be too slow."""
MAX_SIZE_FOR_TWO_SENDS = {"unicast": 6, "multicast": 4, "broadcast": 5}


def prove_strongest(
    problem: Problem, attempt: Callable[[Problem], Outcome], *, keeps_processes: bool, keeps_sends: bool
) -> Outcome:
    """Return the outcome of `attempt` for any number of processes, or for the model's size if that says more.

    The flags say which bounds of the problem the user has chosen. Raises UsageError if its processes exceed the size.
    """
    declared, general = read_declarations(problem.calls.model).get("processes"), None
    asked = problem.bounds.processes if keeps_processes else None
    size = declared if declared and (asked or declared) in PROCESSES else None
    if (
        size is None
        and asked
        and asked in PROCESSES
        and _runs_with(problem, asked)
        and not _runs_with(problem, asked + 1)
    ):
        size = asked
    if size is None or _runs_with(problem, size + 1):  # else no theorem for any number is true
        try:
            general = attempt(problem)
        except ModelError, PropertyError:
            if not (size := size or _find_size(problem)):
                raise
        else:
            if size is None or general.verdict == Verdict.PROVED or (general.stopped and not general.violated):
                return general
    if asked and asked != size and not (asked < size and asked in PROCESSES and _runs_with(problem, asked)):
        raise UsageError(f"--processes {asked}: the model is made for {size}; leave the option out")
    size = asked or size
    sends = problem.bounds.sends if keeps_sends else _choose_sends(problem.bounds, size)
    bounds = replace(problem.bounds, processes=size, sends=sends)
    sized = attempt(replace(problem, calls=ModelCalls(replace(problem.calls.loaded, size=size), bounds), bounds=bounds))
    if size not in (declared, asked):
        _advise_declaration(sized, size)
    if general is not None and general.violated and sized.stopped and not sized.violated:
        return general  # a limit must not cost a counterexample that is already known
    if general is None or general.violated or sized.violated or not any(general.count_proved()):
        return sized
    return max(general, sized, key=Outcome.count_proved)  # the first of equals


def _advise_declaration(outcome: Outcome, size: int) -> None:
    """Keep a theorem for a size that nobody has stated from counting as a success, and say how to state it."""
    if outcome.verdict == Verdict.PROVED or (outcome.rule and outcome.rule.covers(outcome)):
        text = (
            f"the model does not run with {size + 1} processes. If it is meant for {size}, write `processes = {size}` "
            f"in its class, or give --processes {size}. If not, this shows its error"
        )
        command = format_command("precede", "check", outcome.question.calls.loaded.name, "--processes", size + 1)
        outcome.remedy = Remedy("rewrite", text, command)
    outcome.has_undeclared_size = True


def _choose_sends(bounds: Bounds, size: int) -> int:
    """Return the sends for the exhaustive checks around a proof, whose cost grows steeply with the processes."""
    if size <= DEFAULT_PROCESSES:
        return bounds.sends
    return 2 if size <= MAX_SIZE_FOR_TWO_SENDS[bounds.dests] else 1


def _runs_with(problem: Problem, processes: int) -> bool:
    """Return whether the model survives the simplest run, in which each process sends once if the class allows it."""
    return Subject(problem).can_run(processes)


def _find_size(problem: Problem) -> int | None:
    """Return the size of a model that declares none; None if its errors are not due to one.

    As in `precede check`, that is the last number before the first with which it does not run. If it does not even run
    with the problem's number, there must be just one larger number with which it does.
    """
    own = problem.bounds.processes
    larger = range(own + 1, PROCESSES.stop)
    if _runs_with(problem, own):
        return next((count - 1 for count in larger if not _runs_with(problem, count)), None)
    running = [count for count in PROCESSES if _runs_with(problem, count)]
    return running[0] if len(running) == 1 and running[0] in larger else None
