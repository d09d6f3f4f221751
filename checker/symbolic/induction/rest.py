"""For Delivery: that a system with loops comes to rest after its last send, and what is true of it then.

Between calls, a loop that waits for something could not take a turn: each step that may end the wait runs the loop. And
an internal step that moves no message, such as a timer's, is not possible again until the process handles a message.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import NamedTuple

from ..lifting import terms as f
from ..lifting.algorithm import ME
from ..lifting.protocol import FROM, SIGNAL, Handler, SymbolicProtocol
from ..lifting.stepwise import OUTER_VARIABLES
from ..lifting.terms import Term, and_, exists, forall, implies, not_, or_
from . import network
from .loop_conditions import call_variables, moves_message
from .network import Transition

LOOP_BLOCKED = "when the method returns, the loop of line {} could not take another turn"
TIMER_STOPS = "an internal step that moves no message is not possible again until a message moves"


class StepCondition(NamedTuple):
    """A condition: when the step is taken, `assumed` implies `goal`."""

    step: Transition
    assumed: list[Term]
    goal: Term
    text: str


def _head_constraints(handler: Handler, formula: Term) -> tuple[list[Term], Term]:
    """Return the queue-head variables on which the formula depends, and the constraint that defines them."""
    names, pinned = list[Term](), f.TRUE
    for choice in reversed(handler.choices):
        if any(x in formula.free or x in pinned.free for x in choice.names):
            names, pinned = [*choice.names, *names], and_(choice.formula, pinned)
    return names, pinned


def _as_hypothesis(handler: Handler, formula: Term) -> Term:
    """Return the formula as a hypothesis, which also asserts that the queue heads exist."""
    names, pinned = _head_constraints(handler, formula)
    return exists(names, and_(pinned, formula))


def _as_goal_after(step: Transition, handler: Handler, formula: Term) -> Term:
    """Return the formula as a goal about the state after the step."""
    names, pinned = _head_constraints(handler, formula)
    return f.expand(forall(names, implies(pinned, formula)), {cell.symbol: cell.value for cell in step.move.cells})


def _exits_at_once(loop: Handler, unless: Iterable[Term] | None = None) -> Term:
    """Return the formula "the loop ends at once for all arguments of a call, except the values `unless`"."""
    names = {OUTER_VARIABLES[x]: f.fresh(x.sort) for x in call_variables(loop)}
    goes_on = or_(*(exists([x for x in m.bound if x not in names], m.guard) for m in loop.moves if m.next_loop))
    is_running = f.FALSE if unless is None else f.all_equal(list(names.values()), list(unless))
    return forall(list(names.values()), implies(f.substitute(goes_on, names), is_running))


def is_blocked(loop: Handler) -> Term:
    """Return the formula "the loop cannot iterate at ME"."""
    return _as_hypothesis(loop, _exits_at_once(loop))


def blocked_conditions(loop: Handler, steps: Iterable[Transition]) -> Iterator[StepCondition]:
    """Yield the induction steps which show that the loop `is_blocked` between calls."""
    for step in steps:
        own = [OUTER_VARIABLES[x] if step.handler is loop else x for x in call_variables(loop)]
        before, after = (
            _exits_at_once(loop, own if one is loop else None) for one in (step.handler, step.move.next_loop)
        )
        assumed = [] if step.handler.name == "start" else [_as_hypothesis(loop, before)]
        yield StepCondition(step, assumed, _as_goal_after(step, loop, after), LOOP_BLOCKED.format(loop.location[1]))


def has_timer(protocol: SymbolicProtocol) -> bool:
    """Return whether `internal` has a step that never transmits or delivers a message."""
    return any(moves_message(move) is f.FALSE for move in protocol.handler("internal").moves)


def timer_conditions(protocol: SymbolicProtocol, steps: Iterable[Transition]) -> Iterator[StepCondition]:
    """Yield conditions which show that each process takes at most one internal step after the last message moves."""
    internal = protocol.handler("internal")
    for step in steps:
        if not step.delivers and step.handler.name not in ("start", "send", "receive"):
            before = [] if step.handler is internal else [_as_hypothesis(internal, not_(internal.enabled))]
            goal = _as_goal_after(step, internal, not_(internal.enabled))
            yield StepCondition(step, [not_(moves_message(step.move)), *before], goal, TIMER_STOPS)


def can_receive_signal(protocol: SymbolicProtocol, handler: Handler) -> Term:
    """Return the formula "this handler of ME accepts a signal in transit"; false if its vectors or sets matter."""
    assert handler.kind is not None
    key = network.received_signal_key(protocol, handler.kind)
    numbers = {x.data: f.fresh(x.sort) for x in key[2:]}
    is_taken = and_(
        network.signal_symbols(protocol, handler.kind)[0](*key), not_(_as_hypothesis(handler, not_(handler.enabled)))
    )
    found = exists([FROM, *numbers.values()], f.expand(is_taken, numbers))
    return f.FALSE if any(s.name.startswith(SIGNAL) for s in found.symbols) or found.free.keys() - {ME} else found
