"""A model whose loops take several turns in one step, as a protocol with a handler for each distinct loop."""

from __future__ import annotations

from precede.models import Model

from . import terms as t
from .algorithm import ME
from .protocol import Handler, SymbolicProtocol, translate_protocol
from .stepwise import OUTER_VARIABLES, StepwiseInterpreter


def translate_with_loops(
    model: Model, load: str, interpreter: type[StepwiseInterpreter] = StepwiseInterpreter
) -> SymbolicProtocol:
    """Like `translate_protocol`, but each iteration of a loop over a buffer is a step. Raises Unsupported."""
    protocol, distinct = translate_protocol(model, load, interpreter), dict[object, Handler]()
    same = {loop: distinct.setdefault(_canonical_form(loop), loop) for loop in protocol.loops}
    protocol.handlers = [one for one in protocol.handlers if same.get(one, one) is one]
    for move in (move for handler in protocol.handlers for move in handler.moves):
        move.next_loop = move.next_loop and same[move.next_loop]
    protocol.is_stepwise = True
    return protocol


def _canonical_form(loop: Handler) -> object:
    """Return a handler's formulas up to variable names, to detect a loop that methods share through a helper."""
    found: list[object] = [loop.location, *(one.formula for one in loop.obligations)]
    for choice in loop.choices:
        found += ["head", *choice.names, choice.formula]
    for move in loop.moves:
        found += ["move", bool(move.next_loop), *move.bound, move.guard, *(cell.value for cell in move.cells)]
        for x in move.transmissions:
            found += [x.kind, *x.branch.bound, x.branch.test, x.to, x.number, x.origin, *(c.value for c in x.cells)]
        for one in move.deliveries:
            found += ["delivery", *one.bound, one.test, *one.item.items]
    free = dict.fromkeys(
        x for term in found if isinstance(term, t.Term) for x in term.free if x not in OUTER_VARIABLES.values()
    )
    names = {x: t.variable(f"name{i}", x.sort) for i, x in enumerate(free) if x is not ME and x.data[:4] != "axis"}
    return tuple(t.substitute(x, names) if isinstance(x, t.Term) else x for x in found)
