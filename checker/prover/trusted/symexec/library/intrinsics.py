"""Intrinsics: functions of the evaluator that only rewritten code calls, by an `Intrinsic` with their name.

The package `rewriting` simplifies loops over a list or deque of waiting messages. It changes syntax trees, and knows no
values. Where a rewriting is exact only for certain values, it inserts the call of an intrinsic, which raises
Unsupported for the others:

    for i, p in enumerate(Q):     enter_queue(Q, ...)     # Q must be a list or a deque
        if ready(p):              snapshot = list(Q)
            del Q[i]              for p in snapshot:
                                      if ready(p):
                                          remove_indexed(Q, snapshot, p)    # Q must still equal the snapshot

The arguments are symbolic values, so a flag such as `is_rotated` is the term TRUE or FALSE.
"""

from collections import deque

from ...assumptions import SHALLOW_RECURSION
from ...smt import terms as smt
from .. import values as sym
from ..errors import Unsupported
from ..evaluator import Evaluator
from ..introspection.classes import field_names
from ..operations.iteration import iterate
from ..operations.mutation import require_independent
from ..operations.objects import set_contents
from ..values import SymCollection, Value
from ..values.heap import Freeze
from ..values.scopes import BoundMethod
from ..values.sites import find_ancestors, find_sites, heap_vars_of


def require_builtins(evaluator: Evaluator, *names: str) -> None:
    """Raise Unsupported if the model has given one of these names another meaning."""
    for name in names:
        if not evaluator.scope.is_builtin(name):
            raise Unsupported(f"the model redefines {name}")


def require_current_function(evaluator: Evaluator, callee: Value, is_method: Value) -> None:
    """Raise Unsupported unless a recursive call reaches the function that is running, and not an override.

    The call has been rewritten as a loop. `is_method` says whether it was written as `self.name(...)`.
    """
    is_bound = isinstance(callee, BoundMethod)
    function = callee.function if is_bound else callee
    is_same = function is evaluator.scope.function and not evaluator.scope.outer
    if not is_same or is_bound != (is_method is smt.TRUE):
        raise Unsupported("a recursive call may reach another function")
    # The loop has no recursion limit, so the proof reports the assumption that Python does not reach it.
    evaluator.translation.hypotheses.add(SHALLOW_RECURSION)


def enter_queue(evaluator: Evaluator, queue: Value, kind: type | None, is_rotated: Value) -> None:
    """Check that the queue has the class `kind`; for None, a list or a deque.

    `is_rotated` says that the original loop pops and appends entries, and may stop halfway. The order of the queue is
    then forgotten, so that the proof covers every order.
    """
    if not sym.is_a(queue, *([kind] if kind else [list, deque])) or getattr(queue, "is_heap", False):
        raise Unsupported(f"{sym.describe(queue)} is searched as a queue")
    if evaluator.heap.hidden:  # the `show_queue` of this loop would reveal what is hidden
        raise Unsupported("a queue is searched while another is rotated or sorted")
    if is_rotated is smt.TRUE:
        set_contents(evaluator, queue, SymCollection(queue.kind, sym.unordered_branches(queue)))


def hide_queue(evaluator: Evaluator, queue: Value, is_read_only: Value) -> None:
    """Forbid any use of the queue, and perhaps any change of an object, until `show_queue`.

    While a rewritten loop runs, the queue has other contents than in Python, so no code may observe it. With
    `is_read_only`, no existing object may be changed either.
    """
    heap = evaluator.heap
    heap.hidden = frozenset(heap_vars_of(queue))
    if is_read_only is smt.TRUE:
        evaluator.freeze_before_queue = heap.freeze
        heap.freeze = Freeze(heap.next_serial, "although the loop does not start its count again")


def show_queue(evaluator: Evaluator) -> None:
    """Undo `hide_queue`."""
    evaluator.heap.hidden = frozenset()
    if evaluator.freeze_before_queue is not None:
        evaluator.heap.freeze, evaluator.freeze_before_queue = evaluator.freeze_before_queue, None


def read_indexed(evaluator: Evaluator, queue: Value, snapshot: Value, entry: Value) -> Value:
    """Evaluate `queue[i]`, where i was the index of the entry when the queue had the contents of `snapshot`."""
    if snapshot != iterate(evaluator, queue, list):
        raise Unsupported("the list changes before an item is deleted by its index")
    return entry


def remove_indexed(evaluator: Evaluator, queue: Value, snapshot: Value, entry: Value) -> None:
    """Execute `del queue[i]`."""
    evaluator.call_method(queue, "remove", [read_indexed(evaluator, queue, snapshot, entry)], {})


def pop_indexed(evaluator: Evaluator, queue: Value, snapshot: Value, entry: Value) -> Value:
    """Evaluate `queue.pop(i)`."""
    if not sym.is_a(queue, list):
        raise Unsupported("pop of a deque gets an index")
    remove_indexed(evaluator, queue, snapshot, entry)
    return entry


def hide_field(evaluator: Evaluator, owner: Value, name: str, is_hidden: Value) -> None:
    """Forbid or allow the use of the field `name` of an object. A heap variable in `heap.write_only` cannot be read.

    A rewritten loop removes entries from that field earlier than Python does, so its body must not see it.
    """
    origins = sym.origins_of(owner)
    if len(origins) != 1 or name not in field_names(owner.kind) or not origins[0].site.struct:
        raise Unsupported("the loop makes its buffer anew")
    heap, heap_var = evaluator.heap, origins[0].site.heap_vars[field_names(owner.kind).index(name)]
    heap.write_only = heap.write_only | {heap_var} if is_hidden is smt.TRUE else heap.write_only - {heap_var}


def require_no_lazy_read(evaluator: Evaluator, target: Value, items: Value) -> None:
    """Raise Unsupported if iterating the items runs code that reads the target."""
    require_independent(target, items)


def require_one_name(evaluator: Evaluator, value: Value) -> None:
    """Raise Unsupported if several variables of the current function may refer to this object.

    A rewritten loop removes items from this set earlier than Python does, which another name for it could observe.
    """
    heap = evaluator.heap
    own = find_ancestors(value)
    variables = [evaluator.resolve(x) for name, x in evaluator.scope.variables.items() if name not in heap.sites]

    def may_hold_object(variable: Value) -> bool:
        """Return whether an object in the variable may be this one, since their sites have a common ancestor."""
        return any(own & site.ancestors for site in find_sites(variable))

    holders = [x for x in variables if may_hold_object(x)]
    if len(holders) > 1:
        raise Unsupported("a set has two names, and loses its items after the loop")


def keep_in_error(evaluator: Evaluator, *args: Value) -> None:
    """Stand for the creation of an exception with these arguments. A handler can do no more than format them."""
    evaluator.heap.error_arguments += args
    evaluator.format_values(list(args))
