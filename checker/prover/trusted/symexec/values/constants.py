"""Converts a concrete Python value, such as a literal, a global or a field of the model, to a symbolic value.

    3            the SMT constant 3
    (1, "ack")   a SymTuple of a term and a string
    Entry(1, 2)  likewise for a struct
    {1, 2}       a SymCollection of two branches with one item each
    Mode.IDLE    an EnumWord, a string that stands for this member of an Enum

None, strings, functions, classes and modules stand for themselves. A mutable constant outlives a step of the algorithm,
and the formulas describe only a process's state. So `as_constant` marks it as an object whose change is refused. A
value of another type, such as a float, raises Unsupported.
"""

import logging
from types import ModuleType
from typing import Any

from precede.models import Model
from precede.models.introspection import FROZEN_DICT
from ...smt import terms as smt
from ...smt.terms import Term
from .. import values as sym
from ..context import active_translation
from ..errors import Unsupported
from ..introspection.classes import field_names, is_plain_enum, is_struct
from ..introspection.log_handlers import require_plain_logger
from ..rewrite_advice import unsupported_constant
from .representation import SymCollection, SymTuple, Value
from .sites import as_constant
from .strings import EnumWord


def to_symbolic(value: Any) -> Value:
    """Convert a constant of the model's module, or a field of the model, to a symbolic value."""
    return as_constant(_convert_constant(value))


def _convert_constant(value: Any) -> Value:
    kind = type(value)
    if kind in (int, bool):
        return smt.constant(value)
    if kind is str and any("\ud800" <= letter <= "\udfff" for letter in value):
        raise Unsupported("a string has a surrogate code point, which cannot be printed")
    # Terms and opaque values are symbolic already. They occur as constants in rewritten syntax trees.
    if value is None or kind is str or isinstance(value, Model | ModuleType | Term | sym.Opaque):
        return value
    if kind in (logging.Logger, logging.RootLogger):  # all loggers that run no code of the model are one value
        require_plain_logger(value)
        if value is not logging.root and logging.root.manager.loggerDict.get(value.name) is not value:
            active_translation().has_unregistered_logger = True
        return sym.LOGGER
    if is_plain_enum(kind):
        return EnumWord(value)
    if kind in (tuple, list):
        return SymTuple(kind, tuple(map(_convert_constant, value)))
    if is_struct(kind):
        if extra := getattr(value, "__dict__", {}).keys() - field_names(kind):
            raise Unsupported(f"a constant {kind.__name__} has the attribute {min(extra)}")
        if not all(hasattr(value, name) for name in field_names(kind)):
            raise Unsupported(f"a constant {kind.__name__} lacks an attribute")
        return SymTuple(kind, tuple(_convert_constant(getattr(value, name)) for name in field_names(kind)))
    if kind in (frozenset, set, dict):
        items = value.items() if kind is dict else value
        return SymCollection(kind, tuple(sym.Branch.single(_convert_constant(item)) for item in items))
    if kind is FROZEN_DICT:
        return sym.with_default(_convert_constant(dict(value)), sym.FROZEN)
    if callable(value) and not isinstance(value, str):
        return value
    raise unsupported_constant(value)
