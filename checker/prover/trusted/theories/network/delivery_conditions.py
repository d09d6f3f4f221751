"""The verification conditions of Delivery, for a model with buffers, relays or signals that sends each copy once.

Delivery says that every message is delivered in the end. Take a fair run with finitely many sends, in which copies
therefore stop moving at some time. Suppose that some are undelivered then, and take one whose whole causal past is
delivered. The conditions exclude each place where it could be stuck:

- In transit: `receive` accepts it, so by fairness it moves. (With relays, `receive` must accept every copy.)
- In a buffer of its sender or receiver: a signal is in transit, or that process can take an internal step. But signals
  die out, and each internal step moves a copy or is the last one.

Signals must never wait, except in a model with loops on unordered channels: there, one must be acceptable. Z3 proves
the conditions; the argument that joins them is not mechanised. conditions.py adds the hypotheses of each call.

Terms:

- k.t is message number t of process k.
- ME is the process that takes the step.
- A *copy* is a message on its way to one destination. The copy of a step is message NUMBER of process SENDER.
- A *signal* is a control message, such as an acknowledgement.
- A `Handler` is a method of the model as formulas. Each of its *moves* is a guarded command: a guard, new values
  (`cells`), transmissions and deliveries.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from graphlib import CycleError, TopologicalSorter
from typing import TYPE_CHECKING

from ...smt import terms as smt
from ...smt.terms import DEST, Term, and_, exists, forall, implies, not_, or_
from ...symexec.translation.handlers import Handler
from ...symexec.translation.model_interface import ME, NUMBER, SENDER, SIGNAL, TO
from ..base.axioms import CLOCK, d, k, t
from . import axioms as network
from .axioms import (
    ARRIVED,
    HELD,
    KNOWN,
    TRANSMITTED,
    has_destination,
    moves_message,
)
from .loop_conditions import (
    CallCondition,
    StepCondition,
    can_receive_signal,
    has_timer,
    timer_conditions,
)

if TYPE_CHECKING:
    from .conditions import NetworkConditions

NEXT_MESSAGE = "a message whose predecessors are delivered "


def generate_delivery_conditions(theory: NetworkConditions) -> Iterator[CallCondition | StepCondition]:
    """Yield the conditions of Delivery, apart from those about loops."""
    protocol = theory.protocol
    receive = protocol.handler("receive")
    signal_handlers = [handler for handler in protocol.handlers if handler.name == SIGNAL]
    delivers_late = any(step.delivers and step.handler is not receive for step in theory.steps)
    has_buffers = delivers_late or not theory.is_prompt
    signals_may_wait = protocol.is_stepwise and not theory.is_fifo
    progress = smt.FALSE
    if has_buffers:
        progress = _can_progress(theory, signal_handlers, signals_may_wait)
        yield from _internal_steps_cease_conditions(theory)
    if (has_buffers or theory.is_fifo) and not signals_may_wait:
        for handler in signal_handlers:
            yield CallCondition(handler, [], handler.enabled, "a signal never waits")
    may_block_channel = theory.is_fifo and (not theory.is_prompt or (has_buffers and signal_handlers))
    if protocol.relays or may_block_channel:
        yield CallCondition(receive, [], receive.enabled, "a copy never waits in its channel")
    yield from _not_stuck_conditions(theory, progress)


def _not_stuck_conditions(theory: NetworkConditions, progress: Term) -> Iterator[CallCondition]:
    """Yield the conditions that a message whose past is delivered is stuck in no channel and in no buffer."""
    receive = theory.protocol.handler("receive")
    internal = theory.protocol.handler("internal")
    is_predecessor = and_(DEST(k, t, d), smt.le(t, CLOCK(SENDER, NUMBER, k)))
    past_delivered = forall([k, t, d], implies(is_predecessor, smt.le(t, KNOWN(d, k))))
    is_next = [past_delivered, network.DELIVERABLE]
    yield CallCondition(receive, is_next, receive.enabled, NEXT_MESSAGE + "is received", has_copy=True)
    if not theory.delivers_by_loops:
        at_receiver = [*is_next, HELD, *theory.loops_blocked]
        yield CallCondition(internal, at_receiver, progress, NEXT_MESSAGE + "leaves the receiver's buffer", True)
    at_sender = [
        smt.substitute(past_delivered, {SENDER: ME}),
        network.sent(ME, NUMBER, TO),
        not_(TRANSMITTED(ME, NUMBER, TO)),
        *theory.loops_blocked,
    ]
    yield CallCondition(internal, at_sender, progress, NEXT_MESSAGE + "is transmitted")


def _can_progress(theory: NetworkConditions, signal_handlers: list[Handler], signals_may_wait: bool) -> Term:
    """Return the formula "a step is possible that cannot be repeated for ever", which excludes being stuck."""
    protocol = theory.protocol
    ways = [protocol.handler("internal").enabled]
    if _signals_die_out(signal_handlers):
        for kind, handler in enumerate(signal_handlers):
            if signals_may_wait:
                ways.append(exists([ME], theory.globalise(can_receive_signal(protocol, handler))))
            else:
                in_transit = network.signal_symbols(protocol, kind).one
                ways.append(exists(in_transit.axes, in_transit(*in_transit.axes)))
    if protocol.relays:
        ways.append(exists([k, t, d], and_(TRANSMITTED(k, t, d), not_(ARRIVED(k, t, d)))))
    return or_(*ways)


def _internal_steps_cease_conditions(theory: NetworkConditions) -> Iterator[CallCondition | StepCondition]:
    """Yield the conditions that a run with finitely many sends has finitely many internal steps."""
    protocol = theory.protocol
    if protocol.is_stepwise and has_timer(protocol):
        yield from timer_conditions(protocol, theory.steps)
        return
    internal = protocol.handler("internal")
    for move in internal.moves:
        goal = moves_message(protocol, move)
        given = [move.guard, *has_destination(move)]
        yield CallCondition(internal, given, goal, "each internal step transmits or delivers a message")


def _signals_die_out(handlers: Sequence[Handler]) -> bool:
    """Return whether no signal causes another of its kind, not even through signals of other kinds."""
    moves = {
        handler.kind: [*handler.moves, *(x for move in handler.moves if move.next_loop for x in move.next_loop.moves)]
        for handler in handlers
    }
    caused = {kind: {packet.kind for move in steps for packet in move.transmissions} for kind, steps in moves.items()}
    try:
        TopologicalSorter(caused).prepare()
    except CycleError:
        return False
    return True
