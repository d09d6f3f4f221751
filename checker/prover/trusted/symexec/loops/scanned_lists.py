"""Gives a list its value after a scan (see `queue_scans`), from the effect of one iteration on an unknown list.

for p in queue:
    if p.is_urgent:
        out.append(p.id)       # `out` becomes `out + [p.id for p in queue if p.is_urgent]`
        waiting.remove(p)      # `waiting` keeps the items that no iteration removes
"""

from collections.abc import Callable
from dataclasses import dataclass

from ...smt import terms as smt
from ...smt.solver import is_valid
from ...smt.terms import Term
from .. import values as sym
from ..encoding.cells import definitions_of, to_cells
from ..encoding.shape_inference import infer_shape, join_shapes
from ..errors import READS_CHANGES, Unsupported
from ..evaluator import Evaluator
from ..values import Branch, SymCollection, Value
from .result_lists import OPAQUE_ITEM, diff_sequence


@dataclass
class ScannedLists:
    """Summarises the lists of one scan."""

    evaluator: Evaluator
    entry: Branch
    """The entries of the queue that the loop reaches."""
    in_iteration: Callable[[Term], Term]
    """Replaces each flag in a term by its formula about the earlier entries."""

    def summarise(self, initial: Value, start: SymCollection, after: Value, name: str) -> Value:
        """Return the value of a list after all iterations, which may remove items or append some, but not both.

        `initial` is the list before the loop. One iteration turns the unknown list `start` into `after`.
        """
        (old_items,) = start.branches
        # `keep_test` says which of the old items the iteration keeps, and `added` has the branches that it appends.
        # OPAQUE_ITEM stands for old items that the body cannot read.
        keep_test, added = diff_sequence(start, after)
        if not added and not any(sym.branches(initial)):
            return initial
        if not is_valid(smt.eq(keep_test, old_items.test)):  # an iteration removes items
            require_scannable(not added and old_items.item is not OPAQUE_ITEM)
            # Whether an item is kept may not depend on which other items are still in the list.
            require_scannable(set(smt.find_applications(keep_test, old_items.test.symbols)) == {old_items.test})
            remaining = tuple(self._filter_branch(b, keep_test, old_items, name) for b in sym.branches(initial))
            return SymCollection(initial.kind, remaining, ordered=sym.is_ordered(initial))
        if not added:
            return initial
        if old_items.item is not OPAQUE_ITEM:
            # Later iterations have read the new items as they read the old ones.
            shape = infer_shape(old_items.item)
            require_scannable(all(join_shapes(shape, infer_shape(b.item)) == shape for b in added))
        return self._append_for_each_entry(initial, added)

    def _append_for_each_entry(self, initial: Value, added: list[Branch]) -> SymCollection:
        """Return the list `initial`, followed by what one iteration has `added`, for each entry of the queue."""
        entry = self.entry
        # If each iteration appends at most one item, the branches merge into one that has the order of the queue.
        one_shape = len({infer_shape(b.item) for b in added}) == 1
        in_order = one_shape and not any(b.bound for b in added) and is_valid(smt.not_(sym.has_several(added)))
        if in_order:
            test = smt.or_(*(b.test for b in added))
            test = smt.TRUE if is_valid(test) else test
            added = [Branch((), test, sym.merge_cases([(b.test, b.item) for b in added]), entry.ahead)]
        appended = []
        for b in added:
            test, item = smt.and_(entry.test, self.in_iteration(b.test)), sym.map_terms(b.item, self.in_iteration)
            appended.append(Branch(entry.bound + b.bound, test, item, b.ahead if in_order else None))
        is_ordered = in_order and sym.is_ordered(initial)
        return SymCollection(initial.kind, (*sym.branches(initial), *appended), ordered=is_ordered)

    def _filter_branch(self, branch: Branch, kept: Term, unknown: Branch, name: str) -> Branch:
        """Return the items of a branch of a list that no iteration removes.

        The body was executed on a list of `unknown` items, and `kept` says that one iteration keeps such an item. An
        item of `branch` stays if `kept`, with that item in place of the unknown one, holds in every iteration.
        """
        # The test of the unknown list is an application of a predicate, `data`, to the position of an item.
        entry, is_in_list = self.entry, unknown.test.data
        # Define the functions of the unknown item so that it equals the item of `branch`, and is in the list.
        with self.evaluator.assuming(branch.test):
            shape, position = infer_shape(unknown.item), is_in_list.axes
            cells = list(to_cells(shape, branch.item, f"{name}.item", self.evaluator.require, position))
        kept = self.in_iteration(smt.expand(kept, {is_in_list: smt.TRUE} | definitions_of(cells)))
        stays = smt.forall(entry.bound, smt.implies(entry.test, kept))
        # If the list is a copy of the queue, an iteration usually removes only its own entry. Then the formula needs
        # no quantifier; the simpler one is taken if Z3 shows that it is equivalent.
        if branch.ahead and branch.ahead == entry.ahead:
            simpler = smt.substitute(smt.implies(entry.test, kept), dict(zip(entry.bound, branch.bound, strict=True)))
            simpler = smt.expand(simpler, {symbol: symbol.at_axes() for symbol in simpler.symbols})  # simplifies it
            stays = simpler if is_valid(smt.implies(branch.test, smt.eq(stays, simpler))) else stays
        return branch._replace(test=smt.and_(branch.test, stays))


def require_scannable(holds: bool) -> None:
    """Reject the loop as dependent on its order, unless this Python condition holds."""
    if not holds:
        raise Unsupported(READS_CHANGES)
