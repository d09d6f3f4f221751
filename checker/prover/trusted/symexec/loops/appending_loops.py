"""Translates a `for` loop over a queue that reads a list to which it appends.

    for m in packet.control:
        if m not in past:      # the other iterations add other messages, so this test could be made before the loop
            past.append(m)

The body is executed for an arbitrary item, from the values before the loop, and its *additions* are recorded. It is
then executed again, with the additions of all earlier items in place. If Z3 shows that it adds the same, then by
induction every iteration does, and the loop appends all these additions in the order of its items. Any other loop is
left to the evaluator.
"""

import ast
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field
from functools import partial

from ...smt import terms as smt
from ...smt.solver import is_valid
from ...smt.terms import Term
from .. import values as sym
from ..checkpoints import Checkpoint
from ..errors import Unsupported
from ..evaluator import FALLS_THROUGH, Extension, Flow, LoopSource, Proceed, Raised
from ..introspection.names import assigned_names
from ..state import temporarily
from ..syntax.control_flow import execute_iteration
from ..values import Branch, SymCollection, SymTuple, Value
from ..values.heap import LOST
from ..values.scopes import Scope
from ..values.sites import find_sites
from .changed_variables import has_exit, order_errors, rebound_names
from .loop_sources import is_disturbed_since

Additions = dict[str, list[Branch]]
"""For each variable, the items that an iteration adds to it."""


class _NotIndependent(Exception):
    """A loop does more than add items that are independent of each other."""


@dataclass
class _Recording:
    """What one iteration adds to the objects and the variables that are older than it."""

    scope: Scope
    """The scope of the function that has the loop."""
    growing: set[str]
    """The variables that hold a tuple or a frozenset before the loop, and that its body assigns."""
    first_site: int
    """The serial number of the first object that the iteration may create."""
    outer_path: Term
    """The condition under which the loop is reached."""
    bound: tuple[Term, ...]
    """The SMT variables that stand for the item of the iteration."""
    additions: Additions = field(default_factory=dict)
    writers: dict[str, Callable[[Value], None]] = field(default_factory=dict)
    """For each variable, a function that gives it a new value."""


class AppendingLoops(Extension):
    """The loop strategy that executes a loop over a queue by recording what one iteration adds."""

    def __init__(self) -> None:
        self._recording: _Recording | None = None
        """Set while the body of a loop is being executed and recorded."""

    def on_execute_loop(self, proceed: Proceed[Flow], node: ast.For, items: Value, source: LoopSource) -> Flow:
        """Execute a loop over a queue by its additions if that is possible, and otherwise as usual."""
        is_queue = isinstance(items, SymCollection) and items.ordered
        is_inner_loop = self._recording or self.evaluator.is_in_loop or self.evaluator.loop_variables
        if is_queue and not has_exit(node) and not is_inner_loop and self._try_by_additions(node, items, source):
            return FALLS_THROUGH
        before = self._copy_additions()
        flow = proceed(node, items, source)
        # This loop may be inside one that is being recorded. If its length is unknown (it is over no SymTuple), its
        # body has run only on trial, and what that has added is not what the real loop adds.
        if not isinstance(items, SymTuple) and self._copy_additions() != before:
            raise _NotIndependent
        return flow

    def _try_by_additions(self, node: ast.For, queue: Value, source: LoopSource) -> bool:
        """Execute the loop by its additions. If that fails, undo it and return False."""
        before = Checkpoint(self.evaluator)
        with suppress(_NotIndependent, Unsupported):
            for branch in sym.branches(queue):
                self._append_for_all(node, branch)
            # The loop must not have changed the collection over which it iterates.
            if not is_disturbed_since(self.evaluator, node, source, before):
                return True
        before.undo()
        return False

    def on_find_raised(
        self, proceed: Proceed[list[Raised]], statement: ast.stmt, handlers: list[ast.ExceptHandler]
    ) -> list[Raised]:
        """Find the errors of a statement in a `try`. That executes it on trial, so undo what it has recorded."""
        before = self._copy_additions()
        raised = proceed(statement, handlers)
        if self._recording:
            self._recording.additions = before
        return raised

    def _copy_additions(self) -> Additions:
        return {name: list(added) for name, added in self._recording.additions.items()} if self._recording else {}

    def _append_for_all(self, node: ast.For, branch: Branch) -> None:
        """Execute the iterations for one branch of the items: a single item, or a part of a queue.

        With `past = [a]` and the queue Q, the loop at the top of this file takes three steps:

        1. `first`: starting from `[a]`, the iteration for an item m adds `m if m != a`.
        2. `second`: starting from `[a]` and the `first` additions of all items before m, it must provably add the same.
           Otherwise _NotIndependent is raised. A single item has no `bound` variables, and skips this step.
        3. `past` becomes `[a] + [m for m in Q if m != a]`.
        """
        before = Checkpoint(self.evaluator)
        first = self._record_iteration(node, branch, lambda: None)
        if branch.bound:
            before.drop_obligations()  # those of the second execution cover every iteration
            of_earlier_items = _for_earlier_items(branch)
            second = self._record_iteration(node, branch, partial(self._add, first, of_earlier_items))
            if not branch.ahead or not self._are_same(first.additions, second.additions):
                raise _NotIndependent
        self._add(first, lambda added: Branch(branch.bound, added.test, added.item, branch.ahead).freshen())
        # The other variables that the body assigns hold an error from now on, which reading them raises.
        temporary = [name for name in rebound_names(self.evaluator, node) if name not in first.growing]
        self.evaluator.scope.variables |= order_errors(self.evaluator, temporary)

    def _add(self, recording: _Recording, for_items: Callable[[Branch], Branch]) -> None:
        """Give each variable the additions of an iteration, which `for_items` extends to many items."""
        for name, added in recording.additions.items():
            old = self.evaluator.read(name)
            is_ordered = old.kind not in sym.SETS and (sym.is_ordered(old) or is_ordered_dict(old))
            # Unless it is a set, the result must have a known order. That needs at most one addition in each iteration.
            if old.kind not in sym.SETS and (len(added) > 1 or not is_ordered):
                raise _NotIndependent
            branches = (*sym.branches(old), *map(for_items, added))
            recording.writers[name](SymCollection(old.kind, branches, ordered=is_ordered))

    def _record_iteration(self, node: ast.For, branch: Branch, prepare: Callable[[], None]) -> _Recording:
        """Call `prepare`, execute the body for the branch's item, and undo both. Return what the body has added."""
        scope, checkpoint = self.evaluator.scope, Checkpoint(self.evaluator)
        rebound, targets = rebound_names(self.evaluator, node), assigned_names([node.target])
        # Of the variables that the loop assigns, a tuple or a frozenset may grow, as by `past += (m,)`. The others are
        # temporary: they hold an error until the iteration assigns them.
        growing = {n for n in rebound if n not in targets and sym.is_a(scope.variables.get(n), tuple, frozenset)}
        prepare()
        scope.variables |= order_errors(self.evaluator, (name for name in rebound if name not in growing))
        before = dict(scope.variables)
        recording = _Recording(scope, growing, self.evaluator.heap.next_serial, self.evaluator.path, branch.bound)
        with temporarily(self, _recording=recording), self.evaluator.assuming(branch.test, branch.bound):
            execute_iteration(self.evaluator, node, branch.item)
        # The body may change only what was recorded, its temporary variables, and heap variables that became unreadable
        # (LOST) as aliases of a changed object. The final write of the additions makes those unreadable again.
        lost = {write.heap_var for write in checkpoint.later_writes() if write.how == LOST}
        changed = {name for name, value in before.items() if scope.variables.get(name) is not value}
        if changed - recording.additions.keys() - lost - (set(rebound) - growing):
            raise _NotIndependent
        checkpoint.restore_variables()
        checkpoint.replace_writes(())
        return recording

    def on_bind(self, proceed: Proceed[None], name: str, value: Value) -> None:
        """Give a variable a value, and record that if it belongs to a loop that is being recorded."""
        if (recording := self._recording) and self.evaluator.scope is recording.scope and name in recording.growing:
            self._record(recording, name, value, partial(self.evaluator.bind, name))
        proceed(name, value)

    def on_write(self, proceed: Proceed[None], target: Value, part: int, value: Value, how: str) -> None:
        """Store the value in part number `part` of an object. Record that if the object is older than the iteration."""
        recording, origins = self._recording, sym.origins_of(target)
        if recording and any(site.serial < recording.first_site for site in sym.sites_of(target)):
            # The target must be one definite object, and not one of a family with indexes, as the rows of a matrix are.
            (test, site, indexes), *others = origins
            if others or test is not smt.TRUE or indexes != () or part >= len(site.heap_vars):
                raise _NotIndependent
            store = partial(self.evaluator.write, target, part)
            self._record(recording, site.heap_vars[part], value, lambda new: store(new, how))
        proceed(target, part, value, how)

    def _record(self, recording: _Recording, name: str, new: Value, writer: Callable[[Value], None]) -> None:
        """Record the items that `new` appends to the value of the variable `name`.

        After `if m not in past: past.append(m)`, the addition is the item m with the test `m not in past`. Raises
        _NotIndependent for any other change, such as a removal or a reordering.
        """
        old, outer = self.evaluator.read(name), smt.conjuncts(recording.outer_path)
        if self.evaluator.loop_variables != recording.bound:  # the change is made in an inner loop
            raise _NotIndependent
        added = _find_appended(old, new)
        # The condition of the addition is the part of the current path condition that has arisen within the loop.
        path = smt.and_(*(part for part in smt.conjuncts(self.evaluator.path) if part not in outer))
        recording.additions.setdefault(name, []).extend(one._replace(test=smt.and_(path, one.test)) for one in added)
        recording.writers[name] = writer

    def _are_same(self, first: Additions, second: Additions) -> bool:
        """Return whether two executions of an iteration provably add the same items."""
        if {name: len(added) for name, added in first.items()} != {name: len(added) for name, added in second.items()}:
            return False
        pairs = (pair for name in first for pair in zip(first[name], second[name], strict=True))
        same = (smt.and_(smt.eq(a.test, b.test), smt.implies(a.test, sym.equal(a.item, b.item))) for a, b in pairs)
        return is_valid(smt.implies(self.evaluator.path, smt.and_(*same)))


def _find_appended(old: Value, new: Value) -> list[Branch]:
    """Return the single, immutable items that `new` has after those of `old`. Raises _NotIndependent otherwise."""
    is_plain = sym.is_a(old, tuple, list, dict, *sym.SETS) and not getattr(old, "default", None)  # as a Counter has
    if not is_plain or not sym.is_a(new, old.kind) or find_sites(new):
        raise _NotIndependent
    before, after = list(sym.branches(old)), list(sym.branches(new))
    kept, added = after[: len(before)], after[len(before) :]
    keeps_items = list(map(_canonical, kept)) == list(map(_canonical, before))
    keeps_order = old.kind in sym.SETS or sym.is_ordered(new)
    if not keeps_items or not keeps_order or any(branch.bound for branch in added):
        raise _NotIndependent
    return added


def _for_earlier_items(branch: Branch) -> Callable[[Branch], Branch]:
    """Return a function that turns the addition of the branch's current item into those of all items before it."""
    # `twin` is a second arbitrary item of the queue, and `is_earlier` says that it precedes the current one.
    names = {x: smt.fresh(x.sort) for x in branch.bound}
    twin = Branch(tuple(names.values()), smt.TRUE, None, branch.ahead)
    is_earlier = smt.and_(twin.is_ahead_of(branch), smt.not_(smt.all_equal(twin.bound, branch.bound)))

    def of_earlier_item(added: Branch) -> Branch:
        test = smt.and_(smt.substitute(added.test, names), is_earlier)
        return Branch(twin.bound, test, sym.substitute(added.item, names), branch.ahead)

    return of_earlier_item


def _canonical(branch: Branch) -> Branch:
    """Return the branch with standard names for its variables, so that `==` can compare two branches."""
    names = {x: smt.variable(f"item{i}", x.sort) for i, x in enumerate(branch.bound)}
    item = sym.substitute(branch.item, names)
    return Branch(tuple(names.values()), smt.substitute(branch.test, names), item, branch.ahead)


def is_ordered_dict(value: Value) -> bool:
    """Return whether the value is a plain dict whose order is known, as that of an empty one is."""
    is_dict = isinstance(value, SymCollection) and value.kind is dict and not value.default
    return is_dict and (value.ordered or not value.branches)
