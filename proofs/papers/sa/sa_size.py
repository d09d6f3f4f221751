"""Size bounds for Sanchez-Alvarez (SA), Section 3: the threshold K limits the non-zero entries of every matrix.

If M has more than K non-zero entries (step x1), the process sends its fullest column b to process b in an extra
message, and keeps only the entry "wait for that message" (step x2). Example with n = 4 and K = 5: a matrix has six
non-zero entries, three of them in column 2. An extra message to process 2 replaces these three by one, which leaves
four.

The paper does not say whether this is repeated. Z3 proves the bound if it is (our reading SA-3b), and refutes it if not
(SA-3a).

Z3 has no sums of arbitrary length, so the processes are numbered 1 to n, the counts (`Sums`) are defined by recursion
on that number t, and statements about them are proved by induction on t. In formulas, i sends the extra message to j,
and p, a and d are any processes. `S` is an arbitrary state of the whole algorithm, and `HYPOTHESES` its invariant. In
the names of conditions, SZ is the size bound and PIG the pigeonhole argument.
"""

from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from pathlib import Path

import z3
from z3 import And, ForAll, Function, If, Implies, Int, Ints, IntSort, Not, Or

from ...framework.conditions import Condition
from ...framework.counting import Number, a
from ...framework.pasts import dest, sender
from ...framework.steps import Steps
from ...framework.symbols import Process, d, p
from ...framework.theorem import Refutation, Theorem, Witness
from .sa_theorems import COUNTED, HYPOTHESES, INDUCTION, NO_SELF, RELIABLE, S, actions, i, j, x

SCRIPT = Path(__file__).parents[2] / "scripts" / "extra_messages.txt"
"""The scenario file of a run in which one extra message is not enough."""

n, t, K = Ints("n t K")

at = Function("at", IntSort(), Process)
place = Function("place", Process, IntSort())
"""place(p): the number of process p, from 1 to n. `at` is its inverse."""
NUMBERING_AXIOMS = (
    n >= 1,
    ForAll([p], And(place(p) >= 1, place(p) <= n, at(place(p)) == p)),
    Implies(And(t >= 0, t < n), place(at(t + 1)) == t + 1),
)
"""Axioms that number the processes 1 to n. The last is instantiated only at t + 1, where it is needed."""


@dataclass(frozen=True)
class Sums:
    """A matrix with its partial counts of non-zero entries."""

    cell: Number  # (a, b): the matrix
    entries: Number  # (t, d): the number of non-zero entries in the first t rows of column d
    total: Number  # (t): the number of non-zero entries in the first t columns

    def definitions(self) -> tuple[z3.BoolRef, ...]:
        """Return the recursive definitions of the sums, at 0 and at t + 1."""
        entry = If(self.cell(at(t + 1), d) != 0, 1, 0)
        return (
            ForAll([d], self.entries(0, d) == 0),
            ForAll([d], self.entries(t + 1, d) == self.entries(t, d) + entry),
            self.total(0) == 0,
            self.total(t + 1) == self.total(t) + self.entries(n, at(t + 1)),
        )


def make_sums(M: Number, name: str = "") -> Sums:
    """Return the sums of M. `name` distinguishes their symbols from those of other matrices."""
    entries = Function("entries" + name, IntSort(), Process, IntSort())
    return Sums(M, entries, Function("total" + name, IntSort(), IntSort()))


def by_induction(
    name: str, matrices: Iterable[Sums], assumed: Iterable[z3.BoolRef], holds: Callable[[z3.ArithRef], z3.BoolRef]
) -> Iterator[Condition]:
    """Yield the base case and the inductive step of holds(t) for t from 0 to n, given the sums of `matrices`."""
    given = (*NUMBERING_AXIOMS, *(formula for sums in matrices for formula in sums.definitions()), *assumed)
    yield Condition(f"{name}: none", given, holds(z3.IntVal(0)))
    yield Condition(f"{name}: one more", (*given, t >= 0, t < n, holds(t)), holds(t + 1))


# An arbitrary matrix of process i, with its sums.
M = make_sums(Function("M", Process, Process, IntSort()))
NATURAL = ForAll([p, d], M.cell(p, d) >= 0)
OWN_COLUMN_ZERO = ForAll([p], M.cell(p, i) == 0)
"""The column of process i itself is zero (proved as C-SA-COL)."""


def after_extra(steps: Steps) -> Sums:
    """Return the sums of M after i sends an extra message to j."""

    def after(a: z3.ExprRef, d: z3.ExprRef) -> z3.ArithRef:
        old = steps("x2 reset", If(And(d == j, a != i), 0, M.cell(a, d)), M.cell(a, d))
        return steps("x2 count", If(And(d == j, a == i), old + 1, old), old)

    return make_sums(after, "_after")


def column_sizes(steps: Steps) -> Iterator[Condition]:
    """Yield the lemmas about the number of entries in any column, the own one, and the replaced one."""
    after = after_extra(steps)
    yield from by_induction(
        "SA SZ: a column has at most n entries", (M,), (),
        lambda t: ForAll([d], And(M.entries(t, d) >= 0, M.entries(t, d) <= t)),
    )  # fmt: skip
    yield from by_induction("SA SZ: the own column has none", (M,), (OWN_COLUMN_ZERO,), lambda t: M.entries(t, i) == 0)
    yield from by_induction(
        "SA SZ: the column replaced has one entry", (after,), (NATURAL,),
        lambda t: after.entries(t, j) == If(place(i) <= t, 1, 0),
    )  # fmt: skip
    yield from by_induction(
        "SA SZ: other columns stay", (M, after), (),
        lambda t: ForAll([d], Implies(d != j, after.entries(t, d) == M.entries(t, d))),
    )  # fmt: skip
    columns = (after.entries(n, j) == 1, ForAll([d], Implies(d != j, after.entries(n, d) == M.entries(n, d))))
    yield from by_induction(
        "SA SZ: the total after an extra message", (M, after), columns,
        lambda t: after.total(t) == M.total(t) + If(place(j) <= t, 1 - M.entries(n, j), 0),
    )  # fmt: skip


ALL_SPARSE = ForAll([d], Implies(d != i, M.entries(n, d) < 2))
"""No column has two entries, so none can be replaced."""


def over_threshold(steps: Steps) -> z3.BoolRef:
    """Return the test x1: more than K entries, and some column has two. False if x1 is disabled."""
    return steps("x1", And(M.total(n) > K, Not(ALL_SPARSE)), z3.BoolVal(False))


def size_bound(steps: Steps) -> Iterator[Condition]:
    """Yield the conditions that the repetition ends with at most K entries if K >= n - 1, that a step leaves the
    matrices of other processes unchanged, and that copies carry the stored matrix.

    Replacing a column of two or more entries lowers the total, so the repetition terminates. It stops either within K,
    or when each column has at most one entry and the own column has none, which makes at most n - 1.
    """
    yield from column_sizes(steps)
    yield from pigeonhole_but_own(steps)
    after = after_extra(steps)
    new_total = after.total(n) == M.total(n) + 1 - M.entries(n, j)
    fullest = And(j != i, ForAll([d], Implies(d != i, M.entries(n, d) <= M.entries(n, j))))
    yield Condition("SA SZ: repetition ends", (over_threshold(steps), fullest, new_total), after.total(n) < M.total(n))
    sparse_bound = (Implies(ALL_SPARSE, M.total(n) <= n - 1), n - 1 <= K)
    yield Condition("SA SZ: at the end", (*sparse_bound, Not(over_threshold(steps))), M.total(n) <= K)
    # The rest ties this arithmetic to the transition system: which matrices and columns a step can change.
    sent, _, delivered, extra_delivery = actions(S, steps)
    for action, process in ((sent, i), (delivered, j)):
        others = ForAll([p, a, d], Implies(p != process, action.after.M(p, a, d) == S.M(p, a, d)))
        yield Condition(f"SA SZ: {action.name}: other processes", (*HYPOTHESES, action.guard), others)
    unchanged = ForAll([p, a, d], extra_delivery.after.M(p, a, d) == S.M(p, a, d))
    yield Condition("SA SZ: extra delivery", (*HYPOTHESES, extra_delivery.guard), unchanged)
    same = ForAll([a, d], sent.after.Mm(x, a, d) == S.M(i, a, d))
    yield Condition("SA SZ: copies", (*HYPOTHESES, sent.guard), same)
    reset = ForAll([a, d], Implies(And(dest(x, d), a != i), sent.after.M(i, a, d) == 0))
    name = "SA SZ: a send leaves one entry in the columns of its destinations"
    yield Condition(name, (*HYPOTHESES, sent.guard), reset)
    other_rows = And(dest(x, d), d != j, a != sender(x))
    kept = ForAll([a, d], Implies(other_rows, delivered.after.M(j, a, d) == S.M(j, a, d)))
    name = "SA SZ: a delivery adds one entry at most to the columns of other destinations"
    yield Condition(name, (*HYPOTHESES, delivered.guard), kept)


def pigeonhole_but_own(steps: Steps) -> Iterator[Condition]:
    """Yield the conditions for at most n - 1 entries if no column has two and the own column is zero."""
    known = (ALL_SPARSE, M.entries(n, i) == 0)
    yield from by_induction(
        "SA SZ: at most n - 1 columns have one", (M,), known, lambda t: M.total(t) <= t - If(place(i) <= t, 1, 0)
    )


def pigeonhole(steps: Steps) -> Iterator[Condition]:
    """Yield the conditions that any matrix with more than n entries has a column with two."""
    sparse = ForAll([d], M.entries(n, d) < 2)
    yield from by_induction("SA PIG: at most n columns have one", (M,), (sparse,), lambda t: M.total(t) <= t)
    sparse_bound = Implies(sparse, M.total(n) <= n)
    yield Condition("SA PIG", (sparse_bound, M.total(n) >= n + 1), z3.Exists([d], M.entries(n, d) >= 2))


def pigeonhole_witness() -> Iterable[Witness]:
    """Yield the non-vacuity check: a matrix for two processes can have three entries."""
    two = (n == 2, t == 1, *NUMBERING_AXIOMS, *M.definitions(), ForAll([p], Or(p == at(1), p == at(2))))
    yield (
        "SA PIG: three entries",
        (*two, M.cell(at(1), at(2)) == 1, M.cell(at(2), at(2)) == 2, M.cell(at(2), at(1)) == 1),
    )


def refute_one_extra() -> list[Condition]:
    """Refute that one pass suffices (SA-3a), for n = 4 and K = 5: process 1 merges two matrices of at most K entries,
    sends one extra message, and still has more than K."""
    processes = range(1, 5)
    limit = 5
    cells = [(a, b) for a in processes for b in processes]
    # The matrix of process 1, that on the message which it delivers, and its matrix at the end.
    old = {(a, b): Int(f"M{a}{b}") for a, b in cells}
    carried = {(a, b): Int(f"Mm{a}{b}") for a, b in cells}
    after = {(a, b): Int(f"M'{a}{b}") for a, b in cells}
    merged = {(a, b): If(old[a, b] >= carried[a, b], old[a, b], carried[a, b]) for a, b in old}

    def entries(matrix: dict[tuple[int, int], z3.ArithRef], columns: Iterable[int] = processes) -> z3.ArithRef:
        return z3.Sum([If(matrix[a, b] > 0, 1, 0) for a in processes for b in columns])

    hypotheses = [value >= 0 for matrix in (old, carried) for value in matrix.values()]
    # The diagonal and the column of process 1 are empty.
    hypotheses += [value == 0 for (a, b), value in (*old.items(), *carried.items()) if b in (1, a)]
    hypotheses += [entries(old) <= limit, entries(carried) <= limit]
    # One case for each column that may be the fullest, and so be replaced.
    one_pass = []
    for replaced in (2, 3, 4):
        fullest = And(*(entries(merged, (b,)) <= entries(merged, (replaced,)) for b in (2, 3, 4)))
        # The extra message leaves one entry in its column: that of its sender, process 1, which counts it.
        expected = merged | {(a, replaced): 0 for a in processes}
        expected[1, replaced] = merged[1, replaced] + 1
        one_pass.append(And(fullest, entries(merged) > limit, *(after[cell] == expected[cell] for cell in after)))
    unchanged = And(entries(merged) <= limit, *(after[cell] == merged[cell] for cell in after))
    return [Condition("SA SZ: SA-3a", (*hypotheses, Or(unchanged, *one_pass)), entries(after) <= limit)]


THEOREMS = (
    Theorem("C-SA-PIG", "Sanchez, Alvarez 2000, Section 3",
            "with K = n+1, n+1 nonzero entries force a column with at least two", conditions=pigeonhole,
            witness=pigeonhole_witness),
    Theorem("C-SA-SZ", "Sanchez, Alvarez 2000, abstract and Section 3",
            "message size O(K), n < K <= n^2; codable in linear space", rests_on=(INDUCTION,), conditions=size_bound,
            assumptions=(RELIABLE, NO_SELF, COUNTED, "K is the same at all moments of a process"),
            steps=("u1", "u2 reset", "d2 reset", "x1", "x2 reset", "x2 count"),
            formula="for every K >= n - 1, with extra messages until the limit is met (SA-3b), which ends: M has at "
                    "most K entries after every step, and so has every user message; an extra message has at most n; "
                    "how they are coded is not looked at (SA-19)"),
    Theorem("SA-3a", "Sanchez, Alvarez 2000, Section 3, in one reading",
            "with one extra message for each detection, M has at most K entries",
            refutation=Refutation(
                refute_one_extra, steps=12,
                check=("sa", "--scenario", str(SCRIPT), "--reading", "SA-3a", "--property", "C-SA-SZ")),
            repaired="with extra messages until the limit is met: C-SA-SZ"),
)  # fmt: skip
