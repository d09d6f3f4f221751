"""Gives a function's own bytecode, and tells from it whether the objects of a class stay as they were constructed.

The checker copies mutable states before each call of a model, which is slow. A hashable class that is not a frozen
dataclass may still be used like one, and `identity` then treats it as immutable.
"""

import dis
import sys
from types import CodeType, FunctionType, ModuleType
from typing import Any

from precede.checker.imports.namespaces import get_home_name, is_class
from precede.checker.imports.records import RECORDS, find_home
from precede.models.attribute_uses import reachable_code

CONSTRUCTORS = ("__init__", "__new__", "__post_init__")

original_code: dict[FunctionType, CodeType] = {}
"""The real code of each function whose `__code__` is replaced by an instrumented one at present
(`model_calls.code_analysis.single_calls`)."""


def get_code(function: FunctionType) -> CodeType:
    """Return a function's own code, also while precede has replaced it. Whoever reads a user's bytecode uses this."""
    return original_code.get(function, function.__code__)


def restore_code(function: FunctionType, inserted: CodeType, original: CodeType) -> None:
    """Undo a replacement of a function's code, unless something else, such as `%autoreload`, has replaced it again."""
    if function.__code__ is inserted:
        function.__code__ = original


def is_assigned_once(cls: type) -> bool:
    """Return whether only constructors assign attributes in the code that uses a class."""
    codes = reachable_code(_list_possible_users(cls))
    return not any(code.co_name not in CONSTRUCTORS and _assigns_attribute(code) for code in codes)


def _list_possible_users(cls: type) -> list[Any]:
    """Return the classes and functions of the modules that define `cls` or a base, or import it or its module."""
    classes = cls.__mro__[:-1]  # without `object`
    defining_modules = [find_home(base) for base in classes]
    class_and_module = {id(cls), id(find_home(cls) or cls)}
    users: list[Any] = [*classes]
    for module in [*sys.modules.values(), *RECORDS]:
        values = [*vars(module).values()] if type(module) is ModuleType else []
        if module in defining_modules or not class_and_module.isdisjoint(map(id, values)):
            defined = (value for value in values if is_class(value) or type(value) is FunctionType)
            users += [value for value in defined if value.__module__ == get_home_name(module)]
    return users


def _assigns_attribute(code: CodeType) -> bool:
    if not {"setattr", "delattr", "vars", "__dict__", "__setattr__"}.isdisjoint(code.co_names):
        return True
    return any(instruction.opname in ("STORE_ATTR", "DELETE_ATTR") for instruction in dis.get_instructions(code))
