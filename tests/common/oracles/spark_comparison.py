"""Helpers to explore one model both on Spark and in memory, and to compare the results."""

from contextlib import nullcontext
from pathlib import Path
from typing import TYPE_CHECKING, Any

from precede.checker.core.bounds import Bounds
from precede.checker.core.loading import LoadedModel
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.result import Result
from precede.checker.core.semantics import Run
from precede.checker.search.explicit.explore import explore
from precede.checker.spark.explore.exploration import explore_on_spark
from precede.models import Model

if TYPE_CHECKING:
    from pyspark.sql import SparkSession

PROPERTIES = ("CausalOrder", "Delivery", "Integrity", "NoNeedlessDelay", "Minimality")


def calls_of(model: Model, bounds: Bounds) -> ModelCalls:
    return ModelCalls(LoadedModel("model", model, {}, True), bounds)


def on_spark(spark: SparkSession | None, model: Model, bounds: Bounds, out: Path, **options: Any) -> Result:
    """Explore to files. With a session Spark writes every level; without one the driver writes the small ones."""
    properties = options.pop("properties", PROPERTIES)
    calls = calls_of(model, bounds)
    return explore_on_spark(calls, bounds, properties, out, start=spark and (lambda: nullcontext(spark)), **options)


def in_memory(model: Model, bounds: Bounds, properties: Any = PROPERTIES) -> Result:
    return explore(calls_of(model, bounds), bounds, properties)


def comparable_fields(result: Result) -> dict[str, Any]:
    """Return the parts of a result on which both engines must agree: counts, verdicts, trace lengths."""
    counts = (result.distinct_states, result.transitions, result.depth, result.local_states, result.packets)
    return {
        "counts": counts,
        "judged": result.judged,
        "complete": result.complete,
        "exit": result.exit_code,
        "properties": {p.name: (p.verdict, p.trace_length, p.counts) for p in result.properties},
        "loops": {p.name: p.witness.loop if p.witness else None for p in result.properties},
    }


def assert_counterexamples_replay(model: Model, bounds: Bounds, result: Result) -> None:
    """Assert that every counterexample is a run of the model."""
    for p in result.properties:
        if p.witness is not None:
            run = Run(calls_of(model, bounds), bounds)
            for event in p.witness.schedule:
                run.apply(event)
