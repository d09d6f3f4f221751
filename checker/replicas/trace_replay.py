"""`precede trace replay` for replicas: repeats a run, compares the views, and says whether its violation remains."""

import json
from collections.abc import Iterator
from typing import Literal, NamedTuple

from precede.checker.core.bounds import ReplicaBounds
from precede.checker.core.external import NO_FAILURE
from precede.checker.core.trace.data import Trace
from precede.checker.core.trace.replay import ReplayResult
from precede.checker.core.trace.values import Value, format_record, is_same_value, printable
from precede.checker.programs import Program
from precede.checker.support.progress import counted
from .execution import Execution, ImpossibleMove, encode_view, list_moves
from .histories import History
from .instances import Replicas
from .invariants import CONVERGENCE, LOCAL_EFFECT, STABLE_RELOAD
from .source import open_trace_source

Status = Literal["there", "gone", "not judged", "none recorded"]
"""What has become of the recorded violation."""
_STATUS_TEXTS = {"there": "is still violated", "gone": "is not violated in this run"}


class _Difference(NamedTuple):
    step: int  # from 1; 0 is the start
    text: str


def replay_replica_trace(trace: Trace, subject: str | Program | None) -> ReplayResult:
    """Execute a trace again with a program, or a class given as "file:Class", and compare the views.

    Updates are opaque, so they may differ. Raises a PrecedeError.
    """
    assert isinstance(trace.bounds, ReplicaBounds)
    with open_trace_source(trace, subject) as source, Replicas(source, trace.bounds.processes) as replicas:
        run = Execution(replicas, trace.bounds)
        differences = list(_execute(trace, run))
    status = _judge_again(trace, run, is_same=not differences)
    step, difference = differences[0] if differences else (None, None)
    text = f"the same: all {counted(len(trace.steps), 'step')} give the recorded views"
    if differences:
        text = f"different from {f'step {step}' if step else 'the start'} on: {difference}"
    if trace.violation is not None:
        outcome = _STATUS_TEXTS.get(status, "could not be evaluated on this run")
        text += f"; {printable(trace.property_label)} {outcome}"
    return ReplayResult(
        same=not differences, steps=len(trace.steps), step=step, difference=difference, violation=status,
        explanation=text,
    )  # fmt: skip


def _execute(trace: Trace, run: Execution) -> Iterator[_Difference]:
    """Take the steps of a trace as far as they are possible, and yield where the run differs from it."""
    for recorded, root in zip(trace.initial, run.histories.values(), strict=True):
        yield from _compare_view(0, recorded, root)
    for number, (step, move) in enumerate(list_moves(trace), 1):
        try:
            if move.sender:
                run.take_packet(move.kind, move.replica, move.sender, int(move.what), move.jump)
            else:
                run.apply(move)
        except ImpossibleMove as reason:
            yield _Difference(number, str(reason))
            return
        for state in step.states:
            yield from _compare_view(number, state.state, run.histories[state.process])


def _compare_view(step: int, recorded: Value, history: History) -> Iterator[_Difference]:
    if not is_same_value(view := encode_view(history), recorded):
        now, then = format_record(view), format_record(recorded)
        yield _Difference(step, f"replica {history.me} has {now}; the trace has {then}")


def _judge_again(trace: Trace, run: Execution, is_same: bool) -> Status:
    """Evaluate the violated property after a replay. `is_same` says that the replay gave all recorded views."""
    if trace.violation is None:
        return "none recorded"
    name, is_whole = trace.violation.property, len(run.steps) == len(trace.steps)
    has_failed = any(history.reply.error is not None for history in run.histories.values())
    last = run.histories[trace.steps[-1].processes[0]] if trace.steps and is_whole and not has_failed else None
    if name == LOCAL_EFFECT:  # the repair may be in the stated effect, and leave the views alone
        if any(step.reply.expected for history in run.histories.values() for step in history.prefixes()):
            return "there"
        if last and json.loads(last.line).get("name") in run.interface.local_effects:
            return "gone"
    if is_same:
        return "there"
    if name == NO_FAILURE and is_whole:
        return "there" if has_failed else "gone"
    if name == STABLE_RELOAD and last and last.reply.refused is None:
        return "there" if last.parent and last.reply.view != last.parent.reply.view else "gone"
    if name == CONVERGENCE and is_whole and not has_failed and (run.is_quiescent or not run.interface.sync):
        replies = [run.histories[me].reply for me in trace.compared]
        if len({reply.view for reply in replies}) <= 1:
            return "gone"
        if not any(reply.unsent for reply in replies):
            return "there"
    return "not judged"
