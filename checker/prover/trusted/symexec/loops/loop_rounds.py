"""Executes the body of a `for` loop for an arbitrary item, in *inference rounds*, until all that it changes is known.

    for k, t in entries:
        out.append(k)          # `out` is an *append-only accumulator*: the loop only adds to it, and never reads it
        V[k] = max(V[k], t)    # V is carried: an iteration may read what an earlier one has left

A round starts with each accumulator empty, and with an unknown value for each carried variable. Which variables these
are, and their shapes, shows only when the body runs. So the rounds repeat until one shows nothing new.
`arbitrary_iteration` derives the effect of the whole loop from that last round.
"""

import ast
from collections import deque
from dataclasses import dataclass, field
from typing import NamedTuple, cast

from ...smt import terms as smt
from ...smt.terms import Term
from .. import values as sym
from ..checkpoints import Checkpoint
from ..encoding import shapes
from ..encoding.shape_inference import infer_shape, join_shapes
from ..errors import Unsupported
from ..evaluator import Evaluator, LoopSource
from ..introspection.names import assigned_names
from ..operations.collection_methods import APPENDING_METHODS
from ..operations.iteration import empty_collection
from ..syntax.control_flow import execute_iteration, join_jumps
from ..values import Branch, SymCollection, Value
from ..values.heap import LOST, RENEWED
from ..values.scopes import Exit
from ..values.sites import Sharing, Variables, as_constant
from .changed_variables import only_grows, order_errors, rebound_names, renew
from .loop_sources import CHANGES_SOURCE, disturbs_source, evaluate_source_again

SEVERAL_COLLECTIONS = "the loop goes through a collection that this call has extended, or joined from several"
MAX_ROUNDS = 12
"""How often a loop body is executed to find all that it changes. Each round finds one more level of nesting."""


@dataclass
class _LoopEffects:
    """What the iterations are known to change. It grows with each execution of the body, up to a fixed point."""

    written: dict[str, set[str]] = field(default_factory=dict)
    """The heap variables that they change, each with the methods that do so."""
    shapes: dict[str, shapes.Shape | None] = field(default_factory=dict)
    """The shape of each carried variable; None if it has none, and so cannot be read."""
    sharing: Sharing = field(default_factory=Sharing)
    """The possible aliases among the objects in the carried values."""

    def copy(self) -> _LoopEffects:
        """Return what is known now, to compare with it after another execution of the body."""
        return _LoopEffects({name: set(how) for name, how in self.written.items()}, dict(self.shapes), self.sharing)


@dataclass
class SummarisedLoop:
    """A loop of unknown length that is being summarised, with the evaluator's state before it."""

    node: ast.For
    items: SymCollection
    source: LoopSource  # the expression after `in`, and the heap variables on which its items depend (`watched`)
    only_appends: bool  # whether `items` is one of several branches, so that the body may only add to accumulators
    prefix: str  # begins the names of the functions that stand for its variables
    before: Checkpoint
    write_only: set[str]  # the heap variables that are accumulators of enclosing loops, and so cannot be read
    effects: _LoopEffects = field(default_factory=_LoopEffects)


class _Start(NamedTuple):
    """The variables at the start of an arbitrary iteration."""

    accumulators: Variables  # their values before the loop; the iteration starts with empty ones
    carried: Variables  # the values of the carried variables before the loop
    arbitrary: Variables  # the unknown values with which the carried variables begin the iteration
    unreadable: Variables  # an error for each changed variable, for the case that it cannot be summarised
    own_sites: range  # the serial numbers of the objects in `arbitrary`


class Round(NamedTuple):
    """One execution of a loop body, for an arbitrary item and arbitrary values of the carried variables."""

    iteration: Branch  # the arbitrary item, with its variables and their condition
    start: _Start
    after: Variables  # the carried variables and accumulators at its end; an accumulator has just the added items
    sharing: Sharing  # the possible aliases in `after`, also with objects that the iteration has created
    changes_source: bool  # whether the body may change the collection over which the loop iterates
    falls_through: Term  # the condition that the iteration does not return
    breaks: Term  # the condition that it ends with `break`
    returns: list[Exit]  # its `return` statements


def execute_rounds(evaluator: Evaluator, loop: SummarisedLoop) -> Round:
    """Return the first round that shows no new effect. Raises Unsupported."""
    for _ in range(MAX_ROUNDS):
        last_round, is_stable = _execute_round(evaluator, loop)
        if is_stable:
            evaluator.heap.write_only = loop.write_only
            return last_round
    raise Unsupported("a value grows deeper in each iteration of the loop")


def _execute_round(evaluator: Evaluator, loop: SummarisedLoop) -> tuple[Round, bool]:
    """Execute the body afresh, with the effects known so far. Also return whether it has shown no new effect."""
    scope, heap, effects = evaluator.scope, evaluator.heap, loop.effects
    # Undo the previous round, and set up the start of an arbitrary iteration.
    loop.before.drop_obligations()
    loop.before.restore_variables()
    heap.write_only = set(loop.write_only)
    accumulators, carried = _classify(evaluator, loop.node, effects)
    known = effects.copy()
    start = _enter_iteration(evaluator, loop, accumulators, carried)
    # If the body changes the source, take the items from its arbitrary contents in this iteration.
    if changes_source := disturbs_source(evaluator, loop.node, loop.source, set(effects.written)):
        loop.items = evaluate_source_again(evaluator, loop.source)
    if not isinstance(loop.items, SymCollection) or (loop.only_appends and (carried or changes_source)):
        raise Unsupported(CHANGES_SOURCE if changes_source else SEVERAL_COLLECTIONS)

    if len(loop.items.branches) != 1:
        raise Unsupported(SEVERAL_COLLECTIONS)

    iteration, first_write = loop.items.branches[0].freshen(), len(heap.writes)
    with evaluator.assuming(iteration.test, iteration.bound):
        flow = execute_iteration(evaluator, loop.node, iteration.item)
        breaks = smt.or_(*(jump.test for jump in flow.exits if jump.kind is ast.Break))
        falls_through, returns = join_jumps(evaluator, flow, ast.Break)

    # Add what it has changed to the known effects. RENEWED marks the summary of an inner loop, which is no method.
    for write in heap.written_since(first_write, loop.before.first_site):
        effects.written.setdefault(write.heap_var, set()).update({write.how} - {RENEWED})
    at_end = start.unreadable | scope.variables
    after = {name: evaluator.resolve(at_end[name]) for name in (*carried, *accumulators)}
    effects.shapes |= {name: _widen_shape(effects.shapes[name], after[name]) for name in carried}
    sharing = effects.sharing.widen({name: after[name] for name in carried}, smt.and_(evaluator.path, iteration.test))
    effects.sharing = sharing.before(loop.before.first_site)
    this_round = Round(iteration, start, after, sharing, changes_source, falls_through, breaks, returns)
    return this_round, effects == known


def _classify(evaluator: Evaluator, node: ast.For, effects: _LoopEffects) -> tuple[Variables, Variables]:
    """Return the accumulators, and the carried variables, each with its value before the loop.

    A heap variable is left out if its object is a part of another value that is carried.
    """
    variables, targets = evaluator.scope.variables, assigned_names([node.target])
    # The candidates are all that the body assigns or changes, and that can be read: an unreadable one holds an error.
    changed_in_place = [name for name, how in effects.written.items() if LOST not in how]
    changed = [*rebound_names(evaluator, node), *changed_in_place]
    readable = [name for name in changed if name in variables and not isinstance(variables[name], Unsupported)]
    initial = {name: evaluator.read(name) for name in readable}
    accumulators = {name: x for name, x in initial.items() if _is_accumulator(evaluator, name, x, node, effects)}
    # The others are carried, apart from the target of the `for` and the values that have no shape.
    carried = {name: x for name, x in initial.items() if name not in (*accumulators, *targets)}
    effects.shapes |= {name: _widen_shape(None, x) for name, x in carried.items() if name not in effects.shapes}
    carried = {name: x for name, x in carried.items() if effects.shapes[name]}
    inside = _find_inner_heap_vars(evaluator, effects, initial, accumulators, carried)
    accumulators = {name: x for name, x in accumulators.items() if name not in inside}
    carried = {name: x for name, x in carried.items() if name not in inside}
    return accumulators, carried


def _find_inner_heap_vars(
    evaluator: Evaluator, effects: _LoopEffects, initial: Variables, accumulators: Variables, carried: Variables
) -> set[str]:
    """Return the heap variables among `initial` whose objects lie inside another value that the loop changes.

    If a loop rebinds `s` and appends to `s.log`, the list is described as a part of `s`, and needs no summary of its
    own. Also add the aliases within the remaining values to `effects.sharing`.
    """
    # These values get new objects. `known` has the objects that are in them now; FALSE skips the test for aliases.
    renewed = carried | {name: x for name, x in accumulators.items() if name not in evaluator.heap.sites}
    known = Sharing(effects.sharing.ancestors).widen(renewed, smt.FALSE)
    inside = {name for name in initial if name in evaluator.heap.sites and known.covers(evaluator.heap.sites[name])}
    outermost = {name: value for name, value in renewed.items() if name not in inside}
    effects.sharing = effects.sharing.widen(outermost, evaluator.path)
    return inside


def _is_accumulator(evaluator: Evaluator, name: str, value: Value, node: ast.For, effects: _LoopEffects) -> bool:
    """Return whether the loop only adds to this variable, so that it need not be read."""
    if (site := evaluator.heap.sites.get(name)) is None:
        return sym.is_a(value, tuple, list, *sym.SETS) and only_grows(name, node, evaluator.scope)
    # A heap variable must hold a single collection, and neither the field of an object nor all rows of a matrix.
    methods = effects.written.get(name, set())
    if site.struct or own_indexes(evaluator, name) or not methods <= set(APPENDING_METHODS):
        return False
    variables = evaluator.scope.variables

    def refers_only_to_site(variable: Value) -> bool:
        return [origin.site for origin in sym.origins_of(variable)] == [site]

    # The loop's code cannot name a heap variable, so look at the Python variables that refer to its object.
    holders = (other for other, x in variables.items() if refers_only_to_site(x))
    is_unread = name in evaluator.heap.write_only or any(only_grows(other, node, evaluator.scope) for other in holders)
    # A list that is read after all is refused when that happens. A set can be carried instead, so it counts as an
    # accumulator only if the syntax shows that the loop never reads it.
    return sym.is_a(value, list, deque) or (sym.is_a(value, set) and is_unread)


def own_indexes(evaluator: Evaluator, name: str) -> tuple[Term, ...]:
    """Return the variables that tell the objects of a heap variable apart, such as the process of a row."""
    site = evaluator.heap.sites.get(name)
    if not site:
        return ()
    return tuple(x for x in site.indexes if x not in evaluator.loop_variables)


def _enter_iteration(evaluator: Evaluator, loop: SummarisedLoop, accumulators: Variables, carried: Variables) -> _Start:
    """Give the variables their values at the start of an arbitrary iteration.

    All that the loop changes is first made unreadable. Then the carried variables get arbitrary values, and the
    accumulators become empty.
    """
    scope, heap, effects = evaluator.scope, evaluator.heap, loop.effects
    arbitrary: Variables = {}
    for name in carried:
        shape = cast(shapes.Shape, effects.shapes[name])
        arbitrary[name] = shapes.arbitrary_value(shape, loop.prefix + name, own_indexes(evaluator, name))
    unreadable = order_errors(evaluator, [*rebound_names(evaluator, loop.node), *effects.written])
    scope.variables |= unreadable
    for name, value in arbitrary.items():
        renew(evaluator, name, value, effects.sharing)
    for name, value in accumulators.items():
        empty = empty_collection(value.kind)
        scope.variables[name] = empty if name in heap.sites else as_constant(empty)
    heap.write_only |= accumulators.keys() & heap.sites.keys()
    own_sites = range(loop.before.first_site, heap.next_serial)
    return _Start(accumulators, carried, arbitrary, unreadable, own_sites)


def _widen_shape(known: shapes.Shape | None, value: Value) -> shapes.Shape | None:
    """Widen a shape to cover the value; return None if no summary can describe such values."""
    try:
        shape = join_shapes(known, infer_shape(value))
    except Unsupported:
        return None
    return None if shapes.has_queue(shape) or shapes.has_optional(shape) else shape
