"""When process symmetry may be used."""

from __future__ import annotations

from precede.models import Model

from .bounds import Bounds
from .calls import ModelCalls
from .errors import UsageError
from .properties import UserProperty, require_local
from .scenario import Scenario

SYMMETRY_OPTION = "--symmetry"
MAX_SYMMETRY_PROCESSES = 5
"""The maximum number of processes for which all permutations are tried."""


def require_symmetric_problem(
    calls: ModelCalls, bounds: Bounds, properties: tuple[str | UserProperty, ...], scenario: Scenario | None = None
) -> None:
    """Raise UsageError if the problem distinguishes processes, or if causal pasts do not identify states.

    The search itself tests whether the model treats processes alike. A model whose TLA+ specification declares that it
    uses process numbers is refused here.
    """
    model, model_class = calls.model, type(calls.model)
    require_local(properties, SYMMETRY_OPTION)
    if scenario is not None:
        raise UsageError(f"{SYMMETRY_OPTION} and --scenario exclude each other: a scenario tells processes apart")
    if bounds.processes > MAX_SYMMETRY_PROCESSES:
        raise UsageError(
            f"{SYMMETRY_OPTION}: {bounds.processes} processes have too many renamings; at most {MAX_SYMMETRY_PROCESSES}"
        )
    if bounds.dests == "groups":
        raise UsageError(f"{SYMMETRY_OPTION}: groups tell processes apart")
    if any(bounds.faults):
        raise UsageError(f"{SYMMETRY_OPTION} does not apply with faults: causal pasts then do not identify states")
    if (
        model.semantic
        or not model.direct
        or model_class.internal is not Model.internal
        or model_class.joint is not Model.joint
    ):
        raise UsageError(
            f"{SYMMETRY_OPTION} does not apply to {calls.loaded.name}: it supports only direct models with causal order, "
            "whose states are identified by their causal pasts"
        )
    for item in properties:
        if isinstance(item, UserProperty):
            raise UsageError(f"{SYMMETRY_OPTION}: {item.name} is a property in Python, which may tell processes apart")
    for name in model.parameters():
        value = getattr(model, name)
        if not isinstance(value, int) and value:
            raise UsageError(f"{SYMMETRY_OPTION}: {name} tells processes apart")
    _require_symmetric_specification(calls, bounds)


def _require_symmetric_specification(calls: ModelCalls, bounds: Bounds) -> None:
    from .tlc.declared import SPEC_MODULES, require_symmetry

    loaded = calls.loaded
    if loaded.name in SPEC_MODULES:
        require_symmetry(loaded.name, loaded.readings, bounds, loaded.settings)
