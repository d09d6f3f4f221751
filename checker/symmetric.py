"""When process symmetry may be used."""

from __future__ import annotations

from precede.models import Model

from .bounds import Bounds
from .calls import ModelCalls
from .errors import UsageError
from .properties import UserProperty, require_local
from .scenario import Scenario

OPTION = "--symmetry"
MOST_RENAMED = 5
"""The maximum number of processes for which all permutations are tried."""


def require_alike(
    calls: ModelCalls, bounds: Bounds, properties: tuple[str | UserProperty, ...], scenario: Scenario | None = None
) -> None:
    """Raise UsageError if the problem distinguishes processes, or if causal pasts do not identify states.

    The search itself tests whether the model treats processes alike. A model whose TLA+ specification declares that it
    uses process numbers is refused here.
    """
    model, own = calls.model, type(calls.model)
    require_local(properties, OPTION)
    if scenario is not None:
        raise UsageError(f"{OPTION} and --scenario exclude each other: a scenario tells processes apart")
    if bounds.processes > MOST_RENAMED:
        raise UsageError(f"{OPTION}: {bounds.processes} processes have too many renamings; at most {MOST_RENAMED}")
    if bounds.dests == "groups":
        raise UsageError(f"{OPTION}: groups tell processes apart")
    if any(bounds.faults):
        raise UsageError(f"{OPTION} does not apply with faults: causal pasts then do not identify states")
    if model.semantic or not model.direct or own.internal is not Model.internal or own.joint is not Model.joint:
        raise UsageError(
            f"{OPTION} does not apply to {calls.loaded.name}: it supports only direct models with causal order, "
            "whose states are identified by their causal pasts"
        )
    for item in properties:
        if isinstance(item, UserProperty):
            raise UsageError(f"{OPTION}: {item.name} is a property in Python, which may tell processes apart")
    for name in model.parameters():
        value = getattr(model, name)
        if not isinstance(value, int) and value:
            raise UsageError(f"{OPTION}: {name} tells processes apart")
    _require_of_specification(calls, bounds)


def _require_of_specification(calls: ModelCalls, bounds: Bounds) -> None:
    from .tlc.declared import MODULES, require_symmetry

    loaded = calls.loaded
    if loaded.name in MODULES:
        require_symmetry(loaded.name, loaded.readings, bounds, loaded.settings)
