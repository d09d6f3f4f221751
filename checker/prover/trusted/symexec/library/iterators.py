"""The prover's symbolic versions of `range`, `zip`, `map`, `filter`, `next` and the functions of `itertools`.

They run on unknown values, and give SMT terms. A `SymTuple` has a known number of `items`. A collection of unknown
size, a `SymCollection`, is a union of *branches*, each a comprehension `item for bound if test`. A *vector* has one
item for each of the n processes, and a *padded* one has a further item in front. `RANK(p)` is the number of process p.

    range(1, n + 1)    the vector whose item for p is RANK(p)
    range(a, b)        one branch: x for x if a <= x < b
    zip(V, W)          the vector whose item for p is (V(p), W(p))

The items of an iterator are computed at once. `make_iterator` wraps them, so that a second use is refused.

The order of a collection is known only if a flag says so: `ascending` (by value), `by_variables` (by the bound
variables) or `ordered` (branch after branch). MISSING marks an argument that was not given. A term has an operator
`op` and operands `args`; the `data` of a constant is its value.
"""

from __future__ import annotations

import itertools
from functools import partial
from typing import Any

from ...smt import terms as smt
from .. import magnitudes
from .. import values as sym
from ..errors import Unsupported
from ..evaluator import Evaluator
from ..operations.iteration import EMPTY_TUPLE, iterate, make_iterator, map_items
from ..operations.sorting import MISSING, apply_key
from ..values import Branch, SymCollection, SymTuple, Value
from ..values.item_order import flatten
from ..values.scopes import OneShotIterator, Slice


def make_range(evaluator: Evaluator, first: Value, second: Value = MISSING, step: Value = smt.ONE, /) -> SymCollection:
    """Evaluate `range`. A range of n numbers, for n processes, is a vector; a descending one loses its order."""
    start, stop = map(sym.to_int, (smt.ZERO, first) if second is MISSING else (first, second))
    # The analysis of how large numbers can get must know that a quantified variable can be as large as these ends.
    evaluator.translation.magnitudes.note_stored(magnitudes.KEYS, start, stop)
    if step is smt.constant(-1):
        return SymCollection(range, make_range(evaluator, smt.plus(stop, 1), smt.plus(start, 1)).branches)
    if step is not smt.ONE:
        raise Unsupported("a range skips numbers", "go through all processes, and choose among them with `if`")
    if start.op == "const" and stop is smt.plus(smt.PROCESS_COUNT, start.data):  # range(c, n + c)
        return sym.vector(range, lambda p: smt.plus(smt.RANK(p), start.data - 1))
    if start is smt.ZERO and stop is smt.plus(smt.PROCESS_COUNT, 1):  # range(n + 1)
        return sym.pad(start, sym.vector(range, lambda p: smt.RANK(p)))
    # range(c, n) and range(c, n + 1) are the ends of vectors, and get a process as their variable too: range(2, n + 1)
    # is `RANK(p) for p if 2 <= RANK(p)`. `stop` is `base + offset`.
    base, offset = smt.split_offset(stop)
    if start.op == "const" and base is smt.PROCESS_COUNT and 0 <= offset <= min(start.data, 1):
        p = smt.fresh(smt.PROCESS)
        item = smt.plus(smt.RANK(p), offset - 1)
        return SymCollection(range, (Branch((p,), smt.le(start, item), item),), ascending=True, by_variables=True)
    # range(1 if test else 0) has at most one item.
    if start is smt.ZERO and stop.op == "ite" and stop.args[1:] == (smt.ONE, smt.ZERO):
        return SymCollection(range, (Branch((), stop.args[0], start),), ordered=True)
    x = smt.fresh(smt.INT)
    numbers = Branch((x,), smt.and_(smt.le(start, x), smt.lt(x, stop)), x)
    return SymCollection(range, (numbers,), ascending=True, by_variables=True)


def enumerate_items(evaluator: Evaluator, iterable: Value, start: Value = smt.ZERO) -> Value:
    """Evaluate `enumerate`, for a known length or a vector."""
    items, start = iterate(evaluator, iterable), sym.to_int(start)
    if isinstance(items, SymTuple):
        pairs = (sym.tuple_of(smt.plus(start, i), x) for i, x in enumerate(items.items))
        return make_iterator(evaluator, sym.tuple_of(*pairs))
    offset = 0 if items.padded else -1  # the item of process 1 has the index 1 or 0
    indexes = sym.vector(tuple, lambda p: smt.arithmetic("+", smt.plus(smt.RANK(p), offset), start))
    return zip_items(evaluator, sym.pad(start, indexes) if items.padded else indexes, items)


def zip_items(evaluator: Evaluator, *iterables: Value, strict: Value = None) -> Value:
    """Evaluate `zip`, for collections that evidently have one length."""
    sym.to_bool(strict)  # Python tests it
    parts = [iterate(evaluator, one) for one in iterables]
    if len(parts) == 1:
        return make_iterator(evaluator, map_items(evaluator, parts[0], sym.tuple_of))
    if parts and all(map(sym.is_vector, parts)):
        return make_iterator(evaluator, sym.vector(tuple, lambda p: sym.tuple_of(*(part.at(p) for part in parts))))
    if parts and all(map(sym.is_padded, parts)):
        rest = sym.vector(tuple, lambda p: sym.tuple_of(*(part.at(p) for part in parts)))
        return make_iterator(evaluator, sym.pad(sym.tuple_of(*(sym.unpad(part).first for part in parts)), rest))
    if all(isinstance(part, SymTuple) for part in parts) and len({len(part.items) for part in parts}) == 1:
        return make_iterator(evaluator, sym.tuple_of(*map(sym.tuple_of, *(part.items for part in parts))))
    what = "items are paired by their positions"
    raise Unsupported(what, "zip and enumerate tuples with one item for each process")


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
        return make_iterator(
            evaluator, map_items(evaluator, rows, lambda row: evaluator.call(function, list(row.items), {}))
        )


def filter_items(evaluator: Evaluator, function: Value, iterable: Value, /) -> Value:
    """Evaluate `filter(function, iterable)`."""

    def passing(item: Value) -> Value:
        """Return `(item,)` if the item passes the filter, and else `()`."""
        return sym.merge(sym.to_bool(apply_key(evaluator, item, function)), sym.tuple_of(item), EMPTY_TUPLE)

    items = iterate(evaluator, iterable)
    with evaluator.iterating(iterable):
        return make_iterator(evaluator, flatten(map_items(evaluator, items, passing)))


def reverse_items(evaluator: Evaluator, sequence: Value, /) -> Value:
    """Evaluate `reversed`. Unless the length is known, the result has no known order."""
    sequence = evaluator.unwrap(sequence)
    is_reversible = sym.is_a(sequence, tuple, list, range, dict, sym.Keys, object) or sym.is_sequence(sequence)
    if not is_reversible and not isinstance(sequence, Slice):
        what = f"reversed is applied to {sym.describe(sequence)}"
        raise Unsupported(what, "apply it to a tuple, a list or a range")
    items = iterate(evaluator, sequence)
    if isinstance(items, SymTuple):
        return make_iterator(evaluator, sym.tuple_of(*items.items[::-1]))
    return make_iterator(evaluator, SymCollection(tuple, sym.unordered_branches(items)))


def next_item(evaluator: Evaluator, iterator: Value, default: Value = MISSING, /) -> Value:
    """Evaluate `next(iterator, default)`, which uses up the whole iterator."""
    if not isinstance(iterator, OneShotIterator):
        what = f"next is applied to {sym.describe(iterator)}"
        raise Unsupported(what, "apply it to a generator, or to iter(...)")
    items = iterate(evaluator, iterator)
    if default is MISSING:
        return evaluator.head(items)
    with evaluator.assuming(has := sym.to_bool(items)):
        return default if has is smt.FALSE else sym.merge(has, evaluator.head(items), default)


def chain_items(evaluator: Evaluator, parts: Value, /) -> Value:
    """Evaluate `itertools.chain.from_iterable(parts)`."""
    items = iterate(evaluator, parts)
    with evaluator.iterating(parts):  # a part's own `__iter__` runs between two items of `parts`
        return make_iterator(evaluator, flatten(map_items(evaluator, items, partial(iterate, evaluator))))


def product_pairs(evaluator: Evaluator, *iterables: Value, repeat: Value = smt.ONE) -> Value:
    """Evaluate `itertools.product` of two factors. The pairs have no known order."""
    parts = [iterate(evaluator, one) for one in iterables]
    if repeat is smt.constant(2):
        parts = [*parts, *parts]
    if len(parts) != 2 or repeat not in (smt.ONE, smt.constant(2)):
        raise Unsupported("a product has not two factors", "write nested loops")
    pairs = itertools.product(*map(sym.branches, parts))
    both = (Branch(a.bound + b.bound, smt.and_(a.test, b.test), sym.tuple_of(a.item, b.item)) for a, b in pairs)
    return make_iterator(evaluator, SymCollection(tuple, tuple(both)))


def process_combinations(evaluator: Evaluator, iterable: Value, size: Value, /) -> Value:
    """Evaluate `combinations` of all processes: one tuple for each set of processes of this size.

    The bound variable has the sort GROUP, whose values are sets of processes.
    """
    items, group = iterate(evaluator, iterable), smt.fresh(smt.GROUP)
    if not sym.is_vector(items) or items.branches[0].item is not smt.RANK(*items.branches[0].bound):
        raise Unsupported("combinations are made of something other than all processes", "write nested loops")
    evaluator.require(smt.le(smt.ZERO, size := sym.to_int(size)), "the size is not negative")
    members = sym.group_members(group, tuple)
    fits = smt.eq(size, count := evaluator.length(members))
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
