"""Executes blocks and branches on symbolic values. Both sides of an `if` run, and their variables are then merged.

    if t > last:
        last = t          # afterwards `last` is the term ite(t > last, t, last)
    if not ready:
        return None       # an `Exit` with the condition `not ready`; the rest runs under the condition `ready`

Mutable objects keep their contents in heap variables, so they are merged like any other variable.
"""

import ast
from collections.abc import Sequence

from ...smt import terms as smt
from ...smt.solver import is_valid
from ...smt.terms import Term
from .. import values as sym
from ..errors import Unsupported
from ..evaluator import Evaluator, Flow
from ..introspection.names import assigned_names
from ..values import Value
from ..values.scopes import Exit, OneShotIterator
from ..values.sites import Variables

ONE_ITERATION = "the `while` loop ends after one turn"
"""The description of the proof obligation of `execute_while_once`."""


def guard_exits(test: Term, exits: list[Exit]) -> list[Exit]:
    """Add the test to the condition of each exit."""
    return [jump._replace(test=smt.and_(test, jump.test)) for jump in exits]


def execute_block(evaluator: Evaluator, statements: Sequence[ast.stmt]) -> Flow:
    """Execute statements in sequence."""
    reached, exits = smt.TRUE, []
    for statement in statements:
        if reached is not smt.FALSE:
            with evaluator.assuming(reached), evaluator.at_node(statement), evaluator.in_statement():
                falls_through, new_exits = evaluator.execute(statement)
            exits += guard_exits(reached, new_exits)
            reached = smt.and_(reached, falls_through)
    return Flow(reached, exits)


def evaluate_condition(evaluator: Evaluator, node: ast.expr) -> Term:
    """Return the formula for the test of an `if` or a `while`. Setting `test_path` allows `:=` where it always runs."""
    evaluator.scope.test_path = evaluator.path
    test, evaluator.scope.test_path = evaluator.evaluate_test(node), None
    return test


def execute_if(evaluator: Evaluator, test: Term, yes: Sequence[ast.stmt], no: Sequence[ast.stmt]) -> Flow:
    """Execute both branches, each on a copy of the variables, and merge those that reach their end."""
    if test.op == "const":  # the term is True or False, which `data` holds
        return evaluator.execute_block(yes if test.data else no)
    # `ends` has the condition and the final variables of each side that can reach its end.
    scope, ends, exits, reaches_end = evaluator.scope, [], [], []
    before = scope.variables
    for case, body in ((test, yes), (smt.not_(test), no)):
        scope.variables = dict(before)
        with evaluator.assuming(case):
            falls_through, new_exits = evaluator.execute_block(body)
        reaches_end.append(falls_through)
        exits += guard_exits(case, new_exits)
        if falls_through is not smt.FALSE:
            ends.append((case, scope.variables))
    merge_branches(evaluator, ends)
    return Flow(smt.ite(test, *reaches_end), exits)


def execute_while_once(evaluator: Evaluator, node: ast.While) -> Flow:
    """Execute the loop as an `if`, with the proof obligation that there is no second iteration."""
    test = evaluate_condition(evaluator, node.test)
    # If the loop is certainly entered, nothing is merged, and the variables that its body creates stay defined.
    is_entered = test is not smt.FALSE and is_valid(smt.implies(evaluator.path, test))
    flow = evaluator.execute_if(smt.TRUE if is_entered else test, node.body, [])
    if (again := smt.and_(test, flow.falls_through)) is not smt.FALSE:
        with evaluator.assuming(again):
            evaluator.require(smt.not_(evaluate_condition(evaluator, node.test)), ONE_ITERATION)
    # Python evaluates the test once more at the end, so a variable of `:=` may no longer be read.
    for name in assigned_names([node.test]):
        evaluator.bind(name, Unsupported(f"{name} is read after its loop"))
    return flow


def merge_branches(evaluator: Evaluator, ends: list[tuple[Term, Variables]]) -> None:
    """Merge the variables of several branches, each given with its condition.

    A variable that some branch lacks is dropped. One whose values cannot be merged holds the error instead, which is
    raised only if later code reads the variable.
    """
    if not ends:
        return
    variables: Variables = {}
    for name in dict.fromkeys(name for _, values in ends for name in values):
        cases = [(test, values[name]) for test, values in ends if name in values]
        # Heap variables are kept, as an object need not exist in all branches.
        if len(cases) == len(ends) or name in evaluator.heap.sites:
            try:
                unreadable = next((x for _, x in cases if isinstance(x, Unsupported)), None)
                variables[name] = unreadable or sym.merge_cases(cases)
            except Unsupported as error:
                variables[name] = error.at(evaluator.location)
    # An iterator that only some branch has created (a `Maybe`) may read a variable that was just dropped. Its items are
    # computed already, and a later assignment to that variable would go unnoticed. So any use of it is refused.
    if any(not values.keys() <= variables.keys() for _, values in ends):
        for value in variables.values():
            if isinstance(value, sym.Maybe) and isinstance(value.value, OneShotIterator):
                value.value.spent = True
    evaluator.scope.variables = variables


def execute_iteration(evaluator: Evaluator, node: ast.For, item: Value) -> Flow:
    """Execute the body of a loop for one item. The resulting exits are those by `break` and `return`."""
    evaluator.assign(node.target, item)
    return join_jumps(evaluator, evaluator.execute_block(node.body), ast.Continue)


def join_jumps(evaluator: Evaluator, flow: Flow, kind: type[ast.stmt]) -> Flow:
    """Merge the paths that reach the end of a block with those that leave it by `kind`, ast.Continue or ast.Break."""
    ends = [(jump.test, jump.variables) for jump in flow.exits if jump.kind is kind]
    if flow.falls_through is not smt.FALSE:
        ends.append((flow.falls_through, evaluator.scope.variables))
    merge_branches(evaluator, ends)
    return Flow(smt.or_(*(test for test, _ in ends)), [jump for jump in flow.exits if jump.kind is not kind])
