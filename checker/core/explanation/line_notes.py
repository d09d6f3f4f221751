"""Says what a line of a model has just done, for the listing of a step: `seen[1] = 1`, or "`a < b` is false"."""

import ast
import sys
from collections import deque
from collections.abc import Iterable, Iterator, Mapping
from types import FrameType, ModuleType
from typing import Any

from precede.checker.support.progress import join_with_and
from precede.models import Model, Packet, Signal, Step
from ..loading.user_code import format_exception
from ..model_calls.values import named_fields
from .buffer_entries import SCALARS
from .evaluations import Evaluation
from .parts import find_places, name_part
from .probes import Site
from .value_text import format_object, shorten_middle

PLACES = (ast.Name, ast.Attribute, ast.Subscript)
QUANTIFIERS = ("all", "any")
LAZY_FUNCTIONS = ("enumerate", "filter", "map", "range", "reversed", "zip")
"""Their results say less than their arguments."""
MAX_PLACES = 4
"""Of an object that the state has in more places, so many are named."""
MISSING = object()


def may_be_changed(operand: Evaluation) -> bool:
    """Return whether an expression gives a mutable value to a call, as `heap` does in `heappush(heap, x)`."""
    is_argument = operand.parent is not None and isinstance(operand.parent.site.node, ast.Call)
    is_immutable = isinstance(operand.value, (*SCALARS, tuple, frozenset))
    return is_argument and not is_immutable and isinstance(operand.site.node, (*PLACES, ast.Call))


def describe_evaluation(evaluation: Evaluation) -> Iterator[str]:
    """Yield what an expression has changed, and its outcome if it is a test."""
    site = evaluation.site
    if isinstance(site.node, ast.Call):
        changes = list(_describe_mutations(evaluation))
        yield from changes
        is_unused = isinstance(site.statement, ast.Expr) and site.is_statement and site.role == ""
        if is_unused and evaluation.value is not None and not (changes or evaluation.callee):
            yield f"gives {_format(evaluation.value)}, which is not used"
    elif isinstance(site.node, ast.NamedExpr):
        yield _describe_assignment(site.node.target.id, evaluation.value)
    if site.role == "except":
        error = sys.exc_info()[1]
        yield f"catches {shorten_middle(format_exception(error)) if error else evaluation.value}"
    elif site.role == "match":
        yield f"`{site.text}` is {evaluation.shown}"
    elif _is_test(evaluation):
        yield f"`{site.text}` is {'true' if evaluation.truth else 'false'}{_format_operands(evaluation)}"
    elif isinstance(site.node, ast.Compare) and not evaluation.iterable:  # as of arrays, which has no truth value
        yield f"`{site.text}` is {_format(evaluation.value)}{_format_operands(evaluation)}"


def describe_empty(iterable: Evaluation) -> str:
    """Say that a loop or a comprehension has got no item."""
    return f"`{iterable.site.text}` is empty{_format_operands(iterable)}"


def describe_store(site: Site, python: FrameType, latest: Mapping[ast.AST, Evaluation], state: Any) -> Iterator[str]:
    """Yield what an assignment or `del` has stored, and the places of a changed object that `state` has in several."""
    yield from describe_targets(site.targets, python, latest)
    changed = list(_list_owners(site.targets, latest))
    if site.role == "update":  # `+=` changes a list in place
        changed.append(_read_target(site.targets[0], python, latest))
    for value in {id(value): value for value in changed}.values():
        yield from _describe_places(value, state)


def describe_targets(
    targets: Iterable[ast.expr], python: FrameType, latest: Mapping[ast.AST, Evaluation]
) -> Iterator[str]:
    """Yield the values that the targets of a statement have now. `latest` has the evaluations of their operands."""
    for target in targets:
        match target:
            case ast.Tuple(parts) | ast.List(parts):
                yield from describe_targets(parts, python, latest)
            case ast.Starred(part):
                yield from describe_targets([part], python, latest)
            case ast.Name(name, ast.Del()):
                yield f"deletes {name}"
            case ast.Name(name) if name != "_":
                if (value := _read_target(target, python, latest)) is not MISSING:
                    yield _describe_assignment(name, value)
            case ast.Attribute(owner) | ast.Subscript(owner) if owner in latest:
                yield _describe_part(target, latest[owner], python, latest)


def describe_result(verb: str, value: Any) -> Iterator[str]:
    """Say what a function "returns" or "yields". Of a step, that is also what it transmits and delivers."""
    if isinstance(value, Step):
        yield from _describe_step(f"{verb} a step", value)
    elif type(value) in (list, tuple) and value and all(isinstance(step, Step) for step in value):
        for number, step in enumerate(value):
            yield from _describe_step(f"{verb} a step" if len(value) == 1 else f"{verb} alternative {number}", step)
    else:
        yield f"{verb} {_format(value)}"


def describe_error(error: BaseException) -> Iterator[str]:
    """Say that an exception leaves a function."""
    yield f"raises {shorten_middle(format_exception(error))}"


def _describe_step(subject: str, step: Step) -> Iterator[str]:
    yield f"{subject} with the state {_format(step.state)}"
    # An iterator cannot be read here, because that would use it up.
    for packet in step.packets if isinstance(step.packets, tuple | list | deque) else ():
        if isinstance(packet, Packet | Signal):
            name = _format(packet.message) if isinstance(packet, Packet) else "a signal"
            contents = "" if packet.control is None else f": {_format(packet.control)}"
            yield f"transmits {name} to {_format(packet.to)}{contents}"
    if isinstance(step.delivered, tuple | list | deque) and step.delivered:
        yield f"delivers {shorten_middle(', '.join(map(format_object, step.delivered)))}"
    elif isinstance(step.delivered, set | frozenset) and step.delivered:
        yield f"delivers {_format(step.delivered)}"


def _format(value: Any) -> str:
    return shorten_middle(format_object(value))


def _describe_assignment(name: str, value: Any) -> str:
    return f"{name} = {_format(value)}"


def _describe_part(target: ast.expr, owner: Evaluation, python: FrameType, latest: Mapping[ast.AST, Evaluation]) -> str:
    """Describe an assigned attribute or item. If it cannot be read back, describe its owner."""
    name, value = _name_place(owner), _read_target(target, python, latest)
    match target:
        case ast.Attribute(_, attribute) if value is not MISSING:
            return _describe_assignment(f"{name}.{attribute}", value)
        case ast.Subscript(_, index) if value is not MISSING:
            return _describe_assignment(f"{name}[{latest[index].shown}]", value)
    return _describe_assignment(name, owner.value)


def _read_target(target: ast.expr, python: FrameType, latest: Mapping[ast.AST, Evaluation]) -> Any:
    """Return the value of an assigned target; `MISSING` if it has none, or reading it could run the user's code."""
    match target:
        case ast.Name(name):
            return python.f_locals.get(name, python.f_globals.get(name, MISSING))
        case ast.Attribute(owner, attribute, ast.Store()) if owner in latest:
            return (named_fields(latest[owner].value) or {}).get(attribute, MISSING)
        case ast.Subscript(owner, index, ast.Store()) if owner in latest and index in latest:
            container, key = latest[owner].value, latest[index].value
            if isinstance(container, dict):
                return dict.get(container, key, MISSING)
            if type(container) in (list, deque) and isinstance(key, int) and key < len(container):
                return container[key]
    return MISSING


def _list_owners(targets: Iterable[ast.expr], latest: Mapping[ast.AST, Evaluation]) -> Iterator[Any]:
    """Yield the objects whose attributes or items are among the targets."""
    for target in targets:
        match target:
            case ast.Tuple(parts) | ast.List(parts):
                yield from _list_owners(parts, latest)
            case ast.Starred(part):
                yield from _list_owners([part], latest)
            case ast.Attribute(owner) | ast.Subscript(owner) if owner in latest:
                yield latest[owner].value


def _describe_places(changed: Any, state: Any) -> Iterator[str]:
    """Name the places of a changed object in the state, if there are several."""
    if changed is MISSING or isinstance(changed, (*SCALARS, tuple, frozenset)):
        return
    places = find_places(state, changed)
    if len(places) > 1:
        names = [name_part(state, path, first_index=0) for path in places[:MAX_PLACES]]
        names += [f"{len(places) - MAX_PLACES:,} more"] if len(places) > MAX_PLACES else []
        yield f"changes {join_with_and(names)} of the state, which are one {type(changed).__name__}"


def _describe_mutations(call: Evaluation) -> Iterator[str]:
    """Yield the arguments that a call has changed, unless the lines of the called function show that."""
    passed = call.callee.passed if call.callee else ()
    for operand in {id(operand.value): operand for operand in call.operands}.values():
        is_own = operand.old_text is not None and not any(value is operand.value for value in passed)
        if is_own and operand.old_text != format_object(operand.value):
            yield _describe_assignment(_name_place(operand), operand.value)
            yield from _describe_places(operand.value, call.probe.log.state)


def _is_test(evaluation: Evaluation) -> bool:
    """Return whether an expression chooses a branch, compares, or is an operand of `and`, `or`, `all` or `any`."""
    site, parent = evaluation.site, evaluation.parent
    if evaluation.truth is None or evaluation.iterable:
        return False
    if isinstance(site.node, ast.Constant):
        return site.role == "test" and not isinstance(site.statement, ast.While)
    if site.role == "test" or isinstance(site.node, ast.Compare):
        return True
    if site.role == "element" and parent is not None:
        consumer = parent.parent if isinstance(parent.site.node, ast.ListComp | ast.SetComp) else parent
        return consumer is not None and _name_function(consumer) in QUANTIFIERS
    if parent is None or not isinstance(parent.site.node, ast.BoolOp):
        return False
    # In `found or []`, the last operand is a value.
    is_last = len(parent.operands) == len(parent.site.node.values)
    return not is_last or parent.site.role == "test" or isinstance(evaluation.value, bool)


def _format_operands(evaluation: Evaluation) -> str:
    """Return ": stamp[2] = 2, clock[2] = 0" for the values that an expression has used; "" if there are none."""
    is_place = isinstance(evaluation.site.node, PLACES)
    if is_place and isinstance(evaluation.value, bool) and _name_place(evaluation) == evaluation.site.text:
        return ""
    values = _list_values(evaluation) if is_place else _list_operand_values(evaluation)
    text = ", ".join(dict.fromkeys(values))
    return f": {shorten_middle(text)}" if text else ""


def _list_operand_values(evaluation: Evaluation) -> Iterator[str]:
    if evaluation.callee is None or not isinstance(
        evaluation.site.node, ast.Call | ast.Await
    ):  # else its call shows them
        for operand in evaluation.operands:
            if not (_is_test(operand) or operand.site.role in ("element", "iterable", "body")):
                yield from _list_values(operand)


def _list_values(evaluation: Evaluation) -> Iterator[str]:
    """Yield `name = value` for a variable, a part or a call; for a formula, those of its operands."""
    if (
        not isinstance(evaluation.site.node, (*PLACES, ast.Call, ast.Await))
        or _name_function(evaluation) in LAZY_FUNCTIONS
    ):
        yield from _list_operand_values(evaluation)
    elif evaluation.shown and not (isinstance(evaluation.value, Model | ModuleType) or callable(evaluation.value)):
        yield f"{_name_place(evaluation)} = {evaluation.shown}"


def _name_place(evaluation: Evaluation) -> str:
    """Return the source of an expression with the values of its indices: stamp[2] for stamp[k + 1]."""
    match evaluation.site.node, evaluation.operands:
        case ast.Attribute(_, attribute), [owner, *_]:
            return f"{_name_place(owner)}.{attribute}"
        case ast.Subscript(_, index), [owner, key] if not isinstance(index, ast.Slice):
            return f"{_name_place(owner)}[{key.shown}]"
    return evaluation.site.text


def _name_function(evaluation: Evaluation) -> str:
    match evaluation.site.node:
        case ast.Call(ast.Name(name)):
            return name
    return ""
