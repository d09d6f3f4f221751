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

from ...smt import terms as f
from ...smt.solver import is_valid
from ...smt.terms import Term, and_, exists, forall, implies, not_, or_
from ...symexec.algorithm import CONTROL, ME, NUMBER, SENDER, STATE
from ...symexec.buffer_loops import OUTER_VARIABLES
from ...symexec.protocol import FROM, ITERATION, SIGNAL, Handler, Move, SymbolicProtocol
from ..base.axioms import k, past_symbols, t
from ..base.conditions import SYSTEM, Condition
from . import axioms
from .axioms import DELIVERABLE, HELD, THIS, Transition
from .redundant_fields import find_collections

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
    each = f.forall([SENDER, NUMBER], f.implies(axioms.TRANSMITTED(*THIS), axioms.to_global(formula)))
    return each if each.symbols.isdisjoint(past_symbols(CONTROL)) else f.TRUE


def drop_loop_guard(condition: Condition) -> Condition:
    """Drop the loop's choice of a message from the hypotheses of a basic invariant: it only distracts Z3."""
    if condition.step != ITERATION or axioms.TRANSMITTED in condition.goal.symbols:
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
            alone = f.forall([k, t], f.implies(axioms.held(k, t, ME), f.all_equal((k, t), THIS[:2])))
            yield CallCondition(step.handler, [step.case], alone, NONE_DELIVERABLE)
        elif drains_buffer(step.handler):
            yield CallCondition(step.handler, [step.case, DELIVERABLE, HELD], f.FALSE, NONE_DELIVERABLE, has_copy=True)
        elif step.handler.name == "receive":
            yield CallCondition(step.handler, [step.case, DELIVERABLE], f.FALSE, NONE_DELIVERABLE, has_copy=True)


def moves_message(move: Move) -> f.Term:
    """Return the formula "the move delivers a message or transmits a copy"."""
    return f.or_(axioms.delivers_any(move), *(f.exists(*x.branch[:2]) for x in move.transmissions if x.kind is None))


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
    key = axioms.received_signal_key(protocol, handler.kind)
    numbers = {x.data: f.fresh(x.sort) for x in key[2:]}
    is_taken = and_(
        axioms.signal_symbols(protocol, handler.kind)[0](*key), not_(_as_hypothesis(handler, not_(handler.enabled)))
    )
    found = exists([FROM, *numbers.values()], f.expand(is_taken, numbers))
    return f.FALSE if any(s.name.startswith(SIGNAL) for s in found.symbols) or found.free.keys() - {ME} else found
