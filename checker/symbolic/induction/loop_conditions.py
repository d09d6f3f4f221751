"""What Z3 must show about loops whose turns are steps of their own, so that Delivery follows.

The facts of the invariant hold between any two turns, so they cannot say that the buffer has nothing that is due. That
is true only between calls, and has an induction of its own here: a message becomes due in the buffer of a process only
when that process receives or delivers one, and each such step goes on with the loop or leaves nothing that is due.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import NamedTuple

from ..lifting import terms as f
from ..lifting.algorithm import CONTROL, ME, NUMBER, SENDER, STATE
from ..lifting.protocol import TURN, Handler, Protocol
from . import network
from .clocks import k, symbols_of, t
from .conditions import SYSTEM, Condition
from .network import DUE, HELD, THIS, Transition

NONE_DUE = "when the method returns, the buffer has no message that causal order allows to deliver"
ENDS = "each turn of the loop but the last delivers or transmits a message"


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


def _drains(handler: Handler | None) -> bool:
    return handler is not None and handler.name == TURN and any(move.deliveries for move in handler.moves)


def delivers_by_loops(protocol: Protocol) -> bool:
    """Whether loops, and no steps of `internal`, take messages out of the buffer."""
    return any(map(_drains, protocol.handlers)) and not any(x.deliveries for x in protocol.handler("internal").moves)


def nothing_due_stays(steps: Iterable[Transition]) -> Iterator[Demand]:
    """That between calls no process holds a message that is due."""
    for step in (step for step in steps if not _drains(step.move.then)):
        if step.delivers:
            alone = f.forall([k, t], f.implies(network.held(k, t, ME), f.same((k, t), THIS[:2])))
            yield Demand(step.handler, [step.case], alone, NONE_DUE)
        elif _drains(step.handler):
            yield Demand(step.handler, [step.case, DUE, HELD], f.FALSE, NONE_DUE, has_copy=True)
        elif step.handler.name == "receive":
            yield Demand(step.handler, [step.case, DUE], f.FALSE, NONE_DUE, has_copy=True)


def loops_end(protocol: Protocol) -> Iterator[Demand]:
    """That no loop runs for ever: finitely many copies exist, and each is transmitted and delivered once."""
    for loop in protocol.loops:
        for move in (move for move in loop.moves if move.then):
            copies = (f.exists(*x.branch[:2]) for x in move.transmissions if x.kind is None)
            yield Demand(loop, [move.guard], f.or_(network.delivers_any(move), *copies), ENDS)
