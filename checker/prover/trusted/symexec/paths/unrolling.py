"""Executes loops iteration by iteration, on a path that decides their tests.

    while progress: ...                     unrolled until it ends; a path with more iterations is refused
    for p in buffer: buffer.remove(p)       as in Python, each item is read when its iteration begins
    for k in processes: drain(queues[k])    only the iteration for the packet's sender, if the others are idle

An *idle iteration* changes no object and reaches its end. It may assign *scratch* variables, which no other iteration
and no later code may read. The order of the items is unknown, so the others must be idle both before and after the
sender's iteration. Any other loop over an unknown number of items is summarised as usual.
"""

import ast
from collections.abc import Iterator
from contextlib import suppress
from itertools import count

from ...smt import terms as smt
from ...smt.terms import Term
from .. import values as sym
from ..checkpoints import Checkpoint
from ..errors import DEPENDS_ON_ORDER, Unsupported
from ..evaluator import FALLS_THROUGH, Extension, Flow, LoopSource, Proceed
from ..introspection.names import assigned_names
from ..loops.loop_sources import CHANGES_SOURCE, is_disturbed_since
from ..syntax.control_flow import evaluate_condition, execute_iteration, join_jumps
from ..values import Branch, SymCollection, SymTuple, Value
from .decisions import Decisions

MAX_ITERATIONS = 5
"""For a `while` loop, and for the items that a `for` loop adds to its own list."""
UNDECIDED = "it is not known whether the loop goes on"
TOO_LONG = f"a loop has more than {MAX_ITERATIONS} iterations although no other packet waits"
NOT_IDLE = "the loop does something for another process than the packet's sender"


class Unrolling(Extension):
    """Unrolls the loops on a path that decides their conditions, so that each iteration is executed by itself."""

    def __init__(self, decisions: Decisions, sender: Term) -> None:
        self._decisions, self._sender = decisions, sender

    def on_execute(self, proceed: Proceed[Flow], node: ast.stmt) -> Flow:
        """Execute a statement."""
        if not isinstance(node, ast.While) or not self._decisions.is_active:
            return proceed(node)
        return self._find_exit(self._iterate_while(node)) or self.evaluator.execute_block(node.orelse)

    def on_execute_loop(self, proceed: Proceed[Flow], node: ast.For, items: Value, source: LoopSource) -> Flow:
        """Execute a `for` loop."""
        if self._decisions.is_active:
            if isinstance(items, SymTuple):
                return self._find_exit(self._iterate_for(node, items, source)) or FALLS_THROUGH
            if not self._decisions.arbitrary and (flow := self._execute_for_sender(node, items, source)):
                return flow
        with self._decisions.deciding_for(None):
            return proceed(node, items, source)

    def _find_exit(self, iterations: Iterator[Flow]) -> Flow | None:
        """Execute the iterations until one leaves the loop, and return how the loop ends then; None if none does."""
        for flow in iterations:
            if flow.falls_through is smt.FALSE:
                return join_jumps(self.evaluator, flow, ast.Break)
            if flow != FALLS_THROUGH:
                raise Unsupported(UNDECIDED)
        return None

    def _iterate_while(self, node: ast.While) -> Iterator[Flow]:
        evaluator = self.evaluator
        for done in count():
            if (test := evaluate_condition(evaluator, node.test)) is smt.FALSE:
                return
            if test is not smt.TRUE or done == MAX_ITERATIONS:
                raise Unsupported(TOO_LONG if test is smt.TRUE else UNDECIDED)
            yield join_jumps(evaluator, evaluator.execute_block(node.body), ast.Continue)

    def _iterate_for(self, node: ast.For, items: SymTuple, source: LoopSource) -> Iterator[Flow]:
        evaluator, start = self.evaluator, Checkpoint(self.evaluator)
        for index in range(len(items.items) + MAX_ITERATIONS):
            if is_disturbed_since(evaluator, node, source, start):
                items = evaluator.resolve(source.iterable)
                if not isinstance(items, SymTuple) or items.kind is not list:  # only a list's iterator is an index
                    raise Unsupported(CHANGES_SOURCE)
            if index >= len(items.items):
                return
            yield execute_iteration(evaluator, node, items.items[index])
        raise Unsupported(TOO_LONG)

    def _execute_for_sender(self, node: ast.For, items: SymCollection, source: LoopSource) -> Flow | None:
        """Execute only the iteration for the packet's sender; return None, without any effect, if others are needed."""
        evaluator, start = self.evaluator, Checkpoint(self.evaluator)
        own, others = _separate_sender(items, self._sender)
        scratch = None
        with suppress(Unsupported):
            scratch = self._require_idle(node, others, set(assigned_names([node.target])))
        if scratch is not None:
            own = [branch._replace(test=self._decisions.decide(branch.test)) for branch in own]
            own = [branch for branch in own if branch.test is not smt.FALSE]
        if scratch is None or [branch.test for branch in own] not in ([], [smt.TRUE]):
            start.undo()
            return None
        flow = self._find_exit(execute_iteration(evaluator, node, branch.item) for branch in own)
        if flow is None:
            if is_disturbed_since(evaluator, node, source, start):
                raise Unsupported(CHANGES_SOURCE)
            self._require_idle(node, others, scratch)
        return flow or FALLS_THROUGH

    def _require_idle(self, node: ast.For, others: list[Branch], scratch: set[str]) -> set[str]:
        """Raise Unsupported unless these iterations are idle. Return the scratch variables, which become unreadable."""
        evaluator = self.evaluator
        for name in scratch:
            evaluator.bind(name, Unsupported(f"{name} {DEPENDS_ON_ORDER}"))
        before, assigned = Checkpoint(evaluator), set[str]()
        for bound, test, item, _ in others:
            with (
                evaluator.assuming(test, bound),
                evaluator.read_only("for another process than the packet's sender"),
                self._decisions.deciding_for(evaluator.loop_variables),
            ):
                if execute_iteration(evaluator, node, item) != FALLS_THROUGH:
                    raise Unsupported(NOT_IDLE)
            variables = evaluator.scope.variables
            names = (before.variables.keys() | variables.keys()) - evaluator.heap.sites.keys()
            assigned |= {x for x in names if variables.get(x, sym.MISSING) is not before.variables.get(x, sym.MISSING)}
            before.restore_variables()
        if assigned <= scratch:
            return scratch
        readable = {name for name, value in before.variables.items() if not isinstance(value, Unsupported)}
        if assigned & readable:  # such as a flag, which later code is likely to read
            raise Unsupported(NOT_IDLE)
        before.undo()
        return self._require_idle(node, others, scratch | assigned)


def _separate_sender(items: SymCollection, sender: Term) -> tuple[list[Branch], list[Branch]]:
    """Split the items into single ones, among them that of the packet's sender, and branches with all others."""
    own, others = [], []
    for branch in map(Branch.freshen, items.branches):
        if not branch.bound:
            own.append(branch)
        elif [variable.sort for variable in branch.bound] == [smt.PROCESS]:
            is_sender = smt.eq(branch.bound[0], sender)
            own.append(branch._replace(test=smt.and_(is_sender, branch.test)).eliminate_determined())
            others.append(branch._replace(test=smt.and_(smt.not_(is_sender), branch.test)))
        else:
            others.append(branch)
    return own, others
