"""The checks and operations that `buffer_idioms` inserts into the loops that it rewrites."""

from __future__ import annotations

from collections import deque

from ..smt import terms as smt
from . import hypotheses, scopes
from . import values as sym
from .exceptions import Exceptions
from .rewrite_advice import BUFFER_LOOP, RECURSION_ADVICE
from .values import Intrinsic, SymCollection, Unsupported, Value


class Intrinsics(Exceptions):
    """The layer of the interpreter whose public methods a rewritten loop calls, each through an `Intrinsic`."""

    _barrier_before: tuple[int, str] | None = None

    def call(self, function: Value, args: list[Value], keywords: dict[str, Value]) -> Value:
        """Evaluate `function(*args, **keywords)`."""
        if isinstance(function, Intrinsic):
            return getattr(self, function.__name__)(*args)
        return super().call(function, args, keywords)

    def require_builtins(self, *names: str) -> None:
        """Raise Unsupported if the model has given one of these names another meaning."""
        for name in names:
            if not self.scope.is_builtin(name):
                raise Unsupported(f"the model redefines {name}", "give your own function another name")

    def require_current_function(self, callee: Value, is_method: Value) -> None:
        """Raise Unsupported unless a recursive call reaches the function that is running, and not an override."""
        is_bound = isinstance(callee, scopes.BoundMethod)
        function = callee.function if is_bound else callee
        is_same = function is self.scope.function and not self.scope.outer
        if not is_same or is_bound != (is_method is smt.TRUE):
            raise Unsupported("a recursive call may reach another function", RECURSION_ADVICE)
        hypotheses.assumed.add(hypotheses.SHALLOW_RECURSION)  # the loop that replaces the recursion has no limit

    def enter_queue(self, queue: Value, kind: type | None, is_rotated: Value) -> None:
        """Check the class of a queue. Forget its order if the loop may leave it rotated."""
        if not sym.is_a(queue, *([kind] if kind else [list, deque])) or getattr(queue, "is_heap", False):
            raise Unsupported(f"{sym.describe(queue)} is searched as a queue", BUFFER_LOOP)
        if is_rotated is smt.TRUE:
            self.set_contents(queue, SymCollection(queue.kind, sym.unordered_branches(queue)))

    def hide_queue(self, queue: Value, is_read_only: Value) -> None:
        """Forbid any use of the queue, and perhaps any change of an object, until `show_queue`."""
        heap = self.heap
        heap.hidden = frozenset(slot for one in sym.origins_of(queue) for slot in one.site.initial)
        if is_read_only is smt.TRUE:
            self._barrier_before = heap.barrier, heap.barrier_reason
            heap.barrier, heap.barrier_reason = heap.count, "although the loop does not start its count again"

    def show_queue(self) -> None:
        """Undo `hide_queue`."""
        self.heap.hidden = frozenset()
        if self._barrier_before:
            self.heap.barrier, self.heap.barrier_reason = self._barrier_before
            self._barrier_before = None

    def read_indexed(self, queue: Value, snapshot: Value, entry: Value) -> Value:
        """Evaluate `queue[i]`, where i was the index of the entry when the queue had the contents of `snapshot`."""
        scopes.require_unchanged(snapshot, self.iterate(queue, list))
        return entry

    def remove_indexed(self, queue: Value, snapshot: Value, entry: Value) -> None:
        """Execute `del queue[i]`."""
        self.call_method(queue, "remove", [self.read_indexed(queue, snapshot, entry)], {})

    def pop_indexed(self, queue: Value, snapshot: Value, entry: Value) -> Value:
        """Evaluate `queue.pop(i)`."""
        if not sym.is_a(queue, list):
            raise Unsupported("pop of a deque gets an index", "use a list")
        self.remove_indexed(queue, snapshot, entry)
        return entry
