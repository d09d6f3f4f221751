"""Load the models to compare from their command-line names, and choose a load and a channel that suit them all."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from precede.checker.core.loading import LoadedModel, load_model
from precede.checker.support.errors import UsageError
from precede.models.catalog import CATALOG

MAX_MODELS = 8
"""The number of colours that the plot has."""


def load_candidates(names: Sequence[str]) -> dict[str, LoadedModel]:
    """Load the models, keyed by name. Readings and parameters follow a name after plus signs: `sa+K=20+SA-2b`.

    Raises UsageError or SpecificationError, as `load_model` does.
    """
    if len(names) > MAX_MODELS:
        raise UsageError(f"{len(names)} models: compare at most {MAX_MODELS} at a time")
    return {name: _load_candidate(name) for name in names}


def _load_candidate(name: str) -> LoadedModel:
    path, colon, rest = name.rpartition(":")
    model, *choices = rest.split("+")
    loaded = load_model(path + colon + model, [c for c in choices if "=" not in c], [c for c in choices if "=" in c])
    if loaded.built_in and loaded.name in CATALOG:  # the original class is faster: it does not count labelled steps
        return replace(loaded, model=CATALOG[loaded.name](**vars(loaded.model)))
    return loaded


def choose_load(models: dict[str, LoadedModel], requested: str | None) -> str:
    """Return the requested load; by default unicast, or broadcast if a model needs it. Raises UsageError."""
    only = {loaded.model.load: name for name, loaded in models.items() if loaded.model.load in ("unicast", "broadcast")}
    if len(only) > 1:
        raise UsageError(
            f"{only['unicast']} is made for unicast and {only['broadcast']} for broadcast: no load suits both"
        )
    for load, name in only.items():
        if requested not in (None, load):
            raise UsageError(f"{name} is made for {load}: give --load {load}, or leave {name} out")
    return requested or next(iter(only), "unicast")


def choose_channel(models: dict[str, LoadedModel], requested: str | None) -> str:
    """Return the requested channel; by default unordered, or fifo if a model needs it. Raises UsageError."""
    for name, loaded in models.items():
        if loaded.model.channel == "rendezvous":
            raise UsageError(f"{name} is made for rendezvous, which cannot be simulated with delays")
        if loaded.model.channel != "unordered":
            if requested == "unordered":
                raise UsageError(f"{name} is made for fifo channels: give --channel fifo, or leave {name} out")
            requested = "fifo"
    return requested or "unordered"
