"""The size bounds of Kshemkalyani and Singhal (KS), Section 6.2: two are proved, and the third is refuted and repaired.

A KS entry is a message with a set D of destinations that it must still reach (see `ks`). The paper's nd_i is the number
of destinations in the entries of sender i.

A sender has at most n - 1 entries. Example: a log has three entries of P1, with the destinations {P2}, {P3} and {}. No
destination is in two of them. The empty one is the newest, and its message has removed its own destinations from the
older ones. So each entry has a process to itself, its *reserved place*, and P1 is none of them.

*Complement encoding* sends the complement of D if that is smaller. The paper concludes that nd_i <= n/2, but that bound
holds only for each entry, not for all entries of a sender together.
"""

from collections.abc import Callable, Iterable, Sequence

import z3
from z3 import And, Const, Exists, ForAll, Function, If, Implies, Ints, Not

from ...framework.concrete_runs import interpretation_of
from ...framework.conditions import Condition
from ...framework.pasts import dest, sender
from ...framework.safety import RELIABLE
from ...framework.steps import Steps
from ...framework.symbols import Message, Process, d, e, m, n, p, x
from ...framework.theorem import Refutation, Theorem
from .ks_readings import check_args, run_of, snd
from .ks_safety import HYPOTHESES, NO_SELF, S, theorem

member = Const("left", Process)  # a bound variable
named = Const("named", Message)  # bound variable: the message of an entry
place = Function("place", Process, Message, Process)  # place(p, m): the place of the entry of m in LOG of p
place_on_copy = Function("place_m", Message, Process, Message, Process)  # (x, e, m): the same on the copy of x to e


def is_place(D: Callable[[z3.ExprRef], z3.BoolRef], place: z3.ExprRef, m: z3.ExprRef) -> z3.BoolRef:
    """Return the formula: `place` is in D, or D is empty and `place` is a destination of m."""
    return If(Exists([member], D(member)), D(place), dest(m, place))


def entry_bound(steps: Steps) -> Iterable[Condition]:
    """Yield the conditions for at most n - 1 entries per sender: `place` maps them to distinct processes, none of which
    is the sender."""
    places = ForAll([named], Implies(S.entry(p, named), is_place(lambda d: S.D(p, named, d), place(p, named), named)))
    two_entries = And(S.entry(p, m), S.entry(p, n), sender(m) == sender(n), m != n)
    yield Condition("S1: places in LOG", (*HYPOTHESES, places, two_entries), place(p, m) != place(p, n))
    yield Condition("S1: the sender is no place in LOG", (*HYPOTHESES, places, S.entry(p, m)), place(p, m) != sender(m))
    sent = (*HYPOTHESES, S.pasts.sent(x), dest(x, e))
    # The same argument for the copy of x to e: its entries, their destinations and their places.
    O, OD, at = (lambda m: S.O(x, e, m)), (lambda m, d: S.OD(x, e, m, d)), (lambda m: place_on_copy(x, e, m))
    places = ForAll([named], Implies(O(named), is_place(lambda d: OD(named, d), at(named), named)))
    yield Condition("S1: places in O_M", (*sent, places, O(m), O(n), sender(m) == sender(n), m != n), at(m) != at(n))
    yield Condition("S1: the sender is no place in O_M", (*sent, places, O(m)), at(m) != sender(m))


def empty_entry_bound(steps: Steps) -> Iterable[Condition]:
    """Yield the conditions that no entry of a sender lists the sender or a destination of its empty entry."""
    empty = And(S.entry(p, m), Not(Exists([member], S.D(p, m, member))), dest(m, d))
    other = And(S.entry(p, n), sender(n) == sender(m))
    yield Condition("S2: LOG", (*HYPOTHESES, empty, other), Not(S.D(p, n, d)))
    yield Condition("S2: the sender is in no D-field of LOG", (*HYPOTHESES, other), Not(S.D(p, n, sender(n))))
    sent = (*HYPOTHESES, S.pasts.sent(x), dest(x, e))
    empty = And(S.O(x, e, m), Not(Exists([member], S.OD(x, e, m, member))), dest(m, d))
    other = And(S.O(x, e, n), sender(n) == sender(m))
    yield Condition("S2: O_M", (*sent, empty, other), Not(S.OD(x, e, n, d)))


def refute_bound_per_sender() -> Sequence[Condition]:
    """Refute the bound n/2 per sender. Of three processes, the first sends one message each to processes 2, 3 and 2, in
    that order. The last copy lists two destinations, in two entries that are each smaller than their complements."""
    domain = interpretation_of(a=(1, {2}), b=(1, {3}), c=(1, {2}))
    run = run_of(domain, [snd(domain, 1, "a"), snd(domain, 1, "b"), snd(domain, 1, "c")])
    s, two, three = run.state, domain.process(2), domain.process(3)
    a, b, c = map(domain.message, domain.sends)
    # The copy of c lists process 2 for a and process 3 for b (`listed`), and neither lists the other (`single`).
    listed = s.carries(c, two, a, two), s.carries(c, two, b, three)
    single = And(Not(s.OD(c, two, a, three)), Not(s.OD(c, two, b, two)))
    return [run.condition("S4 as printed: the union over a sender's entries is at most n/2", Not(And(*listed, single)))]


def bound_per_entry(steps: Steps) -> Iterable[Condition]:
    """Yield the condition that the smaller of an entry's D and its complement has at most n/2 members."""
    # `size` is that of D, and `count` the number of processes.
    size, count = Ints("size count")
    sent = If(count - size < size, count - size, size)
    yield Condition("S4: per entry", (size >= 0, size <= count), And(sent >= 0, 2 * sent <= count))


THEOREMS: tuple[Theorem, ...] = (
    theorem(
        "C-KS-S1",
        "Section 6.2",
        "`0 <= nd_i <= n`; at most n entries per sender in O_M and in LOG",
        entry_bound,
        formula="at most n - 1 entries of each sender, since no process sends to itself; nd_i counts processes",
        on_paper=("injection",),
        assumptions=(RELIABLE, NO_SELF, "every message has a destination"),
    ),
    theorem(
        "C-KS-S2",
        "Section 6.2",
        "if some entry of i is empty, the union of i's D-fields has fewer than n elements",
        empty_entry_bound,
        formula="it lacks the destinations of the message with the empty entry, and i itself",
    ),
    theorem(
        "C-KS-S4",
        "Section 6.2",
        "complement encoding gives `0 <= nd_i <= n/2`",
        bound_per_entry,
        refutation=Refutation(refute_bound_per_sender, check=check_args("KS-4a", "C-KS-S4", "ks-complement"), steps=3),
        repaired="each entry transmits at most n/2 ids (KS-4c)",
    ),
)
