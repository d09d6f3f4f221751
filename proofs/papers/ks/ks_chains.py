"""Theorem 8 and Corollary 2 of Kshemkalyani-Singhal (KS): messages and logs need a quadratic number of bits.

The proof is a counting argument about one family of runs, with two fixed processes x and y (`X` and `Y` in formulas):

1. Each participant p sends one message, `first(p)`, to x and to any other processes d. Only x delivers them.
2. Process x sends the message `link` to y, which delivers it.
3. Process y sends to some d. That message must not overtake any first(p) that goes to d.

So y must know each fact "first(p) must still reach d": Theorem 2 (`ks_constraints`) shows that omitting one allows a
violation of causal order (CO). Any set of the (n-2)(n-3) pairs (p, d) can occur, and y learns the set from `link`
alone, so `link` needs a bit per pair. With n = 4 and the other processes p and q, that is two bits: whether first(p)
goes to q, and whether first(q) goes to p.

The protocol transmits only copies of these messages, and a copy names only these. That hypothesis is needed. With the
extra messages of Sanchez and Alvarez (`sa.sa_size`), x sends each d its facts directly, and `link` names one extra
message for each d.

A *chain of k* is k messages, each sent after the delivery of the previous one; steps 1 to 3 are a chain of three.

Notation:

- p, d, e, i and q are processes; m, n and M are messages. In bounds, n is the number of processes.
- The protocol is arbitrary. carries(M, e, m): the copy of M to e tells e to wait for m. carries_required(M): it does so
  for every fact about e that was required before the send.
- Only `facts_not_recovered` is about KS itself.
"""

from collections.abc import Iterable, Sequence

import z3
from z3 import And, Const, Consts, ForAll, Function, Implies, Int, Not, Or

from ...framework.conditions import Condition
from ...framework.pasts import (
    MESSAGE_AXIOMS,
    before,
    covered_before,
    delivered_before,
    dest,
    hb,
    sender,
    undelivered,
)
from ...framework.safety import RELIABLE, with_pasts
from ...framework.small_models import SmallInduction, size_limit
from ...framework.steps import ALL_STEPS, Action, Steps
from ...framework.symbols import Bool, Message, Process, arbitrary, d, e, i, m, n, p, q
from ...framework.theorem import Paper, Theorem, Witness, formulas_of
from . import ks
from .ks_constraints import Protocol, carries, carries_required, ready, theorem_2
from .ks_short_chains import up_to

X, Y = Consts("X Y", Process)
"""X collects the first messages and then sends `link` to Y."""
link = Const("link", Message)  # the message of step 2
first = Function("first", Process, Message)  # first(p): the message that p sends in step 1
takes_part = Function("takes_part", Process, Bool)  # takes_part(p): p is a participant

S = arbitrary(Protocol)


def is_first(m: z3.ExprRef) -> z3.BoolRef:
    """Return the formula: m is the first message of a participant."""
    return And(m == first(sender(m)), takes_part(sender(m)))


SENDER_AXIOMS = (
    ("x is not y", X != Y),
    ("first messages have their senders", ForAll([p], Implies(takes_part(p), sender(first(p)) == p))),
    ("link is a message of x", sender(link) == X),
    ("it is not its first", Implies(takes_part(X), link != first(X))),
)  # fmt: skip
DESTINATION_AXIOMS = (
    ("no first message goes to its sender", ForAll([p], Implies(takes_part(p), Not(dest(first(p), p))))),
    ("those of others go to x", ForAll([p], Implies(And(takes_part(p), p != X), dest(first(p), X)))),
    ("link goes to y alone", ForAll([d], dest(link, d) == (d == Y))),
)  # fmt: skip


def collected(s: Protocol) -> z3.BoolRef:
    """Return the formula: x has delivered all first messages except its own."""
    return ForAll([q], Implies(And(takes_part(q), q != X), s.pasts.delivered(X, first(q), X)))


def all_sent(s: Protocol) -> z3.BoolRef:
    """Return the formula: all first messages are sent."""
    return ForAll([q], Implies(takes_part(q), s.pasts.sent(first(q))))


def none_to_y() -> z3.BoolRef:
    """Return the formula: no first message goes to y, so y waits for nothing."""
    return ForAll([q], Implies(takes_part(q), Not(dest(first(q), Y))))


def actions(s: Protocol, steps: Steps = ALL_STEPS) -> Sequence[Action]:
    """Return the actions of these runs, for an arbitrary process i."""
    message = first(i)
    may_send_first = And(takes_part(i), s.pasts.may_send(i, message))
    may_collect = And(takes_part(i), all_sent(s), Not(s.pasts.sent(link)), undelivered(s.pasts, X, message))
    may_send_link = And(all_sent(s), collected(s), s.pasts.may_send(X, link))
    may_deliver_link = And(none_to_y(), undelivered(s.pasts, Y, link))
    return (
        Action("a first send", may_send_first, Protocol(s.pasts.after_send(i, message))),
        Action("a delivery at x", may_collect, Protocol(s.pasts.after_delivery(X, message))),
        Action("the send of link", may_send_link, Protocol(s.pasts.after_send(X, link))),
        Action("the delivery of link", may_deliver_link, Protocol(s.pasts.after_delivery(Y, link))),
    )


def script_facts(s: Protocol) -> list[tuple[str, z3.BoolRef]]:
    """Return the invariant conjuncts that describe each process's knowledge during steps 1 and 2 (the script)."""
    sent, past, delivered, covered = s.pasts.sent, s.pasts.past, s.pasts.delivered, s.pasts.covered
    return [
        ("the script's messages are sent", ForAll([m], Implies(sent(m), Or(is_first(m), m == link)))),
        ("x delivers first messages, y the link",
         ForAll([m, d], Implies(delivered(d, m, d), Or(And(d == X, is_first(m)), And(d == Y, m == link))))),
        ("all first messages are sent before the first delivery",
         ForAll([m, d], Implies(delivered(d, m, d), all_sent(s)))),
        ("link is sent when all is collected", Implies(sent(link), And(all_sent(s), collected(s)))),
        ("others know what they sent", ForAll([p, m], Implies(And(past(p, m), p != X, p != Y), sender(m) == p))),
        ("x knows what it sent and delivered",
         ForAll([m], Implies(past(X, m), Or(sender(m) == X, delivered(X, m, X))))),
        ("y knows what it sent, until the link tells it of all",
         ForAll([m], Implies(past(Y, m), Or(sender(m) == Y, delivered(Y, link, Y))))),
        ("y delivers the link when nothing else goes to it", Implies(delivered(Y, link, Y), none_to_y())),
        ("and which of them x has",
         ForAll([m], Implies(And(delivered(Y, link, Y), is_first(m), sender(m) != X), delivered(Y, m, X)))),
        ("first messages are sent with nothing known",
         ForAll([m, n, d], Implies(And(is_first(m), sent(m)),
                                   Not(Or(hb(n, m), delivered_before(m, n, d), covered_before(m, n, d)))))),
        ("only the link covers", ForAll([p, m, d], Implies(covered(p, m, d), And(d == Y, sent(link), past(p, link))))),
        ("nothing is covered before the link",
         ForAll([m, d], Implies(sent(link), Not(covered_before(link, m, d))))),
        ("before the link all first messages are known, and delivered at x",
         ForAll([m], Implies(sent(link), hb(m, link) == is_first(m)))),
        ("and nowhere else",
         ForAll([m, d], Implies(sent(link), delivered_before(link, m, d)
                                == And(is_first(m), sender(m) != X, d == X)))),
    ]  # fmt: skip


INDUCTION = SmallInduction(
    "chains of three",
    S,
    (*MESSAGE_AXIOMS, *SENDER_AXIOMS, *DESTINATION_AXIOMS),
    lambda s: s.pasts.initially(),
    with_pasts(script_facts),
    actions,
    witness_size=4,
)
HYPOTHESES = INDUCTION.hypotheses


M, g = Consts("M g", Message)
"""M is the message that y sends after the link; g is any message."""
AFTER_LINK = (*HYPOTHESES, S.pasts.delivered(Y, link, Y))
"""Hypotheses: the invariant holds, and y has delivered the link."""


def is_truthful(x: z3.ExprRef) -> z3.BoolRef:
    """Return the formula: each copy of the message `x` lists only earlier messages to its own destination."""
    return ForAll([e, m], Implies(carries(x, e, m), And(hb(m, x), dest(m, e))))


def are_distinct(p: z3.ExprRef, d: z3.ExprRef) -> z3.BoolRef:
    """Return the formula: the sender p, the destination d, x and y are all different."""
    return And(p != X, p != Y, d != X, d != Y, p != d)


fact = Function("fact", Process, Process, Bool)  # fact(p, d): the free choice whether first(p) goes to d
goes = And(m == first(sender(m)), Or(And(d == X, sender(m) != X), And(are_distinct(sender(m), d), fact(sender(m), d))))
"""The formula that the message m is a first message that goes to d: d is the collector x, or `fact` selects it."""
ANY_FACTS = (
    ForAll([p], takes_part(p) == And(p != X, p != Y)),
    ForAll([m, d], dest(m, d) == Or(goes, And(m == link, d == Y))),
    *formulas_of(SENDER_AXIOMS),
)
"""Hypotheses: all except x and y participate, and first(p) goes to d if the arbitrary fact(p, d) holds."""


def runs_exist(steps: Steps) -> Iterable[Condition]:
    """Yield the conditions that every set of facts has a run, which any protocol whose copies satisfy `is_truthful` can
    take."""
    for name, formula in (*DESTINATION_AXIOMS, ("nothing goes to y", none_to_y())):
        yield Condition(f"T8: whatever facts are chosen, {name}", ANY_FACTS, formula)
    as_chosen = ForAll([p, d], Implies(are_distinct(p, d), dest(first(p), d) == fact(p, d)))
    yield Condition("T8: whatever facts are chosen, they hold", ANY_FACTS, as_chosen)
    _, delivery_at_x, _, delivery_at_y = INDUCTION.actions(S, steps)
    for action, receiver, message in ((delivery_at_x, X, first(i)), (delivery_at_y, Y, link)):
        given = (*HYPOTHESES, action.guard, is_truthful(message))
        yield Condition(f"T8: {action.name} is possible", given, ready(S, receiver, message))


def copy_names_facts(steps: Steps) -> Iterable[Condition]:
    """Yield the conditions that y's copy to d must list exactly the first messages to d (by Theorem 2)."""
    pending = And(is_first(m), dest(m, d), d != X)
    yield Condition("T8: what y must know", AFTER_LINK, ForAll([m, d], S.pasts.required(Y, m, d) == pending))
    given = (*AFTER_LINK, S.pasts.may_send(Y, M), dest(M, d), d != X, d != Y, carries_required(M), is_truthful(M))
    names_exactly = ForAll([m], carries(M, d, m) == And(is_first(m), dest(m, d)))
    yield Condition("T8: what the copy to d names", given, names_exactly)
    premise = And(S.pasts.required(Y, m, d), Not(S.pasts.delivered(d, m, d)), S.pasts.causal_order())
    yield Condition("T8: Theorem 2 applies", (*AFTER_LINK, is_first(m), dest(m, d), d != X, d != Y), premise)
    # Only a chain of three orders m before y's message: y did not send m, and has delivered nothing from its sender.
    third_party = (*AFTER_LINK, is_first(m), sender(m) != X, sender(m) != Y)
    yield Condition("T8: no chain of one", (*third_party, sender(M) == Y), Not(before(m, M)))
    yield Condition("T8: no chain of two", (*third_party, S.pasts.delivered(Y, g, Y)), Not(up_to(m, g)))


# The counting argument. It compares whole runs of the family, and so needs no states or steps.
Run, Memory = z3.DeclareSort("Run"), z3.DeclareSort("Memory")
r, r1, r2 = Consts("r r1 r2", Run)
"""Arbitrary runs of the family. The sort Memory stands for any control information, stored or sent."""
facts_of = Function("facts_of", Run, Process, Process, Bool)
"""facts_of(r, p, d): in run r, first(p) goes to d."""
names = Function("names", Memory, Process, Process, Bool)
"""names(k, d, p): with the memory k, y tells d to wait for first(p)."""
control_on_link, memory_of_y, memory_of_x = (Function(name, Run, Memory) for name in ("link_of", "log_of", "log_of_x"))
"""Functions of a run. The memory of y is that after the link, and the memory of x that before it."""
told_by, learnt = Function("told_by", Memory, Memory), Function("learnt", Memory, Memory)
"""told_by(k): what x puts on the link if its memory is k. learnt(c): y's memory after getting c."""
DETERMINED = (
    ForAll([r, p, d], Implies(are_distinct(p, d), names(memory_of_y(r), d, p) == facts_of(r, p, d))),
    ForAll([r], And(memory_of_y(r) == learnt(control_on_link(r)), control_on_link(r) == told_by(memory_of_x(r)))),
)  # fmt: skip
"""Hypotheses: the protocol is deterministic, and in every run y's copy is as in `copy_names_facts`."""
DIFFER = (are_distinct(p, d), facts_of(r1, p, d), Not(facts_of(r2, p, d)))
"""Hypotheses: first(p) goes to d in run r1, but not in run r2."""


def distinguishes(name: str, by: Sequence[tuple[str, z3.FuncDeclRef]]) -> Iterable[Condition]:
    """Yield the conditions that runs with different facts differ in each of the functions in `by`."""
    for what, of in by:
        yield Condition(f"{name}: different facts, different {what}", (*DETERMINED, *DIFFER), of(r1) != of(r2))


def facts_not_recovered(steps: Steps) -> Iterable[Condition]:
    """Yield the conditions that, in KS, a fact missing from the link is on neither y's LOG nor its next copies."""
    s, j, M = arbitrary(ks.KS), Const("j", Process), Const("x", Message)
    not_stored = (m != M, Not(s.stores(j, m, d)))
    received, sent = ks.rcv(s, j, M, steps).after, ks.snd(s, j, M, steps).after
    absent = (*not_stored, Not(s.carries(M, j, m, d)))
    yield Condition("T8: KS, a fact not on a copy is not learnt", absent, Not(received.stores(j, m, d)))
    yield Condition("T8: KS, a fact not in LOG is not sent", not_stored, Not(sent.carries(M, e, m, d)))


def theorem_8(steps: Steps) -> Iterable[Condition]:
    """Yield Theorem 8: each set of facts needs different contents of the link, even on FIFO channels.

    Every set of facts arises in some run, and y's later copies must list exactly that set. Process y learns it from the
    link alone, so the map from sets to link contents is injective. There are (n-2)(n-3) independent facts.
    """
    yield from runs_exist(steps)
    yield from theorem_2(steps)
    yield from copy_names_facts(steps)
    yield from distinguishes("T8", (("links", control_on_link),))
    count = Int("count")
    pairs = (count - 2) * (count - 3)
    yield Condition("T8: the pairs are at least n^2/2 from n = 9 on", (count >= 9,), 2 * pairs >= count * count)
    yield from facts_not_recovered(steps)


def corollary_2(steps: Steps) -> Iterable[Condition]:
    """Yield Corollary 2: the same bound holds for the logs of x and y."""
    yield from theorem_8(steps)
    yield from distinguishes("C2", (("logs of y", memory_of_y), ("logs of x", memory_of_x)))


def chain_witnesses() -> Iterable[Witness]:
    """Yield the non-vacuity checks: a chain can end, and two runs can have different facts."""
    chain = (is_first(m), are_distinct(sender(m), d), dest(m, d), S.pasts.may_send(Y, M), dest(M, d))
    (four_processes, _), (_, three_messages) = size_limit(4), size_limit(3)
    small = (four_processes, three_messages)
    yield "T8: y is told of a fact", (*AFTER_LINK, *chain, carries_required(M), is_truthful(M), *small)
    one_but_not_another = (are_distinct(p, d), fact(p, d), are_distinct(p, e), d != e, Not(fact(p, e)))
    yield "T8: facts may be chosen", (*ANY_FACTS, *one_but_not_another)
    yield "T8: facts differ", (*DETERMINED, *DIFFER)


NAMING = "a copy names the messages that its destination waits for, and what it names is true"
NO_EXTRA_MESSAGES = "the protocol sends no messages of its own"
DETERMINISTIC = "what a process sends is determined by what it has sent and received"
SOURCE = "Kshemkalyani, Singhal 1998"
NO_SELF = "no process sends to itself"
theorem = Paper(SOURCE, (INDUCTION,), (RELIABLE, NO_SELF, NO_EXTRA_MESSAGES, NAMING, DETERMINISTIC)).claim
THEOREMS: tuple[Theorem, ...] = (
    theorem(
        "C-KS-T8",
        "Theorem 8",
        "CO over chains longer than two needs Omega(n^2) control information in messages",
        theorem_8,
        witness=chain_witnesses,
        on_paper=("minimal", "cut", "script", "subsets"),
        formula="at least (n-2)(n-3) bits: on one message, from x to y, any subset of the facts of as many pairs may be"
        " required, and y must name exactly those at the end of a chain of three. Nothing is said of protocols"
        " that tell a destination in another way, such as by numbers, what it has to wait for",
    ),
    theorem(
        "C-KS-C2",
        "Corollary 2",
        "Omega(n^2) in messages and logs for arbitrary chains",
        corollary_2,
        witness=chain_witnesses,
        on_paper=("minimal", "cut", "script", "subsets"),
        formula="at least (n-2)(n-3) bits, in the message and in what x and y store; as for C-KS-T8",
    ),
)
