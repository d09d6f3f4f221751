"""Finds the syntax tree of a function, and verifies that it compiles to the code that is loaded.

The prover reads the source file, while Python runs the loaded code. After an edit of the file, a proof would be about
another program. So the source is compiled again, and must give an equal code object. The tree is returned after
`desugar` has rewritten the statements that the prover's symbolic evaluator does not know, such as `match`.
"""

from __future__ import annotations
import __future__

import ast
import builtins
import linecache
import warnings
from collections.abc import Iterator
from contextlib import suppress
from functools import lru_cache
from types import CodeType, FunctionType, ModuleType

from precede.checker.core.bytecode import original_code
from precede.checker.core.loading.labels import instrument
from ..errors import Unsupported
from ..rewriting.desugaring import desugar
from .names import Definition


def find_definition(function: FunctionType) -> Definition:
    """Return the syntax tree of a function. Raises Unsupported if its source is missing or has changed."""
    # precede may have replaced the code of a function to observe its runs. The source corresponds to the original.
    code = original_code.get(function, function.__code__)
    if function.__builtins__ is not vars(builtins):  # type: ignore[attr-defined]
        raise Unsupported(f"{code.co_name} has built-ins of its own", "define it with `def` in a file")
    linecache.checkcache(code.co_filename)
    source = "".join(linecache.getlines(code.co_filename))
    # pytest rewrites the assertions of a test file, and leaves its rewriter in the globals under this name.
    if source and not _compiles_to(source, code, function.__globals__.get("@pytest_ar")):
        error = Unsupported(f"the source of {code.co_name} differs from the loaded code", "load the file again")
        raise error.at((code.co_filename, code.co_firstlineno))
    # A code object records its name and its first line, which is that of its first decorator.
    named = (node for node in _definitions(source) if getattr(node, "name", "<lambda>") == code.co_name)
    found = [x for x in named if min(n.lineno for n in (x, *getattr(x, "decorator_list", ()))) == code.co_firstlineno]
    if len(found) != 1:
        raise Unsupported(f"the source of {code.co_name} is not found", "define it with `def` in a file")
    return found[0]


@lru_cache(maxsize=64)
def _definitions(source: str) -> list[Definition]:
    """Return all functions and lambdas of a file, after rewriting. Each call for one source gives the same nodes."""
    return [node for node in dict.fromkeys(ast.walk(desugar(ast.parse(source)))) if isinstance(node, Definition)]


@lru_cache(maxsize=1024)
def _compiles_to(source: str, code: CodeType, pytest_rewriter: ModuleType | None) -> bool:
    """Return whether the source yields an equal code object: the same bytecode, constants, names and lines."""
    with suppress(SyntaxError, ValueError), warnings.catch_warnings(action="ignore"):
        return any(_contains(module, code) for module in _compile_variants(source, code, pytest_rewriter))
    return False


def _compile_variants(source: str, code: CodeType, pytest_rewriter: ModuleType | None) -> Iterator[CodeType]:
    """Compile the source as precede's loader, an import (also under pytest) and a notebook do."""
    # The loader of models adds code that records which labelled lines run.
    yield instrument(source, code.co_filename)[0]
    tree, flags = ast.parse(source), code.co_flags & __future__.annotations.compiler_flag
    if pytest_rewriter:
        pytest_rewriter.rewrite_asserts(tree, source.encode())
    # A notebook compiles each top-level statement on its own.
    for body in (tree.body, *([statement] for statement in tree.body)):
        yield compile(ast.Module(body, []), code.co_filename, "exec", flags, dont_inherit=True)


def _contains(outer: CodeType, code: CodeType) -> bool:
    """Return whether `code` is this code object, or that of a function or class nested in it."""
    return outer == code or any(_contains(inner, code) for inner in outer.co_consts if isinstance(inner, CodeType))
