"""Removes one step of an algorithm from a model's syntax tree, so that `precede ablate` can check the model without it.

A *labelled step* is all statements that have one label. To remove it means:

- An assignment leaves its targets unchanged. In a tuple of targets, those without a value yet are still assigned.
- `x += y`, an expression, a `yield`, a `for` and a `return` of no step are skipped.
- A wait condition is disabled: if one branch of an `if` returns no step or delivers nothing, the other branch is always
  taken. `return None if late else step` returns the step.
- Any other `if` always takes its first branch, unless that is an early `return`, which is skipped.
- A variable's first assignment, a function's result and a `while` cannot be removed.
"""

import ast
from collections.abc import Iterator, Sequence
from copy import deepcopy
from dataclasses import dataclass
from functools import lru_cache
from types import CodeType

from precede.checker.core.code.source import compile_rewritten
from precede.checker.core.loading.labels import LabelledStatement, ModuleLabels, instrument
from precede.checker.core.loading.waits import Function, is_no_step, list_blocks, proceeding_branch, proceeding_operand

DUMMY_NAME = "__dropped__"
"""A variable that takes the values which a removed assignment would have stored."""


@dataclass(frozen=True)
class LabelledStep:
    """All statements with one label; several statements are branches or parts of one step."""

    label: str
    statements: tuple[LabelledStatement, ...]
    texts: tuple[str, ...]
    """The first line of each statement, without the label."""


@dataclass(frozen=True)
class AblatedModule:
    """A module compiled without one step. `removed` counts the removed statements; `obstacles` says why others stay."""

    code: CodeType
    removed: int
    obstacles: tuple[str, ...]


def find_labelled_steps(source: str, filename: str, owners: set[str]) -> tuple[LabelledStep, ...]:
    """Return the labelled steps in the classes named in `owners` and in the module's functions, in source order."""
    labels, texts = _read_labels(source, filename)
    return tuple(
        LabelledStep(label, tuple(statements), tuple(texts[statement.line] for statement in statements))
        for label, statements in labels.group_by_label(owners).items()
    )


@lru_cache(maxsize=8)  # each run on a page asks for the same source
def _read_labels(source: str, filename: str) -> tuple[ModuleLabels, dict[int, str]]:
    """Return the labels of a module, and the text of each labelled statement by its line."""
    _, labels = instrument(source, filename)
    by_line = _index_statements(ast.parse(source))
    return labels, {each.line: _format_statement(source, by_line[each.line][0]) for each in labels.statements}


def remove_step(source: str, filename: str, step: LabelledStep) -> AblatedModule:
    """Compile the module without `step`, preserving the line numbers."""
    tree = ast.parse(source, filename)
    by_line = _index_statements(tree)
    replacements: dict[int, ast.stmt] = {}
    obstacles = []
    for statement in step.statements:
        node, function = by_line[statement.line]
        try:
            replacements[id(node)] = _build_replacement(node, function)
        except _CannotRemove as reason:
            obstacles.append(f"{_format_statement(source, node)}: {reason}")
    blocks = [block for parent in ast.walk(tree) if isinstance(parent, ast.stmt) for block in list_blocks(parent)]
    for block in blocks:
        block[:] = [replacements.get(id(node), node) for node in block]
    ast.fix_missing_locations(tree)
    return AblatedModule(compile_rewritten(tree, source, filename), len(replacements), tuple(obstacles))


class _CannotRemove(Exception):
    """A statement cannot be removed mechanically."""


def _index_statements(tree: ast.Module) -> dict[int, tuple[ast.stmt, Function]]:
    """Map each line to the outermost statement within a function that starts there, and to that function."""
    found: dict[int, tuple[ast.stmt, Function]] = {}

    def visit(node: ast.stmt | ast.Module, function: Function | None) -> None:
        for body in list_blocks(node):
            for statement in body:
                if function is not None:
                    found.setdefault(statement.lineno, (statement, function))
                visit(statement, statement if isinstance(statement, Function) else function)

    visit(tree, None)
    return found


def _build_replacement(node: ast.stmt, function: Function) -> ast.stmt:
    """Return the replacement for the statement `node` of `function`."""
    if isinstance(node, ast.If):
        return _fix_branch(node, function)
    if isinstance(node, ast.Return) and not is_no_step(node.value):
        if (step := _disable_wait(node.value)) is None:
            raise _CannotRemove("the function would have nothing to return")
        return ast.copy_location(ast.Return(step), node)
    if isinstance(node, ast.Assign | ast.AnnAssign):
        return _disable_assignment(node, function)
    if isinstance(node, ast.Return | ast.AugAssign | ast.Expr | ast.For | ast.Assert | ast.Raise | ast.Delete):
        return _wrap_in_if_false(node)
    raise _CannotRemove(f"a {type(node).__name__.lower()} statement is more than one step")


def _fix_branch(node: ast.If, function: Function) -> ast.If:
    """Return the `if` with a condition that always selects the same branch."""
    takes_body = proceeding_branch(node, function)  # the branch that does not wait; None if this is no wait condition
    if takes_body is None:
        is_early_return = len(node.body) == 1 and isinstance(node.body[0], ast.Return) and not node.orelse
        takes_body = not is_early_return
    return ast.copy_location(ast.If(_force_condition(node.test, takes_body), node.body, node.orelse), node)


def _force_condition(test: ast.expr, outcome: bool) -> ast.expr:
    """Force a condition to `outcome`. It is still evaluated, for the names that it binds."""
    return ast.BoolOp(ast.Or() if outcome else ast.And(), [test, ast.Constant(outcome)])


def _disable_wait(value: ast.expr | None) -> ast.expr | None:
    """Make an expression such as `None if late else step` always give the step; return None for any other kind."""
    if not isinstance(value, ast.IfExp) or (takes_body := proceeding_operand(value)) is None:
        return None
    body, other = _disable_wait(value.body) or value.body, _disable_wait(value.orelse) or value.orelse
    return ast.IfExp(_force_condition(value.test, takes_body), body, other)


def _disable_assignment(node: ast.Assign | ast.AnnAssign, function: Function) -> ast.stmt:
    """Rewrite an assignment so that all targets that already have a value keep it."""
    bound = _names_bound_before(node, function)
    targets = node.targets if isinstance(node, ast.Assign) else [node.target]
    parts = [part for target in targets for part in _flatten_targets(target)]
    unbound = [p for p in parts if isinstance(p, ast.Name) and p.id not in bound]
    # Three cases follow: every target has a value already, none has, or some have.
    if not unbound:
        return _wrap_in_if_false(node)
    if len(unbound) == len(parts):
        # A first assignment must stay. But in `step = None if late else ...; return step`, the wait can be disabled.
        results = [n.value for n in _walk_scope(function.body) if isinstance(n, ast.Return)]
        returned = {result.id for result in results if isinstance(result, ast.Name)}
        if (step := _disable_wait(node.value)) is not None and returned >= {p.id for p in unbound}:
            changed = deepcopy(node)
            changed.value = step
            return changed
        raise _CannotRemove(f"{' and '.join(p.id for p in unbound)} has no value before it")
    changed = deepcopy(node)
    assert isinstance(changed, ast.Assign)  # an annotated assignment has only one target
    for target in changed.targets:
        _discard_targets(target, {p.id for p in unbound})
    return changed


def _flatten_targets(target: ast.expr) -> list[ast.expr]:
    if isinstance(target, ast.Tuple | ast.List):
        return [part for element in target.elts for part in _flatten_targets(element)]
    return _flatten_targets(target.value) if isinstance(target, ast.Starred) else [target]


def _discard_targets(target: ast.expr, new: set[str]) -> ast.expr:
    """Return the target with every part but the names `new` replaced by a name that nobody reads."""
    if isinstance(target, ast.Tuple | ast.List):
        target.elts = [_discard_targets(element, new) for element in target.elts]
    elif isinstance(target, ast.Starred):
        target.value = _discard_targets(target.value, new)
    elif not (isinstance(target, ast.Name) and target.id in new):
        return ast.copy_location(ast.Name(DUMMY_NAME, ast.Store()), target)
    return target


def _wrap_in_if_false(node: ast.stmt) -> ast.If:
    """Wrap a statement in `if False`, which keeps its names local and a generator a generator."""
    return ast.copy_location(ast.If(ast.Constant(False), [node], []), node)


def _names_bound_before(node: ast.stmt, function: Function) -> set[str]:
    """Return the parameters of the function and the names that it binds above `node`."""
    arguments = function.args
    parameters = (*arguments.posonlyargs, *arguments.args, *arguments.kwonlyargs, arguments.vararg, arguments.kwarg)
    names = {a.arg for a in parameters if a is not None}
    stored = (n for n in _walk_scope(function.body) if isinstance(n, ast.Name) and isinstance(n.ctx, ast.Store))
    return names | {name.id for name in stored if name.lineno < node.lineno}


def _walk_scope(nodes: Sequence[ast.AST]) -> Iterator[ast.AST]:
    """Yield these nodes and their descendants, without entering nested scopes."""
    for node in nodes:
        yield node
        if not isinstance(node, Function | ast.Lambda | ast.ClassDef | ast.comprehension):
            yield from _walk_scope(list(ast.iter_child_nodes(node)))


def _format_statement(source: str, node: ast.stmt) -> str:
    """Return a statement as one line: its source if that is one line, else its header."""
    if node.end_lineno == node.lineno:
        return _cut_from_line(source, node)
    if isinstance(node, ast.If | ast.While) and node.test.end_lineno == node.lineno:
        return f"{type(node).__name__.lower()} {_cut_from_line(source, node.test)}:"
    return ast.unparse(node).splitlines()[0]


def _cut_from_line(source: str, node: ast.stmt | ast.expr) -> str:
    """Return the source of a node on one line. `ast.get_source_segment` splits the lines a character at a time."""
    return source.encode().splitlines()[node.lineno - 1][node.col_offset : node.end_col_offset].decode()
