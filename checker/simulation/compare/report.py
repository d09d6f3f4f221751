"""Plan and run a comparison of models under load, and report it as a table, a figure and JSON.

`LoadComparison` is the result of `precede study compare`. Its constructor validates the options and lists the
simulations (`plan`), `run` executes them, and the other methods present their means over seeds (`summary`).
"""

import json
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any

from rich.text import Text

from precede.checker.core.job_result import MeasurementResult
from precede.checker.core.loading import LoadedModel
from precede.checker.core.problem_options import AnyModel
from precede.checker.render.report import format_table
from precede.checker.support import output_kinds as kinds
from precede.checker.support.errors import UsageError
from precede.checker.support.formats import STUDY_COMPARISON
from precede.checker.support.outputs import require_folder, write_output
from ..local_runs import describe_changes, list_simulation_limits, require_effective
from ..outcome import COUNTS, list_failure_codes
from ..study.plotting import SENDER_BYTES_NOTE
from ..study.statistics import Row
from ..workload import Workload
from . import plan, summary
from .runners import MAX_RST_PROCESSES

FILES = ("figure.svg", "figure.png", "table.csv")
RUNS_FILE = "runs.json"
"""Has what --json prints. The folder runs/ is only a cache, and lacks the runs of a user's model."""
MAX_MODELS = 8
"""The number of colours that the plot has."""
SHORTENED_NOTE = "the header kept growing, so the runs were shortened; give --measured for runs of a fixed length"


def prepare_folder(folder: Path) -> None:
    """Create the folder, and check before the runs that its files may be written. Raises as `require_folder` does."""
    figures = {"figure.svg": kinds.PLOT, "figure.png": kinds.PLOT}
    require_folder(folder, "--out", figures | {"table.csv": kinds.PLOTTED_VALUES, RUNS_FILE: kinds.RESULT})
    require_folder(folder / "runs", "--out", {})


class LoadComparison(MeasurementResult):
    """The simulations of each model in `names`, with each number of processes, mean delay and seed. Call `run` first.

    `sizes` are the numbers of processes, and `delays` the mean network delays in seconds. `header` is added to each
    packet, in bytes. `engine` is "auto" to use compiled algorithms where they exist. `verbose` adds columns to `lines`.
    `warmup` and `measured` count the messages that each process receives before and during the measurement. `workload`
    has the other fields of `Workload`. None selects a default.

    Raises UsageError, SpecificationError or ConfigurationError.
    """

    trace = None

    def __init__(
        self, names: Sequence[str] | Mapping[str, AnyModel], sizes: Sequence[int], delays: Sequence[float], seeds: int,
        header: int, engine: str, verbose: bool, warmup: int | None, measured: int | None, **workload: Any,
    ) -> None:  # fmt: skip
        models = load_candidates(names)
        for name, loaded in models.items():
            if loaded.model.semantic and workload["dependence"] is None:
                hint = "give --dependence, such as 0.5"
                raise UsageError(f"{name} orders only messages that depend on each other: {hint}")
        workload["load"] = choose_load(models, workload["load"])
        workload["channel"] = choose_channel(models, workload["channel"])
        loads = [Workload(n, delay=mean, **workload) for n in sizes for mean in delays]
        require_effective(loads[0], models.values())
        loads = [plan.with_run_length(load, warmup, measured) for load in loads]
        self.names, self.header, self.workload = list(models), header, workload
        self.columns = list(summary.COLUMNS) if verbose else summary.MAIN_COLUMNS
        self.tasks = plan.plan_tasks(models, loads, seeds, engine, may_shorten=warmup is None and measured is None)
        self.caption = summary.format_caption(loads[0], seeds, header, models.values())
        if warmup is None:
            self.caption += plan.explain_short_warmups(loads)
        # `run` fills in the rest.
        self.rows: list[Row] = []  # the metrics of each finished simulation
        self.points: list[summary.Point] = []  # their means over seeds
        self.unchecked: list[str] = []  # a line for each model of which no delivery could have been too early
        self._changed_variables: dict[str, list[str]] = {name: [] for name in models}
        self.missing = len(self.tasks)  # the simulations that are not finished

    def run(self, folder: Path, on_text: Callable[[str], None], runner: plan.Runner = plan.measure_here) -> None:
        """Simulate the runs that `folder` does not cache. Ctrl-C keeps the finished runs, if there are any."""
        with suppress(KeyboardInterrupt):
            for row in plan.run_tasks(self.tasks, folder / "runs", on_text, runner):
                self._changed_variables[row["model"]] += row.pop(plan.CHANGED_VARIABLES, [])
                self.rows.append(row)  # one by one, so that the rows so far survive Ctrl-C
        if not self.rows:
            raise KeyboardInterrupt
        self.points = summary.aggregate_points(self.rows, self.names, self.header)
        if any(point.lacks_sizes for point in self.points):
            self.caption = [*(line for line in self.caption if line != SENDER_BYTES_NOTE), summary.ESTIMATE_NOTE]
        self.unchecked = summary.find_unchecked_models(self.rows, self.workload["dependence"])
        self.missing = len(self.tasks) - len(self.rows)
        if self.missing:
            done = f"{len(self.rows)} of {len(self.tasks)} runs"
            self.caption.append(f"incomplete: stopped after {done}, so some means have fewer seeds.")
        shortened = [task.name for task in self.tasks if self._is_shortened(task)]
        if shortened:
            names = ", ".join(dict.fromkeys(shortened))
            self.caption.append(f"incomplete: the bytes and memory of {names} were not measured.")

    def write_files(self, folder: Path) -> list[Path]:
        """Write the figure and the table, and return their files. An incomplete comparison replaces no earlier one."""
        from .figure import render_figure

        if self.missing and any((folder / name).exists() for name in FILES):
            return []
        for ending, content in render_figure(self.points, self.caption).items():
            write_output(folder / f"figure.{ending}", content, kinds.PLOT, "--out")
        write_output(folder / "table.csv", summary.format_csv(self.points), kinds.PLOTTED_VALUES, "--out")
        write_output(folder / RUNS_FILE, json.dumps(self.as_json(), indent=1) + "\n", kinds.RESULT, "--out")
        return [folder / name for name in FILES]

    @property
    def failure_codes(self) -> list[int]:
        """12 for an early or repeated delivery, and 11 for a missing one."""
        return list_failure_codes({name: summary.count_violations(self.rows, name) for name in COUNTS})

    @property
    def is_complete(self) -> bool:
        """Whether all runs were finished at their full length, and could have shown an early delivery."""
        is_cut = any(row["cut_off"] for row in self.rows) or any(map(self._is_shortened, self.tasks))
        return not (self.missing or self.unchecked or is_cut)

    @property
    def restrictions(self) -> list[str]:
        """What the runs have left out, each with the models to which it applies."""
        names: dict[str, list[str]] = {}
        for task in self.tasks:
            clauses = list_simulation_limits(task.loaded.model, task.engine)
            clauses += describe_changes(self._changed_variables[task.name])
            if task.engine == "kernel" and task.loaded.name == "rst" and task.load.processes > MAX_RST_PROCESSES:
                clauses.append(f"above {MAX_RST_PROCESSES} processes, the times are those of jang")
            if self._is_shortened(task):
                clauses.append(SHORTENED_NOTE)
            for clause in clauses:
                names.setdefault(clause, []).append(task.name)
        return [f"{', '.join(dict.fromkeys(models))}: {clause}" for clause, models in names.items()]

    def _is_shortened(self, task: plan.Task) -> bool:
        load = task.load
        return any(
            (row["model"], row["processes"], row["delay"]) == (task.name, load.processes, load.delay)
            and (row["warmup"], row["measured"]) != (load.warmup, load.measured)
            for row in self.rows
        )

    def lines(self) -> list[Text | str]:
        """Return the caption, the table of means, and the remarks."""
        rows = summary.table_rows(self.points, self.columns)
        text_columns = rows[0].index("model"), len(rows[0]) - 1  # the last has remarks, such as "violated"
        cells = format_table(rows, right=[column for column in range(len(rows[0])) if column not in text_columns])
        remarks = [*summary.format_remarks(self.points), *self.unchecked]
        return [*self.caption, *self.restrictions, "", *cells, "", *remarks]

    def as_json(self) -> dict[str, Any]:
        """Return the JSON object of `precede study compare`."""
        return STUDY_COMPARISON.document(
            workload=self.workload,
            runs=self.rows,
            missing=self.missing,
            exit_code=self.exit_code,
            restrictions=self.restrictions,
        )


def load_candidates(names: Sequence[str] | Mapping[str, AnyModel]) -> dict[str, LoadedModel]:
    """Load the models, keyed by name. Readings and parameters follow a name after plus signs: `sa+K=20+SA-2b`.

    A mapping gives each model, which may be a class or an instance, under its name in the results.
    Raises UsageError or SpecificationError, as `load_model` does.
    """
    if len(names) > MAX_MODELS:
        raise UsageError(f"{len(names)} models: compare at most {MAX_MODELS} at a time")
    models = names if isinstance(names, Mapping) else {name: name for name in names}
    return {name: plan.load_candidate(*plan.split_choices(model)) for name, model in models.items()}


def choose_load(models: dict[str, LoadedModel], requested: str | None) -> str:
    """Return the requested load; by default unicast, or broadcast if a model needs it. Raises UsageError."""
    needed_by = {loaded.model.load: name for name, loaded in models.items()}
    if "unicast" in needed_by and "broadcast" in needed_by:
        conflict = f"{needed_by['unicast']} is made for unicast and {needed_by['broadcast']} for broadcast"
        raise UsageError(f"{conflict}: no load suits both")
    for load in ("unicast", "broadcast"):
        if name := needed_by.get(load):
            if requested not in (None, load):
                raise UsageError(f"{name} is made for {load}: give --load {load}, or leave {name} out")
            return load
    return requested or "unicast"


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
