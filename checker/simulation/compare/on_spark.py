"""Execute the runs of a comparison on Spark, in the job of the papers' studies. Each run is one task."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from typing import TYPE_CHECKING, Any

from precede.checker.core.loading import LoadedModel
from precede.checker.core.problem_options import AnyModel
from precede.checker.spark.cluster_diagnostics import lacks_llvm
from precede.checker.spark.model_sources import pack_model, unpack_model
from precede.checker.spark.session import spark_session
from precede.checker.spark.shipping import has_remote_workers
from precede.checker.support.errors import EnvironmentProblem, ModelError, PrecedeError
from ..study.job import TaskResult, run_on_workers
from ..workload import Workload
from .plan import OnMetrics, Task, load_candidate, measure, split_choices

if TYPE_CHECKING:
    from pyspark.sql import SparkSession

Candidate = tuple[Any, Sequence[str], Sequence[str]]
"""A model, which is packed unless it is built in, with its readings and its settings."""


@dataclass(frozen=True)
class SparkRunner:
    """A `plan.Runner` for the `models` as the user has given them, by name. `memory` is an executor's, in bytes."""

    models: Mapping[str, AnyModel]
    master: str | None
    memory: int
    spark: SparkSession | None

    def __call__(
        self, tasks: Sequence[Task], cached: int, on_metrics: OnMetrics, on_text: Callable[[str], None]
    ) -> None:
        """Execute the tasks. Raises ModelError, UsageError or EnvironmentProblem."""
        finished = set()

        def keep(result: TaskResult) -> None:
            if result.failure:
                raise ModelError(result.failure)
            for row in result.rows:
                on_metrics(row["index"], row["metrics"])
                finished.add(row["index"])

        def show_progress() -> None:
            on_text(f"{cached + len(finished)} of {cached + len(tasks)} runs finished")

        on_text("starting Spark")
        with spark_session("study", self.master, self.memory, None, self.spark) as session:
            loaded = {task.name: task.loaded for task in tasks}
            candidates = {name: self._pack(name, model, session) for name, model in loaded.items()}
            # Plain values, since a worker may unpickle them before it has precede.
            runs = [
                (index, task.name, task.load.as_dict(), task.engine, task.may_shorten)
                for index, task in enumerate(tasks)
            ]
            run_on_workers(session, runs, partial(_measure_on_worker, candidates), keep, show_progress)

    def _pack(self, name: str, loaded: LoadedModel, session: SparkSession) -> Candidate:
        model, readings, settings = split_choices(self.models[name])
        if loaded.built_in:
            return model, readings, settings
        packed = pack_model(name, model, loaded, (readings, settings), is_remote=has_remote_workers(session))
        return packed, readings, settings


def _measure_on_worker(
    candidates: Mapping[str, Candidate], run: tuple[int, str, dict[str, Any], str, bool]
) -> TaskResult:
    """A failure of the model is returned, so that Spark does not try the run again."""
    index, name, workload, engine, may_shorten = run
    packed, readings, settings = candidates[name]
    with unpack_model(packed) as model:
        try:
            loaded = load_candidate(model, readings, settings)
        except PrecedeError as error:
            raise EnvironmentProblem(f"a worker cannot load {name}: {error}") from None
        try:
            metrics = measure(Task(name, loaded, Workload(**workload), engine, may_shorten))
        except ModelError as error:
            return TaskResult([], str(error), lacks_llvm())
    return TaskResult([{"index": index, "metrics": metrics}], None, lacks_llvm())
