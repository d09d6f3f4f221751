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

from . import terms as t
from . import values as v
from .aggregates import MISSING, Aggregates
from .caches import require_cacheable
from .classes import CACHED, FORMATTERS, is_generated, is_record
from .operators import Slice
from .preconditions import components, is_string, require_data, require_hashable, require_one_type
from .scopes import Once, Spread, lifted
from .sequences import flattened, nested
from .shapes import field_names
from .terms import Term
from .texts import Member, Text, words_of
from .values import SETS, Branch, Many, Outside, Row, Value

SET_METHODS = {"union": ast.BitOr, "intersection": ast.BitAnd, "difference": ast.Sub}
CHANGES = (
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
NOTHING = Row(tuple, ())
INSTEAD = dict.fromkeys(("Counter", "defaultdict"), "use a dict, and .get(key, default)") | {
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
            given = _bound(function, function.__name__, args, keywords)
            parts = (given[n] if n in given else self._default(function, n) for n in field_names(function))
            return _record(function, tuple(parts))
        if type(function) is MethodDescriptorType and args and v.is_a(args[0], function.__objclass__):
            return self.method(args[0], function.__name__, args[1:], keywords)
        if isinstance(function, operator.itemgetter | operator.attrgetter) and len(args) == 1 and not keywords:
            get = self.item if isinstance(function, operator.itemgetter) else self._getattr
            got = [get(args[0], lifted(key)) for key in function.__reduce__()[1]]
            return got[0] if len(got) == 1 else v.pair(*got)
        if type(function) is CACHED and function.__wrapped__ in gc.get_referents(function):  # `wraps` may redirect it
            require_cacheable(function, v.pair(*args, *keywords.values()))
            result = self.call(function.__wrapped__, args, keywords)
            if any(isinstance(part, Once) for part in components(result)):
                raise Outside("an iterator is cached", "return a tuple")
            return result
        known: dict[Any, Callable[..., Value]] = {
            tuple: lambda x=NOTHING, /: self.items(x), list: lambda x=NOTHING, /: self.items(x, list),
            frozenset: lambda x=NOTHING, /: self.set_of(x), set: lambda x=NOTHING, /: self.set_of(x, set),
            dict: lambda x=NOTHING, /: self.dict_of(x), bool: v.truth, int: v.number,
            any: lambda x, /: v.some(self.members(x), v.truth),
            all: lambda x, /: t.not_(v.some(self.members(x), lambda item: t.not_(v.truth(item)))),
            max: partial(self._extreme, "max"), min: partial(self._extreme, "min"),
            abs: lambda x, /: t.arithmetic("max", v.number(x), t.arithmetic("-", t.ZERO, v.number(x))),
            len: self._len, range: self._range, enumerate: self._enumerate, zip: self._zip, map: self._map,
            sorted: self._sorted, isinstance: self._isinstance, dataclasses.replace: self._replace_dataclass,
            iter: lambda x, /: self.once(self.items(x)), next: self._next, cast: lambda kind, x, /: x,
            filter: self._filter, itertools.chain: lambda *parts: self._chain(v.pair(*map(self.items, parts))),
            vars(itertools.chain)["from_iterable"]: self._chain, vars(dict)["fromkeys"]: self._from_keys,
            itertools.combinations: self._combinations,
            itertools.product: self._product, print: self._print,
            sum: self._sum, reduce: lambda *args: self.call(_reduced, list(args), {}), getattr: self._getattr,
            reversed: self._reversed,
            **{kind: partial(_getter, kind) for kind in (operator.itemgetter, operator.attrgetter)},
            operator.add: partial(self.binary, ast.Add), operator.or_: partial(self.binary, ast.BitOr),
            operator.le: partial(self.compared, ast.LtE), operator.lt: partial(self.compared, ast.Lt),
            operator.ge: partial(self.compared, ast.GtE), operator.gt: partial(self.compared, ast.Gt),
        }  # fmt: skip
        found = next((ours for theirs, ours in known.items() if theirs is function), None)
        if found is None:
            raise Outside(
                f"{v.noun(function)} is called",
                INSTEAD.get(v.noun(function), "use comprehensions with max, min, sum, any and all"),
            )
        if function is not dataclasses.replace and (unknown := keywords.keys() - KEYWORDS.get(function, set())):
            raise Outside(f"{v.noun(function)} gets the keyword argument {min(unknown)}", "pass arguments by position")
        if function is zip and len(args) == 1 and isinstance(args[0], Spread):
            return self._transposed(args[0].items)
        _bound(found, v.noun(function), args, keywords)
        return found(*args, **keywords)

    def attribute(self, owner: Value, name: str) -> Value:
        """Evaluate `owner.name`."""
        raise NotImplementedError

    def format_values(self, values: list[Value]) -> v.Formatted:
        """Return a string that shows the values. A `__repr__` or `__str__` of the user is executed: it may raise."""
        for value in values:
            if isinstance(value, Spread | Slice):
                self.format_values([value.items if isinstance(value, Spread) else value.items()])
            elif isinstance(value, Many):
                self.each(value, lambda item: self.format_values([item]))
            elif isinstance(value, v.Maybe):
                with self.assuming(value.test):
                    self.format_values([value.value])
            elif isinstance(value, Row):
                self._run_formatters(value.kind, value)
                self.format_values(list(value.items))
            elif isinstance(value, str | Text):
                for word in words_of(value):  # there are finitely many, so Python itself can try them
                    _try_formatting(word.member if isinstance(word, Member) else word)
            elif not isinstance(value, v.Formatted) and value is not STEP_NAME:
                require_data(value, "formatted")
        return v.Formatted()

    def _run_formatters(self, kind: type, value: Value) -> None:
        for name in FORMATTERS:
            method = inspect.getattr_static(kind, name)
            is_standard = getattr(method, "__objclass__", None) in kind.__mro__ or is_generated(kind, name)
            if not is_standard and not is_string(self.call(method, [value], {})):
                raise Outside(f"{name} of {kind.__name__} returns no string", "return one")

    def _print(self, *values: Value, sep: Value = "", end: Value = "", flush: Value = None) -> None:
        if not (is_string(sep) and is_string(end)):
            raise Outside("sep or end of print is no string", "pass strings")
        self.format_values([*values, flush])

    def _getattr(self, owner: Value, name: Value, /) -> Value:
        if type(name) is not str:
            raise Outside("the name of an attribute is computed", "write owner.name")
        return self.attribute(self.present(owner), name)

    def _default(self, record: Any, name: str) -> Value:
        factory = getattr(getattr(record, "__dataclass_fields__", {}).get(name), "default_factory", None)
        if not callable(factory):
            return lifted(inspect.signature(record).parameters[name].default)
        if not any(cell.cell_contents is factory for cell in record.__init__.__closure__ or ()):
            raise Outside(f"the default of {name} in {record.__name__} was replaced", "declare it in the class")
        return self.call(factory, [], {})

    def _filter(self, function: Value, iterable: Value, /) -> Value:
        def passing(item: Value) -> Value:
            return v.merge(
                v.truth(item if function is None else self.call(function, [item], {})), v.pair(item), NOTHING
            )

        return self.once(flattened(self.each(self.items(iterable), passing)))

    def _chain(self, parts: Value, /) -> Value:
        return self.once(flattened(self.each(self.items(parts), self.items)))

    def _from_keys(self, keys: Value, value: Value = None, /) -> Value:
        return self.dict_of(self.each(self.items(keys), lambda key: v.pair(key, value)))

    def _next(self, iterator: Value, default: Value = MISSING, /) -> Value:
        if not isinstance(iterator, Once):
            raise Outside(f"next is applied to {v.noun(iterator)}", "apply it to a generator, or to iter(...)")
        items = self.items(iterator)
        if default is MISSING:
            return self.head(items)
        with self.assuming(has := v.truth(items)):
            return default if has is t.FALSE else v.merge(has, self.head(items), default)

    def _range(self, first: Value, second: Value = MISSING, step: Value = t.ONE, /) -> Many:
        start, stop = map(v.number, (t.ZERO, first) if second is MISSING else (first, second))
        if step is t.constant(-1):
            return Many(range, self._range(t.shifted(stop, 1), t.shifted(start, 1)).branches)
        if step is not t.ONE:
            raise Outside("a range skips numbers", "go through all processes, and choose among them with `if`")
        if start.op == "const" and stop is t.shifted(t.COUNT, start.data):
            return v.vector(range, lambda p: t.shifted(t.RANK(p), start.data - 1))
        if start.op == "const" and t.split(stop)[0] is t.COUNT and 0 <= t.split(stop)[1] <= min(start.data, 1):
            p = t.fresh(t.PROCESS)
            item = t.shifted(t.RANK(p), t.split(stop)[1] - 1)
            return Many(range, (Branch((p,), t.le(start, item), item),), ascending=True, by_variables=True)
        if start is t.ZERO and stop.op == "ite" and stop.args[1:] == (t.ONE, t.ZERO):
            return Many(range, (Branch((), stop.args[0], start),), ordered=True)
        x = t.fresh(t.INT)
        return Many(range, (Branch((x,), t.and_(t.le(start, x), t.lt(x, stop)), x),), ascending=True, by_variables=True)

    def _enumerate(self, iterable: Value, start: Value = t.ZERO) -> Value:
        items, start = self.items(iterable), v.number(start)
        if isinstance(items, Row):
            return self.once(v.pair(*(v.pair(t.shifted(start, i), x) for i, x in enumerate(items.items))))
        return self._zip(v.vector(tuple, lambda p: t.arithmetic("+", t.shifted(t.RANK(p), -1), start)), items)

    def _zip(self, *iterables: Value, strict: Value = None) -> Value:
        parts = [self.items(one) for one in iterables]
        if len(parts) == 1:
            return self.once(self.each(parts[0], v.pair))
        if parts and all(map(v.is_vector, parts)):
            return self.once(v.vector(tuple, lambda p: v.pair(*(part.at(p) for part in parts))))
        if all(isinstance(part, Row) for part in parts) and len({len(part.items) for part in parts}) == 1:
            return self.once(v.pair(*map(v.pair, *(part.items for part in parts))))
        raise Outside("items are paired by their positions", "zip and enumerate tuples with one item for each process")

    def _transposed(self, rows: Many) -> Value:
        if not rows.vector or not v.is_vector(rows.branches[0].item):
            raise Outside("zip(*rows) is applied to something other than a matrix over the processes")
        return self.once(v.vector(tuple, lambda q: v.vector(tuple, lambda p: rows.at(p).at(q))))

    def _map(self, function: Value, /, *iterables: Value) -> Value:
        rows = self.items(self._zip(*iterables))
        return self.once(self.each(rows, lambda row: self.call(function, list(row.items), {})))

    def _product(self, *iterables: Value, repeat: Value = t.ONE) -> Value:
        parts = [self.items(one) for one in iterables] * {t.ONE: 1, t.constant(2): 2}.get(repeat, 0)
        if len(parts) != 2:
            raise Outside("a product has not two factors", "write nested loops")
        pairs = itertools.product(*map(v.branches, parts))
        both = (Branch(a.bound + b.bound, t.and_(a.test, b.test), v.pair(a.item, b.item)) for a, b in pairs)
        return self.once(Many(tuple, tuple(both)))

    def _reversed(self, sequence: Value, /) -> Value:
        sequence = self.present(sequence)
        is_reversible = v.is_a(sequence, tuple, list, range, dict, v.Keys, object) or v.is_sequence(sequence)
        if not is_reversible and not isinstance(sequence, Slice):
            raise Outside(f"reversed is applied to {v.noun(sequence)}", "apply it to a tuple, a list or a range")
        items = self.items(sequence)
        return self.once(
            v.pair(*items.items[::-1]) if isinstance(items, Row) else Many(tuple, v.unordered_branches(items))
        )

    def _combinations(self, iterable: Value, size: Value, /) -> Value:
        items, whole = self.items(iterable), t.fresh(t.GROUP)
        if not v.is_vector(items) or items.branches[0].item is not t.RANK(*items.branches[0].bound):
            raise Outside("combinations are made of something other than all processes", "write nested loops")
        self.need(t.le(t.ZERO, size := v.number(size)), "the size is not negative")
        chosen = v.members_of(whole, tuple)
        fits = t.eq(size, count := self._len(chosen))
        if p := t.as_process(size):  # the same again, solved for the variable of a range
            fits = t.and_(fits, t.eq(p[0], t.numbered(t.shifted(count, -p[1]))))
        return self.once(Many(tuple, (Branch((whole,), fits, chosen),)))

    def _isinstance(self, value: Value, classes: Value, /) -> Term:
        kinds = classes.items if isinstance(classes, Row) and classes.kind is tuple else (classes,)
        if all(type(kind) is type for kind in kinds):
            if value is None or type(value) is str:
                return t.constant(isinstance(value, kinds))
            if isinstance(value, v.Maybe):
                return t.ite(value.test, self._isinstance(value.value, classes), self._isinstance(None, classes))
            if isinstance(value, Term):
                return t.constant(issubclass(bool if value.sort == t.BOOL else int, kinds))
            if v.is_a(value, tuple, list, range, dict, *SETS) or (isinstance(value, Row) and is_record(value.kind)):
                return t.constant(issubclass(value.kind, kinds))
        raise Outside(f"the type of {v.noun(value)} is tested")

    def _replace_dataclass(self, record: Value, /, **changes: Value) -> Row:
        if not isinstance(record, Row) or not dataclasses.is_dataclass(record.kind):
            raise Outside(f"dataclasses.replace is applied to {v.noun(record)}", "use ._replace(...) of a NamedTuple")
        return self._replace(record, **changes)

    def _replace(self, record: Value, /, **changes: Value) -> Row:
        names = field_names(record.kind) if isinstance(record, Row) else ()
        if not names or not changes.keys() <= set(names):
            raise Outside(f"{v.noun(record)} has not the fields {', '.join(changes)}")
        return _record(record.kind, tuple(changes.get(n, old) for n, old in zip(names, record.items, strict=True)))

    def method(self, value: Value, name: str, args: list[Value], keywords: dict[str, Value]) -> Value:
        """Evaluate `value.name(*args, **keywords)` for a method that mutates nothing."""
        if isinstance(value, str):
            if keywords or set("{}") & set(value.replace("{}", "", sum(not isinstance(x, Spread) for x in args))):
                raise Outside("this use of format is not understood", "write an f-string")
            return self.format_values(args)
        if name == "_replace" and not args:
            return self._replace(value, **keywords)
        if keywords or (name not in SET_METHODS and any(isinstance(arg, Spread) for arg in args)):
            raise Outside(f"the method {name} gets keywords, or an unknown number of arguments", "pass them one by one")
        if name == "count" and len(args) == 1:
            return self._len(Many(tuple, v.where(value, lambda item: v.equal(item, args[0]))))
        if name == "copy" and not args:
            return value
        if value.kind in SETS:
            if name in SET_METHODS:
                return reduce(partial(self._combined, SET_METHODS[name]), args, value)
            if name in ("issubset", "issuperset", "isdisjoint") and len(args) == 1:
                other = self.set_of(args[0])
                if name == "isdisjoint":
                    return t.not_(v.some(value, partial(v.contains, other)))
                return v.subset(value, other) if name == "issubset" else v.subset(other, value)
        if value.kind is dict:
            if name == "get" and len(args) in (1, 2):
                return v.first_of([*self.lookup(value, args[0]), (t.TRUE, args[1] if args[1:] else None)])
            if name in ("items", "keys", "values") and not args:
                view = value if name == "items" else self.each(value, lambda item: item.items[name == "values"])
                return Many(v.Keys if name == "keys" else object, view.branches)
        raise Outside(f"the method {name} of {v.noun(value)} is used in this way", "use a comprehension")

    def _combined(self, op: type[ast.operator], value: Many, other: Value) -> Value:
        if not isinstance(other, Spread):
            return self.binary(op, value, self.set_of(other))
        sets = self.each(other.items, self.set_of)
        if op is ast.BitAnd:
            for branch in sets.branches:
                require_one_type(value, branch.item)
            return Many(value.kind, v.where(value, lambda x: t.not_(v.some(sets, lambda s: t.not_(v.contains(s, x))))))
        return self.binary(op, value, Many(set, tuple(b for outer in v.branches(sets) for b in nested(outer))))

    def changed(self, value: Value, name: str, args: list[Value]) -> Value:
        """Return the collection after the statement `value.name(*args)`."""
        if name == "clear" and not args and v.is_a(value, list, set, dict):
            return (Row if value.kind is list else Many)(value.kind, ())
        if name.endswith("_update") and v.is_a(value, set):
            return self.method(value, name.removesuffix("_update"), args, {})
        if name == "setdefault" and len(args) == 2 and v.is_a(value, dict):
            return self.updated(self.dict_of(v.pair(v.pair(*args))), value)
        if name == "pop" and args == [t.ZERO] and v.is_a(value, list) and v.is_ordered(value):
            self.need(v.truth(value), "there is a first item")
            return self.sliced(value, t.ONE, None)
        if len(args) == 1 and not isinstance(args[0], Spread):
            several = args[0] if name in ("extend", "update") else v.pair(args[0])
            if v.is_a(value, list) and name in ("append", "extend"):
                return self.concatenated(list, (value, self.items(several)))
            if v.is_a(value, set) and name in ("add", "update", "discard", "remove"):
                if name == "remove":
                    self.need(v.contains(value, args[0]), "the set has the item")
                return self.binary(ast.BitOr if name in ("add", "update") else ast.Sub, value, self.set_of(several))
            if v.is_a(value, dict) and name == "update":
                return self.updated(value, self.dict_of(several))
        if v.is_a(value, dict) and name == "pop" and len(args) in (1, 2):
            require_hashable(args[0])
            if len(args) == 1:
                self.need(v.contains(value, args[0]), "the dict has the key")
            return Many(dict, v.where(value, lambda item: t.not_(v.equal(item.items[0], args[0]))))
        raise Outside(f"the method {name} of {v.noun(value)} is used in this way", "use a comprehension")


def _getter(kind: Any, first: Value, /, *more: Value) -> Value:
    keys = [x.data if isinstance(x, Term) and x.op == "const" else x for x in (first, *more)]
    if not all(type(key) in ((str,) if kind is operator.attrgetter else (int, str)) for key in keys):
        raise Outside(f"{kind.__name__} gets a computed value", "write a lambda")
    return kind(*keys)


def _try_formatting(value: object) -> None:
    try:
        repr(value), str(value)
    except Exception as error:
        raise Outside(f"formatting a {type(value).__name__} raises {type(error).__name__}", "correct it") from None


def _reduced(function: Any, items: Any, result: Any) -> Any:
    """Reimplement `functools.reduce` as Python code that the interpreter can execute."""
    for item in items:
        result = function(result, item)
    return result


def _record(kind: Any, parts: tuple[Value, ...]) -> Row:
    """Build a record. A Step loses its name, which matters only to the reader of a trace."""
    return Row(kind, (*parts[:-1], STEP_NAME) if kind is Step else parts)


def _bound(function: Any, name: str, args: list[Value], keywords: dict[str, Value]) -> dict[str, Value]:
    if any(isinstance(arg, Spread) for arg in args):
        raise Outside(f"{name} gets an unknown number of arguments", "pass one collection")
    try:
        return dict(inspect.signature(function).bind(*args, **keywords).arguments)
    except TypeError as error:
        raise Outside(f"{name} is called with arguments that are not understood ({error})") from None
