"""The inferred types of Python values. They decide which TLA+ operation an operator such as `-` or `in` stands for."""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace
from functools import reduce
from typing import Any

from precede.models import Message
from precede.models.introspection import FROZEN_DICT, MAPPINGS

MAX_ROUNDS = 12
"""Types that still grow after so many rounds of inference are taken to be recursive."""
UNBOUNDED_NESTING = "values are nested ever more deeply"


@dataclass(frozen=True)
class Type:
    """A set of Python values.

    | kind                 | parts                       | in TLA+                                |
    | int, bool, str, none |                             | the same; None is a model value        |
    | tuple                | each component              | a tuple                                |
    | sequence, set        | the item                    | the same                               |
    | dict                 | the key and the value       | a function, or a sequence of pairs     |
    | record               | each field of `names`       | a TLA+ record                          |
    | union                | each alternative            |                                        |
    | opaque               |                             | the text of a float or bytes constant  |
    | static               |                             | nothing: a class, function or module   |
    | never                |                             | nothing: the item of an empty list     |
    """

    kind: str
    parts: tuple[Type, ...] = ()
    cls: Any = None
    names: tuple[str, ...] = ()
    default: Any = None
    """The `Value` of a missing key, in a defaultdict or a Counter."""
    order: str = ""
    """ "set" or "dict" if the order of the items stems from one, and so may differ between Python and TLA+."""

    @property
    def alternatives(self) -> tuple[Type, ...]:
        """The members of a union, or the type itself."""
        return self.parts if self.kind in ("union", "never") else (self,)

    @property
    def item(self) -> Type:
        """The type of what iteration yields."""
        return self.parts[0] if self.kind == "dict" else join_all(self.parts)

    @property
    def dict_value(self) -> Type:
        """The type of a dict's values."""
        return self.parts[1]

    @property
    def without_none(self) -> Type:
        """The other alternatives than None."""
        return join_all(kind for kind in self.alternatives if kind != NONE)

    def walk(self) -> Iterator[Type]:
        """Yield this type and all inside it."""
        yield self
        for part in self.parts:
            yield from part.walk()

    @property
    def is_mutable(self) -> bool:
        """Whether the value, or anything inside it, can be changed in place."""
        return any(
            part.kind in ("sequence", "set", "dict", "record") and not _is_frozen(part.cls) for part in self.walk()
        )

    @property
    def has_message(self) -> bool:
        """Whether a Message may be inside."""
        return any(part.cls is Message for part in self.walk())

    def describe(self) -> str:
        """Name the type for an error message."""
        return " or ".join(dict.fromkeys(getattr(part.cls, "__name__", part.kind) for part in self.alternatives))


NEVER, STATIC = Type("never"), Type("static")
INT, BOOL, STR, NONE = Type("int", cls=int), Type("bool", cls=bool), Type("str", cls=str), Type("none", cls=type(None))
MESSAGE = Type("record", (INT, INT, Type("set", (INT,), frozenset)), Message, Message._fields)
IMMUTABLE = tuple(filter(None, (tuple, frozenset, FROZEN_DICT)))
"""The collections for which an operator such as `|=` makes a new object."""


def _is_frozen(cls: type) -> bool:
    return issubclass(cls, IMMUTABLE) or getattr(getattr(cls, "__dataclass_params__", None), "frozen", False)


def sequence_type(item: Type, cls: type = list, order: str = "") -> Type:
    """Return the type of a list, a deque, or a tuple of any length."""
    return Type("sequence", (item,), cls, order=order)


def set_type(item: Type, cls: type = set) -> Type:
    """Return the type of a set or a frozenset."""
    return Type("set", (item,), cls)


def join_all(types: Iterable[Type]) -> Type:
    """Return the least type that includes all."""
    return reduce(join, types, NEVER)


def join(first: Type, second: Type) -> Type:
    """Return the least type that includes both."""
    if first == second:
        return first
    members = list(first.alternatives)
    for new in second.alternatives:
        for position, member in enumerate(members):
            if merged := _merge(member, new):
                members[position] = merged
                break
        else:
            members.append(new)
    members.sort(key=lambda member: (member.kind, member.describe(), sorted(member.names), len(member.parts)))
    return members[0] if len(members) == 1 else Type("union", tuple(members))


def widen(kind: Type) -> Type:
    """Forget the length of a tuple, or the keys of a dict that is used as a struct."""
    if kind.kind == "tuple":
        return sequence_type(kind.item, tuple)
    return Type("dict", (STR, kind.item), kind.cls) if kind.kind == "record" and kind.cls in MAPPINGS else kind


def _merge(first: Type, second: Type) -> Type | None:
    """Return one type for both, or None if they are separate alternatives."""
    if first.kind != second.kind or (first.kind == "tuple" and len(first.parts) != len(second.parts)):
        if first.kind == second.kind and first.parts[:1] == second.parts[:1] == (STR,):
            return None  # tagged tuples, such as ("ack",) and ("data", 1)
        first, second = widen(first), widen(second)
    if first.kind != second.kind:
        return None
    others = second.parts
    if first.kind == "record":
        if first.cls is not second.cls or set(first.names) != set(second.names):
            return None
        others = tuple(second.parts[second.names.index(name)] for name in first.names)
    # The result keeps the class that can be changed in place, and any default.
    base = second if first.cls in IMMUTABLE or (second.default and not first.default) else first
    return replace(base, parts=tuple(map(join, first.parts, others)), order=max(first.order, second.order))
