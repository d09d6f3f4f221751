"""`sorted`, `min` and `max` of a collection of unknown size, and the first or last item of a sorted one.

A collection is never actually sorted. `sorted` only sets a flag, and the least item is described by a formula when the
code asks for it:

    max(V[p] for p in S)    the greatest x for which there is a p in S with x == V(p)
    sorted(pairs)[0]        the pair with the least first number, and among those with the least second number

The argument `op` is always "min" or "max". Where a tie would make the result depend on an unknown order, an obligation
rules it out.
"""

import ast
from collections.abc import Callable
from dataclasses import replace
from functools import partial, reduce

from ...smt import terms as smt
from ...smt.terms import Term
from .. import values as sym
from ..errors import Unsupported
from ..evaluator import Evaluator
from ..values import MISSING, Branch, SymCollection, SymTuple, Value
from ..values.item_order import as_integer, begins_with_variables, is_ordered_by_variables, leading_numbers, leaves
from ..values.preconditions import sortable_condition
from .iteration import iterate, map_items, take_head
from .sizes import simplify_size

COMPARABLE = "the items can be compared with <"
"""The description of the side condition that sorting raises no TypeError."""
LAST = smt.constant(-1)  # as an index


def apply_key(evaluator: Evaluator, item: Value, key: Value) -> Value:
    """Return `key(item)`, or the item itself if the function `key` is None."""
    return item if key is None else evaluator.call(key, [item], {})


def sort_keys(evaluator: Evaluator, items: Value, key: Value) -> Value:
    """Return the keys by which Python orders the items. The proof must show that they can be compared."""
    keys = items if key is None else map_items(evaluator, items, lambda item: evaluator.call(key, [item], {}))
    evaluator.require(sortable_condition(keys), COMPARABLE)
    return keys


def sort_items(
    evaluator: Evaluator, iterable: Value, /, *, key: Value = None, reverse: Value = smt.FALSE
) -> SymCollection:
    """Evaluate `sorted`. Only an ascending order is tracked; code that depends on another order is rejected."""
    items = iterate(evaluator, iterable)
    keys, branches = sort_keys(evaluator, items, key), sym.unordered_branches(items)
    if sym.is_integer(reverse) and reverse not in (smt.ZERO, smt.ONE):  # Python converts it to a machine word
        raise Unsupported("the option reverse of a sort is a number")
    is_forward = sym.to_int(reverse) is smt.ZERO
    # If the keys begin with the bound variables, as `(p, clock[p]) for p` does, the result is in their order.
    by_variables = is_forward and begins_with_variables(list(sym.branches(keys)))
    # The items ascend if there are none, if they are their own keys, or if they too begin with the variables.
    ascending = not branches or (key is None and is_forward) or (by_variables and begins_with_variables(branches))
    return SymCollection(list, branches, ascending=ascending, by_variables=by_variables)


def find_min_or_max(
    evaluator: Evaluator, op: str, /, *args: Value, default: Value = MISSING, key: Value = None
) -> Value:
    """Evaluate `min` or `max` (the `op`): pairwise for a known length, else as the extreme item of a collection."""
    if not args or (len(args) > 1 and default is not MISSING):
        raise Unsupported(f"{op} gets no argument, or several and a default")
    # `min(1, len(xs))`, in either order, only asks whether there is an item. `collection_by_size` has the terms that
    # `len` has returned.
    if op == "min" and len(args) == 2 and key is None:
        for one, size in (args, args[::-1]):
            if one is smt.ONE and isinstance(size, Term) and size in evaluator.collection_by_size:
                return simplify_size(evaluator, size, smt.ZERO)
    if len(args) > 1:
        return _find_extreme(evaluator, op, sym.tuple_of(*args), default, key)
    items = evaluator.members(args[0])
    with evaluator.iterating(args[0]):  # unlike `sorted`, these call the key function while they iterate
        return _find_extreme(evaluator, op, items, default, key)


def _find_extreme(evaluator: Evaluator, op: str, items: Value, default: Value, key: Value) -> Value:
    """Return the least (min) or the greatest (max) of the items; the `default`, unless MISSING, if there is none."""
    # A known number of items: compare them one by one.
    if isinstance(items, SymTuple) and items.items:
        if len(items.items) == 1:
            sort_keys(evaluator, items, key)  # Python computes the key of a single item too
        return reduce(partial(_best_of_two, evaluator, op, key), map(evaluator.unwrap, items.items))
    if default is MISSING:
        evaluator.require(sym.to_bool(items), f"{op} has at least one item")
    # The best of plain integers is a single term. Other items go through `evaluator.best_item` (see `find_best_item`).
    # So do the numbers of processes, so that the result is still known to be a process.
    is_process = sym.is_process_set(items) and sym.to_bool(items) is not smt.FALSE
    if key is None and not is_process and all(sym.is_integer(branch.item) for branch in sym.branches(items)):
        best = _best_number(op, list(sym.branches(items)))
    elif sym.to_bool(items) is smt.FALSE and default is not MISSING:
        return default
    else:
        with evaluator.assuming(sym.to_bool(items)):
            best = evaluator.best_item(op, iterate(evaluator, items), key)
    return best if default is MISSING else sym.merge(sym.to_bool(items), best, default)


def _best_of_two(evaluator: Evaluator, op: str, key: Value, a: Value, b: Value) -> Value:
    """Evaluate `min(a, b, key=key)` or `max`; a wins a tie, as in Python."""
    if key is None and sym.is_integer(a) and sym.is_integer(b):
        return smt.arithmetic(op, a, b)
    x, y = (_require_comparable(apply_key(evaluator, one, key)) for one in (a, b))
    return sym.merge(evaluator.compare(ast.Lt if op == "max" else ast.Gt, x, y), b, a)


def find_best_item(evaluator: Evaluator, op: str, items: Value, key: Value) -> Value:
    """Return the item with the least (min) or the greatest (max) key, comparing tuples lexicographically.

    Each item is paired with its key, the branches are narrowed to the items with the best key, and the first of these
    is taken. If their order is unknown, the proof must show that there is only one.
    """
    keyed = map_items(evaluator, items, lambda x: sym.tuple_of(_require_comparable(apply_key(evaluator, x, key)), x))
    evaluator.require(sortable_condition(map_items(evaluator, keyed, sym.key_of)), COMPARABLE)
    if len({_nesting(sym.key_of(b.item)) for b in sym.branches(keyed)}) > 1:
        raise Unsupported(f"{op} compares tuples of different lengths")
    # Only the numbers with which a key begins are compared. If it has other parts, a tie in them has no known winner.
    winners = _keep_best(op, list(sym.branches(keyed)), lambda b: leading_numbers(sym.key_of(b.item)))
    numeric_keys = all(isinstance(x, Term) for b in winners for x in leaves(sym.key_of(b.item)))
    best = tuple(b._replace(item=sym.value_of(b.item)) for b in winners)
    if numeric_keys and is_ordered_by_variables(items):  # of several best items, Python takes the first
        return evaluator.head(SymCollection(tuple, best, by_variables=True))
    return evaluator.head(SymCollection(tuple, best, ordered=numeric_keys and sym.is_ordered(items)))


def first_or_last(evaluator: Evaluator, op: str, items: SymCollection) -> Value:
    """Return the first (min) or the last (max) item of a sorted sequence."""
    evaluator.require(sym.to_bool(items), "the sequence has an item")
    with evaluator.assuming(sym.to_bool(items)):
        if not (items.vector or items.by_variables):
            return evaluator.min_or_max(op, items)
        # The order is that of the bound variables, so exactly one item has their least or greatest values.
        winners = _keep_best(op, list(sym.branches(items)), lambda b: list(map(as_integer, b.bound)))
        return take_head(evaluator, SymCollection(tuple, tuple(b._replace(ahead=None) for b in winners), ordered=True))


def is_sorted(value: Value) -> bool:
    """Return whether the value is a sequence that is sorted by its items, by its variables or by process."""
    is_sequence = isinstance(value, SymCollection) and value.kind in (tuple, list)
    return is_sequence and not value.ordered and (value.ascending or value.by_variables or value.vector)


def _nesting(value: Value) -> object:
    """Return the tuple structure of a value, without its contents."""
    return tuple(map(_nesting, value.items)) if sym.is_sequence(value) else None


def _require_comparable(value: Value) -> Value:
    """Return the value if it is a number or a tuple that begins with one. Raises Unsupported otherwise."""
    if not leading_numbers(value):
        raise Unsupported(f"max or min is applied to {sym.describe(value)}")
    return value


def _best_number(op: str, branches: list[Branch]) -> Term:
    """Return the least (min) or greatest (max) integer of the branches. A minimum is a negated maximum."""

    def signed(x: Term) -> Term:
        return x if op == "max" else smt.arithmetic("-", smt.ZERO, x)

    x = smt.fresh(smt.INT)
    is_item = sym.any_item(SymCollection(sym.ITERABLE_ONLY, tuple(branches)), lambda item: smt.eq(x, signed(item)))
    return signed(smt.greatest(x, is_item))


def _keep_best(op: str, branches: list[Branch], numbers: Callable[[Branch], list[Term]]) -> list[Branch]:
    """Restrict the branches to the items whose `numbers` are lexicographically least (min) or greatest (max).

    Each round fixes one position: it keeps the items with the best first number, then among those the items with the
    best second number, and so on.
    """
    if len({len(numbers(b)) for b in branches}) > 1:
        raise Unsupported(f"{op} compares tuples of different lengths")
    for i in range(len(numbers(branches[0])) if branches else 0):
        best = _best_number(op, [b._replace(item=numbers(b)[i]) for b in branches])
        branches = [b._replace(test=smt.and_(b.test, smt.eq(numbers(b)[i], best))) for b in branches]
    return branches


def slice_sorted(evaluator: Evaluator, items: SymCollection, op: str) -> SymCollection:
    """Evaluate `items[:1]` (min) or `items[-1:]` (max) for a sorted sequence."""
    has_item = sym.to_bool(items)
    with evaluator.assuming(has_item):
        end = (Branch((), has_item, first_or_last(evaluator, op, items)),) if has_item is not smt.FALSE else ()
        return replace(items, branches=end)
