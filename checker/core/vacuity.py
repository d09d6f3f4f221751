"""Prevents vacuous "holds" verdicts.

"Every message is delivered in causal order" is vacuously true if no run delivers a message. If a property has no
instance, "holds" becomes "incomplete", with a note that says why and what to do. The same goes for a bound so small
that no algorithm could violate the order. Every engine passes its verdicts through here, so that this is decided once.
"""

__lazy_modules__ = ["precede.checker.core.code.source"]

import ast
import inspect
from collections.abc import Iterable, Mapping
from dataclasses import replace
from typing import TYPE_CHECKING, NamedTuple

from precede.checker.support.verdicts import Verdict, require_evidence
from .code.source import list_definitions
from .property_records import RECORDS, list_sought
from .result import EventCounts, PropertyResult, Result

if TYPE_CHECKING:
    from precede.models import Model
    from .bounds import Bounds
    from .properties import UserProperty

REQUIRED_EVENTS = {name: record.required_events for name, record in RECORDS.items()}
"""For each built-in property, the kind of event that some run must contain before it can be said to hold.

These events are also its instances, unless the engine counts others."""


class Evidence(NamedTuple):
    """The number of instances on which a property was evaluated. If there were none, `reason` and `remedy` say why."""

    evaluated: int
    reason: str = ""
    remedy: str = ""


def downgrade_vacuous(
    results: Iterable[PropertyResult],
    properties: Iterable[str | UserProperty],
    counts: EventCounts,
    model: Model,
    evidence: Mapping[str, Evidence] | None = None,
) -> tuple[PropertyResult, ...]:
    """Return the verdicts with their counts of instances, and each vacuous `holds` changed to `incomplete`.

    `properties` are the checked properties, in the order of `results`; `counts` counts the events explored. `evidence`
    has, by name, the properties whose instances are not their `REQUIRED_EVENTS`.
    """
    return tuple(
        apply_evidence(result, _find_evidence(item, counts, model, (evidence or {}).get(result.name)))
        for result, item in zip(results, properties, strict=True)
    )


def _find_evidence(item: str | UserProperty, counts: EventCounts, model: Model, own: Evidence | None) -> Evidence:
    """Return the property's `own` evidence, or the count of its required events; none if no run has such an event."""
    if isinstance(item, str):
        events = getattr(counts, REQUIRED_EVENTS[item])
    elif "deliveries" in item.needs:
        events = counts.deliveries
    elif item.kind == "packet":
        events = counts.sends if own is None else counts.sends + own.evaluated  # a signal needs no send
    else:
        events = counts.steps  # the initial state alone says nothing of a model
    if events:
        return own or Evidence(events)
    remedy = "let a step deliver a message" if counts.sends else "let `send` return a step"
    return Evidence(0, explain_vacuity(counts, model), remedy)


def apply_evidence(result: PropertyResult, evidence: Evidence) -> PropertyResult:
    """Return a verdict with its counts of instances, after `require_evidence`."""
    if result.verdict == Verdict.NOT_APPLICABLE:
        return replace(result, evaluated=0)
    # A counterexample is an instance, even if the search ended before it was counted.
    evaluated = max(evidence.evaluated, 1) if result.verdict == Verdict.VIOLATED else evidence.evaluated
    result = replace(result, evaluated=evaluated)
    checked = require_evidence(result.verdict, evaluated, reason=evidence.reason, remedy=evidence.remedy)
    if checked.note:
        return replace(result, verdict=checked.verdict, note=checked.note, empty=True)
    return result


def downgrade_single_send(result: Result) -> Result:
    """Return the result without `holds` on the order of messages if its bound, which precede chose, is one send."""
    if result.bounds.sends > 1:
        return result

    def downgrade(each: PropertyResult) -> PropertyResult:
        evidence = _explain_small_bounds(each, result.bounds)
        return apply_evidence(each, evidence._replace(remedy="allow more time, or give --sends")) if evidence else each

    return replace(result, properties=tuple(map(downgrade, result.properties)))


def qualify_unbreakable_order(result: Result) -> Result:
    """Say so where the bound is too small for any algorithm to violate a property, such as CausalOrder.

    If nothing else was checked, the result is incomplete. Otherwise the property holds, with the reason as its note.
    """
    applicable = [each.name for each in result.properties if each.verdict != Verdict.NOT_APPLICABLE]
    is_alone = len(list_sought(applicable)) == 1  # an `Incidental` property, which nobody asked for, does not count

    def qualify(each: PropertyResult) -> PropertyResult:
        evidence = _explain_small_bounds(each, result.bounds)
        if evidence is None:
            return each
        return apply_evidence(each, evidence) if is_alone else replace(each, note=f"holds because {evidence.reason}")

    return replace(result, properties=tuple(map(qualify, result.properties)))


def _explain_small_bounds(result: PropertyResult, bounds: Bounds) -> Evidence | None:
    """Explain why no algorithm can violate a property that holds within these bounds; None if one may."""
    explain = RECORDS[result.name].explain_small_bounds if result.name in RECORDS else None
    obstacle = explain(bounds) if explain and result.verdict == Verdict.HOLDS else None
    return Evidence(0, *obstacle) if obstacle else None


def explain_vacuity(counts: EventCounts, model: Model) -> str:
    """Explain why there was nothing to check, naming the model's method that never returned a step."""
    if counts.sends:
        return f"no message was ever delivered{_blame_method(model, 'receive') if model.direct else ''}"
    return f"no message was ever sent{_blame_method(model, 'send')}"


def _blame_method(model: Model, method: str) -> str:
    name = f"{type(model).__name__}.{method}"
    function = inspect.unwrap(getattr(type(model), method))
    for _, definition in list_definitions([function] if inspect.isfunction(function) else []):  # if it has a source
        if not any(map(_may_give_value, ast.walk(definition))):
            return f": {name} has no `return` that gives a step"
    return f": {name} returned None each time"


def _may_give_value(node: ast.AST) -> bool:
    match node:
        case ast.Return(value=None | ast.Constant(value=None)):
            return False
    return isinstance(node, ast.Return | ast.Yield | ast.YieldFrom)
