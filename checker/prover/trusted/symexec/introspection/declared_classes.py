"""Checks that a dataclass, an attrs class or a named tuple behaves as the prover imitates it.

The prover does not execute the constructor and the comparisons that a library has generated. It takes them to work
field by field. Options such as a validator, and changes of the class after its definition, can make that wrong. Each
check raises Unsupported for such a class.
"""

import ast
import dataclasses
import inspect
from typing import Any

from precede.checker.core.code.classes import is_descriptor, is_tuple_field, list_declared_fields, user_method
from precede.checker.core.code.declared_fields import has_generated_order, is_attrs_class, is_frozen
from precede.checker.core.code.provenance import is_attrs_method
from precede.models.introspection import read_signature
from ..errors import Unsupported

COMPARISONS: dict[Any, str] = {
    ast.Lt: "__lt__",
    ast.LtE: "__le__",
    ast.Gt: "__gt__",
    ast.GtE: "__ge__",
    ast.Eq: "__eq__",
}
"""The special method of each comparison, by its class in `ast`."""


def check_dataclass(kind: Any) -> None:
    """Raise Unsupported unless the generated constructor and comparisons work field by field, as by default."""
    if not _has_plain_options(kind) or not _has_plain_dataclass_constructor(kind):
        raise Unsupported(f"{kind.__name__} is no plain dataclass")
    # The generated constructor calls `__post_init__` only if the class had it when it was decorated.
    if hasattr(kind, "__post_init__") != ("__post_init__" in kind.__init__.__code__.co_names):
        raise Unsupported(f"{kind.__name__} got __post_init__ after its definition")


def _has_plain_options(kind: Any) -> bool:
    """Return whether the class itself is decorated, with options of `dataclass` that the prover imitates."""
    options = vars(kind).get("__dataclass_params__")
    if not options or not options.init or issubclass(kind, tuple) or is_attrs_class(kind):
        return False
    # A frozen one must compare by its fields, and take all of them as arguments.
    if options.frozen and not (options.eq and all(field.init for field in dataclasses.fields(kind))):
        return False
    return not (options.order and _has_own_comparison(kind))


def _has_plain_dataclass_constructor(kind: Any) -> bool:
    """Return whether the constructor is generated, and takes exactly the fields without `init=False`."""
    arguments = {field.name for field in dataclasses.fields(kind) if field.init}
    return not user_method(kind, "__init__") and arguments == read_signature(kind).parameters.keys()


def _has_own_comparison(kind: type) -> bool:
    return any(user_method(kind, name) for name in COMPARISONS.values())


def check_attrs_class(kind: Any) -> None:
    """Raise Unsupported unless the constructor and assignments store their values as they are."""
    for field in kind.__attrs_attrs__:
        hooks = [x for x in ("validator", "converter", "on_setattr", "eq_key", "order_key") if getattr(field, x)]
        if hooks or getattr(field.default, "takes_self", False):
            what = f"the field {field.name} of {kind.__name__} has {' and '.join(hooks) or 'a default that reads self'}"
            raise Unsupported(what)
    # Also refused: code on assignment, a frozen class that `==` compares by identity, and comparison methods of the
    # user beside generated ones.
    has_setter = kind.__setattr__ is not object.__setattr__ and not is_frozen(kind)
    is_identity = is_frozen(kind) and kind.__eq__ is object.__eq__
    has_two_orders = has_generated_order(kind) and _has_own_comparison(kind)
    if has_setter or is_identity or has_two_orders or not _has_plain_attrs_constructor(kind):
        raise Unsupported(f"{kind.__name__} is no plain attrs class")


def _has_plain_attrs_constructor(kind: Any) -> bool:
    """Return whether attrs wrote `__init__` for the class as it is now, and each field can be read afterwards."""
    if not is_attrs_method(kind, "__init__"):
        return False
    code = kind.__init__.__code__
    # A frozen class without slots writes to `__dict__`. attrs overlooks that a slot of a plain base hides such a field.
    plain_bases = [vars(base) for base in kind.__mro__ if "__attrs_attrs__" not in vars(base)]
    has_slot = any(is_descriptor(base.get(name)) for base in plain_bases for name in list_declared_fields(kind))
    is_hidden = has_slot and "__dict__" in code.co_names
    # The constructor calls `__attrs_post_init__` only if the class had it when it was decorated.
    return not is_hidden and hasattr(kind, "__attrs_post_init__") == ("__attrs_post_init__" in code.co_names)


def check_named_tuple(kind: Any) -> None:
    """Raise Unsupported unless the constructor takes exactly the fields, and each field reads its own position."""
    if tuple(read_signature(kind).parameters) != kind._fields:
        raise Unsupported(f"{kind.__name__} is no plain named tuple")
    for index, name in enumerate(kind._fields):
        if not is_tuple_field(inspect.getattr_static(kind, name, None), index):
            raise Unsupported(f"{kind.__name__} hides its field {name}")
