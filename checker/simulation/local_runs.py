"""Simulate one model, compiled algorithm or external program in this process: `precede study simulate`.

`simulate_seeds` draws one random run of a `Workload` for each seed, and combines the metrics of the runs. `truth` names
the order, causal or semantic, that decides which waits are false. If `engine` is "kernel", the compiled version of a
built-in algorithm runs, which implements only some of its readings.
"""

from collections.abc import Callable, Iterable, Iterator
from contextlib import nullcontext
from dataclasses import dataclass, replace
from statistics import fmean
from typing import Any

from precede.checker.core.bounds import Bounds
from precede.checker.core.external import ExternalProgram
from precede.checker.core.job_result import MeasurementResult
from precede.checker.core.loading import LoadedModel
from precede.checker.core.loading.prints import redirect_stdout_to_stderr
from precede.checker.core.loading.user_code import format_exception
from precede.checker.core.packet_sizes import describe_estimates
from precede.checker.core.property_records import INTEGRITY
from precede.checker.imports.scope import enter_scope
from precede.checker.render.report import format_table
from precede.checker.support.errors import ImpureModel, ModelError, PrecedeError, UsageError
from precede.checker.support.formats import SIMULATION
from precede.checker.support.progress import counted, join_with_and
from precede.checker.support.stop_reason import raise_if_interrupted
from precede.checker.support.verdicts import append_restrictions
from precede.models import Model
from .outcome import (
    COMPONENT_METRICS,
    COUNTS,
    HEADERS_NOTE,
    Outcome,
    compute_run_metrics,
    explain_missing_evidence,
    list_failure_codes,
)
from .workload import Schedule, Workload, generate_schedule

SUMMED_METRICS = (*COUNTS, "evaluated", "runs_cut_off", "copies", "sends", "deliveries", "kernel_seconds")
ESTIMATED = "estimated"
"""Among the metrics of one run: the measures of size that the model has left to an estimate."""
NO_SENDS = (
    "\nNo send fell into the time in which every process is measured, so there is no figure per send: measure more "
    "copies (--measured)."
)
CUT_OFF = "\nA run was cut off because its packets did not end. What was missing then counts as never delivered."


@dataclass(frozen=True, repr=False)
class SimulationResult(MeasurementResult):
    """The metrics of some random runs. They are samples, so the result never says that a property holds."""

    model: LoadedModel
    workload: Workload
    engine: str
    requested_runs: int
    figures: dict[str, Any]
    """The metrics by name: counts summed over the runs, and averaged means; None if not measured."""
    seeds_with_violations: list[int]
    changed_variables: tuple[str, ...] = ()
    """The variables outside the processes' states that the runs have changed."""
    estimated: frozenset[str] = frozenset()
    """The measures of size that the model has left to an estimate."""
    trace = None

    @property
    def complete(self) -> bool:
        """Whether all requested runs are finished."""
        return bool(self.figures["runs"] == self.requested_runs)

    is_complete = complete

    @property
    def failure_codes(self) -> list[int]:
        """12 for an early or repeated delivery, and 11 for a missing one."""
        return list_failure_codes(self.figures)

    @property
    def restrictions(self) -> list[str]:
        """What these runs have left out."""
        return list_simulation_limits(self.model.model, self.engine) + describe_changes(self.changed_variables)

    def _state_verdict(self) -> str:
        counts = {kind: self.figures[name] for kind, name in zip(("early", "repeated", "missing"), COUNTS, strict=True)}
        wrong = [counted(count, f"{kind} delivery", f"{kind} deliveries") for kind, count in counts.items() if count]
        runs = counted(self.figures["runs"], "run")
        return f"violated: {join_with_and(wrong)} in {runs}" if wrong else f"measured {runs}"

    def lines(self) -> Iterator[object]:
        """Yield any violations and restrictions, the table of metrics, and remarks about it."""
        runs, seeds = self.figures["runs"], self.seeds_with_violations
        if seeds or self.restrictions:
            yield from (append_restrictions(self._state_verdict(), self.restrictions), "")
        yield from format_table([[name, _format_figure(value)] for name, value in self.figures.items()], right=[1])
        yield f"\n{HEADERS_NOTE}"
        yield from (f"note: {note}" for note in describe_estimates(self.estimated))
        if not self.figures["sends"]:
            yield NO_SENDS
        if note := explain_missing_evidence(self.figures.get("evaluated"), self.workload.dependence):
            yield f"\nAs to the order of deliveries, {note}."
        if seeds and self.requested_runs > 1:
            yield f"\n{len(seeds):,} of {runs:,} runs went wrong, first that of --seed {seeds[0]}."
        if self.figures.get("runs_cut_off"):
            yield CUT_OFF
        if not self.complete:
            yield f"\nincomplete: interrupted after {runs:,} of {self.requested_runs:,} runs"

    def as_json(self) -> dict[str, Any]:
        """Return the JSON object of `precede study simulate`."""
        return SIMULATION.document(
            model=self.model.name,
            readings=self.model.readings,
            engine=self.engine,
            workload=self.workload.as_dict(),
            figures=self.figures,
            restrictions=self.restrictions,
            seeds_with_violations=self.seeds_with_violations,
            program=self.model.model.command if isinstance(self.model.model, ExternalProgram) else None,
        )


def list_simulation_limits(model: Model, engine: str) -> list[str]:
    """Return a clause for each thing that a simulation of this model leaves out."""
    if engine == "kernel":
        return ["the order of deliveries was not checked (--engine model)"]
    return ["joint steps were not taken"] if type(model).joint is not Model.joint else []


def _format_figure(value: float | None) -> str:
    if value is None:
        return "not measured"
    return f"{value:,}" if isinstance(value, int) else f"{value:,.6g}"


def describe_changes(variables: Iterable[str]) -> list[str]:
    """Return a clause if runs have changed variables outside the states. `require_pure` has tested only short runs."""
    names = list(dict.fromkeys(variables))
    return [f"assuming that the changes to {join_with_and(names)} affect no step"] if names else []


def require_effective(load: Workload, models: Iterable[LoadedModel]) -> None:
    """Raise UsageError for a parameter of the workload that would change the runs of none of the models."""
    if load.load != "multicast" and load.destinations != Workload.destinations:
        raise UsageError(f"--destinations needs --load multicast, and the load is {load.load}")
    if load.dependence is not None and not any(loaded.model.semantic for loaded in models):
        raise UsageError("--dependence needs a model with semantic order, such as gk")


def simulate_seeds(
    loaded: LoadedModel, load: Workload, engine: str, runs: int, on_text: Callable[[str], None]
) -> tuple[dict[str, Any], list[int], frozenset[str]]:
    """Simulate `runs` seeds in turn. Return the combined metrics, the seeds with a violation, and what is estimated.

    Counts are summed, and means are averaged over the runs. After Ctrl-C, the metric `runs` is smaller than requested.
    """
    require_pure(loaded, load)
    by_seed: dict[int, dict[str, Any]] = {}
    model = loaded.model
    program = model.prepare_simulation() if isinstance(model, ExternalProgram) else None
    with program or nullcontext():
        try:
            for seed in range(load.seed, load.seed + runs):
                on_text(f"run {len(by_seed) + 1:,} of {runs:,}")
                by_seed[seed] = simulate_once(replace(loaded, model=program or model), replace(load, seed=seed), engine)
                if program:
                    program.forget_replies()
        except KeyboardInterrupt:
            if not by_seed:
                raise
    violating_seeds = [seed for seed, metrics in by_seed.items() if _has_violation(metrics)]
    estimated = frozenset(name for metrics in by_seed.values() for name in metrics.pop(ESTIMATED, ()))
    return _combine_metrics(list(by_seed.values())), violating_seeds, estimated


def _has_violation(metrics: dict[str, Any]) -> bool:
    return any(metrics[name] for name in COUNTS)


def _combine_metrics(runs: list[dict[str, Any]]) -> dict[str, Any]:
    combined: dict[str, Any] = {"runs": len(runs)}
    for name in runs[0]:
        values = [run[name] for run in runs if run[name] is not None]
        if not values:
            combined[name] = None
        elif name in SUMMED_METRICS:
            combined[name] = sum(values)
        else:
            combined[name] = max(values) if name.endswith("_most") else fmean(values)
    return combined


def simulate_once(loaded: LoadedModel, load: Workload, engine: str) -> dict[str, Any]:
    """Return the metrics of one run. The model's own order (causal or semantic) decides which waits are false.

    Raises UsageError if the model does not support the load or lacks the requested kernel, ModelError if it fails.
    """
    if loaded.model.load == "unicast" and load.load != "unicast":
        raise UsageError(f"{loaded.name} is made for unicast: give --load unicast")
    if loaded.model.load == "broadcast" and load.load != "broadcast" and not isinstance(loaded.model, ExternalProgram):
        raise UsageError(f"{loaded.name} is made for broadcast: give --load broadcast")
    if loaded.model.semantic and load.dependence is None:
        raise UsageError(f"{loaded.name} orders what depends on each other: give --dependence SHARE, such as 0.5")
    truth = "semantic" if loaded.model.semantic else "causal"
    schedule = generate_schedule(load)
    if engine == "kernel":
        outcome = _simulate_compiled(loaded, load, schedule, truth)
        return dict.fromkeys(COUNTS) | compute_run_metrics(schedule, outcome, truth, loaded.name)
    return _simulate_model(loaded, load, schedule, truth)


def _simulate_model(loaded: LoadedModel, load: Workload, schedule: Schedule, truth: str) -> dict[str, Any]:
    from .simulation import Simulation

    try:
        with redirect_stdout_to_stderr(), enter_scope(loaded.scope):
            simulation = Simulation(loaded.model, schedule, truth, load.channel)
            outcome, violations = simulation.run_with_violations()
    except Exception as error:
        if loaded.built_in or isinstance(error, PrecedeError | MemoryError):
            raise
        raise ModelError(f"{loaded.name} failed with seed {load.seed}: {format_exception(error)}") from error
    has_joint_steps = type(loaded.model).joint is not Model.joint
    if violations.never_delivered and has_joint_steps:
        raise ModelError(f"{loaded.name}: messages were never delivered, but a simulation takes no joint steps")
    metrics = compute_run_metrics(schedule, outcome, truth)
    counts: dict[str, Any] = violations._asdict()
    counts |= {"evaluated": simulation.recorder.evaluated, "runs_cut_off": int(simulation.is_cut_off)}
    counts[ESTIMATED] = simulation.estimated
    return counts | {name: value for name, value in metrics.items() if name not in COMPONENT_METRICS}


def _simulate_compiled(loaded: LoadedModel, load: Workload, schedule: Schedule, truth: str) -> Outcome:
    """Run the model's kernel. Raises UsageError unless a kernel implements the model's readings and settings."""
    from .compiled.kernels import KERNELS, simulate

    changed, kernel = find_changed_readings(loaded), KERNELS.get(loaded.name)
    if kernel is None or changed - set(kernel.readings) or (loaded.settings and loaded.name != "sa"):
        raise UsageError(
            f"--engine kernel: only {', '.join(KERNELS)} are compiled, with their default readings and those of "
            + ", ".join(id for each in KERNELS.values() for id in each.readings)
        )
    if loaded.name == "sa" and load.channel == "fifo":
        raise UsageError("--engine kernel: sa is compiled for unordered channels, which it is made for")
    if loaded.name == "gk" and load.channel != "fifo":
        raise UsageError("gk is made for fifo channels; give --channel fifo")
    extra: dict[str, Any] = {"readings": tuple(id + loaded.readings[id] for id in changed)} if changed else {}
    if loaded.name == "sa":
        extra = {"thresholds": (loaded.settings.get("K") or load.processes + 1,)}
    return simulate(loaded.name, schedule, truth, **extra)


def find_changed_readings(loaded: LoadedModel) -> set[str]:
    """Return the ids, such as PRS-2, of the ambiguous steps that the model does not read in the default way."""
    return {id for id, (field, _) in type(loaded.model).readings().items() if loaded.readings[id] != field.default}


MAX_PURITY_STATES = 3000
"""The global states that `require_pure` searches."""


def require_pure(loaded: LoadedModel, load: Workload) -> None:
    """Test a user's model for hidden state and dependence on set order, which a simulation does not check.

    Searches a few short runs with checked calls. Raises ImpureModel; other errors are left to the simulation.
    """
    if loaded.built_in or isinstance(loaded.model, ExternalProgram):
        return
    from precede.checker.core.limits import Limits
    from precede.checker.core.model_calls import ModelCalls
    from precede.checker.search.explicit.explore import explore

    bounds = Bounds(processes=min(load.processes, 3), sends=3, dests=load.load, channel=load.channel)
    try:
        result = explore(ModelCalls(loaded, bounds), bounds, (INTEGRITY.name,), limits=Limits(states=MAX_PURITY_STATES))
    except ImpureModel:
        raise
    except ModelError:  # the model may be made for the workload's number of processes only
        return
    raise_if_interrupted(result.stopped)
