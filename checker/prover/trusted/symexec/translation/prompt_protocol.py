"""Translates a model on the assumption that it is a *prompt model*, which gives simpler formulas.

The proof then checks that assumption. In a prompt model, `send` transmits its message at once, and `receive` either
delivers the packet that it gets or leaves it in the network. No process receives its own message, so
`if message.sender == me:` is dead code.

`translate_prompt` tries three ways in turn, until one fits the model:

1. A call of a method is one step, apart from its recursive calls. So a `while` loop may run at most once.
2. Each iteration of a loop is a further step (see `loops.buffer_loops`).
3. As 2, but the step of `receive` includes the first iteration, which delivers the new packet.
"""

import ast
from contextlib import suppress
from dataclasses import replace
from functools import partial

from precede.models import Model, Packet
from ...smt import terms as smt
from ...smt.solver import is_valid
from ...smt.terms import DEST, Term
from .. import values as sym
from ..errors import Unsupported, UnsupportedWhile
from ..evaluator import FALLS_THROUGH, Extension, Flow, Proceed
from ..introspection.names import has_jump
from ..loops.buffer_loops import translate_stepwise, translate_with_loops
from ..loops.paths import ExecutionPath
from ..loops.recursion import RecursiveCalls
from ..syntax.control_flow import ONE_ITERATION, evaluate_condition
from ..values import Value
from .handlers import Handler, SymbolicProtocol
from .methods import Translated, translate_method
from .model_interface import FROM, ME, NUMBER, SENDER
from .protocol import translate_protocol

# The descriptions of two obligations.
FROM_OTHER_PROCESS = "the signal comes from another process"
ONLY_PACKET_READY = "when a packet is received, no stored entry is ready beside it"
# Tests whose outcome follows from the assumptions: the sender is another process, no message is addressed to its own
# sender, and a received message is addressed to its receiver. DEST(s, n, p) says that message n of s is addressed to p.
_KNOWN_COMPARISONS = {
    smt.eq(SENDER, ME): smt.FALSE, smt.eq(ME, SENDER): smt.FALSE,
    DEST(ME, NUMBER, ME): smt.FALSE, DEST(SENDER, NUMBER, ME): smt.TRUE,
}  # fmt: skip


def translate_prompt(model: Model, load: str, size: int | None = None) -> SymbolicProtocol:
    """Translate a prompt protocol; each recursive call or `while` iteration is a step. Raises Unsupported."""
    try:
        protocol = translate_protocol(model, load, _translate_as_one_step, size=size)
    except UnsupportedWhile:  # the loop was the obstacle, so an error of the next attempt says more
        return _translate_prompt_loops(model, load, size)
    except Unsupported:
        with suppress(Unsupported):
            return _translate_prompt_loops(model, load, size)
        raise
    if _has_obligation(protocol, ONE_ITERATION):
        return _translate_prompt_loops(model, load, size)
    return replace(protocol, is_prompt=True)


def _translate_prompt_loops(model: Model, load: str, size: int | None) -> SymbolicProtocol:
    """Translate with one step per iteration. If `receive` then may deliver nothing, include its first iteration."""
    protocol = translate_with_loops(model, load, partial(_translate_by_iterations, ()), size=size)
    if not all(move.deliveries for move in protocol.handler("receive").moves):
        protocol = translate_with_loops(model, load, partial(_translate_by_iterations, ("receive",)), size=size)
    return replace(protocol, is_prompt=True)


def _translate_by_iterations(
    except_first_of: tuple[str, ...], model: Model, handler: Handler, protocol: SymbolicProtocol
) -> Translated:
    """Make each loop iteration a step of its own, except the first one in the named methods."""
    extensions = (_FirstIteration, _NoSelfSends) if handler.name in except_first_of else (_NoSelfSends,)
    return translate_stepwise(model, handler, protocol, lambda path: [extension(path) for extension in extensions])


def _has_obligation(protocol: SymbolicProtocol, text: str) -> bool:
    return any(obligation.text == text for handler in protocol.handlers for obligation in handler.obligations)


class _NoSelfSends(Extension):
    """Decides the tests in `_KNOWN_COMPARISONS`, and obliges the proof to show that FROM is not ME where code asks."""

    def __init__(self, path: ExecutionPath | None = None) -> None:
        self._path = path
        """The current path, if the method is executed path by path."""

    def on_compare(self, proceed: Proceed[Term], op: type[ast.cmpop], a: Value, b: Value) -> Term:
        """Evaluate `a op b`, using the knowledge that packets come from other processes."""
        if (formula := proceed(op, a, b)) in (smt.eq(FROM, ME), smt.eq(ME, FROM)):
            self.evaluator.require(smt.not_(formula), FROM_OTHER_PROCESS)
            return smt.FALSE
        return _KNOWN_COMPARISONS.get(formula, formula)

    def on_evaluate(self, proceed: Proceed[Value], node: ast.expr) -> Value:
        """Evaluate an expression, and unwrap a value that cannot be None here, so that a signal can carry it."""
        value = proceed(node)
        if not isinstance(value, sym.Maybe):
            return value
        is_reached = smt.and_(self._path.guard if self._path else smt.TRUE, self.evaluator.path)
        return value.value if is_valid(smt.implies(is_reached, value.test)) else value


class _FirstIteration(Extension):
    """Executes a `receive` that buffers its packet and then loops; the first iteration is part of the same step.

        pending.append(packet)
        while ready := [p for p in pending if is_deliverable(p)]:
            deliver(ready[0])

    In the first iteration, `ready[0]` is translated as `packet`, with the obligation that no other packet is ready.
    """

    def __init__(self, path: ExecutionPath) -> None:
        self._path = path
        self._in_first_iteration = False
        self._packet: Value = None  # the argument of `receive`

    def on_execute(self, proceed: Proceed[Flow], node: ast.stmt) -> Flow:
        """Execute one statement. `while test: body` runs as `if test: body`, followed by the loop itself.

        That is done only for a loop that is certainly reached on this path (`forks_here`), and has no `else` or jump.
        """
        if isinstance(node, ast.While) and self._path.forks_here() and not node.orelse and not has_jump(node.body):
            self._in_first_iteration = True
            flow = self.evaluator.execute_if(evaluate_condition(self.evaluator, node.test), node.body, [])
            self._in_first_iteration = False
            if flow != FALLS_THROUGH:
                raise Unsupported("the loop returns")
        return proceed(node)

    def on_call(self, proceed: Proceed[Value], function: Value, args: list[Value], keywords: dict[str, Value]) -> Value:
        """Evaluate a call, and remember the first Packet among the arguments: the one that `receive` gets."""
        self._packet = self._packet or next((x for x in args if sym.is_a(x, Packet)), None)
        return proceed(function, args, keywords)

    def _chooses_new_packet(self, items: Value) -> bool:
        """Return whether the first iteration chooses among packets; if so, require that only the new one is there."""
        if not self._in_first_iteration or not all(sym.is_a(branch.item, Packet) for branch in sym.branches(items)):
            return False
        has_only_new = smt.and_(sym.to_bool(items), sym.subset(items, sym.tuple_of(self._packet)))
        self.evaluator.require(has_only_new, ONLY_PACKET_READY)
        return True

    def on_head(self, proceed: Proceed[Value], items: Value, alone: bool = False) -> Value:
        """Evaluate `items[0]`. In the first iteration, a choice among packets gives the new packet.

        With `alone`, the item must be the only one, so there is no choice.
        """
        return self._packet if not alone and self._chooses_new_packet(items) else proceed(items, alone)

    def on_best_item(self, proceed: Proceed[Value], op: str, items: Value, key: Value) -> Value:
        """Evaluate `min` or `max`. In the first iteration, a choice among packets gives the new packet."""
        if not self._chooses_new_packet(items):
            return proceed(op, items, key)
        if key is not None:
            self.evaluator.call(key, [self._packet], {})  # it must raise no error
        return self._packet


def _translate_as_one_step(model: Model, handler: Handler, protocol: SymbolicProtocol) -> Translated:
    recursion = RecursiveCalls(protocol)
    translate_method(model, handler, protocol, _NoSelfSends(), recursion)
    return recursion.split(handler)
