"""Describes the tests that decided about a message, with their causes and values, in lines such as:

    `all(stamp[k] <= clock[k] for k in others)` is false
      `stamp[k] <= clock[k]` is false
        stamp[2] = 2, clock[2] = 0

An `Evaluation` is one execution of an expression of the model, its `site`. It has its value also as text, in `shown`.
"""

import ast
from collections.abc import Sequence
from types import ModuleType
from typing import NamedTuple

from precede.models import Model
from ..trace.explanation_data import ENDS, Condition
from ..trace.values import shorten
from .buffer_entries import SCALARS
from .causes import called_name, is_constant, list_causes, without_not
from .evaluations import Evaluation, Variable

MAX_CONDITIONS = 8
"""The most tests that one explanation lists."""
MAX_INSTANCES = 4
"""How many rows of values are listed under a test that ran many times."""
MAX_SLICE = 2000
"""The most evaluations that are visited for one explanation."""
MAX_TEXT_LENGTH = 200
CONNECTIVES = (ast.BoolOp, ast.IfExp, ast.Name, ast.NamedExpr)
ITERATORS = ("zip", "enumerate", "map")
"""Built-in functions whose result is not worth showing, so their arguments are shown."""


class _Test(NamedTuple):
    """An evaluation that deserves a line, with its row of values, and the tests that are listed under it."""

    evaluation: Evaluation
    row: str
    causes: list[_Test]


def describe_conditions(roots: Sequence[Evaluation]) -> tuple[Condition, ...]:
    """Describe the evaluations `roots`, each followed by its causes, which are one level deeper.

    An expression that ran several times with one outcome and like causes, as in a loop, gives one `Condition`. That
    has a row of values, such as "stamp[2] = 2, clock[2] = 0", for each time.
    """
    conditions = _describe_tests(_find_tests(roots)[0], parent=None, depth=0)[:MAX_CONDITIONS]
    return tuple(one._replace(values=_abridge_rows(one.values)) for one in conditions)


def list_tested(roots: Sequence[Evaluation]) -> list[Evaluation]:
    """Return the evaluations that `describe_conditions` describes."""
    return [*roots, *(test.evaluation for test in _find_tests(roots)[1])]


def _describe_tests(tests: Sequence[_Test], parent: Evaluation | None, depth: int) -> list[Condition]:
    """Describe the causes of one evaluation, the `parent`. Those that had run before it began are in the past tense."""
    groups: dict[object, list[Condition]] = {}
    for evaluation, row, causes in tests if depth < MAX_CONDITIONS else ():
        site, is_past = evaluation.site, parent is not None and evaluation.time < parent.time
        text, outcome = shorten(site.text, MAX_TEXT_LENGTH), _describe_outcome(evaluation, is_past)
        if site.statement is None and site.role == "result" and evaluation.probe.caller is None:
            text, outcome = evaluation.probe.name, ENDS
        lines = [Condition(site.file, site.node.lineno, text, outcome, (row,), depth, evaluation.locate())]
        lines += _describe_tests(causes, parent if is_past else evaluation, depth + 1)
        shape = tuple(line._replace(values=(), execution=None) for line in lines)
        if known := groups.get(shape):
            lines = [old._replace(values=old.values + new.values) for old, new in zip(known, lines, strict=True)]
        groups[shape] = lines
    return [line for lines in groups.values() for line in lines]


def _find_tests(roots: Sequence[Evaluation]) -> tuple[list[_Test], list[_Test]]:
    """Return the outermost tests, and all of them."""
    outermost, found, seen = list[_Test](), list[_Test](), set[Evaluation]()
    pending: list[tuple[Evaluation, _Test | None]] = [(root, None) for root in reversed(roots)]
    while pending and len(seen) < MAX_SLICE:
        evaluation, parent = pending.pop()
        is_cause, evaluation = evaluation not in roots, without_not(evaluation)
        if evaluation in seen or (is_cause and is_constant(evaluation)):
            continue
        seen.add(evaluation)
        causes = list_causes(evaluation)
        if _deserves_line(evaluation, parent and parent.evaluation, has_causes=bool(causes)):
            found.append(_Test(evaluation, _format_row(evaluation, has_causes=bool(causes)), []))
            (parent.causes if parent else outermost).append(found[-1])
            parent = found[-1]
        pending += [(cause, parent) for cause in reversed(causes)]
    return outermost, found


def _deserves_line(evaluation: Evaluation, parent: Evaluation | None, has_causes: bool) -> bool:
    """Return False for a test of a type inside a helper, and for a connective that would only repeat its causes."""
    node = evaluation.site.node
    if parent is None:  # the first line says where the model decided
        return not (has_causes and isinstance(node, ast.IfExp))
    # What stands under `a and b` is read as the values of `a` and `b`, so the causes of these cannot stand for them.
    is_operand = isinstance(parent.site.node, ast.BoolOp) and evaluation.time > parent.time
    if is_operand and not isinstance(node, ast.BoolOp | ast.NamedExpr):
        return True
    return called_name(evaluation) != "isinstance" and not (has_causes and isinstance(node, CONNECTIVES))


def _format_row(evaluation: Evaluation, has_causes: bool) -> str:
    """Return the values to show under a test; "" if its causes will show them."""
    if not has_causes or isinstance(evaluation.site.node, ast.Compare):
        return ", ".join(dict.fromkeys(_operand_values(evaluation)))
    # The numbers among the arguments tell one call of a helper from another.
    numbers = (operand for operand in evaluation.operands if evaluation.callee and type(operand.value) is int)
    return ", ".join(text for number in numbers for text in _values_in(number))


def _abridge_rows(rows_of_values: Sequence[str]) -> tuple[str, ...]:
    """Return the distinct, non-empty rows. If they are many, "and 5 more" replaces the last ones."""
    rows = [row for row in dict.fromkeys(rows_of_values) if row]
    if len(rows) > MAX_INSTANCES + 1:
        rows[MAX_INSTANCES:] = [f"and {len(rows) - MAX_INSTANCES} more"]
    return tuple(rows)


def _describe_outcome(evaluation: Evaluation, is_past: bool) -> str:
    """Return the words that follow an expression in an explanation, such as "is false"."""
    verb = "was" if is_past else "is"
    if evaluation.site.role == "except":
        return f"{verb} raised"
    if not evaluation.shown:
        return "failed" if is_past else "fails"
    if evaluation.site.role == "result" and evaluation.shown == evaluation.site.text:
        return f"{verb} returned"
    return f"{verb} {evaluation.shown.lower() if evaluation.shown in ('True', 'False') else evaluation.shown}"


def _operand_values(test: Evaluation, with_inputs: bool = True) -> list[str]:
    """Return `stamp[2] = 2` for each variable, item or call that a test uses; `with_inputs`, also for its formula."""
    if isinstance(test.site.node, ast.Name | ast.Attribute):
        return []
    return [text for operand in test.operands for text in _values_in(operand, with_inputs)]


def _values_in(evaluation: Evaluation, with_inputs: bool = True) -> list[str]:
    """Return the texts such as `stamp[2] = 2` for one operand of a test, or for its parts if it is a formula."""
    node = evaluation.site.node
    if not _is_worth_showing(evaluation):
        return []
    is_composite = isinstance(node, ast.BinOp | ast.UnaryOp | ast.Tuple | ast.List | ast.Set | ast.NamedExpr)
    is_elementwise = isinstance(node, ast.Compare) and not isinstance(evaluation.value, bool)  # of NumPy arrays
    if (
        is_composite
        or is_elementwise
        or isinstance(node, ast.Constant | ast.GeneratorExp)
        or called_name(evaluation) in ITERATORS
    ):
        return _operand_values(evaluation, with_inputs)
    label = indexed_source(evaluation)
    if not evaluation.shown or label.endswith(f".{evaluation.shown}"):  # the latter is a member of an enum
        return []
    name = node.id if isinstance(node, ast.Name) else label
    text = " = ".join(dict.fromkeys([name, label, evaluation.shown]))  # `x = clock[2] = 0`, without repeating a part
    formula = _find_assigned_formula(evaluation.variable) if with_inputs else None
    inputs = ", ".join(dict.fromkeys(_operand_values(formula, with_inputs=False))) if formula else ""
    return [f"{text} (from {inputs})" if inputs else text]  # these may have changed since


def _is_worth_showing(operand: Evaluation) -> bool:
    """Return False for a loop's item, the model, a module, a function, and a call or a test with its own line."""
    has_own_line = operand.site.role == "test" or (operand.entry is not None and operand.callee is not None)
    is_code = isinstance(operand.value, Model | ModuleType) or callable(operand.value)
    return not (operand.iterable or has_own_line or is_code)


def _find_assigned_formula(variable: Variable | None) -> Evaluation | None:
    """Return the evaluation of `a + b` for a variable that was set by `x = a + b`."""
    if variable is None or not isinstance(variable.target, ast.Name) or variable.origin.iterable is not None:
        return None
    origin = variable.origin
    is_formula = isinstance(origin.site.node, ast.BinOp) and isinstance(origin.value, SCALARS)
    return origin if is_formula and not variable.updates else None


def indexed_source(evaluation: Evaluation) -> str:
    """Return the source of an expression with the values of its indices: stamp[2] for stamp[k + 1]."""
    node, operands = evaluation.site.node, evaluation.operands
    if evaluation.sequence and evaluation.variable:
        return f"{indexed_source(evaluation.sequence)}[{evaluation.variable.origin.index}]"
    if isinstance(node, ast.Attribute) and operands:
        return f"{indexed_source(operands[0])}.{node.attr}"
    if isinstance(node, ast.Subscript) and len(operands) == 2 and not isinstance(node.slice, ast.Slice):
        return f"{indexed_source(operands[0])}[{operands[1].shown}]"
    if called_name(evaluation) == "get" and len(operands) > 1:
        return f"{indexed_source(operands[0])}.get({', '.join(operand.shown for operand in operands[1:])})"
    return shorten(evaluation.site.text, MAX_TEXT_LENGTH)


def find_sequence(use: Evaluation) -> Evaluation | None:
    """Return the evaluation of `clock` for a variable that takes its items, also from `zip` or `enumerate`."""
    variable = use.variable
    if variable is None or variable.origin.iterable is None:
        return None
    source = _match_targets(variable.target, variable.origin.iterable).get(use.site.text)
    is_named = source is not None and isinstance(source.site.node, ast.Name | ast.Attribute | ast.Subscript)
    return source if source and is_named and isinstance(source.value, tuple | list) else None


def _match_targets(target: ast.expr | None, iterable: Evaluation) -> dict[str, Evaluation]:
    """Map each variable of `for target in iterable` to the sequence that its items come from.

    For `for a, b in zip(stamp, clock)`, that is the evaluation of `stamp` for "a", and that of `clock` for "b".
    """
    if isinstance(target, ast.Name):
        return {target.id: iterable}
    if not isinstance(target, ast.Tuple) or called_name(iterable) not in ("zip", "enumerate"):
        return {}
    targets = target.elts[1:] if called_name(iterable) == "enumerate" else target.elts
    pairs = zip(targets, iterable.operands, strict=False)
    return {name: source for part, operand in pairs for name, source in _match_targets(part, operand).items()}
