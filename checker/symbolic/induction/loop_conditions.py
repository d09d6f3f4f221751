"""What Z3 must show about loops whose turns are steps of their own, so that Delivery follows.

The facts of the invariant hold between any two turns, so they cannot say that the buffer has nothing that is due. That
is true only between calls, and has an induction of its own here: a message becomes due in the buffer of a process only
when that process receives or delivers one, and each such step goes on with the loop or leaves nothing that is due.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import replace
from typing import NamedTuple

from ..lifting import terms as f
from ..lifting.algorithm import CONTROL, ME, NUMBER, SENDER, STATE
from ..lifting.protocol import TURN, Handler, Move, Protocol
from ..lifting.solver import valid
from ..lifting.stepwise import OUTER
from . import network
from .buffers import collections
from .clocks import k, symbols_of, t
from .conditions import SYSTEM, Condition
from .network import DUE, HELD, THIS, Transition

NONE_DUE = "when the method returns, the buffer has no message that causal order allows to deliver"
ENDS = "each turn of the loop but the last delivers or transmits a message, or all shorten one queue"


class Demand(NamedTuple):
    """At any call of the handler, what is `assumed` implies the `goal`. `has_copy` is that of a Condition."""

    handler: Handler
    assumed: list[f.Term]
    goal: f.Term
    text: str
    has_copy: bool = False


class AboutAllCopies(Condition):
    """A condition that compares entries of a buffer, and so needs the facts about every copy to ME."""

    @property
    def holders(self) -> tuple[str, ...]:
        """Whose facts it may rely on."""
        return STATE, SYSTEM, CONTROL


def of_all_copies(formula: f.Term) -> f.Term:
    """A fact about THIS copy as one about all; nothing if the functions of the whole system cannot say it."""
    each = f.forall([SENDER, NUMBER], f.implies(network.LEFT(*THIS), network.in_system(formula)))
    return each if each.symbols.isdisjoint(symbols_of(CONTROL)) else f.TRUE


def without_guard(condition: Condition) -> Condition:
    """For one of `network.basics` at a turn: why the loop chose its message would only distract Z3."""
    if condition.step != TURN or network.LEFT in condition.goal.symbols:
        return condition
    needed = (x for x in condition.assumed if not any(symbol.name.startswith(STATE) for symbol in x.symbols))
    return replace(condition, assumed=tuple(needed))


def given_by_call(loop: Handler) -> list[f.Term]:
    """The variables of the call, such as the sender of its packet, that decide whether the loop goes on."""
    return [x for x, name in OUTER.items() if any(name in move.guard.free for move in loop.moves)]


def drains(handler: Handler | None) -> bool:
    """Whether this is a loop that delivers from the whole buffer; `rest` has the conditions of other loops."""
    if handler is None or handler.name != TURN:
        return False
    return any(move.deliveries for move in handler.moves) and not given_by_call(handler)


def delivers_by_loops(protocol: Protocol) -> bool:
    """Whether loops, and no steps of `internal`, take messages out of the buffer."""
    return any(map(drains, protocol.handlers)) and not any(x.deliveries for x in protocol.handler("internal").moves)


def nothing_due_stays(steps: Iterable[Transition]) -> Iterator[Demand]:
    """That between calls no process holds a message that is due."""
    for step in (step for step in steps if not drains(step.move.then)):
        if step.delivers:
            alone = f.forall([k, t], f.implies(network.held(k, t, ME), f.same((k, t), THIS[:2])))
            yield Demand(step.handler, [step.case], alone, NONE_DUE)
        elif drains(step.handler):
            yield Demand(step.handler, [step.case, DUE, HELD], f.FALSE, NONE_DUE, has_copy=True)
        elif step.handler.name == "receive":
            yield Demand(step.handler, [step.case, DUE], f.FALSE, NONE_DUE, has_copy=True)


def moves_message(move: Move) -> f.Term:
    """Whether the move delivers a message or transmits a copy."""
    return f.or_(network.delivers_any(move), *(f.exists(*x.branch[:2]) for x in move.transmissions if x.kind is None))


def loops_end(protocol: Protocol) -> Iterator[Demand]:
    """That no loop runs for ever: each copy is transmitted and delivered once, and sets and queues are finite."""
    for loop in protocol.loops:
        turns = [move for move in loop.moves if move.then]
        if not any(all(_shrinks(loop, move, path) for move in turns) for path, _ in collections(protocol.state)):
            yield from (Demand(loop, [move.guard], moves_message(move), ENDS) for move in turns)


def _shrinks(loop: Handler, move: Move, path: str) -> bool:
    cell = next(cell for cell in move.cells if cell.symbol.name == path)
    axes, old, new = cell.symbol.axes, cell.symbol(*cell.symbol.axes), cell.value
    fewer = f.and_(f.forall(axes, f.implies(new, old)), f.exists(axes, f.and_(old, f.not_(new))))
    return fewer is not f.FALSE and valid(f.implies(f.and_(move.guard, *(x.formula for x in loop.choices)), fewer))
