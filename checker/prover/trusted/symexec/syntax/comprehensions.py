"""Evaluates comprehensions and generator expressions.

A symbolic collection is itself a union of comprehensions, its branches. So the element and the conditions are evaluated
once for each branch of the iterable, on an item that stands for all of its items:

    S                               p for p if member(p)
    [V[p] for p in S if p != me]    V(p) for p if member(p) and p != me

A clause `for x in xs if test` maps each x to a tuple of one item, or of none if the test fails, and flattens the
result. `map_items` refuses code that changes an object, so evaluating it once in place of once per item is exact.
"""

import ast
from collections.abc import Callable, Sequence
from functools import partial

from precede.checker.core.code.grammar import build_pair
from ...smt import terms as smt
from ...smt.terms import Term
from .. import values as sym
from ..errors import Unsupported
from ..evaluator import Evaluator
from ..introspection.names import assigned_names, mentioned_names
from ..operations.dicts import to_dict
from ..operations.iteration import EMPTY_TUPLE, iterate, make_iterator, map_items, to_set
from ..values import Value
from ..values.item_order import flatten
from ..values.scopes import Scope


def evaluate_comprehension(
    evaluator: Evaluator, node: ast.GeneratorExp | ast.ListComp | ast.SetComp | ast.DictComp
) -> Value:
    """Evaluate a generator expression, or the comprehension of a list, a set or a dict."""

    def element() -> Value:
        if isinstance(node, ast.DictComp):
            return sym.tuple_of(*map(evaluator.evaluate, build_pair(node).elts))
        return evaluator.evaluate(node.elt)

    items = _comprehension(evaluator, node.generators, element)
    if isinstance(node, ast.GeneratorExp):
        return make_iterator(evaluator, items)
    if isinstance(node, ast.ListComp):
        return iterate(evaluator, items, list)
    return to_set(evaluator, items, set) if isinstance(node, ast.SetComp) else to_dict(evaluator, items)


def _comprehension(evaluator: Evaluator, loops: Sequence[ast.comprehension], element: Callable[[], Value]) -> Value:
    """Evaluate a comprehension in its own scope, as nested maps over its loops that are then flattened."""

    def items_that_pass(level: int, tests: Sequence[ast.expr]) -> Value:
        """Return the items for one value of the variable of loop `level`: none unless it passes the `tests`."""
        if tests:
            holds = evaluator.evaluate_test(tests[0])
            if_holds = partial(items_that_pass, level, tests[1:])
            return evaluate_conditional(evaluator, holds, if_holds, lambda: EMPTY_TUPLE)
        if level + 1 < len(loops):
            return items_of_loop(level + 1, evaluator.evaluate(loops[level + 1].iter))
        # The empty substitution changes nothing, but refuses lambdas and iterators, which would read variables later.
        return sym.tuple_of(sym.substitute(element(), {}))

    def items_of_loop(level: int, iterable: Value) -> Value:
        """Return the items that loop number `level` gives, with the loops inside it."""

        def bind_and_filter(item: Value) -> Value:
            evaluator.assign(loops[level].target, item)
            return items_that_pass(level, loops[level].ifs)

        before, items = dict(evaluator.scope.variables), iterate(evaluator, iterable)
        # Reading a defaultdict adds keys, which must not happen to the one that is being iterated.
        with evaluator.iterating(iterable):
            flat = flatten(map_items(evaluator, items, bind_and_filter))
        evaluator.scope.variables = before
        return flat

    if any(loop.is_async for loop in loops):
        raise Unsupported("a comprehension is asynchronous")
    # As in Python, the first iterable is evaluated in the enclosing scope.
    outermost = evaluator.evaluate(loops[0].iter)
    _require_distinct_variables(loops)
    scope = Scope(
        evaluator.scope.function,
        variables={},
        local_names=frozenset(assigned_names(loop.target for loop in loops)),
        outer=evaluator.scope,
        iterators_before=len(evaluator.iterators),
        is_comprehension=True,
    )
    with evaluator.in_scope(scope):
        return items_of_loop(0, outermost)


def _require_distinct_variables(loops: Sequence[ast.comprehension]) -> None:
    """Refuse an inner loop that rebinds the variable of an outer one, if a test or an iterable reads that variable.

    It could see the value that an earlier item has left. Evaluating a single arbitrary item would miss that.
    """
    read = set(mentioned_names(*(node for loop in loops for node in (loop.iter, *loop.ifs))))
    outer_variables: set[str] = set()
    for loop in loops:
        variables = set(assigned_names([loop.target]))
        if read & variables & outer_variables:
            raise Unsupported("two loops of a comprehension have a variable of the same name")
        outer_variables |= variables


def evaluate_conditional(evaluator: Evaluator, test: Term, yes: Callable[[], Value], no: Callable[[], Value]) -> Value:
    """Evaluate `yes() if test else no()`: each side under its condition, and then merge them."""
    if test.op == "const":
        return yes() if test.data else no()
    with evaluator.assuming(test):
        first = yes()
    with evaluator.assuming(smt.not_(test)):
        return sym.merge(test, first, no())
