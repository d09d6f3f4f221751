"""Rewrites the source of a model in other styles of Python, and keeps its meaning.

A *style* moves the body of a function somewhere else, such as into a coroutine, and leaves a call in its place. The
*scope* says which functions get the style: all "functions" of the file, or new ones that hold its "conditions".

The models must have only plain positional parameters, and no `yield` or `super()`.
"""

import ast
from collections.abc import Iterator
from pathlib import Path
from textwrap import dedent
from typing import NamedTuple


class Style(NamedTuple):
    """Templates for the `call` that replaces a function's body, and for the `definitions` that get it as BODY.

    {f} is a new name, {all} the parameters, {first} the first of them, and {rest} the others. The `preamble` is written
    once. If the style `yields`, the body gives its result by `yield`.
    """

    call: str = "return {f}({all})"
    definitions: str = "def {f}({all}): BODY"
    preamble: str = ""
    yields: bool = False


STYLES = {
    "decorator": Style(
        definitions="""
            @traced
            def {f}({all}): BODY
        """,
        preamble="""
            import functools
            def traced(function):
                @functools.wraps(function)
                def wrapper(*args, **kwargs):
                    return function(*args, **kwargs)
                return wrapper
        """,
    ),
    "closure": Style(
        call="return {f}({first})({rest})",
        definitions="""
            def {f}({first}):
                def handle({rest}): BODY
                return handle
        """,
    ),
    "lambda": Style(
        call="return bind_{f}({first})({rest})",
        definitions="""
            def {f}({all}): BODY
            def bind_{f}({first}):
                return lambda {rest}: {f}({all})
        """,
    ),
    "partial": Style(call="return functools.partial({f}, {first})({rest})", preamble="import functools"),
    "coroutine": Style(
        call="return finish(await_{f}({all}))",
        definitions="""
            async def {f}({all}): BODY
            async def await_{f}({all}):
                return await {f}({all})
        """,
        # `asyncio.run` cannot be nested, as the functions of a model are.
        preamble="""
            def finish(coroutine):
                try:
                    coroutine.send(None)
                except StopIteration as stop:
                    return stop.value
        """,
    ),
    "generator": Style(call="return next({f}({all}))", yields=True),
    "property": Style(
        call="return Call_{f}({all}).result",
        definitions="""
            class Call_{f}:
                def __init__(call, {all}):
                    call.arguments = ({all},)
                @property
                def result(call):
                    {all}, = call.arguments
                    BODY
        """,
    ),
    "context manager": Style(
        call="with {f}({all}) as result: return result",
        definitions="""
            @contextlib.contextmanager
            def {f}({all}): BODY
        """,
        preamble="import contextlib",
        yields=True,
    ),
    "second file": Style(),
}
SCOPES = ("functions", "conditions")


class Version(NamedTuple):
    """The main `file` of a model. `origins` maps (file name, line) to the original line, unless the line is new."""

    file: Path
    origins: dict[tuple[str, int], int]


def write_original(source: Path, folder: Path) -> Version:
    """Write the model into `folder` in its own style, but laid out as its other versions are."""
    file = folder / source.name
    return Version(file, _write_module(file, _parse_original(source).body))


def write_version(source: Path, folder: Path, style_name: str, scope: str) -> Version:
    """Write the model into `folder`, with one of the `STYLES` in one of the `SCOPES`."""
    module, style = _parse_original(source), STYLES[style_name]
    functions = list(_list_functions(module))
    if scope == "conditions":
        functions = [new for function in functions for new in _extract_conditions(function)]
        module.body += functions
    assert functions, f"{source.name} has no {scope} to rewrite"
    definitions = _parse(style.preamble)
    for number, function in enumerate(functions):
        definitions += _move_body(function, f"{function.name.strip('_')}_{number}", style)

    models = [statement for statement in module.body if _is_model(statement)]
    others = [statement for statement in module.body if not _is_model(statement)] + definitions
    file = folder / source.name
    if style_name != "second file":
        return Version(file, _write_module(file, others + models))
    second = folder / f"{source.stem}_{scope}.py"
    imports = _parse(f"from {second.stem} import *")
    return Version(file, _write_module(second, others) | _write_module(file, imports + models))


def _parse(template: str, **names: str) -> list[ast.stmt]:
    return ast.parse(dedent(template).format(**names)).body


def _parse_original(source: Path) -> ast.Module:
    """Return the syntax tree, in which each statement has its line as `origin`."""
    module = ast.parse(source.read_text(encoding="utf-8"))
    for statement in _list_statements(module):
        statement.origin = statement.lineno
    return module


def _write_module(file: Path, body: list[ast.stmt]) -> dict[tuple[str, int], int]:
    """Write the statements, and return the origins of their lines."""
    module = ast.fix_missing_locations(ast.Module(body, type_ignores=[]))
    text = ast.unparse(module) + "\n"
    file.write_text(text, encoding="utf-8")
    pairs = zip(_list_statements(module), _list_statements(ast.parse(text)), strict=True)
    return {(file.name, written.lineno): built.origin for built, written in pairs if hasattr(built, "origin")}


def _list_statements(tree: ast.AST) -> list[ast.stmt]:
    return [node for node in ast.walk(tree) if isinstance(node, ast.stmt)]


def _list_functions(scope: ast.Module | ast.ClassDef) -> Iterator[ast.FunctionDef]:
    """Yield the functions and methods, but none that is defined inside another."""
    for statement in scope.body:
        if isinstance(statement, ast.FunctionDef):
            yield statement
        elif isinstance(statement, ast.ClassDef):
            yield from _list_functions(statement)


def _is_model(statement: ast.stmt) -> bool:
    return isinstance(statement, ast.ClassDef) and "Model" in map(ast.unparse, statement.bases)


def _list_names(tree: ast.AST, context: type[ast.expr_context]) -> set[str]:
    return {node.id for node in ast.walk(tree) if isinstance(node, ast.Name) and isinstance(node.ctx, context)}


def _extract_conditions(function: ast.FunctionDef) -> Iterator[ast.FunctionDef]:
    """Replace the condition of each `if`, `while` and filter by the call of a new function, and yield these."""
    variables = {parameter.arg for parameter in function.args.args} | _list_names(function, ast.Store)
    extracted = []

    def extract(condition: ast.expr) -> ast.expr:
        used = _list_names(condition, ast.Load) - _list_names(condition, ast.Store)
        parameters = ", ".join(sorted(used & variables))
        if not parameters or any(isinstance(node, ast.NamedExpr) for node in ast.walk(condition)):
            return condition
        call = f"condition_{condition.lineno}_{condition.col_offset}({parameters})"
        extracted.extend(_parse("def {call}: return {condition}", call=call, condition=ast.unparse(condition)))
        return ast.parse(call, mode="eval").body

    for node in ast.walk(function):
        if isinstance(node, ast.If | ast.While):
            node.test = extract(node.test)
        elif isinstance(node, ast.comprehension):
            node.ifs = [extract(condition) for condition in node.ifs]
    yield from extracted


def _move_body(function: ast.FunctionDef, name: str, style: Style) -> list[ast.stmt]:
    """Replace the body of a function by the style's call, and return the definitions that now hold it."""
    first, *rest = [parameter.arg for parameter in function.args.args]
    names = {"f": name, "first": first, "rest": ", ".join(rest), "all": ", ".join([first, *rest])}
    if style.yields:
        if not isinstance(function.body[-1], ast.Return):
            function.body.append(ast.Return(None))
        _ReturnsToYields().generic_visit(function)
    definitions = ast.Module(_parse(style.definitions, **names), type_ignores=[])
    _BodyInserter(function.body).visit(definitions)
    function.body = _parse(style.call, **names)
    return definitions.body


class _ReturnsToYields(ast.NodeTransformer):
    def visit_FunctionDef(self, inner: ast.FunctionDef) -> ast.FunctionDef:
        return inner

    def visit_Return(self, statement: ast.Return) -> list[ast.stmt]:
        replacement = ast.Expr(ast.Yield(statement.value))
        if hasattr(statement, "origin"):
            replacement.origin = statement.origin
        return [replacement, ast.Return(None)]


class _BodyInserter(ast.NodeTransformer):
    def __init__(self, body: list[ast.stmt]) -> None:
        self.body = body

    def visit_Expr(self, statement: ast.Expr) -> ast.Expr | list[ast.stmt]:
        return self.body if ast.unparse(statement) == "BODY" else statement
