"""Proof that Kshemkalyani-Singhal (KS) may send only differences on FIFO channels (their Section 3.5).

In KS, a copy carries a set O_M of entries, each a message with the destinations that it must still reach. Here it
carries only the entries that changed since the last copy to the same process, and lists the removed ones (our reading
KS-8b of the paper). Example: the last copy from P1 to P2 stood for the entries of messages a and b, and the next stands
for those of b (unchanged) and c. It carries only the entry of c and the note "a is removed".

Z3 proves that the receiver reconstructs O_M exactly, because both ends of a channel remember the same last O_M. This
holds for any O_M and any number of processes, so all theorems about KS carry over.

The reading KS-8a, without the list of removed entries, is refuted: there an entry that is omitted because it has not
changed looks like one that is no longer needed.
"""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace

import z3
from z3 import And, BoolVal, Const, ForAll, Function, If, Implies, Not, Or

from ...framework.concrete_runs import Interpretation, Step, interpretation_of
from ...framework.conditions import Condition
from ...framework.counting import INDEX_AXIOMS, ChannelCounts, Int, Number, index
from ...framework.pasts import MESSAGE_AXIOMS, dest, sender
from ...framework.safety import send_or_deliver
from ...framework.small_models import WitnessedInduction
from ...framework.steps import ALL_STEPS, Action, Steps
from ...framework.symbols import Bool, M, Message, Process, Relation, arbitrary, d, e, j, m, p, symbol, x
from ...framework.theorem import Refutation, Theorem
from . import ks
from .ks_readings import rcv, run_of, snd
from .ks_safety import INDUCTION as KS_INDUCTION
from .ks_safety import NO_SELF

LABELS = ("changed", "new", "removed", "told", "heard", "FIFO")
"""The parts of the method: a copy carries the changed and new entries and names the removed ones, both ends update
their memory, and copies arrive in order."""

O = Function("O", Message, Process, Message, Bool)
OD = Function("OD", Message, Process, Message, Process, Bool)
"""O(x, e, m): O_M of the copy of x to e has an entry for m. OD(x, e, m, d): that entry lists d."""


@dataclass(frozen=True)
class Differences:
    """The state. Both ends of a channel remember its last O_M, so that a copy need carry only the difference."""

    channels: ChannelCounts  # ghost: count(a, d) is the number of messages from a to d, and nth(a, d, v) the v-th
    sent: Relation = symbol(Message, Bool)  # (m): m has been sent
    # (p, e, m): the last O_M that p sent to e has an entry for m
    told: Relation = symbol(Process, Process, Message, Bool)
    told_D: Relation = symbol(Process, Process, Message, Process, Bool)  # (p, e, m, d): that entry lists d
    last: Number = symbol(Process, Process, Int)  # (e, p): the number of copies from p that have arrived at e
    # (e, p, m): the O_M of the last of them has an entry for m
    heard: Relation = symbol(Process, Process, Message, Bool)
    heard_D: Relation = symbol(Process, Process, Message, Process, Bool)  # (e, p, m, d): that entry lists d
    new: Relation = symbol(Message, Process, Message, Bool)  # (x, e, m): the copy of x to e carries the entry of m
    removed: Relation = symbol(Message, Process, Message, Bool)  # (x, e, m): it says that this entry is removed


def initial(s: Differences) -> z3.BoolRef:
    """Return the initial condition: no event has happened, and all variables are zero or empty."""
    nothing = ForAll([p, e, m], Not(Or(s.told(p, e, m), s.heard(p, e, m))))
    counts = And(s.channels.initially(), ForAll([p, e], s.last(p, e) == 0))
    return And(ForAll([m], Not(s.sent(m))), nothing, counts)


def same_dests(D: Relation, E: Relation) -> z3.BoolRef:
    """Return the formula: two sets of destinations are equal."""
    member = Const("sd_", Process)  # named apart from the variables of the formulas around this one
    return ForAll([member], D(member) == E(member))


def send(s: Differences, i: z3.ExprRef, M: z3.ExprRef, steps: Steps = ALL_STEPS) -> Action:
    """Return the action in which i sends M, with the changed and removed entries for each destination."""

    def new(e: z3.ExprRef, m: z3.ExprRef) -> z3.BoolRef:
        unchanged = same_dests(lambda d: s.told_D(i, e, m, d), lambda d: OD(M, e, m, d))
        redundant = And(s.told(i, e, m), steps("changed", unchanged, BoolVal(True)))
        return And(O(M, e, m), Not(redundant), steps("new", BoolVal(True), BoolVal(False)))

    def removed(e: z3.ExprRef, m: z3.ExprRef) -> z3.BoolRef:
        return steps("removed", And(s.told(i, e, m), Not(O(M, e, m))), BoolVal(False))

    on_channel = lambda p, e: And(p == i, dest(M, e))  # noqa: E731
    told = lambda p, e, m: If(on_channel(p, e), O(M, e, m), s.told(p, e, m))  # noqa: E731
    told_D = lambda p, e, m, d: If(on_channel(p, e), OD(M, e, m, d), s.told_D(p, e, m, d))  # noqa: E731
    after = replace(
        s,
        sent=lambda m: Or(m == M, s.sent(m)),
        channels=s.channels.after_send(i, M),
        told=steps("told", told, s.told),
        told_D=steps("told", told_D, s.told_D),
        new=lambda x, e, m: If(x == M, new(e, m), s.new(x, e, m)),
        removed=lambda x, e, m: If(x == M, removed(e, m), s.removed(x, e, m)),
    )
    guard = And(Not(s.sent(M)), sender(M) == i, s.channels.takes(i, M))
    return Action("send", guard, after)


def rebuilt(s: Differences, j: z3.ExprRef, M: z3.ExprRef, m: z3.ExprRef) -> z3.BoolRef:
    """Return the formula: the O_M that j reconstructs from the copy of M has an entry for m."""
    return Or(s.new(M, j, m), And(s.heard(j, sender(M), m), Not(s.removed(M, j, m))))


def rebuilt_D(s: Differences, j: z3.ExprRef, M: z3.ExprRef, m: z3.ExprRef, d: z3.ExprRef) -> z3.BoolRef:
    """Return the formula: the reconstructed entry of m lists d."""
    return If(s.new(M, j, m), OD(M, j, m, d), s.heard_D(j, sender(M), m, d))


def arrive(s: Differences, j: z3.ExprRef, M: z3.ExprRef, steps: Steps = ALL_STEPS) -> Action:
    """Return the action in which the copy of M arrives at j, in FIFO order."""
    on_channel = lambda e, p: And(e == j, p == sender(M))  # noqa: E731
    heard = lambda e, p, m: If(on_channel(e, p), rebuilt(s, j, M, m), s.heard(e, p, m))  # noqa: E731
    heard_D = lambda e, p, m, d: If(on_channel(e, p), rebuilt_D(s, j, M, m, d), s.heard_D(e, p, m, d))  # noqa: E731
    after = replace(
        s,
        last=lambda e, p: If(on_channel(e, p), index(M, j), s.last(e, p)),
        heard=steps("heard", heard, s.heard),
        heard_D=steps("heard", heard_D, s.heard_D),
    )
    in_sequence = index(M, j) == s.last(j, sender(M)) + 1
    fifo = steps("FIFO", in_sequence, index(M, j) > s.last(j, sender(M)))
    return Action("arrival", And(s.sent(M), dest(M, j), fifo), after)


def equals_O_M(number: z3.ArithRef, entry: Relation, D: Relation, x: z3.ExprRef, e: z3.ExprRef) -> z3.BoolRef:
    """Return the formula: `entry` and `D` equal O_M of the copy of x to e, which has index `number` in its channel. If
    `number` is 0, there are no entries."""
    same_entry = And(entry(m) == O(x, e, m), Implies(O(x, e, m), D(m, d) == OD(x, e, m, d)))
    return ForAll([m, d], If(number == 0, Not(entry(m)), same_entry))


def facts(s: Differences) -> list[tuple[str, z3.BoolRef]]:
    """Return the invariant: `told` and `heard` are O_M of the last copy sent and of the last one arrived."""
    last_sent, last_arrived = s.channels.nth(p, e, s.channels.count(p, e)), s.channels.nth(p, e, s.last(e, p))
    first, previous = index(x, e) == 1, s.channels.nth(sender(x), e, index(x, e) - 1)
    # Whether m has an entry on the previous copy of the channel, and on the copy of x.
    had, has = And(Not(first), O(previous, e, m)), O(x, e, m)
    unchanged = And(had, same_dests(lambda d: OD(previous, e, m, d), lambda d: OD(x, e, m, d)))
    return [
        *s.channels.facts(s.sent),
        ("what has arrived was sent",
         ForAll([p, e], And(s.channels.count(p, e) >= 0, s.last(e, p) >= 0, s.last(e, p) <= s.channels.count(p, e)))),
        ("what is told is the O_M of the last copy",
         ForAll([p, e], equals_O_M(s.channels.count(p, e), lambda m: s.told(p, e, m),
                                   lambda m, d: s.told_D(p, e, m, d), last_sent, e))),
        ("what is heard is the O_M of the last copy that has arrived",
         ForAll([p, e], equals_O_M(s.last(e, p), lambda m: s.heard(e, p, m),
                                   lambda m, d: s.heard_D(e, p, m, d), last_arrived, e))),
        ("a copy carries what has changed",
         ForAll([x, e, m], Implies(And(s.sent(x), dest(x, e)), s.new(x, e, m) == And(has, Not(unchanged))))),
        ("a copy says what is gone",
         ForAll([x, e, m], Implies(And(s.sent(x), dest(x, e)), s.removed(x, e, m) == And(had, Not(has))))),
    ]  # fmt: skip


S = arbitrary(Differences)
INDUCTION = WitnessedInduction(
    "differences", S, (*MESSAGE_AXIOMS, *INDEX_AXIOMS), initial, facts, send_or_deliver(send, arrive)
)
HYPOTHESES = INDUCTION.hypotheses


def reconstruction_exact(steps: Steps) -> Iterable[Condition]:
    """Yield the conditions that the receiver reconstructs exactly the copy's O_M."""
    arrives = (*HYPOTHESES, arrive(S, j, M, steps).guard)
    yield Condition("KS-8b: the entries are those of O_M", arrives, rebuilt(S, j, M, m) == O(M, j, m))
    has_entry = (*arrives, O(M, j, m))
    yield Condition("KS-8b: so are their D-fields", has_entry, rebuilt_D(S, j, M, m, d) == OD(M, j, m, d))


def send_differences(domain: Interpretation, j: int, M: str, e: int, last: str) -> Step[ks.KS]:
    """Return the step in which j sends M, omitting for e the entries that its message `last` carried."""
    message, previous, to = domain.message(M), domain.message(last), domain.process(e)

    def step(s: ks.KS) -> Action:
        action = ks.snd(s, domain.process(j), message)
        after = action.after

        def repeated(m: z3.ExprRef) -> z3.BoolRef:
            return And(s.O(previous, to, m), ForAll([d], s.OD(previous, to, m, d) == after.OD(message, to, m, d)))

        def O(x: z3.ExprRef, e: z3.ExprRef, m: z3.ExprRef) -> z3.BoolRef:
            return And(after.O(x, e, m), Not(And(x == message, e == to, repeated(m))))

        return replace(action, after=replace(after, O=O))

    return step


def refute_omission() -> Sequence[Condition]:
    """Refute causal order. Process 2 sends a to 1, then b and c to 3. Only b says that a must reach 1, so after c,
    process 3 drops that fact, and its message f to 1 overtakes a."""
    domain = interpretation_of(a=(2, {1}), b=(2, {3}), c=(2, {3}), f=(3, {1}))
    sends = [snd(domain, 2, "a"), snd(domain, 2, "b"), send_differences(domain, 2, "c", e=3, last="b")]
    run = run_of(domain, [*sends, rcv(domain, 3, "b"), rcv(domain, 3, "c"), snd(domain, 3, "f"), rcv(domain, 1, "f")])
    return [run.condition("KS-8a: causal order", run.state.pasts.causal_order())]


CHECK_ARGS = (
    "ks-differences", "--reading", "KS-8a", "--channel", "fifo", "--processes", "3", "--sends", "4",
    "--dests", "unicast", "--property", "CausalOrder",
)  # fmt: skip
THEOREMS = (
    Theorem("C-KS-V4", "Kshemkalyani, Singhal 1998, Section 3.5",
            "non-duplicate transmission is compatible with the algorithm under FIFO",
            rests_on=(INDUCTION, KS_INDUCTION), conditions=reconstruction_exact, steps=LABELS,
            assumptions=("no copy is lost or duplicated; channels are FIFO", NO_SELF),
            formula="what has not changed since the last copy to the same process is left out, what is gone is said "
                    "(KS-8b): the receiver has O_M; LOG is that of KS, nothing of it is left out"),
    Theorem("KS-8a", "Kshemkalyani, Singhal 1998, Section 3.5, in one reading",
            "entries that were sent to the same process before may be left out, and nothing said of those that are "
            "gone", refutation=Refutation(refute_omission, check=CHECK_ARGS, steps=7),
            repaired="with what is gone said as well: C-KS-V4"),
)  # fmt: skip
