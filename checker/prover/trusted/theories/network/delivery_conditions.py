"""Lists the formulas that Z3 must prove to show that every message is delivered in the end (the property Delivery).

It is for algorithms that transmit a message once to each destination, but may hold it back: in a buffer of the sender,
which waits for an acknowledgement, or in a buffer of the receiver, which waits for an earlier message.

The argument is by contradiction. Take a fair run with finitely many sends. From some time on, no copy moves any more.
If some are undelivered then, take an earliest one: all messages that causally precede it are delivered. It is stuck in
one of two places, and the conditions of this file exclude both:

- In a channel. But the method `receive` accepts it, so by fairness it is received.
- In a buffer of its sender or receiver. But then some step is still possible: that process can run its method
  `internal`, or a signal is on its way. Only finitely many such steps happen, so this cannot last for ever.

Z3 proves the single conditions; the argument that joins them is not mechanised.
"""

from collections.abc import Collection, Iterator, Sequence
from graphlib import CycleError, TopologicalSorter

from ...smt import terms as smt
from ...smt.terms import DEST, Term, and_, exists, forall, implies, not_, or_
from ...symexec.translation.handlers import Handler
from ...symexec.translation.model_interface import ME, NUMBER, SENDER, SIGNAL, TO
from ..base.axioms import CLOCK, d, k, t
from ..theory import Condition
from . import axioms as network
from .axioms import ARRIVED, HELD, KNOWN, TRANSMITTED
from .hypotheses import ConditionBuilder
from .loop_conditions import can_receive_signal, delivers_by_loops, has_timer, timer_conditions
from .transitions import Transition, has_destination, moves_message

NEXT_MESSAGE = "a message whose predecessors are delivered "
"""The start of the text of each condition about an earliest undelivered message."""


def generate_delivery_conditions(
    builder: ConditionBuilder, steps: Collection[Transition], loops_blocked: Sequence[Term]
) -> Iterator[Condition]:
    """Yield the conditions of Delivery, apart from those about loops.

    `loops_blocked` are formulas, proved elsewhere, which say that between two calls no loop could continue.
    """
    protocol = builder.protocol
    receive = protocol.handler("receive")
    signal_handlers = [handler for handler in protocol.handlers if handler.name == SIGNAL]
    delivers_late = any(step.delivers and step.handler is not receive for step in steps)
    has_buffers = delivers_late or not builder.is_prompt
    # Usually a signal must be accepted at once. Here it is enough that some signal in transit can be accepted.
    signals_may_wait = protocol.is_stepwise and not builder.is_fifo
    progress = smt.FALSE
    if has_buffers:
        progress = _can_progress(builder, signal_handlers, signals_may_wait)
        # Otherwise a model that spins in `internal` would count as making progress for ever.
        yield from internal_steps_cease_conditions(builder, steps)
    # A signal that is refused for ever would count as progress too, or would block its FIFO channel.
    if (has_buffers or builder.is_fifo) and not signals_may_wait:
        for handler in signal_handlers:
            yield builder.at_call(handler, [], handler.enabled, "a signal never waits")
    # A copy that waits in a FIFO channel may hold up an earlier message, or a signal, that was transmitted after it.
    may_block_channel = builder.is_fifo and (not builder.is_prompt or (has_buffers and signal_handlers))
    if protocol.relays or may_block_channel:
        yield builder.at_call(receive, [], receive.enabled, "a packet never waits in its channel")
    yield from _not_stuck_conditions(builder, loops_blocked, progress)


def _not_stuck_conditions(
    builder: ConditionBuilder, loops_blocked: Sequence[Term], progress: Term
) -> Iterator[Condition]:
    """Yield the conditions that a message whose past is delivered is stuck in no channel and in no buffer.

    `progress` is the formula of `_can_progress`, or false if the algorithm has no buffers.
    """
    receive = builder.protocol.handler("receive")
    internal = builder.protocol.handler("internal")
    is_predecessor = and_(DEST(k, t, d), smt.le(t, CLOCK(SENDER, NUMBER, k)))
    past_delivered = forall([k, t, d], implies(is_predecessor, smt.le(t, KNOWN(d, k))))
    is_next = [past_delivered, network.DELIVERABLE]  # DELIVERABLE: causal order allows ME to deliver the copy
    # Without this, a model that refuses some packet for ever would be proved.
    yield builder.at_call(receive, is_next, receive.enabled, NEXT_MESSAGE + "is received", has_copy=True)
    if not delivers_by_loops(builder.protocol):  # else loop_conditions.py shows that none stays buffered
        # Without this, so would one that buffers a message and forgets it.
        at_receiver = [*is_next, HELD, *loops_blocked]  # HELD: the copy has arrived, but is not delivered
        text = NEXT_MESSAGE + "leaves the receiver's buffer"
        yield builder.at_call(internal, at_receiver, progress, text, has_copy=True)
    # And without this, one that skips a destination, or waits for an acknowledgement that nobody sends.
    at_sender = [  # here ME is the sender, and its copy to the process TO has not left
        smt.substitute(past_delivered, {SENDER: ME}),
        network.sent(ME, NUMBER, TO),
        not_(TRANSMITTED(ME, NUMBER, TO)),
        *loops_blocked,
    ]
    yield builder.at_call(internal, at_sender, progress, NEXT_MESSAGE + "is transmitted")


def _can_progress(builder: ConditionBuilder, signal_handlers: list[Handler], signals_may_wait: bool) -> Term:
    """Return the formula "a step is possible that cannot be repeated for ever", which excludes being stuck."""
    protocol = builder.protocol
    ways = [protocol.handler("internal").enabled]
    # Signals that answer each other can be in transit for ever while the message stays stuck.
    if signals_die_out(signal_handlers):
        for kind, handler in enumerate(signal_handlers):  # each type of signal has a number, and its own handler
            if signals_may_wait:
                ways.append(exists([ME], builder.globalise(can_receive_signal(protocol, handler))))
            else:
                in_transit = network.signal_symbols(protocol, kind).one  # the predicate "such a signal is in transit"
                ways.append(exists(in_transit.axes, in_transit.at_axes()))
    if protocol.relays:  # any copy in transit will be received, and may then be forwarded
        ways.append(exists([k, t, d], and_(TRANSMITTED(k, t, d), not_(ARRIVED(k, t, d)))))
    return or_(*ways)


def internal_steps_cease_conditions(builder: ConditionBuilder, steps: Collection[Transition]) -> Iterator[Condition]:
    """Yield the conditions that a run with finitely many sends has finitely many internal steps."""
    protocol = builder.protocol
    if protocol.is_stepwise and has_timer(protocol):  # some internal step moves no message, as a timeout does
        yield from timer_conditions(builder, steps)
        return
    internal = protocol.handler("internal")
    for move in internal.moves:
        goal = moves_message(protocol, move)
        given = [move.guard, *has_destination(move)]
        yield builder.at_call(internal, given, goal, "each internal step transmits or delivers a message")


def signals_die_out(handlers: Sequence[Handler]) -> bool:
    """Return whether no signal causes another of its kind, not even through signals of other kinds."""
    # For each kind of signal, the kinds that its handler transmits, itself or in a loop that it may enter.
    caused = {}
    for handler in handlers:
        iterations = [iteration for move in handler.moves if move.next_loop for iteration in move.next_loop.moves]
        caused[handler.kind] = {packet.kind for move in (*handler.moves, *iterations) for packet in move.transmissions}
    try:
        TopologicalSorter(caused).prepare()
    except CycleError:
        return False
    return True
