"""The verification conditions of SendProgress: no process is refused a send for ever.

If `send` never refuses, there is nothing more to show. Otherwise take any reachable state, and let a fair run without
further sends follow it. That run comes to rest:

1. Each message is delivered in the end, by the conditions of Delivery. A copy leaves once, so receipts are finite.
2. Internal steps cease, as in the argument for Delivery.
3. No signal causes another of its kind, and none waits. So all signals are received in the end.

Z3 then shows that in such a state `send` accepts every message. The argument that joins the conditions is not
mechanised. It fails with crashes, and if a message may travel twice or inside another packet.

Credits are signals that are all alike, so their invariant needs the exact number in transit: `count_symbol`.
"""

from collections.abc import Collection, Iterator, Sequence

from ...smt import terms as smt
from ...smt.terms import Symbol, Term, and_, eq, forall, implies, ite, not_
from ...symexec import values as sym
from ...symexec.translation.handlers import Handler, SymbolicProtocol
from ...symexec.translation.model_interface import FROM, ME, SIGNAL
from ..base.axioms import COUNT_TO, d, k, t
from ..theory import SEND_IS_ACCEPTED, Condition
from . import axioms as network
from .axioms import ARRIVED, KNOWN, TRANSMITTED, count_symbol
from .delivery_conditions import internal_steps_cease_conditions, signals_die_out
from .hypotheses import ConditionBuilder
from .loop_conditions import is_disabled
from .transitions import Transition

SEND_AT_REST = "`send` accepts a message once nothing else can happen"


def can_come_to_rest(protocol: SymbolicProtocol) -> bool:
    """Return whether the argument of this module applies to the model's packets and signals."""
    traffic = protocol.traffic
    return not (traffic.second_copies or traffic.batches) and signals_die_out(_list_signal_handlers(protocol))


def _list_signal_handlers(protocol: SymbolicProtocol) -> list[Handler]:
    return [handler for handler in protocol.handlers if handler.name == SIGNAL]


def never_refuses_conditions(builder: ConditionBuilder) -> Iterator[Condition]:
    """Yield the conditions that every send is possible at once."""
    send = builder.protocol.handler("send")
    if send.enabled is not smt.TRUE:
        yield builder.at_call(send, [], send.enabled, SEND_IS_ACCEPTED)
    yield from _rendezvous_conditions(builder)


def _rendezvous_conditions(builder: ConditionBuilder) -> Iterator[Condition]:
    """A rendezvous is impossible if a receiver refuses its part, whatever `send` says."""
    if builder.channel == "rendezvous":
        for handler in (builder.protocol.handler("receive"), *_list_signal_handlers(builder.protocol)):
            yield builder.at_call(handler, [], handler.enabled, "no receiver refuses its part of a rendezvous")


def at_rest_conditions(
    builder: ConditionBuilder, steps: Collection[Transition], loops_blocked: Sequence[Term]
) -> Iterator[Condition]:
    """Yield the conditions besides those of Delivery, for a model that `can_come_to_rest`."""
    protocol = builder.protocol
    send = protocol.handler("send")
    # Without these, a model that spins in `internal`, or leaves an acknowledgement in its channel, would be proved.
    yield from internal_steps_cease_conditions(builder, steps)
    for handler in _list_signal_handlers(protocol):
        yield builder.at_call(handler, [], handler.enabled, "a signal never waits")
    yield from _rendezvous_conditions(builder)
    yield builder.at_call(send, [*_describe_rest(builder), *loops_blocked], send.enabled, SEND_AT_REST)


def _describe_rest(builder: ConditionBuilder) -> Iterator[Term]:
    """Yield the formulas that hold when all is delivered, and no step but a send is possible."""
    protocol = builder.protocol
    yield forall([k, t, d], implies(network.sent(k, t, d), network.delivered(k, t, d)))
    # This follows from the first by an induction over t, which Z3 cannot do.
    yield forall([k, d], eq(COUNT_TO(k, KNOWN(d, k), d), COUNT_TO(k, KNOWN(k, k), d)))
    yield forall([k, t, d], implies(TRANSMITTED(k, t, d), ARRIVED(k, t, d)))
    for kind in range(len(protocol.signals)):
        for in_transit in network.signal_symbols(protocol, kind):
            yield forall(in_transit.axes, not_(in_transit.at_axes()))
        yield forall([k, d], eq(count_symbol(kind)(k, d), smt.ZERO))
    yield forall([ME], builder.globalise(is_disabled(protocol.handler("internal"))))


def update_counts(protocol: SymbolicProtocol, step: Transition, formula: Term) -> tuple[dict[Symbol, Term], Term]:
    """Define the counts of signals that a formula mentions after the step.

    Also return the proviso under which that is exact: the step transmits at most one such signal on each channel.
    """
    updates, provisos = dict[Symbol, Term](), list[Term]()
    for kind in range(len(protocol.signals)):
        if (count := count_symbol(kind)) not in formula.symbols:
            continue
        channel = count.axes
        ways = [
            packet.branch._replace(
                test=and_(packet.branch.test, smt.all_equal((packet.origin, packet.to), channel)), item=None
            ).freshen()
            for packet in step.move.signals
            if packet.kind == kind
        ]
        after = smt.arithmetic("+", count.at_axes(), ite(sym.has_any(ways), smt.ONE, smt.ZERO))
        if (step.handler.name, step.handler.kind) == (SIGNAL, kind):
            after = smt.arithmetic("-", after, ite(smt.all_equal((FROM, ME), channel), smt.ONE, smt.ZERO))
        updates[count] = smt.ZERO if step.handler.name == "start" else after
        provisos.append(forall(channel, not_(sym.has_several(ways))))
    return updates, and_(*provisos)
