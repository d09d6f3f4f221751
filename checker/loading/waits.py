"""Finds out which branch of an `if` waits and which one proceeds.

Papers say "wait until ready". Models write `if late: return None`, `if ready: ... else: return None`, or a chain of
tests. So branches are ranked by what they can return: no step, a step without a delivery, or a step that delivers.
"""

from __future__ import annotations

import ast
from collections.abc import Callable, Sequence
from functools import cache

Answers = frozenset[int]
"""The ranks of the values that a piece of code can return: `NOTHING` < `HOLDS` (buffers the message) < `DELIVERS`."""
Known = frozenset[tuple[str, Answers]]
"""For each local name, the ranks of the values that it may hold."""
After = Callable[[Known], Answers]

NOTHING, HOLDS, DELIVERS = 0, 1, 2
Function = ast.FunctionDef | ast.AsyncFunctionDef


def is_nothing(value: ast.expr | None) -> bool:
    """Return whether a returned expression means that no step is possible: None, or an empty tuple or list."""
    if value is None or (isinstance(value, ast.Constant) and value.value is None):
        return True
    return isinstance(value, ast.Tuple | ast.List) and not value.elts


def side_that_goes_on(node: ast.If, function: Function) -> bool | None:
    """Return True if the body of `node` ranks higher than its other branch, False if lower, and None if they tie. The
    other branch is the `else`, or the code that follows."""
    body, other = _Reading(node).sides(function)
    return None if body == other else body > other


def expression_that_goes_on(value: ast.IfExp) -> bool | None:
    """Like `proceeding_branch`, for a conditional expression `value if test else other`."""
    body, other = _reach(_answers(value.body, frozenset())), _reach(_answers(value.orelse, frozenset()))
    return None if body == other else body > other


class _Reading:
    """Follows all paths through a function, and collects the ranks that each branch of one `if` can return."""

    def __init__(self, node: ast.If) -> None:
        self._node = node
        self._body: Answers = frozenset()
        self._other: Answers = frozenset()

    def sides(self, function: Function) -> tuple[tuple[int, int], tuple[int, int]]:
        """Return the sort keys of the body and of the other branch."""
        self._block(function.body, lambda _: frozenset({NOTHING}))(frozenset())
        return _reach(self._body), _reach(self._other)

    def _block(self, statements: Sequence[ast.stmt], after: After) -> After:
        for statement in reversed(statements):
            after = cache(self._statement(statement, after))
        return after

    def _statement(self, statement: ast.stmt, after: After) -> After:
        """Return the continuation from `statement` on, given the continuation `after` of the code that follows it."""
        if isinstance(statement, ast.Return):
            return lambda known: _answers(statement.value, known)
        if isinstance(statement, ast.Raise):
            return lambda _: frozenset()
        if isinstance(statement, ast.If):
            return self._if(statement, after)
        if isinstance(statement, ast.Assign | ast.AnnAssign) and statement.value is not None:
            return _assigned(statement, statement.value, after)
        if isinstance(statement, ast.Expr) and isinstance(statement.value, ast.Yield | ast.YieldFrom):
            value = statement.value.value
            return lambda known: _answers(value, known) | after(known)
        blocks = [getattr(statement, name, []) for name in ("body", "orelse", "finalbody")]
        blocks += [part.body for part in (*getattr(statement, "handlers", ()), *getattr(statement, "cases", ()))]
        if isinstance(statement, Function | ast.ClassDef) or not any(blocks):
            return after
        inner = [self._block(block, after) for block in blocks if block]
        return lambda known: after(known).union(*(block(known) for block in inner))

    def _if(self, statement: ast.If, after: After) -> After:
        body, other = self._block(statement.body, after), self._block(statement.orelse, after)

        def answers(known: Known) -> Answers:
            if statement is self._node:
                self._body |= body(known)
                self._other |= other(known)
            return body(known) | other(known)

        return answers


def _assigned(statement: ast.Assign | ast.AnnAssign, value: ast.expr, after: After) -> After:
    """Track an assignment to a name that may be returned later."""
    targets = statement.targets if isinstance(statement, ast.Assign) else [statement.target]
    names = {target.id for target in targets if isinstance(target, ast.Name)}
    if not names:
        return after

    def answers(known: Known) -> Answers:
        others = {(name, levels) for name, levels in known if name not in names}
        found = _answers(value, known)
        is_step = found != {DELIVERS} or _is_step(value)
        return after(frozenset(others | ({(name, found) for name in names} if is_step else set())))

    return answers


def _answers(value: ast.expr | None, known: Known) -> Answers:
    """Return the ranks of a returned expression. An expression of unknown form counts as a delivery."""
    if is_nothing(value):
        return frozenset({NOTHING})
    if isinstance(value, ast.IfExp):
        return _answers(value.body, known) | _answers(value.orelse, known)
    if isinstance(value, ast.Name):
        return dict(known).get(value.id, frozenset({DELIVERS}))
    if isinstance(value, ast.Call) and _is_step(value):
        delivers = len(value.args) > 2 or any(k.arg in ("delivered", None) for k in value.keywords)
        return frozenset({DELIVERS if delivers or any(isinstance(a, ast.Starred) for a in value.args) else HOLDS})
    return frozenset({DELIVERS})


def _is_step(value: ast.expr) -> bool:
    return isinstance(value, ast.Call) and isinstance(value.func, ast.Name) and value.func.id == "Step"


def _reach(answers: Answers) -> tuple[int, int]:
    """Return the lowest and the highest rank of a branch. A branch that only raises sorts first."""
    return (min(answers), max(answers)) if answers else (-1, -1)
