"""Finds the short clauses over some atoms that are true in all sampled global states.

A `Family` (atoms.py) lists statements such as A = "k.t is delivered at d" and B = "k.t has arrived at d", where k.t is
message t of process k. This module evaluates them for all k, t and d in all samples, which gives a truth table. A
*cube* is a conjunction of atoms or their negations. If no row of the table satisfies the cube "A and not B", then its
negation, the clause "if A, then B", is a candidate for the invariant. Only minimal cubes are kept.

houdini.py then asks for the candidates that rule out a counterexample to induction (`find_excluding`).
"""

from collections.abc import Callable, Container, Iterator, Sequence
from functools import reduce
from itertools import combinations
from operator import and_
from typing import NamedTuple

import numpy as np

from ...trusted.smt import terms as smt
from ...trusted.theories.theory import SYSTEM, Conjunct
from ..base.vectorised import InterpretationBatch
from .atoms import Family

Cube = tuple[int, ...]
"""A conjunction of literals: 2i stands for atom i, and 2i + 1 for its negation. So (0, 3) is "A and not B"."""
MAX_CUBES = 12_000
"""Longer clauses are not tried once this many shorter combinations occur in the samples."""


def _atom_of(literal: int) -> int:
    return literal // 2


def _is_negated(literal: int) -> bool:
    return literal % 2 == 1


class Clause(NamedTuple):
    """A candidate with its cost. Cheap clauses are short and simple, and so more often inductive."""

    cost: float
    conjunct: Conjunct


class ClauseCandidates:
    """The shortest clauses of one family that no sample contradicts. `cubes` has their negations, cheapest first.

    `specialise` simplifies a term for the kind of sends at hand, as when every message is a broadcast.
    """

    def __init__(
        self, family: Family, samples: Sequence[InterpretationBatch], specialise: Callable[[smt.Term], smt.Term]
    ) -> None:
        self.family, self._context = family, specialise(family.context.term)
        # TRUE comes first, so that the first column of the truth table marks all its rows.
        self._terms = [smt.TRUE, *(specialise(atom.term) for atom in family.atoms)]
        self._arguments_of_atom = [_arguments(atom.term) | _arguments(family.context.term) for atom in family.atoms]
        """For each atom, the terms that are arguments of a function in it or in the context."""
        unseen = _find_unseen_cubes(*self._truth_masks(samples), family.size)
        self.cubes = sorted(filter(self._can_be_instantiated, unseen), key=self._cost)
        self._conjuncts: dict[Cube, Conjunct] = {}  # the cache of `_to_conjunct`

    def _truth_masks(self, samples: Sequence[InterpretationBatch]) -> tuple[int, list[int]]:
        """Return the truth table by columns, each as a bit set over its rows: that of all rows, and one per literal.

        Equal rows count once. If the rows for the atoms (A, B) are 11, 01 and 00, then all rows are 111, and the
        literals A, not A, B and not B get 100, 011, 110 and 001. "A and not B" is in no row, since 100 & 001 is 0.
        """
        terms, rows = self._terms, set[bytes]()  # a row has one byte for each term
        for sample in samples:
            assignments = sample.find_assignments(self.family.bound, self._context)
            if len(assignments.interpretation):  # an array with one item for each assignment that satisfies the context
                rows.update(map(bytes, np.column_stack(sample.evaluate(terms, assignments))))
        table = np.frombuffer(b"".join(rows), bool).reshape(-1, len(terms))
        all_rows, *columns = (int.from_bytes(np.packbits(column).tobytes()) for column in table.T)
        return all_rows, [mask for column in columns for mask in (column, all_rows ^ column)]

    def _can_be_instantiated(self, cube: Cube) -> bool:
        """Return whether each integer variable of the cube is an argument of a function, as t is in f(k, t).

        Z3 instantiates a quantifier by matching applications of functions, so it finds no value for any other variable.
        """
        numbers = {x for literal in cube for x in self.family.atoms[_atom_of(literal)].term.free if x.sort == smt.INT}
        return not numbers.difference(*(self._arguments_of_atom[_atom_of(literal)] for literal in cube))

    def _cost(self, cube: Cube) -> float:
        return self.family.context.cost + sum(self.family.atoms[_atom_of(literal)].cost for literal in cube)

    def find_excluding(self, counterexample: InterpretationBatch, excluded: Container[Conjunct]) -> Iterator[Clause]:
        """Yield the candidates that are false in the counterexample, each with its cost, cheapest first."""
        all_rows, masks = self._truth_masks([counterexample])
        if all_rows:
            for cube in self.cubes:
                # A clause is false if some row satisfies its cube: the masks of all its literals intersect.
                if reduce(and_, map(masks.__getitem__, cube), all_rows) and self._to_conjunct(cube) not in excluded:
                    yield Clause(self._cost(cube), self._to_conjunct(cube))

    def _to_conjunct(self, cube: Cube) -> Conjunct:
        """Negate a cube: "never A and B and not C" becomes the clause "if A and B, then C"."""
        if cube not in self._conjuncts:
            bound, context, atoms, _ = self.family
            premises = [atoms[_atom_of(literal)] for literal in cube if not _is_negated(literal)]
            conclusions = [atoms[_atom_of(literal)] for literal in cube if _is_negated(literal)]
            violation = smt.and_(context.term, *(a.term for a in premises), *(smt.not_(a.term) for a in conclusions))
            # The report states an implicit context once for all clauses, so the wording can leave it out.
            stated = premises if context.is_implicit and premises else [context, *premises]
            if_text = " and ".join(atom.text for atom in stated)
            then_text = " or ".join(atom.text for atom in conclusions)
            text = f"if {if_text}, then {then_text}" if conclusions else f"it never happens that {if_text}"
            text = text.replace("{", "").replace("}", "")  # the braces around variables
            self._conjuncts[cube] = Conjunct(SYSTEM, smt.not_(smt.exists(bound, violation)), text)
        return self._conjuncts[cube]


def _arguments(term: smt.Term) -> set[smt.Term]:
    """Return the terms that occur as arguments of functions in the term."""
    return {x for read in smt.find_applications(term, term.symbols) for x in read.args}


def _find_unseen_cubes(all_rows: int, masks: list[int], size: int) -> Iterator[Cube]:
    """Yield the minimal combinations of at most `size` literals that occur in no sample.

    The search goes by length, and extends only the cubes that occur in some sample, since an extension of an unseen
    cube is not minimal. `all_rows` and `masks` are the bit sets of `ClauseCandidates._truth_masks`.
    """
    if not all_rows:
        yield ()  # the empty cube says that the context itself never occurs
        return
    seen_cubes: dict[Cube, int] = {(): all_rows}  # those of the previous length, each with the rows that satisfy it
    for length in range(1, size + 1):
        if len(seen_cubes) >= MAX_CUBES:
            return
        longer_seen_cubes = {}
        for cube, rows in seen_cubes.items():
            next_atom = _atom_of(cube[-1]) + 1 if cube else 0  # atoms ascend, so that each combination is built once
            for literal in range(2 * next_atom, len(masks)):
                joint_rows = rows & masks[literal]
                if joint_rows == rows:  # the literal excludes no row, and so adds nothing
                    continue
                if joint_rows and length == size:  # the longer cube occurs, and cannot be extended any further
                    continue
                longer = (*cube, literal)
                # Every literal must matter: each part with one literal less is seen, and in more rows than the whole.
                if all(seen_cubes.get(part, joint_rows) != joint_rows for part in combinations(longer, length - 1)):
                    if joint_rows:
                        longer_seen_cubes[longer] = joint_rows
                    else:
                        yield longer
        seen_cubes = longer_seen_cubes
