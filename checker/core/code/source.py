"""Finds the syntax tree of a function, and verifies that it compiles to the code that is loaded.

An analysis reads the source file, while Python runs the loaded code. After an edit of the file, a result would be about
another program. So the source is compiled again, and must give an equal code object: the same bytecode, constants,
names and lines.
"""

import __future__

import ast
import linecache
import warnings
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from dataclasses import dataclass
from functools import lru_cache
from types import CodeType, FunctionType, ModuleType
from typing import NamedTuple
from weakref import WeakKeyDictionary

from precede.models.attribute_uses import nested_code
from ..loading.labels import instrument, parse_with_marks
from .bytecode import get_code
from .grammar import find_unknown_syntax
from .unpacking import expand_unpacking

Definition = ast.FunctionDef | ast.Lambda
Rewrite = Callable[[ast.Module], ast.AST]

rewritten_trees = WeakKeyDictionary[CodeType, tuple[str, ast.Module]]()
"""For the code of each function that `compile_rewritten` has made: the text of its file, and the changed tree."""


class MissingSource(Exception):
    """The source of a function is not available, or its line has several lambdas."""


class ChangedSource(MissingSource):
    """The file of a function no longer compiles to the code that is loaded."""


class UnknownSyntax(MissingSource):
    """A function has syntax that is not in `grammar`, in this `line`. The text quotes it."""

    def __init__(self, node: ast.stmt | ast.expr) -> None:
        super().__init__(f"the syntax of `{ast.unparse(node).splitlines()[0][:60]}`")
        self.line = node.lineno


def read_source(function: FunctionType) -> str:
    """Return the verified text of the file that defines a function. Raises MissingSource."""
    code = get_code(function)
    linecache.checkcache(code.co_filename)
    source = "".join(linecache.getlines(code.co_filename))
    if not source:
        raise MissingSource(code.co_name)
    # pytest rewrites the assertions of a test file, and leaves its rewriter in the globals under this name.
    if not _compiles_to(source, code, function.__globals__.get("@pytest_ar")):
        raise ChangedSource(code.co_name)
    return source


def compile_rewritten(tree: ast.Module, source: str, filename: str) -> CodeType:
    """Compile the changed tree of a file, and keep it, so that a run of that code can still be explained."""
    module = compile(tree, filename, "exec", dont_inherit=True)
    rewritten_trees.update(dict.fromkeys(nested_code(module), (source, tree)))
    return module


def find_definition(function: FunctionType, rewrite: Rewrite | None = None) -> Definition:
    """Return the syntax tree of a function, after `rewrite` has changed that of its file. Raises MissingSource.

    All callers with one `rewrite` get the same nodes, and must not change them. They ask for equivalent code and not
    for the text, so they get comprehensions without unpacking.
    """
    source, code = read_source(function), get_code(function)
    _require_known_syntax(_select_definition(_parse_definitions(source, rewrite and expand_unpacking), code))
    return _select_definition(_parse_definitions(source, rewrite), code)


def list_definitions(functions: Iterable[FunctionType]) -> Iterator[tuple[FunctionType, ast.FunctionDef]]:
    """Yield those of the functions that have a source and a `def`, each with its syntax tree."""
    for function in functions:
        try:
            definition = find_definition(function)
        except MissingSource:
            continue
        if isinstance(definition, ast.FunctionDef):
            yield function, definition


@dataclass
class SourceFunction:
    """A function with its syntax tree and that of its module."""

    function: FunctionType
    node: Definition
    module: ast.Module


class _ParsedModule(NamedTuple):
    tree: ast.Module
    definitions: list[Definition]
    compiled: list[CodeType]  # all code objects that the tree compiles to


class EditableSources:
    """Private syntax trees for a caller that changes them, and runs the result in place of the loaded code.

    So each tree compiles to exactly that code, and includes the statements that measure coverage.
    """

    def __init__(self) -> None:
        self._modules: dict[int, _ParsedModule] = {}  # by the address of the module's globals

    def find(self, function: FunctionType) -> SourceFunction:
        """Return a function with its trees. Raises MissingSource."""
        code, namespace = get_code(function), function.__globals__
        if id(namespace) not in self._modules:
            source, file = read_source(function), code.co_filename
            tree = parse_with_marks(source, file)[0] if "__marks__" in namespace else ast.parse(source)
            compiled = [*nested_code(compile_quietly(tree, file))]
            self._modules[id(namespace)] = _ParsedModule(tree, _walk_definitions(tree), compiled)
        tree, definitions, compiled = self._modules[id(namespace)]
        if code not in compiled:
            raise ChangedSource(code.co_name)
        _require_known_syntax(definition := _select_definition(definitions, code))
        return SourceFunction(function, definition, tree)


def find_first_line(definition: Definition) -> int:
    """Return the first line of a function as its code object gives it, which is that of its first decorator."""
    return min(node.lineno for node in (definition, *getattr(definition, "decorator_list", ())))


def compile_quietly(tree: ast.Module, filename: str) -> CodeType:
    """Compile a module without printing warnings."""
    with warnings.catch_warnings(action="ignore"):
        return compile(tree, filename, "exec", dont_inherit=True)


@lru_cache(maxsize=256)
def _require_known_syntax(definition: Definition) -> None:
    if node := next(find_unknown_syntax(definition, definition), None):
        raise UnknownSyntax(node)


def _select_definition(definitions: Iterable[Definition], code: CodeType) -> Definition:
    named = (node for node in definitions if getattr(node, "name", "<lambda>") == code.co_name)
    found = [node for node in named if find_first_line(node) == code.co_firstlineno]
    if len(found) != 1:
        raise MissingSource(code.co_name)
    return found[0]


@lru_cache(maxsize=128)
def _parse_definitions(source: str, rewrite: Rewrite | None) -> list[Definition]:
    tree = ast.parse(source)
    return _walk_definitions(rewrite(expand_unpacking(tree)) if rewrite else tree)


def _walk_definitions(tree: ast.AST) -> list[Definition]:
    """Return all functions and lambdas in a tree. A rewriting may have put one node in several places."""
    return [node for node in dict.fromkeys(ast.walk(tree)) if isinstance(node, Definition)]


@lru_cache(maxsize=1024)
def _compiles_to(source: str, code: CodeType, pytest_rewriter: ModuleType | None) -> bool:
    with suppress(SyntaxError, ValueError), warnings.catch_warnings(action="ignore"):
        return any(code in nested_code(module) for module in _compile_variants(source, code, pytest_rewriter))
    return False


def _compile_variants(source: str, code: CodeType, pytest_rewriter: ModuleType | None) -> Iterator[CodeType]:
    """Compile the source as precede's loader, an import (also under pytest) and a notebook do."""
    yield instrument(source, code.co_filename)[0]
    tree, flags = ast.parse(source), code.co_flags & __future__.annotations.compiler_flag
    if pytest_rewriter:
        pytest_rewriter.rewrite_asserts(tree, source.encode())
    # A notebook compiles each top-level statement on its own.
    for body in (tree.body, *([statement] for statement in tree.body)):
        yield compile(ast.Module(body, []), code.co_filename, "exec", flags, dont_inherit=True)
