"""The built-in functions, and those of the standard library, that are translated. `FUNCTIONS` lists them.

Each translation gets the `Context`, and then the arguments of its Python namesake as `Value`s. `range`, `zip` and the
like build a `Stream` of their items, which `collect` turns into a sequence. TLA+ operators such as Flatten are those
of tla/ModelValues.tla.
"""

import bisect
import copy
import dataclasses
import heapq
import itertools
import operator
import typing
from collections import Counter, OrderedDict, defaultdict, deque
from collections.abc import Callable
from dataclasses import replace
from functools import partial, reduce
from types import SimpleNamespace
from typing import Any

from precede.models import Step
from precede.models.introspection import FROZEN_DICT
from . import operators
from . import syntax as tla
from .attributes import to_static
from .comprehensions import filter_stream
from .containers import borrow, collect, forget_names, replace_field, stream_positions, stream_set
from .context import NO_VALUE, Context
from .datatypes import BOOL, INT, MAX_ROUNDS, NEVER, NONE, UNBOUNDED_NESTING, join, sequence_type, widen
from .loops import build_fold
from .operators import build_order, iterate, to_boolean, to_sequence, to_set
from .syntax import Expr, Name
from .unions import build_type_test
from .values import (
    Stream,
    Unreachable,
    Untranslatable,
    Value,
    build_collection,
    build_record,
    build_row,
    choose_value,
    from_python,
    get_constant,
    narrow_to,
    require_no_effects,
    to_number,
)

ZERO, ONE = from_python(0), from_python(1)


def _convert(cls: type, context: Context, items: Value | None = None) -> Value:
    if items is None:
        return build_collection(cls, [])
    return (to_set if cls in (set, frozenset) else to_sequence)(context, items, cls)


def build_dict(context: Context, source: Value | None = None, /, **fields: Value) -> Value:
    """Translate `dict(source, **fields)`."""
    if fields:
        named = build_record(dict, fields)
        return operators.merge_dicts(context, build_dict(context, source), named) if source else named
    if source and any(widen(type_).kind == "dict" for type_ in source.type.alternatives):
        source = narrow_to(source, ("dict", "record"), "dict")
        return Value(source.expr, replace(source.type, cls=dict, default=None))
    return context.containers.build_dict(_map_items(context, source or build_collection(list, []), forget_names))


def _freeze(build: Callable[..., Value], context: Context, /, *args: Value, **fields: Value) -> Value:
    """Translate a constructor of a frozendict, given that of a dict."""
    result = build(context, *args, **fields)
    return replace(result, type=replace(result.type, cls=FROZEN_DICT))


def _build_defaultdict(context: Context, factory: Value, source: Value | None = None) -> Value:
    default = context.enclose(lambda: context.call(factory, []))
    if tla.list_free_names(default.expr):
        raise Untranslatable("the default of a defaultdict depends on a variable", "use `setdefault`")
    # Types are compared from round to round, so the default must be the same expression each time.
    default = context.defaults.setdefault(getattr(factory.constant, "node", factory.constant), default)
    result = forget_names(build_dict(context, source))
    return Value(result.expr, replace(result.type, cls=defaultdict, default=default))


def _build_counter(context: Context, source: Value | None = None) -> Value:
    if source and source.type.kind != "dict":
        return add_counts(context, _build_counter(context), source)
    result = build_dict(context, source)
    return Value(result.expr, replace(result.type, cls=Counter, default=ZERO))


def add_counts(context: Context, counter: Value, source: Value) -> Value:
    """Return a Counter after `counter.update(source)`."""
    stream, name, counts = iterate(context, source), Name("key"), Name("counts")
    if collect(stream).type.item == NEVER:
        return counter
    key, old = stream.item(name), Value(counts, counter.type)
    more = context.containers.get(source, key) if source.type.kind == "dict" else ONE
    count = operators.combine(context, "add", operators.get_item(context, old, key), more)
    new = context.containers.put(old, key, count, exists=False)
    return Value(build_fold(stream, name, counts, counter.expr, new.expr), new.type)


def _fill_keys(context: Context, keys: Value, value: Value = NO_VALUE) -> Value:
    result = build_dict(context, _map_items(context, keys, lambda key: build_row(key, value)))
    if context.containers.is_pairs(result.type):
        return result
    return Value(tla.function(Name("k"), to_set(context, keys).expr, value.expr), result.type)


def _build_range(context: Context, first: Value, stop: Value | None = None, step: Value = ONE) -> Value:
    """A range from 0 is counted from 1, like the positions of a sequence: `v[k]` then stays `v[k]`."""
    low, high = map(to_number, (first, stop) if stop else (ZERO, first))
    if step.constant == -1:
        return _reverse(context, collect(stream_set(tla.interval(tla.shift(high, 1), low), INT)))
    if step.constant != 1:
        raise Untranslatable("a range has a step other than 1 and -1", "choose the numbers with `if`")
    if low == ZERO.expr:
        return collect(stream_positions(high)._replace(item=lambda k: Value(tla.shift(k, -1), INT)), tuple)
    return collect(stream_set(tla.interval(low, tla.shift(high, -1)), INT), tuple)


def _zip(context: Context, first: Value, *others: Value, strict: Value = NO_VALUE) -> Value:
    lists = [x if x.type.kind == "sequence" else to_sequence(context, x) for x in (first, *others)]
    for items in lists:
        context.require_order(items.type.order)
    if others:
        for items in (first, *others):
            require_no_effects(items)
    lengths = [tla.call("Len", items.expr) for items in lists]
    length = lengths[0] if strict.constant is True else reduce(partial(tla.call, "Min"), lengths)

    def get_row(position: Expr) -> Value:
        return build_row(*(context.containers.get(items, Value(tla.shift(position, -1), INT)) for items in lists))

    return collect(stream_positions(length)._replace(item=get_row))


def _enumerate(context: Context, items: Value, start: Value = ZERO) -> Value:
    rows = iterate(context, _zip(context, items))

    def get_row(position: Expr) -> Value:
        index = operators.combine(context, "add", Value(tla.shift(position, -1), INT), start)
        return build_row(index, *rows.item(position).components)

    return collect(rows._replace(item=get_row))


def _reverse(context: Context, items: Value) -> Value:
    stream = iterate(context, items)
    return collect(stream._replace(ordered=tla.call("Reversed", stream.ordered)))


def _map_items(context: Context, items: Value, change: Callable[[Value], Value]) -> Value:
    stream = iterate(context, items)
    result = collect(stream._replace(item=lambda x: context.enclose(lambda: change(stream.item(x)))))
    return replace(result, stream=None)


def _map(context: Context, function: Value, first: Value, *others: Value) -> Value:
    if not others:
        return _map_items(context, first, lambda item: context.call(function, [item]))
    return _map_items(context, _zip(context, first, *others), lambda row: context.call(function, row.components))


def _filter(context: Context, function: Value, items: Value) -> Value:
    stream, name = iterate(context, items), Name("x")

    def test() -> Value:
        item = stream.item(name)
        return _to_bool(context, item if function.type == NONE else context.call(function, [item]))

    try:
        return collect(filter_stream(stream, name, context.enclose(test).expr))
    except Unreachable:
        return build_collection(list, [])


def flatten(context: Context, lists: Value) -> Value:
    """Translate `itertools.chain.from_iterable(lists)`."""
    nested = _map_items(context, lists, partial(to_sequence, context))
    order = max(nested.type.order, nested.type.item.order)  # the less reliable one: "" < "dict" < "set"
    return Value(tla.call("Flatten", nested.expr), sequence_type(nested.type.item.item, order=order))


def transpose(context: Context, rows: Value) -> Value:
    """Translate `zip(*rows)`."""
    nested = _map_items(context, rows, partial(_convert, tuple, context))
    row = nested.type.item
    columns = tuple(sequence_type(part, tuple) for part in row.parts)
    return Value(tla.call("Transposed", nested.expr), replace(row, parts=columns) if columns else nested.type)


def _reduce(context: Context, function: Value, items: Value, start: Value) -> Value:
    stream, item, total, type_ = iterate(context, items), Name("x"), Name("total"), start.type
    if collect(stream).type.item == NEVER:
        return start
    for _ in range(MAX_ROUNDS):
        step = context.enclose(partial(context.call, function, [Value(total, type_), stream.item(item)]))
        if join(type_, step.type) == type_:
            return Value(build_fold(stream, item, total, start.expr, step.expr), type_)
        type_ = join(type_, step.type)
    raise Untranslatable(UNBOUNDED_NESTING)


def _chain(context: Context, *lists: Value) -> Value:
    parts = (to_sequence(context, items) for items in lists)
    return reduce(partial(operators.combine, context, "add"), parts, build_collection(list, []))


def _product(context: Context, first: Value, *others: Value, repeat: Value = ONE) -> Value:
    if not repeat.is_constant or repeat.constant < 1:
        raise Untranslatable("`repeat` of a product is no positive constant")
    factors = [first, *others] * repeat.constant

    def extend(*chosen: Value) -> Value:
        if len(chosen) == len(factors):
            return build_row(*chosen)
        rows = _map_items(context, factors[len(chosen)], partial(extend, *chosen))
        return rows if len(chosen) + 1 == len(factors) else flatten(context, rows)

    return extend()


def _sort(context: Context, items: Value, *, key: Value | None = None, reverse: Value = NO_VALUE) -> Value:
    if not reverse.is_constant:
        raise Untranslatable("`reverse` is no constant")
    stream = iterate(context, items)
    listed = collect(stream)
    # Numbers in a set, and the items of a dict with numbers as keys, are in the order of those numbers.
    if not key and not reverse.constant and listed.type.item != NEVER and _starts_with_distinct_number(stream):
        return collect(stream._replace(ordered=tla.call("Ascending", stream.members), order=""))
    if key:
        context.require_order(stream.order)
    order = build_order(context, listed.type.item, key, "gt" if reverse.constant else "lt")
    return Value(tla.call("SortedBy", listed.expr, order), sequence_type(listed.type.item))


def _starts_with_distinct_number(stream: Stream) -> bool:
    item = stream.item(name := Name("x"))
    first = item.components[0] if item.components else item
    is_distinct = tla.get_callee(stream.ordered) in ("Ascending", "KeyList")
    return is_distinct and first.expr is name and first.type.kind == "int"


def _find_extreme(
    name: str, context: Context, *args: Value, key: Value | None = None, default: Value | None = None
) -> Value:
    """Translate `min` or `max`. `name` is the TLA+ operator, Min or Max."""
    if len(args) > 1 and not key and any(arg.type.kind == "int" for arg in args):
        return Value(reduce(partial(tla.call, name), map(to_number, args)), INT)
    items = args[0] if len(args) == 1 else build_collection(list, args)
    return take_first(context, _sort(context, items, key=key, reverse=from_python(name == "Max")), default)


def take_first(context: Context, items: Value, default: Value | None = None) -> Value:
    """Translate `next(items, default)`. An iterator in a variable loses that item."""
    require_no_effects(items)
    listed = to_sequence(context, items)
    context.require_order(listed.type.order)
    expr = context.define("candidates", listed.expr) if default else listed.expr
    if items.place:
        context.change(items, Value(tla.call("SubSeq", expr, tla.number(2), tla.call("Len", expr)), listed.type))
    if default and listed.type.item == NEVER:
        return default
    first = borrow(tla.call("Head", expr), listed.type.item)
    return choose_value(tla.relate(expr, "=", tla.EMPTY), default, first) if default else first


def _sum(context: Context, items: Value, start: Value = ZERO) -> Value:
    if start.type.kind != "int":
        return operators.combine(context, "add", start, flatten(context, items))
    numbers = _map_items(context, items, partial(_to_int, context))
    return operators.combine(context, "add", Value(tla.call("Sum", numbers.expr), INT), start)


def _quantify(symbol: str, context: Context, items: Value) -> Value:
    require_no_effects(items)
    tests, name = _map_items(context, items, partial(_to_bool, context)), Name("x")
    return Value(tla.quantify(symbol, name, to_set(context, tests).expr, name), BOOL)


def _to_bool(context: Context, value: Value = ZERO) -> Value:
    return Value(to_boolean(context, value), BOOL)


def _to_int(context: Context, value: Value = ZERO) -> Value:
    return Value(to_number(value), INT)


def _is_instance(context: Context, value: Value, classes: Value) -> Value:
    if value.is_constant:
        return from_python(isinstance(get_constant(value), get_constant(classes)))
    return Value(build_type_test(value, lambda type_: issubclass(type_.cls, get_constant(classes))), BOOL)


def _get_class(context: Context, value: Value) -> Value:
    if value.is_constant:
        return to_static(type(get_constant(value)))
    if value.type.kind == "union":
        raise Untranslatable(f"`type` gets a value whose type varies: {value.type.describe()}", "use `isinstance`")
    return to_static(narrow_to(value, ("record",), "type").type.cls if value.type != NONE else NONE.cls)


def copy_value(context: Context, value: Value) -> Value:
    """Translate a copy."""
    return Value(value.expr, value.type)


def replace_fields(context: Context, owner: Value, /, **fields: Value) -> Value:
    """Translate `dataclasses.replace` and `_replace`."""
    for name, new in fields.items():
        if owner.type.cls is not Step or name == "state":
            owner = replace_field(owner, name, new)
        elif name == "depends_on":
            owner = set_dependency(owner, new)
        elif name != "name":
            owner = replace_field(owner, name, to_sequence(context, new))
    return copy_value(context, owner)


def set_dependency(step: Value, event: Value) -> Value:
    """Return a Step of semantic order with the number of the event on which it depends."""
    type_ = replace_field(step, "depends_on", event).type
    return replace(step, expr=tla.call("DependentOn", step.expr, event.expr), type=type_)


def _insert_ordered(name: str, context: Context, items: Value, item: Value, *, key: Value | None = None) -> None:
    type_ = join(items.type, sequence_type(item.type))
    expr = tla.call(name, items.expr, item.expr, build_order(context, type_.item, key))
    operators.rearrange(context, items, Value(expr, type_))


def _reorder_heap(name: str, context: Context, heap: Value) -> None:
    expr = tla.call(name, heap.expr, build_order(context, heap.type.item))
    operators.rearrange(context, heap, Value(expr, heap.type))


def _pop_heap(context: Context, heap: Value) -> Value:
    least = copy_value(context, context.containers.get(heap, ZERO))
    _reorder_heap("HeapPop", context, heap)
    return least


def _compare(name: str, context: Context, left: Value, right: Value) -> Value:
    return Value(operators.compare(context, name, left, right), BOOL)


FUNCTIONS: dict[Any, Callable[..., Value | None]] = {
    **{cls: partial(_convert, cls) for cls in (list, tuple, set, frozenset, deque)},
    **{getattr(operator, name): partial(_compare, name) for name in operators.ORDERINGS},
    abs: lambda context, value: Value(tla.call("Abs", to_number(value)), INT),
    all: partial(_quantify, "\\A"),
    any: partial(_quantify, "\\E"),
    bool: _to_bool,
    dict: build_dict,
    dict.fromkeys: _fill_keys,
    enumerate: _enumerate,
    filter: _filter,
    int: _to_int,
    isinstance: _is_instance,
    iter: partial(_convert, list),
    len: operators.measure,
    map: _map,
    max: partial(_find_extreme, "Max"),
    min: partial(_find_extreme, "Min"),
    next: take_first,
    range: _build_range,
    reduce: _reduce,
    reversed: _reverse,
    sorted: _sort,
    str: lambda context, value: operators.to_text(value),
    sum: _sum,
    type: _get_class,
    zip: _zip,
    Counter: _build_counter,
    OrderedDict: build_dict,
    SimpleNamespace: lambda context, /, **fields: build_record(SimpleNamespace, fields),
    defaultdict: _build_defaultdict,
    bisect.insort: partial(_insert_ordered, "InsertSorted"),
    copy.copy: copy_value,
    copy.deepcopy: copy_value,
    dataclasses.replace: replace_fields,
    heapq.heapify: partial(_reorder_heap, "Heapify"),
    heapq.heappop: _pop_heap,
    heapq.heappush: partial(_insert_ordered, "HeapPush"),
    itertools.chain: _chain,
    itertools.chain.from_iterable: flatten,
    itertools.product: _product,
    typing.cast: lambda context, cls, value: value,
}
if FROZEN_DICT:
    FUNCTIONS |= {FROZEN_DICT: partial(_freeze, build_dict), FROZEN_DICT.fromkeys: partial(_freeze, _fill_keys)}
