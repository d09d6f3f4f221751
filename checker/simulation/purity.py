"""Tests a user's model for hidden state and a use of set order, since a simulation calls it without these checks."""

from __future__ import annotations

from precede.checker.core.loading import LoadedModel
from precede.checker.core.programs import Program
from precede.checker.support.errors import ImpureModel, ModelError
from .workload import Workload

MAX_STATES = 3000


def require_pure(loaded: LoadedModel, load: Workload) -> None:
    """Search a few short runs with checked calls. Raises ImpureModel; other errors are left to the simulation."""
    if loaded.built_in or isinstance(loaded.model, Program):
        return
    from precede.checker.core.bounds import Bounds
    from precede.checker.core.model_calls import ModelCalls
    from precede.checker.search.explicit import Limits, explore
    from precede.checker.support.stop_reason import raise_if_interrupted

    bounds = Bounds(processes=min(load.processes, 3), sends=3, dests=load.load, channel=load.channel)
    try:
        result = explore(ModelCalls(loaded, bounds), bounds, ("Integrity",), limits=Limits(states=MAX_STATES))
    except ImpureModel:
        raise
    except ModelError:  # the model may be made for the workload's number of processes only
        return
    raise_if_interrupted(result.stopped)
