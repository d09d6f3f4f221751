"""Finds the functions and the integer constants of a model, in its bytecode and the objects that it refers to."""

import dis
from collections.abc import Iterable
from types import CodeType, FunctionType

from precede.models.attribute_uses import nested_code
from .bytecode import get_code
from .reach import NamedCode, get_package, is_installed_file

MAX_EXPONENT = 16
"""The largest constant that is also taken for the exponent of a power of two."""
MAX_BITS = 2000
"""A longer number is no count that a run could reach, and Python may refuse to print it (from 641 digits on)."""


class ModelCode:
    """The functions and integers that are reachable by name from `roots`, which are models or functions."""

    def __init__(self, roots: Iterable[object]) -> None:
        roots = list(roots)
        self.named = found = NamedCode(roots)
        """All that they reach, also in libraries."""
        own_packages = {get_package(getattr(root, "__module__", None) or "builtins") for root in roots} | {"precede"}
        self.definitions = [function for function in found.functions if _is_user_source(function, own_packages)]
        """The functions in the user's source files."""
        codes = [code for function in self.definitions for code in nested_code(get_code(function))]
        self.functions = [code for code in codes if not code.co_name.startswith("<")]
        """Their code and that of their inner functions, without lambdas and comprehensions."""
        self.files = {code.co_filename for code in codes}
        numbers = (int(x) for x in found.values if isinstance(x, int) or (isinstance(x, float) and x.is_integer()))
        self.literals = {abs(number) for number in numbers if number.bit_length() <= MAX_BITS}
        """The absolute values of the integers."""
        self.constants = set(self.literals)
        """Those, and the powers of two that the code may compute from them."""
        if any(map(_has_power, found.list_code())):  # such as 1 << BITS
            self.constants |= {2**bits for bits in self.constants if bits <= MAX_EXPONENT}


def _is_user_source(function: FunctionType, own_packages: set[str]) -> bool:
    """Return whether a function is neither generated nor part of a library. The model itself may be installed."""
    file = function.__code__.co_filename
    if file == "<string>" or file.startswith("<attrs generated"):
        return False
    return not is_installed_file(file) or get_package(str(function.__globals__.get("__name__"))) in own_packages


def _has_power(code: CodeType) -> bool:
    operators = (each.argrepr for each in dis.get_instructions(code) if each.opname == "BINARY_OP")
    return any(operator.startswith(("**", "<<", ">>")) for operator in operators)
