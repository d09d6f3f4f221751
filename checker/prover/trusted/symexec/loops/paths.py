"""Executes code symbolically path by path, instead of merging the two sides of each `if`.

    if packet.sender == me:    # path 1 has the guard sender == me, and never reaches the loop
        return Step(state)
    while ready := ...:        # path 2 has the guard sender != me, and always reaches it

The prover makes each iteration of such a loop a step of its own. For that, `buffer_loops` must cut a method at its
loop, which needs paths on which the loop is either certainly reached or not at all. The guard of a path is the SMT
formula under which it is taken. A path is found by running the code again from its beginning, with a list of
*decisions*: the outcomes of its tests so far. `explore_paths` tries all such lists, so the guards cover every case.

The guard is not `evaluator.path`: that remains the condition of the enclosing `if` statements that are merged as usual.
"""

import ast
from collections.abc import Callable, Iterator, Sequence

from ...smt import terms as smt
from ...smt.solver import is_valid
from ...smt.terms import Term
from .. import values as sym
from ..errors import Location, Unsupported
from ..evaluator import FALLS_THROUGH, Extension, Flow, Proceed
from ..rewriting.while_rewriting import normalise_loops
from ..translation.handlers import Move, SymbolicProtocol
from ..translation.methods import create_evaluator
from .changed_variables import Carried, has_break
from .loop_variables import PartPath
from .queue_scans import QueueScans

MAX_PATHS = 40
"""Paths multiply with each `if`, and each is executed from the beginning and becomes a step of its own."""


class ExecutionPath(Extension):
    """Executes one path. `decisions` has the outcome of each test that may go either way; `guard` conjoins them.

    `protocol` has what is known of the whole model, and `location` is the file and the line of the code. The path has
    an `evaluator` of its own. `extend` returns further extensions for it, which get each operation first.
    """

    def __init__(
        self,
        protocol: SymbolicProtocol,
        location: Location,
        decisions: Sequence[bool],
        extend: PathExtender | None = None,
    ) -> None:
        self.protocol = protocol
        self.evaluator = create_evaluator(protocol, location, *(extend(self) if extend else ()), self, QueueScans())
        self.decisions, self.guard, self._decisions_used = list(decisions), smt.TRUE, 0

    @property
    def is_certain(self) -> bool:
        """Whether the current code runs exactly once on this path: in no merged `if`, and in no summarised loop."""
        return self.evaluator.path is smt.TRUE and not self.evaluator.is_in_loop

    def forks_here(self) -> bool:
        """Return whether an `if` in the current function forks instead of merging."""
        return self.is_certain

    def next_decision(self) -> bool:
        """Return the outcome of the next undetermined test; True once the given decisions are used up."""
        if self._decisions_used == len(self.decisions):
            self.decisions.append(True)
        self._decisions_used += 1
        return self.decisions[self._decisions_used - 1]

    def fork(self, test: Term) -> bool:
        """Return the value of the test on this path. Take a decision unless the guard determines it."""
        cases = {True: test, False: smt.not_(test)}
        for answer, case in cases.items():
            if case is not smt.FALSE and is_valid(smt.implies(self.guard, case)):
                return answer
        self.guard = smt.and_(self.guard, cases[answer := self.next_decision()])
        return answer

    def on_require(self, proceed: Proceed[None], condition: Term, text: str) -> None:
        """Record the condition as a proof obligation under this path's guard."""
        proceed(smt.implies(self.guard, condition), text)

    def on_execute_if(
        self, proceed: Proceed[Flow], test: Term, yes: Sequence[ast.stmt], no: Sequence[ast.stmt]
    ) -> Flow:
        """Execute only the side of an `if` that this path takes, wherever the path forks."""
        return proceed(smt.constant(self.fork(test)) if self.forks_here() else test, yes, no)


PathExtender = Callable[[ExecutionPath], Sequence[Extension]]


def explore_paths[AnyPath: ExecutionPath](follow: Callable[[list[bool]], AnyPath]) -> Iterator[AnyPath]:
    """Yield all paths; `follow` executes the first one that begins with the given decisions. Raises Unsupported.

    For two independent tests, the prefixes are [], [False], [True, False] and [False, False], which give the paths with
    the outcomes (True, True), (False, True), (True, False) and (False, False).
    """
    prefixes: list[list[bool]] = [[]]
    for prefix in prefixes:
        yield (path := follow(prefix))
        # The path has answered each new test with True. Each of these answers gives another path, with False.
        prefixes += [[*path.decisions[:i], False] for i in range(len(prefix), len(path.decisions))]
        if len(prefixes) > MAX_PATHS:
            raise Unsupported(f"more than {MAX_PATHS} paths lead to a loop or through it")


Loop = ast.While | ast.For


class MethodPath(ExecutionPath):
    """Executes one path through a method. The callback `at_loop` runs instead of its loop."""

    at_loop: Callable[[MethodPath, Loop], None]
    """Set by the caller before the execution."""
    moves: list[Move]
    """The steps that the method returns on this path; set by the caller after the execution."""
    carried: Carried
    """The variables and objects that the loop changes, with their values before it; set when the loop is reached."""
    loop_location: Location | None = None
    """The file and the line of the loop; None unless the path has reached one."""
    queue: PartPath | None = None
    """For a `for` loop, the variable, with any field indexes, that holds the entries which are still to come."""

    def only_move(self) -> Move:
        """Return the one unconditional move that follows the loop. Raises Unsupported if there is no such move."""
        if not self.loop_location or [(move.bound, move.guard) for move in self.moves] != [((), smt.TRUE)]:
            raise Unsupported("the method does not always give one Step after its loop")
        return self.moves[0]

    def forks_here(self) -> bool:
        """Return whether an `if` forks here, as each one before the loop does."""
        return self.is_certain and not self.loop_location

    def on_execute_block(self, proceed: Proceed[Flow], statements: Sequence[ast.stmt]) -> Flow:
        """Normalise the loops among the statements, and execute them in sequence."""
        return proceed(normalise_loops(statements, self.evaluator.scope))

    def on_execute(self, proceed: Proceed[Flow], node: ast.stmt) -> Flow:
        """Execute one statement. A `while`, or a `for` with `break` that changes its queue, goes to `at_loop`."""
        if not isinstance(node, Loop) or node.orelse or not self.forks_here():
            return proceed(node)
        if isinstance(node, ast.For) and not self._find_queue(node):
            return proceed(node)
        self.loop_location = self.evaluator.location
        # The mutable objects that earlier attempts have seen this loop change.
        known_changes = self.protocol.written_heap_vars.setdefault(self.loop_location, set())
        self.carried = Carried(self.evaluator, node, known_changes)
        self.at_loop(self, node)
        return FALLS_THROUGH

    def _find_queue(self, loop: ast.For) -> bool:
        """Return whether the loop has a `break`, and goes through a tuple of known order whose variable it assigns.

        An example is `for p in waiting: if not ready(p): break; waiting = waiting[1:]`. This also sets `queue`.
        """
        is_named = isinstance(loop.iter, ast.Name | ast.Attribute)
        items = self.evaluator.evaluate(loop.iter) if has_break(loop) and is_named else None
        # The variables and fields that the loop assigns, with their values before it. The queue must be among them.
        changed = Carried(self.evaluator, loop, written=()).parts
        self.queue = next((path for path, value in changed.items() if value is items), None)
        return self.queue is not None and sym.is_a(items, tuple) and sym.is_ordered(items)
