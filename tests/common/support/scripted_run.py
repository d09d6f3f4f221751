"""Runs a model through a given list of steps (a script) with the reference explorer's semantics.

`send`, `receive` and `internal` build the steps. Under semantic order, each event names the earlier event of its
process on which it depends: `depends_on` is that event's number, or 0 for none.
"""

from collections.abc import Iterator
from typing import Any, NamedTuple

from precede.checker.core.bounds import Bounds
from precede.models import Model
from tests.common.oracles.reference_explorer import ReferenceExplorer, ReferenceState


class ScriptResult(NamedTuple):
    """The final state, the properties that the last step violates, and the receivable (process, message) pairs."""

    state: ReferenceState
    wrong: set[str]
    receivable: set[tuple[int, tuple[int, int]]]


def send(process: int, *dests: int, depends_on: int = 0) -> tuple[Any, ...]:
    """Return the step in which `process` sends a message to `dests`."""
    return "send", process, frozenset(dests), depends_on


def receive(process: int, sender: int, number: int) -> tuple[Any, ...]:
    """Return the step in which `process` receives the message that `sender` sent as its `number`-th."""
    return "receive", process, (sender, number), 0


def internal(process: int, depends_on: int = 0) -> tuple[Any, ...]:
    """Return the step in which `process` has an internal event."""
    return "internal", process, depends_on


def run_script(model: Model, *script: tuple[Any, ...], **bounds: Any) -> ScriptResult:
    """Run `script` and describe its last step. Raises AssertionError if a step is not enabled."""
    run_bounds = Bounds(**({"sends": 9, "channel": model.channel} | bounds))
    explorer = ReferenceExplorer(model, run_bounds)
    state = explorer.initial
    wrong: set[str] = set()
    for event in script:
        found = [(after, wrong) for action, after, wrong in explorer.steps(state) if _to_script_step(action) == event]
        assert len(found) == 1, (event, len(found))
        state, wrong = found[0]
    return ScriptResult(state, wrong, set(_receivable(explorer, state)))


def _receivable(naive: ReferenceExplorer, state: ReferenceState) -> Iterator[tuple[int, tuple[int, int]]]:
    for transit in naive.receivable(state):
        if transit.sent:
            yield transit.packet.to, transit.sent.id


def _to_script_step(action: Any) -> tuple[Any, ...]:
    if action[0] == "receive":
        return "receive", action[1].packet.to, action[1].sent.id, action[2]
    return tuple(action)
