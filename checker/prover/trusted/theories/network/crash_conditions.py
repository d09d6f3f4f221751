"""The verification conditions of Delivery and Agreement when processes crash, or when packets have second copies.

A crashed process takes no further step, and a packet that its crash cuts off never arrives. A slow process and a slow
packet look the same at every moment, so the invariant and the safety properties need no change. Liveness does.

Take a fair run with finitely many sends. Causal pasts, transmissions, arrivals and crashes only grow, and so from some
moment on they stay as they are. DOWN says who has crashed by then; nothing is assumed about it. Each property names the
messages that are *owed* to their live destinations, and the past of an owed message is owed too. Suppose that a live ME
lacks one. Then it lacks an earliest one, THIS, which causal order allows it to deliver. The conditions exclude that:

1. `receive` accepts the packets of THIS. So by fairness each one arrives, unless a crash has cut it off.
2. There is a packet that cannot have been cut off. So THIS has arrived.
3. ME can then take an internal step, of which there are only finitely many; or its loops leave no such message behind.

The terms are those of conditions.py.
"""

from __future__ import annotations

from collections.abc import Iterator

from precede.checker.core.bounds import Bounds
from ...smt import terms as smt
from ...smt.solver import is_valid
from ...smt.terms import BOOL, PROCESS, Symbol, Term, and_, exists, forall, implies, not_, or_
from ...symexec.translation.handlers import Handler, SymbolicProtocol
from ...symexec.translation.model_interface import ME, NUMBER, SENDER, SIGNAL
from ..base.axioms import d, k, t
from . import axioms as network
from .axioms import ARRIVED, DELIVERABLE, HELD, KNOWN, LEFT, LEFT_EARLIER, THIS, TRANSMITTED, TRANSMITTER, r
from .loop_conditions import CallCondition, delivers_by_loops

DOWN = Symbol("down", (PROCESS,), BOOL)
"""Whether a process crashes at some time."""
NEXT_MESSAGE = "a message whose predecessors are delivered "


def generate_conditions(protocol: SymbolicProtocol, name: str, bounds: Bounds) -> Iterator[CallCondition]:
    """Yield the conditions of Delivery or Agreement (`name`), apart from those about loops."""
    receive, internal = protocol.handler("receive"), protocol.handler("internal")
    if bounds.channel.startswith("fifo"):  # a packet that waits could block its link
        yield CallCondition(receive, [], receive.enabled, "a copy never waits in its channel")
        for handler in (handler for handler in protocol.handlers if handler.name == SIGNAL):
            yield CallCondition(handler, [], handler.enabled, "a signal never waits")
    yield CallCondition(receive, [DELIVERABLE], receive.enabled, NEXT_MESSAGE + "is received", has_copy=True)
    arrives = implies(and_(is_never_cut(protocol, bounds), not_(DOWN(d))), ARRIVED(k, t, d))
    if is_valid(receive.enabled):  # then the same goes for every packet, which helps if a relay needs several hops
        arrives = forall([k, t, d], arrives)
    is_lacking = [network.sent(*THIS), not_(network.delivered(*THIS)), DELIVERABLE, not_(DOWN(ME))]
    given = [*is_lacking, is_owed(name, bounds), smt.substitute(arrives, dict(zip((k, t, d), THIS, strict=True)))]
    if not bounds.crashes:
        given = [smt.expand(formula, {DOWN: smt.FALSE}) for formula in given]
    the_end = Handler("the end of a run", None, receive.location)  # no method is called; ME is any process
    yield CallCondition(the_end, given, ARRIVED(*THIS), NEXT_MESSAGE + "reaches each destination that stays up")
    if not delivers_by_loops(protocol):
        moves = internal.moves if any(move.deliveries for move in internal.moves) else []
        text = NEXT_MESSAGE + "leaves the receiver's buffer"
        yield CallCondition(internal, [DELIVERABLE, HELD], internal.enabled if moves else smt.FALSE, text, True)
        for move in moves:
            text = "each internal step transmits or delivers a message"
            yield CallCondition(internal, [move.guard], network.moves_message(protocol, move), text)


def is_never_cut(protocol: SymbolicProtocol, bounds: Bounds) -> Term:
    """Return the formula "a packet with k.t has left for d, and no crash cuts it off".

    With partial sends, a crash cuts off packets of its process's last call, and of no earlier one.
    """
    if not bounds.cuts_sends:
        return TRANSMITTED(k, t, d)
    if protocol.traffic.second_copies:
        return exists([r], or_(and_(LEFT(k, t, d, r), not_(DOWN(r))), LEFT_EARLIER(k, t, d, r)))
    return and_(TRANSMITTED(k, t, d), not_(DOWN(TRANSMITTER(k, t, d) if protocol.relays else k)))


def is_owed(name: str, bounds: Bounds) -> Term:
    """Return the formula "the property may demand that THIS, which was sent, is delivered".

    Without partial sends that is every message. With them, Delivery is about the causal pasts of live processes.
    Agreement is about delivered messages. They, and their pasts, are known to some process besides their sender.
    """
    if not bounds.cuts_sends:
        return smt.TRUE
    witness = smt.fresh(PROCESS)
    counts = not_(DOWN(witness)) if name == "Delivery" else not_(smt.eq(witness, SENDER))
    return and_(counts, smt.le(NUMBER, KNOWN(witness, SENDER)))
