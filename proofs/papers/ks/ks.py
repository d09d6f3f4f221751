"""The Kshemkalyani-Singhal (KS) algorithm (Distributed Computing 11(2), 1998, Section 4.3) as a Z3 transition system.

A process keeps a LOG with a *KS entry* per known message, whose set D lists the destinations that the message must
still reach. A copy carries such entries too, called O_M, and waits for those that list its destination. Example: P1
sends a to P3, so its log has the entry (a, {P3}). Its next message to P3 carries that entry, and waits there for a. The
log then drops P3 from the entry, because waiting for the new message implies waiting for a.

This module has the two actions and the invariant, for any number of processes; `ks_safety` proves it. Where the paper
is unclear, we follow the defaults of models/ks.py.

Two things are simpler than in the paper. Clocks are the order `before` of a sender's messages, so the delivery
condition tests directly whether the listed messages are delivered. And the initial entries (s, 0, {}) are omitted: they
are empty and older than every message, so no test distinguishes them from absent entries.
"""

from dataclasses import dataclass, replace

import z3
from z3 import And, BoolVal, Exists, ForAll, If, Implies, Not, Or

from ...framework.pasts import Pasts, before, dest, hb, newest_before, required_before, sender, undelivered
from ...framework.steps import ALL_STEPS, Action, Steps
from ...framework.symbols import Bool, Message, Process, Relation, d, e, m, n, p, symbol, x

LABELS = (
    "SND(2) delete", "SND(2) keep", "SND(2) purge", "SND(3)", "SND(4)", "SND(5)",
    "RCV(1)", "RCV(3) insert", "RCV(3) delete",
    "RCV(4) first test", "RCV(4) second test", "RCV(4) loop 2", "RCV(4) union", "RCV(5)",
)  # fmt: skip
"""The paper's steps, or parts of them. A send builds O_M (2), shrinks the old entries (3), adds the new one (4) and
purges (5); `rcv` explains a receipt."""


# Bound variables of `purged` and `rcv`, named apart from the variables of the formulas around them.
listed = z3.Const("pd_", Process)
later, newer = z3.Consts("pn_ tn_", Message)


@dataclass(frozen=True)
class KS:
    """The state of all processes and copies, as Z3 relations."""

    pasts: Pasts  # ghost: the sends and deliveries that each process causally knows
    entry: Relation = symbol(Process, Message, Bool)  # (p, m): LOG of p has an entry for m
    D: Relation = symbol(Process, Message, Process, Bool)  # (p, m, d): that entry lists d
    O: Relation = symbol(Message, Process, Message, Bool)  # (x, e, m): O_M of the copy of x to e has an entry for m
    OD: Relation = symbol(Message, Process, Message, Process, Bool)  # (x, e, m, d): that entry lists d

    def stores(self, p: z3.ExprRef, m: z3.ExprRef, d: z3.ExprRef) -> z3.BoolRef:
        """Return the formula: LOG of p says that m must still reach d."""
        return And(self.entry(p, m), self.D(p, m, d))

    def carries(self, x: z3.ExprRef, e: z3.ExprRef, m: z3.ExprRef, d: z3.ExprRef) -> z3.BoolRef:
        """Return the formula: O_M of the copy of x to e says that m must still reach d."""
        return And(self.O(x, e, m), self.OD(x, e, m, d))


def initial(s: KS) -> z3.BoolRef:
    """Return the initial condition: no event has happened, and all variables are zero or empty."""
    return And(s.pasts.initially(), ForAll([p, m], Not(s.entry(p, m))))


def purged(entry: Relation, D: Relation) -> Relation:
    """Return the entries of one log after PURGE, which drops empty entries except each sender's newest."""
    return lambda m: And(
        entry(m), Or(Exists([listed], D(m, listed)), Not(Exists([later], And(entry(later), before(m, later)))))
    )


def snd(s: KS, j: z3.ExprRef, M: z3.ExprRef, steps: Steps = ALL_STEPS) -> Action:
    """Return the action SND: j sends M. `carried` and `carried_D` are O_M of the copy to e; `entry` and `D` are the
    new LOG. Both drop M's destinations from older entries, except that the copy to e keeps e."""

    def carried_D(e: z3.ExprRef, m: z3.ExprRef, d: z3.ExprRef) -> z3.BoolRef:
        reduced = steps("SND(2) delete", And(s.D(j, m, d), Not(dest(M, d))), s.D(j, m, d))
        return Or(reduced, steps("SND(2) keep", And(d == e, s.D(j, m, e)), BoolVal(False)))

    def carried(e: z3.ExprRef, m: z3.ExprRef) -> z3.BoolRef:
        entries = lambda m: s.entry(j, m)  # noqa: E731
        return steps("SND(2) purge", purged(entries, lambda m, d: carried_D(e, m, d)), entries)(m)

    def D(m: z3.ExprRef, d: z3.ExprRef) -> z3.BoolRef:
        kept = steps("SND(3)", And(s.D(j, m, d), Not(dest(M, d))), s.D(j, m, d))
        return If(m == M, dest(M, d), kept)

    def inserted(m: z3.ExprRef) -> z3.BoolRef:
        return steps("SND(4)", Or(m == M, s.entry(j, m)), s.entry(j, m))

    entry = steps("SND(5)", purged(inserted, D), inserted)
    after = KS(
        s.pasts.after_send(j, M),
        entry=lambda p, m: If(p == j, entry(m), s.entry(p, m)),
        D=lambda p, m, d: If(p == j, D(m, d), s.D(p, m, d)),
        O=lambda x, e, m: If(x == M, carried(e, m), s.O(x, e, m)),
        OD=lambda x, e, m, d: If(x == M, carried_D(e, m, d), s.OD(x, e, m, d)),
    )
    return Action("SND", And(s.pasts.may_send(j, M), Not(dest(M, j))), after)


def ready(s: KS, j: z3.ExprRef, M: z3.ExprRef) -> z3.BoolRef:
    """Return the delivery condition RCV(1): j has delivered every message that the copy lists for j."""
    return ForAll([m], Implies(And(s.O(M, j, m), s.OD(M, j, m, j)), s.pasts.delivered(j, m, j)))


def rcv(s: KS, j: z3.ExprRef, M: z3.ExprRef, steps: Steps = ALL_STEPS) -> Action:
    """Return the action RCV: j delivers M and merges the copy's O_M into its LOG.

    RCV(3) adds M's own entry to O_M and removes j from its sets. RCV(4) drops the entries that the other side has
    purged (`O_left` and `LOG_left` remain), and intersects the sets D of common entries. RCV(5) purges the result.
    """

    def O(m: z3.ExprRef) -> z3.BoolRef:
        return steps("RCV(3) insert", Or(m == M, s.O(M, j, m)), s.O(M, j, m))

    def OD(m: z3.ExprRef, d: z3.ExprRef) -> z3.BoolRef:
        D = If(m == M, dest(M, d), s.OD(M, j, m, d))
        return steps("RCV(3) delete", And(D, d != j), D)

    def LOG(m: z3.ExprRef) -> z3.BoolRef:
        return s.entry(j, m)

    def obsolete_in_O(o: z3.ExprRef) -> z3.BoolRef:
        """Return the formula: LOG lacks o but has a newer entry of its sender, so j has already purged o."""
        return And(Exists([newer], And(LOG(newer), before(o, newer))), Not(LOG(o)))

    def obsolete_in_LOG(l: z3.ExprRef) -> z3.BoolRef:
        return And(Exists([newer], And(O(newer), before(l, newer))), Not(O(l)))

    def O_left(m: z3.ExprRef) -> z3.BoolRef:
        return steps("RCV(4) first test", And(O(m), Not(obsolete_in_O(m))), O(m))

    def LOG_left(m: z3.ExprRef) -> z3.BoolRef:
        return steps("RCV(4) second test", And(LOG(m), Not(obsolete_in_LOG(m))), LOG(m))

    def union(m: z3.ExprRef) -> z3.BoolRef:
        return steps("RCV(4) union", Or(O_left(m), LOG_left(m)), LOG_left(m))

    def D(m: z3.ExprRef, d: z3.ExprRef) -> z3.BoolRef:
        both = steps("RCV(4) loop 2", And(OD(m, d), s.D(j, m, d)), s.D(j, m, d))
        return If(And(O_left(m), LOG_left(m)), both, If(O_left(m), OD(m, d), s.D(j, m, d)))

    entry = steps("RCV(5)", purged(union, D), union)
    after = replace(
        s,
        pasts=s.pasts.after_delivery(j, M),
        entry=lambda p, m: If(p == j, entry(m), s.entry(p, m)),
        D=lambda p, m, d: If(p == j, D(m, d), s.D(p, m, d)),
    )
    return Action("RCV", And(undelivered(s.pasts, j, M), steps("RCV(1)", ready(s, j, M), BoolVal(True))), after)


def required_on_copy(x: z3.ExprRef, e: z3.ExprRef, m: z3.ExprRef, d: z3.ExprRef) -> z3.BoolRef:
    """Return the formula: the fact (m, d) was required at the send of x, and d is not one of its other destinations."""
    return And(required_before(x, m, d), Or(d == e, Not(dest(x, d))))


def facts(s: KS) -> list[tuple[str, z3.BoolRef]]:
    """Return the invariant conjuncts that LOG and O_M hold exactly the required facts. The fact "m must still reach d"
    is required while the causal past has m, but neither its delivery at d nor a later send to d."""
    newest, newest_x = s.pasts.newest(p, sender(m)), newest_before(x, sender(m))
    return [
        ("LOG has entries of known messages", ForAll([p, m], Implies(s.entry(p, m), s.pasts.past(p, m)))),
        ("O_M has entries of known messages",
         ForAll([x, e, m], Implies(And(s.pasts.sent(x), dest(x, e), s.O(x, e, m)), hb(m, x)))),
        ("LOG is exact", ForAll([p, m, d], s.stores(p, m, d) == s.pasts.required(p, m, d))),
        ("O_M is exact",
         ForAll([x, e, m, d], Implies(And(s.pasts.sent(x), dest(x, e)),
                                      s.carries(x, e, m, d) == required_on_copy(x, e, m, d)))),
        ("LOG has the newest message of every known sender",
         ForAll([p, m], Implies(s.pasts.past(p, m), s.entry(p, newest)))),
        ("O_M has the newest message of every known sender",
         ForAll([x, e, m], Implies(And(s.pasts.sent(x), dest(x, e), hb(m, x)), s.O(x, e, newest_x)))),
        ("an empty entry of LOG is the newest of its sender",
         ForAll([p, m, n], Implies(And(s.entry(p, m), s.entry(p, n), before(m, n)), Exists([d], s.D(p, m, d))))),
        ("an empty entry of O_M is the newest of its sender",
         ForAll([x, e, m, n], Implies(And(s.pasts.sent(x), dest(x, e), s.O(x, e, m), s.O(x, e, n), before(m, n)),
                                      Exists([d], s.OD(x, e, m, d))))),
        ("no process sends to itself", ForAll([x], Implies(s.pasts.sent(x), Not(dest(x, sender(x)))))),
        ("causal order", s.pasts.causal_order()),
    ]  # fmt: skip


def invariant(s: KS) -> list[tuple[str, z3.BoolRef]]:
    """Return the inductive invariant: the conjuncts about causal pasts and those of `facts`."""
    return [*s.pasts.facts(), *facts(s)]
