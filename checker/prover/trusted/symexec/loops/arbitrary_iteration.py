"""Executes a `for` loop of unknown length once, for an arbitrary item, and applies the effect of all its iterations.

`loop_rounds` executes the body. From that, `LoopSummary` derives the effect of all iterations, and has Z3 confirm that
their order is irrelevant. This module gives the variables these final values. A variable without such a summary gets an
error as its value, so code that reads it is refused. That keeps the prover's formulas exact.
"""

import ast
from collections import deque
from dataclasses import replace

from ...smt import terms as smt
from ...smt.terms import Term
from .. import values as sym
from ..checkpoints import Checkpoint
from ..encoding.cells import Cell, to_cells
from ..errors import RETURNS_BY_ORDER, Unsupported
from ..evaluator import FALLS_THROUGH, Evaluator, Flow, LoopSource
from ..operations.collection_methods import make_deque
from ..operations.iteration import to_set
from ..operations.sequences import concatenate
from ..values import SymCollection, Value
from ..values.heap import OTHER_CHANGE, SET_ITEM, Write
from ..values.item_order import flatten
from ..values.scopes import YIELDED, Exit
from ..values.sites import CONSTANT, Variables, as_constant, find_sites
from .changed_variables import renew
from .loop_rounds import Round, SummarisedLoop, execute_rounds, own_indexes
from .loop_sources import CHANGES_SOURCE
from .loop_summary import LoopSummary


def summarise_loop(
    evaluator: Evaluator, node: ast.For, items: SymCollection, source: LoopSource, only_appends: bool = False
) -> Flow:
    """Execute a loop of unknown length, and give the variables their values after it. Raises Unsupported.

    With `only_appends`, the body may change nothing but accumulators.
    """
    if not items.branches:
        return FALLS_THROUGH
    prefix = f"loop{evaluator.translation.next_serial('loop')} "
    before, write_only = Checkpoint(evaluator), set(evaluator.heap.write_only)
    loop = SummarisedLoop(node, items, source, only_appends, prefix, before, write_only)
    return _apply_summary(evaluator, loop, execute_rounds(evaluator, loop))


def _apply_summary(evaluator: Evaluator, loop: SummarisedLoop, body: Round) -> Flow:
    """Give the variables their values after all iterations, given the last execution of the body."""
    scope, start = evaluator.scope, body.start
    _require_stop_is_irrelevant(body)
    added = {name: evaluator.read(name) for name in start.accumulators}
    _require_collected_once(loop, body, added)
    summary = _build_summary(evaluator, loop, body)
    # `in_iteration` restates a term over the values before the loop, and refuses it if another iteration may affect it.
    # So this also checks that no iteration changes the item of another.
    test, _ = sym.map_terms(sym.tuple_of(body.iteration.test, body.iteration.item), summary.in_iteration).items

    # Whatever the loop changes is unreadable, unless it gets a final value below.
    after_iteration, scope.variables = scope.variables, loop.before.variables | start.unreadable
    exits = [_summarise_returns(evaluator, body.returns, test, summary, loop.before.first_site)] if body.returns else []
    for name in start.carried:
        # `summary.at_end` replaces the unknown functions of the start of an iteration by their final values.
        if name in summary.summarised:
            renew(evaluator, name, sym.map_terms(start.arbitrary[name], summary.at_end), body.sharing)
    # If an iteration of `for k in S` adds `[f(k)]` to `out`, then `out` becomes `out + [f(k) for k in S]`.
    for name, old in start.accumulators.items():
        if not sym.is_a(added[name], old.kind):
            raise Unsupported(f"the loop changes the type of {name}")
        for heap_var in (heap_var for site in find_sites(added[name]) for heap_var in site.heap_vars):
            if heap_var not in loop.before.variables:  # an iteration has created the object
                scope.variables[heap_var] = sym.map_terms(after_iteration[heap_var], summary.in_iteration)
        each = body.iteration._replace(test=test, item=sym.map_terms(added[name], summary.in_iteration))
        renew(evaluator, name, _add_items(evaluator, old, flatten(replace(loop.items, branches=(each,)))), body.sharing)
    # Enclosing loops see one change of each heap variable by each method, in place of those of the rounds.
    written = loop.effects.written
    changes = [(name, how) for name in written for how in written[name] or [OTHER_CHANGE]]
    loop.before.replace_writes(Write(name, evaluator.path, how) for name, how in changes)
    return Flow(smt.not_(smt.or_(*(jump.test for jump in exits))), exits)


def _require_stop_is_irrelevant(body: Round) -> None:
    """Raise Unsupported if it matters which iteration stops the loop."""
    has_break, accumulators = body.breaks is not smt.FALSE, body.start.accumulators
    is_generator = YIELDED in accumulators
    if (has_break and accumulators) or (body.returns and (has_break or is_generator)):
        raise Unsupported("the result depends on where the loop stops")


def _require_collected_once(loop: SummarisedLoop, body: Round, added: Variables) -> None:
    """Raise Unsupported if a collected object also stays in a carried value, where a later iteration may change it."""
    for site in find_sites(*added.values()):
        is_new = site.serial >= loop.before.first_site
        if site.serial in body.start.own_sites or (is_new and body.sharing.covers(site)):
            raise Unsupported("the loop both keeps and collects one object")


def _build_summary(evaluator: Evaluator, loop: SummarisedLoop, body: Round) -> LoopSummary:
    """Summarise the carried variables, and restate the obligations of the body for every iteration."""
    carried = body.start.carried
    with evaluator.assuming(smt.and_(body.iteration.test, body.falls_through)):
        after_one = {name: _to_cells(evaluator, loop, name, body.after[name]) for name in carried}
    before_loop = [cell for name, value in carried.items() for cell in _to_cells(evaluator, loop, name, value)]
    summary = LoopSummary(body.iteration, before_loop, after_one, body.breaks)
    changing_methods = [loop.effects.written.get(heap_var, set()) for heap_var in loop.source.watched]
    if body.changes_source and not _keeps_items(loop.items, summary, changing_methods):
        raise Unsupported(CHANGES_SOURCE)
    loop.before.restate_obligations(summary.in_iteration)
    return summary


def _add_items(evaluator: Evaluator, accumulator: Value, items: Value) -> Value:
    """Return a set, a tuple, a list or a deque with more items."""
    if accumulator.kind in sym.SETS:
        return evaluator.binary(ast.BitOr, accumulator, to_set(evaluator, items))
    longer = concatenate(evaluator, accumulator.kind, (accumulator, items))
    return make_deque(evaluator, longer) if accumulator.kind is deque else longer


def _to_cells(evaluator: Evaluator, loop: SummarisedLoop, name: str, value: Value) -> list[Cell]:
    """Define the functions of a carried variable. A heap variable's indexes are their first arguments."""
    shape = loop.effects.shapes[name]
    axes = {x: smt.variable(f"axis{i}", x.sort) for i, x in enumerate(own_indexes(evaluator, name))}
    assert shape is not None
    value = sym.substitute(value, axes) if axes else value
    return list(to_cells(shape, value, loop.prefix + name, evaluator.require, tuple(axes.values())))


def _summarise_returns(
    evaluator: Evaluator, returns: list[Exit], test: Term, summary: LoopSummary, first_site: int
) -> Exit:
    """Return the exit for "some iteration returns". What the loop changes cannot be read there.

    `for k in keys: if late(k): return None` returns under the condition `exists k. late(k)`. Which iteration returns
    first is unknown, so the returned value must not depend on the item.
    """
    bound = summary.iteration.bound
    result = sym.map_terms(sym.merge_cases([(jump.test, jump.value) for jump in returns]), summary.in_iteration)
    # The result may have objects from before the loop or new ones, but not both. New ones are made unchangeable.
    is_new = {site.serial >= first_site for site in find_sites(result) if site is not CONSTANT}
    if len(is_new) > 1 or any(x in term.free for term in sym.terms_of(result) for x in bound):
        raise Unsupported(RETURNS_BY_ORDER)
    does_return = summary.in_iteration(smt.or_(*(jump.test for jump in returns)))
    result = as_constant(result) if any(is_new) else sym.forget_indexes(result, bound)
    return Exit(ast.Return, smt.exists(bound, smt.and_(test, does_return)), dict(evaluator.scope.variables), result)


def _keeps_items(items: SymCollection, summary: LoopSummary, methods: list[set[str]]) -> bool:
    """Return whether a loop that changes its source by these methods still goes through the same positions or keys.

    That holds for a list with one item for each process (`vector`), for items that mention no carried function
    (those in `summary.initial`), and if the loop only assigns to existing keys.
    """
    symbols = {symbol for term in sym.terms_of(items) for symbol in term.symbols}
    if items.vector or not any(methods) or symbols.isdisjoint(summary.initial):
        return True
    return set().union(*methods) <= {SET_ITEM} and summary.iteration.test.symbols.isdisjoint(summary.changing)
