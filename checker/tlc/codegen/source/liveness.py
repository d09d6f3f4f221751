"""Finds the variables that code may read before it assigns them. A loop need not carry or return any other."""

import ast
from collections.abc import Sequence

from precede.checker.prover.trusted.symexec.introspection.names import assigned_names


def find_read_names(node: ast.AST) -> frozenset[str]:
    """Return the names that a node reads, apart from the variables of its comprehensions and lambdas."""
    if isinstance(node, ast.Name):
        return frozenset(() if isinstance(node.ctx, ast.Store) else (node.id,))
    names = frozenset(name for child in ast.iter_child_nodes(node) for name in find_read_names(child))
    match node:
        case ast.AugAssign(ast.Name(name)):
            return names | {name}
        case ast.Lambda() | ast.FunctionDef():
            return names - {argument.arg for argument in node.args.args}
        case ast.ListComp() | ast.SetComp() | ast.DictComp() | ast.GeneratorExp():
            own = assigned_names(loop.target for loop in node.generators)
            return names.difference(own) | find_read_names(node.generators[0].iter)
    return names


def find_live_names(block: Sequence[ast.stmt]) -> frozenset[str]:
    """Return the names whose value before the block may be read in it."""
    live: frozenset[str] = frozenset()
    for node in reversed(block):
        match node:
            case ast.Assign(targets):
                live = live.difference(assigned_names(targets)) | find_read_names(node)
            case ast.For(target, items, body, otherwise):
                inside = find_live_names(body).difference(assigned_names([target]))
                live |= find_read_names(items) | inside | find_live_names(otherwise)
            case ast.If(test, body, otherwise) | ast.While(test, body, otherwise):
                live |= find_live_names(body) | find_live_names(otherwise)
                live = live.difference(_list_assigned_first(test)) | find_read_names(test)
            case _:
                live |= find_read_names(node)
    return live


def _list_assigned_first(test: ast.expr) -> list[str]:
    """Return the x of a test that begins with `(x := ...)`."""
    match test:
        case ast.NamedExpr(ast.Name(name)):
            return [name]
        case ast.Compare(first) | ast.BoolOp(_, [first, *_]):
            return _list_assigned_first(first)
    return []


def count_traversals(name: str, block: Sequence[ast.AST]) -> int:
    """Return how often the block may use an iterator other than by `next`. 2 or more stands for "repeatedly"."""
    total = 0
    for node in block:
        match node:
            case ast.Name(read, ast.Load()):
                total += read == name
            case ast.Call(ast.Name("next"), [ast.Name(), *_]):
                pass
            case ast.Assign([ast.Name(target)], source) if target == name:
                return total + count_traversals(name, [source])
            case ast.If(test, then, otherwise):
                total += max(count_traversals(name, [test, *side]) for side in (then, otherwise))
            case _:
                total += count_traversals(name, [*ast.iter_child_nodes(node)])
                total += count_traversals(name, _list_repeated_parts(node))
    return total


def _list_repeated_parts(node: ast.AST) -> Sequence[ast.AST]:
    match node:
        case ast.For():
            return node.body
        case ast.While():
            return [node.test, *node.body]
        case ast.ListComp() | ast.SetComp() | ast.DictComp() | ast.GeneratorExp():
            first = node.generators[0]
            return [*first.ifs, *(part for part in ast.iter_child_nodes(node) if part is not first)]
    return []


def find_captured_names(block: Sequence[ast.stmt]) -> frozenset[str]:
    """Return the names that the local functions of a block read, which they may do at any time."""
    nodes = (node for statement in block for node in ast.walk(statement))
    functions = (node for node in nodes if isinstance(node, ast.Lambda | ast.FunctionDef))
    return frozenset(name for function in functions for name in find_read_names(function))
