"""Symbolic execution of the functions that reduce or order a collection: `sum`, `len`, `min`, `max` and `sorted`.

A number or a Boolean is an SMT `Term`. A `SymTuple` has a known length; a *record* is a named tuple or a dataclass. A
`SymCollection` has an unknown size. It is a union of *branches*, each a comprehension `item for bound if test`. Its
`kind` is its Python class, and four flags say what is known about the order of its items:

- `vector`: it has one item for each process, in the order of the processes.
- `ordered`: it is a queue. The branches follow each other, and `ahead` orders the items within one.
- `ascending`: the items are sorted by their values.
- `by_variables`: it has one branch, whose items are sorted by its bound variables, like a `range`.

`self.require` records a proof obligation, such as "the sequence has an item", where Python could raise an error.
"""

from __future__ import annotations

import ast
from collections.abc import Callable
from dataclasses import replace
from functools import partial, reduce

from ..smt import terms as smt
from ..smt.terms import Term
from . import item_order
from . import values as sym
from .item_order import as_integer, begins_with_variables, flatten, leading_numbers, leaves
from .operators import Operators
from .preconditions import sortable_condition
from .values import Branch, SymCollection, SymTuple, Unsupported, Value

MISSING = object()
COMPARABLE = "the items can be compared with <"
LAST = smt.constant(-1)


class Aggregates(Operators):
    """The layer of the interpreter that reduces a collection to one value."""

    def __init__(self) -> None:
        super().__init__()
        self._collection_by_size: dict[Term, SymCollection] = {}

    def call(self, function: Value, args: list[Value], keywords: dict[str, Value]) -> Value:
        """Evaluate `function(*args, **keywords)`. Each layer handles its own functions, and passes the others on."""
        return self.call_builtin(function, args, keywords)

    def call_builtin(self, function: Value, args: list[Value], keywords: dict[str, Value]) -> Value:
        """Call a function that no layer has claimed."""
        raise NotImplementedError

    def map_items(self, items: Value, change: Callable[[Value], Value]) -> Value:
        """Return the collection with `change` applied to each item."""
        changed = []
        for branch in sym.branches(items):
            with self.assuming(branch.test, branch.bound), self.read_only("in a comprehension"):
                changed.append(branch._replace(item=self.track(change(branch.item))))
        if isinstance(items, SymTuple):
            return sym.tuple_of(*(b.item for b in changed))
        ordered, by_variables = items.ordered, items.by_variables
        return SymCollection(
            tuple, tuple(changed), items.vector, ordered=ordered, by_variables=by_variables, padded=items.padded
        )

    def _sum(self, iterable: Value, /, start: Value = smt.ZERO) -> Value:
        items = self.map_items(self.iterate(iterable), self.unwrap)
        if sym.is_a(start, tuple, list):
            parts = self.map_items(items, partial(self.binary, ast.Add, SymTuple(start.kind, ())))
            found = self.concatenate(start.kind, (start, flatten(parts)))
            return sym.merge(sym.to_bool(items), found, start) if start.kind is list else found  # the same object
        if not _is_integer(start):
            raise Unsupported(f"a sum starts with {sym.describe(start)}", "start with a number, () or []")
        sums = (smt.sum_(b.bound, smt.ite(b.test, sym.to_int(b.item), smt.ZERO)) for b in sym.branches(items))
        return reduce(partial(smt.arithmetic, "+"), sums, sym.to_int(start))

    def _len(self, value: Value, /) -> Value:
        """Evaluate `len`. The collection behind each size is remembered, so that `compare` can avoid the sum."""
        value = self.with_all_keys(self.unwrap(value))
        if not isinstance(value, SymCollection):
            return smt.constant(len(list(sym.branches(value))))
        if value.vector or value.padded:
            return smt.plus(smt.PROCESS_COUNT, 1) if value.padded else smt.PROCESS_COUNT
        size = self._sum(self.map_items(self.iterate(value), lambda _: smt.ONE))
        if size.op != "const":
            self._collection_by_size[size] = value
        return size

    def compare(self, op: type[ast.cmpop], a: Value, b: Value) -> Term:
        """Evaluate `a op b`. Z3 reasons poorly about sums, so comparisons of sizes are rephrased where possible."""
        if not (isinstance(a, Term) and isinstance(b, Term)) or op not in (ast.Eq, ast.Lt, ast.LtE):
            return super().compare(op, a, b)
        found = super().compare(op, self._simplify_size(a, b), self._simplify_size(b, a))
        # If one set contains the other, their sizes compare as the sets do.
        A, B = self._collection_by_size.get(a), self._collection_by_size.get(b)
        if sym.is_process_set(A) and sym.is_process_set(B):
            return smt.ite(smt.or_(sym.subset(A, B), sym.subset(B, A)), super().compare(op, A, B), found)
        return found

    def _simplify_size(self, size: Term, other: Term) -> Term:
        """Return a simpler number that compares with `other` as `size` does."""
        if (items := self._collection_by_size.get(size)) is None:
            return size
        if other is smt.ZERO:
            return sym.to_int(sym.to_bool(items))
        if other is smt.ONE:
            several = sym.has_several(list(sym.branches(self.iterate(items))))
            return smt.ite(several, smt.constant(2), sym.to_int(sym.to_bool(items)))
        # Against n or n - 1, it is enough to know whether none, one or more of the processes are missing.
        if other in (smt.PROCESS_COUNT, smt.plus(smt.PROCESS_COUNT, -1)) and sym.is_process_set(items):
            absent = self.binary(ast.Sub, self.to_set(sym.vector(tuple, lambda p: smt.RANK(p))), items)
            missing = self._simplify_size(self._len(absent), smt.ZERO if other is smt.PROCESS_COUNT else smt.ONE)
            return smt.arithmetic("-", smt.PROCESS_COUNT, missing)
        return size

    def _key_of(self, item: Value, key: Value) -> Value:
        return item if key is None else self.call(key, [item], {})

    def sort_keys(self, items: Value, key: Value) -> Value:
        """Return the keys by which Python orders the items. The proof must show that they can be compared."""
        keys = items if key is None else self.map_items(items, lambda item: self.call(key, [item], {}))
        self.require(sortable_condition(keys), COMPARABLE)
        return keys

    def _sorted(self, iterable: Value, /, *, key: Value = None, reverse: Value = smt.FALSE) -> SymCollection:
        """Evaluate `sorted`. Only an ascending order is tracked; code that depends on another order is rejected."""
        items = self.iterate(iterable)
        keys, branches = self.sort_keys(items, key), sym.unordered_branches(items)
        if _is_integer(reverse) and reverse not in (smt.ZERO, smt.ONE):  # Python converts it to a machine word
            raise Unsupported("the option reverse of a sort is a number", "pass True or False")
        is_forward = sym.to_int(reverse) is smt.ZERO
        by_variables = is_forward and begins_with_variables(list(sym.branches(keys)))
        ascending = not branches or (key is None and is_forward) or (by_variables and begins_with_variables(branches))
        return SymCollection(list, branches, ascending=ascending, by_variables=by_variables)

    def _min_or_max(self, op: str, /, *args: Value, default: Value = MISSING, key: Value = None) -> Value:
        """Evaluate `min` or `max` (the `op`): pairwise for a known length, else as the extreme item of a collection."""
        if not args or (len(args) > 1 and default is not MISSING):
            raise Unsupported(f"{op} gets no argument, or several and a default", "pass one collection")
        # `min(1, len(xs))`, in either order, only asks whether there is an item.
        for one, size in (args, args[::-1]) if op == "min" and len(args) == 2 and key is None else ():
            if one is smt.ONE and isinstance(size, Term) and size in self._collection_by_size:
                return self._simplify_size(size, smt.ZERO)
        items = self.members(args[0]) if len(args) == 1 else sym.tuple_of(*args)
        if isinstance(items, SymTuple) and items.items:
            if len(items.items) == 1:
                self.sort_keys(items, key)  # Python computes the key of a single item too
            return reduce(partial(self._best_of_two, op, key), map(self.unwrap, items.items))
        if default is MISSING:
            self.require(sym.to_bool(items), f"{op} has at least one item")
        is_process = sym.is_process_set(items) and sym.to_bool(items) is not smt.FALSE
        if key is None and not is_process and all(_is_integer(b.item) for b in sym.branches(items)):
            best = _best_number(op, list(sym.branches(items)))
        elif sym.to_bool(items) is smt.FALSE and default is not MISSING:
            return default
        else:
            with self.assuming(sym.to_bool(items)):
                best = self._best_item(op, self.iterate(items), key)
        return best if default is MISSING else sym.merge(sym.to_bool(items), best, default)

    def _best_of_two(self, op: str, key: Value, a: Value, b: Value) -> Value:
        """Evaluate `min(a, b, key=key)` or `max`; a wins a tie, as in Python."""
        if key is None and _is_integer(a) and _is_integer(b):
            return smt.arithmetic(op, a, b)
        x, y = (_require_comparable(self._key_of(one, key)) for one in (a, b))
        return sym.merge(self.compare(ast.Lt if op == "max" else ast.Gt, x, y), b, a)

    def _best_item(self, op: str, items: Value, key: Value) -> Value:
        """Return the item with the least (min) or the greatest (max) key, comparing tuples lexicographically."""
        keyed = self.map_items(items, lambda x: sym.tuple_of(_require_comparable(self._key_of(x, key)), x))
        self.require(sortable_condition(self.map_items(keyed, sym.key_of)), COMPARABLE)
        if len({_nesting(sym.key_of(b.item)) for b in sym.branches(keyed)}) > 1:
            raise Unsupported(f"{op} compares tuples of different lengths", "give them one length")
        found = _keep_best(op, list(sym.branches(keyed)), lambda b: leading_numbers(sym.key_of(b.item)))
        numeric_keys = all(isinstance(x, Term) for b in found for x in leaves(sym.key_of(b.item)))
        best = tuple(b._replace(item=sym.value_of(b.item)) for b in found)
        if numeric_keys and item_order.is_ordered_by_variables(items):  # of several best items, Python takes the first
            return self.head(SymCollection(tuple, best, by_variables=True))
        return self.head(SymCollection(tuple, best, ordered=numeric_keys and sym.is_ordered(items)))

    def _first_or_last(self, op: str, items: SymCollection) -> Value:
        """Return the first (min) or the last (max) item of a sorted sequence."""
        self.require(sym.to_bool(items), "the sequence has an item")
        with self.assuming(sym.to_bool(items)):
            if not (items.vector or items.by_variables):
                return self._min_or_max(op, items)
            found = _keep_best(op, list(sym.branches(items)), lambda b: list(map(as_integer, b.bound)))
            return super().head(SymCollection(tuple, tuple(b._replace(ahead=None) for b in found), ordered=True))

    def head(self, items: Value, alone: bool = False) -> Value:
        """Return the first item of a sequence. With `alone`, require that it is the only one."""
        return self._first_or_last("min", items) if _is_sorted(items) and not alone else super().head(items, alone)

    def item(self, value: Value, index: Value) -> Value:
        """Evaluate `value[index]`."""
        is_last = index is LAST and _is_sorted(value) and not value.vector
        return self._first_or_last("max", value) if is_last else super().item(value, index)

    def get_slice(self, value: Value, start: Term | None, stop: Term | None) -> Value:
        """Evaluate `value[start:stop]`."""
        op = {(smt.ZERO, smt.ONE): "min", (LAST, None): "max"}.get((start or smt.ZERO, stop))
        if op is None or not _is_sorted(value) or value.vector:
            return super().get_slice(value, start, stop)
        with self.assuming(has := sym.to_bool(value)):
            end = (Branch((), has, self._first_or_last(op, value)),) if has is not smt.FALSE else ()
            return replace(value, branches=end)


def _is_sorted(value: Value) -> bool:
    is_sequence = isinstance(value, SymCollection) and value.kind in (tuple, list)
    return is_sequence and not value.ordered and (value.ascending or value.by_variables or value.vector)


def _is_integer(value: Value) -> bool:
    return isinstance(value, Term) and value.sort == smt.INT


def _nesting(value: Value) -> object:
    """Return the tuple structure of a value, without its contents."""
    return tuple(map(_nesting, value.items)) if sym.is_sequence(value) else None


def _require_comparable(value: Value) -> Value:
    if not leading_numbers(value):
        what = f"max or min is applied to {sym.describe(value)}"
        raise Unsupported(what, "apply it to numbers, as in tuple(map(max, V, W))")
    return value


def _best_number(op: str, branches: list[Branch]) -> Term:
    """Return the least (min) or greatest (max) integer of the branches. A minimum is a negated maximum."""

    def signed(x: Term) -> Term:
        return x if op == "max" else smt.arithmetic("-", smt.ZERO, x)

    x = smt.fresh(smt.INT)
    is_item = sym.any_item(SymCollection(object, tuple(branches)), lambda item: smt.eq(x, signed(item)))
    return signed(smt.greatest(x, is_item))


def _keep_best(op: str, branches: list[Branch], numbers: Callable[[Branch], list[Term]]) -> list[Branch]:
    """Restrict the branches to the items whose `numbers` are lexicographically least (min) or greatest (max)."""
    if len({len(numbers(b)) for b in branches}) > 1:
        raise Unsupported(f"{op} compares tuples of different lengths", "give them one length")
    for i in range(len(numbers(branches[0])) if branches else 0):
        best = _best_number(op, [b._replace(item=numbers(b)[i]) for b in branches])
        branches = [b._replace(test=smt.and_(b.test, smt.eq(numbers(b)[i], best))) for b in branches]
    return branches
