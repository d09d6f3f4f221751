"""Tells which names a piece of Python code assigns or mentions, from its syntax tree alone.

    for k in stamp:            assigned_names: k, late
        late = stamp[k] > t    mentioned_names: k, stamp, late, t, stamp, k

The prover uses that to find the local variables of a function, and those that a loop changes. As in Python, a local
function or a comprehension has a scope of its own, and its assignments do not count outside it.
"""

import ast
from collections.abc import Iterable, Iterator, Sequence
from typing import TypeVar

from precede.checker.core.code.source import Definition

Node = TypeVar("Node", bound=ast.AST)


def walk_scope(nodes: Iterable[ast.AST]) -> Iterator[ast.AST]:
    """Yield the nodes and their descendants, except those that belong to an inner scope.

    Python evaluates the signature of a local function, and the first iterable of a comprehension, in the outer scope.
    So these are included.
    """
    for node in nodes:
        yield node
        if isinstance(node, Definition):
            body = node.body if isinstance(node.body, list) else [node.body]
            yield from walk_scope(child for child in ast.iter_child_nodes(node) if child not in body)
        elif isinstance(node, ast.ListComp | ast.SetComp | ast.DictComp | ast.GeneratorExp):
            yield from walk_scope([node.generators[0].iter])
        else:
            yield from walk_scope(ast.iter_child_nodes(node))


def assigned_names(nodes: Iterable[ast.AST]) -> list[str]:
    """Return the names that these nodes assign."""
    in_scope = list(walk_scope(nodes))
    names = [n.id for n in in_scope if isinstance(n, ast.Name) and not isinstance(n.ctx, ast.Load)]
    names += [n.name for n in in_scope if isinstance(n, ast.ExceptHandler) and n.name]
    names += [n.asname or n.name.partition(".")[0] for n in in_scope if isinstance(n, ast.alias)]
    return names + [n.name for n in in_scope if isinstance(n, ast.FunctionDef)]


def find_local_names(body: Sequence[ast.AST]) -> list[str]:
    """Return the local variables of a function body, also those that only unsupported or dead code binds."""
    names = assigned_names(body)
    for node in walk_scope(body):
        if isinstance(node, ast.ListComp | ast.SetComp | ast.DictComp | ast.GeneratorExp):
            # A `:=` in a comprehension binds its name in the enclosing function.
            names += [inner.target.id for inner in ast.walk(node) if isinstance(inner, ast.NamedExpr)]
        # An import, a class, an `except` or a pattern of `match` has the name that it binds in one of these fields.
        elif name := getattr(node, "asname", None) or getattr(node, "name", None) or getattr(node, "rest", None):
            names.append(name.partition(".")[0])
    return names


def has_jump(nodes: Iterable[ast.AST]) -> bool:
    """Return whether these nodes contain a `break` or a `continue`."""
    return any(isinstance(node, ast.Break | ast.Continue) for node in walk_scope(nodes))


def mentioned_names(*nodes: ast.AST) -> list[str]:
    """Return each occurrence of a name in these nodes."""
    return [n.id for node in nodes for n in ast.walk(node) if isinstance(n, ast.Name)]


def only_selects(node: ast.expr) -> bool:
    """Return whether the expression only selects a part of a variable, as `s.log[k]` does."""
    selections = ast.Name | ast.Attribute | ast.Subscript | ast.Constant | ast.Load
    return all(isinstance(part, selections) for part in ast.walk(node))


def root_name(node: ast.expr) -> str | None:
    """Return "state" for `state.M[i][j]` or `state.T.get(k)`; None if the expression does not begin with a name."""
    while isinstance(node, ast.Subscript | ast.Attribute | ast.Call):
        node = node.func if isinstance(node, ast.Call) else node.value
    return node.id if isinstance(node, ast.Name) else None
