"""Simulations under load: `SimulateOptions`, the dispatcher `run_simulation`, and `precede.simulate`."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from contextlib import nullcontext
from dataclasses import dataclass, fields
from pathlib import Path
from typing import TYPE_CHECKING, Any, Literal, get_args

from precede.checker.support.errors import UsageError
from precede.checker.support.progress import ProgressLine, text_callback
from .jobs import library_call
from .problem_options import AnyModel
from .validation import Duration, Integer, Number, Rule, build_options, validate

if TYPE_CHECKING:
    from precede.checker.simulation.local_runs import SimulationResult

SimulationEngine = Literal["model", "kernel"]
Load = Literal["unicast", "multicast", "broadcast"]
Shape = Literal["exponential", "constant", "uniform", "heavy"]
DestinationCount = Literal["uniform", "half", "binomial", "with-none"]
SimulatedChannel = Literal["unordered", "fifo"]
RULES: dict[str, Rule] = {
    **dict.fromkeys(("processes", "seed", "warmup", "measured"), Integer()),  # `Workload` checks ranges and choices
    **dict.fromkeys(("interval", "delay", "dependence"), Number()),
    "runs": Integer(1, 1_000_000),
    "engine": get_args(SimulationEngine),
    "answer_limit": Duration(),
}


@dataclass(frozen=True, kw_only=True)
class SimulateOptions:
    """The options of `precede study simulate`. Raises UsageError for a wrong type or a value out of range.

    `readings` choose interpretations of ambiguous steps of the model's paper; `simulate` explains the units.
    """

    model: AnyModel | None = None
    program: str | Path | Sequence[str | Path] | None = None
    answer_limit: float | None = None
    engine: SimulationEngine = "model"
    processes: int = 5
    load: Load | None = None
    seed: int = 1
    runs: int = 1
    warmup: int = 20
    measured: int = 100
    interval: float = 0.1
    interval_shape: Shape = "exponential"
    delay: float = 0.1
    delay_shape: Shape = "exponential"
    destinations: DestinationCount = "uniform"
    channel: SimulatedChannel = "unordered"
    dependence: float | None = None
    readings: tuple[str, ...] = ()
    settings: tuple[str, ...] = ()

    def __post_init__(self) -> None:
        validate(self, RULES)
        if (self.model is None) == (self.program is None):
            raise UsageError('give either a model, as in simulate("ks"), or a program, as in program="node a.js"')


def run_simulation(options: SimulateOptions, progress: ProgressLine | None = None) -> SimulationResult:
    """Simulate the runs; after Ctrl-C, return those that are finished. Raises a PrecedeError for a mistake."""
    from precede.checker.core.loading import load_model
    from precede.checker.programs.model import build_program
    from precede.checker.simulation.local_runs import SimulationResult, simulate_seeds
    from precede.checker.simulation.workload import Workload

    program = build_program(options.program, answer_limit=options.answer_limit)
    with program or nullcontext():
        loaded = load_model(program or options.model or "", options.readings, options.settings)
        values = {field.name: getattr(options, field.name) for field in fields(Workload)}
        values["load"] = options.load or ("broadcast" if program else "multicast")
        workload = Workload(**values)
        metrics, seeds = simulate_seeds(loaded, workload, options.engine, options.runs, text_callback(progress))
    return SimulationResult(loaded, workload, options.engine, options.runs, metrics, seeds)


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
    channel: SimulatedChannel = SimulateOptions.channel,
    dependence: float | None = None,
    set: Mapping[str, Any] | Iterable[str] | str = (),
    reading: Iterable[str] | str = (),
) -> SimulationResult:
    """Simulate a model or a program under a random workload; count violations, and measure sizes and waits.

    `model` and `program` are as in `check`, and the options those of `precede study simulate`. `interval` and `delay`
    are means in seconds; `warmup` and `measured` count the copies that each process receives. A mistake raises a
    `PrecedeError`; a message that is never delivered does not, and gives the exit code 75.
    """
    options = build_options(SimulateOptions, locals())
    with library_call():
        result = run_simulation(options)
    if not result.complete:
        raise KeyboardInterrupt
    return result
