"""Translates `queue[0]` and `queue[1:]`, and the top of a heap.

The first item of a queue has no closed formula. So fresh variables stand for it, and the proof assumes a constraint on
them. For the queue `(k, t) for k, t if Q(k, t)`, `queue[0]` is `(k0, t0)` with the constraint:

    forall k, t with Q(k, t):  Q(k0, t0), and (k0, t0) is (k, t) or is ahead of it

An *item key* is the tuple of the values of the bound variables, here (k, t).
"""

from collections.abc import Callable, Iterable, Sequence
from dataclasses import replace
from typing import NamedTuple

from ...smt import terms as smt
from ...smt.terms import Term
from .. import values as sym
from ..errors import Unsupported
from .representation import Branch, SymCollection, Value

_LOOP_PREFIX = "loop"
"""Begins the names of the SMT functions that stand for a variable that a loop changes."""


class HeadChoice(NamedTuple):
    """Stands for the first item of a queue, which has no closed formula: the solver chooses it, under a constraint."""

    names: tuple[Term, ...]
    """Fresh variables: the values that the bound variables of `branch` have at its first item."""
    formula: Term
    """Says: "if `branch` has any item, `names` selects one that is ahead of all others". It is always satisfiable."""
    branch: Branch
    """The part of the queue from which the item is taken. Its items are the tuples of its bound variables."""


class HeadChoices:
    """The `HeadChoice`s of one call of a method, so that `queue[0]` and `queue[1:]` agree on the first item.

    Each is chosen once per call. So its queue may depend only on the call's `inputs` and on earlier heads.
    """

    def __init__(self, inputs: Iterable[Term]) -> None:
        self._inputs = set(inputs)
        """The variables that have one value during the whole call, such as the sender of the received message."""
        self.made: dict[tuple[object, Term], HeadChoice] = {}
        """The choices so far, by the `ahead` and the test of their branch. The proof assumes their formulas."""

    @property
    def constraints(self) -> list[Term]:
        """The formulas of all choices so far."""
        return [choice.formula for choice in self.made.values()]

    def head(self, branches: Sequence[Branch]) -> Value:
        """Return the first item of these branches, which must not all be empty."""
        return sym.merge_cases(self._heads(branches))

    def get_slice(self, queue: SymCollection, start: Term, stop: Term | None) -> SymCollection:
        """Evaluate `queue[start:stop]`, where each end is 0 or 1, or the stop is omitted."""
        if start not in (smt.ZERO, smt.ONE) or stop not in (smt.ZERO, smt.ONE, None) or queue.kind not in (tuple, list):
            raise Unsupported("a queue is cut elsewhere than behind its head")
        branches = list(sym.branches(queue))
        if not branches or stop in (start, smt.ZERO):
            return replace(queue, branches=())
        if stop is smt.ONE:
            return replace(queue, branches=(Branch((), sym.to_bool(queue), self.head(branches)),))
        if start is smt.ZERO:
            return queue
        # `queue[1:]`: the first branch that has any item loses its head, and the later ones stay whole.
        rest, head_is_earlier = [], smt.FALSE
        for branch, (nonempty, _) in zip(branches, self._heads(branches), strict=True):
            stays = smt.or_(head_is_earlier, smt.not_(smt.all_equal(branch.bound, self._head_key(branch))))
            rest.append(branch._replace(test=smt.and_(branch.test, stays)))
            head_is_earlier = smt.or_(head_is_earlier, nonempty)
        return replace(queue, branches=tuple(b for b in rest if b.test is not smt.FALSE))

    def least(self, branch: Branch, comes_before: Callable[[Value, Value], Term]) -> tuple[Term, Value]:
        """Return the formula "the branch has an item", and an item that no other one `comes_before`.

        This serves for the top of a heap. `comes_before` must be a strict order, so that such an item exists.
        """
        if not branch.bound:
            return branch.test, branch.item
        # Fixed names, so that the same heap gets the same formula.
        rivals = {x: smt.variable(f"rival{i} of {len(branch.bound)}", x.sort) for i, x in enumerate(branch.bound)}
        other = Branch(tuple(rivals.values()), smt.substitute(branch.test, rivals), sym.substitute(branch.item, rivals))
        is_beaten = smt.exists(other.bound, smt.and_(other.test, comes_before(other.item, branch.item)))
        return _select(branch, self._head_key(branch._replace(ahead=None), smt.not_(is_beaten)))

    def _heads(self, branches: Sequence[Branch]) -> list[tuple[Term, Value]]:
        """Return for each branch the formula "it has an item", and its first item."""
        keys = [self._head_key(branch) for branch in branches]
        return list(map(_select, branches, keys))

    def _head_key(self, branch: Branch, is_least: Term = smt.TRUE) -> tuple[Term, ...]:
        """Return terms for the values of a branch's variables at its first item.

        The terms are fresh variables, constrained by a `HeadChoice`. They are arbitrary if the branch is empty. If the
        branch has no order, they select any item that satisfies `is_least`. The caller must ensure that a nonempty
        branch has such an item; otherwise the constraint would be unsatisfiable, and anything would follow from it.
        """
        bound, test, _, ahead = branch
        if not bound:
            return ()
        # A condition that mentions no variable of the branch does not affect which item is first.
        test = smt.and_(*(part for part in smt.conjuncts(test) if not part.free.keys().isdisjoint(bound)))
        if ahead is sym.BY_NUMBER and len(bound) == 1:  # this head has a closed formula, for any sender
            negated = smt.fresh(smt.INT)
            is_entry = smt.exists(bound, smt.and_(test, smt.eq(negated, smt.arithmetic("-", smt.ZERO, *bound))))
            return (smt.arithmetic("-", smt.ZERO, smt.greatest(negated, is_entry)),)
        chosen = smt.and_(test, is_least)
        # One choice serves the whole call, so the collection may not vary within it.
        reads_other_variable = chosen.free.keys() - {*bound, *self._inputs}
        if reads_other_variable or any(symbol.name.startswith(_LOOP_PREFIX) for symbol in chosen.symbols):
            raise Unsupported("a loop takes the first item of a collection that varies")
        # The same queue must get the same choice, whatever its variables are called.
        canonical = {x: smt.variable(f"key{i} of {len(bound)}", x.sort) for i, x in enumerate(bound)}
        queue_id = ahead, smt.substitute(chosen, canonical)
        if queue_id not in self.made:
            self.made[queue_id] = _choose_head(bound, test, chosen, ahead)
            self._inputs.update(self.made[queue_id].names)
        return self.made[queue_id].names


def _select(branch: Branch, key: Sequence[Term]) -> tuple[Term, Value]:
    """Return the formula "the branch has an item with this key", and that item."""
    at = dict(zip(branch.bound, key, strict=True))
    return smt.substitute(branch.test, at), sym.substitute(branch.item, at)


def _choose_head(
    bound: tuple[Term, ...], test: Term, chosen: Term, ahead: smt.Symbol | Callable[..., Term] | None
) -> HeadChoice:
    """Return a new choice among the values of `bound` that pass the `test`. The chosen values satisfy `chosen`."""
    names, is_head, _, _ = Branch(bound, chosen, None).freshen()  # fresh variables, and `chosen` in terms of them
    if ahead:
        is_ahead = smt.or_(smt.all_equal(names, bound), ahead(*names, *bound))
        is_head = smt.and_(is_head, is_ahead, smt.not_(ahead(*bound, *names)))
    keys = Branch(bound, test, sym.tuple_of(*bound), ahead)
    return HeadChoice(names, smt.forall(bound, smt.implies(test, is_head)), keys)
