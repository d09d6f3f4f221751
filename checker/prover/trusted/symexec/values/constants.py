"""Converts a concrete Python value, such as a literal, a global or a field of the model, to a symbolic value.

    3            the SMT constant 3
    (1, "ack")   a SymTuple of a term and a string
    {1, 2}       a SymCollection with two branches, one for each item

Functions, classes and modules stand for themselves. Mutable constants outlive a step, so they are marked as objects
that no step may change. A value of another type, such as a float, raises Unsupported.
"""

from __future__ import annotations

import logging
from types import ModuleType
from typing import Any

from precede.models import Model
from ...smt import terms as smt
from ...smt.terms import Term
from .. import values as sym
from ..errors import Unsupported
from ..introspection.classes import field_names, is_plain_enum, is_record
from ..introspection.log_handlers import require_plain_logger
from ..rewrite_advice import unsupported_constant
from .heap import as_constant
from .representation import SymCollection, SymTuple, Value
from .strings import EnumWord


def to_symbolic(value: Any) -> Value:
    """Convert a constant of the model's module, or a field of the model, to a symbolic value."""
    return as_constant(_convert_constant(value))


def _convert_constant(value: Any) -> Value:
    kind = type(value)
    if kind in (int, bool):
        return smt.constant(value)
    if kind is str and any("\ud800" <= letter <= "\udfff" for letter in value):
        raise Unsupported("a string has a surrogate code point, which cannot be printed", "write the character itself")
    if value is None or kind is str or isinstance(value, Model | ModuleType | Term | sym.Opaque):
        return value
    if kind in (logging.Logger, logging.RootLogger):
        require_plain_logger(value)
        return sym.LOGGER
    if is_plain_enum(kind):
        return EnumWord(value)
    if kind in (tuple, list):
        return SymTuple(kind, tuple(map(_convert_constant, value)))
    if is_record(kind):
        if extra := getattr(value, "__dict__", {}).keys() - field_names(kind):
            raise Unsupported(f"a constant {kind.__name__} has the attribute {min(extra)}", "declare it as a field")
        if not all(hasattr(value, name) for name in field_names(kind)):
            raise Unsupported(f"a constant {kind.__name__} lacks an attribute", "set all of them in __init__")
        return SymTuple(kind, tuple(_convert_constant(getattr(value, name)) for name in field_names(kind)))
    if kind in (frozenset, set, dict):
        items = value.items() if kind is dict else value
        return SymCollection(kind, tuple(sym.Branch((), smt.TRUE, _convert_constant(item)) for item in items))
    if callable(value) and not isinstance(value, str):
        return value
    raise unsupported_constant(value)
