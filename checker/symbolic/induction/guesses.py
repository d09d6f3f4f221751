"""Generates candidate conjuncts of the invariant: templates that hold in the sampled runs, minus redundant ones.

A slot is one function of a process's state or of a copy's metadata, such as a matrix or a set.
"""

from __future__ import annotations

from collections.abc import Callable, Container, Iterable, Iterator
from dataclasses import dataclass
from random import Random
from typing import Any, NamedTuple

import numpy as np

from ..lifting import terms as f
from ..lifting.evaluation import World, compiled
from ..lifting.terms import BOOL, INT, PROCESS, Term
from . import meanings
from .meanings import Meaning, Slot

POINTS = 700
"""The number of sample points at which the templates of a slot are evaluated."""


@dataclass(frozen=True)
class Fact:
    """A conjunct of an invariant, with its description. `holder` says if it is about every state or every copy."""

    holder: str
    formula: Term
    text: str
    template: Term | None = None
    """For a generated candidate, its statement without the restriction to a part of the slot."""
    doubtful: bool = False
    """Whether it is only a bound on a part of a slot. These often hold in the samples by chance and seldom help."""


class Bound(NamedTuple):
    """A candidate, with the lowest and the highest value that it allows at each sample point."""

    fact: Fact
    low: Any
    high: Any


class Guesses:
    """Generates the candidates for one slot. Booleans count as 0 or 1, so that an implication is a bound too."""

    def __init__(
        self, slot: Slot, worlds: list[World], load: str, tick: Callable[[str], None],
        templates: Iterable[Meaning] | None = None,
    ) -> None:  # fmt: skip
        """`custom_templates` replace the default templates of the base theory."""
        self.slot, self.worlds, self.tick = slot, worlds, tick
        self.points = _points(slot, worlds)
        self._columns: dict[Term, Any] = {}
        self.values = self._column(slot.value)
        self.cases = [(case, self._column(case.term) > 0) for case in meanings.cases(slot)]
        self.bounds: list[Bound] = []
        self.statements: list[tuple[Fact, Any]] = []
        self._confirmed: dict[Fact, bool] = {}
        if templates is not None:
            found = list(templates)
        elif slot.symbol.sort == PROCESS:
            found = [Meaning(p, name) for p, name in slot.processes.items()]
        elif slot.symbol.sort == BOOL:
            found = list(meanings.truths(slot, load))
        else:
            found = [*meanings.numbers(slot, load), *meanings.numbers_or_zero(slot, load)]
        self.basics = [
            fact
            for term, text, _ in (meanings.basics(slot) if slot.symbol.sort == BOOL else ())
            for fact, _ in list(self._where_true(self._column(term) > 0, term, f"{slot.text} {text}"))[:1]
        ]
        self._untried = iter(found)
        self._exact: Fact | None = None
        for term, text, _ in meanings.statements(slot) if slot.symbol.sort == INT and templates is None else ():
            self.statements += self._where_true(self._column(term) > 0, term, f"{slot.text} {text}")

    def _exact_meaning(self, lost: Container[Term | None]) -> Fact | None:
        """Return a candidate that determines the whole slot. Templates are tried only until one is found."""
        if self._exact is None or self._exact.template in lost:
            self._exact = None
            for meaning in self._untried:
                more = list(self._bounds(meaning))
                self.bounds += more
                self._exact = next((b.fact for b in more if (b.low == b.high).all() and self._holds(b.fact)), None)
                if self._exact:
                    break
        return self._exact

    def _column(self, term: Term) -> Any:
        if term not in self._columns:
            self.tick(f"guessing the meaning of: {self.slot.text}")
            value = compiled(term)
            self._columns[term] = np.array([value(*point) for point in self.points]).clip(-(10**9), 10**9).astype(float)
        return self._columns[term]

    def _where_true(self, holds: Any, term: Term, text: str) -> Iterator[tuple[Fact, Any]]:
        slot = self.slot
        for case, region in self.cases:
            if region.any() and holds[region].all():
                formula = f.forall(slot.symbol.axes, f.implies(f.and_(slot.present, case.term), term))
                yield Fact(slot.holder, formula, case.text + text, term, bool(case.text) and term.op != "="), region

    def _bounds(self, meaning: Meaning) -> Iterator[Bound]:
        (term, words, when), x, name = meaning, self.slot.value, self.slot.text
        column, top = self._column(term), np.inf
        forms: list[tuple[Term, str, Any, Any]] = []
        if when:
            least = np.where(self._column(when) > 0, column, -top)
            forms += [(f.implies(when, f.le(term, x)), f"{name} is at least {words}", least, top)]
        elif term.op == "const" and x.sort == BOOL:
            forms += [(x if term.data else f.not_(x), f"it is {words} so that {name}", column, column)]
        elif x.sort == BOOL:
            forms += [(f.eq(x, term), f"{name} exactly if {words}", column, column)]
            forms += [(f.implies(x, term), f"{name} only if {words}", -top, column)]
            forms += [(f.implies(term, x), f"{name} if {words}", column, top)]
        else:
            forms += [(f.eq(x, term), f"{name} is {words}", column, column)]
            if x.sort == INT:
                forms += [(f.le(x, term), f"{name} is at most {words}", -top, column)]
                forms += [(f.le(term, x), f"{name} is at least {words}", column, top)]
                for by, more in ((1, "more"), (-1, "less")):
                    text = f"{name} is one {more} than {words}"
                    forms += [(f.eq(x, f.shifted(term, by)), text, column + by, column + by)]
        for formula, text, low, high in forms:
            for fact, region in self._where_true((low <= self.values) & (self.values <= high), formula, text):
                yield Bound(fact, np.where(region, low, -top), np.where(region, high, top))

    def _holds(self, fact: Fact) -> bool:
        """Return whether the candidate holds in all samples, not only at the sample points."""
        if fact not in self._confirmed:
            self.tick(f"trying on the samples: {fact.text}")
            self._confirmed[fact] = all(world.value(fact.formula) for world in self.worlds)
        return self._confirmed[fact]

    def strongest(self, lost: Container[Term | None]) -> list[Fact]:
        """Greedily select a few candidates that constrain the samples as tightly as all that are not `dropped`."""
        if exact := self._exact_meaning(lost):
            return [exact]
        margin = (0, 1) if self.slot.symbol.sort == BOOL else (self.values - 20, self.values + 20)
        low, high = (np.zeros_like(self.values) + side for side in margin)
        left = [bound for bound in self.bounds if bound.fact.template not in lost]
        if len(left) < len(self.bounds) and self.slot.symbol.sort == BOOL:  # try the two directions apart now
            left = [bound for bound in left if not (bound.low == bound.high).any()]
        chosen = [fact for fact in self.basics if fact.template not in lost and self._holds(fact)]
        while left:
            gains = [np.maximum(b.low - low, 0).sum() + np.maximum(high - b.high, 0).sum() for b in left]
            best = left[int(np.argmax(gains))]
            left = [b for b, gain in zip(left, gains, strict=True) if gain > 0 and b is not best]
            if max(gains) > 0 and self._holds(best.fact):
                chosen += [best.fact] * all(best.fact.formula is not fact.formula for fact in chosen)
                low, high = np.maximum(low, best.low), np.minimum(high, best.high)
        vague = (low < high) & (self.values != 0)
        for fact, region in sorted(self.statements, key=lambda one: -one[1].sum()):
            if fact.template not in lost and (vague & region).any() and self._holds(fact):
                chosen.append(fact)
                vague &= ~region
        return chosen


def _points(slot: Slot, worlds: list[World]) -> list[tuple[World, dict[Term, int]]]:
    """Pick random arguments at which the slot exists in the samples; at a third of them it is not 0 or False."""
    chance, axes = Random(0), slot.symbol.axes
    filled = [(w, at) for w in worlds for at, value in sorted(w.tables.get(slot.symbol, {}).items()) if value]
    entry = f.conjuncts(slot.present)[-1]
    outer = [(w, at) for w in worlds for at in ([()] if entry is f.TRUE else sorted(w.tables.get(entry.data, ())))]
    places = chance.sample(filled, min(len(filled), POINTS // 3))
    for world, at in chance.choices(outer, k=POINTS - len(places)) if outer else ():
        domains = {**world.domains, INT: [-1, *world.domains[INT], world.domains[INT][-1] + 1]}
        places.append((world, (*at, *(chance.choice(domains[axis.sort]) for axis in axes[len(at) :]))))
    return [(world, world.variables | dict(zip(axes, at, strict=True))) for world, at in dict.fromkeys(places)]
