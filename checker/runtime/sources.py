"""Finds the source of classes and functions, and describes it regardless of its layout and the version of Python.

`inspect.getsource` would not do: it returns all that shares a line with a lambda.
"""

import ast
import linecache
import re
import warnings
from collections.abc import Iterator
from functools import lru_cache
from types import CodeType, FunctionType, ModuleType
from typing import Any, NamedTuple

from precede.checker.imports.records import find_home
from precede.models.attribute_uses import nested_code
from precede.models.syntax import describe_syntax

_COMPREHENSIONS = {
    ast.ListComp: "<listcomp>",
    ast.SetComp: "<setcomp>",
    ast.DictComp: "<dictcomp>",
    ast.GeneratorExp: "<genexpr>",
}
_INTERACTIVE_FILES = ("<string>", "<stdin", "<python-input")
"""Only some versions of Python keep their text."""


class Definition(NamedTuple):
    """A class, function or lambda in a file. `qualname` is as in Python 3.11, which names comprehensions too."""

    qualname: str
    node: ast.ClassDef | ast.FunctionDef | ast.AsyncFunctionDef | ast.Lambda

    def has_line(self, line: int) -> bool:
        """Return whether a line belongs to the definition or its decorators."""
        first: int = min(part.lineno for part in (self.node, *getattr(self.node, "decorator_list", ())))
        return first <= line <= (self.node.end_lineno or 0)


class _File(NamedTuple):
    statements: list[ast.stmt]
    definitions: list[Definition]


@lru_cache(maxsize=16)
def _parse_text(text: str) -> _File:
    try:
        tree = ast.parse(text)
    except SyntaxError, ValueError:
        return _File([], [])
    return _File(tree.body, list(_list_definitions(tree, "")))


def _compile_functions(statements: list[ast.stmt], optimize: int) -> dict[tuple[str, int], CodeType]:
    """Return the code of a file's functions, by their qualified names and first lines. Nothing is executed."""
    try:
        with warnings.catch_warnings(action="ignore"):  # the import has shown them
            module = compile(ast.Module(statements, []), "", "exec", dont_inherit=True, optimize=optimize)
    except SyntaxError:  # a notebook allows more than a module
        return {}
    return {(code.co_qualname, code.co_firstlineno): code for code in nested_code(module)}


class Sources:
    """Source files, each read once. One that cannot be read counts as empty."""

    def __init__(self) -> None:
        self._files: dict[str, _File] = {}
        self._recompiled: dict[str, dict[tuple[str, int], CodeType]] = {}

    def _parse(self, name: str, module_globals: dict[str, Any]) -> _File:
        if name not in self._files:
            linecache.checkcache(name)
            lines = [] if name.startswith(_INTERACTIVE_FILES) else linecache.getlines(name, module_globals)
            self._files[name] = _parse_text("".join(lines))
        return self._files[name]

    def _parse_module(self, module: ModuleType | None) -> _File:
        name = getattr(module, "__file__", None)
        return self._parse(name, vars(module)) if name else _File([], [])

    def recompile(self, function: FunctionType) -> CodeType:
        """Return a function's code with its assertions if `python -O` has removed them, and otherwise without them."""
        code = function.__code__
        if code.co_name == "<lambda>":  # it has none, and may share its line with another
            return code
        if code.co_filename not in self._recompiled:
            statements = self._parse(code.co_filename, function.__globals__).statements
            self._recompiled[code.co_filename] = _compile_functions(statements, optimize=1 if __debug__ else 0)
        return self._recompiled[code.co_filename].get((code.co_qualname, code.co_firstlineno), code)

    def list_lazy_imports(self, function: FunctionType) -> set[str]:
        """Return the globals that the file of a function imports with `lazy`."""
        statements = self._parse(function.__code__.co_filename, function.__globals__).statements
        nodes = (node for statement in statements for node in ast.walk(statement))
        aliases = (alias for node in nodes if getattr(node, "is_lazy", False) for alias in vars(node)["names"])
        return {alias.asname or alias.name.partition(".")[0] for alias in aliases}

    def has_source(self, cls: type) -> bool:
        """Return whether the definition of a class can be found."""
        return bool(self._find_class(cls))

    def describe(self, value: type | FunctionType) -> str:
        """Return a text for the source of a class or function; only its name if there is no source."""
        if isinstance(value, type):
            found, name = self._find_class(value), value.__qualname__
        else:
            found, name = self.find_function(value.__code__, value.__globals__), value.__name__
        return describe_syntax(found[0].node) if found else name

    def _find_class(self, cls: type) -> list[Definition]:
        """Return the definitions with the name of a class: first that with its methods, or else the last one."""
        codes = [member.__code__ for member in vars(cls).values() if isinstance(member, FunctionType)]
        lines = [code.co_firstlineno for code in codes if code.co_qualname.startswith(f"{cls.__qualname__}.")]
        definitions = self._parse_module(find_home(cls)).definitions
        candidates = [each for each in reversed(definitions) if each.qualname == cls.__qualname__]
        return sorted(candidates, key=lambda each: -sum(map(each.has_line, lines)))

    def find_function(self, code: CodeType, module_globals: dict[str, Any]) -> list[Definition]:
        """Return the definition from which a function was compiled: none without source, and several if equal lambdas
        on one line share their code."""
        definitions = self._parse(code.co_filename, module_globals).definitions
        qualname = remove_comprehensions(code.co_qualname)
        named = [each for each in definitions if remove_comprehensions(each.qualname) == qualname]
        on_line = [each for each in named if each.has_line(code.co_firstlineno)]
        if len(on_line) > 1:
            return [each for each in on_line if _is_compiled_from(code, each.node)]
        return named if len(named) == 1 else on_line

    def list_assignments(self, module: ModuleType, names: set[str]) -> Iterator[ast.stmt]:
        """Yield the statements at the top of a module that assign to one of `names`."""
        for statement in self._parse_module(module).statements:
            if isinstance(statement, ast.Assign | ast.AnnAssign):
                targets = statement.targets if isinstance(statement, ast.Assign) else [statement.target]
                if any(isinstance(target, ast.Name) and target.id in names for target in targets):
                    yield statement


def remove_comprehensions(qualname: str) -> str:
    """Return a qualified name as it is since Python 3.12, where a comprehension is no function."""
    return re.sub(r"<(list|set|dict)comp>\.", "", qualname) if "comp>" in qualname else qualname


def _is_compiled_from(code: CodeType, node: ast.AST) -> bool:
    """Tell the lambdas on one line apart."""
    if not isinstance(node, ast.Lambda) or node.lineno != code.co_firstlineno:
        return False
    ends = [(line, column) for _, line, _, column in code.co_positions() if line and column]
    if ends:
        body = node.body
        return (body.lineno, body.col_offset) < max(ends) <= (node.end_lineno or 0, node.end_col_offset or 0)
    # Under `-X no_debug_ranges` there are no columns.
    constants = compile(ast.Expression(node), "", "eval").co_consts
    compiled = [each for each in constants if isinstance(each, CodeType)][-1]
    return _describe_code(compiled) == _describe_code(code)


def _describe_code(code: CodeType) -> str:
    return repr((code.co_code, code.co_consts, code.co_names, code.co_varnames))


def _list_definitions(node: ast.AST, prefix: str) -> Iterator[Definition]:
    """Yield the definitions in a tree, each before those inside it."""
    if isinstance(node, ast.ClassDef | ast.FunctionDef | ast.AsyncFunctionDef | ast.Lambda):
        qualname = prefix + getattr(node, "name", "<lambda>")
        yield Definition(qualname, node)
        inner_prefix = f"{qualname}." if isinstance(node, ast.ClassDef) else f"{qualname}.<locals>."
        body = node.body if isinstance(node.body, list) else [node.body]
        for child in ast.iter_child_nodes(node):
            yield from _list_definitions(child, inner_prefix if child in body else prefix)
    elif isinstance(node, ast.ListComp | ast.SetComp | ast.DictComp | ast.GeneratorExp):
        first = node.generators[0]
        yield from _list_definitions(first.iter, prefix)  # only this is evaluated outside
        for child in (*first.ifs, *ast.iter_child_nodes(node)):
            if child is not first:
                yield from _list_definitions(child, f"{prefix}{_COMPREHENSIONS[type(node)]}.")
    else:
        for child in ast.iter_child_nodes(node):
            yield from _list_definitions(child, prefix)
