"""The network theory: the global state and the transition relation of a model with buffers, relays or signals.

Uninterpreted functions describe every process, every copy and the signals in transit; k.t is message t of process k.
Like base/axioms.py, this file describes a run up to its first violation of causal order. test_network_axioms.py checks
the transitions in real runs. A copy is a message to one destination, and a signal is a control message. ME takes the
step. A `Handler` is a method of the model as formulas, and a `Move` is one of its guarded commands. The axes of a
function are its formal parameters.

The model's `Traffic` decides how much is assumed of packets:

- By default a copy is transmitted at most once, so a message and a receiver identify its packet.
- With `second_copies`, any process that has a message may transmit it, any number of times. The theory then records on
  which links the message has left, and lets `receive` get it from such a link again and again.
- With `batches`, `receive` may also deliver messages from the causal past of its packet's message, before that message.
  The past of ME is then the same as after delivering that message alone, so the transition does not change.

For example, a model's vector V becomes the function "all state.V"(p, k) of all processes p. `Transition.post_state`
defines each such function after a step: the move's new value for p = ME, and the old value for the others.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from typing import NamedTuple

from ...smt import terms as smt
from ...smt.terms import BOOL, DEST, INT, PROCESS, Symbol, Term, and_, eq, exists, forall, implies, ite, le, not_, or_
from ...symexec import values as sym
from ...symexec.encoding.shapes import Entries
from ...symexec.translation.handlers import ITERATION, Handler, Move, SymbolicProtocol
from ...symexec.translation.model_interface import CONTROL, FROM, ME, NUMBER, SENDER, SIGNAL, STATE
from ..base.axioms import CLOCK, COPY_PAST, STATE_PAST, d, k, maximum, past_symbols, q, t, u, within

COPY_SORTS = (PROCESS, INT, PROCESS)
KNOWN = Symbol("known", (PROCESS, PROCESS), INT)
"""known(q, k): how many messages of k are in the causal past of process q."""
TRANSMITTED, ARRIVED = Symbol("transmitted", COPY_SORTS, BOOL), Symbol("arrived", COPY_SORTS, BOOL)
"""Whether the copy of k.t to d has left its sender, and whether `receive` has taken it."""
TRANSMITTER = Symbol("transmitter", COPY_SORTS, PROCESS)
"""The process that transmits a copy, where messages are relayed."""
OLDER = Symbol("older", (PROCESS, INT, *COPY_SORTS), BOOL)
"""older(k, t, q, u, d): both messages have left for d, and k.t did so before q.u."""
LEFT = Symbol("left", (*COPY_SORTS, PROCESS), BOOL)
"""left(k, t, d, r): r has transmitted k.t to d, once or more. Like the next two, it is used only with second copies."""
LEFT_EARLIER = Symbol("left in an earlier call", LEFT.takes, BOOL)
"""The same, and r has begun another call of a method since. A crash can no longer cut that packet off."""
AHEAD = Symbol("ahead on link", (PROCESS, INT, *LEFT.takes), BOOL)
"""ahead(k, t, q, u, d, r): r has transmitted both to d, and its first packet of k.t before its first one of q.u."""
THIS = (SENDER, NUMBER, ME)
"""The copy that ME receives, or whose message it delivers."""
SEVERAL_REMAIN = smt.variable("more", BOOL)
"""Whether two or more equal signals stay in transit when ME takes one."""


def global_symbol(symbol: Symbol) -> Symbol:
    """Extend a function of one state to all processes, or a function of one copy to all copies of the run."""
    owner_sorts = (PROCESS,) if symbol.name.startswith(STATE) else COPY_SORTS
    return Symbol(f"all {symbol.name}", owner_sorts + symbol.takes, symbol.sort)


def to_global(term: Term) -> Term:
    """Rewrite a term about the state of ME and about THIS copy with the functions of the global state."""
    of_state, of_copy = (past_symbols(holder)[0] for holder in (STATE, CONTROL))
    definitions = {of_state: KNOWN(ME, KNOWN.axes[0]), of_copy: CLOCK(*THIS[:2], KNOWN.axes[0])}
    for symbol in term.symbols:
        # A function of the state gets ME as its first argument, and one of the metadata gets THIS copy.
        if at := {STATE: (ME,), CONTROL: THIS}.get(symbol.role):
            definitions[symbol] = global_symbol(symbol)(*at, *symbol.axes)
    return smt.expand(term, definitions)


class SignalSymbols(NamedTuple):
    """The predicates "at least one" and "at least two such signals are in transit"."""

    one: Symbol
    several: Symbol


def signal_symbols(protocol: SymbolicProtocol, kind: int) -> SignalSymbols:
    """Return the predicates "one" and "several signals of this kind are in transit", by sender, receiver and numbers.

    The vectors and sets in a signal are not tracked: the proof treats them as arbitrary.
    """
    takes = (PROCESS, PROCESS, *(key.sort for key in Entries(set, protocol.signals[kind]).keys().values()))
    return SignalSymbols(Symbol(f"one of kind {kind}", takes, BOOL), Symbol(f"several of kind {kind}", takes, BOOL))


def is_global(protocol: SymbolicProtocol, symbol: Symbol) -> bool:
    """Return whether the function is a part of the global state of this model."""
    if symbol in (KNOWN, TRANSMITTED, ARRIVED, TRANSMITTER, OLDER, LEFT, LEFT_EARLIER, AHEAD):
        return True
    counts_signals = any(symbol in signal_symbols(protocol, kind) for kind in range(len(protocol.signals)))
    return counts_signals or symbol.role in (f"all {STATE}", f"all {CONTROL}")


def sent(k: Term, t: Term, d: Term) -> Term:
    """Return the formula "the application of k has sent k.t, and d is one of its destinations"."""
    return and_(le(t, KNOWN(k, k)), DEST(k, t, d))


def delivered(k: Term, t: Term, d: Term) -> Term:
    """Return the formula "k.t is delivered at d"."""
    return and_(le(t, KNOWN(d, k)), DEST(k, t, d))


def held(k: Term, t: Term, d: Term) -> Term:
    """Return the formula "k.t has arrived at its destination d and is not yet delivered there"."""
    return and_(ARRIVED(k, t, d), DEST(k, t, d), not_(delivered(k, t, d)))


IN_TRANSIT, HELD = and_(TRANSMITTED(*THIS), not_(ARRIVED(*THIS))), held(*THIS)
DELIVERABLE = forall([k, t], implies(and_(DEST(k, t, ME), le(t, COPY_PAST.known(k))), le(t, STATE_PAST.known(k))))
"""Causal order allows ME to deliver the copy. Unlike the formula in base/axioms.py, it quantifies over messages."""
_BASIC_INVARIANTS = {
    "a process knows only messages that are sent": forall(
        [q, k], and_(le(smt.ZERO, KNOWN(q, k)), le(KNOWN(q, k), KNOWN(k, k)))),
    "a sender still knows the past of its message": forall([k, t, q], implies(within(t, KNOWN(k, k)), and_(
        le(smt.ZERO, CLOCK(k, t, q)), le(CLOCK(k, t, q), KNOWN(k, q)),
        implies(eq(q, k), eq(CLOCK(k, t, q), smt.plus(t, -1)))))),
    "a copy that has arrived was transmitted": forall([k, t, d], implies(ARRIVED(k, t, d), TRANSMITTED(k, t, d))),
}  # fmt: skip
r = smt.variable("r", PROCESS)


def basic_invariants(protocol: SymbolicProtocol) -> dict[str, Term]:
    """Return the invariants that every condition may assume. Every proof shows that each step preserves them."""
    is_sent = within(t, KNOWN(k, k)) if protocol.relays else sent(k, t, d)
    formula = forall([k, t, d], implies(TRANSMITTED(k, t, d), is_sent))
    found = {"a transmitted message is sent": formula, **_BASIC_INVARIANTS}
    if protocol.traffic.batches:
        precedes = and_(within(u, KNOWN(q, q)), within(t, CLOCK(q, u, k)))
        is_included = forall([q, u, k, t, d], implies(precedes, le(CLOCK(k, t, d), CLOCK(q, u, d))))
        found["the past of a message contains the past of each message in it"] = is_included
    else:
        found["a delivered message has arrived"] = forall([k, t, d], implies(delivered(k, t, d), ARRIVED(k, t, d)))
    if protocol.traffic.second_copies:
        on_a_link = implies(LEFT(k, t, d, r), TRANSMITTED(k, t, d))
        found["a copy on a link was transmitted"] = forall([k, t, d, r], on_a_link)
    return found


SEEN_AXIOMS = (
    forall([k], eq(STATE_PAST.seen(k, k), STATE_PAST.known(k))),
    forall([q, u, k], implies(STATE_PAST.has(q, u), le(CLOCK(q, u, k), STATE_PAST.seen(k, q)))),
    forall([k], eq(COPY_PAST.seen(k, k), COPY_PAST.known(k))),
)
"""What the sender of a message in a past is known to know. A batch may leave out what its receiver is known to have."""


def call_hypotheses(protocol: SymbolicProtocol, handler: Handler) -> tuple[Term, ...]:
    """Return the formulas that hold whenever the handler's method is called."""
    queue_heads = tuple(choice.formula for choice in handler.choices)
    if handler.kind is not None:
        return (*queue_heads, signal_symbols(protocol, handler.kind).one(*received_signal_key(protocol, handler.kind)))
    if handler.name == "receive" and protocol.traffic.second_copies:
        return (*queue_heads, LEFT(*THIS, FROM), TRANSMITTED(*THIS))
    from_transmitter = [eq(FROM, TRANSMITTER(*THIS))] if protocol.relays else []
    return (*queue_heads, IN_TRANSIT, *from_transmitter) if handler.name == "receive" else queue_heads


def received_signal_key(protocol: SymbolicProtocol, kind: int) -> tuple[Term, ...]:
    """Return the sender, the receiver and the numbers of the signal that ME receives."""
    sends = (x for handler in protocol.handlers for move in handler.moves for x in move.transmissions if x.kind == kind)
    return FROM, ME, *(cell.symbol() for cell in next(sends).cells if not cell.symbol.takes)


@dataclass(eq=False)
class Transition:
    """A move of ME, restricted to the `case` in which it `delivers` the message of THIS copy, or delivers nothing.

    With batches, a `receive` that delivers THIS may deliver some of its causal past before it.
    """

    handler: Handler
    move: Move
    case: Term
    delivers: bool

    def post_state(self, protocol: SymbolicProtocol) -> dict[Symbol, Term]:
        """Define the global functions after the step in terms of those before it."""
        name, updates = self.handler.name, dict[Symbol, Term]()
        for cell in self.move.cells:
            lifted = global_symbol(cell.symbol)
            p, axes = lifted.axes[0], dict(zip(cell.symbol.axes, lifted.axes[1:], strict=True))
            if name == "start":
                updates[lifted] = smt.substitute(cell.value, axes | {ME: p})
            elif cell.value is not cell.symbol(*cell.symbol.axes):
                updates[lifted] = ite(eq(p, ME), smt.substitute(cell.value, axes), lifted(*lifted.axes))
        for kind in range(len(protocol.signals)):
            updates |= self._update_signals(protocol, kind)
        if name == "start":
            history = (LEFT, LEFT_EARLIER, AHEAD) if protocol.traffic.second_copies else (OLDER,)
            return updates | {KNOWN: smt.ZERO} | dict.fromkeys((TRANSMITTED, ARRIVED, *history), smt.FALSE)
        (p, source), old, copy = KNOWN.axes, KNOWN(*KNOWN.axes), TRANSMITTED.axes
        if name == "send":
            updates[KNOWN] = ite(smt.all_equal((p, source), (ME, ME)), NUMBER, old)
        elif self.delivers:
            updates[KNOWN] = ite(eq(p, ME), maximum(old, ite(eq(source, SENDER), NUMBER, COPY_PAST.known(source))), old)
        if name == "receive":
            updates[ARRIVED] = or_(ARRIVED(*copy), smt.all_equal(copy, THIS))
        updates |= self._update_links() if protocol.traffic.second_copies else self._update_order()
        return updates | {TRANSMITTED: or_(TRANSMITTED(*copy), self._transmits(copy))}

    def _update_order(self) -> dict[Symbol, Term]:
        """Define OLDER after the step."""
        first_sender, first_number, second_sender, second_number, receiver = OLDER.axes
        second_leaves = self._transmits((second_sender, second_number, receiver))
        first_left_earlier = and_(TRANSMITTED(first_sender, first_number, receiver), second_leaves)
        return {OLDER: or_(OLDER(*OLDER.axes), first_left_earlier, transmits_in_order(self.move))}

    def _update_links(self) -> dict[Symbol, Term]:
        """Define LEFT, LEFT_EARLIER and AHEAD after the step.

        AHEAD does not order two packets that first leave in the same step. Knowing less of a FIFO link is sound.
        """
        *copy, transmitter = LEFT.axes
        has_left, is_mine = LEFT(*LEFT.axes), eq(transmitter, ME)
        updates = {LEFT: or_(has_left, and_(is_mine, self._transmits(tuple(copy))))}
        if self.handler.name != ITERATION:
            updates[LEFT_EARLIER] = or_(LEFT_EARLIER(*LEFT.axes), and_(is_mine, has_left))
        first_sender, first_number, *second, transmitter = AHEAD.axes
        *_, receiver = second
        second_is_new = and_(eq(transmitter, ME), self._transmits(tuple(second)), not_(LEFT(*second, ME)))
        first_has_left = LEFT(first_sender, first_number, receiver, ME)
        return updates | {AHEAD: or_(AHEAD(*AHEAD.axes), and_(second_is_new, first_has_left))}

    def _transmits(self, copy: tuple[Term, ...]) -> Term:
        return or_(*(exists(b.bound, b.test) for b in find_transmissions(self.move, None, copy)))

    def _update_signals(self, protocol: SymbolicProtocol, kind: int) -> dict[Symbol, Term]:
        """Define the two predicates of `signal_symbols` after the step, which may receive and transmit signals."""
        symbols = signal_symbols(protocol, kind)
        if self.handler.name == "start":
            return dict.fromkeys(symbols, smt.FALSE)
        # The number of equal signals in transit is abstracted to none, one or several. Taking one of several leaves at
        # least one, and the free variable SEVERAL_REMAIN covers both cases.
        key = symbols.one.axes
        one, several = (symbol(*key) for symbol in symbols)
        if (self.handler.name, self.handler.kind) == (SIGNAL, kind):
            is_taken = smt.all_equal(key, received_signal_key(protocol, kind))
            one, several = and_(one, implies(is_taken, several)), and_(several, implies(is_taken, SEVERAL_REMAIN))
        transmitted = find_transmissions(self.move, kind, key)
        is_sent = or_(*(exists(b.bound, b.test) for b in transmitted))
        return {
            symbols.one: or_(one, is_sent),
            symbols.several: or_(several, and_(one, is_sent), sym.has_several(transmitted)),
        }

    @property
    def copy_constraints(self) -> Iterator[tuple[Symbol, Term]]:
        """Formulas that record the transmitter and the scalars of this step's copies in the global functions.

        They are true only if no copy is transmitted twice.
        """
        for one in (one for one in self.move.transmissions if one.kind is None):
            scalars = ((global_symbol(c.symbol), c.value) for c in one.cells if not c.symbol.takes)
            for symbol, value in [(TRANSMITTER, ME), *scalars]:
                has = eq(symbol(one.origin, one.number, one.to), value)
                yield symbol, forall(one.branch.bound, implies(one.branch.test, has))


def find_transmissions(move: Move, kind: int | None, key: tuple[Term, ...]) -> list[sym.Branch]:
    """Return the ways in which a move transmits the signal with this kind and key, or this copy if `kind` is None."""
    found = []
    for one in (one for one in move.transmissions if one.kind == kind):
        own = (one.number, one.to) if kind is None else (one.to, *(c.value for c in one.cells if not c.symbol.takes))
        test = and_(one.branch.test, smt.all_equal((one.origin, *own), key))
        found.append(one.branch._replace(test=test, item=None).freshen())
    return found


def transmits_in_order(move: Move) -> Term:
    """Return the formula "the move transmits both copies named by the axes of OLDER, provably in that order".

    The order is known if the packets form a sequence: either the first copy comes from an earlier part of it, or
    both come from one queue, in which the first is ahead.
    """
    *first, q, u, d = OLDER.axes
    firsts, seconds = find_transmissions(move, None, (*first, d)), find_transmissions(move, None, (q, u, d))
    return or_(*(
        exists(a.bound + b.bound, and_(a.test, b.test, smt.TRUE if i < j else a.is_ahead_of(b)))
        for i, a in enumerate(firsts if sym.is_ordered(move.packets) else ())
        for j, b in enumerate(seconds[i:], i)
    ))  # fmt: skip


def delivers_this(move: Move) -> Term:
    """Return the formula "the move delivers the message of THIS copy"."""
    return or_(*(exists(b.bound, and_(b.test, smt.all_equal(b.item.items, THIS[:2]))) for b in move.deliveries))


def moves_message(protocol: SymbolicProtocol, move: Move) -> Term:
    """Return the formula "the move delivers a message, or transmits a copy on a link for the first time".

    A run with finitely many sends has finitely many such moves.
    """
    ways = []
    for one in (one for one in move.transmissions if one.kind is None):
        is_repeated = LEFT(one.origin, one.number, one.to, ME) if protocol.traffic.second_copies else smt.FALSE
        ways.append(exists(one.branch.bound, and_(one.branch.test, not_(is_repeated))))
    return or_(delivers_any(move), *ways)


def delivers_any(move: Move) -> Term:
    """Return the formula "the move delivers a message"."""
    return or_(*(exists(b.bound, b.test) for b in move.deliveries))


def find_transitions(protocol: SymbolicProtocol) -> Iterator[Transition]:
    """Yield transitions that cover all steps, provided that a `receive` that delivers anything delivers THIS."""
    for handler in protocol.handlers:
        for move in handler.moves:
            for case, delivers in ((not_(delivers_any(move)), False), (delivers_this(move), True)):
                if and_(move.guard, case) is not smt.FALSE and not (delivers and handler.name == "send"):
                    yield Transition(handler, move, and_(move.guard, case), delivers)
