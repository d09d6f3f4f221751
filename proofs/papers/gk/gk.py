"""The Gambhire-Kshemkalyani (GK) algorithm for semantic causal order (HiPC 2000, Figure 3) as a Z3 transition system.

A message need only wait for the messages on which its send depends, as the application declares. So each process
splits its counts of known messages in two: receivers must wait for those in PREV, but not for those in CONC. Example:
P1 sends a, which CONC counts. If its next send b depends on a, the test E1 is true: CONC moves into PREV, and b waits
for a wherever both go. The vector clock MCV is meant to mark how far PREV reaches; ECV counts the whole causal past
(see `semantic_pasts`).

E1 to E7 (send) and R1 to R8 (receive) are the figure's steps. `Variant` selects the readings. The number of processes
is arbitrary. A multicast counts for all its destinations, a delivery may depend on any event of its process, and no
process sends to itself.

A message is named by its send event, and e, f, g, x, y and F are events: proc(e) is the process of e, and num(e) its
position there. to(x, d): x sends to d, as its sender's message number index(x, d) there. sem(x, f): f depends on x.
`gk_theorems` proves the invariants at the end of this file.
"""

from dataclasses import dataclass

import z3
from z3 import And, BoolVal, ForAll, If, Implies, IntVal, Not, Or

from ...framework.counting import Int, Number, larger
from ...framework.steps import ALL_STEPS, Action, Steps
from ...framework.symbols import Process, d, p, symbol
from .semantic_pasts import (
    Event,
    SemanticPasts,
    after_delivery,
    after_local_event,
    depends_after,
    e,
    ecv,
    f,
    g,
    happens_before,
    has_kind,
    index,
    is_send,
    latest_number,
    may_happen,
    mcv,
    num,
    of,
    proc,
    sem,
    semantic_order,
    to,
    x,
)
from .semantic_pasts import initially as nothing_happened

LABELS = ("E1", "E4", "E5", "E6", "E7", "R1", "R3", "R4", "R7", "R8")
"""The figure's steps. A send tests (E1), adds CONC to PREV (E4), clears CONC (E5), attaches both (E6) and counts the
message (E7). A receipt waits (R1), counts the message (R3) and its delivery (R4), and merges CONC (R7) and
PREV (R8)."""

k = z3.Const("k", Process)
y = z3.Const("y", Event)


@dataclass(frozen=True)
class Variant:
    """The channel, and the letter of each reading."""

    own_message: str = "a"  # GK-1: if E1 is true, the new message counts in (a) CONC, or (d) PREV
    tested: str = "a"  # GK-2: R1 waits for (a) SP only, or (b) also all earlier messages of the sender
    vectors: str = "a"  # GK-5: E1 tests (a) `GK.known`, or (c) MCV, for which copies carry the vector clocks
    internal: str = "a"  # GK-7: an internal event (a) does nothing, or (b) runs E1 to E5
    precedence: str = "a"  # GK-12: E1 (a) follows Definition 5, or (b) is true at every send
    channel: str = "fifo"  # fifo (the oldest ready message is next), fifo-delivery (the oldest), or unordered


FIGURE_3 = Variant()
REPAIRED = Variant(own_message="d", vectors="c", internal="b")
"""The algorithm as printed, and with the readings under which the paper's Lemmas 3 and 4 hold."""


@dataclass(frozen=True)
class GK:
    """The state of all processes and messages. A message is identified by its send event."""

    # The events so far, who knows of them, and the clocks ECV(p, q) and MCV(p, q) of each process p.
    pasts: SemanticPasts
    # (p, k, d): the number of messages from k to d that p's next message must wait for
    PREV: Number = symbol(Process, Process, Process, Int)
    # (p, k, d): the number of further messages from k to d in the past of p
    CONC: Number = symbol(Process, Process, Process, Int)
    # (p, k): the number of messages of k that p has delivered
    DELIV: Number = symbol(Process, Process, Int, name="DELIV_GK")
    known: Number = symbol(Process, Int, name="known_MCV")  # (p): the number of p's last event at which E1 was true
    SP: Number = symbol(Event, Process, Process, Int)  # (x, k, d): PREV as attached to message x
    SC: Number = symbol(Event, Process, Process, Int)  # (x, k, d): CONC as attached to message x


def initial(s: GK) -> z3.BoolRef:
    """Return the initial condition: no event has happened, and all variables are zero or empty."""
    return And(
        nothing_happened(s.pasts),
        ForAll([p, k, d], And(s.PREV(p, k, d) == 0, s.CONC(p, k, d) == 0)),
        ForAll([p, k], And(s.DELIV(p, k) == 0, s.known(p) == 0)),
    )


def precedes(s: GK, i: z3.ExprRef, F: z3.ExprRef, variant: Variant) -> z3.BoolRef:
    """Return the test should_Semantically_Precede: F depends on an event of i after MCV[i]."""
    if variant.precedence == "b":
        return BoolVal(True)
    return depends_after(s.pasts, i, F) if variant.vectors == "c" else latest_number(F) > s.known(i)


def local_event(s: GK, i: z3.ExprRef, F: z3.ExprRef, sends: bool, variant: Variant, steps: Steps) -> Action:
    """Return the action in which i performs the event F: a send if `sends`, otherwise an internal event.
    `advances` is the outcome of E1, and `new_message` is what E7 adds to PREV or to CONC for F's own message."""
    pasts = after_local_event(s.pasts, i, F, sends, steps)
    advances = precedes(s, i, F, variant) if sends or variant.internal == "b" else BoolVal(False)
    advances = steps("E1", advances, BoolVal(False))

    def PREV(k: z3.ExprRef, d: z3.ExprRef) -> z3.ArithRef:
        return steps("E4", If(advances, s.PREV(i, k, d) + s.CONC(i, k, d), s.PREV(i, k, d)), s.PREV(i, k, d))

    def CONC(k: z3.ExprRef, d: z3.ExprRef) -> z3.ArithRef:
        return steps("E5", If(advances, 0, s.CONC(i, k, d)), s.CONC(i, k, d))

    def new_message(k: z3.ExprRef, d: z3.ExprRef, in_PREV: bool) -> z3.ArithRef:
        # This is called once for PREV and once for CONC. As printed, the message always counts in CONC. Under GK-1d it
        # counts in PREV if E1 is true, and in CONC otherwise.
        if not sends or (in_PREV and variant.own_message != "d"):
            return IntVal(0)
        applies = BoolVal(True)
        if variant.own_message == "d":
            applies = advances if in_PREV else Not(advances)
        return steps("E7", If(And(k == i, to(F, d), applies), 1, 0), IntVal(0))

    zero = IntVal(0)
    after = GK(
        pasts,
        PREV=lambda p, k, d: If(p == i, PREV(k, d) + new_message(k, d, in_PREV=True), s.PREV(p, k, d)),
        CONC=lambda p, k, d: If(p == i, CONC(k, d) + new_message(k, d, in_PREV=False), s.CONC(p, k, d)),
        DELIV=s.DELIV,
        known=lambda p: If(And(p == i, advances), num(F), s.known(p)),
        SP=lambda y, k, d: If(y == F, steps("E6", PREV(k, d), zero), s.SP(y, k, d)) if sends else s.SP(y, k, d),
        SC=lambda y, k, d: If(y == F, steps("E6", CONC(k, d), zero), s.SC(y, k, d)) if sends else s.SC(y, k, d),
    )
    name = "send" if sends else "internal event"
    return Action(name, And(may_happen(s.pasts, i, F, pasts), has_kind(F, name)), after)


def in_transit(s: GK, j: z3.ExprRef, x: z3.ExprRef) -> z3.BoolRef:
    """Return the formula: the message of send event x is addressed to j and not yet delivered there."""
    return And(s.pasts.happened(x), to(x, j), Not(s.pasts.delivered(j, x)))


def ready(s: GK, j: z3.ExprRef, x: z3.ExprRef, variant: Variant) -> z3.BoolRef:
    """Return the delivery condition R1."""
    enough = ForAll([k], s.SP(x, k, j) <= s.DELIV(j, k))
    if variant.tested == "b":
        return And(enough, s.SP(x, proc(x), j) + s.SC(x, proc(x), j) <= s.DELIV(j, proc(x)))
    return enough


def channel_allows(s: GK, j: z3.ExprRef, x: z3.ExprRef, variant: Variant) -> z3.BoolRef:
    """Return the channel's guarantee: x is its oldest message, or (fifo) its oldest ready message."""
    older = And(in_transit(s, j, y), proc(y) == proc(x), num(y) < num(x))
    if variant.channel == "fifo-delivery":
        return ForAll([y], Not(older))
    if variant.channel == "fifo":
        return ForAll([y], Implies(older, Not(ready(s, j, y, variant))))
    return BoolVal(True)


def receive(s: GK, j: z3.ExprRef, F: z3.ExprRef, x: z3.ExprRef, variant: Variant, steps: Steps = ALL_STEPS) -> Action:
    """Return the action in which j delivers the message of x, as event F. Step R3 first counts that message in the
    carried SP or SC; R7 and R8 then merge these into CONC and PREV."""
    i, pasts = proc(x), after_delivery(s.pasts, j, F, x, steps)
    # The sender's own components of ECV and MCV are equal exactly if E1 was true at the send.
    in_PREV = ecv(x, i) == mcv(x, i) if variant.own_message == "d" else BoolVal(False)

    def this_message(k: z3.ExprRef, d: z3.ExprRef, applies: z3.BoolRef) -> z3.ArithRef:
        return steps("R3", If(And(k == i, to(x, d), applies), 1, 0), IntVal(0))

    def SP(k: z3.ExprRef, d: z3.ExprRef) -> z3.ArithRef:
        return s.SP(x, k, d) + this_message(k, d, in_PREV)

    def SC(k: z3.ExprRef, d: z3.ExprRef) -> z3.ArithRef:
        return s.SC(x, k, d) + this_message(k, d, Not(in_PREV))

    def CONC(k: z3.ExprRef, d: z3.ExprRef) -> z3.ArithRef:
        # Merge the counts of the whole past, and take away what the merged PREV counts.
        total = larger(s.CONC(j, k, d) + s.PREV(j, k, d), SP(k, d) + SC(k, d))
        return steps("R7", total - larger(s.PREV(j, k, d), SP(k, d)), s.CONC(j, k, d))

    def PREV(k: z3.ExprRef, d: z3.ExprRef) -> z3.ArithRef:
        return steps("R8", larger(s.PREV(j, k, d), SP(k, d)), s.PREV(j, k, d))

    after = GK(
        pasts,
        PREV=lambda p, k, d: If(p == j, PREV(k, d), s.PREV(p, k, d)),
        CONC=lambda p, k, d: If(p == j, CONC(k, d), s.CONC(p, k, d)),
        DELIV=lambda p, k: s.DELIV(p, k) + steps("R4", If(And(p == j, k == i), 1, 0), IntVal(0)),
        known=s.known,
        SP=s.SP,
        SC=s.SC,
    )
    event = And(may_happen(s.pasts, j, F, pasts), has_kind(F, "delivery"), of(F) == x)
    is_ready = steps("R1", ready(s, j, x, variant), BoolVal(True))
    guard = And(in_transit(s, j, x), is_ready, channel_allows(s, j, x, variant))
    return Action("delivery", And(event, guard), after)


def counter_facts(s: GK) -> list[tuple[str, z3.BoolRef]]:
    """Return the conjuncts that PREV + CONC and SP + SC count the causal past, in every variant."""
    pasts = s.pasts
    sent_to_d = And(pasts.happened(x), to(x, d))
    total, carried = s.PREV(p, k, d) + s.CONC(p, k, d), s.SP(f, k, d) + s.SC(f, k, d)
    before = happens_before(x, f)
    return [
        ("PREV and CONC count messages sent",
         ForAll([p, k, d], And(s.PREV(p, k, d) >= 0, s.CONC(p, k, d) >= 0, total <= pasts.count(k, d)))),
        ("SP and SC count messages sent",
         ForAll([f, k, d], Implies(has_sent(s, f),
                                   And(s.SP(f, k, d) >= 0, s.SC(f, k, d) >= 0, carried <= pasts.count(k, d))))),
        ("PREV and CONC count the messages of the past",
         ForAll([p, x, d], Implies(sent_to_d, (index(x, d) <= s.PREV(p, proc(x), d) + s.CONC(p, proc(x), d))
                                   == pasts.past(p, x)))),
        ("PREV and CONC count all own messages",
         ForAll([p, d], Implies(d != p, s.PREV(p, p, d) + s.CONC(p, p, d) == pasts.count(p, d)))),
        ("SP and SC count the own messages before",
         ForAll([f, d], Implies(And(has_sent(s, f), to(f, d)),
                                s.SP(f, proc(f), d) + s.SC(f, proc(f), d) == index(f, d) - 1))),
        ("SP and SC count the messages of the past",
         ForAll([f, x, d], Implies(And(sent_to_d, has_sent(s, f)),
                                   (index(x, d) <= s.SP(f, proc(x), d) + s.SC(f, proc(x), d)) == before))),
    ]  # fmt: skip


def has_sent(s: GK, f: z3.ExprRef) -> z3.BoolRef:
    """Return the formula: f is a send event that has happened."""
    return And(s.pasts.happened(f), is_send(f))


def delivery_facts(s: GK) -> list[tuple[str, z3.BoolRef]]:
    """Return the conjuncts about deliveries that follow from R1 and the channel."""
    sent_to_d = And(s.pasts.happened(x), to(x, d))
    return [
        ("DELIV counts messages sent",
         ForAll([d, k], And(s.DELIV(d, k) >= 0, s.DELIV(d, k) <= s.pasts.count(k, d)))),
        ("the first DELIV[k] messages of k are delivered",
         ForAll([d, x], Implies(sent_to_d, s.pasts.delivered(d, x) == (index(x, d) <= s.DELIV(d, proc(x)))))),
        ("semantic causal order", semantic_order(s.pasts)),
    ]  # fmt: skip


def facts_of_figure_3(s: GK) -> list[tuple[str, z3.BoolRef]]:
    """Return the conjuncts for GK-1a. PREV counts the dependencies of p's events up to `known`, except that event's own
    message. So SP counts a send's dependencies, except its sender's messages, which arrive in order."""
    pasts, last_advance = s.pasts, s.known(p)
    sent, in_PREV = And(pasts.happened(x), to(x, d)), index(x, d) <= s.PREV(p, proc(x), d)
    # `last_advance` numbers p's last event at which E1 was true. The send x is at or before an event g of p up to that
    # one; `itself` says that x is that very event.
    before_advance = And(pasts.happened(g), proc(g) == p, num(g) <= last_advance, Or(x == g, happens_before(x, g)))
    itself = And(proc(x) == p, num(x) == last_advance)
    e_then_f = And(has_sent(s, e), has_sent(s, f), proc(e) == proc(f), num(e) < num(f))
    return [
        ("known is a number of an event", ForAll([p], And(last_advance >= 0, last_advance <= pasts.ECV(p, p)))),
        ("PREV counts what events up to known depend on", ForAll([p, g, x, d], Implies(And(sent, before_advance),
                                                                                     Or(in_PREV, itself)))),
        ("SP counts what a send depends on",
         ForAll([f, x, d], Implies(And(has_sent(s, f), sem(x, f), to(x, d)),
                                   Or(index(x, d) <= s.SP(f, proc(x), d), proc(x) == proc(f))))),
        ("SP does not exceed PREV", ForAll([f, k, d], Implies(has_sent(s, f), s.SP(f, k, d) <= s.PREV(proc(f), k, d)))),
        ("SP of a sender grows", ForAll([e, f, k, d], Implies(e_then_f, s.SP(e, k, d) <= s.SP(f, k, d)))),
    ]  # fmt: skip


def facts_of_lemmas(s: GK) -> list[tuple[str, z3.BoolRef]]:
    """Return Lemma 3 for states, and for copies without their own message, under GK-1d, GK-5c and GK-7b."""
    pasts = s.pasts
    sent = And(pasts.happened(x), to(x, d))
    return [
        ("PREV counts the messages up to MCV",
         ForAll([p, x, d], Implies(sent, (index(x, d) <= s.PREV(p, proc(x), d)) == (num(x) <= pasts.MCV(p, proc(x)))))),
        ("SP counts the messages up to MCV",
         ForAll([f, x, d], Implies(And(sent, has_sent(s, f), x != f),
                                   (index(x, d) <= s.SP(f, proc(x), d)) == (num(x) <= mcv(f, proc(x)))))),
        ("SP leaves out the message itself",
         ForAll([f, d], Implies(And(has_sent(s, f), to(f, d)), s.SP(f, proc(f), d) < index(f, d)))),
        ("and no other, if the message is in MC",
         ForAll([f, d], Implies(And(has_sent(s, f), to(f, d), num(f) <= mcv(f, proc(f))),
                                s.SP(f, proc(f), d) == index(f, d) - 1))),
    ]  # fmt: skip


def lemmas(s: GK, j: z3.ExprRef, x: z3.ExprRef) -> list[tuple[str, z3.BoolRef]]:
    """Return the lemmas that j delivers a sender's messages in order: a skipped one would be in transit."""
    next_one = s.DELIV(j, proc(x)) + 1
    y = s.pasts.nth(proc(x), j, next_one)
    older = And(in_transit(s, j, y), proc(y) == proc(x), num(y) < num(x))
    return [
        ("an older message would be in transit", Or(next_one >= index(x, j), older)),
        ("the next message is delivered", next_one == index(x, j)),
    ]
