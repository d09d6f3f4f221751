"""The global state of a model with buffers, relays or signals.

Such a model may receive a message long before it delivers it, or relay it. So its invariant must speak of all processes
and packets together. Uninterpreted functions describe them: the model's vector V becomes "all state.V"(p, k) for all
processes p, and TRANSMITTED, ARRIVED and KNOWN say how far each message has come. `transitions` says how a step changes
them. Like base/axioms.py, this describes a run up to its first violation of causal order.

The model's `Traffic` decides how much is assumed of packets:

- By default a copy is transmitted at most once, so a message and a receiver identify its packet.
- With `second_copies`, any process that has a message may transmit it, any number of times. The theory then records on
  which links (channels) the message has left, and lets `receive` get it from such a link again and again.
- With `batches`, `receive` may also deliver messages from the causal past of its packet's message, before that message.
  The past of ME is then the same as after delivering that message alone, so the transition does not change.

The `role` of a model's function is the beginning of its name, STATE or CONTROL.
"""

from typing import NamedTuple

from ...smt import terms as smt
from ...smt.terms import BOOL, DEST, INT, PROCESS, Symbol, Term, and_, eq, forall, implies, le, not_
from ...symexec.encoding.shapes import Entries
from ...symexec.translation.handlers import Handler, SymbolicProtocol
from ...symexec.translation.model_interface import CONTROL, FROM, ME, NUMBER, SENDER, STATE
from ..base.axioms import CLOCK, COPY_KNOWN, COPY_PAST, STATE_KNOWN, STATE_PAST, d, k, q, t, u, within

COPY_SORTS = (PROCESS, INT, PROCESS)
"""The sorts of (k, t, d), which identifies the copy of k.t to d."""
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
THIS_COPY = (SENDER, NUMBER, ME)
"""The copy that ME receives, or whose message it delivers."""
SEVERAL_REMAIN = smt.variable("more", BOOL)
"""Whether two or more equal signals stay in transit when ME takes one."""


def global_symbol(symbol: Symbol) -> Symbol:
    """Extend a function of one state to all processes, or a function of one copy to all copies of the run."""
    owner_sorts = (PROCESS,) if symbol.name.startswith(STATE) else COPY_SORTS
    return Symbol(f"all {symbol.name}", owner_sorts + symbol.takes, symbol.sort)


def to_global(term: Term) -> Term:
    """Rewrite a term about the state of ME and about THIS_COPY with the functions of the global state.

    For example, "state.V"(k) becomes "all state.V"(ME, k), and STATE_PAST.known(k) becomes KNOWN(ME, k).
    """
    (source,) = STATE_KNOWN.axes
    definitions = {STATE_KNOWN: KNOWN(ME, source), COPY_KNOWN: CLOCK(SENDER, NUMBER, source)}
    for symbol in term.symbols:
        # A function of the state gets ME as its first argument, and one of the metadata gets THIS_COPY.
        if at := {STATE: (ME,), CONTROL: THIS_COPY}.get(symbol.role):
            definitions[symbol] = global_symbol(symbol)(*at, *symbol.axes)
    return smt.expand(term, definitions)


class SignalSymbols(NamedTuple):
    """The predicates "at least one" and "at least two such signals are in transit"."""

    one: Symbol
    several: Symbol


def signal_symbols(protocol: SymbolicProtocol, kind: int) -> SignalSymbols:
    """Return the predicates "one" and "several signals of this kind are in transit", by sender, receiver and numbers.

    For the signal ("ack", t), `one(q, d, t)` says that it is on its way from q to d. The vectors and sets in a signal
    are not tracked: the proof treats them as arbitrary.
    """
    # The numbers of a signal are the scalars that would identify it as an entry of a set.
    takes = (PROCESS, PROCESS, *(key.sort for key in Entries(set, protocol.signals[kind]).keys().values()))
    return SignalSymbols(Symbol(f"one of kind {kind}", takes, BOOL), Symbol(f"several of kind {kind}", takes, BOOL))


def count_symbol(kind: int) -> Symbol:
    """Return the function count(q, d): how many signals of this kind are in transit from q to d."""
    return Symbol(f"count of kind {kind}", (PROCESS, PROCESS), INT)


def is_global(protocol: SymbolicProtocol, symbol: Symbol) -> bool:
    """Return whether the function is a part of the global state of this model."""
    if symbol in (KNOWN, TRANSMITTED, ARRIVED, TRANSMITTER, OLDER, LEFT, LEFT_EARLIER, AHEAD):
        return True
    kinds = range(len(protocol.signals))
    counts_signals = any(symbol in (*signal_symbols(protocol, kind), count_symbol(kind)) for kind in kinds)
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


IN_TRANSIT, HELD = and_(TRANSMITTED(*THIS_COPY), not_(ARRIVED(*THIS_COPY))), held(*THIS_COPY)
"""THIS_COPY is in its channel; it is in the buffer of ME."""
DELIVERABLE = forall([k, t], implies(and_(DEST(k, t, ME), le(t, COPY_PAST.known(k))), le(t, STATE_PAST.known(k))))
"""Causal order allows ME to deliver the copy. Unlike the formula in base/axioms.py, it quantifies over messages."""
_BASIC_INVARIANTS = {
    # Only a send of k creates a message of k, and it counts in KNOWN(k, k) at once.
    "a process knows only messages that are sent": forall(
        [q, k], and_(le(smt.ZERO, KNOWN(q, k)), le(KNOWN(q, k), KNOWN(k, k)))),
    # CLOCK is the sender's past at the send, with its t - 1 earlier messages, and a past only grows.
    "a sender still knows the past of its message": forall([k, t, q], implies(within(t, KNOWN(k, k)), and_(
        le(smt.ZERO, CLOCK(k, t, q)), le(CLOCK(k, t, q), KNOWN(k, q)),
        implies(eq(q, k), eq(CLOCK(k, t, q), smt.plus(t, -1)))))),
    # The network invents no packets.
    "a packet that has arrived was transmitted": forall([k, t, d], implies(ARRIVED(k, t, d), TRANSMITTED(k, t, d))),
}  # fmt: skip
r = smt.variable("r", PROCESS)


def basic_invariants(protocol: SymbolicProtocol) -> dict[str, Term]:
    """Return the invariants that every condition may assume. Every proof shows that each step preserves them."""
    # By `copies_are_new`, a process transmits only what it has. A relay need not be a destination.
    is_sent = within(t, KNOWN(k, k)) if protocol.relays else sent(k, t, d)
    formula = forall([k, t, d], implies(TRANSMITTED(k, t, d), is_sent))
    invariants = {"a transmitted message is sent": formula, **_BASIC_INVARIANTS}
    if protocol.traffic.batches:
        # Causal precedence is transitive. A message of a batch is delivered without a packet of its own, so it need not
        # have arrived.
        precedes = and_(within(u, KNOWN(q, q)), within(t, CLOCK(q, u, k)))
        is_included = forall([q, u, k, t, d], implies(precedes, le(CLOCK(k, t, d), CLOCK(q, u, d))))
        invariants["the past of a message contains the past of each message in it"] = is_included
    else:
        # The side conditions let a step deliver only the message of its packet, or a held one.
        invariants["a delivered message has arrived"] = forall([k, t, d], implies(delivered(k, t, d), ARRIVED(k, t, d)))
    if protocol.traffic.second_copies:
        # One step sets both, and neither is ever reset.
        on_a_link = implies(LEFT(k, t, d, r), TRANSMITTED(k, t, d))
        invariants["a packet on a link was transmitted"] = forall([k, t, d, r], on_a_link)
    return invariants


SEEN_AXIOMS = (
    forall([k], eq(STATE_PAST.seen(k, k), STATE_PAST.known(k))),
    forall([q, u, k], implies(STATE_PAST.has(q, u), le(CLOCK(q, u, k), STATE_PAST.seen(k, q)))),
    forall([k], eq(COPY_PAST.seen(k, k), COPY_PAST.known(k))),
)
"""Axioms of `seen`: a process is known to know its own messages that are in a past, and all that precede them.

Batches need this, since a batch may leave out what its receiver is known to have.
"""


def call_hypotheses(protocol: SymbolicProtocol, handler: Handler) -> tuple[Term, ...]:
    """Return the formulas that hold whenever the handler's method is called."""
    # These only name the first entry of each queue that the method reads.
    queue_heads = tuple(handler.head_constraints)
    if handler.kind is not None:  # the method `signal`: such a signal is in transit
        return (*queue_heads, signal_symbols(protocol, handler.kind).one(*received_signal_key(protocol, handler.kind)))
    if handler.name == "receive" and protocol.traffic.second_copies:
        # Another packet may have brought the message already. Assuming IN_TRANSIT would hide a double delivery.
        return (*queue_heads, LEFT(*THIS_COPY, FROM), TRANSMITTED(*THIS_COPY))
    # A copy has one packet (`copies_are_new`), so it has one transmitter, and cannot have arrived before.
    from_transmitter = [eq(FROM, TRANSMITTER(*THIS_COPY))] if protocol.relays else []
    return (*queue_heads, IN_TRANSIT, *from_transmitter) if handler.name == "receive" else queue_heads


def received_signal_key(protocol: SymbolicProtocol, kind: int) -> tuple[Term, ...]:
    """Return the sender, the receiver and the numbers of the signal that ME receives."""
    # The numbers are constants, one for each scalar of the signal. Any transmission of this kind has their symbols.
    packets = (packet for handler in protocol.handlers for move in handler.moves for packet in move.transmissions)
    example = next(packet for packet in packets if packet.kind == kind)
    return FROM, ME, *(cell.symbol() for cell in example.scalars)
