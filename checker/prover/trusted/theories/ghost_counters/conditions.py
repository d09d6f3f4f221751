"""The verification conditions of a model whose stored numbers count packets, or all the messages of the system.

Such a number is explained by a ghost counter (axioms.py), a global count that exists only in the proof. An example is
"the number on the token is the count of all messages sent before it". A conjunct about a packet refers to the counters
when the packet left (THEN), so it is proved once, at that step. One about a state refers to the current counters (NOW),
so the steps of other processes must preserve it too. The example also needs token.py: if only the token's holder may
send, the number is still right on arrival.

The theory assumes that the copies of a message leave in its `send`, and that `receive` delivers its copy or lets it
wait. `_side_conditions` make Z3 prove that of the model.

The only conjunct about the whole system is "there is at most one token".

One field, which a signal sets, must say whether a process has the token. The token may carry counts, or name the latest
message. A `while` loop may transmit signals, or count the process's own messages. A recursive function must return its
changed arguments and a tuple of signals, unchanged after its inner call, and a step may call it once. Sets of entries
in place of counters are not covered, nor is special treatment of a process's own signals.

Delivery needs that the oldest packet in transit never waits; with a token, the oldest copy. It is not covered on
`fifo-delivery` and `fifo-arrival` if a step transmits several packets to one receiver, or transmits in a loop.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from functools import cache
from itertools import dropwhile

from precede.checker.core.bounds import Bounds
from precede.checker.core.problem import Problem
from precede.checker.core.property_records import CAUSAL_ORDER, DELIVERY, INTEGRITY, NO_NEEDLESS_DELAY
from ...assumptions import TERMINATION_HYPOTHESIS
from ...smt import terms as smt
from ...smt.terms import DEST, Symbol, Term, and_, eq, forall, implies, not_
from ...symexec import values as sym
from ...symexec.encoding.shapes import has_groups
from ...symexec.loops.recursion_steps import RECURSION_AFTER, RECURSION_BEFORE
from ...symexec.translation.handlers import ITERATION, Handler, Move, SymbolicProtocol
from ...symexec.translation.model_interface import CONTROL, FROM, ME, NUMBER, SENDER, SIGNAL, STATE, TO, overrides
from ..base import axioms as base
from ..base.axioms import d, k, t
from ..components import find_components
from ..network import axioms as network
from ..network.conditions import NOT_ALONE
from ..network.transitions import delivers_any, delivers_this
from ..theory import SEND_IS_ACCEPTED, SYSTEM, WAITS_LONG_ENOUGH, WAITS_NO_LONGER, Condition, Conjunct, Query, Theory
from . import axioms as ghost
from .axioms import IDLE, KIND, LATER, NOW, OTHER_PROCESS_STEP, TAKEN, THEN
from .effects import at_departure, branches_to, compute_effect, transmits_to
from .token import AT_MOST_ONE_TOKEN, Token, find_token

ONE_COPY_EACH = "send transmits one copy of the message to each destination"
DELIVERS_OWN_PACKET = "receive delivers the message of its packet, and no other step delivers"
ONE_SIGNAL = "a `for` loop transmits at most one signal to each process"
_PASTS_AS_COUNTERS = {
    base.STATE_KNOWN: NOW.known(ME, *base.STATE_KNOWN.axes),
    base.COPY_KNOWN: THEN.known(SENDER, *base.COPY_KNOWN.axes),
}
"""Defines the base theory's counts of the messages in a causal past by ghost counters."""
# Each of these is one ghost counter at its three times.
_PACKETS, _KNOWN, _MESSAGES, _ADDRESSED = zip(*map(ghost.counter_symbols, ("now", "then", "later")), strict=True)
_RELATED_SYMBOLS = (
    {*base.COUNTERS},
    {*_PACKETS},
    {*_KNOWN},
    {*_MESSAGES, *ghost.AMONG_ALL},
    {*_ADDRESSED, *ghost.AMONG_ADDRESSED},
)
"""Functions whose axioms are needed together."""
ITERATION_STEPS = (RECURSION_AFTER, RECURSION_BEFORE, ITERATION)
"""The names of the handlers that are no methods: each is one recursive call, or one iteration of a loop."""


@dataclass(frozen=True)
class GhostCondition(Condition):
    """A condition that may be about a signal of this `kind`."""

    kind: int | None = None

    @property
    def holders(self) -> tuple[str, ...]:
        """What the conjuncts that it may assume can be about; this includes the signal, if one is received."""
        return super().holders if self.kind is None else (*super().holders, SIGNAL)


def _delivers_own_packet(handler: Handler, move: Move) -> Term:
    """Return the formula "the move delivers just its packet's message if it is a receipt, and else nothing"."""
    delivers = delivers_this(move) if handler.name == "receive" else not_(delivers_any(move))
    return and_(delivers, not_(sym.has_several(move.deliveries)))


def _transmits_one_copy_each(handler: Handler, move: Move) -> Term:
    """Return the formula "TO gets one copy of the new message if it is a destination, and no other copy"."""
    copies = move.copies
    is_destination = DEST(ME, NUMBER, TO) if handler.name == "send" else smt.FALSE
    reaches_destinations = eq(transmits_to(copies, TO), is_destination)
    are_new = (implies(copy.branch.test, smt.all_equal((copy.origin, copy.number), (ME, NUMBER))) for copy in copies)
    return and_(reaches_destinations, *are_new, not_(sym.has_several(branches_to(copies, TO))))


def covers_model(problem: Problem) -> bool:
    """Return whether each step is taken by one process, and the order to keep is causal order in full."""
    model = problem.calls.model
    return not (model.semantic or overrides(model, "joint") or problem.bounds.channel == "rendezvous")


def covers_protocol(protocol: SymbolicProtocol) -> bool:
    """Return whether the translated model relays no message, and uses no set of processes as a key."""
    return not (protocol.relays or has_groups(protocol.state, protocol.control, *protocol.signals))


class GhostConditions(Theory):
    """Generates the conditions of one protocol, for the load and the channels of `bounds`."""

    def __init__(self, protocol: SymbolicProtocol, bounds: Bounds) -> None:
        super().__init__(bounds, protocol.translation)
        self.protocol = protocol
        self.to_ghost_terms = cache(self._to_ghost_terms)
        self.steps = [(handler, move) for handler in protocol.handlers for move in handler.moves]
        send, receive = protocol.handler("send"), protocol.handler("receive")
        if any(handler.name in ITERATION_STEPS for handler in protocol.handlers):
            self.lemmas = [TERMINATION_HYPOTHESIS]
        self.token = find_token(protocol)
        """How a process tells that it has the token, and which signals carry it; None if there is no token."""
        # Follow the order of the code: signals leave first if a recursion precedes its step, or if a send begins with
        # a signal. With a token they come last, since no message may be sent while it is in transit.
        self.signals_first = not self.token and (
            any(handler.name == RECURSION_BEFORE for handler in protocol.handlers)
            or any(first.kind is not None for move in send.moves for first in move.transmissions[:1])
        )
        # The goals of each built-in property. Integrity (no message is delivered twice) needs no goal of its own: the
        # side conditions, proved with CausalOrder, give each destination one copy, which delivers only itself.
        safety = self._call_condition(receive, [receive.enabled], network.DELIVERABLE, WAITS_LONG_ENOUGH)
        self.goals = {
            CAUSAL_ORDER.name: [safety, *self._side_conditions()],
            NO_NEEDLESS_DELAY.name: [
                self._call_condition(receive, [network.DELIVERABLE], receive.enabled, WAITS_NO_LONGER)
            ],
            DELIVERY.name: list(self._delivery_conditions()),
            INTEGRITY.name: [],
        }
        # If Z3 can derive false at every send, or at every receipt, the hypotheses contradict each other.
        self.vacuity_checks = [
            [self._step_condition(handler, move, (), smt.FALSE, "the step never happens") for move in handler.moves]
            for handler in (send, receive)
        ]

    def covers(self, problem: Problem) -> bool:
        """Return whether the ghost counters describe this model on these channels."""
        return super().covers(problem) and covers_model(problem) and covers_protocol(self.protocol)

    def _may_read(self, holder: str, symbol: Symbol) -> bool:
        """Return whether a conjunct about this holder may mention the function: a state has NOW, a packet THEN."""
        readable = {
            STATE: (*ghost.counter_symbols("now"), TAKEN, IDLE),
            CONTROL: (*ghost.counter_symbols("then"),),
            SIGNAL: (*ghost.counter_symbols("then"), KIND),
            SYSTEM: (AT_MOST_ONE_TOKEN,),
        }
        # No step changes these. The AMONG functions number messages by their sends: all, or those to one process.
        is_timeless = symbol in (ghost.PACKET_PAST, *ghost.AMONG_ALL, *ghost.AMONG_ADDRESSED)
        return is_timeless or symbol in readable[holder] or super()._may_read(holder, symbol)

    def _call_condition(self, handler: Handler, assumed: Sequence[Term], goal: Term, text: str) -> Condition:
        given = (*handler.head_constraints, *assumed)
        return GhostCondition(handler.name, handler.location, given, goal, text, kind=handler.kind)

    def _step_condition(
        self, handler: Handler, move: Move, assumed: Sequence[Term], goal: Term, text: str
    ) -> Condition:
        """Build a condition about a step that is taken and does not violate causal order."""
        # Give Z3 the pasts of the new packets only if the goal mentions them, or if it looks for a contradiction.
        needs_pasts = ghost.PACKET_PAST in goal.symbols or goal is smt.FALSE
        packet_pasts = compute_effect(handler, move, self.signals_first).packet_pasts if needs_pasts else ()
        # The goal of CausalOrder proves this of each accepted copy, and is built without this method.
        in_causal_order = [network.DELIVERABLE] if handler.name == "receive" else []
        given = [move.guard, *in_causal_order, *packet_pasts, *assumed]
        return self._call_condition(handler, given, goal, text)

    def _side_conditions(self) -> Iterator[Condition]:
        """Yield the obligations of the translation, and conditions that the model sends and delivers as assumed."""
        for handler in self.protocol.handlers:
            # The formulas equal the Python only where these hold. Without them, a model that raises could be proved.
            for formula, text, location in dict.fromkeys(handler.obligations):
                yield replace(self._call_condition(handler, [], formula, text), place=location)
        for handler, move in self.steps:
            # `compute_effect` counts each receipt as a delivery, so a model that drops its message would be proved.
            yield self._call_condition(handler, [move.guard], _delivers_own_packet(handler, move), DELIVERS_OWN_PACKET)
            # It also counts one packet for each destination, so a missing or doubled copy would go unnoticed.
            yield self._call_condition(handler, [move.guard], _transmits_one_copy_each(handler, move), ONE_COPY_EACH)
            for signal in move.signals:
                # And it counts one packet for each receiver of a transmission; a second would make the counters wrong.
                at_most_one = not_(sym.has_several(branches_to([signal], TO)))
                yield self._call_condition(handler, [move.guard], at_most_one, ONE_SIGNAL)

    def _delivery_conditions(self) -> Iterator[Condition]:
        """Yield conditions for Delivery in fair runs: the oldest packet stays ready, so by induction all are taken.

        If there is a token, other signals may wait for ever; the argument then applies to the oldest copy. A FIFO
        channel must not hold the oldest packet back behind another packet of the same step.
        """
        receive = self.protocol.handler("receive")
        is_fifo = self.channel.startswith("fifo")
        if is_fifo and not _is_oldest_offered(self.protocol, self.channel):
            # The argument fails here, so a condition that cannot be proved keeps Delivery open.
            text = "no packet waits in a FIFO channel behind another of the same step"
            yield self._call_condition(receive, [], smt.FALSE, text)
        # What makes a packet the oldest: ME has delivered all its messages that were sent before the packet left.
        oldest = [ghost.EARLIER_DELIVERED]
        if self.token and self.protocol.loops:
            oldest.extend(_name_next_own_messages(self.protocol))
        if self.token and not is_fifo:
            yield self._call_condition(receive, oldest, receive.enabled, "the oldest packet does not wait")
            return
        for handler in (handler for handler in self.protocol.handlers if handler.name in ("receive", SIGNAL)):
            text = "the oldest packet in transit does not wait"
            yield self._call_condition(handler, [*oldest, ghost.EARLIER_TAKEN], handler.enabled, text)

    def send_progress_conditions(self, bounds: Bounds) -> list[Condition]:
        """Return the conditions that the token can come to each process, or else that `send` never refuses."""
        send = self.protocol.handler("send")
        if self.token and not bounds.crashes:
            return list(self._circulation_conditions(self.token))
        return [] if send.enabled is smt.TRUE else [self._call_condition(send, [], send.enabled, SEND_IS_ACCEPTED)]

    def _circulation_conditions(self, token: Token) -> Iterator[Condition]:
        """Yield conditions which show that from any state, receipts and internal steps can let any process send.

        There always is a token. If it is in transit, it can arrive. Its holder can pass it to the process with the
        next number, and the last one to process 1. So it can come to each process, which may then send.
        """
        send, internal = self.protocol.handler("send"), self.protocol.handler("internal")
        for handler, move in self.steps:
            yield self._step_condition(handler, move, (), token.is_kept(handler, move), "the token is never lost")
        for handler in self.protocol.handlers:
            if handler.kind in token.kinds:
                yield self._call_condition(handler, [], handler.enabled, "the token never waits")
        if self.channel.startswith("fifo"):  # it must not be stuck behind another packet
            yield from self.goals[DELIVERY.name]
        successor = smt.ite(eq(smt.RANK(ME), smt.PROCESS_COUNT), smt.ONE, smt.plus(smt.RANK(ME), 1))
        passes = (
            smt.exists(
                move.bound, and_(move.guard, transmits_to([x for x in move.signals if x.kind in token.kinds], TO))
            )
            for move in internal.moves
        )
        is_next = [token.held, eq(smt.RANK(TO), successor), not_(eq(TO, ME))]
        yield self._call_condition(internal, is_next, smt.or_(*passes), "the token can go on to the next process")
        yield self._call_condition(send, [token.held], send.enabled, "the holder of the token may send")

    def _preservation_conditions(self, conjunct: Conjunct) -> Iterator[Condition]:
        formula, text = conjunct.formula, conjunct.text
        for handler, move in self.steps:
            # The effect has the state and counters `after` the step, and each packet with the counters when it departs.
            effect = compute_effect(handler, move, self.signals_first)
            if conjunct.holder == SYSTEM:
                # No other global conjunct has an induction step, so any other must fail, or it would be assumed for
                # free.
                token = self.token if formula is AT_MOST_ONE_TOKEN() else None
                conserved = token.is_conserved(handler, move) if token else smt.FALSE
                yield self._step_condition(handler, move, (), conserved, text)
            if conjunct.holder == STATE:
                yield self._step_condition(handler, move, (), smt.expand(formula, effect.after), text)
            for packet, then in effect.departures:
                if conjunct.holder == (CONTROL if packet.kind is None else SIGNAL):
                    goal = at_departure(formula, packet, then)
                    yield self._step_condition(handler, move, [packet.branch.test], goal, text)
        # A conjunct that mentions the current counters must also survive their growth by other processes.
        later = smt.expand(formula, ghost.define_snapshot("now", LATER)) if conjunct.holder == STATE else formula
        if later is not formula:
            yield GhostCondition(OTHER_PROCESS_STEP, self.protocol.handler("send").location, (), later, text)

    def _to_ghost_terms(self, term: Term, kind: int | None = None) -> Term:
        """Rewrite a term for Z3: express causal pasts by ghost counters, and fix the kind of signal.

        FROM, the process that transmitted the received packet, is always SENDER, because nothing is relayed.
        """
        return smt.expand(smt.substitute(term, {FROM: SENDER}), _PASTS_AS_COUNTERS | {KIND: smt.constant(kind or 0)})

    def build_query(self, condition: Condition, conjuncts: Sequence[Conjunct]) -> Query:
        """Return the hypotheses of the step with the relevant axioms, the goal, and the conjuncts."""
        assert isinstance(condition, GhostCondition)
        assert all(conjunct.holder in condition.holders for conjunct in conjuncts)
        step, kind = condition.step, condition.kind
        # In the conjuncts, replace AT_MOST_ONE_TOKEN and IDLE by what they mean at this step.
        token = {AT_MOST_ONE_TOKEN: and_(*self.token.consequences(step, kind))} if self.token else {}
        definitions = token | {IDLE: smt.constant(step != ITERATION)}
        invariant = [smt.expand(smt.substitute(conjunct.formula, {TO: ME}), definitions) for conjunct in conjuncts]
        formulas = (*(conjunct.formula for conjunct in conjuncts), condition.goal, *condition.assumed)
        symbols = frozenset().union(*(x.symbols for x in formulas))
        given = [*self.relevant_axioms(condition, symbols), *condition.assumed]
        rewrite = self.to_ghost_terms
        return Query([rewrite(x) for x in given], rewrite(condition.goal), [rewrite(x, kind) for x in invariant])

    def relevant_axioms(self, condition: Condition, symbols: frozenset[Symbol]) -> list[Term]:
        """Return those axioms of pasts and ghost counters that mention only the functions that occur."""
        # Some functions always count as occurring, and others bring along those that their axioms need.
        _, known_now, _, _ = ghost.counter_symbols("now")
        symbols |= {DEST, smt.PROCESS_COUNT.data, *_PASTS_AS_COUNTERS, known_now}
        if symbols & {ghost.PACKET_PAST, TAKEN}:
            symbols |= {*_PACKETS}
        for related in _RELATED_SYMBOLS:
            if symbols & related:
                symbols |= related
        load = "multicast" if self.load == "broadcast" else self.load  # one more axiom below makes it a broadcast
        axioms = [*self._axioms(condition.step, load), *ghost.ghost_axioms(condition.step)]
        if self.load == "broadcast":
            # Under this load, the application addresses each message to all other processes.
            axioms.append(forall([k, t, d], eq(DEST(k, t, d), self.specialise(DEST(k, t, d)))))
        # NOT_ALONE says that there is a second process.
        return [x for x in (*axioms, *self.size_axioms, NOT_ALONE) if x.symbols <= symbols]


def _is_oldest_offered(protocol: SymbolicProtocol, channel: str) -> bool:
    """Return whether a FIFO channel cannot block the packet that the proof calls oldest. There are two such cases.

    The proof counts the packets of one step in an order of its own, which may differ from that in the channel.
    """
    steps = [(handler.name, move) for handler in protocol.handlers for move in handler.moves]
    # 1. No step transmits two packets to one receiver, so there is no order to get wrong.
    loop_transmits = any(name in ITERATION_STEPS and move.transmissions for name, move in steps)
    if not loop_transmits and all(len(move.transmissions) < 2 for _, move in steps):
        return True
    # 2. A waiting packet can be overtaken, as in the channel "fifo", and neither a signal nor an internal step causes
    # more packets. The handler of a recursion is listed after that of its method.
    from_first_signal = dropwhile(lambda name: name != SIGNAL, (handler.name for handler in protocol.handlers))
    has_recursion = not {RECURSION_AFTER, RECURSION_BEFORE}.isdisjoint(from_first_signal)
    signal_has_effects = any(name == SIGNAL and (move.transmissions or move.next_loop) for name, move in steps)
    has_internal = any(name == "internal" for name, _ in steps)
    return channel == "fifo" and not (has_recursion or signal_has_effects or has_internal)


def _name_next_own_messages(protocol: SymbolicProtocol) -> Iterator[Term]:
    """Yield formulas that name, for each number n that ME stores, the first message of ME after position n.

    Positions count all sends of the system. That message exists if ME has any later one, but Z3 cannot derive a least
    element by itself. Of a vector, only the item of ME is considered.
    """
    for variable in find_components(protocol.state, STATE, STATE):
        function = variable.symbol
        if function.sort == smt.INT and function.takes in ((), (smt.PROCESS,)):
            stored = function(ME) if function.takes else function()
            yield ghost.first_own_above(stored, smt.fresh(smt.INT))
