"""Chooses the handler for a call of anything that is not a Python function of the model. Any other call is refused.

To support another function, add a row to `BUILTINS`, and a row to `KEYWORDS` if it takes keyword arguments. Such a
handler must not change an object. Where Python could raise an error, it calls `evaluator.require`. Where it has no
exact formula, it raises Unsupported. `evaluator.members(x)` and `iterate` give the items of an iterable; only the
former may repeat those of a set.

`call_library` itself recognises the calls that form families or change objects, such as `State(clock, log)`,
`set.union(a, b)` and `heapq.heappush(queue, x)`.
"""

import ast
import copy
import dataclasses
import gc
import heapq
import itertools
import logging
import operator
import sys
from collections import Counter, OrderedDict, defaultdict, deque
from collections.abc import Callable, Iterable
from functools import partial, reduce
from types import GenericAlias, MethodDescriptorType, SimpleNamespace
from typing import Any, cast

import numpy as np

from precede.checker.core.code.declared_fields import is_attrs_class
from precede.checker.core.code.reach import CACHED_FUNCTION
from precede.models.introspection import FROZEN_DICT
from ...smt import terms as smt
from ...smt.terms import Term
from .. import values as sym
from ..errors import Unsupported
from ..evaluator import Evaluator
from ..introspection.classes import field_names, has_fixed_keys, is_struct
from ..operations.collection_methods import make_deque
from ..operations.copying import deep_copy, shallow_copy
from ..operations.dicts import to_dict
from ..operations.iteration import EMPTY_TUPLE, iterate, make_iterator, to_set
from ..operations.operators import operator_handler
from ..operations.sizes import sum_items
from ..operations.structs import bind_arguments, construct_struct, make_keyed_struct, replace_declared_fields
from ..rewrite_advice import unsupported_call
from ..values import MISSING, Value
from ..values.scopes import OneShotIterator, StarArgument
from . import iterators
from .caches import call_cached
from .constructors import (
    dict_from_keys,
    frozen_dict_from_keys,
    make_counter,
    make_defaultdict,
    make_frozen_dict,
    make_ordered_dict,
    make_range,
)
from .heap_queues import call_heapq
from .iterators import chain_items, product_pairs, reduce_by_loop, reverse_items, transpose_rows, zip_items
from .numpy_functions import NUMPY_FUNCTIONS, call_numpy, is_numpy_function, require_no_numpy_booleans
from .printing import LOGGING_METHODS, call_logging, print_values
from .reflection import call_getter, get_attribute, is_instance, make_getter, type_of

_HEAPQ_FUNCTIONS = (heapq.heapify, heapq.heappush, heapq.heappop)
_DICTS = (dict, FROZEN_DICT) if FROZEN_DICT else (dict,)


def call_library(evaluator: Evaluator, function: Value, args: list[Value], keywords: dict[str, Value]) -> Value:
    """Evaluate `function(*args, **keywords)` for a library function or a class. Raises Unsupported."""
    require_no_numpy_booleans(evaluator, function, args, keywords)
    evaluator.note_read(*args, *keywords.values())
    if is_numpy_function(function):
        return call_numpy(evaluator, function, args, keywords)
    if _is_among(function, _HEAPQ_FUNCTIONS):
        return call_heapq(evaluator, function, args, keywords)
    if _is_among(function, _logging_functions()):
        return call_logging(evaluator, function, args, keywords)
    if type(function) is GenericAlias:  # as in `set[int]()`
        return evaluator.call(function.__origin__, args, keywords)
    if _is_typed_dict(function):
        return evaluator.call(dict, args, keywords)
    if is_struct(function):
        return construct_struct(evaluator, function, args, keywords)
    if function in (*_DICTS, SimpleNamespace) and keywords and not args:
        return make_keyed_struct(keywords, function)
    if _is_among(function, _DICTS) and len(args) == 1 and has_fixed_keys(args[0]):
        return make_keyed_struct(dict(zip(field_names(args[0].kind), args[0].items, strict=True)) | keywords, function)
    if type(function) is MethodDescriptorType and args and sym.is_a(args[0], function.__objclass__):
        return _call_through_class(evaluator, function.__name__, args, keywords)
    if isinstance(function, operator.itemgetter | operator.attrgetter) and len(args) == 1 and not keywords:
        return call_getter(evaluator, function, args[0])
    # `functools.wraps` may redirect `__wrapped__` to a function that the cache does not call.
    if type(function) is CACHED_FUNCTION and function.__wrapped__ in gc.get_referents(function):
        return call_cached(evaluator, function, args, keywords)
    if _is_among(function, _replace_functions()):
        struct = next(iter(args), None)
        if is_attrs_class(getattr(struct, "kind", None)) == (function is dataclasses.replace):  # the wrong library
            name = "dataclasses.replace" if function is dataclasses.replace else "attrs.evolve"
            raise Unsupported(f"{name} is applied to {sym.describe(struct)}")
        return replace_declared_fields(evaluator, *args, **keywords)
    # Tell an enclosing `try` of the StopIteration here, since it gets no errors from within `_call_builtin`.
    if function is next and len(args) == 1 and isinstance(args[0], OneShotIterator) and not args[0].spent:
        evaluator.raise_unless(sym.to_bool(args[0].items), StopIteration)
    return _call_builtin(evaluator, function, args, keywords)


def _call_through_class(evaluator: Evaluator, name: str, args: list[Value], keywords: dict[str, Value]) -> Value:
    """Evaluate a call such as `set.union(a, b)`, as `a.union(b)`."""
    receiver, *others = args
    # `default` marks a Counter or a defaultdict, whose own method may differ from that of dict. So may that of an
    # OrderedDict.
    may_be_ordered = evaluator.translation.uses_ordered_dicts and sym.is_a(receiver, dict)
    if getattr(receiver, "default", None) or may_be_ordered:
        raise Unsupported(f"a method of dict is applied to {sym.describe(receiver)}")
    return evaluator.call_method(receiver, name, others, keywords)


def is_translated(function: Any) -> bool:
    """Return whether some calls of this library function are translated."""
    of_numpy = (vars(np)[name] for name in NUMPY_FUNCTIONS)
    known = (*BUILTINS, *of_numpy, *_HEAPQ_FUNCTIONS, *_logging_functions(), *_replace_functions(), SimpleNamespace)
    return _is_typed_dict(function) or _is_among(function, known)


def _is_among(function: Any, known: Iterable[Any]) -> bool:
    """Test by identity, because the called value may be unhashable or have an `__eq__` of the user."""
    return any(function is one for one in known)


def _logging_functions() -> list[Any]:
    return [getattr(logging, name) for name in ("getLogger", *LOGGING_METHODS)]


def _replace_functions() -> list[Any]:
    return [dataclasses.replace, getattr(sys.modules.get("attr"), "evolve", MISSING)]


def _is_typed_dict(function: Any) -> bool:
    """Return whether this is a TypedDict, of `typing` or `typing_extensions`. Its metaclass creates plain dicts."""
    return vars(type(function)).get("__call__") is dict


def _all(evaluator: Evaluator, x: Value, /) -> Term:
    has_false_item = sym.any_item(evaluator.members(x), lambda item: smt.not_(sym.to_bool(item)))
    return smt.not_(has_false_item)


def _abs(evaluator: Evaluator, x: Value, /) -> Term:
    number = sym.to_int(x)
    return smt.arithmetic("max", number, smt.arithmetic("-", smt.ZERO, number))


def _chain(evaluator: Evaluator, *parts: Value) -> Value:
    return chain_items(evaluator, sym.tuple_of(*(iterate(evaluator, part) for part in parts)))


BUILTINS: dict[Any, Callable[..., Value]] = {
    # Conversions and constructors.
    bool: lambda evaluator, x, /: sym.to_bool(x),
    int: lambda evaluator, x=smt.ZERO, /: sym.to_int(x),
    tuple: lambda evaluator, x=EMPTY_TUPLE, /: iterate(evaluator, x),
    list: lambda evaluator, x=EMPTY_TUPLE, /: iterate(evaluator, x, list),
    frozenset: lambda evaluator, x=EMPTY_TUPLE, /: to_set(evaluator, x),
    set: lambda evaluator, x=EMPTY_TUPLE, /: to_set(evaluator, x, set),
    dict: lambda evaluator, x=EMPTY_TUPLE, /: to_dict(evaluator, x),
    vars(dict)["fromkeys"]: dict_from_keys,
    OrderedDict: make_ordered_dict,
    deque: make_deque,
    Counter: make_counter,
    defaultdict: make_defaultdict,
    copy.copy: shallow_copy,
    copy.deepcopy: deep_copy,
    cast: lambda evaluator, kind, x, /: x,
    # Functions that reduce or order a collection.
    any: lambda evaluator, x, /: sym.any_item(evaluator.members(x), sym.to_bool),
    all: _all,
    max: lambda evaluator, *args, **options: evaluator.min_or_max("max", *args, **options),
    min: lambda evaluator, *args, **options: evaluator.min_or_max("min", *args, **options),
    len: lambda evaluator, value, /: evaluator.length(value),
    sum: sum_items,
    sorted: lambda evaluator, iterable, /, **options: evaluator.sort(iterable, **options),
    reduce: lambda evaluator, *args: evaluator.call(reduce_by_loop, list(args), {}),
    # Iterators.
    range: make_range,
    enumerate: iterators.enumerate_items,
    zip: zip_items,
    itertools.zip_longest: lambda evaluator, *parts, fillvalue=None: zip_items(evaluator, *parts),  # equal lengths only
    map: iterators.map_function,
    filter: iterators.filter_items,
    reversed: reverse_items,
    iter: lambda evaluator, x, /: make_iterator(evaluator, iterate(evaluator, x)),
    next: iterators.next_item,
    itertools.chain: _chain,
    vars(itertools.chain)["from_iterable"]: chain_items,
    itertools.combinations: iterators.process_combinations,
    itertools.product: product_pairs,
    # Operators as functions.
    abs: _abs,
    operator.itemgetter: lambda evaluator, first, /, *more: make_getter(operator.itemgetter, first, *more),
    operator.attrgetter: lambda evaluator, first, /, *more: make_getter(operator.attrgetter, first, *more),
    operator.add: operator_handler(ast.Add),
    operator.or_: operator_handler(ast.BitOr),
    operator.sub: operator_handler(ast.Sub),
    operator.eq: operator_handler(ast.Eq),
    operator.ne: operator_handler(ast.NotEq),
    operator.le: operator_handler(ast.LtE),
    operator.lt: operator_handler(ast.Lt),
    operator.ge: operator_handler(ast.GtE),
    operator.gt: operator_handler(ast.Gt),
    # Reflection and output.
    getattr: get_attribute,
    isinstance: is_instance,
    type: lambda evaluator, value, /: type_of(value),
    print: print_values,
    str: lambda evaluator, x, /: evaluator.format_values([x]),
    repr: lambda evaluator, x, /: evaluator.format_values([x]),
}
if FROZEN_DICT:
    BUILTINS |= {FROZEN_DICT: make_frozen_dict, vars(FROZEN_DICT)["fromkeys"]: frozen_dict_from_keys}
KEYWORDS: dict[Any, set[str]] = {
    deque: {"maxlen"},
    max: {"key", "default"},
    min: {"key", "default"},
    sum: {"start"},
    sorted: {"key", "reverse"},
    enumerate: {"start"},
    zip: {"strict"},
    itertools.zip_longest: {"fillvalue"},
    itertools.product: {"repeat"},
    print: {"sep", "end", "flush"},
}


def _call_builtin(evaluator: Evaluator, function: Value, args: list[Value], keywords: dict[str, Value]) -> Value:
    """Call the handler of a function in `BUILTINS`. Raises Unsupported for any other function."""
    if not _is_among(function, BUILTINS):
        raise unsupported_call(function)
    handler, name = partial(BUILTINS[function], evaluator), sym.describe(function)
    if unknown := keywords.keys() - KEYWORDS.get(function, set()):
        raise Unsupported(f"{name} gets the keyword argument {min(unknown)}")
    # `zip(*rows)` with an unknown number of rows.
    if function is zip and len(args) == 1 and isinstance(args[0], StarArgument):
        return transpose_rows(evaluator, args[0].items)
    if function is iter and len(args) == 2:
        raise Unsupported("iter gets a function and a sentinel")
    bind_arguments(handler, name, args, keywords)  # refuses arguments that do not fit the handler's signature
    with evaluator.read_only(f"in a call of {name}"):  # a callback, such as `key`, must change no object either
        return handler(*args, **keywords)
