"""Symbolic execution of `queue[0]` and `queue[1:]`. Fresh variables name the head, and a formula constrains them."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import replace
from typing import NamedTuple

from ..smt import terms as t
from ..smt.terms import Term
from . import values as v
from .values import Branch, SymCollection, Unsupported, Value


class HeadChoice(NamedTuple):
    """Variables that select the head of `branch`, and their constraint, which is satisfiable in every state."""

    names: tuple[Term, ...]
    formula: Term
    branch: Branch


class HeadChoices:
    """The queue heads that one call of a method takes. They may depend on `inputs` and on earlier heads."""

    def __init__(self, inputs: Iterable[Term]) -> None:
        self._inputs = set(inputs)
        self.made: dict[tuple[t.Symbol | None, Term], HeadChoice] = {}

    def _head_key(self, branch: Branch) -> tuple[Term, ...]:
        """Return the values of a branch's variables at its first item, if any; at any item if it is unordered."""
        bound, test, _, ahead = branch
        if not bound:
            return ()
        test = t.and_(*(part for part in t.conjuncts(test) if not part.free.keys().isdisjoint(bound)))
        if test.free.keys() - {*bound, *self._inputs} or any(s.name.startswith("loop") for s in test.symbols):
            raise Unsupported("a loop takes the first item of a collection that varies", "take it before the loop")
        key = ahead, t.substitute(test, {x: t.variable(f"key{i} of {len(bound)}", x.sort) for i, x in enumerate(bound)})
        if key not in self.made:
            names, passes, _, _ = Branch(bound, test, None).freshen()
            if ahead:
                leads = t.or_(t.all_equal(names, bound), ahead(*names, *bound))
                passes = t.and_(passes, leads, t.not_(ahead(*bound, *names)))
            self.made[key] = HeadChoice(
                names, t.forall(bound, t.implies(test, passes)), Branch(bound, test, v.tuple_of(*bound), ahead)
            )
            self._inputs.update(names)
        return self.made[key].names

    def _heads(self, found: Sequence[Branch]) -> list[tuple[Term, Value]]:
        """Return for each branch the formula "it has an item", and its first item."""
        firsts = [dict(zip(b.bound, self._head_key(b), strict=True)) for b in found]
        return [(t.substitute(b.test, at), v.substitute(b.item, at)) for b, at in zip(found, firsts, strict=True)]

    def head(self, found: Sequence[Branch]) -> Value:
        """Return the first item of these branches, which must not all be empty."""
        return v.merge_cases(self._heads(found))

    def sliced(self, queue: SymCollection, start: Term, stop: Term | None) -> SymCollection:
        """Evaluate `queue[start:stop]`, where each end is 0 or 1, or the stop is omitted."""
        if start not in (t.ZERO, t.ONE) or stop not in (t.ZERO, t.ONE, None) or queue.kind not in (tuple, list):
            raise Unsupported("a queue is cut elsewhere than behind its head", "use Q[0], Q[1:], or a comprehension")
        found = list(v.branches(queue))
        if not found or stop in (start, t.ZERO):
            return replace(queue, branches=())
        if stop is t.ONE:
            return replace(queue, branches=(Branch((), v.to_bool(queue), self.head(found)),))
        if start is t.ZERO:
            return queue
        rest, passed = [], t.FALSE
        for branch, (has, _) in zip(found, self._heads(found), strict=True):
            stays = t.or_(passed, t.not_(t.all_equal(branch.bound, self._head_key(branch))))
            rest.append(branch._replace(test=t.and_(branch.test, stays)))
            passed = t.or_(passed, has)
        return replace(queue, branches=tuple(b for b in rest if b.test is not t.FALSE))
