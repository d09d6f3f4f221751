"""Reads from a module's source what it imports, and which statements run when it is imported."""

import ast
import re
import warnings
from collections import Counter
from collections.abc import Iterator
from contextlib import suppress
from functools import cached_property
from importlib.util import resolve_name
from itertools import accumulate
from typing import NamedTuple

IMPORTING_CALLS = ("import_module", "__import__")
Function = ast.FunctionDef | ast.AsyncFunctionDef


class Statement(NamedTuple):
    """Code whose result a module keeps: an assigned expression, an import, a function, or any other statement."""

    node: ast.AST
    owner: str = ""
    """The class in whose body it stands, if any."""
    name: str | None = None
    """The variable that it assigns, if nothing else does."""
    origin: str | None = None
    """For an import, the absolute name of what it imports."""

    @property
    def variable(self) -> str:
        """The name within the module, such as "Mine.slack"."""
        return f"{self.owner}.{self.name}".lstrip(".")

    def describe(self) -> str:
        """Return a text that changes with the statement, except with its layout and the body of a function."""
        return f"{self.variable} {self.origin or isinstance(self.node, Function) or ast.dump(self.node)}"


class Source:
    """The text of a module of a package. It is parsed when needed, and counts as empty if it has errors."""

    def __init__(self, text: bytes, package: str | None) -> None:
        self.text, self._package = text, package

    @cached_property
    def tree(self) -> ast.Module:
        """The syntax tree."""
        with suppress(SyntaxError, ValueError), warnings.catch_warnings(action="ignore"):
            return ast.parse(self.text)
        return ast.Module([], [])

    @cached_property
    def imports(self) -> list[str]:
        """The absolute names that it imports, each after its packages. "*" stands for a computed name."""
        names = [name for _, name in list_imports(self.tree, self._package)]
        for call in (node for node in ast.walk(self.tree) if isinstance(node, ast.Call)):
            if getattr(call.func, "attr", getattr(call.func, "id", "")) in IMPORTING_CALLS:
                argument = call.args[0].value if call.args and isinstance(call.args[0], ast.Constant) else None
                names.append(argument if isinstance(argument, str) and not argument.startswith(".") else "*")
        return list(dict.fromkeys(prefix for name in names for prefix in list_prefixes(name)))

    @cached_property
    def statements(self) -> list[Statement]:
        """The statements whose results the module keeps."""
        return list(_list_statements(self.tree, self._package))


def list_imports(tree: ast.AST, package: str | None) -> Iterator[tuple[str, str]]:
    """Yield the variable and the absolute name of each import, such as ("b", "a.b") for `from a import b`."""
    for node in ast.walk(tree):
        if isinstance(node, ast.Import):
            yield from ((alias.asname or alias.name.partition(".")[0], alias.name) for alias in node.names)
        elif isinstance(node, ast.ImportFrom):
            with suppress(ImportError):
                base = resolve_name("." * node.level + (node.module or ""), package)
                yield from ((alias.asname or alias.name, f"{base}.{alias.name}") for alias in node.names)


def list_prefixes(name: str) -> list[str]:
    """Return "a", "a.b" and "a.b.c" for "a.b.c"."""
    return list(accumulate(name.split("."), "{}.{}".format))


def _list_statements(block: ast.Module | ast.ClassDef, package: str | None, owner: str = "") -> Iterator[Statement]:
    """Yield the statements of a module and of its classes, except those that only a script or a type checker runs."""
    body = [node for node in block.body if not _is_skipped(node)]
    counts = Counter(name for node in body for name in _list_assigned(node))

    def make(node: ast.AST, name: str, origin: str | None = None) -> Statement:
        return Statement(node, owner, name if counts[name] == 1 or name == "*" else None, origin)

    for node in body:
        match node:
            case ast.Assign([ast.Name(name)], value) | ast.AnnAssign(ast.Name(name), _, ast.expr() as value):
                yield make(value, name)
            case ast.Import() | ast.ImportFrom():
                yield from (make(node, name, origin) for name, origin in list_imports(node, package))
            case ast.ClassDef(name):
                yield Statement(_join(node.bases, node.decorator_list), owner)
                yield from _list_statements(node, package, f"{owner}.{name}".lstrip("."))
            case ast.FunctionDef(name) | ast.AsyncFunctionDef(name):
                defaults = filter(None, (*node.args.defaults, *node.args.kw_defaults))
                if (head := _join(list(defaults), node.decorator_list)).elts:
                    yield Statement(head, owner)
                yield make(node, name)
            case ast.Expr(ast.Constant()):  # a docstring
                pass
            case _:
                yield Statement(node, owner)


def keeps_results(function: Function) -> bool:
    """Return whether a function may keep what it has computed once, in a cache or in a global."""
    is_cached = any("cache" in ast.unparse(decorator) for decorator in function.decorator_list)
    return is_cached or any(isinstance(node, ast.Global) for node in ast.walk(function))


def _join(values: list[ast.expr], decorators: list[ast.expr]) -> ast.Tuple:
    """Return one expression for what the head of a definition evaluates and calls."""
    calls = [ast.Call(decorator, [], []) for decorator in decorators]
    return ast.fix_missing_locations(ast.Tuple([*values, *calls], ast.Load()))


def _is_skipped(node: ast.stmt) -> bool:
    test = ast.unparse(node.test) if isinstance(node, ast.If) and not node.orelse else ""
    return test == "__name__ == '__main__'" or test in ("TYPE_CHECKING", "typing.TYPE_CHECKING")


def _list_assigned(node: ast.AST) -> Iterator[str]:
    """Yield the variables that a statement binds or deletes, or in which it assigns an item."""
    if isinstance(node, Function | ast.ClassDef):
        yield node.name
    elif isinstance(node, ast.alias):
        yield node.asname or node.name.partition(".")[0]
    elif isinstance(node, ast.Name | ast.Subscript) and not isinstance(node.ctx, ast.Load):
        yield re.split(r"\W", ast.unparse(node))[0]
    else:
        for child in ast.iter_child_nodes(node):
            yield from _list_assigned(child)
