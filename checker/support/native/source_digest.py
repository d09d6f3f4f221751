"""A digest of the sources of a kernel (a compiled Python function), which shows whether its cached code is current.

The digest covers the text of the function and of all kernels that it calls, the constants that they use, the fields of
their tuple arguments, the compiler, and the kind of system. It leaves out docstrings, comments and blank lines.
"""

from __future__ import annotations

import hashlib
import marshal
import re
from collections.abc import Iterator
from functools import cache
from pathlib import Path
from types import BuiltinFunctionType, CodeType, FunctionType, ModuleType
from typing import Any

import numpy as np

from .llvm_backend import describe_target
from .runtime import DATA_OFFSET, ArgumentTypes, Kernel, KernelDispatch

_COMPILER_FILES = ("compiler.py", "translator.py", "ir_builder.py", "llvm_backend.py")

_TOP_LEVEL = ("@", "def ", "class ", "async ")
"""Prefixes of a line that starts a top-level function or class."""

_STRING = r"""'(?:''(?>[^'\\]+|\\.|'(?!''))*+''|(?>[^'\\]+|\\.)*+)'"""
_COMMENT_OR_STRING = re.compile("(#[^\n]*|{}|{})".format(_STRING, _STRING.replace("'", '"')), re.DOTALL)
"""A comment, or a string literal in single or triple quotes."""


def build_symbol_name(kernel: Kernel, types: ArgumentTypes) -> str:
    """Return the name of a kernel's native code for these argument types. It ends with the source digest."""
    total = hashlib.sha256(_compiler_source())
    total.update(repr([describe_type(kind) for kind in types]).encode())
    classes = [kind for kind in types if isinstance(kind, type)]
    for each in sorted(_reachable_kernels(kernel, classes), key=lambda called: called.name):
        total.update(_digest_input(each))
    return f"{kernel.name}-{total.hexdigest()[:16]}"


def describe_type(kind: Any) -> Any:
    """Describe a class by its module, its name and any tuple fields. Return other values unchanged."""
    if not isinstance(kind, type):
        return kind
    return f"{kind.__module__}:{kind.__qualname__}:{','.join(getattr(kind, '_fields', ()))}"


@cache
def _compiler_source() -> bytes:
    files = (tuple(Path(__file__).with_name(name).read_text("utf-8").splitlines()) for name in _COMPILER_FILES)
    lines = (line for file in files for line in strip_documentation(file) if line)
    return hashlib.sha256("\n".join([describe_target(), str(DATA_OFFSET), *lines]).encode()).digest()


@cache
def strip_documentation(lines: tuple[str, ...]) -> list[str]:
    """Return the lines of a Python file without comments, docstrings and trailing spaces. Line numbers are kept.

    A docstring is any string that is a statement on lines of its own. This uses neither `ast` nor `tokenize`: their
    results differ between Python versions, and they would slow down every start.
    """
    parts = _COMMENT_OR_STRING.split("\n".join(["", *lines, ""]))  # comments and strings are at the odd indices
    depth = 0
    for i in range(1, len(parts), 2):
        before, token, after = parts[i - 1 : i + 2]
        depth += sum(map(before.count, "([{")) - sum(map(before.count, ")]}"))
        start = before.rstrip("rR").rstrip(" \t")
        starts_statement = depth == 0 and start.endswith("\n") and not start.endswith("\\\n")
        if token[0] == "#":
            parts[i] = ""
        elif starts_statement and (after.lstrip(" \t") or parts[i + 2])[0] in "\n#":
            parts[i - 1 : i + 1] = start, "\n" * token.count("\n")
        else:  # join the lines of the string, so that none of them looks blank or like a definition
            parts[i] = token.replace("\n", "\0") + "\n" * token.count("\n")
    return list(map(str.rstrip, "".join(parts).split("\n")[1:-1]))


def _reachable_kernels(kernel: Kernel, classes: list[type]) -> set[Kernel]:
    """Return a kernel and all kernels that it calls, directly or not, for arguments of these classes."""
    found, left = {kernel}, [kernel]
    while left:
        named = [value for _, value in referenced_values(left.pop())]
        new = {value for value in named if isinstance(value, Kernel)}
        new |= {
            chosen
            for value in named
            if isinstance(value, KernelDispatch)
            for c in classes
            if isinstance(chosen := value.functions.get(c), Kernel)
        }
        new -= found
        found |= new
        left += new
    return found


@cache
def referenced_values(kernel: Kernel) -> list[tuple[str, Any]]:
    """Return the globals and closure variables that a kernel mentions, as (name, value) pairs.

    The digest and the compiler both use this one snapshot, so they agree even if a global changes later.
    """
    function = kernel.function
    names = {name for code in _walk_code_objects(function.__code__) for name in code.co_names}
    outer = zip(function.__code__.co_freevars, (cell.cell_contents for cell in function.__closure__ or ()), strict=True)
    return [*((name, function.__globals__[name]) for name in sorted(names & set(function.__globals__))), *outer]


def _walk_code_objects(code: CodeType) -> Iterator[CodeType]:
    yield code
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from _walk_code_objects(constant)


@cache
def _digest_input(kernel: Kernel) -> bytes:
    """Return a kernel's source, up to the next top-level definition, and the values of its globals."""
    code = kernel.function.__code__
    lines = strip_documentation(tuple(kernel.source))[code.co_firstlineno - 1 :]
    first = next((i for i, line in enumerate(lines) if line.lstrip().startswith("def ")), None)
    if first is None:  # no source file: defined interactively or generated
        text = marshal.dumps(code)
    else:
        end = next((i for i in range(first + 1, len(lines)) if lines[i].startswith(_TOP_LEVEL)), len(lines))
        text = "\n".join(filter(None, lines[:end])).encode()
    named = [f"{name} = {_describe_value(value)}" for name, value in referenced_values(kernel)]
    return "\n".join([kernel.name, f"{kernel.inlined} {kernel.has_negative_indices}", *named, ""]).encode() + text


def _describe_value(value: Any) -> str:
    """Describe a value that a kernel refers to by a string that is the same in every process."""
    if isinstance(value, Kernel | KernelDispatch):
        return value.name
    if isinstance(value, ModuleType | FunctionType | BuiltinFunctionType):
        return value.__name__
    if isinstance(value, type):
        return str(describe_type(value))
    if value is None or isinstance(value, int | float | str | tuple | np.generic):
        return f"{type(value).__name__} {value!r}"
    return type(value).__qualname__  # a global that merely shares its name with an attribute
