"""The prover's symbolic versions of `zip`, `enumerate`, `map`, `filter`, `next` and the functions of `itertools`.

The items of an iterator are computed at once. `make_iterator` wraps them, so that a second use is refused.

Items can be paired by position only if their sequences have one *sequence layout*: the same known length, or one item
for each process, or that and one more in front. `zip(V, W)` is the vector whose item for p is (V(p), W(p)).
"""

import itertools
from collections.abc import Sequence
from functools import partial
from typing import Any

from ...smt import terms as smt
from .. import values as sym
from ..errors import Unsupported
from ..evaluator import Evaluator
from ..operations.iteration import iterate, keep_items, make_iterator, map_items
from ..operations.sorting import apply_key
from ..values import MISSING, Branch, SymCollection, SymTuple, Value
from ..values.item_order import flatten
from ..values.scopes import OneShotIterator, Slice


def zip_items(evaluator: Evaluator, *iterables: Value, strict: Value = None) -> Value:
    """Evaluate `zip`, for one collection, or for several of one layout."""
    sym.to_bool(strict)  # Python tests it
    sequences = [iterate(evaluator, iterable) for iterable in iterables]
    if len(sequences) == 1:
        return make_iterator(evaluator, map_items(evaluator, sequences[0], sym.tuple_of))
    return make_iterator(evaluator, _pair_by_position(sequences))


def _pair_by_position(sequences: Sequence[Value]) -> Value:
    """Return the sequence of the tuples of corresponding items. Raises Unsupported unless all have one layout."""
    if all(isinstance(x, SymTuple) for x in sequences) and len({len(x.items) for x in sequences}) == 1:
        return sym.tuple_of(*map(sym.tuple_of, *(sequence.items for sequence in sequences)))
    if sequences and all(map(sym.is_vector, sequences)):
        return sym.vector(tuple, lambda p: sym.tuple_of(*(sequence.at(p) for sequence in sequences)))
    if sequences and all(map(sym.is_padded, sequences)):
        first_items, vectors = zip(*map(sym.unpad, sequences), strict=True)
        return sym.pad(sym.tuple_of(*first_items), _pair_by_position(vectors))
    raise Unsupported("items are paired by their positions")


def enumerate_items(evaluator: Evaluator, iterable: Value, start: Value = smt.ZERO) -> Value:
    """Evaluate `enumerate`, for a sequence whose layout is known."""
    items, start = iterate(evaluator, iterable), sym.to_int(start)
    if isinstance(items, SymTuple):
        pairs = (sym.tuple_of(smt.plus(start, i), x) for i, x in enumerate(items.items))
        return make_iterator(evaluator, sym.tuple_of(*pairs))
    if items.padded:
        indexes = sym.pad(start, sym.vector(tuple, lambda p: smt.arithmetic("+", smt.RANK(p), start)))
    else:
        indexes = sym.vector(tuple, lambda p: smt.arithmetic("+", smt.plus(smt.RANK(p), -1), start))
    return zip_items(evaluator, indexes, items)


def transpose_rows(evaluator: Evaluator, rows: SymCollection) -> Value:
    """Evaluate `zip(*rows)` for a matrix: a vector of vectors."""
    if not rows.vector or not sym.is_vector(rows.branches[0].item):
        raise Unsupported("zip(*rows) is applied to something other than a matrix over the processes")
    return make_iterator(evaluator, sym.vector(tuple, lambda q: sym.vector(tuple, lambda p: rows.at(p).at(q))))


def map_function(evaluator: Evaluator, function: Value, /, *iterables: Value) -> Value:
    """Evaluate `map(function, *iterables)`."""
    rows = iterate(evaluator, zip_items(evaluator, *iterables))
    # The function must not add keys to a defaultdict that is being iterated. `zip_items` accepts a dict only alone.
    with evaluator.iterating(iterables[0]):
        results = map_items(evaluator, rows, lambda row: evaluator.call(function, list(row.items), {}))
        return make_iterator(evaluator, results)


def filter_items(evaluator: Evaluator, function: Value, iterable: Value, /) -> Value:
    """Evaluate `filter(function, iterable)`."""
    items = iterate(evaluator, iterable)
    with evaluator.iterating(iterable):
        kept = keep_items(evaluator, items, lambda item: sym.to_bool(apply_key(evaluator, item, function)))
        return make_iterator(evaluator, kept)


def reverse_items(evaluator: Evaluator, sequence: Value, /) -> Value:
    """Evaluate `reversed`. Unless the length is known, the result has no known order."""
    sequence = evaluator.unwrap(sequence)
    reversible_kinds = (tuple, list, range, dict, sym.Keys, sym.ITERABLE_ONLY)
    is_reversible = sym.is_a(sequence, *reversible_kinds) or sym.is_sequence(sequence)
    if not is_reversible and not isinstance(sequence, Slice):
        raise Unsupported(f"reversed is applied to {sym.describe(sequence)}")
    items = iterate(evaluator, sequence)
    if isinstance(items, SymTuple):
        return make_iterator(evaluator, sym.tuple_of(*items.items[::-1]))
    return make_iterator(evaluator, SymCollection(tuple, sym.unordered_branches(items)))


def next_item(evaluator: Evaluator, iterator: Value, default: Value = MISSING, /) -> Value:
    """Evaluate `next(iterator, default)`, which uses up the whole iterator."""
    if not isinstance(iterator, OneShotIterator):
        raise Unsupported(f"next is applied to {sym.describe(iterator)}")
    items = iterate(evaluator, iterator)
    if default is MISSING:
        return evaluator.head(items)
    has_item = sym.to_bool(items)
    with evaluator.assuming(has_item):
        return default if has_item is smt.FALSE else sym.merge(has_item, evaluator.head(items), default)


def chain_items(evaluator: Evaluator, parts: Value, /) -> Value:
    """Evaluate `itertools.chain.from_iterable(parts)`."""
    items = iterate(evaluator, parts)
    with evaluator.iterating(parts):  # a part's own `__iter__` runs between two items of `parts`
        return make_iterator(evaluator, flatten(map_items(evaluator, items, partial(iterate, evaluator))))


def product_pairs(evaluator: Evaluator, *iterables: Value, repeat: Value = smt.ONE) -> Value:
    """Evaluate `itertools.product` of two factors. The pairs have no known order."""
    factors = [iterate(evaluator, iterable) for iterable in iterables]
    if repeat is smt.constant(2):
        factors *= 2
    if len(factors) != 2 or repeat not in (smt.ONE, smt.constant(2)):
        raise Unsupported("a product has not two factors")
    pairs = (
        Branch(a.bound + b.bound, smt.and_(a.test, b.test), sym.tuple_of(a.item, b.item))
        for a, b in itertools.product(*map(sym.branches, factors))
    )
    return make_iterator(evaluator, SymCollection(tuple, tuple(pairs)))


def process_combinations(evaluator: Evaluator, iterable: Value, size: Value, /) -> Value:
    """Evaluate `combinations` of all processes: one tuple for each set of processes of this size.

    The bound variable has the sort GROUP, whose values are sets of processes.
    """
    items = iterate(evaluator, iterable)
    if not sym.is_vector(items) or items.branches[0].item is not smt.RANK(*items.branches[0].bound):
        raise Unsupported("combinations are made of something other than all processes")
    group, size = smt.fresh(smt.GROUP), sym.to_int(size)
    evaluator.require(smt.le(smt.ZERO, size), "the size is not negative")
    members = sym.group_members(group, tuple)
    count = evaluator.length(members)
    fits = smt.eq(size, count)
    # If the size is RANK(p) + offset, as in `for size in range(n)`, add the same equation solved for p. That lets the
    # simplifier eliminate p.
    if number := smt.as_process(size):
        fits = smt.and_(fits, smt.eq(number.process, smt.process_of(smt.plus(count, -number.offset))))
    return make_iterator(evaluator, SymCollection(tuple, (Branch((group,), fits, members),)))


def reduce_by_loop(function: Any, items: Any, result: Any) -> Any:
    """Reimplement `functools.reduce` as Python code that the evaluator can execute."""
    for item in items:
        result = function(result, item)
    return result
