"""Reads from a model's bytecode whether its calls give the same results in another process.

A large search hands the calls of a model to worker processes, but only if that cannot change a result. There are two
ways in which it could:

- A worker gets states and packets by value, so immutable values lose their identity: `phase is IDLE` may turn false if
  `IDLE` is a string (`find_identity_tests`). Such a model also needs `object_identity`.
- A worker that is spawned, and not forked, hashes strings differently, and imports its libraries afresh, without the
  settings that the user's code has made in them (`depends_on_interpreter`).

Both tests answer True when in doubt.
"""

import dis
import inspect
import operator
import sys
from collections.abc import Iterator, Mapping, Sequence
from enum import Enum
from types import BuiltinFunctionType, CodeType, FunctionType, ModuleType
from typing import Any, NamedTuple

from precede.models import Model
from precede.models.attribute_uses import nested_code
from precede.models.introspection import list_instructions
from ..code.bytecode import get_code
from ..code.reach import get_package, is_library_module, is_user_module
from ..identity import ATOMIC_TYPES, shape_of
from .code_analysis.reachable import PURE_MODULES, module_name
from .hidden_state import find_variables

SPAWNABLE_LIBRARIES = PURE_MODULES | {"builtins", "hashlib", "json", "numpy", "precede", "re", "string", "struct"}
"""The libraries that a model may use in a spawned worker: they have no settings that change their results."""

Variables = Mapping[int, tuple[str, Any]]

_IDENTITY_FUNCTIONS = (id, operator.is_, operator.is_not)
_UNKNOWN = ()
"""Stands for an operand that is no constant name. Like any tuple, it would lose its identity."""


class IdentityTest(NamedTuple):
    """A place where a model may apply `is` or `id` to an immutable value, such as a string or a named tuple."""

    constants: tuple[Any, ...] = ()
    """The constants that its line names."""
    has_constant_operand: bool = False
    """Whether it is known to compare with one of them."""


def find_identity_tests(model: Model, variables: Variables) -> Iterator[IdentityTest]:
    """Yield each `IdentityTest` of a model whose code can reach `variables` (`find_variables`)."""
    if any(value is function for _, value in variables.values() for function in _IDENTITY_FUNCTIONS):
        yield IdentityTest()
    for function, code, instructions in _user_code(model, variables):
        names = ("is_", "is_not", "id") if "builtins" in code.co_names else ("is_", "is_not")
        for index, instruction in enumerate(instructions):
            if instruction.opname == "IS_OP":
                if _is_harmless(code, instructions, index):
                    continue
                operand = _right_operand(model, function, instructions, index)
                if not _keeps_identity(operand):
                    line = [i for i in range(index) if _line_of(instructions[i]) == _line_of(instruction)]
                    named = (_right_operand(model, function, instructions, i + 1) for i in line)
                    yield IdentityTest((operand, *named), operand is not _UNKNOWN)
            elif instruction.opname == "IMPORT_NAME":  # a module that is not loaded yet cannot be read
                module = instruction.argval
                if module not in sys.modules and not is_library_module(module):
                    yield IdentityTest()
            elif instruction.argval in names or _load_global(function, instruction) is id:
                yield IdentityTest()


def tests_identity(function: object, model: Model) -> bool:
    """Return whether a function on the values of a model, such as a property, may have an `IdentityTest`."""
    return any(find_identity_tests(model, find_variables(model, function)))


def _line_of(instruction: dis.Instruction) -> int | None:
    return instruction.positions and instruction.positions.lineno


def _is_harmless(code: CodeType, instructions: Sequence[dis.Instruction], index: int) -> bool:
    """Return whether an `is` belongs to precede's code for coverage, or is the usual shortcut of an `__eq__`."""
    if "__old" in instructions[index - 1].argrepr:  # that code compares a variable with its `__old0__`
        return True
    operands = instructions[index - 2 : index]  # from Python 3.13 on, one instruction loads both
    is_of_variables = all("LOAD_FAST" in one.opname or one.opname == "RESUME" for one in operands)
    return code.co_name == "__eq__" and is_of_variables and instructions[index + 1].opname != "RETURN_VALUE"


def depends_on_interpreter(model: Model) -> bool:
    """Return whether a model uses `hash` other than to define one, or a library that may have settings."""
    for function, code, instructions in _user_code(model, find_variables(model)):
        for instruction in instructions:
            value = _load_global(function, instruction)
            if value is hash and code.co_name != "__hash__":
                return True
            is_definition = isinstance(value, type | ModuleType | FunctionType | BuiltinFunctionType)
            is_import = instruction.opname == "IMPORT_NAME"
            module = instruction.argval if is_import else module_name(value if is_definition else type(value))
            if not is_user_module(module, model) and get_package(module.lstrip("_")) not in SPAWNABLE_LIBRARIES:
                return True
    return False


def _user_code(model: Model, variables: Variables) -> Iterator[tuple[FunctionType, CodeType, list[dis.Instruction]]]:
    """Yield each piece of the user's code that a model can reach, with the function that has its globals."""
    for _, function in variables.values():
        if isinstance(function, FunctionType) and is_user_module(module_name(function), model):
            for code in nested_code(get_code(function)):
                yield function, code, [one for one in list_instructions(code) if one.opname != "EXTENDED_ARG"]


def _load_global(function: FunctionType, instruction: dis.Instruction) -> Any:
    """Return the global or built-in that an instruction loads; `_UNKNOWN` for another instruction."""
    if instruction.opname != "LOAD_GLOBAL":
        return _UNKNOWN
    builtins = function.__builtins__  # type: ignore[attr-defined]
    return function.__globals__.get(instruction.argval, builtins.get(instruction.argval, _UNKNOWN))


def _right_operand(model: Model, function: FunctionType, instructions: Sequence[dis.Instruction], index: int) -> Any:
    """Return the last operand of an instruction if it is a constant: `IDLE`, `Phase.IDLE` or `self.IDLE`."""
    previous = instructions[index - 1]
    if instructions[index].is_jump_target:
        return _UNKNOWN
    if previous.opname == "LOAD_ATTR":
        owner = _right_operand(model, function, instructions, index - 1)
        is_method = function.__qualname__.partition(".")[0] in (cls.__name__ for cls in type(model).__mro__)
        if is_method and instructions[index - 2].argval == "self":
            owner = model
        if isinstance(owner, type) and issubclass(owner, Enum) and previous.argval in owner.__members__:
            return owner[previous.argval]
        member = inspect.getattr_static(owner, previous.argval, _UNKNOWN)
        return _UNKNOWN if hasattr(type(member), "__get__") else member  # a property or a field may give anything
    return previous.argval if previous.opname == "LOAD_CONST" else _load_global(function, previous)


def _keeps_identity(value: Any) -> bool:
    """Return whether a constant of the model is still that object when it comes back from a worker."""
    if value is None or value is ... or value is NotImplemented or isinstance(value, bool | Enum | type | ModuleType):
        return True
    return type(value) not in (*ATOMIC_TYPES, tuple, frozenset) and shape_of(type(value)).is_mutable
