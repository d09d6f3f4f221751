"""The methods of lists, deques, sets, dicts and named tuples. Each public method here translates its namesake.

`call_method` picks `_Sequence`, `_Set` or `_Dict` by the type of the `owner`. So `queue.pop(0)` calls `_Sequence.pop`,
which gives `queue` the new value `Tail(queue)`, and returns the `Value` of its first item.
"""

from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial, partialmethod, reduce
from typing import Any

from precede.models.introspection import read_signature
from . import library, operators
from . import syntax as tla
from .containers import collect, forget_names, get_all_fields, to_position
from .context import NO_VALUE, Context
from .datatypes import BOOL, INT, join, set_type, widen
from .memory import NEW_ITEM
from .syntax import Expr
from .unions import build_type_test
from .values import (
    Untranslatable,
    Value,
    build_collection,
    build_record,
    build_row,
    choose_value,
    from_python,
    narrow,
    narrow_to,
    to_number,
)


def invoke(name: str, translate: Callable[..., Value | None], /, *args: Any, **keywords: Value) -> Value:
    """Call the translation of a library function, or refuse arguments that it does not know."""
    try:
        read_signature(translate).bind(*args, **keywords)
    except TypeError:
        raise Untranslatable(f"{name} is not translated with these arguments") from None
    return translate(*args, **keywords) or NO_VALUE


def call_method(
    context: Context, owner: Value, name: str, args: Sequence[Value], keywords: Mapping[str, Value]
) -> Value:
    """Translate a call of a method that Python or its library defines."""
    owner = narrow(owner, lambda type_: hasattr(type_.cls, name), f"the method `{name}`")
    if name == "__init__" and not args:
        return NO_VALUE
    if name == "format" and owner.is_constant and not keywords:
        return operators.fill_template(owner.constant, args)
    if name == "copy":
        return library.copy_value(context, owner)
    if name == "_replace":
        return library.replace_fields(context, owner, **keywords)
    if name == "_asdict":
        return build_record(dict, get_all_fields(owner))
    kind = widen(owner.type.alternatives[0]).kind
    methods = {"sequence": _Sequence, "set": _Set, "dict": _Dict}.get(kind, _Methods)(context, owner)
    if name.startswith("_") or not hasattr(methods, name):
        raise Untranslatable(f"{owner.type.describe()}.{name} is called, which has no counterpart in TLA+")
    return invoke(name, getattr(methods, name), *args, **keywords)


@dataclass
class _Methods:
    context: Context
    owner: Value

    def _apply_operator(self, operator: str, *args: Expr) -> None:
        self._assign(tla.call(operator, self.owner.expr, *args))

    def _assign(self, expr: Expr) -> None:
        operators.rearrange(self.context, self.owner, Value(expr, self.owner.type))

    def clear(self) -> None:
        self._assign(tla.EMPTY_SET if self.owner.type.kind == "set" else tla.EMPTY)


class _Sequence(_Methods):
    def append(self, item: Value) -> None:
        self.extend(build_collection(list, [item]))
        if item.place and item.type.is_mutable and all(isinstance(key, str) for key in item.place.path):
            self.context.embedded += (item.place,)  # the object now has two places, so a later change of it is refused

    def extend(self, items: Value) -> None:
        context, owner = self.context, self.owner
        if owner.place:  # no item moves, but a loop over the list must learn that it grows
            context.vacated.append(owner.place.extend(NEW_ITEM))
        context.change(owner, operators.combine(context, "add", owner, operators.to_sequence(context, items)))

    def insert(self, index: Value, item: Value) -> None:
        expr = tla.call("InsertAfter", self.owner.expr, to_number(index), item.expr)
        type_ = join(self.owner.type, build_collection(list, [item]).type)
        operators.rearrange(self.context, self.owner, Value(expr, type_))

    def appendleft(self, item: Value) -> None:
        self.insert(from_python(0), item)

    def pop(self, index: Value | None = None) -> Value:
        index = index or from_python(-1)
        item = self.context.containers.get(self.owner, index)
        if index.constant == 0:
            self._apply_operator("Tail")
        else:
            self._apply_operator("RemoveAt", to_position(self.owner, index))
        return Value(item.expr, item.type)

    def popleft(self) -> Value:
        return self.pop(from_python(0))

    def remove(self, item: Value) -> None:
        self._apply_operator("RemoveFirst", operators.adapt(item, self.owner.type.item).expr)

    def index(self, item: Value) -> Value:
        return Value(tla.shift(tla.call("PositionOf", self.owner.expr, item.expr), -1), INT)

    def count(self, item: Value) -> Value:
        return Value(tla.call("Occurrences", self.owner.expr, item.expr), INT)

    def sort(self, **keywords: Value) -> None:
        operators.rearrange(self.context, self.owner, self.context.call(from_python(sorted), [self.owner], keywords))

    def reverse(self) -> None:
        self._apply_operator("Reversed")

    def rotate(self, steps: Value | None = None) -> None:
        self._apply_operator("Rotated", to_number(steps or from_python(1)))


class _Set(_Methods):
    def _combine(self, operator: str, *others: Value) -> Value:
        sets = (operators.to_set(self.context, other) for other in others)
        return reduce(partial(operators.combine, self.context, operator), sets, replace(self.owner, place=None))

    def _update(self, operator: str, *others: Value) -> None:
        self.context.change(self.owner, self._combine(operator, *others))

    def _compare(self, operator: str, other: Value) -> Value:
        return Value(operators.compare(self.context, operator, self.owner, operators.to_set(self.context, other)), BOOL)

    union, update = partialmethod(_combine, "or"), partialmethod(_update, "or")
    difference, difference_update = partialmethod(_combine, "sub"), partialmethod(_update, "sub")
    intersection, intersection_update = partialmethod(_combine, "and"), partialmethod(_update, "and")
    issubset, issuperset = partialmethod(_compare, "le"), partialmethod(_compare, "ge")

    def isdisjoint(self, other: Value) -> Value:
        return Value(tla.relate(self._combine("and", other).expr, "=", tla.EMPTY_SET), BOOL)

    def add(self, item: Value) -> None:
        self._update("or", build_collection(set, [item]))

    def discard(self, item: Value) -> None:
        self._update("sub", build_collection(set, [operators.adapt(item, self.owner.type.item)]))

    remove = discard

    def pop(self) -> Value:
        item = library.take_first(self.context, replace(self.owner, place=None))
        self.discard(item)
        return item


class _Dict(_Methods):
    def _view(self, build: Callable[[Value, Value], Value]) -> Value:
        owner = forget_names(self.owner)
        keys = self.context.containers.stream(owner)
        get_value = partial(self.context.containers.get, owner)
        return collect(keys._replace(item=lambda member: build(key := keys.item(member), get_value(key))))

    def keys(self) -> Value:
        keys = self.context.containers.stream(self.owner)
        return Value(keys.members, set_type(widen(self.owner.type).item), stream=keys)

    def values(self) -> Value:
        return self._view(lambda _, value: value)

    def items(self) -> Value:
        return self._view(build_row)

    def get(self, key: Value, default: Value = NO_VALUE) -> Value:
        if self.owner.type.kind == "dict" or not key.is_constant:
            owner = narrow_to(forget_names(self.owner), ("dict", "record"), "get")
            return operators.get_or_default(self.context, owner, key, default)
        has_key = build_type_test(self.owner, lambda type_: key.constant in type_.names)
        return self.context.choose(has_key, lambda: self.context.containers.get(self.owner, key), lambda: default)

    def setdefault(self, key: Value, default: Value = NO_VALUE) -> Value:
        return operators.set_default(self.context, forget_names(self.owner), key, default)

    def pop(self, key: Value, default: Value | None = None) -> Value:
        context, owner = self.context, forget_names(self.owner)
        item = self.get(key, default) if default else context.containers.get(self.owner, key)
        if owner.place:
            context.vacate(owner.place.extend(key))
        operator = "RemovePair" if context.containers.is_pairs(owner.type) else "RemoveKey"
        expr = tla.call(operator, owner.expr, operators.adapt(key, owner.type.item).expr)
        context.change(owner, Value(expr, replace(owner.type, order=owner.type.order or "dict")))
        return Value(item.expr, item.type)

    def popitem(self, last: Value | None = None) -> Value:
        keys = operators.to_sequence(self.context, self.owner)
        self.context.require_order(keys.type.order or "dict")
        is_last = operators.to_boolean(self.context, last) if last else tla.TRUE
        key = choose_value(is_last, *(self.context.containers.get(keys, from_python(end)) for end in (-1, 0)))
        return build_collection(tuple, [key, self.pop(key)])

    def update(self, other: Value | None = None, /, **fields: Value) -> None:
        if self.owner.type.cls is Counter and other:
            self.context.change(self.owner, library.add_counts(self.context, self.owner, other))
            return
        new = library.build_dict(self.context, other, **fields)
        operators.rearrange(self.context, self.owner, operators.merge_dicts(self.context, self.owner, new))
