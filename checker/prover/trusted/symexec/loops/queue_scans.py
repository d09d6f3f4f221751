"""Translates a `for` loop over a queue in which an iteration depends on earlier ones, without unrolling it.

    blocked, out = False, []
    for p in queue:
        if not blocked:
            out.append(p)
        blocked = blocked or p.is_urgent

`blocked` never goes back to False, so at the start of p's iteration it equals "some entry ahead of p is urgent". With
that formula in place of the variable, the iterations are independent: `out` becomes the comprehension `p for p in queue
if no entry ahead of p is urgent`. A loop that can be translated in this way is a *scan*. Its body may do the following:

- change a *flag*: a Boolean that it only sets or only clears, or a set that only grows or only shrinks;
- append to a list, or remove items from one;
- `break`.

`_Scan.run` finds the formulas. It executes the body twice, for an arbitrary entry of the queue:

1. from the values before the loop, only to learn which variables change;
2. from unknown values of these variables, which gives the effect of any one iteration.

From that effect it derives each flag at the start of an iteration, as above, and then all values after the loop.
"""

import ast
from contextlib import suppress
from dataclasses import replace
from functools import partial, reduce
from typing import NamedTuple

from ...smt import terms as smt
from ...smt.solver import is_valid
from ...smt.terms import Symbol, Term
from .. import values as sym
from ..checkpoints import Checkpoint
from ..encoding import shapes
from ..encoding.cells import to_cells
from ..encoding.shape_inference import infer_shape, join_shapes
from ..errors import Unsupported
from ..evaluator import FALLS_THROUGH, Evaluator, Extension, Flow, Proceed
from ..introspection.names import assigned_names
from ..syntax.control_flow import execute_iteration, join_jumps
from ..values import Branch, SymCollection, Value
from ..values.heap import OTHER_CHANGE, Write
from ..values.sites import find_sites, heap_vars_of
from . import loop_variables
from .changed_variables import Carried, order_error, rebound_names
from .loop_variables import Parts, symbols_in, variable_of
from .result_lists import opaque_sequence
from .scanned_lists import ScannedLists, require_scannable


class QueueScans(Extension):
    """Takes over the evaluator's operation `execute`, to translate a `for` loop over a queue as a scan if it is one."""

    def on_execute(self, proceed: Proceed[Flow], node: ast.stmt) -> Flow:
        """Execute one statement. Try a `for` over a queue as a scan; if that fails, as an ordinary loop."""
        if isinstance(node, ast.For) and not node.orelse and isinstance(node.iter, ast.Name | ast.Attribute):
            queue = self.evaluator.evaluate(node.iter)
            if isinstance(queue, SymCollection) and queue.ordered and self._try_scan(node, queue):
                return FALLS_THROUGH
        return proceed(node)

    def _try_scan(self, node: ast.For, queue: SymCollection) -> bool:
        """Execute the loop as a scan. If that fails, undo it and return False.

        Which heap variables the body changes shows only when it is executed. So an attempt that meets further ones is
        undone, and repeated with these among the carried variables.
        """
        before, written = Checkpoint(self.evaluator), set[str]()
        while True:
            scans: list[_Scan] = []
            with suppress(Unsupported):
                self._scan_branches(node, queue, written, scans)
                changed = dict.fromkeys(write.heap_var for write in before.writes_to_older_objects())
                require_scannable(changed.keys().isdisjoint(heap_vars_of(queue)))
                # Enclosing code sees one change of each heap variable, in place of those of the trial executions.
                before.replace_writes([Write(name, self.evaluator.path, OTHER_CHANGE) for name in changed])
                return True
            newly_written = scans[-1].carried.find_other_heap_vars() - written if scans else set()
            before.undo()
            if not newly_written:
                return False
            written |= newly_written

    def _scan_branches(self, node: ast.For, queue: SymCollection, written: set[str], scans: list[_Scan]) -> None:
        """Run a scan for each branch of the queue. Each is added to `scans` before it runs, and so may fail."""
        # The branches follow each other, so one is reached only if no earlier one has met `break`.
        no_break_yet = smt.TRUE
        for entry in sym.branches(queue):
            scan = _Scan(self.evaluator, node, entry._replace(test=smt.and_(entry.test, no_break_yet)), written)
            scans.append(scan)
            breaks = scan.run()
            no_break_yet = smt.and_(no_break_yet, smt.not_(breaks))
            require_scannable(not scan.carried.find_other_heap_vars())


class _Switch(NamedTuple):
    """How a loop changes a flag: it is `initial` until an iteration in which `when` holds sets it to `target`.

    `symbol` is the unknown that stands for the flag; for a set, its membership predicate. For `blocked` in the example
    of the module, `initial` is FALSE, `when` is `p.is_urgent`, and `target` is TRUE.
    """

    symbol: Symbol
    when: Term
    target: Term
    initial: Term


class _Scan:
    """Summarises the loop for one branch of the queue, `entry`, by executing the body for an arbitrary item of it."""

    def __init__(self, evaluator: Evaluator, node: ast.For, entry: Branch, written: set[str]) -> None:
        """`written` has the heap variables that earlier attempts have seen the body change."""
        # The loop variable, and the variables that are new in the body, have no value at the start of an iteration.
        # They hold an error instead, which is raised if they are read.
        for name in rebound_names(evaluator, node):
            if name in assigned_names([node.target]) or name not in evaluator.scope.variables:
                evaluator.bind(name, order_error(evaluator, name))
        self.carried = Carried(evaluator, node, written)
        self.evaluator, self.node, self.entry = evaluator, node, entry
        self.prefix = f"loop pass {evaluator.translation.next_serial('scan')} "
        """Begins the names of the unknowns that stand for the parts at the start of an iteration."""
        self.at_start: dict[Symbol, Term] = {}
        """For the unknown of each flag, its value at the start of an iteration, as a formula about earlier entries."""

    def run(self) -> Term:
        """Give the variables their values after the loop; return the formula "some iteration ends with `break`".

        Three dicts give a value for the path `at` of each part: `initial` before the loop, `start` at the beginning of
        an arbitrary iteration, and `after` at the end of that iteration.
        """
        evaluator, carried = self.evaluator, self.carried
        initial = {at: x for at, x in carried.parts.items() if not isinstance(x, Unsupported)}
        # Execute the body once to learn which parts change, and their types. Its obligations do not count.
        before = Checkpoint(evaluator)
        trial, _ = self._try_iteration(initial)
        before.drop_obligations()

        # Execute it again, from unknown values.
        start = {at: self._arbitrary_start(f"{self.prefix}{at}", x, trial[at]) for at, x in initial.items()}
        after, breaks = self._try_iteration(start)
        # A part that got no unknown value must not change.
        require_scannable(all(after[at] == x for at, x in initial.items() if start[at] is x))

        # Each changing part is a flag, unless it is a sequence. Express the flags by the earlier entries.
        changing = [at for at, x in initial.items() if start[at] is not x]
        flags = [at for at in changing if not sym.is_ordered(start[at])]
        switches = {at: self._summarise_flag(initial[at], start[at], after[at]) for at in flags}
        breaks = self._in_iteration(breaks)
        # From here on, only the entries count that the loop reaches: those with no `break` ahead of them.
        self.entry = entry = self.entry._replace(test=smt.and_(self.entry.test, smt.not_(self._holds_earlier(breaks))))
        before.restate_obligations(lambda formula: smt.implies(entry.test, self._in_iteration(formula)))

        lists = ScannedLists(evaluator, entry, self._in_iteration)
        for at in changing:
            if at in switches:
                final = self._flag_after_loop(start[at], switches[at])
            else:
                final = lists.summarise(initial[at], start[at], after[at], f"{self.prefix}{at}")
            carried.set_parts({at: final})
        return smt.exists(entry.bound, smt.and_(entry.test, breaks))

    def _try_iteration(self, start: Parts) -> tuple[Parts, Term]:
        """Execute the body from these values of the parts, and then restore the variables.

        Returns the values of the parts after the iteration, and the condition under which it ends with `break`.
        """
        evaluator, carried, names = self.evaluator, self.carried, dict.fromkeys(map(variable_of, start))
        before = Checkpoint(evaluator)
        carried.set_parts(start)
        with evaluator.assuming(self.entry.test, self.entry.bound):
            flow = execute_iteration(evaluator, self.node, self.entry.item)
            require_scannable(not join_jumps(evaluator, flow, ast.Break).exits)  # the body has no `return`
            carried.require_separate(names, evaluator.path)
        after: Parts = {}
        for name in names:
            after |= loop_variables.split_like(evaluator.read(name), carried.values[name], (name,))
        items = (branch.item for x in after.values() if isinstance(x, SymCollection) for branch in x.branches)
        require_scannable(not any(map(find_sites, items)))  # no collection may hold mutable objects
        before.restore_variables()
        return after, smt.or_(*(jump.test for jump in flow.exits))

    def _arbitrary_start(self, name: str, initial: Value, tried: Value) -> Value:
        """Return an arbitrary value of a part at the start of an iteration; `tried` is its value after one.

        A part that is taken for a constant gets `initial` itself, by which `run` recognises it.
        """
        if sym.is_boolean(initial):
            return loop_variables.arbitrary_like(initial, name)
        if sym.is_a(initial, *sym.SETS) and tried != initial:
            return shapes.arbitrary_value(join_shapes(infer_shape(initial), infer_shape(tried)), name)
        is_unchanged = isinstance(initial, SymCollection) and tried == initial
        if not sym.is_a(initial, tuple, list) or sym.is_vector(initial) or is_unchanged:
            return initial
        # A sequence of unknown length. The body can read its items only if all that were seen have a common shape.
        sequence = opaque_sequence(initial.kind, name)
        (items,) = sequence.branches
        with suppress(Unsupported):
            seen = (branch.item for value in (initial, tried) for branch in sym.branches(value))
            item_shapes = [infer_shape(one) for one in seen]
            if item_shapes:
                item = shapes.arbitrary_value(reduce(join_shapes, item_shapes), f"{name}.item", items.bound)
                return replace(sequence, branches=(items._replace(item=item),))
        return sequence

    def _holds_earlier(self, test: Term) -> Term:
        """Return the formula "the test holds for some entry ahead of this one"."""
        bound, ahead = self.entry.bound, self.entry.ahead
        other = self.entry._replace(item=test).freshen()
        require_scannable(bool(ahead) or not bound)  # a branch with several entries must have an order
        if not ahead:  # it has a single entry
            return smt.FALSE
        return smt.exists(other.bound, smt.and_(other.test, ahead(*other.bound, *bound), other.item))

    def _summarise_flag(self, initial: Value, start: Value, after: Value) -> _Switch:
        """Find out whether iterations only set a flag or only clear it, and when. Also record it in `at_start`."""
        # RANK, the function that gives the number of a process, is no unknown of the flag.
        shape, symbols = infer_shape(start), sorted(symbols_in(start) - {smt.RANK})
        # A flag is encoded by one function, which rules out a set whose entries have further contents.
        require_scannable(len(symbols) == 1 and join_shapes(shape, infer_shape(after)) == shape)
        (symbol,) = symbols
        require = self.evaluator.require
        # The definitions of that function before the loop, and after one iteration.
        before_loop, updated = (next(to_cells(shape, x, symbol.name, require)).value for x in (initial, after))
        for target in (smt.TRUE, smt.FALSE):
            # Suppose that the flag is not yet `target`. The iteration switches it if it is `target` afterwards.
            value = smt.expand(updated, {symbol: smt.not_(target)})
            when = value if target is smt.TRUE else smt.not_(value)
            # The condition may not read another changing part, and without it the flag must keep its value.
            if self._has_no_unknowns(when) and is_valid(smt.eq(updated, smt.ite(when, target, symbol.at_axes()))):
                self.at_start[symbol] = smt.ite(self._holds_earlier(when), target, before_loop)
                return _Switch(symbol, when, target, before_loop)
        raise Unsupported("the loop switches a flag on and off")

    def _flag_after_loop(self, start: Value, switch: _Switch) -> Value:
        """Return the final value of the unknown flag `start`: it has its target if some iteration has switched it."""
        is_switched = smt.exists(self.entry.bound, smt.and_(self.entry.test, switch.when))
        final = {switch.symbol: smt.ite(is_switched, switch.target, switch.initial)}
        return sym.map_terms(start, partial(smt.expand, definitions=final))

    def _has_no_unknowns(self, term: Term) -> bool:
        """Return whether the term is free of the unknowns that `_arbitrary_start` introduced."""
        return not any(symbol.name.startswith(self.prefix) for symbol in term.symbols)

    def _in_iteration(self, term: Term) -> Term:
        """Replace each flag in the term by its formula about the earlier entries. No other unknown may remain."""
        require_scannable(self._has_no_unknowns(term := smt.expand(term, self.at_start)))
        return term
