"""Translates a model's method that loops over its buffer of undelivered packets into steps of a transition system.

    def receive(self, state, packet):
        clock, buffer, out = state.clock, {*state.buffer, packet}, []
        while ready := ...:  # advances clock, removes a packet from buffer, appends its message to out
        return Step(State(clock, frozenset(buffer)), (), tuple(out))

No single SMT formula describes an unbounded number of iterations. So the method becomes several steps: one that skips
the loop, and one for a single iteration, which may happen at any time. A real call is the first followed by some of the
second, so an invariant of these steps holds of the model too.

This module follows each path through the method (see `paths`), and `loop_steps` translates the loop on each. The result
is a `Handler` for the method and one for each loop. The shape of the state, and the objects that a loop changes, are
discovered on the way, and the translation then starts again.

The loop may stand in a helper, or in a generator inside `list(...)`. These limits apply:

- Each entry of the buffer must be identified by the `Message` and the processes in it.
- The loop may use flags, counters, and variables that are stored in the state afterwards, but no work list or set that
  exists only during the call.
- It must not read its lists of results. Later code must not sort or reverse them, or compare their items pairwise.
- A loop over a queue for each sender has the limits of `nested_loops`, and must neither replace nor delete a queue.
- A search by index must have no `break` or `return`, not even in an inner loop.
- A recursive function must be only a `for` loop, and must not call itself with the next entry.
"""

from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from functools import partial

from precede.models import Model
from ...smt import terms as smt
from ..encoding.sender_queues import key_by_sender
from ..errors import locate_errors
from ..translation import methods
from ..translation.handlers import SINGLE_COPIES, Handler, SymbolicProtocol, Traffic
from ..translation.methods import MethodTranslator, Translated, execute_method, translate_method, widen_shapes
from ..translation.model_interface import ME, STATE
from ..translation.protocol import translate_protocol
from . import loop_variables
from .iteration_moves import OUTER_VARIABLES
from .loop_homes import PRE_STATE
from .loop_steps import ChangesMore, LoopTranslator
from .paths import Loop, MethodPath, PathExtender, explore_paths


def translate_stepwise(
    model: Model, handler: Handler, protocol: SymbolicProtocol, extend: PathExtender | None = None
) -> Translated:
    """Compute the moves of the handler's method, and create a further handler for each loop in it.

    `extend` may supply further extensions of the evaluator for each path.
    """
    if handler.name == "start":
        return translate_method(model, handler, protocol)
    while True:
        # ChangesMore means that a loop changes more objects than was known. They are recorded by now, so try again.
        with suppress(ChangesMore):
            return _translate_paths(model, handler, protocol, extend)
        handler.moves = []


def _translate_paths(
    model: Model, handler: Handler, protocol: SymbolicProtocol, extend: PathExtender | None
) -> Translated:
    """Translate each path through the method, with its loop skipped, and then the loop of each path."""
    shared = methods.create_evaluator(protocol, handler.location)  # collects the obligations and choices of all paths

    def follow(decisions: list[bool], at_loop: Callable[[MethodPath, Loop], None] | None = None) -> MethodPath:
        """Execute the path with these outcomes of its tests. `at_loop` replaces its loop; by default nothing."""
        path = MethodPath(protocol, handler.location, decisions, extend)
        path.at_loop = at_loop or (lambda *_: None)
        if at_loop is None:  # the moves are the handler's own, so all paths share its choices of queue heads
            path.evaluator.head_choices = shared.head_choices
        # STATE names the SMT functions of the state before a step. If the step is an iteration, the state at the call
        # of the method is an earlier one, and is named PRE_STATE.
        path.moves = list(execute_method(path.evaluator, model, handler, protocol, PRE_STATE if at_loop else STATE))
        return path

    # Identify buffer entries by their messages, so that an iteration can update the other numbers in an entry.
    protocol.state = loop_variables.key_by_messages(protocol.state)
    protocol.translation.fills_in_queues = True
    protocol.state = key_by_sender(protocol.state, protocol.traffic.in_order, protocol.traffic.key_offset)
    paths, handlers = list(explore_paths(follow)), [(handler, shared)]
    shape_before = protocol.state
    widen_shapes(protocol, [move for path in paths for move in path.moves])
    for path in paths:
        # Once the shape has grown, `translate_protocol` repeats everything, so the loops can wait.
        if path.loop_location and shape_before == protocol.state:
            with locate_errors(path.loop_location):
                translator = LoopTranslator(protocol, path.loop_location)
                handlers.append(translator.translate(partial(follow, path.decisions)))
                # Between two iterations, the loop's variables are kept in the state. So they must enter the loop with
                # values that the state can hold.
                translator.homes.require_no_duplicates(path, path.carried.parts)
                if shape_before == protocol.state:
                    translator.homes.require_storable_start(path, protocol.state)
        shared.obligations += path.evaluator.obligations
        # The moves of this path are possible under its guard, and continue with its loop.
        latest_handler, _ = handlers[-1]
        next_loop = latest_handler if path.loop_location else None
        for move in path.moves:
            handler.moves.append(replace(move, guard=smt.and_(path.guard, move.guard), next_loop=next_loop))
    return handlers


def translate_with_loops(
    model: Model, load: str, translate: MethodTranslator = translate_stepwise, traffic: Traffic = SINGLE_COPIES,
    size: int | None = None,
) -> SymbolicProtocol:  # fmt: skip
    """Like `translate_protocol`, with each iteration of a loop over a buffer as a step."""
    protocol = translate_protocol(model, load, translate, traffic, size)
    _merge_equal_loops(protocol)
    protocol.is_stepwise = True
    return protocol


def _merge_equal_loops(protocol: SymbolicProtocol) -> None:
    """Keep only the first of the loops with the same formulas, as arise where methods share a helper."""
    first_with: dict[object, Handler] = {}
    kept = {loop: first_with.setdefault(_rename_variables(_list_formulas(loop)), loop) for loop in protocol.loops}
    protocol.handlers = [handler for handler in protocol.handlers if kept.get(handler, handler) is handler]
    for move in (move for handler in protocol.handlers for move in handler.moves):
        move.next_loop = move.next_loop and kept[move.next_loop]


def _list_formulas(loop: Handler) -> list[object]:
    """Return all terms of a handler in one flat list, with labels that keep its choices, moves and deliveries apart."""
    formulas: list[object] = [loop.location, *(one.formula for one in loop.obligations)]
    for choice in loop.choices:
        formulas += ["head", *choice.names, choice.formula]
    for move in loop.moves:
        formulas += ["move", bool(move.next_loop), *move.bound, move.guard, *(cell.value for cell in move.cells)]
        for sent in move.transmissions:
            formulas += [sent.kind, *sent.branch.bound, sent.branch.test, sent.to, sent.number, sent.origin]
            formulas += [cell.value for cell in sent.cells]
        for one in move.deliveries:
            formulas += ["delivery", *one.bound, one.test, *one.item.items]
    return formulas


def _rename_variables(formulas: list[object]) -> tuple[object, ...]:
    """Rename the free variables of the terms to "name0", "name1", ..., in the order of their first occurrence.

    Those with a fixed meaning keep their names (`data`): the running process, ME, the parameters of functions ("axis0",
    ...), and the variables of the enclosing call (OUTER_VARIABLES).
    """
    terms = (term for term in formulas if isinstance(term, smt.Term))
    free = dict.fromkeys(x for term in terms for x in term.free if x not in OUTER_VARIABLES.values())
    renamed = ((i, x) for i, x in enumerate(free) if x is not ME and not x.data.startswith("axis"))
    names = {x: smt.variable(f"name{i}", x.sort) for i, x in renamed}
    return tuple(smt.substitute(x, names) if isinstance(x, smt.Term) else x for x in formulas)
