"""Evaluates what a `for` loop iterates over, its *loop source*, and finds out whether the body changes it.

The evaluator computes all items before the loop, whereas Python reads them one by one while the loop runs:

    for k in pending:
        pending.append(k + 1)    # Python would see the new item, and the formulas would not

To stay sound, `evaluate_source` notes in a `LoopSource` everything on which the items may depend. After executing the
body, the caller asks `disturbs_source`. If so, it refuses the loop, unless `evaluate_source_again` shows that the items
stay the same.
"""

import ast
from collections.abc import Sequence

from .. import values as sym
from ..checkpoints import Checkpoint
from ..errors import Unsupported
from ..evaluator import Evaluator, LoopSource
from ..introspection.names import mentioned_names
from ..operations.iteration import iterate
from ..values import Value, all_parts
from ..values.scopes import OneShotIterator
from ..values.sites import find_sites, heap_vars_of
from .changed_variables import rebound_names

CHANGES_SOURCE = "the loop changes what it iterates over"


def evaluate_source(evaluator: Evaluator, node: ast.For) -> tuple[Value, LoopSource]:
    """Return the items of a loop, and a description of what they depend on while it runs. Raises Unsupported."""
    first_new_site = evaluator.heap.next_serial
    # The values of the variables that the expression after `in` mentions.
    mentioned = [evaluator.scope.find(name) for name in mentioned_names(node.iter)]
    # Among their parts, the iterators, lambdas and the like (`Transient`). These may read things that the expression
    # does not mention, and do so only while the loop runs.
    lazy_readers = [part for value in mentioned for part in all_parts(value) if isinstance(part, sym.Transient)]
    _require_variables_stay(evaluator, node, lazy_readers)

    iterable = evaluator.unwrap(evaluator.evaluate(node.iter))  # the proof must show that it is not None
    has_own_iterator = isinstance(iterable, sym.SymTuple) and not sym.is_sequence(iterable)
    is_lazy = isinstance(iterable, OneShotIterator) or has_own_iterator
    if is_lazy:
        watched = _find_heap_vars_read_lazily(evaluator, mentioned, lazy_readers, first_new_site)
    else:  # a plain collection depends only on its own contents
        watched = set(heap_vars_of(iterable))
    return iterate(evaluator, iterable), LoopSource(node.iter, iterable, watched, is_lazy)


def _require_variables_stay(evaluator: Evaluator, node: ast.For, lazy_readers: Sequence[Value]) -> None:
    """Raise Unsupported if the loop assigns a variable that one of these iterators or lambdas might still read."""
    scope = evaluator.scope
    # An iterator that existed before the current function was called cannot see that function's variables.
    older_iterators = evaluator.iterators[: scope.iterators_before]
    may_read_variables = any(reader not in older_iterators for reader in lazy_readers)
    if may_read_variables and any(name in scope.variables for name in rebound_names(evaluator, node)):
        raise Unsupported("the loop may change what its iterator still reads")


def _find_heap_vars_read_lazily(
    evaluator: Evaluator, mentioned: Sequence[Value], lazy_readers: Sequence[Value], first_new_site: int
) -> set[str]:
    """Return the heap variables of all objects that Python may read when it computes the next item of a lazy source.

    These are the objects within the `mentioned` values, those that evaluating the source has created (from the serial
    number `first_new_site` on), and all that existed when one of the `lazy_readers` was created.
    """
    heap = evaluator.heap
    # An iterator knows how many objects existed at its creation. Any other reader may reach all objects.
    visible = max((getattr(reader, "sites_before", heap.next_serial) for reader in lazy_readers), default=0)
    names = {name for name, site in heap.sites.items() if site.serial < visible or site.serial >= first_new_site}
    reachable = find_sites(*(heap.resolve(value, evaluator.memory) for value in mentioned))
    return names.union(*(site.heap_vars for site in reachable))


def disturbs_source(evaluator: Evaluator, node: ast.For, source: LoopSource, written: set[str]) -> bool:
    """Return whether the loop, whose body has changed the heap variables `written`, may change its own items."""
    # A lazy source, such as `(x for x in xs if x > limit)`, also reads its variables again for each item.
    if source.is_lazy and set(rebound_names(evaluator, node)).intersection(mentioned_names(source.node)):
        return True
    return not source.watched.isdisjoint(written)


def is_disturbed_since(evaluator: Evaluator, node: ast.For, source: LoopSource, checkpoint: Checkpoint) -> bool:
    """Return whether the iterations since the checkpoint may have changed the items of their loop."""
    return disturbs_source(evaluator, node, source, {write.heap_var for write in checkpoint.later_writes()})


def evaluate_source_again(evaluator: Evaluator, source: LoopSource) -> Value:
    """Return the items that the source has now, in the middle of the loop."""
    first_new_site = evaluator.heap.next_serial
    # Python evaluates the expression only once, so this second evaluation must change no object.
    with evaluator.read_only("in the head of a loop"):
        items = iterate(evaluator, evaluator.evaluate(source.node))
    # The objects that it has created are only copies of Python's. Marking them as shared refuses any change of them.
    for site in find_sites(items):
        site.is_shared |= site.serial >= first_new_site
    if not source.skips_first:
        return items
    if not sym.is_padded(items):
        raise Unsupported(CHANGES_SOURCE)
    return sym.unpad(items).rest
