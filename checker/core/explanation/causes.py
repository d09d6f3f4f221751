"""Says why a test in a user's model came out as it did, by the tests and Booleans that it is made of.

For `ready = a <= b and c <= d`, which is false since `a <= b` is, the cause of `ready` is the `and`, and its cause is
`a <= b`. This is heuristic: it affects only the explanation of a counterexample, never a verdict.

An `Evaluation` is one execution of an expression, its `site`. Its `operands` are the evaluations of its parts, `truth`
is its value as a Boolean and `shown` as text, and `guard` is the innermost test in whose branch it lies. `probe` stands
for the function call in which it ran, and `callee` for the call of a user's function that it made.

A site has the `loops` around it, the innermost last. Its `role` says how the value is used: to choose a branch ("test",
"match", "except"), as a function's "result", in a "raise", as an "iterable", as a comprehension's "element", or in an
"update" such as `+=`. A test's `branches[True]` and `branches[False]` say what the code of each can do: the source text
of the `results` that it returns or raises, the variables that it `changes`, and whether it `breaks` or `continues`.
"""

import ast

from precede.models import Model
from .evaluations import DECISIONS, Evaluation, Log, Variable
from .probes import COMPREHENSIONS

LOOKUPS = ("get", "pop")
QUANTIFIERS = ("all", "any")
CONVERTERS = ("len", "bool", "list", "tuple", "set", "frozenset", "sorted", *QUANTIFIERS)
"""Built-in functions whose result is explained by explaining their argument."""


def explain_return(log: Log) -> list[Evaluation]:
    """Return the evaluations because of which a call gave its result; that result itself if there are none."""
    result = log.calls[0].result
    return [] if result is None else explain_result(result) or [result]


def explain_result(result: Evaluation) -> list[Evaluation]:
    """Return the evaluations because of which a function gave this result, and not another."""
    node, guard = result.site.node, result.guard
    is_literal = isinstance(node, ast.Constant | ast.Attribute | ast.Tuple | ast.List)
    is_literal = is_literal and not (result.callee or result.received)
    # A result such as `None` or `Status.WAIT` is explained by the tests that lead to it; a computed one also by itself.
    passed_tests = list_passed_tests(result)
    if is_literal and guard and guard.site.role != "match" and result.value is not True:
        # As in `if late: return None`, the enclosing test has decided, or its chain of `elif`, but no earlier one.
        passed_tests = [test for test in passed_tests if test in list_guards(result)]
    is_computed = not is_literal and (
        isinstance(result.value, bool) or is_missed_lookup(result) or bool(list_causes(result))
    )
    tests = {*passed_tests, *([guard] if guard else []), *([result] if is_computed else [])}
    return sorted(tests, key=lambda test: test.time)


def list_causes(evaluation: Evaluation) -> list[Evaluation]:
    """Return the evaluations that gave this one its value; none if it is to be shown as it is."""
    node, operands = evaluation.site.node, evaluation.operands
    if evaluation.site.role == "except":
        # The cause is the test that guards the `raise`, or else the expression that failed.
        raised = [failed for failed in operands if failed.site.role == "raise"]
        return list_guards(raised[0])[:1] if raised else [*operands]
    if evaluation.received:
        return explain_result(evaluation.received)
    if isinstance(node, ast.Name):
        return _explain_variable(evaluation, evaluation.variable) if evaluation.variable else []
    result = evaluation.callee.result if evaluation.callee and not isinstance(node, ast.Subscript) else None
    # The value comes from a user's function: a helper, a property, or an operator such as `__le__`.
    if result and (isinstance(node, ast.Compare) or result.value is evaluation.value):
        return explain_result(result)
    if isinstance(node, ast.BoolOp):
        # A true `or` and a false `and` are decided by their last operand. Otherwise all operands count.
        is_cut_short = evaluation.truth is isinstance(node.op, ast.Or)
        return operands[-1:] if is_cut_short else operands
    if isinstance(node, ast.NamedExpr):
        return [operand for operand in operands if isinstance(operand.value, bool) or list_causes(operand)]
    if isinstance(node, ast.IfExp | ast.UnaryOp):
        if len(operands) == 1:
            return [*operands]
        return [operand for operand in operands if is_test(operand) or operand.truth is evaluation.truth]
    if isinstance(node, ast.Compare):
        return [operand for operand in operands if list_causes(operand)]
    return _explain_collection(evaluation) if isinstance(node, (ast.Call, *COMPREHENSIONS)) else []


def _explain_collection(evaluation: Evaluation) -> list[Evaluation]:
    """Explain `all` or `any` by the elements that agree with it, and a comprehension by its filters."""
    parts = [part for operand in evaluation.operands for part in (operand, *_list_parts(operand))]
    elements = [part for part in parts if part.site.role == "element"]
    is_quantifier = called_name(evaluation) in QUANTIFIERS
    if is_quantifier and evaluation.operands and called_name(evaluation.operands[0]) == "map":
        return []  # its items are no tests, and are listed as values
    if is_quantifier and elements:
        return [element for element in elements if element.truth in (evaluation.truth, None)]
    filters = [part for part in parts if part.site.role == "test"]
    if filters:
        return [test for test in filters if test.truth] or filters
    # A function that passes a Boolean on, such as `bool` or `dict.get`.
    passed_on = [
        part for part in evaluation.operands if part.value is evaluation.value and isinstance(part.value, bool)
    ]
    is_converter = called_name(evaluation) in CONVERTERS
    return passed_on or [operand for operand in evaluation.operands if is_converter and list_causes(operand)]


def _list_parts(evaluation: Evaluation) -> list[Evaluation]:
    """Return the iterables, filters and elements that a comprehension has evaluated; none for another expression."""
    return evaluation.operands if isinstance(evaluation.site.node, COMPREHENSIONS) else []


def _explain_variable(use: Evaluation, variable: Variable) -> list[Evaluation]:
    """Explain a variable by the value last assigned to it (`origin`), by its later `updates` (the right sides of `&=`
    and the like), or by the later `tests` that have a branch which changes it."""
    origin = variable.origin
    name = use.site.text
    # A loop variable, or a part of an unpacked tuple, is data and needs no explanation.
    is_loop_item = origin.iterable is not None
    is_assigned_whole = isinstance(variable.target, ast.Name)
    if is_loop_item or not is_assigned_whole:
        return []
    # `ok &= a <= b`: the updates that have the final value have decided.
    agreeing = [update for update in variable.updates if update.value is use.value]
    updates = [update for update in agreeing if not update.guard or _is_computed_boolean(update)]
    if updates:
        return [origin, *updates] if origin.value is use.value and _is_computed_boolean(origin) else updates
    # `if late: ready = False`, after an initial value: that test has decided.
    is_literal = isinstance(origin.site.node, ast.Constant)
    was_assigned_before = variable.previous_time != 0
    # The test of a loop has not: `progress = False` at the top of its body is an initial value.
    is_in_branch = origin.guard is not None and not isinstance(origin.guard.site.statement, ast.While)
    if origin.guard and is_in_branch and is_literal and was_assigned_before:
        return [origin.guard]
    # `ready = True` or `late = []`: the tests that then changed it have decided, or else all that could have.
    changing = [test for test in variable.tests if name in test.site.branches[bool(test.truth)].changes]
    starts_empty = origin.truth is False and not (origin.operands or origin.received)
    if is_literal or starts_empty:
        return changing or list(variable.tests)
    # A computed value explains itself. Later tests matter only if it serves as a flag.
    own = [origin] if isinstance(origin.value, bool) or is_missed_lookup(origin) or list_causes(origin) else []
    return [*own, *(changing or variable.tests)] if isinstance(use.value, bool) else own


def _is_computed_boolean(evaluation: Evaluation) -> bool:
    return isinstance(evaluation.value, bool) and not isinstance(evaluation.site.node, ast.Constant)


def is_test(evaluation: Evaluation) -> bool:
    """Return whether an evaluation chooses a branch, or is a Boolean that `all`, `filter` or the like asked for."""
    if evaluation.site.role in DECISIONS:
        return True
    if not isinstance(evaluation.value, bool) or evaluation.parent is None:
        return False
    return evaluation.site.role == "element" or called_name(evaluation.parent) in ("filter", "next", "list", "tuple")


def list_guards(evaluation: Evaluation) -> list[Evaluation]:
    """Return the tests in whose branches an evaluation lies, the innermost first."""
    return [evaluation.guard, *list_guards(evaluation.guard)] if evaluation.guard else []


def list_passed_tests(evaluation: Evaluation) -> list[Evaluation]:
    """Return the earlier tests of the same call whose other branch would have jumped past an evaluation.

    An example is `if late: return None`, for all the code below it. A `break` or `continue` counts too.
    """
    # A branch that would have returned the very same result is no alternative.
    same_result = {evaluation.site.text, evaluation.shown} if evaluation.site.role == "result" else set()
    found = []
    for test in evaluation.probe.decisions:  # all tests of that call
        if test.time < evaluation.time and (other := test.site.branches.get(not test.truth)):
            shares_loop = bool(test.site.loops) and test.site.loops[-1] in evaluation.site.loops
            # If both branches have the same exits, then the tests inside them decide.
            is_symmetric = test.site.role == "test" and other.results == test.site.branches[bool(test.truth)].results
            returns_otherwise = bool(other.results - same_result) and not is_symmetric
            if returns_otherwise or other.breaks or (other.continues and shares_loop):
                found.append(test)
    return found


def list_enclosing_tests(evaluation: Evaluation) -> list[Evaluation]:
    """Return the tests that an evaluation is part of, the innermost first, also those in the calling functions."""
    tests = []
    while evaluation.parent is not None:
        evaluation = evaluation.parent
        if is_test(evaluation):
            tests.append(evaluation)
    return tests


def called_name(evaluation: Evaluation) -> str:
    """Return "f" for the evaluation of `f(...)` or `x.f(...)`; "" if it is no call."""
    function = evaluation.site.node.func if isinstance(evaluation.site.node, ast.Call) else None
    return function.id if isinstance(function, ast.Name) else getattr(function, "attr", "")


def without_not(evaluation: Evaluation) -> Evaluation:
    """Return the evaluation of `x` for that of `not x`; any other as it is."""
    match evaluation.site.node:
        case ast.UnaryOp(ast.Not()) if evaluation.operands:
            return without_not(evaluation.operands[0])
    return evaluation


def is_constant(evaluation: Evaluation) -> bool:
    """Return whether an expression depends on no state or packet: it is a literal, or tests a setting of the model."""
    if isinstance(evaluation.site.node, ast.Name):
        return isinstance(evaluation.value, Model)
    is_operator = isinstance(evaluation.site.node, ast.Constant | ast.Attribute | ast.Compare | ast.Tuple)
    return is_operator and all(map(is_constant, evaluation.operands))


def is_missed_lookup(evaluation: Evaluation) -> bool:
    """Return whether `buffer[key]`, `get` or `pop` gives nothing, or raises, although the dict holds messages."""
    node = evaluation.site.node
    is_search = isinstance(node, ast.Subscript) and not isinstance(node.slice, ast.Constant)  # unlike state["count"]
    is_lookup = is_search or called_name(evaluation) in LOOKUPS
    is_missed = evaluation.value is None or evaluation.truth is False
    return is_lookup and is_missed and bool(evaluation.operands) and any(evaluation.operands[0].held_messages)
