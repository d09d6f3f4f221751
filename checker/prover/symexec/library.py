"""Symbolic execution of built-in functions, and of the methods of tuples, lists, sets and dicts.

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
import copy
import dataclasses
import gc
import inspect
import itertools
import operator
from collections import Counter, defaultdict, deque
from collections.abc import Callable
from dataclasses import replace
from functools import partial, reduce
from types import GenericAlias, MethodDescriptorType, SimpleNamespace
from typing import Any, NamedTuple, cast

from precede.models import Step
from ..smt import terms as smt
from ..smt.terms import Term
from . import item_order, preconditions
from . import values as sym
from .classes import CACHED_FUNCTION, FORMATTERS, is_dict_record, is_generated, is_record, keyed_record, user_method
from .heap import as_constant, find_sites
from .item_order import as_integer, begins_with_variables, flatten, flatten_branch, leading_numbers, leaves
from .operators import Operators, Slice, default_value, empty, is_counter, is_defaultdict
from .preconditions import components, is_string, require_data, require_hashable, require_one_type, sortable_condition
from .scopes import BoundMethod, Closure, OneShotIterator, StarArgument, to_symbolic
from .shapes import field_names, infer_shape
from .values import SETS, Branch, EnumWord, SymCollection, SymString, SymTuple, Unsupported, Value, possible_words

MISSING = object()
COMPARABLE = "the items can be compared with <"
LAST = smt.constant(-1)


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


SET_METHODS = {"union": ast.BitOr, "intersection": ast.BitAnd, "difference": ast.Sub}
APPENDING_METHODS = ("append", "extend", "add", "update")
MUTATING_METHODS = (
    *APPENDING_METHODS, "setdefault", "discard", "remove", "pop", "popleft", "clear", "difference_update",
    "intersection_update", "subtract",
)  # fmt: skip
"""The methods that change a collection in place."""
METHOD_ADVICE = "use append, pop(0), popleft, remove, add, discard, get, items or update, or a comprehension"
EMPTY_TUPLE = SymTuple(tuple, ())
COUNTER = sym.Default(Counter, smt.ZERO)
KEYWORDS: dict[Any, set[str]] = {
    max: {"key", "default"}, min: {"key", "default"}, sorted: {"key", "reverse"}, sum: {"start"}, zip: {"strict"},
    enumerate: {"start"}, itertools.product: {"repeat"}, print: {"sep", "end", "flush"},
}  # fmt: skip
"""The keyword arguments that built-in functions may get."""
STEP_NAME = sym.Opaque("the name of a Step")


class Library(Aggregates):
    """The layer of the interpreter that calls built-in and standard-library functions."""

    def call(self, function: Value, args: list[Value], keywords: dict[str, Value]) -> Value:
        """Evaluate `function(*args, **keywords)` for a built-in function or a record's class."""
        if type(function) is GenericAlias:
            return self.call(function.__origin__, args, keywords)
        if is_record(function):
            return self._construct(function, args, keywords)
        if function in (dict, SimpleNamespace) and keywords and not args:
            return make_keyed_record(keywords, function)
        if function is dict and len(args) == 1 and isinstance(args[0], SymTuple) and is_dict_record(args[0].kind):
            return make_keyed_record(dict(zip(field_names(args[0].kind), args[0].items, strict=True)) | keywords)
        if type(function) is MethodDescriptorType and args and sym.is_a(args[0], function.__objclass__):
            receiver, *others = args  # as in `set.union(a, b)`
            if getattr(receiver, "default", None):
                raise Unsupported(f"a method of dict is applied to {sym.describe(receiver)}", "call its own method")
            return self.call_method(receiver, function.__name__, others, keywords)
        if isinstance(function, operator.itemgetter | operator.attrgetter) and len(args) == 1 and not keywords:
            return self._call_getter(function, args[0])
        # `functools.wraps` may redirect `__wrapped__` to a function that the cache does not call.
        if type(function) is CACHED_FUNCTION and function.__wrapped__ in gc.get_referents(function):
            return self._call_cached(function, args, keywords)
        return self._call_builtin(function, args, keywords)

    def _call_getter(self, getter: Any, owner: Value) -> Value:
        """Apply an `itemgetter` or an `attrgetter`."""
        get = self.item if isinstance(getter, operator.itemgetter) else self._getattr
        _, keys = getter.__reduce__()  # a getter shows its keys in no other way
        values = [get(owner, to_symbolic(key)) for key in keys]
        return values[0] if len(values) == 1 else sym.tuple_of(*values)

    def _call_cached(self, function: Any, args: list[Value], keywords: dict[str, Value]) -> Value:
        """Call a function under `functools.cache`. All its callers share the result, so it may not be changed."""
        preconditions.require_cacheable(function, sym.tuple_of(*args, *keywords.values()))
        result = self.call(function.__wrapped__, args, keywords)
        if any(isinstance(part, OneShotIterator) for part in components(result)):
            raise Unsupported("an iterator is cached", "return a tuple")
        return as_constant(result)

    def _call_builtin(self, function: Value, args: list[Value], keywords: dict[str, Value]) -> Value:
        """Call one of the functions in `_builtins`. Raises Unsupported for any other."""
        # A look-up by identity, because the called value may be unhashable or have an `__eq__` of the user.
        translate = next((handler for builtin, handler in self._builtins().items() if builtin is function), None)
        if translate is None:
            advice = "use plain classes, lists, dicts and sets, and comprehensions with max, min, sum, any and all"
            raise Unsupported(f"{sym.describe(function)} is called", advice)
        if function is not dataclasses.replace and (unknown := keywords.keys() - KEYWORDS.get(function, set())):
            what = f"{sym.describe(function)} gets the keyword argument {min(unknown)}"
            raise Unsupported(what, "pass arguments by position")
        if function is zip and len(args) == 1 and isinstance(args[0], StarArgument):
            return self._transpose(args[0].items)
        _bind_arguments(translate, sym.describe(function), args, keywords)
        with self.read_only(f"in a call of {sym.describe(function)}"):
            return translate(*args, **keywords)

    def _builtins(self) -> dict[Any, Callable[..., Value]]:
        """Return the symbolic version of each supported function. Its signature says which calls are understood."""
        return {
            # Conversions and constructors.
            bool: lambda x, /: sym.to_bool(x),
            int: lambda x=smt.ZERO, /: sym.to_int(x),
            tuple: lambda x=EMPTY_TUPLE, /: self.iterate(x),
            list: lambda x=EMPTY_TUPLE, /: self.iterate(x, list),
            frozenset: lambda x=EMPTY_TUPLE, /: self.to_set(x),
            set: lambda x=EMPTY_TUPLE, /: self.to_set(x, set),
            dict: lambda x=EMPTY_TUPLE, /: self.to_dict(x),
            vars(dict)["fromkeys"]: self._from_keys,
            deque: self._deque,
            Counter: self._counter,
            defaultdict: self._defaultdict,
            copy.copy: self._copy,
            copy.deepcopy: self.deep_copy,
            dataclasses.replace: self._replace_dataclass,
            cast: lambda kind, x, /: x,
            # Aggregates.
            any: lambda x, /: sym.any_item(self.members(x), sym.to_bool),
            all: lambda x, /: smt.not_(sym.any_item(self.members(x), lambda item: smt.not_(sym.to_bool(item)))),
            max: partial(self._min_or_max, "max"),
            min: partial(self._min_or_max, "min"),
            len: self._len,
            sum: self._sum,
            sorted: self._sorted,
            reduce: lambda *args: self.call(_reduce, list(args), {}),
            # Iterators.
            range: self._range,
            enumerate: self._enumerate,
            zip: self._zip,
            map: self._map,
            filter: self._filter,
            reversed: self._reversed,
            iter: lambda x, /: self.make_iterator(self.iterate(x)),
            next: self._next,
            itertools.chain: lambda *parts: self._chain(sym.tuple_of(*map(self.iterate, parts))),
            vars(itertools.chain)["from_iterable"]: self._chain,
            itertools.combinations: self._combinations,
            itertools.product: self._product,
            # Operators as functions.
            abs: lambda x, /: smt.arithmetic("max", sym.to_int(x), smt.arithmetic("-", smt.ZERO, sym.to_int(x))),
            operator.itemgetter: partial(_make_getter, operator.itemgetter),
            operator.attrgetter: partial(_make_getter, operator.attrgetter),
            operator.add: partial(self.binary, ast.Add),
            operator.or_: partial(self.binary, ast.BitOr),
            operator.le: partial(self.compare, ast.LtE),
            operator.lt: partial(self.compare, ast.Lt),
            operator.ge: partial(self.compare, ast.GtE),
            operator.gt: partial(self.compare, ast.Gt),
            # Others.
            getattr: self._getattr,
            isinstance: self._isinstance,
            print: self._print,
        }

    def _construct(self, kind: Any, args: list[Value], keywords: dict[str, Value]) -> Value:
        """Create a record. A field that its constructor does not set cannot be read."""
        given: dict[str, Value] = {}
        # A generated constructor takes the fields from the arguments and defaults, then calls `__post_init__`.
        if (initialise := user_method(kind, "__init__")) is None:
            given = _bind_arguments(kind, kind.__name__, args, keywords)
            for name in getattr(kind, "_fields", None) or getattr(kind, "__dataclass_fields__", ()):
                if name in field_names(kind) and name not in given and _has_default(kind, name):
                    given[name] = self._field_default(kind, name)
            initialise, args, keywords = user_method(kind, "__post_init__"), [], {}
            initialise = initialise if dataclasses.is_dataclass(kind) else None
        unset = (Unsupported(f"{kind.__name__}.{n} may have no value", "set it in __init__") for n in field_names(kind))
        parts = (given.get(n, sym.Unreadable(error)) for n, error in zip(field_names(kind), unset, strict=True))
        record = _make_record(kind, tuple(parts))
        if initialise:
            record = self.track(record)
            sites = [one.site for one in sym.origins_of(record)]
            try:
                for site in sites:
                    site.constructor_path = self.path
                if self.call(initialise, [record, *args], keywords) is not None:
                    raise Unsupported(f"the constructor of {kind.__name__} returns a value", "return nothing")
            finally:
                for site in sites:
                    site.constructor_path = None
        return record

    def _copy(self, value: Value, /) -> Value:
        value = self.unwrap(value)
        require_data(value, "copied")
        if is_defaultdict(value) and sym.is_mutable(default_value(value.default)):  # reading may have added to it
            raise Unsupported("a shallow copy of a defaultdict shares its values", "use copy.deepcopy")
        return sym.with_origins(value, ())

    def deep_copy(self, value: Value, /) -> Value:
        """Evaluate `copy.deepcopy(value)`."""
        raise NotImplementedError

    def _deque(self, iterable: Value = EMPTY_TUPLE, /) -> SymCollection:
        items = self.iterate(iterable)
        return SymCollection(deque, tuple(sym.branches(items)), ordered=sym.is_ordered(items))

    def _counter(self, source: Value = EMPTY_TUPLE, /) -> SymCollection:
        """Evaluate `Counter(source)`, for a dict or for items that all differ."""
        if not sym.is_a(source := self.unwrap(source), dict):
            if source != EMPTY_TUPLE and not sym.is_a(source, range, *SETS):
                raise Unsupported(f"a Counter is made of {sym.describe(source)}", "count in a `for` loop")
            source = self._from_keys(source, smt.ONE)
        return sym.with_default(self.to_dict(source), COUNTER)

    def _defaultdict(self, factory: Value, source: Value = EMPTY_TUPLE, /) -> SymCollection:
        """Evaluate `defaultdict(factory, source)`. The factory must give a constant that is empty or all zero."""
        value = self.call(factory, [], {})
        is_steady = not isinstance(factory, Closure) or factory.reads_only_parameters()
        if isinstance(value, Term):
            default = sym.Default(defaultdict, value if value in (smt.ZERO, smt.FALSE) else smt.ZERO)
        elif sym.is_vector(value) or sym.is_padded(value):
            default = sym.Default(defaultdict, sym.PerProcess(value.kind, value.padded))
        else:
            default = sym.Default(defaultdict, getattr(value, "default", None) or getattr(value, "kind", tuple))
        # The factory must return a new object each time, and the same value as `default` describes.
        is_new = not any(x.serial < self.heap.barrier for x in find_sites(value))
        is_zero = sym.terms_of(value) == sym.terms_of(default_value(default))
        is_known = isinstance(value, Term) or sym.is_a(value, dict, *sym.SEQUENCES, *SETS)
        is_steady = is_steady and not isinstance(factory, BoundMethod)
        if not (
            is_steady and is_new and is_known and is_zero and infer_shape(value) == infer_shape(default_value(default))
        ):
            raise Unsupported("the default of a defaultdict is not 0 or empty", "use a dict, and .get(key, default)")
        return sym.with_default(self.to_dict(source), default)

    def attribute(self, owner: Value, name: str) -> Value:
        """Evaluate `owner.name`."""
        raise NotImplementedError

    def format_values(self, values: list[Value]) -> sym.FormattedString:
        """Return a string that shows the values. A `__repr__` or `__str__` of the user is executed: it may raise."""
        for value in values:
            if isinstance(value, StarArgument | Slice):
                self.format_values([value.items if isinstance(value, StarArgument) else value.items()])
            elif isinstance(value, SymCollection):
                self.map_items(value, lambda item: self.format_values([item]))
            elif isinstance(value, sym.Maybe):
                with self.assuming(value.test):
                    self.format_values([value.value])
            elif isinstance(value, SymTuple):
                self._run_formatters(value.kind, value)
                self.format_values(list(value.items))
            elif isinstance(value, str | SymString):
                for text in possible_words(value):  # there are finitely many, so Python itself can try them
                    _try_formatting(text.member if isinstance(text, EnumWord) else text)
            elif not isinstance(value, sym.FormattedString) and value is not STEP_NAME:
                require_data(value, "formatted")
        return sym.FormattedString()

    def _run_formatters(self, kind: type, value: Value) -> None:
        for name in FORMATTERS:
            method = inspect.getattr_static(kind, name)
            is_standard = getattr(method, "__objclass__", None) in kind.__mro__ or is_generated(kind, name)
            if not is_standard and not is_string(self.call(method, [value], {})):
                raise Unsupported(f"{name} of {kind.__name__} returns no string", "return one")

    def _print(self, *values: Value, sep: Value = "", end: Value = "", flush: Value = None) -> None:
        if not (is_string(sep) and is_string(end)):
            raise Unsupported("sep or end of print is no string", "pass strings")
        self.format_values([*values, flush])

    def _getattr(self, owner: Value, name: Value, /) -> Value:
        if type(name) is not str:
            raise Unsupported("the name of an attribute is computed", "write owner.name")
        return self.attribute(self.unwrap(owner), name)

    def _field_default(self, record: Any, name: str) -> Value:
        factory = getattr(getattr(record, "__dataclass_fields__", {}).get(name), "default_factory", None)
        if not callable(factory) and name not in inspect.signature(record).parameters:
            return to_symbolic(record.__dataclass_fields__[name].default)
        if not callable(factory):
            return to_symbolic(inspect.signature(record).parameters[name].default)
        if not any(cell.cell_contents is factory for cell in record.__init__.__closure__ or ()):
            raise Unsupported(f"the default of {name} in {record.__name__} was replaced", "declare it in the class")
        return self.call(factory, [], {})

    def _filter(self, function: Value, iterable: Value, /) -> Value:
        def passing(item: Value) -> Value:
            return sym.merge(sym.to_bool(self._key_of(item, function)), sym.tuple_of(item), EMPTY_TUPLE)

        items = self.iterate(iterable)
        with self.iterating(iterable):
            return self.make_iterator(flatten(self.map_items(items, passing)))

    def _chain(self, parts: Value, /) -> Value:
        return self.make_iterator(flatten(self.map_items(self.iterate(parts), self.iterate)))

    def _from_keys(self, keys: Value, value: Value = None, /) -> Value:
        return self.to_dict(self.map_items(self.iterate(keys), lambda key: sym.tuple_of(key, value)))

    def _next(self, iterator: Value, default: Value = MISSING, /) -> Value:
        if not isinstance(iterator, OneShotIterator):
            what = f"next is applied to {sym.describe(iterator)}"
            raise Unsupported(what, "apply it to a generator, or to iter(...)")
        items = self.iterate(iterator)
        if default is MISSING:
            return self.head(items)
        with self.assuming(has := sym.to_bool(items)):
            return default if has is smt.FALSE else sym.merge(has, self.head(items), default)

    def _range(self, first: Value, second: Value = MISSING, step: Value = smt.ONE, /) -> SymCollection:
        """Evaluate `range`. A range of n numbers, for n processes, is a vector; a descending one loses its order."""
        start, stop = map(sym.to_int, (smt.ZERO, first) if second is MISSING else (first, second))
        if step is smt.constant(-1):
            return SymCollection(range, self._range(smt.plus(stop, 1), smt.plus(start, 1)).branches)
        if step is not smt.ONE:
            raise Unsupported("a range skips numbers", "go through all processes, and choose among them with `if`")
        if start.op == "const" and stop is smt.plus(smt.PROCESS_COUNT, start.data):  # range(c, n + c)
            return sym.vector(range, lambda p: smt.plus(smt.RANK(p), start.data - 1))
        if start is smt.ZERO and stop is smt.plus(smt.PROCESS_COUNT, 1):  # range(n + 1)
            return sym.pad(start, sym.vector(range, lambda p: smt.RANK(p)))
        # A final part of range(n) or of range(1, n + 1) is indexed by processes too.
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

    def _enumerate(self, iterable: Value, start: Value = smt.ZERO) -> Value:
        items, start = self.iterate(iterable), sym.to_int(start)
        if isinstance(items, SymTuple):
            pairs = (sym.tuple_of(smt.plus(start, i), x) for i, x in enumerate(items.items))
            return self.make_iterator(sym.tuple_of(*pairs))
        offset = 0 if items.padded else -1  # the item of process 1 has the index 1 or 0
        indexes = sym.vector(tuple, lambda p: smt.arithmetic("+", smt.plus(smt.RANK(p), offset), start))
        return self._zip(sym.pad(start, indexes) if items.padded else indexes, items)

    def _zip(self, *iterables: Value, strict: Value = None) -> Value:
        parts = [self.iterate(one) for one in iterables]
        if len(parts) == 1:
            return self.make_iterator(self.map_items(parts[0], sym.tuple_of))
        if parts and all(map(sym.is_vector, parts)):
            return self.make_iterator(sym.vector(tuple, lambda p: sym.tuple_of(*(part.at(p) for part in parts))))
        if parts and all(map(sym.is_padded, parts)):
            rest = sym.vector(tuple, lambda p: sym.tuple_of(*(part.at(p) for part in parts)))
            return self.make_iterator(sym.pad(sym.tuple_of(*(sym.unpad(part).first for part in parts)), rest))
        if all(isinstance(part, SymTuple) for part in parts) and len({len(part.items) for part in parts}) == 1:
            return self.make_iterator(sym.tuple_of(*map(sym.tuple_of, *(part.items for part in parts))))
        what = "items are paired by their positions"
        raise Unsupported(what, "zip and enumerate tuples with one item for each process")

    def _transpose(self, rows: SymCollection) -> Value:
        """Evaluate `zip(*rows)` for a matrix: a vector of vectors."""
        if not rows.vector or not sym.is_vector(rows.branches[0].item):
            raise Unsupported("zip(*rows) is applied to something other than a matrix over the processes")
        return self.make_iterator(sym.vector(tuple, lambda q: sym.vector(tuple, lambda p: rows.at(p).at(q))))

    def _map(self, function: Value, /, *iterables: Value) -> Value:
        rows = self.iterate(self._zip(*iterables))
        with self.iterating(iterables[0]):  # dicts cannot be paired, so a dict is the only iterable
            return self.make_iterator(self.map_items(rows, lambda row: self.call(function, list(row.items), {})))

    def _product(self, *iterables: Value, repeat: Value = smt.ONE) -> Value:
        parts = [self.iterate(one) for one in iterables]
        if repeat is smt.constant(2):
            parts = [*parts, *parts]
        if len(parts) != 2 or repeat not in (smt.ONE, smt.constant(2)):
            raise Unsupported("a product has not two factors", "write nested loops")
        pairs = itertools.product(*map(sym.branches, parts))
        both = (Branch(a.bound + b.bound, smt.and_(a.test, b.test), sym.tuple_of(a.item, b.item)) for a, b in pairs)
        return self.make_iterator(SymCollection(tuple, tuple(both)))

    def _reversed(self, sequence: Value, /) -> Value:
        sequence = self.unwrap(sequence)
        is_reversible = sym.is_a(sequence, tuple, list, range, dict, sym.Keys, object) or sym.is_sequence(sequence)
        if not is_reversible and not isinstance(sequence, Slice):
            what = f"reversed is applied to {sym.describe(sequence)}"
            raise Unsupported(what, "apply it to a tuple, a list or a range")
        items = self.iterate(sequence)
        if isinstance(items, SymTuple):
            return self.make_iterator(sym.tuple_of(*items.items[::-1]))
        return self.make_iterator(SymCollection(tuple, sym.unordered_branches(items)))

    def _combinations(self, iterable: Value, size: Value, /) -> Value:
        """Evaluate `combinations` of all processes: one tuple for each set of processes of this size."""
        items, group = self.iterate(iterable), smt.fresh(smt.GROUP)
        if not sym.is_vector(items) or items.branches[0].item is not smt.RANK(*items.branches[0].bound):
            raise Unsupported("combinations are made of something other than all processes", "write nested loops")
        self.require(smt.le(smt.ZERO, size := sym.to_int(size)), "the size is not negative")
        members = sym.group_members(group, tuple)
        fits = smt.eq(size, count := self._len(members))
        if number := smt.as_process(size):  # the same again, solved for the variable of a range
            fits = smt.and_(fits, smt.eq(number.process, smt.process_of(smt.plus(count, -number.offset))))
        return self.make_iterator(SymCollection(tuple, (Branch((group,), fits, members),)))

    def _isinstance(self, value: Value, classes: Value, /) -> Term:
        kinds = classes.items if isinstance(classes, SymTuple) and classes.kind is tuple else (classes,)
        if all(type(kind) is type for kind in kinds):
            if value is None or type(value) is str:
                return smt.constant(isinstance(value, kinds))
            if isinstance(value, sym.Maybe):
                return smt.ite(value.test, self._isinstance(value.value, classes), self._isinstance(None, classes))
            if isinstance(value, Term):
                return smt.constant(issubclass(bool if value.sort == smt.BOOL else int, kinds))
            if isinstance(value, SymCollection) and value.default:
                return smt.constant(issubclass(value.default.kind, kinds))
            if isinstance(value, SymTuple) and issubclass(value.kind, sym.KeyedRecord):
                return smt.constant(issubclass(vars(value.kind)["real"], kinds))
            is_builtin = sym.is_a(value, range, dict, *sym.SEQUENCES, *SETS)
            if is_builtin or (isinstance(value, SymTuple) and is_record(value.kind)):
                return smt.constant(issubclass(value.kind, kinds))
        raise Unsupported(f"the type of {sym.describe(value)} is tested")

    def _replace_dataclass(self, record: Value, /, **changes: Value) -> Value:
        if not isinstance(record, SymTuple) or not dataclasses.is_dataclass(record.kind):
            what = f"dataclasses.replace is applied to {sym.describe(record)}"
            raise Unsupported(what, "use ._replace(...) of a NamedTuple")
        declared = dataclasses.fields(record.kind)
        if not all(f.init for f in declared):
            raise Unsupported("dataclasses.replace meets a field with init=False", "assign to the fields of a copy")
        return self._construct(record.kind, [], {f.name: self.attribute(record, f.name) for f in declared} | changes)

    def _replace(self, record: Value, /, **changes: Value) -> SymTuple:
        names = field_names(record.kind) if isinstance(record, SymTuple) else ()
        if not names or not changes.keys() <= set(names):
            raise Unsupported(f"{sym.describe(record)} has not the fields {', '.join(changes)}")
        return _make_record(record.kind, tuple(changes.get(n, old) for n, old in zip(names, record.items, strict=True)))

    def call_method(self, value: Value, name: str, args: list[Value], keywords: dict[str, Value]) -> Value:
        """Evaluate `value.name(*args, **keywords)` for a method that mutates nothing."""
        if isinstance(value, str):
            return self._format_string(value, args, keywords)
        if name == "_replace" and not args:
            return self._replace(value, **keywords)
        if keywords or (name not in SET_METHODS and any(isinstance(arg, StarArgument) for arg in args)):
            what = f"the method {name} gets keywords, or an unknown number of arguments"
            raise Unsupported(what, "pass them one by one")
        match name, args:
            case "count", [wanted] if value.kind in (range, *sym.SEQUENCES):
                matches = sym.filter_branches(value, lambda item: sym.equal(item, wanted))
                return self._len(SymCollection(tuple, matches))
            case "copy", []:
                return self._copy(value)
            case "total", [] if is_counter(value):
                return self._sum(self.call_method(value, "values", [], {}))
            case "get", [key, default] if is_defaultdict(value) and default == value.default.value:
                return self._get(value, key, default)  # the keys that were only read make no difference then
        contents = self.with_all_keys(value)
        if contents.kind in SETS:
            return self._call_set_method(contents, name, args)
        if contents.kind is dict:
            return self._call_dict_method(value, contents, name, args)
        raise _unsupported_method(contents, name)

    def _format_string(self, template: str, args: list[Value], keywords: dict[str, Value]) -> Value:
        """Evaluate `template.format(*args)`. It cannot fail if its only braces are `{}`, each with an argument."""
        known_arguments = [arg for arg in args if not isinstance(arg, StarArgument)]
        rest = template.replace("{}", "", len(known_arguments))
        if keywords or "{" in rest or "}" in rest:
            raise Unsupported("this use of format is not understood", "write an f-string")
        return self.format_values(args)

    def _get(self, mapping: SymCollection, key: Value, default: Value) -> Value:
        return sym.merge_cases([*self.lookup(mapping, key), (smt.TRUE, default)])

    def _call_set_method(self, value: SymCollection, name: str, args: list[Value]) -> Value:
        if name in SET_METHODS:
            return reduce(partial(self._set_operation, SET_METHODS[name]), args, replace(value))
        match name, args:
            case "isdisjoint", [other]:
                return smt.not_(sym.any_item(value, partial(sym.contains, self.to_set(other))))
            case "issubset", [other]:
                return sym.subset(value, self.to_set(other))
            case "issuperset", [other]:
                return sym.subset(self.to_set(other), value)
        raise _unsupported_method(value, name)

    def _call_dict_method(self, owner: Value, entries: SymCollection, name: str, args: list[Value]) -> Value:
        """Evaluate `owner.name(*args)`, where `entries` is the dict `with_all_keys`."""
        match name, args:
            case "get", [key]:
                return self._get(entries, key, None)
            case "get", [key, default]:
                return self._get(entries, key, default)
            case "items", []:
                return self.view_of(owner, SymCollection(object, entries.branches))
            case "keys", []:
                return self.view_of(owner, SymCollection(sym.Keys, self.map_items(entries, sym.key_of).branches))
            case "values", []:
                return self.view_of(owner, SymCollection(object, self.map_items(entries, sym.value_of).branches))
        raise _unsupported_method(entries, name)

    def view_of(self, owner: Value, value: Value) -> Value:
        """Return the value as an object that becomes unreadable when `owner` changes."""
        raise NotImplementedError

    def _set_operation(self, op: type[ast.operator], value: SymCollection, other: Value) -> Value:
        """Evaluate a union, intersection or difference with one operand, or with `*sets` of unknown number."""
        if not isinstance(other, StarArgument):
            return self.binary(op, value, self.to_set(other))
        sets = self.map_items(other.items, self.to_set)
        if op is ast.BitAnd:
            for branch in sets.branches:
                require_one_type(value, branch.item)
            common = sym.drop_branches(value, lambda x: sym.any_item(sets, lambda s: smt.not_(sym.contains(s, x))))
            return SymCollection(value.kind, common)
        union = SymCollection(set, tuple(b for outer in sym.branches(sets) for b in flatten_branch(outer)))
        return self.binary(op, value, union)

    def mutate(self, value: Value, name: str, args: list[Value]) -> Value:
        """Return the collection after the statement `value.name(*args)`."""
        if name == "clear" and not args and sym.is_a(value, list, set, dict, deque):
            return empty(value.kind)
        if sym.is_a(value, deque):
            return self._mutate_deque(value, name, args)
        if sym.is_a(value, list):
            return self._mutate_list(value, name, args)
        if sym.is_a(value, set):
            return self._mutate_set(value, name, args)
        if sym.is_a(value, dict):
            return self._mutate_dict(value, name, args)
        raise _unsupported_method(value, name)

    def _mutate_deque(self, value: SymCollection, name: str, args: list[Value]) -> Value:
        """Change a deque as the list of its items would be changed."""
        if name == "popleft" and not args:
            return self._deque(self.mutate(replace(value, kind=list), "pop", [smt.ZERO]))
        if name in ("append", "extend", "remove") and args:
            return self._deque(self.mutate(replace(value, kind=list), name, args))
        raise _unsupported_method(value, name)

    def _mutate_list(self, value: Value, name: str, args: list[Value]) -> Value:
        match name, args:
            case "pop", [smt.ZERO] if sym.is_ordered(value):
                self.require(sym.to_bool(value), "there is a first item")
                return self.get_slice(value, smt.ONE, None)
            case "remove", [item] if isinstance(value, SymCollection):
                return self._remove_from_list(value, item)
            case "append", [item] if not isinstance(item, StarArgument):
                return self.concatenate(list, (value, self.iterate(sym.tuple_of(item))))
            case "extend", [items] if not isinstance(items, StarArgument):
                return self.concatenate(list, (value, self.iterate(items)))
        raise _unsupported_method(value, name)

    def _remove_from_list(self, value: SymCollection, wanted: Value) -> SymCollection:
        """Python removes the first equal item. The order may be unknown, so the proof must show that there is one."""
        has_item = sym.any_item(value, lambda item: bound_equality(item, wanted).surely)
        twice = sym.has_several(sym.filter_branches(value, lambda item: bound_equality(item, wanted).possibly))
        self.require(smt.and_(has_item, smt.not_(twice)), "the list has the item exactly once")
        rest = sym.drop_branches(value, lambda item: bound_equality(item, wanted).possibly)
        return replace(value, branches=rest, vector=False, padded=False)

    def _mutate_set(self, value: SymCollection, name: str, args: list[Value]) -> Value:
        if name.endswith("_update"):  # such as difference_update
            return self.call_method(value, name.removesuffix("_update"), args, {})
        match name, args:
            case _, [StarArgument()]:
                pass
            case "add", [item]:
                return self.binary(ast.BitOr, value, self.to_set(sym.tuple_of(item)))
            case "update", [items]:
                return self.binary(ast.BitOr, value, self.to_set(items))
            case "discard" | "remove", [item]:
                if name == "remove":
                    self.require(sym.contains(value, item), "the set has the item")
                return self.binary(ast.Sub, value, self.to_set(sym.tuple_of(item)))
        raise _unsupported_method(value, name)

    def _mutate_dict(self, value: SymCollection, name: str, args: list[Value]) -> Value:
        match name, args:
            case "setdefault", [key, default]:
                return self.merge_dicts(self.to_dict(sym.tuple_of(sym.tuple_of(key, default))), value)
            case "update", [other] if not isinstance(other, StarArgument):
                return self.merge_dicts(value, self.to_dict(other))
            case "pop", [key] | [key, _]:
                require_hashable(key)
                if len(args) == 1:
                    self.require(sym.contains(value, key), "the dict has the key")
                return SymCollection(dict, sym.drop_branches(value, lambda item: sym.equal(sym.key_of(item), key)))
        raise _unsupported_method(value, name)


def _unsupported_method(value: Value, name: str) -> Unsupported:
    return Unsupported(f"the method {name} of {sym.describe(value)} is used in this way", METHOD_ADVICE)


class Equality(NamedTuple):
    """Two formulas around an equality that is not known exactly: `surely` implies it, and it implies `possibly`."""

    surely: Term
    possibly: Term


def bound_equality(a: Value, b: Value) -> Equality:
    """Return bounds for `a is b or a == b`, by which a list finds an item, also if parts are compared by identity.

    Raises Unsupported if Python might call an `__eq__` of the user.
    """
    try:
        return Equality(exact := sym.equal(a, b), exact)
    except Unsupported:
        require_data(both := sym.tuple_of(a, b), "compared")
        if any(isinstance(x, SymTuple) and user_method(x.kind, "__eq__") for x in components(both)):
            raise
    # They surely are one object if they come from one site (see `heap`) at equal indexes.
    same = smt.or_(*(
        smt.and_(x.test, y.test, smt.all_equal(x.indexes, y.indexes))
        for x, y in itertools.product(sym.origins_of(a), sym.origins_of(b))
        if x.site and x.site is y.site and not x.site.is_shared and x.indexes is not None and y.indexes is not None
    ))  # fmt: skip
    if not (isinstance(a, SymTuple) and isinstance(b, SymTuple) and (a.kind, len(a.items)) == (b.kind, len(b.items))):
        return Equality(same, smt.TRUE)
    parts = list(map(bound_equality, a.items, b.items))
    by_fields = smt.and_(*(part.surely for part in parts)) if sym.compares_fields(a) else smt.FALSE
    is_known = sym.compares_fields(a) or a.kind.__eq__ is object.__eq__
    return Equality(smt.or_(same, by_fields), smt.and_(*(part.possibly for part in parts if is_known)))


def _make_getter(kind: Any, first: Value, /, *more: Value) -> Value:
    keys = [x.data if isinstance(x, Term) and x.op == "const" else x for x in (first, *more)]
    if not all(type(key) in ((str,) if kind is operator.attrgetter else (int, str)) for key in keys):
        raise Unsupported(f"{kind.__name__} gets a computed value", "write a lambda")
    return kind(*keys)


def _try_formatting(value: object) -> None:
    try:
        repr(value), str(value)
    except Exception as error:
        raise Unsupported(f"formatting a {type(value).__name__} raises {type(error).__name__}", "correct it") from None


def _reduce(function: Any, items: Any, result: Any) -> Any:
    """Reimplement `functools.reduce` as Python code that the interpreter can execute."""
    for item in items:
        result = function(result, item)
    return result


def _has_default(kind: Any, name: str) -> bool:
    declared = getattr(kind, "__dataclass_fields__", {}).get(name)
    return not declared or any(x is not dataclasses.MISSING for x in (declared.default, declared.default_factory))


def make_keyed_record(fields: dict[str, Value], real: type = dict) -> SymTuple:
    """Build a dict whose keys are fixed strings, or a SimpleNamespace."""
    return SymTuple(keyed_record(names := tuple(sorted(fields)), real), tuple(fields[name] for name in names))


def _make_record(kind: Any, parts: tuple[Value, ...]) -> SymTuple:
    """Build a record. A Step loses its name, which matters only to the reader of a trace."""
    return SymTuple(kind, (*parts[:-1], STEP_NAME) if kind is Step else parts)


def _bind_arguments(function: Any, name: str, args: list[Value], keywords: dict[str, Value]) -> dict[str, Value]:
    if any(isinstance(arg, StarArgument) for arg in args):
        raise Unsupported(f"{name} gets an unknown number of arguments", "pass one collection")
    try:
        return dict(inspect.signature(function).bind(*args, **keywords).arguments)
    except TypeError as error:
        raise Unsupported(f"{name} is called with arguments that are not understood ({error})") from None
