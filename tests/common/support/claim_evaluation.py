"""Evaluates the papers' claims on every state, packet and step that the reference explorer reached.

A claim is a statement of a paper, listed by id in `CLAIMS`. Its `judge` is a Python predicate whose parameter names say
whether it is about a process state, a packet or a step.
"""

from __future__ import annotations

import inspect
from collections.abc import Iterator
from types import ModuleType
from typing import Any, NamedTuple

from precede.checker.paper_properties.registry import CLAIMS
from precede.models import Message, Model, Packet
from tests.common.oracles.reference_explorer import ReferenceState, StateGraph


class ClaimResult(NamedTuple):
    """The number of distinct objects checked, and the length of a shortest run that falsifies the claim."""

    checked: int
    false_after: int | None


def claims_in(*modules: ModuleType) -> tuple[str, ...]:
    """The ids of the claims that these modules define."""
    names = {module.__name__ for module in modules}
    return tuple(id for id, claim in CLAIMS.items() if claim.judge.__module__ in names)


def evaluate_claims(model: Model, found: StateGraph, *ids: str) -> dict[str, ClaimResult]:
    """Evaluate the claims `ids` on an exploration of `model`."""
    return {id: _evaluate_claim(id, model, found) for id in ids}


def false_claims(model: Model, found: StateGraph, *ids: str) -> dict[str, int]:
    """Return the length of a shortest counterexample for each of the claims that is false."""
    results = evaluate_claims(model, found, *ids)
    return {id: result.false_after for id, result in results.items() if result.false_after is not None}


def _evaluate_claim(id: str, model: Model, found: StateGraph) -> ClaimResult:
    function = CLAIMS[id].judge
    needs = set(inspect.signature(function).parameters)
    answers: dict[Any, bool] = {}
    for depth, level in enumerate(levels(found)):
        for extra_steps, values in claim_arguments(needs, level, found):
            values = {name: value for name, value in values.items() if name in needs}
            key = tuple(values.items())
            if key not in answers:
                answers[key] = function(**values, **({"model": model} if "model" in needs else {}))
                if not answers[key]:
                    return ClaimResult(len(answers), depth + extra_steps)
    return ClaimResult(len(answers), None)


def levels(found: StateGraph) -> Iterator[list[ReferenceState]]:
    """Yield the states level by level, in breadth-first order from the initial state."""
    first = next(iter(found.edges))
    level, seen = [first], {first}
    while level:
        yield level
        after = {successor for state in level for _, successor in found.edges[state]} - seen
        seen |= after
        level = list(after)


def claim_arguments(
    needs: set[str], level: list[ReferenceState], found: StateGraph
) -> Iterator[tuple[int, dict[str, Any]]]:
    """Yield (extra steps, arguments) for a claim with parameters `needs`. A claim about a step takes one extra step."""
    for state in level:
        if needs & {"before", "event", "after"}:
            yield from ((1, step) for action, after in found.edges[state] for step in _steps(state, action, after))
        elif "packet" in needs:
            for transit in _transits(state):
                if isinstance(transit.packet, Packet):
                    yield 0, {"packet": transit.packet, "past": transit.sent.past}
        else:
            for process, local in enumerate(state.locals, 1):
                yield 0, {"process": process, "state": local.state, "past": local.past}


def _transits(state: ReferenceState) -> Iterator[Any]:
    """Yield the packets in transit, from unordered and from FIFO channels."""
    for item, content in state.network:
        yield from content if isinstance(content, tuple) else [item]


def _steps(state: ReferenceState, action: Any, after: ReferenceState) -> Iterator[dict[str, Any]]:
    """Yield the claim arguments for `action` if it is a send or a receive."""
    if action[0] == "send":
        process = action[1]
        sent = after.locals[process - 1].past.sent - state.locals[process - 1].past.sent
        message = max((s for s in sent if s.message.sender == process), key=lambda s: s.message.number)
        event: Message | Packet = message.shown
    elif action[0] == "receive" and isinstance(action[1].packet, Packet):
        process, event = action[1].packet.to, action[1].packet
    else:
        return
    before, local = state.locals[process - 1], after.locals[process - 1]
    yield {"process": process, "before": before.state, "event": event, "after": local.state, "past": local.past}


def holds(id: str, **values: Any) -> bool:
    """Evaluate one claim on the given values."""
    return CLAIMS[id].judge(**values)
