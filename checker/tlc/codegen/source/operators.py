"""The meaning of Python's operators: truth, comparisons, arithmetic, indexing and iteration, by the operands' types.

Each function gets translated operands, and returns a `Value`, or for a test its TLA+ expression. So `a - b` becomes
`a - b` for numbers, `a \\ b` for sets, and a call of `__sub__` for a class that defines it.

`set_default`, `set_part` and `rearrange` change their `owner` instead, by `context.change`. Before an object leaves its
place, `context.vacate` gives each variable that refers to it (an alias) a value of its own; see `memory`.
"""

import ast
import dataclasses
import inspect
import re
from collections import Counter
from collections.abc import Sequence
from dataclasses import replace
from enum import Enum
from types import FunctionType
from typing import Any

from . import syntax as tla
from .containers import COLLECTIONS, collect, forget_names, get_field
from .context import Context
from .datatypes import BOOL, INT, NEVER, NONE, STR, Type, join, join_all, set_type, widen
from .memory import ANY_KEY
from .syntax import Expr, Name
from .unions import build_type_test, unify_tuples
from .values import (
    Choice,
    Place,
    Stream,
    Unreachable,
    Untranslatable,
    Value,
    build_collection,
    build_record,
    from_python,
    get_constant,
    is_shared,
    narrow,
    narrow_to,
    require_data,
    to_number,
)

OPERATOR_NAMES = {
    ast.Add: "add", ast.Sub: "sub", ast.Mult: "mul", ast.FloorDiv: "floordiv", ast.Mod: "mod", ast.Pow: "pow",
    ast.BitOr: "or", ast.BitAnd: "and", ast.BitXor: "xor", ast.Div: "truediv", ast.LShift: "lshift",
    ast.RShift: "rshift", ast.MatMult: "matmul",
}  # fmt: skip
ARITHMETIC = {"add": "+", "sub": "-", "mul": "*", "floordiv": "\\div", "mod": "%", "pow": "^"}
SET_OPERATORS = {"or": "\\cup", "and": "\\cap", "sub": "\\"}
ORDERINGS = {"lt": "<", "le": "<=", "gt": ">", "ge": ">="}
MIRRORED = {"lt": "gt", "le": "ge", "gt": "lt", "ge": "le"}
GENERATING_MODULES = ("collections", "functools", "dataclasses", "typing")


def is_written(function: Any) -> bool:
    """Return whether this is a function that somebody wrote, and not one that a library made for a class."""
    if not isinstance(function, FunctionType):
        return False
    is_generated = function.__code__.co_filename.startswith(("<string>", "<attrs"))
    return not is_generated and function.__globals__.get("__name__") not in GENERATING_MODULES


def call_special(context: Context, name: str, owner: Value, *args: Value) -> Value | None:
    """Call a method such as `__len__`, given as "len", if the owner's class defines it."""
    types = owner.type.without_none.alternatives
    for type_ in types:
        if method := _find_special(type_, name):
            if any(_find_special(other, name) is not method for other in types):
                raise Untranslatable(f"`__{name}__` differs between {owner.type.describe()}", "keep to one type")
            return context.call(from_python(method), [replace(owner, type=type_), *args])
    return None


def _find_special(type_: Type, name: str) -> FunctionType | None:
    method = inspect.getattr_static(type_.cls, f"__{name}__", None) if type_.kind == "record" else None
    return method if is_written(method) else None


def to_boolean(context: Context, value: Value) -> Expr:
    """Translate `bool(value)`."""
    if isinstance(choice := value.constant, Choice):
        return tla.choose_boolean(choice.test, to_boolean(context, choice.then), to_boolean(context, choice.otherwise))
    if value.is_constant:
        return from_python(bool(value.constant)).expr
    types = value.type.alternatives
    if NONE in types:
        rest = replace(value, type=value.type.without_none)
        return tla.conjoin(tla.relate(value.expr, "#", tla.NONE), to_boolean(context, rest))
    if special := call_special(context, "bool", value) or call_special(context, "len", value):
        return to_boolean(context, special)
    tests = {_differs_from_empty(value.expr, type_) for type_ in types}
    if len(tests) > 1:
        return tla.call("IsTrue", value.expr)
    return tests.pop() if tests else tla.FALSE


def _differs_from_empty(expr: Expr, type_: Type) -> Expr:
    empty = {"int": tla.number(0), "str": tla.string(""), "set": tla.EMPTY_SET, "sequence": tla.EMPTY}
    if type_.kind == "opaque":  # a float or bytes
        return tla.relate(expr, "#", from_python(type_.cls()).expr)
    if type_.kind == "dict":
        return tla.relate(tla.prefix("DOMAIN", expr), "#", tla.EMPTY_SET)
    if type_.kind in empty:
        return tla.relate(expr, "#", empty[type_.kind])
    return expr if type_ == BOOL else tla.TRUE


def iterate(context: Context, value: Value) -> Stream:
    """Translate `iter(value)`."""
    return context.containers.stream(call_special(context, "iter", value) or value)


def to_sequence(context: Context, value: Value, cls: type = list) -> Value:
    """Translate `list(value)`. A tuple of fixed length stays one."""
    if cls is tuple and value.type.kind in ("tuple", "record") and issubclass(value.type.cls, tuple):
        return forget_names(value)
    return collect(iterate(context, value), cls)


def to_set(context: Context, value: Value, cls: type = set) -> Value:
    """Translate `set(value)`."""
    stream, name = iterate(context, value), Name("x")
    try:
        item = stream.item(name)
    except Unreachable:
        return Value(tla.EMPTY_SET, set_type(NEVER, cls))
    return Value(tla.image(name, stream.members, item.expr), set_type(item.type, cls))


def measure(context: Context, value: Value) -> Value:
    """Translate `len(value)`."""
    if special := call_special(context, "len", value):
        return special
    value = forget_names(narrow_to(value, COLLECTIONS, "len"))
    if value.type.kind in ("set", "dict"):
        return Value(tla.call("Cardinality", iterate(context, value).members), INT)
    return Value(tla.call("Len", value.expr), INT)


def adapt(value: Value, type_: Type) -> Value:
    """Convert between a plain tuple and a named one, which Python calls equal, to match `type_`."""
    if value.type.kind == "tuple" and len(type_.names) == len(value.type.parts) and issubclass(type_.cls, tuple):
        parts = (Value(tla.select(value.expr, tla.number(n)), part) for n, part in enumerate(value.type.parts, 1))
        return build_record(type_.cls, dict(zip(type_.names, parts, strict=True)))
    is_named = value.type.kind == "record" and issubclass(value.type.cls, tuple)
    return forget_names(value) if is_named and type_.kind == "tuple" else value


def _list_compared_fields(type_: Type) -> Sequence[str]:
    if dataclasses.is_dataclass(type_.cls):
        return [field.name for field in dataclasses.fields(type_.cls) if field.compare]
    return type_.names


def are_equal(context: Context, left: Value, right: Value) -> Expr:
    """Translate `left == right`."""
    if left.is_constant and right.is_constant and NONE not in (left.type, right.type):
        return from_python(get_constant(left) == get_constant(right)).expr
    if NONE in (left.type, right.type):
        if NONE not in left.type.alternatives or NONE not in right.type.alternatives:
            return tla.FALSE
        return tla.TRUE if left.type == right.type else tla.relate(left.expr, "=", right.expr)
    if special := call_special(context, "eq", left, right):
        return to_boolean(context, special)
    right = adapt(require_data(right), require_data(left).type)
    both = join(left.type, right.type)
    kinds = {widen(type_).kind for type_ in both.alternatives} - {"none"}
    if {"opaque", "int"} <= kinds:
        raise Untranslatable("a float is compared, and TLC has only whole numbers", "use whole numbers")
    if kinds == {"int", "bool"}:
        return tla.relate(to_number(left), "=", to_number(right))
    if len(kinds) > 1:  # TLC refuses to compare a string with a number, say
        return tla.relate(tla.call("ToString", left.expr), "=", tla.call("ToString", right.expr))
    if both.kind == "record" and len(names := _list_compared_fields(both)) < len(both.names):
        return tla.conjoin(*(are_equal(context, get_field(left, name), get_field(right, name)) for name in names))
    return tla.relate(context.containers.to_function(left), "=", context.containers.to_function(right))


def contains(context: Context, collection: Value, item: Value) -> Expr:
    """Translate `item in collection`."""
    if collection.is_constant and item.is_constant:
        return from_python(get_constant(item) in get_constant(collection)).expr
    if special := call_special(context, "contains", collection, item):
        return to_boolean(context, special)
    members = to_set(context, collection)
    if _find_special(members.type.item, "eq"):
        member = Value(name := Name("x"), members.type.item)
        test = context.enclose(lambda: Value(are_equal(context, member, item), BOOL))
        return tla.quantify("\\E", name, members.expr, test.expr)
    return tla.relate(adapt(item, members.type.item).expr, "\\in", members.expr)


def compare(context: Context, name: str, left: Value, right: Value) -> Expr:
    """Translate the ordering "lt", "le", "gt" or "ge"."""
    if special := call_special(context, name, left, right) or call_special(context, MIRRORED[name], right, left):
        return to_boolean(context, special)
    if left.type.without_none.kind == right.type.without_none.kind == "union":
        one, *others = left.type.without_none.parts
        cases = (compare(context, name, replace(left, type=type_), right) for type_ in (one, join_all(others)))
        return tla.choose_boolean(build_type_test(left, lambda type_: type_ == one), *cases)
    left, right = _narrow_operands(left, right, f"`{ORDERINGS[name]}`")
    type_ = left.type
    if type_.kind in ("int", "bool"):
        if left.is_constant and right.is_constant:
            return from_python(getattr(left.constant, f"__{name}__")(right.constant)).expr
        return tla.relate(to_number(left), ORDERINGS[name], to_number(right))
    if name in ("gt", "ge"):
        return compare(context, MIRRORED[name], right, left)
    if type_.cls is Counter and name == "le":
        return tla.call("CountsAtMost", *map(context.containers.to_function, (left, right)))
    if "set" in (type_.kind, right.type.kind):
        first, second = to_set(context, left).expr, to_set(context, right).expr
        differ = tla.relate(first, "#", second) if name == "lt" else tla.TRUE
        return tla.conjoin(tla.relate(first, "\\subseteq", second), differ)
    if name == "le":
        return tla.negate(compare(context, "lt", right, left))
    if type_.kind == "sequence":
        return tla.call("LexLess", left.expr, right.expr, build_order(context, join(type_.item, right.type.item)))
    if type_.kind == "str":
        return tla.call("TextLess", left.expr, right.expr)
    if type_.kind not in ("tuple", "record"):
        raise Untranslatable(f"values of type {type_.describe()} are ordered, and TLC has no order for them")
    return _compare_parts(context, left, adapt(right, type_))


def _has_order(type_: Type) -> bool:
    return next(base for base in type_.cls.__mro__ if "__lt__" in vars(base)) not in (object, dict)


def _compare_parts(context: Context, left: Value, right: Value) -> Expr:
    """Compare tuples or structs by the first part in which they differ."""
    first, second = Name("a"), Name("b")
    keys: Sequence[str | Value] = _list_compared_fields(left.type) or [*map(from_python, range(len(left.type.parts)))]

    def compare_from(position: int) -> Value:
        a = context.containers.get(Value(first, left.type), keys[position])
        b = context.containers.get(Value(second, right.type), keys[position])
        # Python raises an error if two parts without an order differ.
        is_unordered = not any(map(_has_order, a.type.without_none.alternatives))
        less = tla.FALSE if is_unordered else compare(context, "lt", a, b)
        if position + 1 == len(keys):
            return Value(less, BOOL)
        return Value(tla.choose_boolean(tla.relate(a.expr, "#", b.expr), less, compare_from(position + 1).expr), BOOL)

    name = left.type.describe()
    operator = tla.Operator(f"{name[0].upper()}{name[1:]}Less")
    operator.parameters, operator.body = (first, second), context.enclose(lambda: compare_from(0)).expr
    return tla.call(operator, left.expr, right.expr)


def build_order(context: Context, item: Type, key: Value | None = None, name: str = "lt") -> Expr:
    """Return `LAMBDA a, b : key(a) < key(b)` for items of a type. With the `name` "gt", it has `>`."""
    parameters = Name("a"), Name("b")

    def compare_keys() -> Value:
        values = [Value(parameter, item) for parameter in parameters]
        if key and key.type != NONE:
            values = [context.call(key, [value]) for value in values]
        return Value(compare(context, name, *values), BOOL)

    return tla.abstract(parameters, tla.FALSE if item == NEVER else context.enclose(compare_keys).expr)


def _narrow_operands(left: Value, right: Value, use: str) -> tuple[Value, Value]:
    """Where an operand may have several types, take the one that the other operand has."""
    left_kinds, right_kinds = ({widen(type_).kind for type_ in side.type.alternatives} for side in (left, right))
    kinds = [*(left_kinds & right_kinds - {"none"})] or ["int", "bool", "str", *COLLECTIONS]
    kinds += [narrower for wide, narrower in (("sequence", "tuple"), ("dict", "record")) if wide in kinds]
    return narrow_to(left, kinds, use), narrow_to(right, kinds, use)


def combine(context: Context, name: str, left: Value, right: Value) -> Value:
    """Translate a binary operator, given by the name of its method: "add" for `+`."""
    if special := call_special(context, name, left, right):
        return special
    if name == "mod" and isinstance(left.constant, str):
        parts = unpack(context, right, len(right.type.parts)) if right.type.kind == "tuple" else [right]
        return fill_template(re.sub("%[ds]", "{}", left.constant), parts)
    left, right = _narrow_operands(left, right, f"the operator __{name}__")
    kinds = {widen(left.type).kind, widen(right.type).kind}
    if kinds == {"bool"} and name in ("and", "or"):
        return Value((tla.conjoin if name == "and" else tla.disjoin)(left.expr, right.expr), BOOL)
    if kinds <= {"int", "bool"}:
        return Value(_calculate(name, to_number(left), to_number(right)), INT)
    if kinds == {"set"} and name == "xor":
        return combine(context, "sub", combine(context, "or", left, right), combine(context, "and", left, right))
    if kinds <= {"set", "sequence"} and name in SET_OPERATORS:  # a sequence here is a view, such as `d.keys()`
        first, second = to_set(context, left), to_set(context, right)
        item = join(first.type.item, second.type.item) if name == "or" else first.type.item
        cls = frozenset if left.type.cls is frozenset else set
        return Value(tla.infix(first.expr, SET_OPERATORS[name], second.expr), set_type(item, cls))
    if kinds in ({"sequence"}, {"str"}) and name == "add":
        expr = right.expr if left.expr == tla.EMPTY else tla.infix(left.expr, "\\o", right.expr)
        if len(items := tla.match(right.expr, "sequence")) == 1 and left.expr != tla.EMPTY:
            expr = tla.call("Append", left.expr, items[0])
        if left.type.kind == right.type.kind == "tuple":
            return Value(expr, replace(left.type, parts=left.type.parts + right.type.parts))
        return Value(expr, join(widen(left.type), widen(right.type)))
    if kinds in ({"sequence", "int"}, {"sequence", "bool"}) and name == "mul":
        return _repeat(right, left) if left.type.kind in ("int", "bool") else _repeat(left, right)
    if kinds == {"dict"} and name == "or":
        if left.type.cls is not Counter:
            return merge_dicts(context, left, right)
        if not context.containers.keeps_dict_order:
            return Value(tla.call("MaxCounts", left.expr, right.expr), join(left.type, right.type))
    raise Untranslatable(f"__{name}__ is not translated for {left.type.describe()} and {right.type.describe()}")


def _calculate(name: str, left: Expr, right: Expr) -> Expr:
    if name in ("add", "sub") and (offset := tla.get_number(right)) is not None:
        return tla.shift(left, offset if name == "add" else -offset)
    if name in ARITHMETIC:
        return tla.infix(left, ARITHMETIC[name], right)
    if name in ("lshift", "rshift"):
        return tla.infix(left, "*" if name == "lshift" else "\\div", tla.infix(tla.number(2), "^", right))
    if name in ("and", "or", "xor"):
        return tla.call(f"Bit{name.title()}", left, right)
    raise Untranslatable("`/` gives a float, and TLC has only whole numbers", "use `//`")


def _repeat(items: Value, times: Value) -> Value:
    if items.type.item.is_mutable:
        raise Untranslatable("`*` repeats one mutable object, which TLA+ cannot share", "use a comprehension")
    positions, literal = tla.interval(tla.number(1), to_number(times)), tla.match(items.expr, "sequence")
    if len(literal) == 1:
        return Value(tla.function(Name("k"), positions, literal[0]), widen(items.type))
    return Value(tla.call("Flatten", tla.function(Name("k"), positions, items.expr)), widen(items.type))


def merge_dicts(context: Context, old: Value, new: Value) -> Value:
    """Translate `{**old, **new}`."""
    if old.type.kind == new.type.kind == "record":
        for name in new.type.names:
            old = context.containers.put(old, name, get_field(new, name), exists=False)
        return old
    type_ = replace(join(widen(old.type), widen(new.type)), cls=old.type.cls, default=old.type.default)
    if context.containers.is_pairs(type_):
        return Value(tla.call("ToDict", tla.infix(old.expr, "\\o", new.expr)), type_)
    return Value(tla.infix(new.expr, "@@", old.expr), type_)


def get_item(context: Context, owner: Value, key: Value) -> Value:
    """Translate `owner[key]`, which adds a missing key to a defaultdict."""
    if owner.is_constant and key.is_constant and not owner.type.is_mutable:
        try:
            return from_python(get_constant(owner)[get_constant(key)])
        except LookupError:
            raise Unreachable from None
    if special := call_special(context, "getitem", owner, key):
        return special
    if owner.type.kind == "dict":
        key = adapt(key, owner.type.item)
    default = next((type_.default for type_ in owner.type.alternatives if type_.default), None)
    if default is None:
        return context.containers.get(unify_tuples(owner), key)
    owner = narrow_to(owner, ("dict",), "indexing")
    if owner.type.cls is Counter or not owner.place:
        return get_or_default(context, owner, key, default)
    return set_default(context, owner, key, default)


def get_or_default(context: Context, owner: Value, key: Value, default: Value) -> Value:
    """Translate `owner.get(key, default)`."""
    type_ = join(owner.type.dict_value, default.type)
    key = adapt(key, owner.type.item)
    expr = tla.call("Get", context.containers.to_function(owner), key.expr, default.expr)
    if owner.place and owner.type.dict_value.is_mutable:
        place = owner.place.extend(replace(key, fallback=default))  # reading it gives `default` for a missing key
        return Value(expr, type_, place=place, is_borrowed=owner.is_borrowed)
    return Value(expr, type_, is_borrowed=owner.type.dict_value.is_mutable)


def set_default(context: Context, owner: Value, key: Value, default: Value) -> Value:
    """Translate `owner.setdefault(key, default)`."""
    type_ = context.containers.put(owner, key, default, exists=False).type
    operator = "StoreDefault" if context.containers.is_pairs(type_) else "PutDefault"
    new = Value(tla.call(operator, owner.expr, key.expr, default.expr), type_)
    context.change(owner, new)
    return context.containers.get(context.read(owner.place) if owner.place else new, key)


def set_part(context: Context, owner: Value, key: str | Value, new: Value) -> None:
    """Translate `owner.key = new` or `owner[key] = new`. A local object that is stored there becomes an alias."""
    if isinstance(key, Value):
        if call_special(context, "setitem", owner, key, new):
            return
        if type(key.constant) is str and owner.expr == tla.EMPTY and owner.type.cls is dict:
            owner, key = replace(owner, type=Type("record", cls=dict)), key.constant  # a header, built field by field
        elif isinstance(key.constant, str) and any(type_.names for type_ in owner.type.alternatives):
            key = key.constant
    place = owner.place and owner.place.extend(key)
    if place and place == new.place and new.type.is_mutable:
        return
    if place:
        context.vacate(place)
    context.change(owner, context.containers.put(owner, key, new, exists=False))
    if place and new.place and new.type.is_mutable and not is_shared(new):
        _move(context, new.place, place)
    elif new.place and new.type.is_mutable and all(isinstance(step, str) for step in new.place.path):
        context.embedded += (new.place,)  # the object now has two places, so a later change of it is refused


def _move(context: Context, old: Place, new: Place) -> None:
    """Make a local variable an alias of the `new` place of its object, unless it has aliases itself."""
    has_aliases = any(isinstance(x, Place) and x.variable == old.variable for x in context.bindings.values())
    if old.variable.frame is context.frame and old.variable != new.variable and not has_aliases:
        context.bindings = context.bindings | {old.variable: new}


def rearrange(context: Context, owner: Value, new: Value) -> None:
    """Change a collection in a way that moves or removes items."""
    if owner.place:
        context.vacate(owner.place.extend(ANY_KEY))
    context.change(owner, new)


def slice_sequence(context: Context, owner: Value, low: Value | None, high: Value | None) -> Value:
    """Translate `owner[low:high]`."""
    owner = forget_names(owner)
    if owner.type.kind == "tuple" and all(bound is None or bound.is_constant for bound in (low, high)):
        parts = unpack(context, owner, len(owner.type.parts))
        return build_collection(tuple, parts[low.constant if low else None : high.constant if high else None])
    whole = to_sequence(context, owner)
    start = to_number(low) if low else tla.number(0)
    expr = tla.call("Slice", whole.expr, start, to_number(high) if high else tla.call("Len", whole.expr))
    cls = tuple if owner.type.cls is tuple else list
    return Value(expr if low or high else whole.expr, replace(whole.type, cls=cls))


def unpack(context: Context, value: Value, count: int) -> list[Value]:
    """Return the items of a collection that has `count` of them."""
    if value.components:
        return list(value.components)
    value = call_special(context, "iter", value) or value

    def fits(type_: Type) -> bool:
        return len(type_.parts) == count if type_.kind in ("tuple", "record") else bool(type_.parts)

    value = unify_tuples(narrow(value, fits, "unpacking"))
    if value.type.kind in ("set", "dict"):
        value = to_sequence(context, value)
    if not tla.match(value.expr, "select") and not tla.match(value.expr, "sequence"):
        value = replace(value, expr=context.define("parts", value.expr))
    return [context.containers.get(value, from_python(index)) for index in range(count)]


def to_text(value: Value) -> Value:
    """Translate `str(value)`."""
    if value.type == NONE or any(type_.kind not in ("int", "str", "none") for type_ in value.type.alternatives):
        raise Untranslatable(f"formatting is not translated for a value of type {value.type.describe()}")
    value = narrow_to(value, ("int", "str"), "formatting")
    if issubclass(value.type.cls, Enum):
        raise Untranslatable("a member of an enum is formatted")
    return Value(value.expr if value.type == STR else tla.call("ToString", value.expr), STR)


def fill_template(template: str, parts: Sequence[Value]) -> Value:
    """Translate `template.format(*parts)`."""
    first, *texts = map(from_python, template.split("{}"))
    if len(texts) != len(parts):
        raise Untranslatable(f"the format {template!r} is not translated", "use a plain f-string")
    expr = first.expr
    for part, text in zip(parts, texts, strict=True):
        expr = tla.infix(tla.infix(expr, "\\o", to_text(part).expr), "\\o", text.expr)
    return Value(expr, STR)
