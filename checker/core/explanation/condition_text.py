"""Describes the tests that decided about a message, with their causes and values, in lines such as:

    `all(stamp[k] <= clock[k] for k in others)` is false
      `stamp[k] <= clock[k]` is false
        stamp[2] = 2, clock[2] = 0

An `Evaluation` is one execution of an expression of the model, its `site`. It has its value also as text, in `shown`.
"""

from __future__ import annotations

import ast
from collections.abc import Iterator, Sequence
from types import ModuleType

from precede.models import Model
from ..trace.explanation_data import Condition
from ..trace.values import shorten
from .buffer_entries import SCALARS
from .causes import called_name, is_constant, list_causes, without_not
from .evaluations import Evaluation, Variable
from .probes import Site

MAX_CONDITIONS = 8
"""The most tests that one explanation lists."""
MAX_INSTANCES = 4
"""How many rows of values are listed under a test that ran many times."""
MAX_SLICE = 2000
"""The most evaluations that are visited for one explanation."""
MAX_TEXT_LENGTH = 200
CONNECTIVES = (ast.BoolOp, ast.Name, ast.NamedExpr)
ITERATORS = ("zip", "enumerate", "map")
"""Built-in functions whose result is not worth showing, so their arguments are shown."""


def describe_conditions(roots: Sequence[Evaluation]) -> tuple[Condition, ...]:
    """Describe the evaluations `roots`, each followed by its causes, which are one level deeper.

    An expression that ran several times with one outcome, as in a loop, gives one `Condition`, with a row of values
    such as "stamp[2] = 2, clock[2] = 0" for each time.
    """
    conditions: dict[tuple[Site, str], Condition] = {}  # by expression and outcome
    for evaluation, depth, row in _walk_causes(roots):
        site, outcome = evaluation.site, describe_outcome(evaluation)
        first = Condition(site.file, site.node.lineno, shorten(site.text, MAX_TEXT_LENGTH), outcome, (), depth)
        known = conditions.get((site, outcome), first._replace(execution=evaluation.locate()))
        conditions[site, outcome] = known._replace(values=(*known.values, row))
    return tuple(one._replace(values=_abridge_rows(one.values)) for one in list(conditions.values())[:MAX_CONDITIONS])


def list_tested(roots: Sequence[Evaluation]) -> list[Evaluation]:
    """Return the evaluations that `describe_conditions` describes."""
    return [*roots, *(evaluation for evaluation, _, _ in _walk_causes(roots))]


def _walk_causes(roots: Sequence[Evaluation]) -> Iterator[tuple[Evaluation, int, str]]:
    """Yield, depth first, each evaluation that deserves a line, with its depth and its row of values."""
    pending, seen = [(root, 0) for root in reversed(roots)], set[Evaluation]()
    while pending and len(seen) < MAX_SLICE:
        evaluation, depth = pending.pop()
        is_cause, evaluation = evaluation not in roots, without_not(evaluation)
        if evaluation in seen or (is_cause and (is_constant(evaluation) or called_name(evaluation) == "isinstance")):
            continue
        seen.add(evaluation)
        causes, node = list_causes(evaluation), evaluation.site.node
        # The first line says where the model decided. Below it, a mere connective would only repeat its operands.
        is_connective = isinstance(node, ast.IfExp) or (depth > 0 and isinstance(node, CONNECTIVES))
        if not (causes and is_connective):
            yield evaluation, depth, _format_row(evaluation, has_causes=bool(causes))
            depth += 1
        pending += [(cause, depth) for cause in reversed(causes)]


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


def describe_outcome(evaluation: Evaluation) -> str:
    """Return the words that follow an expression in an explanation, such as "is false"."""
    if evaluation.site.role == "except":
        return "is raised"
    if not evaluation.shown:
        return "fails"
    if evaluation.site.role == "result" and evaluation.shown == evaluation.site.text:
        return "is returned"
    return f"is {evaluation.shown.lower() if evaluation.shown in ('True', 'False') else evaluation.shown}"


def _operand_values(test: Evaluation) -> list[str]:
    """Return `stamp[2] = 2` for each variable, item or call that a test uses."""
    if isinstance(test.site.node, ast.Name | ast.Attribute):
        return []
    return [text for operand in test.operands for text in _values_in(operand)]


def _values_in(evaluation: Evaluation) -> list[str]:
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
        return _operand_values(evaluation)
    label = indexed_source(evaluation)
    if not evaluation.shown or label.endswith(f".{evaluation.shown}"):  # the latter is a member of an enum
        return []
    name = node.id if isinstance(node, ast.Name) else label
    text = " = ".join(dict.fromkeys([name, label, evaluation.shown]))  # `x = clock[2] = 0`, without repeating a part
    formula = _find_assigned_formula(evaluation.variable)
    return [text, *_operand_values(formula)] if formula else [text]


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
    return origin if isinstance(origin.site.node, ast.BinOp) and isinstance(origin.value, SCALARS) else None


def indexed_source(evaluation: Evaluation) -> str:
    """Return the source of an expression with the values of its indices: stamp[2] for stamp[k + 1]."""
    node, operands = evaluation.site.node, evaluation.operands
    if isinstance(node, ast.Name) and evaluation.variable:
        return _source_of_item(node.id, evaluation.variable) or node.id
    if isinstance(node, ast.Attribute) and operands:
        return f"{indexed_source(operands[0])}.{node.attr}"
    if isinstance(node, ast.Subscript) and len(operands) == 2 and not isinstance(node.slice, ast.Slice):
        return f"{indexed_source(operands[0])}[{operands[1].shown}]"
    if called_name(evaluation) == "get" and len(operands) > 1:
        return f"{indexed_source(operands[0])}.get({', '.join(operand.shown for operand in operands[1:])})"
    return shorten(evaluation.site.text, MAX_TEXT_LENGTH)


def _source_of_item(name: str, variable: Variable) -> str | None:
    """Return `clock[2]` for a variable that takes the items of `clock` from `zip` or `enumerate`."""
    item = variable.origin
    sources = _match_targets(variable.target, item.iterable) if item.iterable else {}
    source = sources.get(name)
    if source is None or not isinstance(source.site.node, ast.Name | ast.Attribute | ast.Subscript):
        return None
    return f"{indexed_source(source)}[{item.index}]" if isinstance(source.value, tuple | list) else None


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
