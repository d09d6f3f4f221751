"""Decides which mark (a symbol on a process line) each step gets at each process, with its label and caption."""

from __future__ import annotations

from dataclasses import dataclass

from ..causal_past import MessageId
from ..semantics.event_text import DisplayNames
from ..trace.data import Trace, TraceStep
from .svg import shorten_name

MAX_NAMES = 2


@dataclass(frozen=True)
class StepMark:
    """The mark of step `step` (from 0) at one process.

    `shape` is send, delivery, arrival, signal, internal, joint, crash or restart; or none for a lost or duplicated
    packet, which involves no process. `text` names the message beside the mark; `caption` is the model's name for the
    step.
    """

    step: int
    process: int
    shape: str
    delivered: tuple[MessageId, ...] = ()
    text: str = ""
    caption: str = ""


def find_marks(trace: Trace) -> tuple[StepMark, ...]:
    """Return the marks of a trace in the order of its steps; in a rendezvous the sender comes first."""
    return tuple(found for i, step in enumerate(trace.steps) for found in _marks_of_step(i, step, trace.names))


def _marks_of_step(i: int, step: TraceStep, names: DisplayNames) -> list[StepMark]:
    here = step.process or 1
    delivered = _delivered_at(step, here)
    if step.kind in ("duplicate", "lose"):
        return [StepMark(i, here, "none")]
    if step.kind in ("crash", "restart"):
        return [StepMark(i, here, step.kind)]
    if step.kind == "joint":
        return [StepMark(i, p, "joint", caption=step.called if p == 1 else "") for p in step.processes]
    if step.kind == "internal":
        return [StepMark(i, here, "internal", delivered, _format_names(delivered, names), step.called)]
    if step.kind == "receive":
        return [_receipt_mark(names, i, here, step.id, delivered, is_held=(step.id, here) in step.held)]
    assert step.id is not None
    met = [p for p in step.packets if p.met and p.to != here]
    return [
        StepMark(i, here, "send", delivered, shorten_name(names.message(step.id))),
        *(
            _receipt_mark(names, i, p.to, p.message, _delivered_at(step, p.to), (p.message, p.to) in step.held)
            for p in met
        ),
    ]


def _receipt_mark(
    names: DisplayNames,
    i: int,
    process: int,
    message: MessageId | None,
    delivered: tuple[MessageId, ...],
    is_held: bool,
) -> StepMark:
    """Return the mark for the receipt of a packet. A held message is named on its bar, not at this mark."""
    shape = "delivery" if delivered else "signal" if message is None else "arrival"
    text = _format_names(delivered, names) or (
        "" if message is None or is_held else shorten_name(names.message(message))
    )
    return StepMark(i, process, shape, delivered, text)


def _delivered_at(step: TraceStep, process: int) -> tuple[MessageId, ...]:
    return tuple(message for message, at in step.delivered if at == process)


def _format_names(messages: tuple[MessageId, ...], names: DisplayNames) -> str:
    shown = [shorten_name(names.message(message)) for message in messages[:MAX_NAMES]]
    return ",".join(shown) + ("..." if len(messages) > MAX_NAMES else "")
