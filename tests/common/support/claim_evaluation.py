"""Evaluates the papers' claims on every state, packet and step that the reference explorer reached.

A claim is a statement of a paper, listed by id in `CLAIMS`. Its `judge` is a Python predicate whose parameter names say
whether it is about a process state, a packet or a step.
"""

import inspect
from collections.abc import Callable, Iterator
from functools import cache, partial
from types import ModuleType
from typing import Any, NamedTuple

from precede.checker.papers.properties.registry import CLAIMS
from precede.models import Message, Model, Packet
from tests.common.oracles.reference_explorer import ReferenceState, StateGraph

Arguments = dict[tuple[tuple[str, Any], ...], int]
"""Maps the named arguments of a claim to the length of a shortest run that gives them. The shortest come first."""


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
    arguments_about = cache(partial(_distinct_arguments, found))
    results = {}
    for id in ids:
        needs = set(inspect.signature(CLAIMS[id].judge).parameters)
        results[id] = _evaluate_claim(CLAIMS[id].judge, needs, model, arguments_about(_subject(needs)))
    return results


def false_claims(model: Model, found: StateGraph, *ids: str) -> dict[str, int]:
    """Return the length of a shortest counterexample for each of the claims that is false."""
    results = evaluate_claims(model, found, *ids)
    return {id: result.false_after for id, result in results.items() if result.false_after is not None}


def _evaluate_claim(function: Callable[..., bool], needs: set[str], model: Model, arguments: Arguments) -> ClaimResult:
    checked = set()
    for named, steps in arguments.items():
        needed = tuple((name, value) for name, value in named if name in needs)
        if needed not in checked:
            checked.add(needed)
            if not function(**dict(needed), **({"model": model} if "model" in needs else {})):
                return ClaimResult(len(checked), steps)
    return ClaimResult(len(checked), None)


def _subject(needs: set[str]) -> str:
    """Return what a claim with these parameters is about: an event, a packet or a state."""
    if needs & {"before", "event", "after"}:
        return "event"
    return "packet" if "packet" in needs else "state"


def _distinct_arguments(found: StateGraph, subject: str) -> Arguments:
    """Return the arguments for all claims about this subject."""
    arguments: Arguments = {}
    for depth, level in enumerate(levels(found)):
        for extra_steps, values in claim_arguments({subject}, level, found):
            arguments.setdefault(tuple(values.items()), depth + extra_steps)
    return arguments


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
        if _subject(needs) == "event":
            yield from ((1, step) for action, after in found.edges[state] for step in _steps(state, action, after))
        elif _subject(needs) == "packet":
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
