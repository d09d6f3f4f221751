"""The prover's symbolic versions of `isinstance`, `type`, `getattr`, and the getters of the module `operator`.

The contents of a symbolic value are unknown, but its class is known, so a test of the class is usually a constant:

    isinstance(packet, Packet)    True
    isinstance(entry, tuple)      the formula "entry is not None", if the entry is a tuple or None
"""

import operator
from abc import ABCMeta
from collections import OrderedDict
from enum import EnumType
from functools import partial
from typing import Any

import numpy as np

from ...smt import terms as smt
from ...smt.terms import Term
from .. import values as sym
from ..errors import Unsupported
from ..evaluator import Evaluator
from ..introspection.classes import is_struct
from ..values import SETS, EnumWord, SymCollection, SymTuple, Value
from ..values.constants import to_symbolic


def is_instance(evaluator: Evaluator, value: Value, classes: Value, /) -> Term:
    """Evaluate `isinstance(value, classes)`."""
    kinds = classes.items if isinstance(classes, SymTuple) and classes.kind is tuple else (classes,)
    # Another metaclass may define its own test. An OrderedDict is represented as a dict, and cannot be told from one.
    # For an abstract class of the user, `issubclass` agrees with `isinstance`.
    are_plain = all(type(kind) in (type, EnumType) or (type(kind) is ABCMeta and is_struct(kind)) for kind in kinds)
    if are_plain and OrderedDict not in kinds:
        if isinstance(value, sym.Maybe):
            if_there, if_none = is_instance(evaluator, value.value, classes), is_instance(evaluator, None, classes)
            return smt.ite(value.test, if_there, if_none)
        if (real_class := _find_class(value)) is not None:
            matches = issubclass(real_class, kinds)
            may_be_numpy = isinstance(value, Term) and evaluator.translation.uses_arrays
            if may_be_numpy and (matches or any(issubclass(kind, np.generic) for kind in kinds)):
                raise Unsupported("the type of a number is tested, which may be NumPy's")
            return smt.constant(matches)
    raise Unsupported(f"the type of {sym.describe(value)} is tested")


def _find_class(value: Value) -> Any:
    """Return the class that a symbolic value has in Python; None if that is not known."""
    if value is None or type(value) is str:
        return type(value)
    match value:
        case EnumWord():
            return type(value.member)
        case Term():
            return bool if value.sort == smt.BOOL else int
        case SymCollection(default=sym.Default() as default):  # a Counter or a defaultdict
            return default.kind
        case SymTuple() if issubclass(value.kind, sym.KeyedStruct):  # a dict with fixed keys, or a SimpleNamespace
            return vars(value.kind)["real"]
    is_builtin = sym.is_a(value, range, dict, np.ndarray, *sym.SEQUENCES, *SETS)
    return value.kind if is_builtin or (isinstance(value, SymTuple) and is_struct(value.kind)) else None


def type_of(value: Value, /) -> Value:
    """Evaluate `type(value)` for a struct."""
    if not isinstance(value, SymTuple) or issubclass(value.kind, sym.KeyedStruct) or not is_struct(value.kind):
        raise Unsupported(f"type is applied to {sym.describe(value)}")
    return value.kind


def get_attribute(evaluator: Evaluator, owner: Value, name: Value, /) -> Value:
    """Evaluate `getattr(owner, name)` for a constant name."""
    if type(name) is not str:
        raise Unsupported("the name of an attribute is computed")
    return evaluator.attribute(evaluator.unwrap(owner), name)


def make_getter(kind: Any, first: Value, /, *more: Value) -> Value:
    """Create a real `itemgetter` or `attrgetter` (the `kind`), whose keys must be constants."""
    keys = [x.data if isinstance(x, Term) and x.op == "const" else x for x in (first, *more)]
    if not all(type(key) in ((str,) if kind is operator.attrgetter else (int, str)) for key in keys):
        raise Unsupported(f"{kind.__name__} gets a computed value")
    return kind(*keys)


def call_getter(evaluator: Evaluator, getter: Any, owner: Value) -> Value:
    """Apply an `itemgetter` or an `attrgetter`."""
    get = evaluator.item if isinstance(getter, operator.itemgetter) else partial(get_attribute, evaluator)
    _, keys = getter.__reduce__()  # a getter shows its keys in no other way
    values = [get(owner, to_symbolic(key)) for key in keys]
    return values[0] if len(values) == 1 else sym.tuple_of(*values)
