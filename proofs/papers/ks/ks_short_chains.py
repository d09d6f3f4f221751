"""Lemma 8 of Kshemkalyani and Singhal (Section 7.1): 2n message ids per packet suffice for short causal chains.

Example of a chain of two: P1 sends a to P2 and P3; P2 delivers a and sends b to P3, where b must wait for a. Each copy
carries two lists. List (1) has the sender's latest message to each process: on a, it tells P2 that a also goes to P3.
List (2) has each process's latest known message to the receiver: on b, it makes P3 wait for a. Nobody passes list (1)
on, so a chain of three can be overtaken.

Z3 proves, for any number of processes, that deliveries respect chains of one and of two messages. The idea is the
inductive invariant: list (2) names, for each sender, the latest message to the receiver that such a chain tells of.
`Reading` has the points that the paper leaves open; short runs refute two of the choices, and the lemma for chains of
three.
"""

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, replace
from pathlib import Path

import z3
from z3 import And, BoolVal, Exists, ForAll, Function, If, Implies, Not, Or

from ...framework.concrete_runs import Interpretation, Run, Step, interpretation_of, start_run
from ...framework.conditions import Condition
from ...framework.counting import a
from ...framework.pasts import MESSAGE_AXIOMS, before, dest, sender
from ...framework.safety import RELIABLE
from ...framework.small_models import SmallInduction
from ...framework.steps import ALL_STEPS, Action, Steps
from ...framework.symbols import M1, Bool, M, Message, Process, Relation, Table, arbitrary, d, e, i, j, m, p, symbol, x
from ...framework.theorem import Refutation, Theorem

LABELS = ("s1", "s2", "s3", "d1", "d3", "d4")
"""The steps of models/pseudocode.md: s1 records the send, s2 and s3 attach lists (1) and (2), d1 is the delivery test,
d3 records the delivery, and d4 stores list (1)."""

g = z3.Const("g", Message)  # a message that links a chain

known_before = Function("known_before", Message, Message, Bool)
"""known_before(x, m): a chain of at most two messages leads from Send(m) to the deliveries of x."""
had_delivered = Function("had", Message, Message, Bool)
"""had_delivered(x, g): the sender of x had delivered g when it sent x."""


@dataclass(frozen=True)
class Reading:
    """One interpretation of the lemma's proof. The ids are those of models/papers/."""

    counts_itself: bool = True  # list (1) includes the message that carries it (KS-23send)
    names_own: bool = True  # list (2) includes the sender's messages (KS-23own)
    records_column: bool = False  # the receiver also stores list (2) (KS-23)


DEFAULT = Reading()


@dataclass(frozen=True)
class Chains:
    """The state. Each process stores the matrix `latest`; list (1) is a row of it, and list (2) a column.

    An entry is modelled as the message that it numbers, and its `has_` relation says that it is not 0.
    """

    sent: Relation = symbol(Message, Bool)  # (m): m has been sent
    delivered: Relation = symbol(Process, Message, Bool, name="got")  # (p, m): m is delivered at p
    # (p, m): p has sent m, or delivered m or a later message of m's sender
    known: Relation = symbol(Process, Message, Bool)
    # (p, a, d): the latest message from a to d that p knows of
    latest: Table = symbol(Process, Process, Process, Message)
    has_latest: Relation = symbol(Process, Process, Process, Bool)
    SR: Table = symbol(Process, Process, Message)  # (p, a): the last message of a delivered at p
    has_SR: Relation = symbol(Process, Process, Bool)
    row: Table = symbol(Message, Process, Message)  # (x, d): the entry for d in list (1) of message x
    has_row: Relation = symbol(Message, Process, Bool)
    # (x, e, a): the entry for a in list (2) of the copy of x to e
    column: Table = symbol(Message, Process, Process, Message)
    has_column: Relation = symbol(Message, Process, Process, Bool)


def initial(s: Chains) -> z3.BoolRef:
    """Return the initial condition: no event has happened, and all variables are zero or empty."""
    return And(
        ForAll([m], Not(s.sent(m))),
        ForAll([p, m], Not(Or(s.delivered(p, m), s.known(p, m)))),
        ForAll([p, a, d], Not(s.has_latest(p, a, d))),
        ForAll([p, a], Not(s.has_SR(p, a))),
    )


def up_to(m: z3.ExprRef, n: z3.ExprRef) -> z3.BoolRef:
    """Return the formula: m is n or an earlier message of the same sender."""
    return Or(m == n, before(m, n))


def send(s: Chains, i: z3.ExprRef, M: z3.ExprRef, steps: Steps = ALL_STEPS, reading: Reading = DEFAULT) -> Action:
    """Return the action in which i sends M with the lists (1) and (2)."""

    def latest(d: z3.ExprRef) -> z3.ExprRef:
        return steps("s1", If(dest(M, d), M, s.latest(i, i, d)), s.latest(i, i, d))

    def has_latest(d: z3.ExprRef) -> z3.BoolRef:
        return steps("s1", Or(dest(M, d), s.has_latest(i, i, d)), s.has_latest(i, i, d))

    def row(d: z3.ExprRef) -> z3.ExprRef:
        return latest(d) if reading.counts_itself else s.latest(i, i, d)

    def has_row(d: z3.ExprRef) -> z3.BoolRef:
        listed = has_latest(d) if reading.counts_itself else s.has_latest(i, i, d)
        return steps("s2", listed, BoolVal(False))

    def has_column(e: z3.ExprRef, a: z3.ExprRef) -> z3.BoolRef:
        listed = s.has_latest(i, a, e) if reading.names_own else And(a != i, s.has_latest(i, a, e))
        return steps("s3", listed, BoolVal(False))

    after = replace(
        s,
        sent=lambda m: Or(m == M, s.sent(m)),
        known=lambda p, m: Or(s.known(p, m), And(p == i, m == M)),
        latest=lambda p, a, d: If(And(p == i, a == i), latest(d), s.latest(p, a, d)),
        has_latest=lambda p, a, d: If(And(p == i, a == i), has_latest(d), s.has_latest(p, a, d)),
        row=lambda x, d: If(x == M, row(d), s.row(x, d)),
        has_row=lambda x, d: If(x == M, has_row(d), s.has_row(x, d)),
        column=lambda x, e, a: If(x == M, s.latest(i, a, e), s.column(x, e, a)),
        has_column=lambda x, e, a: If(x == M, has_column(e, a), s.has_column(x, e, a)),
    )
    guard = And(
        Not(s.sent(M)),
        sender(M) == i,
        ForAll([m], Implies(sender(m) == i, s.sent(m) == before(m, M))),
        # These symbols never change, so the send picks a message M for which they record what i knows now.
        ForAll([m], known_before(M, m) == s.known(i, m)),
        ForAll([m], had_delivered(M, m) == s.delivered(i, m)),
    )
    return Action("send", guard, after)


def ready(s: Chains, j: z3.ExprRef, M: z3.ExprRef) -> z3.BoolRef:
    """Return d1: from each sender, j has delivered a message at least as new as the one in list (2)."""
    awaited = s.column(M, j, a)
    return ForAll([a], Implies(s.has_column(M, j, a), And(s.has_SR(j, a), up_to(awaited, s.SR(j, a)))))


def in_transit(s: Chains, j: z3.ExprRef, M: z3.ExprRef) -> z3.BoolRef:
    """Return the formula: the copy of M to j is sent and not yet delivered."""
    return And(s.sent(M), dest(M, j), Not(s.delivered(j, M)))


def receive(s: Chains, j: z3.ExprRef, M: z3.ExprRef, steps: Steps = ALL_STEPS, reading: Reading = DEFAULT) -> Action:
    """Return the action in which j receives and delivers M."""
    i = sender(M)

    def latest(a: z3.ExprRef, d: z3.ExprRef) -> tuple[z3.ExprRef, z3.BoolRef]:
        """Return j's updated entry for messages from a to d, and whether it is not 0."""
        value, nonzero = s.latest(j, a, d), s.has_latest(j, a, d)
        # Step d4 replaces the sender's row of j's matrix by list (1). If j also stores list (2), it may already hold a
        # newer entry, so both lists are then merged by maximum.
        is_sender_row = And(a == i, i != j)
        newer = Not(And(nonzero, s.has_row(M, d), up_to(s.row(M, d), value)))
        overwrite = And(is_sender_row, newer, s.has_row(M, d)) if reading.records_column else is_sender_row
        value = steps("d4", If(overwrite, s.row(M, d), value), value)
        nonzero = steps("d4", If(overwrite, s.has_row(M, d), nonzero), nonzero)
        if reading.records_column:
            listed = And(d == j, s.has_column(M, j, a), Not(And(nonzero, up_to(s.column(M, j, a), value))))
            value, nonzero = If(listed, s.column(M, j, a), value), Or(listed, nonzero)
        return value, nonzero

    def latest_after(p: z3.ExprRef, a: z3.ExprRef, d: z3.ExprRef) -> z3.ExprRef:
        value, _ = latest(a, d)
        return If(p == j, value, s.latest(p, a, d))

    def has_latest_after(p: z3.ExprRef, a: z3.ExprRef, d: z3.ExprRef) -> z3.BoolRef:
        _, nonzero = latest(a, d)
        return If(p == j, nonzero, s.has_latest(p, a, d))

    # SR takes M unless it already holds a later message of the same sender.
    def advances_SR(a: z3.ExprRef) -> z3.BoolRef:
        return steps("d3", And(a == i, Not(And(s.has_SR(j, i), before(M, s.SR(j, i))))), BoolVal(False))

    after = replace(
        s,
        delivered=lambda p, m: Or(s.delivered(p, m), And(p == j, m == M)),
        known=lambda p, m: Or(s.known(p, m), And(p == j, up_to(m, M))),
        latest=latest_after,
        has_latest=has_latest_after,
        SR=lambda p, a: If(And(p == j, advances_SR(a)), M, s.SR(p, a)),
        has_SR=lambda p, a: Or(s.has_SR(p, a), And(p == j, advances_SR(a))),
    )
    return Action("receive", And(in_transit(s, j, M), steps("d1", ready(s, j, M), BoolVal(True))), after)


def respects_chains(s: Chains) -> z3.BoolRef:
    """Return the formula: deliveries respect chains of one and two messages."""
    return ForAll([p, m, x], Implies(And(s.delivered(p, x), known_before(x, m), dest(m, p)), s.delivered(p, m)))


def knowledge_facts(s: Chains) -> list[tuple[str, z3.BoolRef]]:
    """Return the invariant conjuncts that define `known`: the messages that a process has sent or delivered, and
    earlier ones of the same senders."""
    via_delivery = Exists([g], And(s.delivered(p, g), up_to(m, g)))
    via_earlier = Exists([g], And(had_delivered(x, g), up_to(m, g)))
    return [
        ("what is known is sent", ForAll([p, m], Implies(s.known(p, m), s.sent(m)))),
        ("what is delivered was sent to the process",
         ForAll([p, m], Implies(s.delivered(p, m), And(s.sent(m), dest(m, p))))),
        ("messages are sent in the order of their numbers",
         ForAll([m, x], Implies(And(s.sent(x), before(m, x)), s.sent(m)))),
        ("what was known before a send is sent",
         ForAll([m, x], Implies(And(s.sent(x), known_before(x, m)), s.sent(m)))),
        ("a message is not known before its own send", ForAll([x], Implies(s.sent(x), Not(known_before(x, x))))),
        ("known are own messages, and those up to a delivered one",
         ForAll([p, m], s.known(p, m) == Or(And(sender(m) == p, s.sent(m)), via_delivery))),
        ("known before a send are own messages, and those up to a delivered one",
         ForAll([x, m], Implies(s.sent(x), known_before(x, m) == Or(before(m, x), via_earlier)))),
    ]  # fmt: skip


def list_facts(s: Chains, exact: bool = True) -> list[tuple[str, z3.BoolRef]]:
    """Return the conjuncts that matrices and lists hold the latest known messages; if `exact`, only those."""
    latest, SR, row, column = s.latest(p, sender(m), d), s.SR(p, sender(m)), s.row(x, d), s.column(x, e, sender(m))
    stored, carried = s.latest(p, a, d), s.column(x, e, a)
    of_latest = s.known(p, stored) if exact else s.sent(stored)
    of_column = known_before(x, carried) if exact else s.sent(carried)
    return [
        ("latest has at least what is known",
         ForAll([p, m, d], Implies(And(s.known(p, m), dest(m, d)),
                                   And(s.has_latest(p, sender(m), d), up_to(m, latest))))),
        ("latest has messages of the sender to the destination",
         ForAll([p, a, d], Implies(s.has_latest(p, a, d), And(of_latest, sender(stored) == a, dest(stored, d))))),
        ("SR has the last that is delivered",
         ForAll([p, m], Implies(s.delivered(p, m), And(s.has_SR(p, sender(m)), up_to(m, SR))))),
        ("SR has what is delivered",
         ForAll([p, a], Implies(s.has_SR(p, a), And(s.delivered(p, s.SR(p, a)), sender(s.SR(p, a)) == a)))),
        ("(1) has the sender's messages up to this one",
         ForAll([x, m, d], Implies(And(s.sent(x), up_to(m, x), dest(m, d)), And(s.has_row(x, d), up_to(m, row))))),
        ("(1) has nothing else",
         ForAll([x, d], Implies(And(s.sent(x), s.has_row(x, d)), And(up_to(row, x), dest(row, d))))),
        ("(2) has at least what is known",
         ForAll([x, e, m], Implies(And(s.sent(x), known_before(x, m), dest(m, e)),
                                   And(s.has_column(x, e, sender(m)), up_to(m, column))))),
        ("(2) has messages of the sender to the receiver",
         ForAll([x, e, a], Implies(And(s.sent(x), s.has_column(x, e, a)),
                                   And(of_column, sender(carried) == a, dest(carried, e))))),
    ]  # fmt: skip


def invariant(s: Chains, exact: bool = True) -> list[tuple[str, z3.BoolRef]]:
    """Return the inductive invariant: knowledge, the stored and carried lists, and the delivery order."""
    return [*knowledge_facts(s), *list_facts(s, exact), ("deliveries respect chains of two", respects_chains(s))]


S = arbitrary(Chains)
link = z3.Const("link", Message)  # the first message of a chain of two
WITH_COLUMNS = Reading(records_column=True)


def delivery_lemmas(s: Chains) -> list[tuple[str, z3.BoolRef]]:
    """Return the lemmas that a copy passes the delivery condition only after its predecessors."""
    predecessor = And(known_before(M, m), dest(m, j))
    return [("what must come first is delivered", ForAll([m], Implies(predecessor, s.delivered(j, m))))]


def make_induction(name: str, reading: Reading) -> SmallInduction[Chains]:
    """Return the induction for a reading. A process that stores list (2) may learn more than short chains tell."""
    return SmallInduction(
        name,
        S,
        MESSAGE_AXIOMS,
        initial,
        lambda s: invariant(s, exact=not reading.records_column),
        lambda s, steps: (send(s, i, M, steps, reading), receive(s, j, M, steps, reading)),
        lemmas={"receive": delivery_lemmas},
    )


INDUCTION = make_induction("chains of two", DEFAULT)
COLUMNS = make_induction("chains of two, columns recorded", WITH_COLUMNS)


def order_conditions(induction: SmallInduction[Chains], name: str) -> Callable[[Steps], Iterable[Condition]]:
    """Return a function that yields the conditions that M1 is delivered before M if the sender of M had sent M1, or had
    delivered M1 or a later message of M1's sender."""

    def conditions(steps: Steps) -> Iterable[Condition]:
        hypotheses = (*induction.hypotheses, S.delivered(j, M), dest(M1, j))
        yield Condition(f"{name}: chains of one", (*hypotheses, before(M1, M)), S.delivered(j, M1))
        yield Condition(
            f"{name}: chains of two", (*hypotheses, had_delivered(M, link), up_to(M1, link)), S.delivered(j, M1)
        )

    return conditions


def lemma_8(steps: Steps) -> Iterable[Condition]:
    """Yield Lemma 8: deliveries respect short chains, and a copy waits for nothing else."""
    yield from order_conditions(INDUCTION, "L8")(steps)
    due = ForAll([m], Implies(And(known_before(M, m), dest(m, j)), S.delivered(j, m)))
    yield Condition("L8: what is due is ready", (*INDUCTION.hypotheses, in_transit(S, j, M), due),
                    ready(S, j, M))  # fmt: skip


def run_of(
    domain: Interpretation, reading: Reading, events: Sequence[tuple[Callable[..., Action], int, str]]
) -> Run[Chains]:
    """Return the run of these events, each given as (`send` or `receive`, process, message)."""

    def to_step(act: Callable[..., Action], process: int, message: str) -> Step[Chains]:
        return lambda s: act(s, domain.process(process), domain.message(message), ALL_STEPS, reading)

    return start_run(domain, S, initial).extend(to_step(*event) for event in events)


def refute_without_itself() -> Sequence[Condition]:
    """Refute the lemma if list (1) omits the message that carries it (KS-23senda). Process 1 sends a to processes 2 and
    3. Process 2 is not told of the copy to process 3, and its message b overtakes that copy."""
    domain = interpretation_of(a=(1, {2, 3}), b=(2, {3}))
    steps = [(send, 1, "a"), (receive, 2, "a"), (send, 2, "b"), (receive, 3, "b")]
    run = run_of(domain, Reading(counts_itself=False), steps)
    return [run.condition("KS-23senda: chains of two", respects_chains(run.state))]


def refute_without_own() -> Sequence[Condition]:
    """Refute the lemma if list (2) omits the sender's own messages (KS-23ownb). Process 1 sends a and then b to process
    2, which delivers b first."""
    domain = interpretation_of(a=(1, {2}), b=(1, {2}))
    run = run_of(domain, Reading(names_own=False), [(send, 1, "a"), (send, 1, "b"), (receive, 2, "b")])
    return [run.condition("KS-23ownb: chains of one", respects_chains(run.state))]


def refute_chain_of_three() -> Sequence[Condition]:
    """Refute the lemma for a chain of three, as in Theorem 8: message a goes from process 1 to processes 2 and 4, b
    from 2 to 3, and c from 3 to 4, where it overtakes a."""
    domain = interpretation_of(processes=4, a=(1, {2, 4}), b=(2, {3}), c=(3, {4}))
    steps = [(send, 1, "a"), (receive, 2, "a"), (send, 2, "b"), (receive, 3, "b"), (send, 3, "c")]
    run = run_of(domain, DEFAULT, [*steps, (receive, 4, "c")])
    return [run.condition("L8 for chains of three", run.state.delivered(domain.process(4), domain.message("a")))]


SCRIPT = Path(__file__).parents[2] / "scripts" / "chain_of_three.txt"
SOURCE = "Kshemkalyani, Singhal 1998, Section 7.1, Lemma 8"
CHECK_ARGS = ("chains-two", "--processes", "3", "--property", "C-KS-L8", "--reading")
THEOREMS: tuple[Theorem, ...] = (
    Theorem(
        "C-KS-L8",
        SOURCE,
        "CO over chains of length two is possible with O(n) identifiers (2n)",
        rests_on=(INDUCTION,),
        conditions=lemma_8,
        assumptions=(RELIABLE,),
        on_paper=("minimal", "fairness"),
        steps=LABELS,
        formula="if (1) counts the message that carries it and (2) names the sender's own latest message to j: two"
        " lists with an identifier for each process; a copy waits only for what comes before it on such a chain. What a"
        " process stores is a matrix",
    ),
    Theorem(
        "KS-23b",
        SOURCE,
        "j may record its own column as well, by maximum",
        rests_on=(COLUMNS,),
        conditions=order_conditions(COLUMNS, "KS-23b"),
        assumptions=(RELIABLE,),
        steps=LABELS,
        formula="the order of deliveries; copies may wait for messages that longer chains tell of",
    ),
    Theorem(
        "KS-23senda",
        SOURCE,
        "(1) may leave out the message that carries it",
        refutation=Refutation(refute_without_itself, check=(*CHECK_ARGS, "KS-23senda", "--sends", "2"), steps=4),
        repaired="it counts (KS-23sendb): C-KS-L8",
    ),
    Theorem(
        "KS-23ownb",
        SOURCE,
        "(2) may leave out the sender's own latest message to j",
        refutation=Refutation(
            refute_without_own, check=(*CHECK_ARGS, "KS-23ownb", "--sends", "2", "--dests", "unicast"), steps=3
        ),
        repaired="it is named (KS-23owna): C-KS-L8",
    ),
    Theorem(
        "KS-23three",
        SOURCE,
        "the same identifiers order chains of three messages",
        refutation=Refutation(
            refute_chain_of_three, check=("chains-two", "--scenario", str(SCRIPT), "--property", "CausalOrder"), steps=6
        ),
        repaired="chains of at most two: C-KS-L8",
    ),
)
