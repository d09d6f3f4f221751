"""Translates a model's Python methods into formulas, assuming that the model is *prompt*: `send` transmits its message
at once, and `receive` either delivers the copy that it gets (a message to one destination) or leaves it in the network.

The assumption gives simpler formulas, and the proof then checks it. For example, no process receives its own copy, so
`if message.sender == me:` is dead code. ME takes the step; it receives message NUMBER of SENDER, transmitted by FROM.

`translate_prompt` tries three interpreters in turn, until one fits the model:
1. `_WholeMethodInterpreter`: a call of a method is one step, so a `while` loop may run at most once.
2. `_StepPerIteration`: each iteration is a further step. A `_PromptPath` runs each path through the method.
3. `_FirstIterationInReceive`: as 2, but `receive` includes the first iteration. A `_ReceivePath` runs its paths.
"""

from __future__ import annotations

import ast
from contextlib import suppress

from precede.models import Model, Packet
from ..smt import terms as smt
from ..smt.solver import is_valid
from ..smt.terms import Term
from . import scopes
from . import values as sym
from .algorithm import DEST, ME, NUMBER, SENDER
from .buffer_loops import MethodPath, StepwiseInterpreter, translate_with_loops
from .protocol import FROM, Handler, MethodInterpreter, SymbolicProtocol, translate_protocol
from .recursion import RecursionInterpreter
from .statements import FALLS_THROUGH, ONE_ITERATION, Flow
from .values import Unsupported, Value

FROM_OTHER_PROCESS = "the signal comes from another process"
ONLY_PACKET_READY = "when a copy is received, no stored entry is ready beside it"
_KNOWN_COMPARISONS = {
    smt.eq(SENDER, ME): smt.FALSE, smt.eq(ME, SENDER): smt.FALSE,
    DEST(ME, NUMBER, ME): smt.FALSE, DEST(SENDER, NUMBER, ME): smt.TRUE,
}  # fmt: skip


class _NoSelfSendInterpreter(MethodInterpreter):
    """The common base class: it assumes that packets come from other processes, and that none is to be relayed."""

    guard = smt.TRUE
    """The condition of the current path, in subclasses that follow only one path."""

    def compare(self, op: type[ast.cmpop], a: Value, b: Value) -> Term:
        """Evaluate `a op b`, using the knowledge that packets come from other processes."""
        if (found := super().compare(op, a, b)) in (smt.eq(FROM, ME), smt.eq(ME, FROM)):
            self.require(smt.not_(found), FROM_OTHER_PROCESS)
            return smt.FALSE
        return _KNOWN_COMPARISONS.get(found, found)

    def evaluate(self, node: ast.expr) -> Value:
        """Evaluate an expression, and unwrap a value that cannot be None here, so that a signal can carry it."""
        found = super().evaluate(node)
        not_none = isinstance(found, sym.Maybe) and is_valid(smt.implies(smt.and_(self.guard, self.path), found.test))
        return found.value if not_none else found


class _WholeMethodInterpreter(_NoSelfSendInterpreter, RecursionInterpreter):
    """Translates each method as one step, except for its recursive calls."""


class _PromptPath(_NoSelfSendInterpreter, MethodPath):
    """Executes one path through a method, up to its loop."""


class _ReceivePath(_PromptPath):
    """Executes a `receive` that buffers its packet and then loops; the first iteration is part of the same step."""

    _in_first_iteration = False
    _packet: Value = None

    def execute(self, node: ast.stmt) -> Flow:
        if isinstance(node, ast.While) and self.forks_here() and not node.orelse and not scopes.has_jump(node.body):
            self._in_first_iteration = True
            flow, self._in_first_iteration = self._if(self._condition(node.test), node.body, []), False
            if flow != FALLS_THROUGH:
                raise Unsupported("the loop returns", "return after it")
        return super().execute(node)

    def call(self, function: Value, args: list[Value], keywords: dict[str, Value]) -> Value:
        """Evaluate a call, and remember the first Packet among the arguments: the one that `receive` gets."""
        self._packet = self._packet or next((x for x in args if sym.is_a(x, Packet)), None)
        return super().call(function, args, keywords)

    def _chooses_new_packet(self, items: Value) -> bool:
        """Return whether the first iteration chooses among packets; if so, require that only the new one is there."""
        if not self._in_first_iteration or not all(sym.is_a(b.item, Packet) for b in sym.branches(items)):
            return False
        self.require(smt.and_(sym.to_bool(items), sym.subset(items, sym.tuple_of(self._packet))), ONLY_PACKET_READY)
        return True

    def head(self, items: Value, alone: bool = False) -> Value:
        return self._packet if not alone and self._chooses_new_packet(items) else super().head(items, alone)

    def _best_item(self, op: str, items: Value, key: Value) -> Value:
        if not self._chooses_new_packet(items):
            return super()._best_item(op, items, key)
        if key is not None:
            self.call(key, [self._packet], {})  # it must raise no error
        return self._packet


class _StepPerIteration(StepwiseInterpreter):
    """Makes each loop iteration a step of its own."""

    def path_class(self, handler: Handler) -> type[MethodPath]:
        return _PromptPath


class _FirstIterationInReceive(StepwiseInterpreter):
    """Makes each loop iteration a step of its own, except the first one in `receive`."""

    def path_class(self, handler: Handler) -> type[MethodPath]:
        return _ReceivePath if handler.name == "receive" else _PromptPath


def translate_prompt(model: Model, load: str) -> SymbolicProtocol:
    """Translate a prompt protocol; each recursive call or `while` iteration is a step. Raises Unsupported."""
    try:
        protocol = translate_protocol(model, load, _WholeMethodInterpreter)
    except Unsupported as error:
        if "`while" in error.what:  # the loop was the obstacle, so an error of the next attempt says more
            return _translate_prompt_loops(model, load)
        with suppress(Unsupported):
            return _translate_prompt_loops(model, load)
        raise
    return _translate_prompt_loops(model, load) if _has_obligation(protocol, ONE_ITERATION) else protocol


def simplify_without_self_sends(model: Model, load: str, protocol: SymbolicProtocol) -> SymbolicProtocol:
    """Return the protocol for runs without messages to oneself. It is simpler if only those fill a buffer."""
    if protocol.relays or not _has_obligation(protocol, ONE_ITERATION):
        return protocol
    simpler = translate_protocol(model, load, _NoSelfSendInterpreter)
    return protocol if any(_has_obligation(simpler, text) for text in (ONE_ITERATION, FROM_OTHER_PROCESS)) else simpler


def _has_obligation(protocol: SymbolicProtocol, text: str) -> bool:
    return any(one.text == text for handler in protocol.handlers for one in handler.obligations)


def _translate_prompt_loops(model: Model, load: str) -> SymbolicProtocol:
    """Translate with one step per iteration. If `receive` then may deliver nothing, include its first iteration."""
    protocol = translate_with_loops(model, load, _StepPerIteration)
    delivers = all(move.deliveries for move in protocol.handler("receive").moves)
    return protocol if delivers else translate_with_loops(model, load, _FirstIterationInReceive)
