"""Symbolic execution of `sum`, `len`, `sorted`, `min` and `max`."""

from __future__ import annotations

import ast
from collections.abc import Callable
from dataclasses import replace
from functools import partial, reduce

from . import terms as t
from . import values as v
from .operators import Operators
from .preconditions import sortable
from .sequences import begins_with_variables, flattened, follows_variables, leading_numbers, leaves, position
from .terms import Term
from .values import Branch, Many, Outside, Row, Value

MISSING = object()
COMPARABLE = "the items can be compared with <"
LAST = t.constant(-1)


class Aggregates(Operators):
    """The layer of the interpreter that reduces a collection to one value."""

    def __init__(self) -> None:
        super().__init__()
        self._counted: dict[Term, Many] = {}

    def call(self, function: Value, args: list[Value], keywords: dict[str, Value]) -> Value:
        """Evaluate `function(*args, **keywords)`."""
        raise NotImplementedError

    def each(self, items: Value, change: Callable[[Value], Value]) -> Value:
        """Return the collection with `change` applied to each item."""
        changed = []
        for branch in v.branches(items):
            with self.assuming(branch.test, loops=1):
                changed.append(branch._replace(item=change(branch.item)))
        if isinstance(items, Row):
            return v.pair(*(b.item for b in changed))
        return Many(tuple, tuple(changed), items.vector, ordered=items.ordered, by_variables=items.by_variables)

    def _sum(self, iterable: Value, /, start: Value = t.ZERO) -> Value:
        items = self.each(self.items(iterable), self.present)
        if v.is_a(start, tuple, list):
            parts = self.each(items, partial(self.binary, ast.Add, Row(start.kind, ())))
            return self.concatenated(start.kind, (start, flattened(parts)))
        if not _is_integer(start):
            raise Outside(f"a sum starts with {v.noun(start)}", "start with a number, () or []")
        sums = (t.total(b.bound, t.ite(b.test, v.number(b.item), t.ZERO)) for b in v.branches(items))
        return reduce(partial(t.arithmetic, "+"), sums, v.number(start))

    def _len(self, value: Value, /) -> Value:
        value = self.present(value)
        if not isinstance(value, Many):
            return t.constant(len(list(v.branches(value))))
        if value.vector:
            return t.COUNT
        size = self._sum(self.each(self.items(value), lambda _: t.ONE))
        if size.op != "const":
            self._counted[size] = value
        return size

    def compared(self, op: type[ast.cmpop], a: Value, b: Value) -> Term:
        """Evaluate `a op b`. Z3 reasons poorly about sums, so comparisons of sizes are rephrased where possible."""
        if not (isinstance(a, Term) and isinstance(b, Term)) or op not in (ast.Eq, ast.Lt, ast.LtE):
            return super().compared(op, a, b)
        found = super().compared(op, self._size(a, b), self._size(b, a))
        A, B = self._counted.get(a), self._counted.get(b)
        if v.has_processes(A) and v.has_processes(B):
            return t.ite(t.or_(v.subset(A, B), v.subset(B, A)), super().compared(op, A, B), found)
        return found

    def _size(self, size: Term, other: Term) -> Term:
        """Return a simpler number that compares with `other` as `size` does."""
        if (items := self._counted.get(size)) is None:
            return size
        if other is t.ZERO:
            return v.number(v.truth(items))
        if other is t.ONE:
            return t.ite(v.several(list(v.branches(self.items(items)))), t.constant(2), v.number(v.truth(items)))
        if other in (t.COUNT, t.shifted(t.COUNT, -1)) and v.has_processes(items):
            absent = self.binary(ast.Sub, self.set_of(v.vector(tuple, lambda p: t.RANK(p))), items)
            return t.arithmetic("-", t.COUNT, self._size(self._len(absent), t.ZERO if other is t.COUNT else t.ONE))
        return size

    def sort_keys(self, items: Value, key: Value) -> Value:
        """Return the keys by which Python orders the items. The proof must show that they can be compared."""
        keys = items if key is None else self.each(items, lambda item: self.call(key, [item], {}))
        self.need(sortable(keys), COMPARABLE)
        return keys

    def _sorted(self, iterable: Value, /, *, key: Value = None, reverse: Value = t.FALSE) -> Many:
        """Evaluate `sorted`. Only an ascending order is tracked; code that depends on another order is rejected."""
        items = self.items(iterable)
        keys, found, forwards = self.sort_keys(items, key), v.unordered_branches(items), v.number(reverse) is t.ZERO
        in_order = forwards and begins_with_variables(list(v.branches(keys)))
        ascending = not found or (key is None and forwards) or (in_order and begins_with_variables(found))
        return Many(list, found, ascending=ascending, by_variables=in_order)

    def _extreme(self, op: str, /, *args: Value, default: Value = MISSING, key: Value = None) -> Value:
        if not args or (len(args) > 1 and default is not MISSING):
            raise Outside(f"{op} gets no argument, or several and a default", "pass one collection")
        for one, size in (args, args[::-1]) if op == "min" and len(args) == 2 and key is None else ():
            if one is t.ONE and isinstance(size, Term) and size in self._counted:
                return self._size(size, t.ZERO)
        items = self.members(args[0]) if len(args) == 1 else v.pair(*args)
        if isinstance(items, Row) and items.items:
            if len(items.items) == 1:
                self.sort_keys(items, key)  # Python computes the key of a single item too
            return reduce(partial(self._better, op, key), map(self.present, items.items))
        if default is MISSING:
            self.need(v.truth(items), f"{op} has at least one item")
        is_process = v.has_processes(items) and v.truth(items) is not t.FALSE
        if key is None and not is_process and all(_is_integer(b.item) for b in v.branches(items)):
            best = _best_number(op, list(v.branches(items)))
        elif v.truth(items) is t.FALSE and default is not MISSING:
            return default
        else:
            with self.assuming(v.truth(items)):
                best = self._best_item(op, self.items(items), key)
        return best if default is MISSING else v.merge(v.truth(items), best, default)

    def _better(self, op: str, key: Value, a: Value, b: Value) -> Value:
        if key is None and _is_integer(a) and _is_integer(b):
            return t.arithmetic(op, a, b)
        x, y = (_comparable(one if key is None else self.call(key, [one], {})) for one in (a, b))
        return v.merge(self.compared(ast.Lt if op == "max" else ast.Gt, x, y), b, a)

    def _best_item(self, op: str, items: Value, key: Value) -> Value:
        keyed = self.each(items, lambda x: v.pair(_comparable(x if key is None else self.call(key, [x], {})), x))
        self.need(sortable(self.each(keyed, lambda both: both.items[0])), COMPARABLE)
        if len({_nesting(b.item.items[0]) for b in v.branches(keyed)}) > 1:
            raise Outside(f"{op} compares tuples of different lengths", "give them one length")
        found = _narrowed(op, list(v.branches(keyed)), lambda b: leading_numbers(b.item.items[0]))
        decided = all(isinstance(x, Term) for b in found for x in leaves(b.item.items[0]))
        best = tuple(b._replace(item=b.item.items[1]) for b in found)
        if decided and follows_variables(items):  # of several best items, Python takes the first
            return self.head(Many(tuple, best, by_variables=True))
        return self.head(Many(tuple, best, ordered=decided and v.is_ordered(items)))

    def _end(self, op: str, items: Many) -> Value:
        """Return the first (min) or the last (max) item of a sorted sequence."""
        self.need(v.truth(items), "the sequence has an item")
        with self.assuming(v.truth(items)):
            if not (items.vector or items.by_variables):
                return self._extreme(op, items)
            found = _narrowed(op, list(v.branches(items)), lambda b: list(map(position, b.bound)))
            return super().head(Many(tuple, tuple(b._replace(ahead=None) for b in found), ordered=True))

    def head(self, items: Value, alone: bool = False) -> Value:
        """Return the first item of a sequence."""
        return self._end("min", items) if _is_sorted(items) and not alone else super().head(items, alone)

    def item(self, value: Value, index: Value) -> Value:
        """Evaluate `value[index]`."""
        is_last = index is LAST and _is_sorted(value) and not value.vector
        return self._end("max", value) if is_last else super().item(value, index)

    def sliced(self, value: Value, start: Term | None, stop: Term | None) -> Value:
        """Evaluate `value[start:stop]`."""
        op = {(t.ZERO, t.ONE): "min", (LAST, None): "max"}.get((start or t.ZERO, stop))
        if op is None or not _is_sorted(value) or value.vector:
            return super().sliced(value, start, stop)
        with self.assuming(has := v.truth(value)):
            return replace(value, branches=(Branch((), has, self._end(op, value)),) if has is not t.FALSE else ())


def _is_sorted(value: Value) -> bool:
    known = isinstance(value, Many) and not value.ordered and (value.ascending or value.by_variables or value.vector)
    return known and value.kind in (tuple, list)


def _is_integer(value: Value) -> bool:
    return isinstance(value, Term) and value.sort == t.INT


def _nesting(value: Value) -> object:
    return tuple(map(_nesting, value.items)) if v.is_sequence(value) else None


def _comparable(value: Value) -> Value:
    if not leading_numbers(value):
        raise Outside(f"max or min is applied to {v.noun(value)}", "apply it to numbers, as in tuple(map(max, V, W))")
    return value


def _best_number(op: str, found: list[Branch]) -> Term:
    def signed(x: Term) -> Term:
        return x if op == "max" else t.arithmetic("-", t.ZERO, x)

    x = t.fresh(t.INT)
    return signed(t.greatest(x, v.some(Many(object, tuple(found)), lambda item: t.eq(x, signed(item)))))


def _narrowed(op: str, found: list[Branch], numbers: Callable[[Branch], list[Term]]) -> list[Branch]:
    """Restrict the branches to the items whose `numbers` are lexicographically least (min) or greatest (max)."""
    if len({len(numbers(b)) for b in found}) > 1:
        raise Outside(f"{op} compares tuples of different lengths", "give them one length")
    for i in range(len(numbers(found[0])) if found else 0):
        best = _best_number(op, [b._replace(item=numbers(b)[i]) for b in found])
        found = [b._replace(test=t.and_(b.test, t.eq(numbers(b)[i], best))) for b in found]
    return found
