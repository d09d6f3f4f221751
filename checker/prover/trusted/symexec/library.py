"""Symbolic execution of built-in and standard-library functions: conversions, iterators, and the table of all.

A number or a Boolean is an SMT `Term`. A `SymTuple` has a known length, and a `SymCollection` an unknown one;
`aggregates` explains what is known of its order. `self.require` records a proof obligation where Python could raise.
"""

from __future__ import annotations

import ast
import copy
import dataclasses
import gc
import itertools
import logging
import operator
import sys
from abc import ABCMeta
from collections import Counter, OrderedDict, defaultdict, deque
from collections.abc import Callable
from enum import EnumType
from functools import partial, reduce
from types import GenericAlias, MethodDescriptorType, SimpleNamespace
from typing import Any, cast

import numpy as np

from ..smt import terms as smt
from ..smt.terms import Term
from . import magnitudes, preconditions
from . import values as sym
from .aggregates import MISSING
from .classes import CACHED_FUNCTION, is_dict_record, is_record
from .collection_methods import EMPTY_TUPLE
from .declared_fields import is_attrs_class
from .formatting import LOGGING_METHODS, Formatting
from .heap import as_constant, find_sites
from .item_order import flatten
from .operators import Slice, default_value
from .preconditions import components
from .records import bind_arguments, make_keyed_record
from .rewrite_advice import unsupported_call
from .scopes import BoundMethod, Closure, OneShotIterator, StarArgument, to_symbolic
from .shapes import field_names, infer_shape
from .values import SETS, Branch, EnumWord, SymCollection, SymTuple, Unsupported, Value

COUNTER = sym.Default(Counter, smt.ZERO)
KEYWORDS: dict[Any, set[str]] = {
    max: {"key", "default"}, min: {"key", "default"}, sorted: {"key", "reverse"}, sum: {"start"}, zip: {"strict"},
    enumerate: {"start"}, itertools.product: {"repeat"}, deque: {"maxlen"}, print: {"sep", "end", "flush"},
    itertools.zip_longest: {"fillvalue"},
}  # fmt: skip
"""The keyword arguments that built-in functions may get."""


class Library(Formatting):
    """The layer of the interpreter that calls built-in and standard-library functions."""

    def call(self, function: Value, args: list[Value], keywords: dict[str, Value]) -> Value:
        """Evaluate `function(*args, **keywords)` for a built-in function or a record's class."""
        if type(function) is GenericAlias:
            return self.call(function.__origin__, args, keywords)
        if _is_typed_dict(function):
            return self.call(dict, args, keywords)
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
        if function is dataclasses.replace or function is getattr(sys.modules.get("attr"), "evolve", MISSING):
            is_attrs = bool(args) and is_attrs_class(getattr(args[0], "kind", None))
            if is_attrs == (function is dataclasses.replace):
                name = "dataclasses.replace" if function is dataclasses.replace else "attrs.evolve"
                what = f"{name} is applied to {sym.describe(next(iter(args), None))}"
                raise Unsupported(what, "use dataclasses.replace for a dataclass, and attrs.evolve for an attrs class")
            return self._replace_declared(*args, **keywords)
        if function is next and len(args) == 1 and isinstance(args[0], OneShotIterator) and not args[0].spent:
            self.raise_unless(sym.to_bool(args[0].items), StopIteration)
        return super().call(function, args, keywords)

    def translates(self, function: Any) -> bool:
        """Return whether some calls of this library function are translated."""
        of_logging = [getattr(logging, name) for name in ("getLogger", *LOGGING_METHODS)]
        others = (SimpleNamespace, dataclasses.replace, getattr(sys.modules.get("attr"), "evolve", MISSING))
        return _is_typed_dict(function) or any(function is known for known in (*self._builtins(), *of_logging, *others))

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

    def call_builtin(self, function: Value, args: list[Value], keywords: dict[str, Value]) -> Value:
        """Call one of the functions in `_builtins`. Raises Unsupported for any other."""
        # A look-up by identity, because the called value may be unhashable or have an `__eq__` of the user.
        translate = next((handler for builtin, handler in self._builtins().items() if builtin is function), None)
        if translate is None:
            raise unsupported_call(function)
        if unknown := keywords.keys() - KEYWORDS.get(function, set()):
            what = f"{sym.describe(function)} gets the keyword argument {min(unknown)}"
            raise Unsupported(what, "pass arguments by position")
        if function is zip and len(args) == 1 and isinstance(args[0], StarArgument):
            return self._transpose(args[0].items)
        if function is iter and len(args) == 2:
            raise Unsupported("iter gets a function and a sentinel", "write `while (item := take()) is not None:`")
        bind_arguments(translate, sym.describe(function), args, keywords)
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
            OrderedDict: self._ordered_dict,
            deque: self._deque,
            Counter: self._counter,
            defaultdict: self._defaultdict,
            copy.copy: self._copy,
            copy.deepcopy: self.deep_copy,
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
            itertools.zip_longest: lambda *parts, fillvalue=None: self._zip(*parts),  # which needs equal lengths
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
            operator.sub: partial(self.binary, ast.Sub),
            operator.eq: partial(self.compare, ast.Eq),
            operator.ne: partial(self.compare, ast.NotEq),
            operator.le: partial(self.compare, ast.LtE),
            operator.lt: partial(self.compare, ast.Lt),
            operator.ge: partial(self.compare, ast.GtE),
            operator.gt: partial(self.compare, ast.Gt),
            # Others.
            getattr: self._getattr,
            isinstance: self._isinstance,
            type: self._type_of,
            print: self._print,
            str: lambda x, /: self.format_values([x]),
            repr: lambda x, /: self.format_values([x]),
        }

    def _ordered_dict(self, source: Value = EMPTY_TUPLE, /) -> SymCollection:
        """Evaluate `OrderedDict(source)` as a plain dict: the order of neither is tracked."""
        sym.look_alikes.add(OrderedDict)
        return self.to_dict(source)

    def _type_of(self, value: Value, /) -> Value:
        if not isinstance(value, SymTuple) or issubclass(value.kind, sym.KeyedRecord) or not is_record(value.kind):
            raise Unsupported(f"type is applied to {sym.describe(value)}", "test with isinstance")
        return value.kind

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

    def _getattr(self, owner: Value, name: Value, /) -> Value:
        if type(name) is not str:
            raise Unsupported("the name of an attribute is computed", "write owner.name")
        return self.attribute(self.unwrap(owner), name)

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
        magnitudes.recorded.note_stored(magnitudes.KEYS, start, stop)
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
        sym.to_bool(strict)  # Python tests it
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
        if all(type(kind) in (type, EnumType) or _is_plain_abc(kind) for kind in kinds) and OrderedDict not in kinds:
            if value is None or type(value) is str or isinstance(value, EnumWord):
                return smt.constant(isinstance(getattr(value, "member", value), kinds))
            if isinstance(value, sym.Maybe):
                return smt.ite(value.test, self._isinstance(value.value, classes), self._isinstance(None, classes))
            if isinstance(value, Term):
                is_instance = issubclass(bool if value.sort == smt.BOOL else int, kinds)
                if np.integer in sym.look_alikes and (is_instance or any(issubclass(x, np.generic) for x in kinds)):
                    raise Unsupported(
                        "the type of a number is tested, which may be NumPy's", "tell the cases apart by a label"
                    )
                return smt.constant(is_instance)
            if isinstance(value, SymCollection) and value.default:
                return smt.constant(issubclass(value.default.kind, kinds))
            if isinstance(value, SymTuple) and issubclass(value.kind, sym.KeyedRecord):
                return smt.constant(issubclass(vars(value.kind)["real"], kinds))
            is_builtin = sym.is_a(value, range, dict, np.ndarray, *sym.SEQUENCES, *SETS)
            if is_builtin or (isinstance(value, SymTuple) and is_record(value.kind)):
                return smt.constant(issubclass(value.kind, kinds))
        raise Unsupported(f"the type of {sym.describe(value)} is tested")


def _is_plain_abc(kind: Any) -> bool:
    """Return whether this is an abstract class of the user. `issubclass` then agrees with `isinstance`."""
    return type(kind) is ABCMeta and is_record(kind)


def _is_typed_dict(function: Any) -> bool:
    """Return whether this is a TypedDict, of `typing` or `typing_extensions`. Its metaclass creates plain dicts."""
    return vars(type(function)).get("__call__") is dict


def _make_getter(kind: Any, first: Value, /, *more: Value) -> Value:
    keys = [x.data if isinstance(x, Term) and x.op == "const" else x for x in (first, *more)]
    if not all(type(key) in ((str,) if kind is operator.attrgetter else (int, str)) for key in keys):
        raise Unsupported(f"{kind.__name__} gets a computed value", "write a lambda")
    return kind(*keys)


def _reduce(function: Any, items: Any, result: Any) -> Any:
    """Reimplement `functools.reduce` as Python code that the interpreter can execute."""
    for item in items:
        result = function(result, item)
    return result
