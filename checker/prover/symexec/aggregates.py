"""Symbolic execution of `sum`, `len`, `sorted`, `min` and `max`."""

from __future__ import annotations

import ast
from collections.abc import Callable
from dataclasses import replace
from functools import partial, reduce

from ..smt import terms as t
from ..smt.terms import Term
from . import values as v
from .item_order import as_integer, begins_with_variables, flatten, is_ordered_by_variables, leading_numbers, leaves
from .operators import Operators
from .preconditions import sortable_condition
from .values import Branch, SymCollection, SymTuple, Unsupported, Value

MISSING = object()
COMPARABLE = "the items can be compared with <"
LAST = t.constant(-1)


class Aggregates(Operators):
    """The layer of the interpreter that reduces a collection to one value."""

    def __init__(self) -> None:
        super().__init__()
        self._collection_by_size: dict[Term, SymCollection] = {}

    def call(self, function: Value, args: list[Value], keywords: dict[str, Value]) -> Value:
        """Evaluate `function(*args, **keywords)`."""
        raise NotImplementedError

    def map_items(self, items: Value, change: Callable[[Value], Value]) -> Value:
        """Return the collection with `change` applied to each item."""
        changed = []
        for branch in v.branches(items):
            with self.assuming(branch.test, loops=1):
                changed.append(branch._replace(item=change(branch.item)))
        if isinstance(items, SymTuple):
            return v.tuple_of(*(b.item for b in changed))
        return SymCollection(
            tuple, tuple(changed), items.vector, ordered=items.ordered, by_variables=items.by_variables
        )

    def _sum(self, iterable: Value, /, start: Value = t.ZERO) -> Value:
        items = self.map_items(self.iterate(iterable), self.unwrap)
        if v.is_a(start, tuple, list):
            parts = self.map_items(items, partial(self.binary, ast.Add, SymTuple(start.kind, ())))
            return self.concatenate(start.kind, (start, flatten(parts)))
        if not _is_integer(start):
            raise Unsupported(f"a sum starts with {v.describe(start)}", "start with a number, () or []")
        sums = (t.sum_(b.bound, t.ite(b.test, v.to_int(b.item), t.ZERO)) for b in v.branches(items))
        return reduce(partial(t.arithmetic, "+"), sums, v.to_int(start))

    def _len(self, value: Value, /) -> Value:
        value = self.unwrap(value)
        if not isinstance(value, SymCollection):
            return t.constant(len(list(v.branches(value))))
        if value.vector:
            return t.PROCESS_COUNT
        size = self._sum(self.map_items(self.iterate(value), lambda _: t.ONE))
        if size.op != "const":
            self._collection_by_size[size] = value
        return size

    def compare(self, op: type[ast.cmpop], a: Value, b: Value) -> Term:
        """Evaluate `a op b`. Z3 reasons poorly about sums, so comparisons of sizes are rephrased where possible."""
        if not (isinstance(a, Term) and isinstance(b, Term)) or op not in (ast.Eq, ast.Lt, ast.LtE):
            return super().compare(op, a, b)
        found = super().compare(op, self._simplify_size(a, b), self._simplify_size(b, a))
        A, B = self._collection_by_size.get(a), self._collection_by_size.get(b)
        if v.is_process_set(A) and v.is_process_set(B):
            return t.ite(t.or_(v.subset(A, B), v.subset(B, A)), super().compare(op, A, B), found)
        return found

    def _simplify_size(self, size: Term, other: Term) -> Term:
        """Return a simpler number that compares with `other` as `size` does."""
        if (items := self._collection_by_size.get(size)) is None:
            return size
        if other is t.ZERO:
            return v.to_int(v.to_bool(items))
        if other is t.ONE:
            return t.ite(
                v.has_several(list(v.branches(self.iterate(items)))), t.constant(2), v.to_int(v.to_bool(items))
            )
        if other in (t.PROCESS_COUNT, t.plus(t.PROCESS_COUNT, -1)) and v.is_process_set(items):
            absent = self.binary(ast.Sub, self.to_set(v.vector(tuple, lambda p: t.RANK(p))), items)
            return t.arithmetic(
                "-",
                t.PROCESS_COUNT,
                self._simplify_size(self._len(absent), t.ZERO if other is t.PROCESS_COUNT else t.ONE),
            )
        return size

    def sort_keys(self, items: Value, key: Value) -> Value:
        """Return the keys by which Python orders the items. The proof must show that they can be compared."""
        keys = items if key is None else self.map_items(items, lambda item: self.call(key, [item], {}))
        self.require(sortable_condition(keys), COMPARABLE)
        return keys

    def _sorted(self, iterable: Value, /, *, key: Value = None, reverse: Value = t.FALSE) -> SymCollection:
        """Evaluate `sorted`. Only an ascending order is tracked; code that depends on another order is rejected."""
        items = self.iterate(iterable)
        keys, found, forwards = self.sort_keys(items, key), v.unordered_branches(items), v.to_int(reverse) is t.ZERO
        in_order = forwards and begins_with_variables(list(v.branches(keys)))
        ascending = not found or (key is None and forwards) or (in_order and begins_with_variables(found))
        return SymCollection(list, found, ascending=ascending, by_variables=in_order)

    def _min_or_max(self, op: str, /, *args: Value, default: Value = MISSING, key: Value = None) -> Value:
        if not args or (len(args) > 1 and default is not MISSING):
            raise Unsupported(f"{op} gets no argument, or several and a default", "pass one collection")
        for one, size in (args, args[::-1]) if op == "min" and len(args) == 2 and key is None else ():
            if one is t.ONE and isinstance(size, Term) and size in self._collection_by_size:
                return self._simplify_size(size, t.ZERO)
        items = self.members(args[0]) if len(args) == 1 else v.tuple_of(*args)
        if isinstance(items, SymTuple) and items.items:
            if len(items.items) == 1:
                self.sort_keys(items, key)  # Python computes the key of a single item too
            return reduce(partial(self._best_of_two, op, key), map(self.unwrap, items.items))
        if default is MISSING:
            self.require(v.to_bool(items), f"{op} has at least one item")
        is_process = v.is_process_set(items) and v.to_bool(items) is not t.FALSE
        if key is None and not is_process and all(_is_integer(b.item) for b in v.branches(items)):
            best = _best_number(op, list(v.branches(items)))
        elif v.to_bool(items) is t.FALSE and default is not MISSING:
            return default
        else:
            with self.assuming(v.to_bool(items)):
                best = self._best_item(op, self.iterate(items), key)
        return best if default is MISSING else v.merge(v.to_bool(items), best, default)

    def _best_of_two(self, op: str, key: Value, a: Value, b: Value) -> Value:
        if key is None and _is_integer(a) and _is_integer(b):
            return t.arithmetic(op, a, b)
        x, y = (_require_comparable(one if key is None else self.call(key, [one], {})) for one in (a, b))
        return v.merge(self.compare(ast.Lt if op == "max" else ast.Gt, x, y), b, a)

    def _best_item(self, op: str, items: Value, key: Value) -> Value:
        keyed = self.map_items(
            items, lambda x: v.tuple_of(_require_comparable(x if key is None else self.call(key, [x], {})), x)
        )
        self.require(sortable_condition(self.map_items(keyed, lambda both: both.items[0])), COMPARABLE)
        if len({_nesting(b.item.items[0]) for b in v.branches(keyed)}) > 1:
            raise Unsupported(f"{op} compares tuples of different lengths", "give them one length")
        found = _keep_best(op, list(v.branches(keyed)), lambda b: leading_numbers(b.item.items[0]))
        decided = all(isinstance(x, Term) for b in found for x in leaves(b.item.items[0]))
        best = tuple(b._replace(item=b.item.items[1]) for b in found)
        if decided and is_ordered_by_variables(items):  # of several best items, Python takes the first
            return self.head(SymCollection(tuple, best, by_variables=True))
        return self.head(SymCollection(tuple, best, ordered=decided and v.is_ordered(items)))

    def _end_item(self, op: str, items: SymCollection) -> Value:
        """Return the first (min) or the last (max) item of a sorted sequence."""
        self.require(v.to_bool(items), "the sequence has an item")
        with self.assuming(v.to_bool(items)):
            if not (items.vector or items.by_variables):
                return self._min_or_max(op, items)
            found = _keep_best(op, list(v.branches(items)), lambda b: list(map(as_integer, b.bound)))
            return super().head(SymCollection(tuple, tuple(b._replace(ahead=None) for b in found), ordered=True))

    def head(self, items: Value, alone: bool = False) -> Value:
        """Return the first item of a sequence."""
        return self._end_item("min", items) if _is_sorted(items) and not alone else super().head(items, alone)

    def item(self, value: Value, index: Value) -> Value:
        """Evaluate `value[index]`."""
        is_last = index is LAST and _is_sorted(value) and not value.vector
        return self._end_item("max", value) if is_last else super().item(value, index)

    def sliced(self, value: Value, start: Term | None, stop: Term | None) -> Value:
        """Evaluate `value[start:stop]`."""
        op = {(t.ZERO, t.ONE): "min", (LAST, None): "max"}.get((start or t.ZERO, stop))
        if op is None or not _is_sorted(value) or value.vector:
            return super().sliced(value, start, stop)
        with self.assuming(has := v.to_bool(value)):
            return replace(value, branches=(Branch((), has, self._end_item(op, value)),) if has is not t.FALSE else ())


def _is_sorted(value: Value) -> bool:
    known = (
        isinstance(value, SymCollection)
        and not value.ordered
        and (value.ascending or value.by_variables or value.vector)
    )
    return known and value.kind in (tuple, list)


def _is_integer(value: Value) -> bool:
    return isinstance(value, Term) and value.sort == t.INT


def _nesting(value: Value) -> object:
    return tuple(map(_nesting, value.items)) if v.is_sequence(value) else None


def _require_comparable(value: Value) -> Value:
    if not leading_numbers(value):
        raise Unsupported(
            f"max or min is applied to {v.describe(value)}", "apply it to numbers, as in tuple(map(max, V, W))"
        )
    return value


def _best_number(op: str, found: list[Branch]) -> Term:
    def signed(x: Term) -> Term:
        return x if op == "max" else t.arithmetic("-", t.ZERO, x)

    x = t.fresh(t.INT)
    return signed(t.greatest(x, v.any_item(SymCollection(object, tuple(found)), lambda item: t.eq(x, signed(item)))))


def _keep_best(op: str, found: list[Branch], numbers: Callable[[Branch], list[Term]]) -> list[Branch]:
    """Restrict the branches to the items whose `numbers` are lexicographically least (min) or greatest (max)."""
    if len({len(numbers(b)) for b in found}) > 1:
        raise Unsupported(f"{op} compares tuples of different lengths", "give them one length")
    for i in range(len(numbers(found[0])) if found else 0):
        best = _best_number(op, [b._replace(item=numbers(b)[i]) for b in found])
        found = [b._replace(test=t.and_(b.test, t.eq(numbers(b)[i], best))) for b in found]
    return found
