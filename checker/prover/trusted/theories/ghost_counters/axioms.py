"""The axioms of ghost counters: global counts that exist only in the proof.

Most numbers that a model stores count messages in a causal past. Some do not: they count the packets on a channel, or
all the messages of the system, as the number on a token may. To say what those mean, an invariant needs more counters.

A `Snapshot` has all of them at one time: NOW before the step, THEN when the offered packet left its sender. If a sender
attaches "the number of packets that I have transmitted to d", for example, the invariant says that this number is
`THEN.packets(SENDER, d)`. A `Numbering` gives each message its position in the order of all sends.

`ghost_axioms` returns what Z3 may assume at a step. Like base/axioms.py, it describes a run up to its first violation
of causal order. tests/prover/test_ghost_counters.py evaluates every axiom in random runs.
"""

from collections.abc import Callable, Iterator
from typing import NamedTuple

from ...smt import terms as smt
from ...smt.terms import BOOL, DEST, INT, ONE, PROCESS, ZERO, Symbol, Term, and_, eq, forall, implies, ite, le, plus
from ...symexec.translation.model_interface import ME, NUMBER, SENDER
from ..base.axioms import d, k, maximum, q, t, u, within

PACKET_PAST = Symbol("behind packet", (PROCESS, PROCESS, INT, PROCESS), INT)
"""packet_past(q, d, u, k): how many messages of k are in the past of the u-th packet from q to d, including its own.

Taking a signal adds nothing to a past. Beyond the last packet of a run the function keeps its last value.
"""
TAKEN = Symbol("taken", (PROCESS, INT), BOOL)
"""taken(q, u): ME has taken the u-th packet that q transmitted to it."""
IDLE = Symbol("between calls", (), BOOL)
"""ME is not between two iterations of a `while` loop."""
KIND = Symbol("kind of signal", (), INT)
"""The index in `SymbolicProtocol.signals` of the kind of signal that a conjunct is about."""


class Snapshot(NamedTuple):
    """The values of the ghost counters at one point in time."""

    packets: Callable[..., Term]
    """packets(q, d): how many copies and signals q has transmitted to d."""
    known: Callable[..., Term]
    """known(q, k): how many messages of k are in the causal past of q."""
    messages: Callable[..., Term]
    """messages(): how many messages all processes have sent."""
    addressed: Callable[..., Term]
    """addressed(d): how many of these go to d."""

    def sent(self, k: Term) -> Term:
        """Return the number of messages that k has sent."""
        return self.known(k, k)

    def after_packets(self, sender: Term, is_receiver: Callable[[Term], Term]) -> Snapshot:
        """Return the counters after the sender has transmitted one packet to each d with `is_receiver(d)`."""
        return self._replace(
            packets=lambda q, d: _increment_if(and_(eq(q, sender), is_receiver(d)), self.packets(q, d))
        )

    def after_send(self, sender: Term) -> Snapshot:
        """Return the counters after the sender has sent its message NUMBER and transmitted the copies."""
        return self.after_packets(sender, lambda d: DEST(sender, NUMBER, d))._replace(
            known=lambda q, k: ite(smt.all_equal((q, k), (sender, sender)), NUMBER, self.known(q, k)),
            messages=lambda: plus(self.messages(), 1),
            addressed=lambda d: _increment_if(DEST(sender, NUMBER, d), self.addressed(d)),
        )

    def after_delivery(self) -> Snapshot:
        """Return the counters after ME has delivered message NUMBER of SENDER."""
        # As for a vector clock: ME now knows the maximum of what it knew, and what SENDER knew just after the send.
        old, at_send = self.known, THEN.after_send(SENDER).known
        return self._replace(known=lambda q, k: ite(eq(q, ME), maximum(old(q, k), at_send(SENDER, k)), old(q, k)))

    def compare(self, relation: Callable[[Term, Term], Term], other: Snapshot) -> Iterator[Term]:
        """Yield formulas that put each counter in this relation to the same counter of another snapshot."""
        for symbol, ours, theirs in zip(counter_symbols("now"), self, other, strict=True):
            yield forall(symbol.axes, relation(ours(*symbol.axes), theirs(*symbol.axes)))

    def same_messages(self, other: Snapshot) -> Iterator[Term]:
        """Yield formulas which say that no message is sent between the two snapshots."""
        yield eq(self.messages(), other.messages())
        yield forall([d], eq(self.addressed(d), other.addressed(d)))
        yield forall([k], eq(self.sent(k), other.sent(k)))

    def record_packet_past(self, sender: Term, is_receiver: Callable[[Term], Term]) -> Term:
        """Return the formula "the sender's latest packet to each receiver has the sender's current past"."""
        packet_past = PACKET_PAST(sender, d, self.packets(sender, d), k)
        return forall([d, k], implies(is_receiver(d), eq(packet_past, self.known(sender, k))))

    def numbering_axioms(self, sender: Term) -> Iterator[Term]:
        """Yield formulas which say that message NUMBER of the sender is the next message of the system."""
        yield eq(AMONG_ALL.position(sender, NUMBER), plus(self.messages(), 1))
        is_next = eq(AMONG_ADDRESSED.position(sender, NUMBER, d), plus(self.addressed(d), 1))
        yield forall([d], implies(DEST(sender, NUMBER, d), is_next))

    def axioms(self) -> Iterator[Term]:
        """Yield the axioms that hold of every snapshot."""
        yield from START.compare(le, self)  # no counter is negative
        # Nobody knows of a message before it is sent.
        yield forall([q, k], le(self.known(q, k), self.sent(k)))
        # Sends happen one at a time, and each takes the next position. So those so far fill the first positions.
        yield from AMONG_ALL.range_axioms(self.messages(), within(t, self.sent(k)))
        yield from AMONG_ADDRESSED.range_axioms(self.addressed(d), and_(DEST(k, t, d), le(t, self.sent(k))), d)


def _increment_if(test: Term, count: Term) -> Term:
    return ite(test, plus(count, 1), count)


class Numbering(NamedTuple):
    """Numbers messages in the order of their sends: k.t has `position(k, t)`; the u-th is `sender(u)`.`number(u)`.

    Where only the messages to one process are numbered, each function takes that process as its last argument.
    """

    position: Symbol
    sender: Symbol
    number: Symbol

    def range_axioms(self, count: Term, is_sent: Term, *to: Term) -> Iterator[Term]:
        """Yield formulas which say that the messages k.t with `is_sent` have the positions 1 to `count`.

        `to` is (d,) if only the messages to d are numbered, and else empty.
        """
        yield forall([k, t, *to], eq(is_sent, within(self.position(k, t, *to), count)))
        # Each position up to `count` is that of some message. Z3 needs this most for the last, so that is stated apart.
        latest = self.position(self.sender(count, *to), self.number(count, *to), *to)
        yield forall(to, implies(le(ONE, count), eq(latest, count)))
        position = self.position(self.sender(u, *to), self.number(u, *to), *to)
        yield forall([u, *to], implies(within(u, count), eq(position, u)))

    def axioms(self, *to: Term) -> Iterator[Term]:
        """Yield the axioms that give each message a distinct position: it has one, and can be found again from it."""
        index = self.position(k, t, *to)
        yield forall([k, t, d], implies(DEST(k, t, d), le(ONE, index)))
        is_inverse = smt.all_equal((self.sender(index, *to), self.number(index, *to)), (k, t))
        yield forall([k, t, *to], implies(le(ONE, index), and_(is_inverse, DEST(k, t, *to) if to else le(ONE, t))))


def _numbering(name: str, *to: str) -> Numbering:
    place = Symbol(f"place {name}", (PROCESS, INT, *to), INT)
    return Numbering(place, Symbol(f"sender {name}", (INT, *to), PROCESS), Symbol(f"number {name}", (INT, *to), INT))


AMONG_ALL, AMONG_ADDRESSED = _numbering("among all"), _numbering("among addressed", PROCESS)
"""The numbering of all messages of the system, and for each process that of the messages to it."""


def counter_symbols(time: str) -> list[Symbol]:
    """Return the uninterpreted functions for the ghost counters at a time: "now", "then" or "later"."""
    arities = {"packets": 2, "known": 2, "messages": 0, "addressed": 1}  # the fields of a Snapshot
    return [Symbol(f"{name} {time}", (PROCESS,) * arity, INT) for name, arity in arities.items()]


def define_snapshot(time: str, snapshot: Snapshot) -> dict[Symbol, Term]:
    """Return the definitions that substitute `snapshot` for NOW or THEN."""
    return {symbol: field(*symbol.axes) for symbol, field in zip(counter_symbols(time), snapshot, strict=True)}


NOW, THEN, LATER = (Snapshot._make(counter_symbols(time)) for time in ("now", "then", "later"))
"""Before the step; just before SENDER transmitted the packet that ME is offered; after a step of another process."""
START = Snapshot._make(lambda *_: ZERO for _ in Snapshot._fields)
"""The counters at the start of a run."""
PACKET_POSITION = plus(THEN.packets(SENDER, ME), 1)
"""The position of the offered packet in its channel."""
EARLIER_DELIVERED = and_(
    forall([k, t], implies(and_(DEST(k, t, ME), le(t, THEN.sent(k))), le(t, NOW.known(ME, k)))),
    forall([k], implies(DEST(k, THEN.sent(k), ME), le(THEN.sent(k), NOW.known(ME, k)))),  # an instance that Z3 needs
)
"""ME has delivered the messages to it that were sent before the packet left, whether or not they are in its past."""
EARLIER_TAKEN = and_(
    forall([q, u], implies(within(u, THEN.packets(q, ME)), TAKEN(q, u))),
    forall([q], implies(le(ONE, THEN.packets(q, ME)), TAKEN(q, THEN.packets(q, ME)))),  # an instance that Z3 needs
)
"""ME has taken the packets to it that left before this one."""
OTHER_PROCESS_STEP = "a step of another process"
"""The name of a step that leaves the state of ME alone, but may increase the counters."""


def first_own_above(bound: Term, position: Term) -> Term:
    """Return the formula "`position` is that of the first message of ME after the first `bound` of the system".

    It says nothing if ME has no such message. So it can be assumed of a fresh variable, to give that message a name.
    """

    def is_own(u: Term) -> Term:
        return and_(within(u, NOW.messages()), smt.lt(bound, u), eq(AMONG_ALL.sender(u), ME))

    return forall([u], implies(is_own(u), and_(is_own(position), le(position, u))))


def ghost_axioms(step: str) -> Iterator[Term]:
    """Yield the axioms for a call of a method of ME, or for a step of another process (OTHER_PROCESS_STEP)."""
    # The pasts of the packets of a channel only grow, starting from the empty past.
    yield forall([q, d, t, u, k], implies(le(t, u), le(PACKET_PAST(q, d, t, k), PACKET_PAST(q, d, u, k))))
    yield forall([q, d, u, k], implies(le(u, ZERO), eq(PACKET_PAST(q, d, u, k), ZERO)))
    yield from (*AMONG_ALL.axioms(), *AMONG_ADDRESSED.axioms(d))
    if step == "start":
        return
    yield from NOW.axioms()
    if step == "send":
        # This defines the positions of the new message. It is sent once, so nothing else does.
        yield from NOW.numbering_axioms(ME)
    if step == OTHER_PROCESS_STEP:
        # Another process can only increase counters, and changes neither what ME knows nor what it has transmitted.
        yield from (*LATER.axioms(), *NOW.compare(le, LATER))
        yield forall([k], eq(LATER.known(ME, k), NOW.known(ME, k)))
        yield forall([d], eq(LATER.packets(ME, d), NOW.packets(ME, d)))
    if step in ("receive", "signal"):

        def is_receiver(d: Term) -> Term:
            return DEST(SENDER, NUMBER, d) if step == "receive" else eq(d, ME)

        # The offered packet has left in the past: the counters just after it left are at most those of now.
        departure = THEN.after_send(SENDER) if step == "receive" else THEN.after_packets(SENDER, is_receiver)
        yield from (*THEN.axioms(), *departure.compare(le, NOW), departure.record_packet_past(SENDER, is_receiver))
        # A packet leaves its channel when it is taken, so one that is offered has not been.
        yield smt.not_(TAKEN(SENDER, PACKET_POSITION))
        if step == "receive":
            # A copy leaves in the send of its message (ONE_COPY_EACH), so THEN has the counts that gave it its
            # positions.
            yield from THEN.numbering_axioms(SENDER)
