"""The verification conditions of CausalOrder for a model with buffers, relays or signals.

The main one says, for each step that delivers, that it is impossible while an earlier message to the same process is
missing. The side conditions say that the model is as the theory assumes: the obligations of its translation hold, and
no copy is transmitted or delivered twice. Integrity follows from them too.

With batches, a packet with message m3 also carries the earlier m1 and m2, and a receiver that has m1 delivers m2 and m3
in one step. The conditions then say that the batch consists of the packet's own message, and of exactly those messages
to ME in its causal past that ME lacks, each once and in causal order. That proves causal order: a predecessor of any
message in the batch precedes the packet's message too, so it was delivered earlier or stands earlier in the batch.
"""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace
from itertools import product

from ...smt import terms as smt
from ...smt.terms import DEST, INT, PROCESS, Term, and_, forall, implies, not_, or_
from ...symexec import values as sym
from ...symexec.loops.iteration_moves import OTHER_ENTRIES_STAY
from ...symexec.translation.handlers import Handler, Move, SymbolicProtocol
from ...symexec.translation.model_interface import CONTROL, ME, NUMBER, SENDER
from ..base import axioms as base
from ..base.axioms import CLOCK, d, k, t, within
from ..base.conditions import instantiation_hints
from ..components import find_components
from ..theory import WAITS_LONG_ENOUGH, Condition
from . import axioms as network
from .axioms import ARRIVED, KNOWN, THIS_COPY, TRANSMITTED, delivered
from .hypotheses import AllCopiesCondition, ConditionBuilder
from .transitions import Transition, delivers_this, find_transmissions

TRANSMITTED_ONCE = "each packet of a message is transmitted only once, and not before the send"
HAS_MESSAGE = "a step transmits only messages that it sends, has received, or has in its causal past"
DELIVERS_ONCE = "receive delivers no other message than that of its packet, and that only once"
DELIVERS_OWN_PACKET = "receive delivers no other message than that of its packet"
DELIVERS_ARRIVED = "a step delivers only a message that has arrived and is not yet delivered"
IS_MISSING = "receive delivers only messages that are addressed to this process and are not yet delivered"
IS_CARRIED = "receive delivers only its packet's message, and with it messages that precede it"
ONLY_ONCE = "receive delivers no message twice in one step"
IS_COMPLETE = "with a message, receive delivers all earlier ones that this process lacks"
IN_ORDER = "receive delivers the messages of one packet in causal order"


@dataclass
class SafetyConditions:
    """Generates the conditions of CausalOrder."""

    protocol: SymbolicProtocol
    builder: ConditionBuilder
    redundant_fields: smt.Definitions
    """Variables that always equal another term, such as a buffered timestamp, each with that term."""

    def order_conditions(self, steps: Iterable[Transition]) -> Iterator[Condition]:
        """Yield for each delivering step the condition that it is impossible while a causal predecessor is missing."""
        for step in (step for step in steps if step.delivers):
            if self.protocol.traffic.batches and step.handler.name == "receive":
                yield from _batch_order_conditions(self.builder, step)
            else:
                yield self._refute_early_delivery(step)

    def _refute_early_delivery(self, step: Transition) -> Condition:
        """Return the condition that false follows if the step is taken while a predecessor q.u is missing."""
        q, u = smt.fresh(smt.PROCESS), smt.fresh(smt.INT)
        symbols = step.case.symbols | self._metadata_symbols()
        too_early = [base.last_missing(q, u)]
        # Z3 instantiates quantifiers only with terms that occur. So mention what the guard and the metadata have
        # about q.u, in formulas that say nothing. Their number grows exponentially with a function's arity.
        small_symbols = frozenset(s for s in symbols if len(s.takes) < 4)
        too_early += instantiation_hints(small_symbols, q, u)
        if self.protocol.traffic.second_copies:
            too_early.append(self.builder.link_order(step.handler, q, u))
        # With `in_order`, the condition would assume the causal order that it is to prove, and hold of any model.
        return self.builder.at_step(step, too_early, smt.FALSE, WAITS_LONG_ENOUGH, in_order=False)

    def side_conditions(self) -> Iterator[Condition]:
        """Yield the obligations of the translation, and conditions that no copy is transmitted or delivered twice."""
        for handler in self.protocol.handlers:
            yield from self._translation_conditions(handler)
            for move in handler.moves:
                yield from self._move_conditions(handler, move)

    def _translation_conditions(self, handler: Handler) -> Iterator[Condition]:
        # The formulas equal the Python only where these hold. Without them, a model that raises could be proved.
        for formula, text, location in dict.fromkeys(handler.obligations):
            condition = replace(self.builder.at_call(handler, [], formula, text), place=location)
            # An obligation about several buffered entries needs the conjuncts about all copies, not just one.
            needs_all = text == OTHER_ENTRIES_STAY or (handler.name != "receive" and self._reads_metadata(formula))
            yield AllCopiesCondition(**vars(condition)) if needs_all else condition

    def _reads_metadata(self, formula: Term) -> bool:
        """Return whether a formula about the state reads the control information of buffered copies."""
        if self.protocol.traffic.second_copies:
            return False
        metadata = set(map(network.global_symbol, self._metadata_symbols()))
        return not metadata.isdisjoint(smt.expand(formula, self.redundant_fields).symbols)

    def _metadata_symbols(self) -> set[smt.Symbol]:
        return {component.symbol for component in find_components(self.protocol.control, CONTROL, CONTROL)}

    def _move_conditions(self, handler: Handler, move: Move) -> Iterator[Condition]:
        """Yield the conditions that the move transmits, and that it delivers, only what the theory allows."""
        # The global state has one packet for each copy, unless there are second copies. A repeated or invented packet
        # would cause a receipt that no condition examines.
        are_new = copies_are_new(self.protocol, handler, move)
        text = HAS_MESSAGE if self.protocol.traffic.second_copies else TRANSMITTED_ONCE
        yield self.builder.at_call(handler, [move.guard], are_new, text)
        if self.protocol.traffic.batches and handler.name == "receive":
            yield from _batch_integrity_conditions(self.builder, handler, move)
            return
        for delivery in move.deliveries:  # it delivers `item`, a pair (sender, number), if `test` holds
            goal, text = self._may_deliver(handler, (*delivery.item.items, ME))
            yield self.builder.at_call(handler, [move.guard, delivery.test], goal, text)

    def _may_deliver(self, handler: Handler, copy: tuple[Term, ...]) -> tuple[Term, str]:
        """Return what must be true of a copy whose message the method delivers, with its description."""
        if handler.name != "receive":
            # `step_hypotheses` assumes HELD, and `find_transitions` has no send that delivers. This justifies both.
            return smt.FALSE if handler.name == "send" else network.held(*copy), DELIVERS_ARRIVED
        # A transition records only the delivery of THIS_COPY, so any other would escape the test of causal order.
        is_own = and_(smt.all_equal(copy, THIS_COPY), DEST(*THIS_COPY) if self.protocol.relays else smt.TRUE)
        if self.protocol.traffic.second_copies:
            # With a single packet, IN_TRANSIT excludes a second delivery. Here the model itself must.
            return and_(is_own, not_(network.delivered(*THIS_COPY))), DELIVERS_ONCE
        return is_own, DELIVERS_OWN_PACKET


def copies_are_new(protocol: SymbolicProtocol, handler: Handler, move: Move) -> Term:
    """Return the formula "the move transmits only messages that ME has, and no copy for a second time".

    With second copies, only the first half is asked.
    """
    # Each `way` is one place in the code: it transmits k.t to d if its `test` holds for some values of its `bound`.
    ways = find_transmissions(move, None, (k, t, d))
    # ME has its own messages; a relay also the one that it receives; and with second copies, any that it knows of.
    has_message = and_(smt.eq(k, ME), base.within(t, NUMBER if handler.name == "send" else KNOWN(ME, ME)))
    if not protocol.relays:
        has_message = and_(has_message, DEST(k, t, d))
    elif handler.name == "receive":
        has_message = or_(has_message, smt.all_equal((k, t), (SENDER, NUMBER)))
    if protocol.traffic.second_copies:
        has_message = or_(has_message, ARRIVED(k, t, ME), base.within(t, KNOWN(ME, k)))
        return and_(*(forall([k, t, d, *way.bound], implies(way.test, has_message)) for way in ways))
    is_new = and_(has_message, not_(TRANSMITTED(k, t, d)))
    each = (forall([k, t, d, *way.bound], implies(way.test, is_new)) for way in ways)
    return and_(*each, forall([k, t, d], not_(sym.has_several(ways))))  # nor twice within this move


def _deliveries_of(move: Move, sender: Term, number: Term) -> list[sym.Branch]:
    """Return the move's deliveries, each with its test narrowed to "and the item is the message sender.number"."""
    fresh = (delivery.freshen() for delivery in move.deliveries)
    return [one._replace(test=and_(one.test, smt.all_equal(one.item.items, (sender, number)))) for one in fresh]


def _batch_integrity_conditions(builder: ConditionBuilder, receive: Handler, move: Move) -> Iterator[Condition]:
    """Yield the conditions that the move delivers nothing, or THIS_COPY and some of its past, each only once."""
    for fresh in (delivery.freshen() for delivery in move.deliveries):
        k, t = fresh.item.items
        given = [move.guard, fresh.test]
        # Without this, a batch could repeat an earlier delivery, or deliver a message that is meant for others.
        yield builder.at_call(receive, given, and_(DEST(k, t, ME), not_(delivered(k, t, ME))), IS_MISSING)
        # The transition adds just THIS_COPY and its past to the past of ME, so it would miss any other delivery.
        is_carried = or_(smt.all_equal((k, t, ME), THIS_COPY), within(t, CLOCK(SENDER, NUMBER, k)))
        yield builder.at_call(receive, given, and_(is_carried, delivers_this(move)), IS_CARRIED)
    # The fresh variables stand for any message. At most one of the deliveries may be of it.
    twice = sym.has_several(_deliveries_of(move, smt.fresh(PROCESS), smt.fresh(INT)))
    yield builder.at_call(receive, [move.guard], not_(twice), ONLY_ONCE)


def _batch_order_conditions(builder: ConditionBuilder, step: Transition) -> Iterator[Condition]:
    """Yield the conditions that a step which delivers THIS_COPY keeps causal order."""
    k, t = smt.fresh(PROCESS), smt.fresh(INT)
    is_missing = [DEST(k, t, ME), within(t, CLOCK(SENDER, NUMBER, k)), not_(delivered(k, t, ME))]
    # The transition counts the whole past of THIS_COPY as delivered, so a gap in the batch would go unnoticed.
    is_in_batch = sym.has_any(_deliveries_of(step.move, k, t))
    yield builder.at_step(step, is_missing, is_in_batch, IS_COMPLETE)
    # If one delivered message (`cause`) causally precedes another (`effect`), it must come first. The deliveries are a
    # sequence of branches, each a single message or a part of a queue. Within one branch, the queue's order decides.
    for (i, cause), (j, effect) in product(enumerate(step.move.deliveries), repeat=2):
        cause, effect = cause.freshen(), effect.freshen()
        comes_first = cause.is_ahead_of(effect) if i == j else smt.constant(i < j)
        sender, number = cause.item.items
        given = [cause.test, effect.test, within(number, CLOCK(*effect.item.items, sender))]
        # If the model delivers in no known order, as from a set, then no such two messages may exist.
        yield builder.at_step(step, given, comes_first if sym.is_ordered(step.move.delivered) else smt.FALSE, IN_ORDER)
