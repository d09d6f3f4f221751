"""Turns one executed iteration of a buffer loop into a `Move`, a step of the prover's transition system.

A step may read only the state. An iteration may also read numbers of the call in which its loop runs, such as the
sender of the packet whose arrival has started the loop. The state does not record these, so the step allows any value
for them. That adds behaviours and loses none.

The prefix of an SMT function's name tells where its value comes from: STATE, PRE_STATE (the state at the call),
VARIABLE_PREFIX (a variable of the loop), RESULT_PREFIX (a list of results), CONTROL or SIGNAL (the received packet).
"""

from functools import partial

from ...smt import terms as smt
from .. import values as sym
from ..encoding.cells import definitions_of, to_cells
from ..errors import Unsupported
from ..evaluator import Evaluator
from ..operations.removal import bound_equality
from ..state import Obligation
from ..translation.handlers import Move
from ..translation.model_interface import CONTROL, FROM, ME, NUMBER, SENDER, SIGNAL, STATE
from ..values import Branch, SymCollection, Value
from ..values.sites import map_parts
from .buffer_iteration import BufferIteration
from .loop_homes import PRE_STATE
from .loop_variables import free_variables, split_parts
from .result_lists import RESULT_PREFIX, VARIABLE_PREFIX

OUTER_VARIABLES = {x: smt.variable(f"outer {x.data}", x.sort) for x in (SENDER, NUMBER, FROM)}
"""The names by which an iteration refers to the variables of the call in which its loop runs: the sender and the number
of the received message, and the process that has transmitted it."""
OTHER_ENTRIES_STAY = "the other entries that the inner loop will handle stay as they are"
"""The description of the obligation of `require_others_stay`."""


def close_move(move: Move, evaluator: Evaluator, obligations: list[Obligation]) -> Move:
    """Return the move for any values from outside the state, and add the evaluator's obligations, likewise restated."""
    effects = sym.map_terms(sym.tuple_of(move.guard, move.state, move.packets, move.delivered), abstract_outer_values)
    obligations += [one._replace(formula=abstract_outer_values(one.formula)) for one in evaluator.obligations]
    # The move is possible for any values of its remaining variables, such as the key of the entry that it takes. Those
    # that stand for the first items of queues are constrained separately.
    choices = evaluator.head_choices.made.values() if evaluator.head_choices else ()
    constrained = {ME, *(x for choice in choices for x in choice.names)}
    return Move(tuple(x for x in free_variables(effects) if x not in constrained), *effects.items)


def abstract_outer_values(term: smt.Term) -> smt.Term:
    """Replace the scalars from outside the state by variables. Raises Unsupported for other outside values.

    A vector or a set from outside is a function with arguments, for which no variable can stand.
    """
    prefixes = (PRE_STATE, VARIABLE_PREFIX, RESULT_PREFIX, CONTROL, SIGNAL)
    foreign = [symbol for symbol in term.symbols if symbol.name.startswith(prefixes)]
    if any(symbol.name.startswith(RESULT_PREFIX) for symbol in foreign):
        raise Unsupported("the loop reads the list in which it collects results")
    if any(symbol.takes for symbol in foreign):
        raise Unsupported("the loop reads a vector or a set that is not in the state")
    term = smt.expand(term, {symbol: smt.variable(f"outer {symbol.name}", symbol.sort) for symbol in foreign})
    return smt.substitute(term, OUTER_VARIABLES)


def require_others_stay(iteration: BufferIteration, entries: Branch, state: Value) -> None:
    """Require that handling one of the `entries` of an inner loop leaves the others unchanged.

    Python computes the list of `for p in ready:` once, but each step chooses from the ready entries of its own state.
    The steps cover the real run if every other entry of `ready` is still ready, and has the same contents, in the
    `state` after this step.
    """
    if set(free_variables(SymCollection(sym.ITERABLE_ONLY, (entries,)))) - {ME, *OUTER_VARIABLES}:
        raise Unsupported("the entries of an inner loop depend on more than the state")
    cells = to_cells(iteration.protocol.state, state, STATE, iteration.evaluator.require)
    # This turns a formula about the state before the step into one about the state after it.
    in_next_state = partial(smt.expand, definitions=definitions_of(cells))
    other = entries.freshen()
    try:
        is_same = sym.equal(other.item, sym.map_terms(other.item, in_next_state))
    except Unsupported:  # a part is compared by identity, so a copy must not take its place
        contents = _as_plain_data(other.item)
        is_same = sym.equal(contents, sym.map_terms(contents, in_next_state))
        is_same = smt.and_(is_same, _holds_original(state, other.item))
    stays = smt.and_(in_next_state(other.test), is_same)
    with iteration.evaluator.assuming(smt.and_(other.test, smt.not_(smt.all_equal(other.bound, entries.bound)))):
        iteration.evaluator.require(stays, OTHER_ENTRIES_STAY)


def _as_plain_data(value: Value) -> Value:
    """Return the value with tuples for its objects, and plain dicts for its Counters and defaultdicts."""
    value = map_parts(value, lambda part, *_: _as_plain_data(part))
    if isinstance(value, sym.SymTuple):
        return sym.tuple_of(*value.items)
    return sym.plain_copy(value) if isinstance(value, SymCollection) else value


def _holds_original(state: Value, entry: Value) -> smt.Term:
    """Return a formula that implies "a collection of the state holds this very entry, and none holds a copy of it"."""
    branches = [b for _, part in split_parts(state) if isinstance(part, SymCollection) for b in part.branches]
    entries = SymCollection(sym.ITERABLE_ONLY, tuple(b for b in branches if sym.is_a(b.item, entry.kind)))

    def may_be_copy(item: Value) -> smt.Term:
        surely, possibly = bound_equality(item, entry)
        return smt.and_(possibly, smt.not_(surely))

    has_original = sym.any_item(entries, lambda item: bound_equality(item, entry).surely)
    return smt.and_(has_original, smt.not_(sym.any_item(entries, may_be_copy)))
