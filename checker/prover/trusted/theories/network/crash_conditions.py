"""The verification conditions of Delivery and Agreement when processes crash, or when a message is sent repeatedly.

Delivery says that each live destination delivers a message in the end; Agreement demands that only if some process has
delivered it. A crashed process takes no further step, and a packet that its crash cuts off never arrives. At every
moment they look like a slow process and a slow packet, so safety needs no new argument. Liveness does.

Take a fair run with finitely many sends. Causal pasts, transmissions, arrivals and crashes only grow, and so from some
moment on they stay as they are. DOWN says who has crashed by then; nothing is assumed about it. Each property names the
messages that are *owed* to their live destinations, and the past of an owed message is owed too. Suppose that a live
process ME lacks one. Then it lacks an earliest one, THIS_COPY, which causal order allows it to deliver. The conditions
exclude that:

1. `receive` accepts the packets of that message. So by fairness each one arrives, unless a crash has cut it off.
2. There is a packet that cannot have been cut off. So the message has arrived.
3. ME can then take an internal step, of which there are only finitely many; or its loops leave no such message behind.

With partial sends (`bounds.cuts_sends`), a crash may cut off packets of the crashing process's last call.

Both properties stay open if a relay needs a step of `internal` that delivers nothing, or if a model that is not direct
makes packets wait on a FIFO channel.
"""

from collections.abc import Iterator

from precede.checker.core.bounds import Bounds
from precede.checker.core.property_records import DELIVERY
from ...smt import terms as smt
from ...smt.solver import is_valid
from ...smt.terms import BOOL, PROCESS, Symbol, Term, and_, exists, forall, implies, not_, or_
from ...symexec.translation.handlers import Handler, SymbolicProtocol
from ...symexec.translation.model_interface import ME, NUMBER, SENDER, SIGNAL
from ..base.axioms import d, k, t
from ..theory import Condition
from . import axioms as network
from .axioms import ARRIVED, DELIVERABLE, HELD, KNOWN, LEFT, LEFT_EARLIER, THIS_COPY, TRANSMITTED, TRANSMITTER, r
from .delivery_conditions import NEXT_MESSAGE
from .hypotheses import ConditionBuilder
from .loop_conditions import delivers_by_loops
from .transitions import moves_message

DOWN = Symbol("down", (PROCESS,), BOOL)
"""Whether a process crashes at some time."""


def generate_conditions(builder: ConditionBuilder, name: str, bounds: Bounds) -> Iterator[Condition]:
    """Yield the conditions of Delivery or Agreement (`name`). loop_conditions.py adds those about the model's loops."""
    protocol = builder.protocol
    receive, internal = protocol.handler("receive"), protocol.handler("internal")
    # Point 1 of the argument above.
    if bounds.channel.startswith("fifo"):  # a packet that waits could block its link
        yield builder.at_call(receive, [], receive.enabled, "a packet never waits in its channel")
        for handler in protocol.handlers:
            if handler.name == SIGNAL:
                yield builder.at_call(handler, [], handler.enabled, "a signal never waits")
    # Fairness forces only a step that stays possible, so a refused packet might never arrive.
    yield builder.at_call(receive, [DELIVERABLE], receive.enabled, NEXT_MESSAGE + "is received", has_copy=True)
    # Point 2. Fairness gives `arrives`: a packet that is never cut off reaches a live destination. By point 1 that may
    # be assumed of THIS_COPY, so Z3 must show that THIS_COPY has such a packet.
    arrives = implies(and_(is_never_cut(protocol, bounds), not_(DOWN(d))), ARRIVED(k, t, d))
    if is_valid(receive.enabled):  # no packet is ever refused, so assume it of all; a relay may need several hops
        arrives = forall([k, t, d], arrives)
    is_lacking = [network.sent(*THIS_COPY), not_(network.delivered(*THIS_COPY)), DELIVERABLE, not_(DOWN(ME))]
    given = [*is_lacking, is_owed(name, bounds), smt.substitute(arrives, dict(zip((k, t, d), THIS_COPY, strict=True)))]
    if not bounds.crashes:  # then nobody is down
        given = [smt.expand(formula, {DOWN: smt.FALSE}) for formula in given]
    the_end = Handler("the end of a run", None, receive.location)  # no method is called; ME is any process
    yield builder.at_call(the_end, given, ARRIVED(*THIS_COPY), NEXT_MESSAGE + "reaches each destination that stays up")
    # Point 3. If loops empty the buffer, loop_conditions.py has the conditions instead.
    if not delivers_by_loops(protocol):
        # An `internal` that never delivers cannot empty the buffer: the first condition is then "nothing is held".
        moves = internal.moves if any(move.deliveries for move in internal.moves) else []
        text = NEXT_MESSAGE + "leaves the receiver's buffer"
        can_step = internal.enabled if moves else smt.FALSE
        # Without this, a fair run could end with a deliverable message still in the buffer.
        yield builder.at_call(internal, [DELIVERABLE, HELD], can_step, text, has_copy=True)
        # There are finitely many internal steps, because each moves one of finitely many messages on.
        for move in moves:
            text = "each internal step transmits or delivers a message"
            yield builder.at_call(internal, [move.guard], moves_message(protocol, move), text)


def is_never_cut(protocol: SymbolicProtocol, bounds: Bounds) -> Term:
    """Return the formula "a packet with k.t has left for d, and no crash cuts it off".

    With partial sends, a crash cuts off packets of its process's last call, and of no earlier one.
    """
    if not bounds.cuts_sends:
        return TRANSMITTED(k, t, d)
    if protocol.traffic.second_copies:
        return exists([r], or_(and_(LEFT(k, t, d, r), not_(DOWN(r))), LEFT_EARLIER(k, t, d, r)))
    # The only packet is safe if the process that it left from stays up. Without relays, that is the sender k.
    return and_(TRANSMITTED(k, t, d), not_(DOWN(TRANSMITTER(k, t, d) if protocol.relays else k)))


def is_owed(name: str, bounds: Bounds) -> Term:
    """Return the formula "the property may demand that THIS_COPY, which was sent, is delivered".

    Without partial sends, every message is owed. With them, Delivery owes the messages in the causal past of a live
    process. Agreement owes the delivered messages and their pasts, which some process besides their sender knows of.
    """
    if not bounds.cuts_sends:
        return smt.TRUE
    knower = smt.fresh(PROCESS)  # free in a hypothesis, so it stands for some process with the message in its past
    is_relevant = not_(DOWN(knower)) if name == DELIVERY.name else not_(smt.eq(knower, SENDER))
    return and_(is_relevant, smt.le(NUMBER, KNOWN(knower, SENDER)))
