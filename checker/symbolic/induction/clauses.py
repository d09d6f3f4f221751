"""Candidates for facts about the whole system: the shortest clauses of each family that no sample contradicts."""

from __future__ import annotations

from collections.abc import Callable, Container, Iterator, Sequence
from functools import reduce
from itertools import combinations
from operator import and_

import numpy as np

from ..lifting import terms as f
from ..lifting.arrays import InterpretationBatch
from .atoms import Family
from .conditions import SYSTEM
from .guesses import Conjunct

Cube = tuple[int, ...]
"""A conjunction of literals that is never true: 2i stands for atom i, and 2i + 1 for its negation."""
MAX_CUBES = 12_000
"""Longer clauses are not tried once this many shorter combinations occur in the samples."""


class ClauseCandidates:
    """The shortest clauses of one family that no sample contradicts, cheapest first."""

    def __init__(
        self, family: Family, samples: Sequence[InterpretationBatch], specialise: Callable[[f.Term], f.Term]
    ) -> None:
        self.family, self._context = family, specialise(family.context.term)
        self._terms = [f.TRUE, *(specialise(atom.term) for atom in family.atoms)]
        self._anchors = [_arguments(atom.term) | _arguments(family.context.term) for atom in family.atoms]
        self.cubes = sorted(
            filter(self._is_anchored, _find_unseen_cubes(*self._truth_masks(samples), family.size)), key=self._cost
        )
        self._conjuncts: dict[Cube, Conjunct] = {}

    def _truth_masks(self, samples: Sequence[InterpretationBatch]) -> tuple[int, list[int]]:
        """Assign a bit to each distinct valuation of the atoms; return the mask of all bits and of each literal."""
        terms, rows = self._terms, set[bytes]()
        for one in samples:
            if len((places := one.find_assignments(self.family.bound, self._context)).interpretation):
                rows.update(map(bytes, np.column_stack(one.evaluate(terms, places))))
        table = np.frombuffer(b"".join(rows), bool).reshape(-1, len(terms))
        every, *columns = (int.from_bytes(np.packbits(column).tobytes()) for column in table.T)
        return every, [mask for column in columns for mask in (column, every ^ column)]

    def _is_anchored(self, cube: Cube) -> bool:
        """Return whether each integer variable is a function argument; Z3 cannot instantiate any other."""
        numbers = {x for literal in cube for x in self.family.atoms[literal // 2].term.free if x.sort == f.INT}
        return not numbers.difference(*(self._anchors[literal // 2] for literal in cube))

    def _cost(self, cube: Cube) -> float:
        return self.family.context.cost + sum(self.family.atoms[literal // 2].cost for literal in cube)

    def find_excluding(
        self, example: InterpretationBatch, excluded: Container[Conjunct]
    ) -> Iterator[tuple[float, Conjunct]]:
        """Yield the candidates that are false in the counterexample, each with its cost, cheapest first."""
        every, masks = self._truth_masks([example])
        for cube in self.cubes if every else ():
            if reduce(and_, map(masks.__getitem__, cube), every) and self._to_conjunct(cube) not in excluded:
                yield self._cost(cube), self._to_conjunct(cube)

    def _to_conjunct(self, cube: Cube) -> Conjunct:
        if cube not in self._conjuncts:
            bound, context, atoms, _ = self.family
            given, wanted = ([atoms[x // 2] for x in cube if x % 2 == side] for side in (0, 1))
            wrong = f.and_(context.term, *(a.term for a in given), *(f.not_(a.term) for a in wanted))
            first, second = " and ".join(a.text for a in (context, *given)), " or ".join(a.text for a in wanted)
            text = f"if {first}, then {second}" if wanted else f"it never happens that {first}"
            text = text.replace("{k} is not {d} and ", "").replace("{", "").replace("}", "")
            self._conjuncts[cube] = Conjunct(SYSTEM, f.not_(f.exists(bound, wrong)), text)
        return self._conjuncts[cube]


def _arguments(term: f.Term) -> set[f.Term]:
    return {x for read in f.find_applications(term, term.symbols) for x in read.args}


def _find_unseen_cubes(every: int, masks: list[int], size: int) -> Iterator[Cube]:
    """Yield the minimal combinations of at most `size` literals that occur in no sample."""
    level: dict[Cube, int] = {(): every} if every else {}
    yield from () if every else [()]
    for length in range(1, size + 1):
        larger = {}
        for cube, mask in level.items() if len(level) < MAX_CUBES else ():
            for literal in range((cube[-1] | 1) + 1 if cube else 0, len(masks)):
                both = mask & masks[literal]
                if both != mask and (length < size or not both):
                    longer = (*cube, literal)
                    if all(level.get(part, both) != both for part in combinations(longer, length - 1)):
                        if both:
                            larger[longer] = both
                        else:
                            yield longer
        level = larger
