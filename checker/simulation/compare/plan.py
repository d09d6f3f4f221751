"""Plan and execute the runs of a comparison (every model under every workload).

A `Task` is one simulation, by the Python model or by its faster kernel, and yields one row of metrics. Finished runs of
built-in models are cached in a folder.
"""

import hashlib
import json
import math
import re
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from functools import lru_cache
from itertools import product
from pathlib import Path
from typing import TYPE_CHECKING, Any, NamedTuple

from precede.checker.core.loading import LoadedModel, load_model
from precede.checker.core.loading.digest import model_digest
from precede.checker.core.loading.prints import redirect_stdout_to_stderr
from precede.checker.core.loading.user_code import format_exception
from precede.checker.core.model_calls.hidden_state import Snapshot
from precede.checker.core.problem_options import AnyModel
from precede.checker.support.errors import ModelError, PrecedeError
from precede.checker.support.files import read_bytes, write_text
from precede.checker.support.version import TOOL
from precede.models.catalog import CATALOG
from ..local_runs import require_pure
from ..workload import Workload, generate_schedule
from .progress import ProgressEstimator, RunSize
from .runners import (
    HeaderGrows,
    MeasuredSimulation,
    choose_memory_samples,
    compute_metrics,
    has_kernel,
    measured_messages,
    measured_period,
    run_kernel,
)

if TYPE_CHECKING:  # Spark's workers import this module, and may lack SciPy
    from ..study.statistics import Row

MAX_CACHE_FILE_BYTES = 2**16
WARMUP_PER_CHANNEL = 6
"""Control information with an entry for each pair of processes grows until every channel has carried a copy. After this
many copies per channel on average, all but e^-6, or 0.25 %, of them have."""
MAX_CHANNEL_WARMUP = 90_000
"""The most copies of a run that are spent on that. It bounds the time, and leaves the run short enough to check."""
CHANGED_VARIABLES = "changed_variables"
"""The entry of a run's metrics that names the variables outside the processes' states that it has changed, if any."""
COSTS_OF_HEADERS = ("bytes", "memory", "estimated_bytes", "estimated_memory", "processor_seconds")
"""The metrics that a shortened run leaves out, since it would understate them."""

_cached_schedule = lru_cache(maxsize=1)(generate_schedule)


class Task(NamedTuple):
    """One run of the model `loaded`, called `name`, under the workload `load`. `engine` is "kernel" or "model".

    A run that `may_shorten` has the default length, and gets a smaller one if its header keeps growing.
    """

    name: str
    loaded: LoadedModel
    load: Workload
    engine: str
    may_shorten: bool = False

    @property
    def size(self) -> RunSize:
        """The parameters that determine the duration of the run."""
        load = self.load
        return RunSize(self.name, load.processes, load.delay, load.processes * (load.warmup + load.measured))

    @property
    def settling_copies(self) -> float:
        """After so many copies, half a warm-up, a header of bounded size has nearly stopped growing."""
        n = self.load.processes
        return n * max(self.load.warmup, WARMUP_PER_CHANNEL * n) / 2 if self.may_shorten else math.inf

    @property
    def description(self) -> str:
        """A description of the run for messages."""
        return f"{self.name}, {self.load.processes} processes, delay {self.load.delay:g} s, seed {self.load.seed}"


def split_choices(given: AnyModel) -> tuple[AnyModel, list[str], list[str]]:
    """Return a model without the readings and the settings that follow its name, and then these."""
    if not isinstance(given, str):
        return given, [], []
    model, *choices = re.split(r"\+(?!.*\.py\b)", given)  # a + in the path of a file starts no choice
    readings = [choice for choice in choices if "=" not in choice]
    settings = [choice for choice in choices if "=" in choice]
    return model, readings, settings


def load_candidate(model: AnyModel, readings: Sequence[str], settings: Sequence[str]) -> LoadedModel:
    """Load one model. Raises UsageError or SpecificationError."""
    loaded = load_model(model, readings, settings)
    if not isinstance(model, str):
        return loaded
    if loaded.built_in and loaded.name in CATALOG:  # the original class is faster: it does not count labelled steps
        return replace(loaded, model=CATALOG[loaded.name](**vars(loaded.model)))
    return loaded


def with_run_length(load: Workload, warmup: int | None, measured: int | None) -> Workload:
    """Return the workload with these numbers of warm-up and measured copies per process. Raises ConfigurationError.

    The default warm-up is 30 copies plus those of 15 mean delays, or `WARMUP_PER_CHANNEL` for each channel if that is
    more. By default, 3,000 copies are measured in total, but at least 20 per process, and at least those of 5 mean
    delays.
    """
    # The copies that a process receives in one mean interval between sends, and in one mean delay.
    per_interval = {"unicast": 1, "multicast": load.processes / 2, "broadcast": load.processes - 1}[load.load]
    per_delay = per_interval * load.delay / load.interval
    for_channels = min(WARMUP_PER_CHANNEL * load.processes, MAX_CHANNEL_WARMUP // load.processes)
    return replace(
        load,
        warmup=max(30 + round(15 * per_delay), for_channels) if warmup is None else warmup,
        measured=max(3000 // load.processes, 20, round(5 * per_delay)) if measured is None else measured,
    )


def explain_short_warmups(loads: Sequence[Workload]) -> list[str]:
    """Return a line for each number of processes whose default warm-up `MAX_CHANNEL_WARMUP` has cut short."""
    sizes = sorted({load.processes for load in loads if load.warmup < WARMUP_PER_CHANNEL * load.processes})
    return [
        f"With {n} processes the warm-up is cut short, so control information with an entry for each pair of "
        f"processes may be measured too small; --warmup {WARMUP_PER_CHANNEL * n} lets it fill."
        for n in sizes
    ]


def plan_tasks(
    models: dict[str, LoadedModel], loads: Sequence[Workload], seeds: int, engine: str, may_shorten: bool
) -> list[Task]:
    """List all runs seed by seed, so that an interrupted comparison still has every point, with fewer seeds."""
    tasks = []
    for seed, load, (name, loaded) in product(range(1, seeds + 1), loads, models.items()):
        uses_kernel = engine == "auto" and has_kernel(loaded, load.channel)
        tasks.append(Task(name, loaded, replace(load, seed=seed), "kernel" if uses_kernel else "model", may_shorten))
    return tasks


OnMetrics = Callable[[int, dict[str, Any]], None]
"""Receives the index of a finished task, and its metrics."""
Runner = Callable[[Sequence[Task], int, OnMetrics, Callable[[str], None]], None]
"""Executes tasks in any order, with the arguments of `measure_here`."""


def measure_here(tasks: Sequence[Task], cached: int, on_metrics: OnMetrics, on_text: Callable[[str], None]) -> None:
    """Execute the tasks in this process. So many others are `cached`; `on_text` receives lines of progress."""
    progress = ProgressEstimator([task.size for task in tasks], on_text)
    for index, task in enumerate(tasks):
        progress.begin(f"run {cached + index + 1} of {cached + len(tasks)}", task.description)
        metrics = measure(task, progress.update)
        progress.finish()
        on_metrics(index, metrics)


def run_tasks(
    tasks: Sequence[Task], folder: Path, on_text: Callable[[str], None], runner: Runner = measure_here
) -> Iterator[Row]:
    """Yield a result row per task: first those cached in `folder`, then the others. Raises ModelError.

    A user's model always runs again, because it may depend on files whose changes cannot be detected. After
    Ctrl-C, the finished rows are still yielded.
    """
    one_task_per_model = {task.name: task for task in tasks}
    for task in one_task_per_model.values():
        require_pure(task.loaded, task.load)
    missing = []
    for task in tasks:
        metrics = _read_cached(_cache_path(task, folder)) if task.loaded.built_in else None
        if metrics is None:
            missing.append(task)
        else:
            yield _build_row(task, metrics)
    finished: dict[int, Row] = {}

    def keep(index: int, metrics: dict[str, Any]) -> None:
        task = missing[index]
        if task.loaded.built_in:
            write_text(_cache_path(task, folder), json.dumps({"figures": metrics, "checksum": _digest(metrics)}))
        finished[index] = _build_row(task, metrics)

    try:
        if missing:
            runner(missing, len(tasks) - len(missing), keep, on_text)
    finally:
        yield from (finished[index] for index in sorted(finished))


def measure(task: Task, on_progress: Callable[[float], None] = lambda share: None) -> dict[str, Any]:
    """Execute one run and return its metrics. Raises ModelError if the model fails."""
    schedule = _cached_schedule(task.load)
    messages = measured_messages(schedule, task.load)
    samples, period = choose_memory_samples(messages), measured_period(schedule, messages)
    variables = None if task.loaded.built_in else Snapshot(task.loaded.model)
    try:
        if task.engine == "kernel":
            run = run_kernel(task.loaded, schedule, samples, on_progress, period)
        else:
            with redirect_stdout_to_stderr():
                run = MeasuredSimulation(
                    task.loaded.model, schedule, task.load.channel, samples, on_progress, period, task.settling_copies
                ).run_and_measure()
    except HeaderGrows as growth:
        length = dict.fromkeys(("warmup", "measured"), growth.args[0] // (2 * task.load.processes))
        shorter = task._replace(load=replace(task.load, **length), may_shorten=False)
        return measure(shorter, on_progress) | length | dict.fromkeys(COSTS_OF_HEADERS)
    except PrecedeError, MemoryError:
        raise
    except (Exception, SystemExit) as error:
        raise ModelError(f"{task.description}: the model failed with {format_exception(error)}") from error
    metrics = compute_metrics(schedule, messages, run)
    if variables and not variables.is_current():
        metrics[CHANGED_VARIABLES] = variables.changed_paths()
    return metrics


def _build_row(task: Task, metrics: dict[str, Any]) -> Row:
    parameters = {name: getattr(task.load, name) for name in ("processes", "delay", "seed", "warmup", "measured")}
    return {"model": task.name, "engine": task.engine, **parameters, **metrics}


def _digest(value: Any) -> str:
    return hashlib.sha256(json.dumps(value, sort_keys=True).encode()).hexdigest()[:16]


def _cache_path(task: Task, folder: Path) -> Path:
    key = _digest([TOOL, model_digest(task.loaded.model), task.engine, task.load.as_dict(), task.may_shorten])
    return folder / f"{task.loaded.name}-n{task.load.processes}-{key}.json"


def _read_cached(file: Path) -> dict[str, Any] | None:
    """Return the metrics in a cache file, or None if it is missing or damaged."""
    try:
        stored = json.loads(read_bytes(file, "run", MAX_CACHE_FILE_BYTES))
        metrics = dict(stored["figures"])
        is_valid = stored["checksum"] == _digest(metrics) and all(math.isfinite(x or 0) for x in metrics.values())
    except PrecedeError, ValueError, TypeError, KeyError, RecursionError:
        return None
    return metrics if is_valid else None
