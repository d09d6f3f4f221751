"""Executes `for` loops, in the way that suits what is known of their items.

    for x in (a, b): ...             a known length: the loop is unrolled
    for x in [0, *V]: ...            a padded vector: the first iteration is unrolled, and the others are summarised
    for p in queue: ...              a queue: see `_Search`, if the loop returns at its first hit
    for k in S: ...                  anything else is summarised: see `arbitrary_iteration`

The items are computed before the loop, whereas Python reads them while it runs. So a loop that may change its own items
is refused (see `loop_sources`).
"""

import ast
from dataclasses import replace
from typing import NamedTuple

from ...smt import terms as smt
from ...smt.solver import is_valid
from .. import values as sym
from ..checkpoints import Checkpoint
from ..errors import Unsupported
from ..evaluator import FALLS_THROUGH, Evaluator, Flow, LoopSource
from ..introspection.names import assigned_names, has_jump
from ..operations.iteration import keep_items
from ..syntax.control_flow import execute_iteration, guard_exits, join_jumps
from ..values import SymCollection, SymTuple, Value
from .arbitrary_iteration import summarise_loop
from .changed_variables import has_break, has_exit, order_errors
from .loop_sources import CHANGES_SOURCE, evaluate_source, evaluate_source_again, is_disturbed_since


def execute_for(evaluator: Evaluator, node: ast.For) -> Flow:
    """Execute a `for` statement without `else`."""
    items, source = evaluate_source(evaluator, node)
    with evaluator.iterating(source.iterable):
        return evaluator.execute_loop(node, items, source)


def execute_loop(evaluator: Evaluator, node: ast.For, items: Value, source: LoopSource) -> Flow:
    """Execute a loop whose items are evaluated. The first three cases exclude each other."""
    match items:
        case SymTuple():
            return _execute_unrolled(evaluator, node, items, source)
        case SymCollection(padded=True) if not has_break(node):
            return _execute_padded(evaluator, node, items, source)
        case SymCollection(ordered=True) if search := _recognise_search(evaluator, node, source):
            return _execute_search(evaluator, search, items)
        case _:
            return _execute_summarised(evaluator, node, items, source)


def _execute_unrolled(evaluator: Evaluator, node: ast.For, items: SymTuple, source: LoopSource) -> Flow:
    before = Checkpoint(evaluator)
    reached = smt.TRUE  # the condition that no earlier iteration has left the loop
    exits = []
    for item in items.items:
        if reached is smt.FALSE:
            break
        with evaluator.assuming(reached):
            iteration = execute_iteration(evaluator, node, item)
        exits += guard_exits(reached, iteration.exits)
        reached = smt.and_(reached, iteration.falls_through)
    if is_disturbed_since(evaluator, node, source, before):
        raise Unsupported(CHANGES_SOURCE)
    return join_jumps(evaluator, Flow(reached, exits), ast.Break)


def _execute_padded(evaluator: Evaluator, node: ast.For, items: SymCollection, source: LoopSource) -> Flow:
    """Execute a loop over n + 1 items: one iteration for the first, then a summary of the vector of the others."""
    before, (first_item, vector) = Checkpoint(evaluator), sym.unpad(items)
    first = execute_iteration(evaluator, node, first_item)
    goes_on = first.falls_through
    if goes_on is smt.FALSE:
        return first
    vector_source = replace(source, skips_first=True)
    with evaluator.assuming(goes_on), evaluator.in_statement():
        is_disturbed = is_disturbed_since(evaluator, node, source, before)
        vector = evaluator.resolve(vector)
        if is_disturbed:  # the source must provably still have these items
            is_same = sym.equal(vector, evaluate_source_again(evaluator, vector_source))
            if not is_valid(smt.implies(evaluator.path, is_same)):
                raise Unsupported(CHANGES_SOURCE)
        rest = summarise_loop(evaluator, node, vector, vector_source)
    return Flow(smt.and_(goes_on, rest.falls_through), first.exits + guard_exits(goes_on, rest.exits))


def _execute_summarised(evaluator: Evaluator, node: ast.For, items: SymCollection, source: LoopSource) -> Flow:
    """Summarise the loop. One over a concatenation such as `xs + ys` counts as one loop for each branch.

    The order of the branches is unknown. So such a loop may only add to collections, and may not stop early:
    `summarise_loop` refuses several branches at once.
    """
    if len(items.branches) <= 1 or has_exit(node):
        return summarise_loop(evaluator, node, items, source)
    for branch in items.branches:
        summarise_loop(evaluator, node, replace(items, branches=(branch,)), source, only_appends=True)
    return FALLS_THROUGH


class _Search(NamedTuple):
    """The loop `for target in queue: if test: body`, whose `body` ends with a `return`.

    No summary can describe it, since its result depends on which item comes first.
    """

    target: ast.expr
    test: ast.expr
    body: list[ast.stmt]


def _recognise_search(evaluator: Evaluator, node: ast.For, source: LoopSource) -> _Search | None:
    """Return the parts of a loop over a queue if it can be executed as a search; else None."""
    # `head_choices` names the first item of a queue, once for each call of a method, so not within another loop.
    can_take_first = evaluator.head_choices and not evaluator.is_in_loop
    if not can_take_first or source.is_lazy:
        return None
    match node.body:
        case [ast.If(test, body, orelse=[])] if _returns_computed_value(body):
            search = _Search(node.target, test, body)
        case [ast.If(skip, [ast.Continue()], orelse=[]), *body] if _returns_computed_value(body):
            search = _Search(node.target, ast.copy_location(ast.UnaryOp(ast.Not(), skip), skip), body)
        case _:
            return None
    return None if has_jump(search.body) or assigned_names([search.test]) else search


def _returns_computed_value(body: list[ast.stmt]) -> bool:
    """Return whether the code ends by returning no mere constant, for which an ordinary summary is enough."""
    match body:
        case [*_, ast.Return(result)]:
            return result is not None and not isinstance(result, ast.Constant)
    return False


def _execute_search(evaluator: Evaluator, search: _Search, queue: SymCollection) -> Flow:

    def passes(item: Value) -> smt.Term:
        evaluator.assign(search.target, item)
        return evaluator.evaluate_test(search.test)

    hits = keep_items(evaluator, queue, passes)
    has_hit, flow = sym.to_bool(hits), FALLS_THROUGH
    if has_hit is not smt.FALSE:
        with evaluator.assuming(has_hit):
            evaluator.assign(search.target, evaluator.head(hits))
        flow = evaluator.execute_if(has_hit, search.body, [])
    # The loop variable holds an error from now on, which reading it raises.
    evaluator.scope.variables |= order_errors(evaluator, assigned_names([search.target]))
    return flow
