"""The axioms of the base theory, which describe causal pasts to Z3 by counters.

A causal past contains a prefix of each sender's messages, so one number per sender describes it, as in a vector clock:
`known(k) = 3` means that it has messages 1 to 3 of k. `SymbolicPast` has these counters, and says how a send and a
delivery change them. `step_axioms` returns what Z3 may assume at a step.

The theory describes a run up to its first violation of causal order. Until then, a process has delivered exactly the
messages to it that are in its past. To make every k.t exist, each process is assumed to keep sending for ever
afterwards. tests/prover/test_clocks_derived.py has Z3 derive every axiom from pasts as sets, and test_clocks.py
evaluates the axioms in real runs.

A *message group* is the set of a message's sender and its destinations. Some algorithms keep a counter for each group.
"""

from collections.abc import Callable, Iterable
from functools import cache
from typing import NamedTuple

from precede.models import Message
from ...smt import terms as smt
from ...smt.evaluation import Tables
from ...smt.terms import DEST, INT, ONE, PROCESS, RANK, ZERO, Symbol, Term, and_, eq, forall, implies, ite, le, lt, plus
from ...symexec.translation.model_interface import CONTROL, ME, NUMBER, SENDER, STATE, TO

CLOCK = Symbol("clock", (PROCESS, INT, PROCESS), INT)
"""clock(k, t, q): how many messages of q are in the past of the send of k.t, without k.t itself."""
LATEST = Symbol("latest", (PROCESS, INT, PROCESS), INT)
"""latest(k, t, d): the number of the latest of the first t messages of k that goes to d; 0 if none does."""
COUNT_TO = Symbol("amount", (PROCESS, INT, PROCESS), INT)
"""count_to(k, t, d): how many of the first t messages of k go to d."""

COUNTERS = frozenset({LATEST, COUNT_TO})
"""The functions that describe the messages of one channel. A query gets their axioms only if it mentions them."""

k, q, d = (smt.variable(name, PROCESS) for name in "kqd")
t, u = (smt.variable(name, INT) for name in "tu")


def within(number: Term, top: Term) -> Term:
    """Return the formula 1 <= number <= top."""
    return and_(le(ONE, number), le(number, top))


def maximum(a: Term, b: Term) -> Term:
    """Return the term max(a, b)."""
    return smt.arithmetic("max", a, b)


class SymbolicPast(NamedTuple):
    """A causal past as functions. Each field counts a prefix of the messages of process k."""

    known: Callable[..., Term]
    """known(k): the messages in this past."""
    seen: Callable[..., Term]
    """seen(k, d): the messages that d knew at its last event in this past."""
    covered: Callable[..., Term]
    """covered(k, d): the messages that causally precede some message to d in this past."""
    followed: Callable[..., Term]
    """followed(k): the messages that causally precede any message in this past."""

    def has(self, k: Term, t: Term) -> Term:
        """Return the formula "k.t is in this past"."""
        return within(t, self.known(k))

    def latest(self, k: Term, d: Term) -> Term:
        """Return the number of the latest message of k to d in this past, or 0."""
        return LATEST(k, self.known(k), d)

    def pending(self, k: Term, t: Term, d: Term) -> Term:
        """Return the formula "k.t is in this past and goes to d, but its delivery at d is not in this past"."""
        return and_(le(t, self.known(k)), DEST(k, t, d), lt(self.seen(k, d), t))

    def required(self, k: Term, t: Term, d: Term) -> Term:
        """Return the formula "k.t is pending at d, and no message to d follows it" (Kshemkalyani and Singhal)."""
        return and_(self.pending(k, t, d), lt(self.covered(k, d), t))

    def after_send(self, sender: Term, number: Term = NUMBER) -> SymbolicPast:
        """Return this past of the sender after it has sent the message `number`."""
        return SymbolicPast(
            known=lambda k: ite(eq(k, sender), number, self.known(k)),
            seen=lambda k, d: ite(and_(eq(k, sender), eq(d, sender)), number, self.seen(k, d)),
            # The new message follows the whole old past, and so covers it for each of its destinations.
            covered=lambda k, d: ite(DEST(sender, number, d), self.known(k), self.covered(k, d)),
            followed=self.known,
        )

    def after_delivery(self, sent: SymbolicPast) -> SymbolicPast:
        """Return this past of ME after a delivery; `sent` is the past just after the message's send."""
        return SymbolicPast(
            known=lambda k: maximum(self.known(k), sent.known(k)),
            seen=lambda k, d: maximum(self.seen(k, d), ite(eq(d, ME), sent.known(k), sent.seen(k, d))),
            covered=lambda k, d: maximum(self.covered(k, d), sent.covered(k, d)),
            followed=lambda k: maximum(self.followed(k), sent.followed(k)),
        )

    def axioms(self, owner: Term, load: str) -> list[Term]:
        """Return the axioms that hold of every past of the process `owner`."""
        known = self.known(k)
        seen = self.seen(k, d)
        covered = self.covered(k, d)
        followed = self.followed(k)
        # A broadcast goes to d or comes from d. So what precedes it is covered for d, or seen by d.
        if_broadcast = [forall([k, d], le(followed, maximum(covered, seen)))] if load == "broadcast" else []
        return [
            # These are counts. What d knew at an event of this past lies in this past, and the owner's last event knows
            # all of it.
            forall([k], le(ZERO, known)),
            forall([k, d], and_(le(ZERO, seen), le(seen, known), implies(eq(d, owner), eq(seen, known)))),
            # A message of k follows all earlier ones of k; hence the lower bounds of `covered` and `followed`.
            forall([k, d], and_(le(ZERO, covered), le(covered, known), le(plus(self.latest(k, d), -1), covered))),
            forall([k], and_(le(ZERO, followed), le(followed, known), le(plus(known, -1), followed))),
            # A past contains the past of each of its messages.
            forall([q, u, k], implies(self.has(q, u), le(CLOCK(q, u, k), known))),
            # Whatever precedes q.u is followed by q.u itself.
            forall([q, u, k], implies(self.has(q, u), le(CLOCK(q, u, k), followed))),
            *if_broadcast,
        ]


def past_symbols(holder: str) -> list[Symbol]:
    """Return the uninterpreted functions for the past of a state or of a copy (the `holder`)."""
    arities = {"known": 1, "seen": 2, "covered": 2, "followed": 1}  # the fields of a SymbolicPast
    return [Symbol(f"{name} of {holder}", (PROCESS,) * arity, INT) for name, arity in arities.items()]


def define_past(holder: str, past: SymbolicPast) -> dict[Symbol, Term]:
    """Return the definitions that make `past` the past of a state, or of a copy."""
    return {symbol: field(*symbol.axes) for symbol, field in zip(past_symbols(holder), past, strict=True)}


STATE_PAST, COPY_PAST = SymbolicPast._make(past_symbols(STATE)), SymbolicPast._make(past_symbols(CONTROL))
"""The past of ME, and the past of SENDER just before it sent the copy."""
STATE_KNOWN, COPY_KNOWN = (past_symbols(holder)[0] for holder in (STATE, CONTROL))
"""The functions `known` of these two pasts."""
PAST_AFTER = {
    "start": SymbolicPast._make(lambda *_: ZERO for _ in SymbolicPast._fields),
    "send": STATE_PAST.after_send(ME),
    "receive": STATE_PAST.after_delivery(COPY_PAST.after_send(SENDER)),
}
"""The past of ME after each step."""

_sender, _number, _destination = DEST.axes  # the formal parameters, in terms of which a function is defined
BROADCAST_DEFINITIONS = {
    DEST: and_(le(ONE, _number), smt.not_(eq(_sender, _destination))),
    **{symbol: ite(eq(_sender, _destination), ZERO, _number) for symbol in (LATEST, COUNT_TO)},
}
"""Closed forms of these functions if every message is a broadcast."""

NOT_TO_SENDER = forall([k, t, d], implies(DEST(k, t, d), and_(le(ONE, t), smt.not_(eq(k, d)))))
"""Messages are numbered from 1, and none goes to its own sender."""
COUNTER_AXIOMS = [
    NOT_TO_SENDER,
    # LATEST is 0 or a message to d among the first t, and no later one of these goes to d.
    forall([k, t, d], implies(le(ZERO, t), smt.or_(
        eq(LATEST(k, t, d), ZERO), and_(within(LATEST(k, t, d), t), DEST(k, LATEST(k, t, d), d))))),
    forall([k, t, u, d], implies(and_(DEST(k, u, d), le(u, t)), le(u, LATEST(k, t, d)))),
    # COUNT_TO is 0 exactly if LATEST is, and it grows exactly at the messages to d.
    forall([k, t, d], implies(le(ZERO, t), and_(
        le(ZERO, COUNT_TO(k, t, d)), eq(eq(COUNT_TO(k, t, d), ZERO), eq(LATEST(k, t, d), ZERO))))),
    forall([k, t, u, d], implies(and_(le(ZERO, u), le(ZERO, t)), eq(
        le(COUNT_TO(k, t, d), COUNT_TO(k, u, d)), le(LATEST(k, t, d), u)))),
]  # fmt: skip

DELIVERABLE = forall([k], le(COPY_PAST.latest(k, ME), STATE_PAST.known(k)))
"""Causal order allows ME to deliver the copy: it has delivered every message to it in the copy's past."""
IN_FIFO_ORDER = le(COPY_PAST.latest(SENDER, ME), STATE_PAST.known(SENDER))
"""ME has delivered the sender's earlier messages to it."""


def last_missing(k: Term, t: Term) -> Term:
    """Return the formula "k.t is the latest message of k to ME in the copy's past, is required, and is undelivered".

    Such a message exists unless the copy is DELIVERABLE: a past is finite, so some missing message is a last one.
    """
    return and_(eq(t, COPY_PAST.latest(k, ME)), lt(STATE_PAST.known(k), t), COPY_PAST.required(k, t, ME))


def step_axioms(step: str, load: str) -> list[Term]:
    """Return the axioms for a step of ME: `start`, `send` of its message NUMBER, `receive`, or any other.

    At `receive`, a copy to ME is not yet delivered. `load` is unicast, multicast or broadcast. No message goes to its
    own sender.
    """
    axioms = [
        # The processes have distinct numbers (ranks) from 1 to PROCESS_COUNT.
        forall([k], within(RANK(k), smt.PROCESS_COUNT)),
        forall([k, q], implies(and_(le(RANK(k), RANK(q)), le(RANK(q), RANK(k))), eq(k, q))),
        le(RANK(smt.FIRST_PROCESS), ONE),
        *([] if load == "broadcast" else COUNTER_AXIOMS),
    ]
    if load == "unicast":
        # Under this load the application names one destination. `Theory.covers` refuses the proof for another load.
        axioms.append(forall([k, t, d, q], implies(and_(DEST(k, t, d), DEST(k, t, q)), eq(d, q))))
    if step == "start":
        return axioms
    my_past = STATE_PAST
    if step not in ("send", "receive"):
        return [*axioms, *my_past.axioms(ME, load)]
    # The message that is sent or received is its sender's next, and has the sender's past at that time.
    sender, sender_past = (ME, my_past) if step == "send" else (SENDER, COPY_PAST)
    axioms += [*my_past.axioms(ME, load), *next_message_axioms(sender, sender_past)]
    if step == "send":
        # No load lets the application send to nobody.
        return [*axioms, smt.exists([d], DEST(ME, NUMBER, d))]
    knows_sender_past = forall([k], le(sender_past.known(k), my_past.known(k)))
    return [
        *axioms,
        *sender_past.axioms(SENDER, load),
        # The copy is not yet delivered, and neither process knows more about the other than the other does itself.
        and_(DEST(SENDER, NUMBER, ME), lt(my_past.known(SENDER), NUMBER), le(sender_past.known(ME), my_past.known(ME))),
        # The sender has heard only of earlier events of ME, and the past of ME never shrinks.
        forall([k], le(sender_past.seen(k, ME), my_past.known(k))),
        # ME has heard only of the sender's events before this send. A later one would put the undelivered message into
        # the past of ME, which takes a violation of causal order.
        forall([k], le(my_past.seen(k, SENDER), sender_past.known(k))),
        # If ME has delivered the messages to it in the copy's past, it knows all that precedes them.
        implies(DELIVERABLE, forall([k], le(sender_past.covered(k, ME), my_past.known(k)))),
        # If ME knows all messages in the copy's past, it also knows which of them are followed by another.
        implies(knows_sender_past, forall([k], le(sender_past.followed(k), my_past.followed(k)))),
    ]


def size_axioms(size: int | None) -> list[Term]:
    """Return the axioms that there are exactly so many processes, and which they are; none for any number."""
    if size is None:
        return []
    processes = (smt.process_of(smt.constant(number)) for number in range(1, size + 1))
    return [eq(smt.PROCESS_COUNT, smt.constant(size)), forall([k], smt.or_(*(eq(k, p) for p in processes)))]


def next_message_axioms(sender: Term, past: SymbolicPast) -> list[Term]:
    """Return the axioms that message NUMBER is the sender's next one, and has this past."""
    old_count = COUNT_TO(sender, past.known(sender), d)
    return [
        # A process numbers its messages consecutively, and has all its earlier ones in its past.
        eq(NUMBER, plus(past.known(sender), 1)),
        # These define CLOCK and COUNT_TO at this message. It is sent only once, so no other step gives them other
        # values.
        forall([k], eq(CLOCK(sender, NUMBER, k), past.known(k))),
        forall([d], eq(COUNT_TO(sender, NUMBER, d), ite(DEST(sender, NUMBER, d), plus(old_count, 1), old_count))),
    ]


LATEST_IN = Symbol("latest in group", (PROCESS, INT, smt.GROUP), INT)
"""latest(k, t, g): the number of the latest of the first t messages of k in the group g; 0 if there is none."""
COUNT_IN = Symbol("amount in group", (PROCESS, INT, smt.GROUP), INT)
"""count_in(k, t, g): how many of the first t messages of k are in the group g."""
g = smt.variable("g", smt.GROUP)


@cache
def group_axioms(step: str) -> list[Term]:
    """Return the axioms of the counters per group. The group of a message is its sender and its destinations."""
    latest = LATEST_IN(k, t, g)
    count = COUNT_IN(k, t, g)
    own_group = smt.message_group(k, u)
    # The same four facts as COUNTER_AXIOMS has of LATEST and COUNT_TO, with "is in the group g" for "goes to d".
    axioms = [
        forall([k, t, g], implies(le(ZERO, t), smt.or_(
            eq(latest, ZERO), and_(within(latest, t), eq(smt.message_group(k, latest), g))))),
        forall([k, t, u], implies(within(u, t), le(u, LATEST_IN(k, t, own_group)))),
        forall([k, t, g], implies(le(ZERO, t), and_(le(ZERO, count), eq(eq(count, ZERO), eq(latest, ZERO))))),
        forall([k, t, u, g], implies(and_(le(ZERO, u), le(ZERO, t)), eq(
            le(count, COUNT_IN(k, u, g)), le(latest, u)))),
    ]  # fmt: skip
    if step in ("send", "receive"):  # the message of the step adds one to the count of its own group
        sender, past = (ME, STATE_PAST) if step == "send" else (SENDER, COPY_PAST)
        before = COUNT_IN(sender, past.known(sender), g)
        after = smt.ite(eq(g, smt.message_group(sender, NUMBER)), smt.plus(before, 1), before)
        axioms.append(forall([g], eq(COUNT_IN(sender, NUMBER, g), after)))
    return axioms


def tabulate_counters(messages: Iterable[Message]) -> Tables:
    """Compute the values of LATEST_IN and COUNT_IN in a real run, given a prefix of each sender's messages."""
    tables: Tables = {LATEST_IN: {}, COUNT_IN: {}}
    numbers: dict[int, dict[int, list[int]]] = {}  # the messages so far, by sender and by group (as a bit mask)
    for sender, number, dests in sorted(messages):
        numbers.setdefault(sender, {}).setdefault(smt.to_bitmask({sender, *dests}), []).append(number)
        for group, members in numbers[sender].items():
            tables[LATEST_IN][sender, number, group] = members[-1]
            tables[COUNT_IN][sender, number, group] = len(members)
    return tables


def required_on_copy(k: Term, t: Term, d: Term) -> Term:
    """Return the formula "the copy must carry the fact that k.t is still to be delivered at d".

    That is so if k.t was required for d before the send, unless d gets a different copy of the same message.
    """
    return and_(COPY_PAST.required(k, t, d), smt.or_(eq(d, TO), smt.not_(DEST(SENDER, NUMBER, d))))
