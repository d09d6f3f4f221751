"""Prevents vacuous "holds" verdicts.

"Every message is delivered in causal order" is vacuously true if no run delivers a message. Every engine passes its
verdicts through `downgrade_vacuous`, so that this is decided in one place.
"""

from __future__ import annotations

import ast
import inspect
import textwrap
from collections.abc import Iterable
from dataclasses import replace
from typing import TYPE_CHECKING

from .result import EventCounts, PropertyResult, Result

if TYPE_CHECKING:
    from precede.models import Model
    from .properties import UserProperty

REQUIRED_EVENTS = {
    "CausalOrder": "deliveries",
    "Integrity": "deliveries",
    "Delivery": "sends",
    "NoNeedlessDelay": "sends",
    "Minimality": "sends",
    "TotalOrder": "deliveries",
    "Agreement": "deliveries",
    "SendProgress": "sends",
}
"""For each built-in property, the kind of event that some run must contain before it can be said to hold."""

REQUIRED_EVENTS_BY_KIND = {"state": "steps", "packet": "sends", "step": "steps", "global": "steps"}
"""The same for user-defined properties, by `UserProperty.kind`."""


def downgrade_vacuous(
    results: Iterable[PropertyResult], properties: Iterable[str | UserProperty], counts: EventCounts, model: Model
) -> tuple[PropertyResult, ...]:
    """Return the verdicts with each vacuous `holds` changed to `incomplete`, and the reason in its note.

    `properties` are the checked properties, in the order of `results`; `counts` counts the events explored.
    """
    return tuple(_downgrade(result, item, counts, model) for result, item in zip(results, properties, strict=True))


def _downgrade(result: PropertyResult, item: str | UserProperty, counts: EventCounts, model: Model) -> PropertyResult:
    event_kind = REQUIRED_EVENTS[item] if isinstance(item, str) else REQUIRED_EVENTS_BY_KIND[item.kind]
    if not isinstance(item, str) and "deliveries" in item.needs:
        event_kind = "deliveries"
    if result.verdict != "holds" or getattr(counts, event_kind):
        return result
    note = f"nothing was checked: {explain_vacuity(counts, model)}"
    return replace(result, verdict="incomplete", note=note, empty=True)


def downgrade_single_send(result: Result) -> Result:
    """Return the result without `holds` on the order of messages if its bound, which precede chose, is one send."""
    if result.bounds.sends > 1:
        return result
    note = "nothing was checked: one message cannot be out of order"
    properties = tuple(
        replace(p, verdict="incomplete", note=note, empty=True)
        if p.verdict == "holds" and p.name in ("CausalOrder", "TotalOrder")
        else p
        for p in result.properties
    )
    return replace(result, properties=properties)


def explain_vacuity(counts: EventCounts, model: Model) -> str:
    """Explain why there was nothing to check, naming the model's method that never returned a step."""
    if counts.sends:
        return f"no message was ever delivered{_blame_method(model, 'receive') if model.direct else ''}"
    return f"no message was ever sent{_blame_method(model, 'send')}"


def _blame_method(model: Model, method: str) -> str:
    name = f"{type(model).__name__}.{method}"
    if _always_returns_none(model, method):
        return f": {name} has no `return` that gives a step"
    return f": {name} returned None each time"


def _always_returns_none(model: Model, method: str) -> bool:
    """Return whether a method can only return None; False if its source is unavailable."""
    try:
        tree = ast.parse(textwrap.dedent(inspect.getsource(getattr(type(model), method))))
    except (OSError, TypeError, SyntaxError, ValueError):
        return False
    yields = (ast.Yield, ast.YieldFrom)
    return not any(
        isinstance(node, yields)
        or (isinstance(node, ast.Return) and node.value is not None and not _is_none(node.value))
        for node in ast.walk(tree)
    )


def _is_none(value: ast.expr) -> bool:
    return isinstance(value, ast.Constant) and value.value is None
