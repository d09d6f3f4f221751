"""Verification conditions for Delivery in a model whose loop iterations are separate steps.

The invariant must hold between any two iterations, so it cannot express what holds only between calls of the model.
Separate inductions show that:

- No buffered message is deliverable. One becomes deliverable only when its process receives or delivers a message, and
  each such step continues the loop or leaves nothing deliverable.
- A loop that waits for something is blocked, because each step that may end the wait runs the loop.
- The system becomes quiescent after its last send: loops terminate, and an internal step that moves no message, such as
  a timer's, stays disabled until the process handles a message.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import replace
from typing import NamedTuple

from ..lifting import terms as f
from ..lifting.algorithm import CONTROL, ME, NUMBER, SENDER, STATE
from ..lifting.protocol import ITERATION, Handler, Move, SymbolicProtocol
from ..lifting.solver import is_valid
from ..lifting.stepwise import OUTER_VARIABLES
from . import network
from .buffers import find_collections
from .clocks import k, past_symbols, t
from .conditions import SYSTEM, Condition
from .network import DELIVERABLE, HELD, THIS, Transition

NONE_DELIVERABLE = "when the method returns, the buffer has no message that causal order allows to deliver"
LOOP_TERMINATES = "each turn of the loop but the last delivers or transmits a message, or all shorten one queue"


class CallCondition(NamedTuple):
    """A condition: at any call of the handler, `assumed` implies `goal`. `has_copy` is as in `Condition`."""

    handler: Handler
    assumed: list[f.Term]
    goal: f.Term
    text: str
    has_copy: bool = False


class AllCopiesCondition(Condition):
    """A condition that compares entries of a buffer, and so needs the conjuncts about every copy to ME."""

    @property
    def holders(self) -> tuple[str, ...]:
        """The holders whose conjuncts may serve as hypotheses."""
        return STATE, SYSTEM, CONTROL


def generalise_to_all_copies(formula: f.Term) -> f.Term:
    """Quantify a conjunct about THIS copy over all copies; return true if the global functions cannot express it."""
    each = f.forall([SENDER, NUMBER], f.implies(network.TRANSMITTED(*THIS), network.to_global(formula)))
    return each if each.symbols.isdisjoint(past_symbols(CONTROL)) else f.TRUE


def drop_loop_guard(condition: Condition) -> Condition:
    """Drop the loop's choice of a message from the hypotheses of a basic invariant: it only distracts Z3."""
    if condition.step != ITERATION or network.TRANSMITTED in condition.goal.symbols:
        return condition
    needed = (x for x in condition.assumed if not any(symbol.name.startswith(STATE) for symbol in x.symbols))
    return replace(condition, assumed=tuple(needed))


def call_variables(loop: Handler) -> list[f.Term]:
    """Return the variables of the call, such as its packet's sender, that decide whether the loop continues."""
    return [x for x, name in OUTER_VARIABLES.items() if any(name in move.guard.free for move in loop.moves)]


def drains_buffer(handler: Handler | None) -> bool:
    """Return whether this is a loop that delivers from the whole buffer, independently of the call's arguments."""
    if handler is None or handler.name != ITERATION:
        return False
    return any(move.deliveries for move in handler.moves) and not call_variables(handler)


def delivers_by_loops(protocol: SymbolicProtocol) -> bool:
    """Return whether only loops, and no steps of `internal`, take messages out of the buffer."""
    return any(map(drains_buffer, protocol.handlers)) and not any(
        x.deliveries for x in protocol.handler("internal").moves
    )


def drained_conditions(steps: Iterable[Transition]) -> Iterator[CallCondition]:
    """Yield the conditions which show that between calls no process buffers a deliverable message."""
    for step in (step for step in steps if not drains_buffer(step.move.next_loop)):
        if step.delivers:
            alone = f.forall([k, t], f.implies(network.held(k, t, ME), f.all_equal((k, t), THIS[:2])))
            yield CallCondition(step.handler, [step.case], alone, NONE_DELIVERABLE)
        elif drains_buffer(step.handler):
            yield CallCondition(step.handler, [step.case, DELIVERABLE, HELD], f.FALSE, NONE_DELIVERABLE, has_copy=True)
        elif step.handler.name == "receive":
            yield CallCondition(step.handler, [step.case, DELIVERABLE], f.FALSE, NONE_DELIVERABLE, has_copy=True)


def moves_message(move: Move) -> f.Term:
    """Return the formula "the move delivers a message or transmits a copy"."""
    return f.or_(network.delivers_any(move), *(f.exists(*x.branch[:2]) for x in move.transmissions if x.kind is None))


def termination_conditions(protocol: SymbolicProtocol) -> Iterator[CallCondition]:
    """Yield conditions for termination: each copy is transmitted and delivered once, and collections are finite."""
    for loop in protocol.loops:
        iterations = [move for move in loop.moves if move.next_loop]
        if not any(
            all(_shrinks(loop, move, path) for move in iterations) for path, _ in find_collections(protocol.state)
        ):
            yield from (CallCondition(loop, [move.guard], moves_message(move), LOOP_TERMINATES) for move in iterations)


def _shrinks(loop: Handler, move: Move, path: str) -> bool:
    cell = next(cell for cell in move.cells if cell.symbol.name == path)
    axes, old, new = cell.symbol.axes, cell.symbol(*cell.symbol.axes), cell.value
    fewer = f.and_(f.forall(axes, f.implies(new, old)), f.exists(axes, f.and_(old, f.not_(new))))
    return fewer is not f.FALSE and is_valid(f.implies(f.and_(move.guard, *(x.formula for x in loop.choices)), fewer))
