"""Symbolic execution of built-in functions, and of the methods of tuples, lists, sets and dicts."""

from __future__ import annotations

import ast
import dataclasses
import gc
import inspect
import itertools
import operator
from collections.abc import Callable
from functools import partial, reduce
from types import GenericAlias, MethodDescriptorType
from typing import Any, cast

from precede.models import Step
from ..smt import terms as t
from ..smt.terms import Term
from . import values as v
from .aggregates import MISSING, Aggregates
from .caches import require_cacheable
from .classes import CACHED_FUNCTION, FORMATTERS, is_generated, is_record
from .item_order import flatten, flatten_branch
from .operators import Slice
from .preconditions import components, is_string, require_data, require_hashable, require_one_type
from .scopes import OneShotIterator, StarArgument, to_symbolic
from .shapes import field_names
from .strings import EnumWord, SymString, possible_words
from .values import SETS, Branch, SymCollection, SymTuple, Unsupported, Value

SET_METHODS = {"union": ast.BitOr, "intersection": ast.BitAnd, "difference": ast.Sub}
MUTATING_METHODS = (
    "append",
    "extend",
    "add",
    "update",
    "discard",
    "remove",
    "pop",
    "clear",
    "setdefault",
    "difference_update",
    "intersection_update",
)
"""The methods that change a collection in place. They are supported only as statements."""
EMPTY_TUPLE = SymTuple(tuple, ())
ADVICE = dict.fromkeys(("Counter", "defaultdict"), "use a dict, and .get(key, default)") | {
    "deque": "use a list",
    "deepcopy": "write list(V), or [list(row) for row in M]",
}
KEYWORDS: dict[Any, set[str]] = {
    max: {"key", "default"}, min: {"key", "default"}, sorted: {"key", "reverse"}, sum: {"start"}, zip: {"strict"},
    enumerate: {"start"}, itertools.product: {"repeat"}, print: {"sep", "end", "flush"},
}  # fmt: skip
"""The keyword arguments that built-in functions may get."""
STEP_NAME = v.Opaque("the name of a Step")


class Library(Aggregates):
    """The layer of the interpreter that calls built-in and standard-library functions."""

    def call(self, function: Value, args: list[Value], keywords: dict[str, Value]) -> Value:
        """Evaluate `function(*args, **keywords)` for a built-in function or a record's class."""
        if type(function) is GenericAlias:
            return self.call(function.__origin__, args, keywords)
        if is_record(function):
            given = _bind_arguments(function, function.__name__, args, keywords)
            parts = (given[n] if n in given else self._field_default(function, n) for n in field_names(function))
            return _make_record(function, tuple(parts))
        if type(function) is MethodDescriptorType and args and v.is_a(args[0], function.__objclass__):
            return self.call_method(args[0], function.__name__, args[1:], keywords)
        if isinstance(function, operator.itemgetter | operator.attrgetter) and len(args) == 1 and not keywords:
            get = self.item if isinstance(function, operator.itemgetter) else self._getattr
            got = [get(args[0], to_symbolic(key)) for key in function.__reduce__()[1]]
            return got[0] if len(got) == 1 else v.tuple_of(*got)
        if type(function) is CACHED_FUNCTION and function.__wrapped__ in gc.get_referents(
            function
        ):  # `wraps` may redirect it
            require_cacheable(function, v.tuple_of(*args, *keywords.values()))
            result = self.call(function.__wrapped__, args, keywords)
            if any(isinstance(part, OneShotIterator) for part in components(result)):
                raise Unsupported("an iterator is cached", "return a tuple")
            return result
        known: dict[Any, Callable[..., Value]] = {
            tuple: lambda x=EMPTY_TUPLE, /: self.iterate(x), list: lambda x=EMPTY_TUPLE, /: self.iterate(x, list),
            frozenset: lambda x=EMPTY_TUPLE, /: self.to_set(x), set: lambda x=EMPTY_TUPLE, /: self.to_set(x, set),
            dict: lambda x=EMPTY_TUPLE, /: self.to_dict(x), bool: v.to_bool, int: v.to_int,
            any: lambda x, /: v.any_item(self.members(x), v.to_bool),
            all: lambda x, /: t.not_(v.any_item(self.members(x), lambda item: t.not_(v.to_bool(item)))),
            max: partial(self._min_or_max, "max"), min: partial(self._min_or_max, "min"),
            abs: lambda x, /: t.arithmetic("max", v.to_int(x), t.arithmetic("-", t.ZERO, v.to_int(x))),
            len: self._len, range: self._range, enumerate: self._enumerate, zip: self._zip, map: self._map,
            sorted: self._sorted, isinstance: self._isinstance, dataclasses.replace: self._replace_dataclass,
            iter: lambda x, /: self.make_iterator(self.iterate(x)), next: self._next, cast: lambda kind, x, /: x,
            filter: self._filter, itertools.chain: lambda *parts: self._chain(v.tuple_of(*map(self.iterate, parts))),
            vars(itertools.chain)["from_iterable"]: self._chain, vars(dict)["fromkeys"]: self._from_keys,
            itertools.combinations: self._combinations,
            itertools.product: self._product, print: self._print,
            sum: self._sum, reduce: lambda *args: self.call(_reduce, list(args), {}), getattr: self._getattr,
            reversed: self._reversed,
            **{kind: partial(_make_getter, kind) for kind in (operator.itemgetter, operator.attrgetter)},
            operator.add: partial(self.binary, ast.Add), operator.or_: partial(self.binary, ast.BitOr),
            operator.le: partial(self.compare, ast.LtE), operator.lt: partial(self.compare, ast.Lt),
            operator.ge: partial(self.compare, ast.GtE), operator.gt: partial(self.compare, ast.Gt),
        }  # fmt: skip
        found = next((ours for theirs, ours in known.items() if theirs is function), None)
        if found is None:
            raise Unsupported(
                f"{v.describe(function)} is called",
                ADVICE.get(v.describe(function), "use comprehensions with max, min, sum, any and all"),
            )
        if function is not dataclasses.replace and (unknown := keywords.keys() - KEYWORDS.get(function, set())):
            raise Unsupported(
                f"{v.describe(function)} gets the keyword argument {min(unknown)}", "pass arguments by position"
            )
        if function is zip and len(args) == 1 and isinstance(args[0], StarArgument):
            return self._transpose(args[0].items)
        _bind_arguments(found, v.describe(function), args, keywords)
        return found(*args, **keywords)

    def attribute(self, owner: Value, name: str) -> Value:
        """Evaluate `owner.name`."""
        raise NotImplementedError

    def format_values(self, values: list[Value]) -> v.FormattedString:
        """Return a string that shows the values. A `__repr__` or `__str__` of the user is executed: it may raise."""
        for value in values:
            if isinstance(value, StarArgument | Slice):
                self.format_values([value.items if isinstance(value, StarArgument) else value.items()])
            elif isinstance(value, SymCollection):
                self.map_items(value, lambda item: self.format_values([item]))
            elif isinstance(value, v.Maybe):
                with self.assuming(value.test):
                    self.format_values([value.value])
            elif isinstance(value, SymTuple):
                self._run_formatters(value.kind, value)
                self.format_values(list(value.items))
            elif isinstance(value, str | SymString):
                for word in possible_words(value):  # there are finitely many, so Python itself can try them
                    _try_formatting(word.member if isinstance(word, EnumWord) else word)
            elif not isinstance(value, v.FormattedString) and value is not STEP_NAME:
                require_data(value, "formatted")
        return v.FormattedString()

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
        if not callable(factory):
            return to_symbolic(inspect.signature(record).parameters[name].default)
        if not any(cell.cell_contents is factory for cell in record.__init__.__closure__ or ()):
            raise Unsupported(f"the default of {name} in {record.__name__} was replaced", "declare it in the class")
        return self.call(factory, [], {})

    def _filter(self, function: Value, iterable: Value, /) -> Value:
        def passing(item: Value) -> Value:
            return v.merge(
                v.to_bool(item if function is None else self.call(function, [item], {})), v.tuple_of(item), EMPTY_TUPLE
            )

        return self.make_iterator(flatten(self.map_items(self.iterate(iterable), passing)))

    def _chain(self, parts: Value, /) -> Value:
        return self.make_iterator(flatten(self.map_items(self.iterate(parts), self.iterate)))

    def _from_keys(self, keys: Value, value: Value = None, /) -> Value:
        return self.to_dict(self.map_items(self.iterate(keys), lambda key: v.tuple_of(key, value)))

    def _next(self, iterator: Value, default: Value = MISSING, /) -> Value:
        if not isinstance(iterator, OneShotIterator):
            raise Unsupported(f"next is applied to {v.describe(iterator)}", "apply it to a generator, or to iter(...)")
        items = self.iterate(iterator)
        if default is MISSING:
            return self.head(items)
        with self.assuming(has := v.to_bool(items)):
            return default if has is t.FALSE else v.merge(has, self.head(items), default)

    def _range(self, first: Value, second: Value = MISSING, step: Value = t.ONE, /) -> SymCollection:
        start, stop = map(v.to_int, (t.ZERO, first) if second is MISSING else (first, second))
        if step is t.constant(-1):
            return SymCollection(range, self._range(t.plus(stop, 1), t.plus(start, 1)).branches)
        if step is not t.ONE:
            raise Unsupported("a range skips numbers", "go through all processes, and choose among them with `if`")
        if start.op == "const" and stop is t.plus(t.PROCESS_COUNT, start.data):
            return v.vector(range, lambda p: t.plus(t.RANK(p), start.data - 1))
        if (
            start.op == "const"
            and t.split_offset(stop)[0] is t.PROCESS_COUNT
            and 0 <= t.split_offset(stop)[1] <= min(start.data, 1)
        ):
            p = t.fresh(t.PROCESS)
            item = t.plus(t.RANK(p), t.split_offset(stop)[1] - 1)
            return SymCollection(range, (Branch((p,), t.le(start, item), item),), ascending=True, by_variables=True)
        if start is t.ZERO and stop.op == "ite" and stop.args[1:] == (t.ONE, t.ZERO):
            return SymCollection(range, (Branch((), stop.args[0], start),), ordered=True)
        x = t.fresh(t.INT)
        return SymCollection(
            range, (Branch((x,), t.and_(t.le(start, x), t.lt(x, stop)), x),), ascending=True, by_variables=True
        )

    def _enumerate(self, iterable: Value, start: Value = t.ZERO) -> Value:
        items, start = self.iterate(iterable), v.to_int(start)
        if isinstance(items, SymTuple):
            return self.make_iterator(v.tuple_of(*(v.tuple_of(t.plus(start, i), x) for i, x in enumerate(items.items))))
        return self._zip(v.vector(tuple, lambda p: t.arithmetic("+", t.plus(t.RANK(p), -1), start)), items)

    def _zip(self, *iterables: Value, strict: Value = None) -> Value:
        parts = [self.iterate(one) for one in iterables]
        if len(parts) == 1:
            return self.make_iterator(self.map_items(parts[0], v.tuple_of))
        if parts and all(map(v.is_vector, parts)):
            return self.make_iterator(v.vector(tuple, lambda p: v.tuple_of(*(part.at(p) for part in parts))))
        if all(isinstance(part, SymTuple) for part in parts) and len({len(part.items) for part in parts}) == 1:
            return self.make_iterator(v.tuple_of(*map(v.tuple_of, *(part.items for part in parts))))
        raise Unsupported(
            "items are paired by their positions", "zip and enumerate tuples with one item for each process"
        )

    def _transpose(self, rows: SymCollection) -> Value:
        if not rows.vector or not v.is_vector(rows.branches[0].item):
            raise Unsupported("zip(*rows) is applied to something other than a matrix over the processes")
        return self.make_iterator(v.vector(tuple, lambda q: v.vector(tuple, lambda p: rows.at(p).at(q))))

    def _map(self, function: Value, /, *iterables: Value) -> Value:
        rows = self.iterate(self._zip(*iterables))
        return self.make_iterator(self.map_items(rows, lambda row: self.call(function, list(row.items), {})))

    def _product(self, *iterables: Value, repeat: Value = t.ONE) -> Value:
        parts = [self.iterate(one) for one in iterables] * {t.ONE: 1, t.constant(2): 2}.get(repeat, 0)
        if len(parts) != 2:
            raise Unsupported("a product has not two factors", "write nested loops")
        pairs = itertools.product(*map(v.branches, parts))
        both = (Branch(a.bound + b.bound, t.and_(a.test, b.test), v.tuple_of(a.item, b.item)) for a, b in pairs)
        return self.make_iterator(SymCollection(tuple, tuple(both)))

    def _reversed(self, sequence: Value, /) -> Value:
        sequence = self.unwrap(sequence)
        is_reversible = v.is_a(sequence, tuple, list, range, dict, v.Keys, object) or v.is_sequence(sequence)
        if not is_reversible and not isinstance(sequence, Slice):
            raise Unsupported(
                f"reversed is applied to {v.describe(sequence)}", "apply it to a tuple, a list or a range"
            )
        items = self.iterate(sequence)
        return self.make_iterator(
            v.tuple_of(*items.items[::-1])
            if isinstance(items, SymTuple)
            else SymCollection(tuple, v.unordered_branches(items))
        )

    def _combinations(self, iterable: Value, size: Value, /) -> Value:
        items, whole = self.iterate(iterable), t.fresh(t.GROUP)
        if not v.is_vector(items) or items.branches[0].item is not t.RANK(*items.branches[0].bound):
            raise Unsupported("combinations are made of something other than all processes", "write nested loops")
        self.require(t.le(t.ZERO, size := v.to_int(size)), "the size is not negative")
        chosen = v.group_members(whole, tuple)
        fits = t.eq(size, count := self._len(chosen))
        if p := t.as_process(size):  # the same again, solved for the variable of a range
            fits = t.and_(fits, t.eq(p[0], t.process_of(t.plus(count, -p[1]))))
        return self.make_iterator(SymCollection(tuple, (Branch((whole,), fits, chosen),)))

    def _isinstance(self, value: Value, classes: Value, /) -> Term:
        kinds = classes.items if isinstance(classes, SymTuple) and classes.kind is tuple else (classes,)
        if all(type(kind) is type for kind in kinds):
            if value is None or type(value) is str:
                return t.constant(isinstance(value, kinds))
            if isinstance(value, v.Maybe):
                return t.ite(value.test, self._isinstance(value.value, classes), self._isinstance(None, classes))
            if isinstance(value, Term):
                return t.constant(issubclass(bool if value.sort == t.BOOL else int, kinds))
            if v.is_a(value, tuple, list, range, dict, *SETS) or (
                isinstance(value, SymTuple) and is_record(value.kind)
            ):
                return t.constant(issubclass(value.kind, kinds))
        raise Unsupported(f"the type of {v.describe(value)} is tested")

    def _replace_dataclass(self, record: Value, /, **changes: Value) -> SymTuple:
        if not isinstance(record, SymTuple) or not dataclasses.is_dataclass(record.kind):
            raise Unsupported(
                f"dataclasses.replace is applied to {v.describe(record)}", "use ._replace(...) of a NamedTuple"
            )
        return self._replace(record, **changes)

    def _replace(self, record: Value, /, **changes: Value) -> SymTuple:
        names = field_names(record.kind) if isinstance(record, SymTuple) else ()
        if not names or not changes.keys() <= set(names):
            raise Unsupported(f"{v.describe(record)} has not the fields {', '.join(changes)}")
        return _make_record(record.kind, tuple(changes.get(n, old) for n, old in zip(names, record.items, strict=True)))

    def call_method(self, value: Value, name: str, args: list[Value], keywords: dict[str, Value]) -> Value:
        """Evaluate `value.name(*args, **keywords)` for a method that mutates nothing."""
        if isinstance(value, str):
            if keywords or set("{}") & set(value.replace("{}", "", sum(not isinstance(x, StarArgument) for x in args))):
                raise Unsupported("this use of format is not understood", "write an f-string")
            return self.format_values(args)
        if name == "_replace" and not args:
            return self._replace(value, **keywords)
        if keywords or (name not in SET_METHODS and any(isinstance(arg, StarArgument) for arg in args)):
            raise Unsupported(
                f"the method {name} gets keywords, or an unknown number of arguments", "pass them one by one"
            )
        if name == "count" and len(args) == 1:
            return self._len(SymCollection(tuple, v.filter_branches(value, lambda item: v.equal(item, args[0]))))
        if name == "copy" and not args:
            return value
        if value.kind in SETS:
            if name in SET_METHODS:
                return reduce(partial(self._set_operation, SET_METHODS[name]), args, value)
            if name in ("issubset", "issuperset", "isdisjoint") and len(args) == 1:
                other = self.to_set(args[0])
                if name == "isdisjoint":
                    return t.not_(v.any_item(value, partial(v.contains, other)))
                return v.subset(value, other) if name == "issubset" else v.subset(other, value)
        if value.kind is dict:
            if name == "get" and len(args) in (1, 2):
                return v.merge_cases([*self.lookup(value, args[0]), (t.TRUE, args[1] if args[1:] else None)])
            if name in ("items", "keys", "values") and not args:
                view = value if name == "items" else self.map_items(value, lambda item: item.items[name == "values"])
                return SymCollection(v.Keys if name == "keys" else object, view.branches)
        raise Unsupported(f"the method {name} of {v.describe(value)} is used in this way", "use a comprehension")

    def _set_operation(self, op: type[ast.operator], value: SymCollection, other: Value) -> Value:
        if not isinstance(other, StarArgument):
            return self.binary(op, value, self.to_set(other))
        sets = self.map_items(other.items, self.to_set)
        if op is ast.BitAnd:
            for branch in sets.branches:
                require_one_type(value, branch.item)
            return SymCollection(
                value.kind,
                v.filter_branches(value, lambda x: t.not_(v.any_item(sets, lambda s: t.not_(v.contains(s, x))))),
            )
        return self.binary(
            op, value, SymCollection(set, tuple(b for outer in v.branches(sets) for b in flatten_branch(outer)))
        )

    def mutate(self, value: Value, name: str, args: list[Value]) -> Value:
        """Return the collection after the statement `value.name(*args)`."""
        if name == "clear" and not args and v.is_a(value, list, set, dict):
            return (SymTuple if value.kind is list else SymCollection)(value.kind, ())
        if name.endswith("_update") and v.is_a(value, set):
            return self.call_method(value, name.removesuffix("_update"), args, {})
        if name == "setdefault" and len(args) == 2 and v.is_a(value, dict):
            return self.merge_dicts(self.to_dict(v.tuple_of(v.tuple_of(*args))), value)
        if name == "pop" and args == [t.ZERO] and v.is_a(value, list) and v.is_ordered(value):
            self.require(v.to_bool(value), "there is a first item")
            return self.sliced(value, t.ONE, None)
        if len(args) == 1 and not isinstance(args[0], StarArgument):
            several = args[0] if name in ("extend", "update") else v.tuple_of(args[0])
            if v.is_a(value, list) and name in ("append", "extend"):
                return self.concatenate(list, (value, self.iterate(several)))
            if v.is_a(value, set) and name in ("add", "update", "discard", "remove"):
                if name == "remove":
                    self.require(v.contains(value, args[0]), "the set has the item")
                return self.binary(ast.BitOr if name in ("add", "update") else ast.Sub, value, self.to_set(several))
            if v.is_a(value, dict) and name == "update":
                return self.merge_dicts(value, self.to_dict(several))
        if v.is_a(value, dict) and name == "pop" and len(args) in (1, 2):
            require_hashable(args[0])
            if len(args) == 1:
                self.require(v.contains(value, args[0]), "the dict has the key")
            return SymCollection(dict, v.filter_branches(value, lambda item: t.not_(v.equal(item.items[0], args[0]))))
        raise Unsupported(f"the method {name} of {v.describe(value)} is used in this way", "use a comprehension")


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
