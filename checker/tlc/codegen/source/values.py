"""Translated values: a TLA+ expression with its Python type, and the place at which a mutable object is stored.

`state.queue[0]` becomes a `Value` with the expression `state.queue[1]`, the type of the queue's items, and a `Place`:
the variable `state` with the path ("queue", 0). The functions build values from constants and from parts, and *narrow*
a value of several possible types to those that an operation accepts.
"""

import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field, is_dataclass, replace
from enum import Enum
from logging import Logger
from typing import Any, NamedTuple

from precede.checker.prover.trusted.symexec.errors import Unsupported
from precede.models import Model
from ...cross_check.python_values import get_fields, has_twin
from . import syntax as tla
from .datatypes import BOOL, INT, NEVER, NONE, STATIC, STR, Type, join, join_all, sequence_type, set_type, widen
from .syntax import Expr

NOT_CONSTANT: Any = object()
ASCII_WITHOUT_BACKQUOTE = re.compile(r"[ -_a-~\n\t]*")
MAX_INTEGER = 2**31 - 1
YIELDED = "yielded "
"""The variable with what a generator has yielded. No variable of Python has a space."""


class Variable(NamedTuple):
    """A variable of the translated code."""

    frame: object  # its owner: a `Frame`, `CALLER`, or for a temporary variable an object of its own
    name: str

    @classmethod
    def temporary(cls, name: str) -> Variable:
        """Return a variable that differs from all others."""
        return cls(object(), name)


class Untranslatable(Unsupported):
    """The code has a construct without a translation to TLA+."""

    def __init__(self, what: str, instead: str = "docs/guides/tlc.md lists what is translated") -> None:
        super().__init__(what, instead)


class Unreachable(Exception):
    """By the types known so far, Python cannot get past this point: it reads from an empty list, say.

    The path is left out of the module. So this is only for errors of Python, never for a limit of the translation.
    """


@contextmanager
def refuse_on_failure() -> Iterator[None]:
    """Turn a failure of the translator itself into a refusal, so that it is not taken for an error of the model."""
    try:
        yield
    except (ArithmeticError, AssertionError, AttributeError, LookupError, TypeError, ValueError) as error:
        raise Untranslatable(f"precede's translator fails on this code, with a {type(error).__name__}") from error


class Place(NamedTuple):
    """A variable, and the fields and keys that lead from it to an object. A list's key counts from 0."""

    variable: Variable
    path: tuple[str | Value, ...] = ()

    def extend(self, *keys: str | Value) -> Place:
        """Return the place of a part."""
        return Place(self.variable, (*self.path, *keys))


class Stream(NamedTuple):
    """What a loop goes through: `item(x)` for each x of the set `members`, in the order of the sequence `ordered`."""

    members: Expr
    ordered: Expr
    item: Callable[[Expr], Value]
    order: str = ""
    """ "set" or "dict" if the order stems from one, and so may differ between Python and TLA+."""


@dataclass(frozen=True)
class Value:
    """The result of a Python expression."""

    expr: Expr
    type: Type
    constant: Any = NOT_CONSTANT
    """The Python object, if it is the same in all runs. Tests of constants, such as readings, are decided at once."""
    place: Place | None = field(default=None, compare=False)
    is_borrowed: bool = False
    """Whether the object is also stored at an unknown place, which a change would not reach."""
    stream: Stream | None = field(default=None, compare=False)
    """A more direct way through the items than `expr`, for the result of `range`, `zip` and the like."""
    contains: tuple[Place, ...] = field(default=(), compare=False)
    """The places of the mutable objects from which this tuple or struct was just built."""
    components: tuple[Value, ...] = field(default=(), compare=False)
    """The parts of a tuple that `zip`, `enumerate` or `items` yields, with their places."""
    fallback: Value | None = None
    """For a key in the path of a place: what `dict.get` gives if the key is missing."""
    effects: tuple[Variable, ...] = field(default=(), compare=False)
    """For a generator: the variables that it changes. The translation has applied all changes at its call."""
    is_iterator: bool = field(default=False, compare=False)
    """Whether a generator expression or a built-in function such as `zip` has just made it."""

    @property
    def is_constant(self) -> bool:
        """Whether `constant` is known."""
        return self.constant is not NOT_CONSTANT


class Choice(NamedTuple):
    """One of two functions, depending on a test."""

    test: Expr
    then: Value
    otherwise: Value


def from_python(value: Any) -> Value:
    """Translate a constant. One without a TLA+ counterpart, such as a function, is of the type STATIC."""
    return replace(_translate_constant(value), constant=value)


def _translate_constant(value: Any) -> Value:
    if value is None:
        return Value(tla.NONE, NONE)
    if isinstance(value, bool):
        return Value(tla.TRUE if value else tla.FALSE, BOOL)
    if isinstance(value, int):
        if abs(value) > MAX_INTEGER:
            raise Untranslatable("a number does not fit into the 32 bits of TLC", "use a smaller one")
        return Value(tla.number(int(value)), replace(INT, cls=type(value)))
    if isinstance(value, Enum):
        return Value(tla.string(value.value if isinstance(value, str) else value.name), replace(STR, cls=type(value)))
    if isinstance(value, str):
        if not ASCII_WITHOUT_BACKQUOTE.fullmatch(value):
            raise Untranslatable(f"TLC cannot read the string {value!r}", "use ASCII, without backquotes")
        return Value(tla.string(value), STR)
    if isinstance(value, Logger):
        return Value(tla.string("logger"), replace(STR, cls=Logger))
    if isinstance(value, float | bytes):  # TLC has neither, so they can be stored but not computed with
        return Value(from_python(repr(value)).expr, Type("opaque", cls=type(value)))
    if type(value) in (tuple, list, set, frozenset):
        items = [*map(from_python, sorted(value, key=repr) if isinstance(value, set | frozenset) else value)]
        if all(item.type != STATIC for item in items):
            return build_collection(type(value), items)
    elif (isinstance(value, tuple) or is_dataclass(value)) and not isinstance(value, type | Model):
        return build_record(type(value), {name: from_python(part) for name, part in get_fields(value).items()})
    return Value(tla.NONE, STATIC)


def require_data(value: Value) -> Value:
    """Return the value. Raises Untranslatable if it has no TLA+ counterpart."""
    if value.type == STATIC:
        name = getattr(value.constant, "__name__", f"a {type(value.constant).__name__}")
        raise Untranslatable(f"{name} is used as data, and TLA+ has no such value")
    return value


def get_constant(value: Value) -> Any:
    """Return the Python object of a constant. Raises Untranslatable if it depends on a test."""
    if isinstance(value.constant, Choice):
        raise Untranslatable("a class, function or table that varies is used for more than a call", "use `if`")
    return value.constant


def require_no_effects(items: Value) -> None:
    """Refuse a generator that changes an object, for a use that may not run it to its end."""
    if items.effects:
        raise Untranslatable("a generator changes an object, and may not run to its end", "return a list")


def _list_places(parts: Sequence[Value]) -> tuple[Place, ...]:
    own = (part.place for part in parts if part.place and part.type.is_mutable)
    return (*own, *(place for part in parts for place in part.contains))


def build_collection(cls: type, items: Sequence[Value]) -> Value:
    """Return the tuple, list or set of these items."""
    exprs, types = [require_data(item).expr for item in items], tuple(item.type for item in items)
    if cls in (set, frozenset):
        return Value(tla.set_of(exprs), set_type(join_all(types), cls))
    type_ = Type("tuple", types, tuple) if cls is tuple and items else sequence_type(join_all(types), cls)
    return Value(tla.sequence(exprs), type_, contains=_list_places(items))


def build_row(*parts: Value) -> Value:
    """Return a tuple whose parts keep their places when it is unpacked at once."""
    return replace(build_collection(tuple, parts), components=parts)


def build_record(cls: type, fields: Mapping[str, Value]) -> Value:
    """Return an object with these fields. With none, or the same as another class, it gets a field `class` too."""
    exprs = {name: require_data(part).expr for name, part in fields.items()}
    if not fields or has_twin(cls):
        exprs = {"class": tla.string(cls.__name__), **exprs}
    type_ = Type("record", tuple(part.type for part in fields.values()), cls, tuple(fields))
    return Value(tla.record(exprs), type_, contains=_list_places([*fields.values()]))


def narrow(value: Value, accepts: Callable[[Type], bool], use: str) -> Value:
    """Keep the alternatives of the value's type that allow some `use`; for the others, Python raises an error."""
    type_ = join_all(filter(accepts, require_data(value).type.alternatives))
    if type_ != NEVER:
        return replace(value, type=type_)
    if value.type in (NEVER, NONE):
        raise Unreachable
    raise Untranslatable(f"{use} is not translated for a value of type {value.type.describe()}")


def narrow_to(value: Value, kinds: Sequence[str], use: str) -> Value:
    """Narrow to exactly one alternative, which is of one of these kinds."""
    value = narrow(value, lambda type_: type_.kind in kinds, use)
    if value.type.kind == "union":
        value = replace(value, type=join_all(map(widen, value.type.parts)))
    if value.type.kind == "union":
        raise Untranslatable(f"{use} gets a value whose type varies: {value.type.describe()}", "keep to one type")
    return value


def to_number(value: Value) -> Expr:
    """Return the expression for an integer, or for a Boolean that is used as one."""
    value = narrow_to(value, ("int", "bool"), "arithmetic")
    return tla.choose(value.expr, tla.number(1), tla.number(0)) if value.type == BOOL else value.expr


def choose_value(test: Expr, then: Value, otherwise: Value) -> Value:
    """Return `then if test else otherwise`."""
    if then == otherwise and then.place == otherwise.place:
        return then
    if then.type == otherwise.type == STATIC:
        return Value(tla.NONE, STATIC, Choice(test, then, otherwise))
    type_ = join(require_data(then).type, require_data(otherwise).type)
    expr = (tla.choose_boolean if type_ == BOOL else tla.choose)(test, then.expr, otherwise.expr)
    if then.place and then.place == otherwise.place:
        return Value(expr, type_, place=then.place, is_borrowed=then.is_borrowed or otherwise.is_borrowed)
    return Value(expr, type_, is_borrowed=is_shared(then) or is_shared(otherwise))


def is_shared(value: Value) -> bool:
    """Return whether the value is a mutable part of another object."""
    return value.type.is_mutable and (value.is_borrowed or bool(value.place and value.place.path))
