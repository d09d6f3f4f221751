"""Finds out which branch of an `if` waits and which one proceeds, so that `precede ablate` can remove the wait.

Papers say "wait until ready". Models write `if late: return None`, `if ready: ... else: return None`, or a chain of
tests. So branches are ranked by what they can return: no step, a step without a delivery, or a step that delivers.

    if late:
        return None                        # the body can return {NOTHING}
    return Step(state, (), [message])      # the other branch {DELIVERS}, so it is the one that proceeds

The code is read, not run. A branch may return only later, or through a variable, so each statement is turned into a
`Continuation`: a function from what the variables may hold there to what the rest of the code may return.
"""

import ast
from collections.abc import Callable, Sequence
from functools import cache

Ranks = frozenset[int]
"""The ranks of the values that a piece of code can return: `NOTHING` < `HOLDS` (buffers the message) < `DELIVERS`."""
Environment = frozenset[tuple[str, Ranks]]
"""For each local name, the ranks of the values that it may hold."""
Continuation = Callable[[Environment], Ranks]
"""The rest of a function from some statement on: maps the environment there to the ranks that it can return."""

NOTHING, HOLDS, DELIVERS = 0, 1, 2
Function = ast.FunctionDef | ast.AsyncFunctionDef


def is_no_step(value: ast.expr | None) -> bool:
    """Return whether a returned expression means that no step is possible: None, or an empty tuple or list."""
    if value is None or (isinstance(value, ast.Constant) and value.value is None):
        return True
    return isinstance(value, ast.Tuple | ast.List) and not value.elts


def list_blocks(statement: ast.stmt | ast.Module) -> list[list[ast.stmt]]:
    """Return the blocks of statements directly inside a statement, such as the two branches of an `if`."""
    blocks = [getattr(statement, name, []) for name in ("body", "orelse", "finalbody")]
    blocks += [part.body for part in (*getattr(statement, "handlers", ()), *getattr(statement, "cases", ()))]
    return [block for block in blocks if block]


def proceeding_branch(node: ast.If, function: Function) -> bool | None:
    """Return True if the body of `node` ranks higher than its other branch, False if lower, and None if they tie. The
    other branch is the `else`, or the code that follows."""
    analysis = _BranchAnalysis(node)
    whole_function = analysis.analyse_block(function.body, after=lambda _: frozenset({NOTHING}))
    whole_function(frozenset())  # on its way, this collects the ranks of both branches
    body, other = _sort_key(analysis.body), _sort_key(analysis.other)
    return None if body == other else body > other


def proceeding_operand(value: ast.IfExp) -> bool | None:
    """Like `proceeding_branch`, for a conditional expression `value if test else other`."""
    body, other = (_sort_key(_rank_expression(part, frozenset())) for part in (value.body, value.orelse))
    return None if body == other else body > other


class _BranchAnalysis:
    """Follows all paths through a function, and collects the ranks that each branch of one `if` can return."""

    def __init__(self, node: ast.If) -> None:
        self._node = node
        self.body: Ranks = frozenset()
        self.other: Ranks = frozenset()

    def analyse_block(self, statements: Sequence[ast.stmt], after: Continuation) -> Continuation:
        """Return the continuation from the start of a block. It is built backwards, and cached since paths rejoin."""
        for statement in reversed(statements):
            after = cache(self._analyse_statement(statement, after))
        return after

    def _analyse_statement(self, statement: ast.stmt, after: Continuation) -> Continuation:
        """Return the continuation from `statement` on, given the continuation `after` of the code that follows it."""
        if isinstance(statement, ast.Return):
            return lambda variables: _rank_expression(statement.value, variables)
        if isinstance(statement, ast.Raise):
            return lambda _: frozenset()
        if isinstance(statement, ast.If):
            return self._analyse_if(statement, after)
        if isinstance(statement, ast.Assign | ast.AnnAssign) and statement.value is not None:
            return _analyse_assignment(statement, statement.value, after)
        if isinstance(statement, ast.Expr) and isinstance(statement.value, ast.Yield | ast.YieldFrom):
            value = statement.value.value
            return lambda variables: _rank_expression(value, variables) | after(variables)
        blocks = list_blocks(statement)
        if isinstance(statement, Function | ast.ClassDef) or not blocks:
            return after
        inner = [self.analyse_block(block, after) for block in blocks]
        return lambda variables: after(variables).union(*(block(variables) for block in inner))

    def _analyse_if(self, statement: ast.If, after: Continuation) -> Continuation:
        body, other = self.analyse_block(statement.body, after), self.analyse_block(statement.orelse, after)

        def ranks(variables: Environment) -> Ranks:
            if statement is self._node:
                self.body |= body(variables)
                self.other |= other(variables)
            return body(variables) | other(variables)

        return ranks


def _analyse_assignment(statement: ast.Assign | ast.AnnAssign, value: ast.expr, after: Continuation) -> Continuation:
    targets = statement.targets if isinstance(statement, ast.Assign) else [statement.target]
    names = {target.id for target in targets if isinstance(target, ast.Name)}
    if not names:
        return after

    def ranks(variables: Environment) -> Ranks:
        others = {(name, held) for name, held in variables if name not in names}
        value_ranks = _rank_expression(value, variables)
        # An unknown name counts as a delivery anyway, so other values are not recorded: that keeps environments few.
        is_step = value_ranks != {DELIVERS} or _is_step_constructor(value)
        return after(frozenset(others | ({(name, value_ranks) for name in names} if is_step else set())))

    return ranks


def _rank_expression(value: ast.expr | None, variables: Environment) -> Ranks:
    """Return the ranks of a returned expression. An expression of unknown form counts as a delivery."""
    if is_no_step(value):
        return frozenset({NOTHING})
    if isinstance(value, ast.IfExp):
        return _rank_expression(value.body, variables) | _rank_expression(value.orelse, variables)
    if isinstance(value, ast.Name):
        return dict(variables).get(value.id, frozenset({DELIVERS}))
    if isinstance(value, ast.Call) and _is_step_constructor(value):
        # `delivered` is the third parameter of Step, and may also hide in `*` or `**` arguments.
        delivers = len(value.args) > 2 or any(k.arg in ("delivered", None) for k in value.keywords)
        return frozenset({DELIVERS if delivers or any(isinstance(a, ast.Starred) for a in value.args) else HOLDS})
    return frozenset({DELIVERS})


def _is_step_constructor(value: ast.expr) -> bool:
    return isinstance(value, ast.Call) and isinstance(value.func, ast.Name) and value.func.id == "Step"


def _sort_key(ranks: Ranks) -> tuple[int, int]:
    """Return the lowest and the highest rank of a branch. A branch that only raises sorts first."""
    return min(ranks, default=NOTHING - 1), max(ranks, default=NOTHING - 1)
