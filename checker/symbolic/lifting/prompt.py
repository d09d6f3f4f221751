"""The lifting of a *prompt* protocol: copies leave in their `send`, and `receive` delivers its copy or lets it wait.

The proof shows that the protocol is prompt. So no process gets a copy of its own, and code for that case is skipped.
"""

from __future__ import annotations

import ast

from precede.models import Model

from . import terms as t
from . import values as v
from .algorithm import DEST, ME, NUMBER, SENDER
from .protocol import MethodRun, Protocol, lift_protocol
from .repetitions import RecursiveRun
from .solver import valid
from .terms import Term
from .values import Value

_SETTLED = {
    t.eq(SENDER, ME): t.FALSE, t.eq(ME, SENDER): t.FALSE,
    DEST(ME, NUMBER, ME): t.FALSE, DEST(SENDER, NUMBER, ME): t.TRUE,
}  # fmt: skip


class _Prompt(MethodRun):
    guard = t.TRUE
    """When the code takes this path, where only one path is followed."""

    def compared(self, op: type[ast.cmpop], a: Value, b: Value) -> Term:
        return _SETTLED.get(found := super().compared(op, a, b), found)

    def value(self, node: ast.expr) -> Value:
        """A value that has been tested against None loses its None, so that a signal can carry it."""
        found = super().value(node)
        is_there = isinstance(found, v.Maybe) and valid(t.implies(t.and_(self.guard, self.path), found.test))
        return found.value if is_there else found


class _Whole(_Prompt, RecursiveRun):
    """Each method is one step, but for its recursive calls."""


def lift_prompt(model: Model, load: str) -> Protocol:
    """The formulas of a prompt protocol; each turn of a recursion is a step. Raises Outside."""
    return lift_protocol(model, load, _Whole)
