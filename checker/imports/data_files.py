"""Guesses which data files a statement has read, from its strings and paths. None of the files is opened."""

import ast
import glob
import os
import re
from collections.abc import Iterable, Iterator
from contextlib import suppress
from pathlib import Path
from types import ModuleType

from .expressions import evaluate
from .reach import Reach

LISTING_CALLS = frozenset({"glob", "iglob", "iterdir", "listdir", "rglob", "scandir"})
COMPUTED_NAME = re.compile(r"(?:.*[}]|.*%[sd])?((?:[_-]\w+)?\.\w+)")
"""A template for a file's name, or the last part of an f-string. The group is the fixed end of the name."""
_CHOICES = (ast.BoolOp, ast.IfExp, ast.Lambda, ast.comprehension)


def list_patterns(reach: Reach, bases: list[str]) -> set[str]:
    """Return glob patterns for the files that a statement may have read. Relative paths start at one of the `bases`."""
    paths = reach.list_paths()
    ends = {match[1] for match in map(COMPUTED_NAME.fullmatch, reach.strings) if match}
    computed = paths - reach.strings
    wildcards = {f"*{end}" for end in ends if not any(path.endswith(end) for path in computed)}
    if reach.names & LISTING_CALLS:
        wildcards = {text for text in reach.strings if "*" in text} or wildcards or {"*"}
    if "rglob" in reach.names:
        wildcards = {os.path.join("**", wildcard) for wildcard in wildcards}
    names = {path for path in paths if path.strip(os.sep)}
    unfinished = [name for name in names if COMPUTED_NAME.fullmatch(name) or not os.path.splitext(name)[1]]
    names |= set(map(os.path.dirname, unfinished)) - {""}
    folders = [name for name in names if any(os.path.isdir(os.path.join(base, name)) for base in bases)]
    guesses = {os.path.join(glob.escape(folder), wildcard) for folder in folders or [""] for wildcard in wildcards}
    return guesses | set(map(glob.escape, paths))


def list_matches(patterns: Iterable[str], bases: Iterable[str]) -> list[Path]:
    """Return the data files that match one of the patterns in one of these folders."""
    whole = {os.path.join(glob.escape(base), pattern) for base in bases for pattern in patterns}
    paths = (path for pattern in whole for path in glob.iglob(pattern, recursive=True))
    return sorted({Path(path).resolve() for path in paths if os.path.isfile(path) and not path.endswith(".py")})


def list_required_files(module: ModuleType, node: ast.AST) -> Iterator[str]:
    """Yield the paths of files without which a simple statement raises an exception."""
    node = node.items[0].context_expr if isinstance(node, ast.With) else node
    parts = list(ast.walk(node))
    if not isinstance(node, ast.expr) or any(isinstance(part, _CHOICES) for part in parts):
        return
    for part in parts:
        match part:
            case ast.Call(ast.Name("open"), [name]) | ast.Call(ast.Attribute(name, "read_text" | "read_bytes")):
                with suppress(Exception):
                    yield os.fspath(evaluate(name, [module], os.environ))
