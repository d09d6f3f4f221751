"""Sample traces for tests of the export formats, and an encoder of TLA+ values in Apalache's trace format ITF."""

from __future__ import annotations

from pathlib import Path
from typing import Any

from precede.checker.bounds import Bounds
from precede.checker.calls import ModelCalls
from precede.checker.result import Schedule
from precede.checker.run import Run
from precede.checker.tlc.mapping import TlaState, map_state
from precede.checker.tlc.schedule import get_full_state
from precede.checker.tlc.values import Function, Value
from precede.checker.trace import Trace, read_trace, record_trace
from schedules import calls_of, random_schedule

REFUTATIONS = sorted((Path(__file__).parents[2] / "proofs" / "refutations").glob("*.json"))

SAMPLE_RUNS = {
    "multicasts": ("ks", Bounds(3, 4)),
    "sets and matrices": ("rst", Bounds(4, 4)),
    "signals": ("mattern-fuenfrocken", Bounds(3, 4)),
    "buffers": ("ks@any", Bounds(3, 4)),
    "internal steps": ("serialised-broadcast", Bounds(3, 4, dests="broadcast")),
    "a semantic order": ("gk", Bounds(3, 4)),
    "joint steps": ("ks-dynamic", Bounds(3, 3)),
    "rendezvous": ("synchronous", Bounds(3, 4, dests="unicast", channel="rendezvous")),
    "faults": ("ks", Bounds(3, 4, duplicates=1, losses=1, crashes=1, restarts=1)),
    "own copies": ("ks", Bounds(3, 3, self_addressed="network")),
}
"""For each feature, a model and bounds whose runs show it."""


def sample_trace(kind: str, seed: int = 2, steps: int = 20) -> Trace:
    model, bounds = SAMPLE_RUNS[kind]
    calls = calls_of(model, bounds)
    return record_trace(calls, bounds, random_schedule(Run(calls, bounds), steps, seed))


def refutation_trace(name: str) -> Trace:
    return read_trace(next(file for file in REFUTATIONS if file.stem == name))


def tla_states(calls: ModelCalls, bounds: Bounds, schedule: Schedule) -> list[TlaState]:
    """Return the states of a run, mapped to the variables of the model's TLA+ specification."""
    run = Run(calls, bounds)
    images = [map_state(calls.loaded.name, get_full_state(run), bounds.channel)]
    for event in schedule:
        run.apply(event)
        images.append(map_state(calls.loaded.name, get_full_state(run), bounds.channel))
    return images


def to_itf(value: Value) -> Any:
    """Encode a TLA+ value as Apalache writes it."""
    if isinstance(value, bool | str):
        return value
    if isinstance(value, int):
        return {"#bigint": str(value)}
    if isinstance(value, tuple):
        return [to_itf(part) for part in value]
    if isinstance(value, frozenset):
        return {"#set": [to_itf(part) for part in value]}
    assert isinstance(value, Function)
    if all(isinstance(argument, str) for argument, _ in value.pairs):
        return {argument: to_itf(part) for argument, part in value.pairs}
    return {"#map": [[to_itf(argument), to_itf(part)] for argument, part in value.pairs]}
