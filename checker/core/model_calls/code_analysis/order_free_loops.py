"""Recognises the loops that give one result for every order of their items.

Repeating a call with its sets in other orders is needless for an *order-free* loop, such as the first of these:

    total = 0                       order = []
    for d in pending:               for d in pending:
        total += clock[d]               order.append(d)

Its body changes nothing but *accumulators* like `total`, by operations that commute.
"""

import ast
from collections import defaultdict
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from ...code.grammar import build_pair
from ...code.source import Definition
from .effects import (
    COLLECTION_BUILDERS,
    Comprehension,
    Effects,
    Scope,
    assigned_value,
    is_label_code,
    list_targets,
    walk,
)


class _Kind(NamedTuple):
    """A way to accumulate: the type that the variable `holds`, and the `operation` on it."""

    holds: type
    operation: str


_UNION, _DIFFERENCE, _SUM = _Kind(set, "union"), _Kind(set, "difference"), _Kind(int, "sum")


def is_order_free(effects: Effects, scope: Scope, loop: ast.For) -> bool:
    """Return whether a loop, with its inner loops, has the same outcome for every order of the items.

    Its body may test, set variables that last for one iteration, yield or return a constant, and accumulate (add to
    a set, count, take a maximum) in new variables that it does not read otherwise. The order in which it yields values
    or adds keys to a dict may still vary. `scope` is the function around the loop.
    """
    body = _summarise_loop(scope, loop, effects.has_exact_sums)
    if body is None or not effects.may_ignore_order:
        return False
    if any(effects.has_effect(scope, expression) for expression in body.expressions):
        return False
    if not body.has_independent_iterations():
        return False
    # After the loop, a temporary holds the value of whichever item came last.
    if any(body.temporaries & _free_reads(block) for block in ([loop], *_blocks_after(scope, loop))):
        return False
    return all(_is_new_accumulator(scope, loop, name, kind) for name, (kind,) in body.accumulators.items())


@dataclass
class _LoopBody:
    """What the statements of a loop do, with those of the loops in it."""

    accumulators: dict[str, set[_Kind]] = field(default_factory=lambda: defaultdict(set))
    """For each variable that accumulates, the kinds of its `_Accumulation`s."""
    outputs: set[str] = field(default_factory=set)
    """The ways in which the loop gives a result: "yield", or the text of a `return` of a constant."""
    temporaries: set[str] = field(default_factory=set)
    """The variables that are simply assigned."""
    expressions: list[ast.expr] = field(default_factory=list)
    """Everything that the statements evaluate."""

    def has_independent_iterations(self) -> bool:
        """Return whether the statements commute with each other, and none reads what an accumulator holds so far."""
        if len(self.outputs) > 1 or any(len(kinds) > 1 for kinds in self.accumulators.values()):
            return False
        if not self.temporaries.isdisjoint(self.accumulators):
            return False
        nodes = [node for expression in self.expressions for node in walk(expression)]
        reads_accumulator = any(isinstance(node, ast.Name) and node.id in self.accumulators for node in nodes)
        return not reads_accumulator and not any(isinstance(n, ast.Yield | ast.YieldFrom | ast.Lambda) for n in nodes)


def _summarise_loop(scope: Scope, loop: ast.For, has_exact_sums: bool) -> _LoopBody | None:
    """Return what a loop does; None if it has a statement that `is_order_free` does not allow."""
    body = _LoopBody()
    for node in _statements([loop]):
        accumulation = _accumulation(scope, node)
        if accumulation and (has_exact_sums or accumulation.kind != _SUM):
            body.accumulators[accumulation.variable].add(accumulation.kind)
            body.expressions += accumulation.operands
        elif isinstance(node, ast.For) and not node.orelse and (names := _target_names(node.target)):
            body.temporaries |= names
            body.expressions.append(node.iter)
        elif isinstance(node, ast.Assign) and all(targets := [*map(_target_names, node.targets)]):
            body.temporaries.update(*targets)
            body.expressions.append(node.value)
        elif isinstance(node, ast.If | ast.Assert):
            body.expressions.append(node.test)
        elif isinstance(node, ast.Expr) and isinstance(node.value, ast.Yield) and node.value.value:
            body.outputs.add("yield")
            body.expressions.append(node.value.value)
        elif isinstance(node, ast.Return) and isinstance(node.value, ast.Constant | None):
            body.outputs.add(ast.unparse(node))
        elif not isinstance(node, ast.Pass | ast.Continue | ast.Raise):
            return None
    return body


class _Accumulation(NamedTuple):
    """A statement that commutes with all statements of the same `kind`, such as `total += x`."""

    variable: str
    kind: _Kind
    operands: list[ast.expr]


def _accumulation(scope: Scope, node: ast.stmt) -> _Accumulation | None:
    """Recognise `r.add(x)`, `d.setdefault(k, set()).add(x)`, `n += x`, `found = True`, `n = max(n, x)` and the like."""
    # The kind of a minimum or maximum includes the function's name, since `min` and `max` do not commute.
    match node:
        case ast.Expr(ast.Call(ast.Attribute(ast.Name(name), "add" | "update"), [value], [])):
            return _Accumulation(name, _UNION, [value])
        case ast.Expr(
            ast.Call(ast.Attribute(ast.Call(ast.Attribute(ast.Name(name), "setdefault"), [key, new]), "add"), [value])
        ) if scope.calls(new, set) and ast.unparse(new).endswith("()"):
            return _Accumulation(name, _Kind(dict, "union"), [key, value])
        case ast.Expr(ast.Call(ast.Attribute(ast.Name(name), "discard"), [value], [])):
            return _Accumulation(name, _DIFFERENCE, [value])
        case ast.AugAssign(ast.Name(name), ast.BitOr() | ast.Sub() as operator, value):
            return _Accumulation(name, _UNION if isinstance(operator, ast.BitOr) else _DIFFERENCE, [value])
        case ast.AugAssign(ast.Name(name), ast.Add(), value):
            return _Accumulation(name, _SUM, [value])
        case ast.Assign([ast.Name(name)], ast.Constant(bool(flag))):
            return _Accumulation(name, _Kind(int, f"= {flag}"), [])
        case ast.Assign([target], ast.Call(function, [first, second], [])) if scope.calls(node.value, min, max):
            # `n = max(n, x)` or `d[k] = max(d.get(k, 0), x)`, with the arguments in either order.
            for old, new in ((first, second), (second, first)):
                match target, old:
                    case ast.Name(name), ast.Name(same) if name == same:
                        return _Accumulation(name, _Kind(int, ast.unparse(function)), [new])
                    case (
                        ast.Subscript(ast.Name(name), key),
                        ast.Call(ast.Attribute(ast.Name(same), "get"), [same_key, ast.Constant(int(default))], []),
                    ) if name == same and ast.dump(key) == ast.dump(same_key):
                        return _Accumulation(name, _Kind(dict, f"{ast.unparse(function)} from {default}"), [key, new])
    return None


def _is_new_accumulator(scope: Scope, loop: ast.For, name: str, kind: _Kind) -> bool:
    """Return whether `name` gets a new value of the right type before `loop`, and nothing else can refer to it."""
    for statement in _code_before(scope, loop):
        if any(isinstance(node, ast.Name) and node.id == name for node in walk(statement)):
            value = assigned_value(statement)
            if value is None or _target_names(list_targets(statement)[0]) != {name} or name in _captured_names(scope):
                return False
            if kind.holds is set:
                return isinstance(value, ast.Set | ast.SetComp) or scope.calls(value, set, frozenset)
            if kind.holds is dict:
                return isinstance(value, ast.Dict) and not value.keys
            return isinstance(value, ast.Constant) and isinstance(value.value, int)
    return False


def _code_before(scope: Scope, node: ast.AST) -> Iterator[ast.AST]:
    """Yield the statements and tests that have run just before a statement, the latest first."""
    block = _block_of(scope, node)
    yield from (statement for statement in reversed(block[: block.index(node)]) if not is_label_code(statement))
    if isinstance(parent := scope.parents[id(node)], ast.If):
        yield parent.test
        yield from _code_before(scope, parent)


def _captured_names(scope: Scope) -> set[str]:
    """Return the names that inner functions and generators read, or that belong to another scope."""
    lazy = [node for node in scope.nodes[1:] if isinstance(node, Definition | ast.GeneratorExp)]
    # A generator inside `sum(...)` or the like is consumed at once, so it cannot read a variable later.
    consumers = *COLLECTION_BUILDERS, any, all, sum, min, max
    lazy = [node for node in lazy if not scope.calls(scope.parents[id(node)], *consumers)]
    declared = [name for node in scope.nodes if isinstance(node, ast.Global | ast.Nonlocal) for name in node.names]
    return _free_reads(lazy) | set(declared)


def _blocks_after(scope: Scope, node: ast.AST) -> Iterator[list[Any]]:
    """Yield the code that may run after a statement: the rests of the enclosing blocks, and the enclosing loops."""
    yield [ast.Name(name, ast.Load()) for name in _captured_names(scope)]
    while not isinstance(node, Definition):
        block = _block_of(scope, node)
        yield block[block.index(node) + 1 :]
        node = scope.parents[id(node)]
        if isinstance(node, ast.For | ast.While):
            yield from ([node], node.orelse)


def _block_of(scope: Scope, node: ast.AST) -> list[Any]:
    children = (value for _, value in ast.iter_fields(scope.parents[id(node)]))
    return next(value for value in children if isinstance(value, list) and node in value)


def _free_reads(nodes: Iterable[ast.AST], bound: frozenset[str] = frozenset()) -> set[str]:
    """Return the names that a sequence of statements or expressions may read before it has assigned them.

    `bound` are the names that are assigned for certain at its start.
    """
    free: set[str] = set()
    for node in nodes:
        if is_label_code(node):
            continue
        if isinstance(node, ast.Name):
            if not isinstance(node.ctx, ast.Store) and node.id not in bound:
                free.add(node.id)
        elif isinstance(node, ast.For):
            free |= _free_reads([node.iter, node.target, *node.orelse], bound)
            free |= _free_reads(node.body, bound | _target_names(node.target))
        elif isinstance(node, Comprehension):
            inner = bound
            for clause in node.generators:
                free |= _free_reads([clause.iter], inner)
                inner |= _target_names(clause.target)
                free |= _free_reads(clause.ifs, inner)
            free |= _free_reads(build_pair(node).elts if isinstance(node, ast.DictComp) else [node.elt], inner)
        else:
            for _, value in ast.iter_fields(node):
                parts = value if isinstance(value, list) else [value]
                free |= _free_reads([part for part in parts if isinstance(part, ast.AST)], bound)
            if isinstance(node, ast.AugAssign):
                free |= _target_names(node.target) - bound
            elif isinstance(node, ast.Assign):
                bound = bound.union(*map(_target_names, node.targets))
    return free


def _statements(block: list[Any]) -> Iterator[ast.stmt]:
    """Yield the statements of a block, with those in its `for` and `if` statements."""
    for node in block:
        if not is_label_code(node):
            yield node
            if isinstance(node, ast.For | ast.If):
                yield from _statements(node.body + node.orelse)


def _target_names(target: ast.AST) -> set[str]:
    """Return the names that an assignment to `target` binds; none if it also assigns an item or attribute."""
    nodes = [*ast.walk(target)]
    if any(isinstance(node, ast.Attribute | ast.Subscript) for node in nodes):
        return set()
    return {node.id for node in nodes if isinstance(node, ast.Name)}
