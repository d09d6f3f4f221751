"""Path-by-path symbolic execution: it forks at each `if`, whereas the default interpreter merges both branches."""

from __future__ import annotations

import ast
from collections.abc import Callable, Iterator, Sequence
from typing import TypeVar

from ..smt import terms as t
from ..smt.solver import is_valid
from ..smt.terms import Term
from .queue_scans import ScanInterpreter
from .statements import Flow
from .values import Unsupported

MAX_PATHS = 40


class PathInterpreter(ScanInterpreter):
    """Executes one path. `decisions` says which way each fork goes, and `guard` is the condition of the path."""

    def __init__(self, load: str, location: tuple[str, int], decisions: Sequence[bool]) -> None:
        super().__init__(load, location)
        self.decisions, self.guard, self._forks = list(decisions), t.TRUE, 0

    @property
    def is_certain(self) -> bool:
        """Whether the current code runs exactly once on this path."""
        return self.path is t.TRUE and not self.depth

    def forks_here(self) -> bool:
        """Return whether an `if` in the current function forks instead of merging."""
        return self.is_certain

    def next_decision(self) -> bool:
        """Return the next decision; beyond the given ones, choose True."""
        self._forks += 1
        self.decisions += [True] * (self._forks - len(self.decisions))
        return self.decisions[self._forks - 1]

    def fork(self, test: Term) -> bool:
        """Return the value of the test on this path. Take a decision unless the guard determines it."""
        cases = {True: test, False: t.not_(test)}
        for answer, case in cases.items():
            if case is not t.FALSE and is_valid(t.implies(self.guard, case)):
                return answer
        self.guard = t.and_(self.guard, cases[answer := self.next_decision()])
        return answer

    def require(self, condition: Term, text: str) -> None:
        """Record the condition as a proof obligation under this path's guard."""
        super().require(t.implies(self.guard, condition), text)

    def _if(self, test: Term, yes: Sequence[ast.stmt], no: Sequence[ast.stmt]) -> Flow:
        return super()._if(t.constant(self.fork(test)) if self.forks_here() else test, yes, no)


AnyPath = TypeVar("AnyPath", bound=PathInterpreter)


def explore_paths(follow: Callable[[list[bool]], AnyPath]) -> Iterator[AnyPath]:
    """Yield all paths; `follow` executes the first one that begins with the given decisions. Raises Unsupported."""
    todo: list[list[bool]] = [[]]
    for prefix in todo:
        yield (path := follow(prefix))
        todo += [[*path.decisions[:i], False] for i in range(len(prefix), len(path.decisions))]
        if len(todo) > MAX_PATHS:
            raise Unsupported(f"more than {MAX_PATHS} paths lead to a loop or through it", "use fewer `if` statements")
