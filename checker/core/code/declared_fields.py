"""Reads the fields of dataclasses and of attrs classes in one form, and tells which methods the library has generated.

    @dataclass(order=True)
    class Entry:
        stamp: int                                   a DeclaredField that `==` and `<` compare
        note: str = field(default="", compare=False)  one with a default, which they ignore

The package attrs is never imported here: a model that has such a class has already loaded it.
"""

import dataclasses
import sys
from typing import Any, NamedTuple

from .provenance import is_attrs_method, is_dataclass_method, is_written_by_attrs

NO_DEFAULT = dataclasses.MISSING
"""Marks a field without a default, or without a factory."""
ATTRS_METADATA = {"__attrs_attrs__", "__attrs_props__", "__attrs_own_setattr__"}
"""The entries that attrs adds to a class, and that are no methods."""


class DeclaredField(NamedTuple):
    """A field of a dataclass or an attrs class."""

    name: str
    argument: str | None
    """The parameter of the constructor that sets it; None with `init=False`."""
    default: Any
    factory: Any
    """The function that makes its default, or NO_DEFAULT."""
    in_equality: bool
    """Whether the generated `==` compares it."""
    in_order: bool
    """Whether the generated `<` compares it."""


def is_attrs_class(cls: Any) -> bool:
    """Return whether attrs has processed the class or one of its bases."""
    return isinstance(cls, type) and hasattr(cls, "__attrs_attrs__")


def declares_fields(cls: Any) -> bool:
    """Return whether this is a dataclass or an attrs class."""
    return dataclasses.is_dataclass(cls) or is_attrs_class(cls)


def declared_fields(cls: Any) -> tuple[DeclaredField, ...]:
    """Return the fields of a dataclass or an attrs class; none for another class."""
    if is_attrs_class(cls):
        return tuple(map(_attrs_field, cls.__attrs_attrs__))
    if not dataclasses.is_dataclass(cls):
        return ()
    return tuple(
        DeclaredField(x.name, x.name if x.init else None, x.default, x.default_factory, x.compare, x.compare)
        for x in dataclasses.fields(cls)
    )


def _attrs_field(field: Any) -> DeclaredField:
    """Convert an `Attribute` of attrs, which has a factory as a special kind of default."""
    attr = sys.modules["attr"]
    factory = field.default.factory if isinstance(field.default, attr.Factory) else NO_DEFAULT
    default = field.default if factory is NO_DEFAULT and field.default is not attr.NOTHING else NO_DEFAULT
    return DeclaredField(field.name, field.alias if field.init else None, default, factory, field.eq, field.order)


def is_frozen(cls: Any) -> bool:
    """Return whether this is a frozen dataclass or attrs class."""
    if is_attrs_class(cls):
        return is_written_by_attrs(cls.__setattr__) and cls.__setattr__.__name__ == "_frozen_setattrs"
    return bool(getattr(getattr(cls, "__dataclass_params__", None), "frozen", False))


def has_generated_order(cls: Any) -> bool:
    """Return whether `<`, `<=`, `>` and `>=` all compare the fields that are `in_order`, as tuples."""
    is_generated = is_attrs_method if is_attrs_class(cls) else is_dataclass_method
    return all(is_generated(cls, name) for name in ("__lt__", "__le__", "__gt__", "__ge__"))


def has_generated_equality(cls: Any) -> bool:
    """Return whether `==` compares the fields that are `in_equality`: the library wrote it for these very fields."""
    owner = next(base for base in cls.__mro__ if "__eq__" in vars(base))
    if is_attrs_class(cls):
        return is_attrs_method(owner, "__eq__") and vars(owner).get("__attrs_attrs__") is cls.__attrs_attrs__
    is_generated = is_dataclass_method(owner, "__eq__")
    return is_generated and vars(owner).get("__dataclass_fields__") is getattr(cls, "__dataclass_fields__", ())
