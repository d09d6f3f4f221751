"""Translates a *prompt* protocol: copies leave in their `send`, and `receive` delivers its copy or lets it wait.

The proof shows that the protocol is prompt. So no process receives its own copy, and code for that case is skipped.
"""

from __future__ import annotations

import ast
from contextlib import suppress

from precede.models import Model, Packet

from . import scopes
from . import terms as t
from . import values as v
from .algorithm import DEST, ME, NUMBER, SENDER
from .looping import lift_with_loops
from .protocol import FROM, Handler, MethodRun, Protocol, lift_protocol
from .repetitions import RecursiveRun
from .solver import valid
from .statements import ONE_TURN, Flow
from .stepwise import Call, Stepwise
from .terms import Term
from .values import Outside, Value

FROM_OTHER = "the signal comes from another process"
ALONE = "when a copy is received, no stored entry is ready beside it"
_SETTLED = {
    t.eq(SENDER, ME): t.FALSE, t.eq(ME, SENDER): t.FALSE,
    DEST(ME, NUMBER, ME): t.FALSE, DEST(SENDER, NUMBER, ME): t.TRUE,
}  # fmt: skip


class _ToOthers(MethodRun):
    """The interpreter for a method that receives no packet from its own process, and no copy to relay."""

    guard = t.TRUE
    """The condition of the current path, in subclasses that follow only one path."""

    def compared(self, op: type[ast.cmpop], a: Value, b: Value) -> Term:
        """Evaluate `a op b`, using the knowledge that packets come from other processes."""
        if (found := super().compared(op, a, b)) in (t.eq(FROM, ME), t.eq(ME, FROM)):
            self.need(t.not_(found), FROM_OTHER)
            return t.FALSE
        return _SETTLED.get(found, found)

    def value(self, node: ast.expr) -> Value:
        """Evaluate an expression, and unwrap a value that cannot be None here, so that a signal can carry it."""
        found = super().value(node)
        is_there = isinstance(found, v.Maybe) and valid(t.implies(t.and_(self.guard, self.path), found.test))
        return found.value if is_there else found


class _Whole(_ToOthers, RecursiveRun):
    """Translates each method as one step, except for its recursive calls."""


class _Call(_ToOthers, Call):
    """Executes one path through a method, up to its loop."""


class _Receipt(_Call):
    """For a `receive` that buffers its packet and loops: the first iteration delivers it, as part of the step."""

    _in_first_turn = False
    _packet: Value = None

    def statement(self, node: ast.stmt) -> Flow:
        if isinstance(node, ast.While) and self.forks_here() and not node.orelse and not scopes.jumps(node.body):
            self._in_first_turn = True
            flow, self._in_first_turn = self._if(self._condition(node.test), node.body, []), False
            if flow != (t.TRUE, []):
                raise Outside("the loop returns", "return after it")
        return super().statement(node)

    def call(self, function: Value, args: list[Value], keywords: dict[str, Value]) -> Value:
        self._packet = self._packet or next((x for x in args if v.is_a(x, Packet)), None)
        return super().call(function, args, keywords)

    def _offers_packet(self, items: Value) -> bool:
        """Return whether the first iteration chooses among packets. If so, require the received one alone."""
        if not self._in_first_turn or not all(v.is_a(b.item, Packet) for b in v.branches(items)):
            return False
        self.need(t.and_(v.truth(items), v.subset(items, v.pair(self._packet))), ALONE)
        return True

    def head(self, items: Value, alone: bool = False) -> Value:
        return self._packet if not alone and self._offers_packet(items) else super().head(items, alone)

    def _best_item(self, op: str, items: Value, key: Value) -> Value:
        if not self._offers_packet(items):
            return super()._best_item(op, items, key)
        if key is not None:
            self.call(key, [self._packet], {})  # it must raise no error
        return self._packet


class _InTurns(Stepwise):
    def call_class(self, handler: Handler) -> type[Call]:
        return _Call


class _AfterReceipt(Stepwise):
    def call_class(self, handler: Handler) -> type[Call]:
        return _Receipt if handler.name == "receive" else _Call


def lift_prompt(model: Model, load: str) -> Protocol:
    """Translate a prompt protocol; each recursive call or `while` iteration is a step. Raises Unsupported."""
    try:
        found = lift_protocol(model, load, _Whole)
    except Outside as error:
        with suppress(*() if "`while" in error.what else (Outside,)):  # report the error that says more
            return _with_loops(model, load)
        raise
    return _with_loops(model, load) if _relies_on(found, ONE_TURN) else found


def without_own_copies(model: Model, load: str, protocol: Protocol) -> Protocol:
    """Return the protocol for runs without messages to oneself. It is simpler if only those fill a buffer."""
    if protocol.relays or not _relies_on(protocol, ONE_TURN):
        return protocol
    simpler = lift_protocol(model, load, _ToOthers)
    return protocol if _relies_on(simpler, ONE_TURN) or _relies_on(simpler, FROM_OTHER) else simpler


def _relies_on(protocol: Protocol, text: str) -> bool:
    return any(one.text == text for handler in protocol.handlers for one in handler.obligations)


def _with_loops(model: Model, load: str) -> Protocol:
    found = lift_with_loops(model, load, _InTurns)
    delivers = all(move.deliveries for move in found.handler("receive").moves)
    return found if delivers else lift_with_loops(model, load, _AfterReceipt)
