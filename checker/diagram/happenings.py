"""Decides which mark (a symbol on a process line) each step gets at each process, with its label and caption."""

from __future__ import annotations

from dataclasses import dataclass

from ..event_text import Names
from ..history import MessageId
from ..trace.data import Trace, TraceStep
from .elements import shortened

MOST_NAMES = 2


@dataclass(frozen=True)
class Happening:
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


def happenings(trace: Trace) -> tuple[Happening, ...]:
    """Return the marks of a trace in the order of its steps; in a rendezvous the sender comes first."""
    return tuple(found for i, step in enumerate(trace.steps) for found in _of_step(i, step, trace.names))


def _of_step(i: int, step: TraceStep, names: Names) -> list[Happening]:
    here = step.process or 1
    delivered = _delivered(step, here)
    if step.kind in ("duplicate", "lose"):
        return [Happening(i, here, "none")]
    if step.kind in ("crash", "restart"):
        return [Happening(i, here, step.kind)]
    if step.kind == "joint":
        return [Happening(i, p, "joint", caption=step.called if p == 1 else "") for p in step.processes]
    if step.kind == "internal":
        return [Happening(i, here, "internal", delivered, _names(delivered, names), step.called)]
    if step.kind == "receive":
        return [_received(names, i, here, step.id, delivered, is_held=(step.id, here) in step.held)]
    assert step.id is not None
    met = [p for p in step.packets if p.met and p.to != here]
    return [
        Happening(i, here, "send", delivered, shortened(names.message(step.id))),
        *(_received(names, i, p.to, p.message, _delivered(step, p.to), (p.message, p.to) in step.held) for p in met),
    ]


def _received(
    names: Names, i: int, process: int, message: MessageId | None, delivered: tuple[MessageId, ...], is_held: bool
) -> Happening:
    """Return the mark for the receipt of a packet. A held message is named on its bar, not at this mark."""
    shape = "delivery" if delivered else "signal" if message is None else "arrival"
    text = _names(delivered, names) or ("" if message is None or is_held else shortened(names.message(message)))
    return Happening(i, process, shape, delivered, text)


def _delivered(step: TraceStep, process: int) -> tuple[MessageId, ...]:
    return tuple(message for message, at in step.delivered if at == process)


def _names(messages: tuple[MessageId, ...], names: Names) -> str:
    shown = [shortened(names.message(message)) for message in messages[:MOST_NAMES]]
    return ",".join(shown) + ("..." if len(messages) > MOST_NAMES else "")
