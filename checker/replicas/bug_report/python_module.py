"""Reads the file of a replica class in Python for an exported test, without running it."""

import ast
import re
import sys
from collections.abc import Iterator, Sequence
from importlib import metadata
from pathlib import Path

from precede.checker.support.errors import UsageError
from ..class_source import ClassSource

_DEFINITIONS = ast.FunctionDef, ast.AsyncFunctionDef, ast.ClassDef


class ClassModule:
    """The file of a replica class. `name` is that of the class. Raises UsageError if the file does not define it."""

    def __init__(self, source: ClassSource) -> None:
        try:
            self.tree = ast.parse(source.text)
        except (SyntaxError, ValueError, RecursionError) as error:
            raise UsageError(f"{source.path} is no Python: {error}") from None
        self._lines = source.text.splitlines(keepends=True)
        self._classes = {node.name: node for node in self.tree.body if isinstance(node, ast.ClassDef)}
        # If no class is named, take the one that the file passes to `serve`, or else one that lists operations.
        served = re.findall(r"^serve\((\w+)\)", source.text, re.MULTILINE)
        offering = [name for name, node in self._classes.items() if re.search(r"\boperations\b", self._show(node))]
        self.name = source.name or next(iter([*served, *offering]), "")
        assigned = (node for node in ast.walk(self.tree) if isinstance(node, ast.Name) and node.col_offset == 0)
        self.defined = {node.id for node in assigned} | {n.name for n in self.tree.body if isinstance(n, _DEFINITIONS)}
        """The names that the file defines at its top level; `imported` has those from `from ... import`."""
        sources = (node for node in self.tree.body if isinstance(node, ast.ImportFrom))
        self.imported = {name for node in sources for name in _list_bound_names(node)}
        if self.name not in self.defined:
            raise UsageError(
                f"{source.path} has no such class at its top level: move it there, or give --model FILE:CLASS"
            )
        self.futures = "".join(self._show(node) + "\n" for node in self.tree.body if _is_future(node))
        """Its imports from `__future__`, which must come first in the test."""

    def _show(self, node: ast.stmt) -> str:
        """Return the source of a statement, with its decorators."""
        start = min([node.lineno, *(decorator.lineno for decorator in getattr(node, "decorator_list", ()))])
        return "".join(self._lines[start - 1 : node.end_lineno]).rstrip() + "\n"

    def extract(self, is_short: bool) -> str:
        """Return the code that defines the class; if `is_short`, without the definitions that it does not name."""
        nodes = [node for node in self.tree.body if not _is_future(node) and not _starts_program(node)]
        nodes = list({node.lineno: node for node in nodes}.values())  # statements may share a line
        kept = self._select_needed(nodes) if is_short else nodes
        parts = (f"\n\n{self._show(node)}\n\n" if isinstance(node, _DEFINITIONS) else self._show(node) for node in kept)
        return "".join(parts).replace("\n\n\n\n\n", "\n\n\n")

    def _select_needed(self, nodes: list[ast.stmt]) -> list[ast.stmt]:
        """Return the statements that define the class, or any word of such a statement, and all that define nothing."""
        words = {self.name}
        while True:
            needed = [node for node in nodes if not _list_bound_names(node) or words & _list_bound_names(node)]
            used = {word for node in needed for word in re.findall(r"\w+", self._show(node))}
            if used <= words:
                return needed
            words |= used

    def write_call(self, target: str, method: str, arguments: Sequence[str], pick: str = "") -> str:
        """Return a call of `target` with as many of the arguments as the class's `method` takes.

        `pick` is added if the method requires a second argument. If its signature cannot be read from the file, the
        template's `call_with` finds it out when the test runs.
        """
        function = self._find_method(self.name, method)
        node = self._classes.get(self.name)
        # A class may also get its constructor from a base class or a decorator.
        if function is None and method == "__init__" and node and not (node.bases or node.decorator_list):
            return f"{target}()"
        if function is None or function.decorator_list:
            return f"call_with({', '.join([target, *arguments])})"
        count = len(function.args.posonlyargs) + len(function.args.args) - 1
        if pick and count - len(function.args.defaults) > 1:
            return f"{target}({', '.join([*arguments, pick])})"
        return f"{target}({', '.join(arguments if function.args.vararg else arguments[:count])})"

    def _find_method(self, owner: str, method: str) -> ast.FunctionDef | ast.AsyncFunctionDef | None:
        node = self._classes.get(owner)
        for member in node.body if node else ():
            if isinstance(member, ast.FunctionDef | ast.AsyncFunctionDef) and member.name == method:
                return member
        base_names = map(ast.unparse, node.bases if node else [])
        bases = [name for name in base_names if name != owner]  # a class may take the name of its base
        return next(filter(None, (self._find_method(base, method) for base in bases)), None)


def _is_future(node: ast.stmt) -> bool:
    return isinstance(node, ast.ImportFrom) and node.module == "__future__"


def _starts_program(node: ast.stmt) -> bool:
    """Return whether a statement is the file's docstring, its main program, or the call of the runner."""
    is_docstring = isinstance(node, ast.Expr) and isinstance(node.value, ast.Constant)
    return is_docstring or ast.unparse(node).startswith(("if __name__ ==", "serve("))


def _list_bound_names(node: ast.stmt) -> set[str]:
    """Return the names that a definition or an import binds; none for other statements, which always stay."""
    if isinstance(node, ast.Import | ast.ImportFrom):
        return {(alias.asname or alias.name).partition(".")[0] for alias in node.names} - {"*"}
    if isinstance(node, ast.Assign) and all(isinstance(target, ast.Name) for target in node.targets):
        return {ast.unparse(target) for target in node.targets}
    return {node.name} if isinstance(node, _DEFINITIONS) else set()


def list_packages(tree: ast.Module) -> list[str]:
    """Return the packages outside the standard library that a file imports."""
    modules = [alias.name for node in ast.walk(tree) if isinstance(node, ast.Import) for alias in node.names]
    modules += [node.module or "" for node in ast.walk(tree) if isinstance(node, ast.ImportFrom)]
    names = dict.fromkeys(module.partition(".")[0] for module in modules)
    return [name for name in names if name and name not in sys.stdlib_module_names]


def list_libraries(tree: ast.Module, source: ClassSource) -> Iterator[str]:
    """Yield "name version" for each installed distribution that the file imports."""
    folder = source.path.absolute().parent
    own = Path(source.interpreter).parent.parent.glob("lib/python3.*/site-packages") if source.interpreter else ()
    path = [str(folder), ".", *map(str, folder.glob("*env/lib/python3.*/site-packages")), *map(str, own), *sys.path]
    for name in list_packages(tree):
        # A distribution is usually named as its module.
        for candidate in metadata.distributions(name=name, path=path):
            yield f"{candidate.name} {candidate.version}"
            break
