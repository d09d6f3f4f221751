"""`precede study simulate` and `precede.simulate`: one long run under random traffic, to measure sizes and waits."""

from collections.abc import Iterable, Mapping, Sequence
from contextlib import nullcontext
from dataclasses import dataclass, fields
from pathlib import Path
from typing import TYPE_CHECKING, Any, Literal, get_args

from precede.checker.core.problem_options import AnyModel, ProblemOptions
from precede.checker.support.arguments import explain_arguments
from precede.checker.support.errors import UsageError
from precede.checker.support.options import Integer, Number, Section, build_options, option, option_like, validate
from precede.checker.support.progress import ProgressLine, text_callback
from .check_options import CheckOptions
from .jobs import library_call

if TYPE_CHECKING:
    from precede.checker.simulation.local_runs import SimulationResult

SimulationEngine = Literal["model", "kernel"]
Load = Literal["unicast", "multicast", "broadcast"]
Shape = Literal["exponential", "constant", "uniform", "heavy"]
DestinationCount = Literal["uniform", "half", "binomial", "with-none"]
SimulatedChannel = Literal["unordered", "fifo"]

DEFAULT_LOADS = {"unicast": "unicast", "multicast": "multicast", "broadcast": "broadcast", "groups": "multicast"}
"""The load of a simulation for each load that a model can be made for. A workload has no groups."""


@dataclass(frozen=True, kw_only=True)
class SimulateOptions:
    """The options of `precede study simulate`. Raises UsageError for a wrong type or a value out of range.

    `readings` choose interpretations of ambiguous steps of the model's paper; `simulate` explains the units.
    """

    model: AnyModel | None = None
    program: str | Path | Sequence[str | Path] | None = option_like(CheckOptions, "program")
    answer_limit: float | None = option_like(CheckOptions, "answer_limit")
    engine: SimulationEngine = option(
        "model",
        "The Python model, or its compiled kernel where it has one.",
        get_args(SimulationEngine),
        section=Section.SEARCH,
    )
    processes: int = option_like(ProblemOptions, "processes", 5, help="Number of processes.")
    load: Load | None = option(
        None, "Whom messages address.  [default: the model's load; for a program broadcast]", get_args(Load)
    )
    seed: int = option(1, "Seed of the first run.", Integer(), "S", section=Section.SEARCH)
    runs: int = option(1, "Runs, with the seeds from --seed on.", Integer(1, 1_000_000), "N", section=Section.SEARCH)
    warmup: int = option(20, "Copies that each process receives before it is measured.", Integer(), "C")
    measured: int = option(100, "Copies that are measured.", Integer(), "C")
    interval: float = option(0.1, "Mean time between a process's sends, in seconds.", Number())
    interval_shape: Shape = option("exponential", "The distribution of that time.", get_args(Shape))
    delay: float = option(0.1, "Mean delay, in seconds.", Number())
    delay_shape: Shape = option("exponential", "The distribution of delays.", get_args(Shape))
    destinations: DestinationCount = option(
        "uniform", "The distribution of the number of destinations of a multicast.", get_args(DestinationCount)
    )
    channel: SimulatedChannel | None = option_like(ProblemOptions, "channel", rule=get_args(SimulatedChannel))
    dependence: float | None = option(
        None, "Share of sends that depend on the latest event of their process (semantic order).", Number(), "SHARE"
    )
    readings: tuple[str, ...] = option_like(ProblemOptions, "readings")
    settings: tuple[str, ...] = option_like(ProblemOptions, "settings")

    def __post_init__(self) -> None:
        # `Workload` checks these choices, as it does the ranges of the numbers.
        validate(self, without=("load", "interval_shape", "delay_shape", "destinations", "channel"))
        if (self.model is None) == (self.program is None):
            raise UsageError('give either a model, as in simulate("ks"), or a program, as in program="node a.js"')


def run_simulation(options: SimulateOptions, progress: ProgressLine | None = None) -> SimulationResult:
    """Simulate the runs; after Ctrl-C, return those that are finished. Raises a PrecedeError for a mistake."""
    from precede.checker.core.loading import load_model
    from precede.checker.core.model_calls.hidden_state import Snapshot
    from precede.checker.programs.model import build_program
    from precede.checker.simulation.local_runs import SimulationResult, require_effective, simulate_seeds
    from precede.checker.simulation.workload import Workload

    program = build_program(options.program, answer_limit=options.answer_limit)
    with program or nullcontext():
        loaded = load_model(program or options.model or "", options.readings, options.settings)
        values = {field.name: getattr(options, field.name) for field in fields(Workload)}
        values["load"] = options.load or ("broadcast" if program else DEFAULT_LOADS[loaded.model.load])
        values["channel"] = options.channel or ("fifo" if loaded.model.channel.startswith("fifo") else "unordered")
        workload = Workload(**values)
        require_effective(workload, [loaded])
        variables = None if program or loaded.built_in else Snapshot(loaded.model)
        show = text_callback(progress)
        metrics, seeds, estimated = simulate_seeds(loaded, workload, options.engine, options.runs, show)
    changed = tuple(dict.fromkeys(variables.changed_paths())) if variables else ()
    return SimulationResult(loaded, workload, options.engine, options.runs, metrics, seeds, changed, estimated)


@explain_arguments
def simulate(
    model: AnyModel | None = None,
    *,
    program: str | Path | Sequence[str | Path] | None = None,
    answer_limit: float | None = None,
    engine: SimulationEngine = SimulateOptions.engine,
    processes: int = SimulateOptions.processes,
    load: Load | None = None,
    seed: int = SimulateOptions.seed,
    runs: int = SimulateOptions.runs,
    warmup: int = SimulateOptions.warmup,
    measured: int = SimulateOptions.measured,
    interval: float = SimulateOptions.interval,
    interval_shape: Shape = SimulateOptions.interval_shape,
    delay: float = SimulateOptions.delay,
    delay_shape: Shape = SimulateOptions.delay_shape,
    destinations: DestinationCount = SimulateOptions.destinations,
    channel: SimulatedChannel | None = None,
    dependence: float | None = None,
    set: Mapping[str, Any] | Iterable[str] | str = (),
    reading: Iterable[str] | str = (),
) -> SimulationResult:
    """Simulate a model or a program under a random workload; count violations, and measure sizes and waits.

    `model` and `program` are as in `check`, and the options those of `precede study simulate`. `interval` and `delay`
    are means in seconds; `warmup` and `measured` count the copies that each process receives. A mistake raises a
    `PrecedeError`. A wrong or missing delivery gives the verdict `violated`.
    """
    options = build_options(SimulateOptions, locals())
    with library_call():
        result = run_simulation(options)
    if not result.complete:  # only Ctrl-C leaves runs out
        raise KeyboardInterrupt
    return result
