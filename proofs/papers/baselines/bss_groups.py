"""Proofs for the Birman-Schiper-Stephenson (BSS) algorithm with overlapping groups (ACM TOCS 9(3), 1991).

A process keeps one vector clock per group, and a message carries all of them. The receiver waits for the messages
counted in its own groups. It must also pass on the clocks of other groups, because a causal chain may leave a group and
come back to it.

For any number of processes and groups, Z3 proves that deliveries are in causal order (safety), that a message can be
delivered once its predecessors are (liveness), and that the clocks count exactly the causal past. The last is the
inductive invariant (`facts`), from which the others follow. A short run shows that a receiver must merge the vectors of
all groups: our reading BSS-3c of the sources, in which it merges only those of its own groups, is wrong.

A message goes to the other members of its group. The sender's own copy is delivered within the send.
"""

from collections.abc import Callable, Iterable
from dataclasses import dataclass, replace

import z3
from z3 import And, BoolVal, Consts, ForAll, Function, If, Implies, IntVal, Not, Or

from ...framework.concrete_runs import P1, P2, P3, A, B, C, Step, interpretation_of, order_refutation
from ...framework.conditions import Condition
from ...framework.counting import Int, Number, a, larger, v
from ...framework.pasts import MESSAGE_AXIOMS, Pasts, before, dest, hb, is_due, sender, undelivered
from ...framework.safety import RELIABLE, SMALL_BOUND, delivered_in_order, send_or_deliver, with_pasts
from ...framework.small_models import WitnessedInduction, select_facts
from ...framework.steps import ALL_STEPS, Action, Steps
from ...framework.symbols import M1, Bool, M, Message, Process, Table, arbitrary, d, i, j, m, n, p, symbol, x
from ...framework.theorem import Refutation, Theorem

LABELS = ("s1", "s2", "d1 (1)", "d1 (2)", "d1 (3)", "d3")
"""The steps of models/pseudocode.md: s1 increments the sender's clock, s2 attaches all clocks, d1 is the delivery test
in three parts, and d3 merges the clocks."""

Group = z3.DeclareSort("Group")
g = z3.Const("g", Group)
member = Function("member", Group, Process, Bool)  # (g, p): process p belongs to group g
group = Function("group", Message, Group)  # (m): the group to which m is sent
place = Function("place", Message, Int)  # (m): the position of m among its sender's messages in that group, from 1

GROUP_AXIOMS = (
    ("a message goes to the other members of its group",
     ForAll([m, d], dest(m, d) == And(member(group(m), d), d != sender(m)))),
    ("senders are members", ForAll([m], member(group(m), sender(m)))),
    ("a sender's messages in a group are in order",
     ForAll([m, n], Implies(And(before(m, n), group(m) == group(n)), place(m) < place(n)))),
)  # fmt: skip


@dataclass(frozen=True)
class BSSGroups:
    """The state of all processes and messages, as Z3 functions."""

    pasts: Pasts  # ghost: the sends and deliveries that each process causally knows
    # ghost, (a, g): the number of messages that a has sent in group g
    count: Number = symbol(Process, Group, Int, name="count_in")
    nth: Table = symbol(Process, Group, Int, Message, name="nth_in")  # ghost, (a, g, v): the v-th of them
    # (p, g, a): component a of the vector clock that p keeps for group g
    V: Number = symbol(Process, Group, Process, Int, name="V_in")
    # (x, g, a): the same component of the timestamps that message x carries
    T: Number = symbol(Message, Group, Process, Int, name="T_in")


def initial(s: BSSGroups) -> z3.BoolRef:
    """Return the initial condition: no event has happened, and all variables are zero or empty."""
    return And(s.pasts.initially(), ForAll([p, g, a], And(s.count(a, g) == 0, s.V(p, g, a) == 0)))


def snd(s: BSSGroups, i: z3.ExprRef, M: z3.ExprRef, steps: Steps = ALL_STEPS) -> Action:
    """Return the action in which i sends M to its group."""
    k = group(M)

    def V(g: z3.ExprRef, a: z3.ExprRef) -> z3.ArithRef:
        return steps("s1", If(And(a == i, g == k), s.V(i, g, a) + 1, s.V(i, g, a)), s.V(i, g, a))

    after = replace(
        s,
        pasts=s.pasts.after_send(i, M),
        count=lambda a, g: If(And(a == i, g == k), s.count(a, g) + 1, s.count(a, g)),
        nth=lambda a, g, v: If(And(a == i, g == k, v == s.count(a, g) + 1), M, s.nth(a, g, v)),
        V=lambda p, g, a: If(p == i, V(g, a), s.V(p, g, a)),
        T=lambda x, g, a: If(x == M, steps("s2", V(g, a), IntVal(0)), s.T(x, g, a)),
    )
    return Action("send", And(s.pasts.may_send(i, M), place(M) == s.count(i, k) + 1), after)


def ready(s: BSSGroups, j: z3.ExprRef, M: z3.ExprRef, steps: Steps = ALL_STEPS) -> z3.BoolRef:
    """Return d1: M is its sender's next in the group, and j has all that the sender knew in j's groups."""
    i, k = sender(M), group(M)
    reached = s.T(M, g, a) <= s.V(j, g, a)
    return And(
        steps("d1 (1)", s.T(M, k, i) == s.V(j, k, i) + 1, BoolVal(True)),
        steps("d1 (2)", ForAll([g, a], Implies(And(g == k, a != i, member(g, a)), reached)), BoolVal(True)),
        steps("d1 (3)", ForAll([g, a], Implies(And(g != k, member(g, j), member(g, a)), reached)), BoolVal(True)),
    )


def rcv(
    s: BSSGroups,
    j: z3.ExprRef,
    M: z3.ExprRef,
    steps: Steps = ALL_STEPS,
    groups: Callable[[z3.ExprRef], z3.BoolRef] = lambda g: BoolVal(True),
) -> Action:
    """Return the action in which j delivers M. `groups` selects the vectors that d3 merges (BSS-3c)."""
    V = lambda p, g, a: If(And(p == j, groups(g)), larger(s.V(p, g, a), s.T(M, g, a)), s.V(p, g, a))  # noqa: E731
    after = replace(s, pasts=s.pasts.after_delivery(j, M), V=steps("d3", V, s.V))
    return Action("delivery", And(undelivered(s.pasts, j, M), ready(s, j, M, steps)), after)


def facts(s: BSSGroups) -> list[tuple[str, z3.BoolRef]]:
    """Return the invariant conjuncts that relate the clocks to the causal pasts."""
    sent, past, delivered = s.pasts.sent, s.pasts.past, s.pasts.delivered
    vth = s.nth(a, g, v)
    return [
        ("messages have a place",
         ForAll([m], Implies(sent(m), And(place(m) >= 1, place(m) <= s.count(sender(m), group(m)))))),
        ("no place is empty",
         ForAll([a, g, v], Implies(And(v >= 1, v <= s.count(a, g)),
                                   And(sent(vth), sender(vth) == a, group(vth) == g, place(vth) == v)))),
        ("V counts messages sent", ForAll([p, g, a], And(s.V(p, g, a) >= 0, s.V(p, g, a) <= s.count(a, g)))),
        ("T counts messages sent",
         ForAll([x, g, a], Implies(sent(x), And(s.T(x, g, a) >= 0, s.T(x, g, a) <= s.count(a, g))))),
        ("V counts all own messages", ForAll([p, g], s.V(p, g, p) == s.count(p, g))),
        ("T has the place of its message", ForAll([x], Implies(sent(x), s.T(x, group(x), sender(x)) == place(x)))),
        ("V counts the known messages",
         ForAll([p, m], Implies(sent(m), past(p, m) == (place(m) <= s.V(p, group(m), sender(m)))))),
        ("T counts the messages known before, and the message",
         ForAll([x, m], Implies(And(sent(x), sent(m)),
                                Or(m == x, hb(m, x)) == (place(m) <= s.T(x, group(m), sender(m)))))),
        ("what a process knows to be sent to it is delivered",
         ForAll([p, m], Implies(And(past(p, m), dest(m, p)), delivered(p, m, p)))),
        ("causal order", s.pasts.causal_order()),
    ]  # fmt: skip


S = arbitrary(BSSGroups)

INDUCTION = WitnessedInduction(
    "BSS groups",
    S,
    (*MESSAGE_AXIOMS, *GROUP_AXIOMS),
    initial,
    with_pasts(facts),
    send_or_deliver(snd, rcv),
    # The size limit within which Z3 shows that each action is possible, so that the proof is not vacuous.
    small=lambda s: And(ForAll([m], m == M), ForAll([p], Or(p == i, p == j)), ForAll([g], g == group(M))),
)
HYPOTHESES = INDUCTION.hypotheses
ASSUMPTIONS = (
    RELIABLE,
    "every message goes to one group, of which its sender is a member; its own copy is delivered at the send (BSS-1a)",
)


def safety_and_liveness(steps: Steps) -> Iterable[Condition]:
    """Yield the conditions for causal order, and that a copy passes d1 once its predecessors are delivered.

    Liveness: let M be due at j. For a group g of j and a process a, M1 is the last message of a in g that precedes M.
    It is in the past of j, so j's clock has reached it. M itself is undelivered, so it is exactly its sender's next
    message. Together these give d1. Also, no copy is delivered twice, and a send is never blocked.
    """
    past = S.pasts.past
    yield delivered_in_order("BSS groups: M2 is delivered at j, M1 goes to j and was sent before M2", INDUCTION)
    due = is_due(S.pasts, j, M)
    given = (*HYPOTHESES, due, member(g, j))
    sender_entry = And(g == group(M), a == sender(M))
    awaited = If(sender_entry, S.T(M, g, a) - 1, S.T(M, g, a))
    is_last = And(S.pasts.sent(M1), sender(M1) == a, group(M1) == g, place(M1) == awaited)
    pick_last = (S.nth(a, g, awaited) == M1, awaited >= 1)
    yield Condition("BSS groups: the last message that d1 waits for is a message", (*given, *pick_last), is_last)
    yield Condition("BSS groups: it is known at j", (*given, is_last), past(j, M1))
    clock = select_facts(facts(S), "V counts messages sent", "V counts the known messages")
    hypotheses = (*clock, Implies(awaited >= 1, And(is_last, past(j, M1))))
    yield Condition("BSS groups: what is due is delivered by the count", hypotheses, awaited <= S.V(j, g, a))
    M_not_counted = S.V(j, group(M), sender(M)) < S.T(M, group(M), sender(M))
    yield Condition("BSS groups: the copy itself is not", given, M_not_counted)
    others = ForAll([g, a], Implies(And(member(g, j), Not(sender_entry)), S.T(M, g, a) <= S.V(j, g, a)))
    next_one = S.V(j, group(M), sender(M)) == S.T(M, group(M), sender(M)) - 1
    guard = rcv(S, j, M, steps).guard
    yield Condition("BSS groups: a copy is delivered once", (guard,), undelivered(S.pasts, j, M))
    yield Condition("BSS groups: what is due is ready", (*HYPOTHESES, due, others, next_one), guard)
    sends = (S.pasts.may_send(i, M), place(M) == S.count(i, group(M)) + 1)
    yield Condition("BSS groups: no send waits", sends, snd(S, i, M, steps).guard)


def clocks_exact(steps: Steps) -> Iterable[Condition]:
    """Yield the conditions that the clocks count exactly the messages in the causal past, in all groups."""
    exact = S.pasts.past(p, m) == (place(m) <= S.V(p, group(m), sender(m)))
    yield Condition("BSS groups: V", (*HYPOTHESES, S.pasts.sent(m)), exact)
    exact = Or(m == x, hb(m, x)) == (place(m) <= S.T(x, group(m), sender(m)))
    yield Condition("BSS groups: T", (*HYPOTHESES, S.pasts.sent(m), S.pasts.sent(x)), exact)


G12, G13, G23 = Consts("G12 G13 G23", Group)
"""The groups of the refuting run, named after their members: G12 has P1 and P2."""


def members(name: z3.ExprRef, inside: list[z3.ExprRef], outside: z3.ExprRef) -> z3.BoolRef:
    """Return the formula: the group `name` contains the processes `inside`, and not `outside`."""
    return And(*(member(name, process) for process in inside), Not(member(name, outside)))


def refute_partial_merge() -> list[Condition]:
    """Refute BSS-3c: P1 sends A to P3 and B to P2. P2 ignores the vector of A's group, and its C overtakes A."""
    groups = (members(G12, [P1, P2], P3), members(G13, [P1, P3], P2), members(G23, [P2, P3], P1))
    domain = replace(interpretation_of(A=(1, {3}), B=(1, {2}), C=(2, {3})), others={Group: (G12, G13, G23)})
    steps: list[Step[BSSGroups]] = [
        lambda s: snd(s, P1, A), lambda s: snd(s, P1, B),
        lambda s: rcv(s, P2, B, ALL_STEPS, lambda g: member(g, P2)),
        lambda s: snd(s, P2, C),
        lambda s: rcv(s, P3, C, ALL_STEPS, lambda g: member(g, P3)),
    ]  # fmt: skip
    given = [("the members of a group", formula) for formula in groups]
    return order_refutation(INDUCTION, domain, steps, "BSS-3c: P3 does not deliver C before A", given)()


SOURCE = "Birman, Schiper, Stephenson 1991, in the form of models/pseudocode.md"
CHECK_ARGS = ("bss-groups", "--reading", "BSS-3c", *SMALL_BOUND, "--dests", "unicast")
THEOREMS = (
    Theorem("C-B-1-BSS-groups", SOURCE, "BSS, overlapping groups: safety and liveness", rests_on=(INDUCTION,),
            conditions=safety_and_liveness, assumptions=ASSUMPTIONS, on_paper=("minimal", "fairness"), steps=LABELS,
            formula="causal order; a copy in transit whose predecessors at its destination are delivered passes d1"),
    Theorem("C-BSS-1", SOURCE, "V_g[x] counts the known messages of x in g", rests_on=(INDUCTION,),
            conditions=clocks_exact, assumptions=ASSUMPTIONS,
            formula="and T_g[x] those known before the send, and the message itself"),
    Theorem("C-B-1-BSS-3c", "models/pseudocode.md",
            "BSS, overlapping groups, with the reading BSS-3c preserves causal order", assumptions=ASSUMPTIONS,
            refutation=Refutation(refute_partial_merge, check=CHECK_ARGS, steps=5)),
)  # fmt: skip
