"""Executes a loop over one sender's queue, within a loop over all senders that is in turn inside a buffer loop.

    while progress:                                # the buffer loop, whose iterations are steps
        progress = False
        for queue in pending.values():             # the inner loop (see `inner_loops`), for an arbitrary sender
            while queue and ready(queue[0]):       # the nested loop; or `for p in list(queue):`
                deliver(queue.popleft())
                progress = True

The body of the nested loop runs once: if its test holds, or for an arbitrary entry. So each iteration of it that has an
effect is a step, and the buffer loop ends if no sender and no entry has one. That covers Python's runs because:

- The code before the nested loop has no effect. Each step runs it again, so the proof must show that its conditions and
  its variables stay as they are (`entries`).
- An iteration reads no variable of an earlier one, apart from those that the steps keep. Nor does it change an object
  that the code before the nested loop has created, since each step creates that anew.
- A `for` goes on after an entry without an effect, so a pass without an effect has tried all entries.
- A `while` ends at an iteration without an effect, which would otherwise repeat for ever.
- No code follows a nested loop that goes on after an effect, since Python would run that code only once.
"""

import ast
from collections.abc import Callable, Collection, Sequence

from ...smt import terms as smt
from ...smt.solver import is_valid
from ...smt.terms import Term
from .. import values as sym
from ..checkpoints import Checkpoint
from ..errors import Unsupported
from ..evaluator import Evaluator, Flow
from ..introspection.names import assigned_names
from ..rewriting.while_rewriting import body_with_test
from ..syntax.control_flow import join_jumps
from ..values import Branch, SymCollection
from ..values.heap import LOST
from ..values.sites import heap_vars_of
from .changed_variables import order_errors, rebound_names
from .loop_sources import CHANGES_SOURCE
from .paths import Loop


class NestedLoop:
    """The loop `node` in the body of the loop `outer` over the senders. The variables `kept` outlive an iteration."""

    def __init__(self, evaluator: Evaluator, outer: ast.For, node: Loop, kept: Collection[str]) -> None:
        self.evaluator, self.outer, self.node, self.kept = evaluator, outer, node, kept
        self.bound: tuple[Term, ...] = ()
        """The variables that stand for the entry of a `for`. They are the same in each execution."""
        self.entries: Branch | None = None
        """If the loop may go on after an effect: its iterations, each with the values that it reads."""

    def execute(self, items: SymCollection | None) -> tuple[Flow, Term, Term]:
        """Execute one iteration, and return its flow, and the conditions that it goes on and that it breaks.

        `items` are those of a `for`.
        """
        evaluator, node = self.evaluator, self.node
        local = order_errors(evaluator, (name for name in rebound_names(evaluator, node) if name not in self.kept))
        evaluator.scope.variables |= local
        if isinstance(node, ast.While):
            is_entered, flow = smt.TRUE, evaluator.execute_block(body_with_test(node))
        else:
            _, is_entered, item, _ = self._take_entry(items)
            evaluator.assign(node.target, item)
            flow = evaluator.execute_if(is_entered, node.body, [])
        flow = join_jumps(evaluator, flow, ast.Continue)
        goes_on = smt.and_(is_entered, flow.falls_through)
        breaks = smt.or_(*(jump.test for jump in flow.exits if jump.kind is ast.Break))
        flow = join_jumps(evaluator, flow, ast.Break)
        evaluator.scope.variables |= local
        return flow, goes_on, breaks

    def try_out(self, items: SymCollection | None, find_effect: Callable[[], Term], first_site: int) -> Flow:
        """Execute one iteration on trial, check the conditions above, and set `entries`. Raises Unsupported.

        `find_effect` returns the condition that the trial of the outer loop has had an effect so far. The objects
        of that trial have the sites from `first_site` on.
        """
        evaluator, before = self.evaluator, Checkpoint(self.evaluator)
        if find_effect() is not smt.FALSE:
            raise Unsupported("the loop over the senders changes something before its inner loop")
        if isinstance(self.node, ast.For) and not set(assigned_names([self.node.target])).isdisjoint(self.kept):
            raise Unsupported("the variable of the loop over a queue has a value before that loop")
        temporary = (name for name in rebound_names(evaluator, self.outer) if name not in self.kept)
        values = [evaluator.scope.variables[name] for name in temporary]
        inputs = [evaluator.resolve(value) for value in values if not isinstance(value, Unsupported)]
        flow, goes_on, breaks = self.execute(items)
        for write in before.writes_to_older_objects():
            site = evaluator.heap.sites[write.heap_var]
            if site.serial >= first_site and not (write.how == LOST and site.is_view):
                raise Unsupported(f"the loop over a queue changes {site.name}, which is made anew for each sender")

        def holds(premise: Term, conclusion: Term) -> bool:
            return is_valid(smt.implies(smt.and_(evaluator.path, premise), conclusion))

        has_effect = smt.or_(find_effect(), *(jump.test for jump in flow.exits))
        if items is None and not holds(goes_on, has_effect):
            raise Unsupported("the loop over a queue may repeat an iteration that changes nothing")
        if items is not None and not holds(breaks, has_effect):
            raise Unsupported("the loop over a queue stops at an entry that it leaves there")
        if holds(goes_on, smt.not_(has_effect)):
            return flow
        if not _ends_with(self.outer.body, self.node):
            raise Unsupported("the loop over the senders has more code after its inner loop")
        if any(write.heap_var in heap_vars_of(items) for write in before.later_writes()):
            raise Unsupported(CHANGES_SOURCE)
        # A number that nothing constrains tells the iterations of a `while` apart.
        entry = Branch((smt.fresh(smt.INT),), smt.TRUE, None) if items is None else self._take_entry(items)
        self.entries = Branch(entry.bound, smt.and_(evaluator.path, entry.test), sym.tuple_of(entry.item, *inputs))
        return flow

    def _take_entry(self, items: SymCollection | None) -> Branch:
        """Return the only branch of the items, in terms of `bound`."""
        (entry,) = sym.branches(items)
        self.bound = self.bound or entry.bound
        names = dict(zip(entry.bound, self.bound, strict=True))
        return Branch(self.bound, smt.substitute(entry.test, names), sym.substitute(entry.item, names))


def _ends_with(block: Sequence[ast.stmt], loop: Loop) -> bool:
    """Return whether the loop is the last statement of the block, or of a branch of its last statement."""
    match block:
        case [*_, ast.If(_, yes, no)]:
            return _ends_with(yes, loop) or _ends_with(no, loop)
    return bool(block) and block[-1] is loop
