"""`precede study compare` and `precede.study_compare`: what algorithms cost under load.

Each model is simulated with the same random sends and delays, for every combination of a number of processes, a mean
delay and a seed. This module only checks the options; `LoadComparison` simulates.
"""

from collections.abc import Callable, Iterable
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Any, Literal, get_args

from precede.checker.core.problem_options import AnyModel
from precede.checker.support.arguments import explain_arguments
from precede.checker.support.errors import UsageError
from precede.checker.support.options import (
    Integer,
    Section,
    build_options,
    join_with_commas,
    option,
    option_like,
    refuse_options,
    several,
    validate,
)
from .jobs import SparkOptions, label_models, library_call
from .simulation import DestinationCount, Load, Shape, SimulatedChannel, SimulateOptions

if TYPE_CHECKING:
    from pyspark.sql import SparkSession

    from precede.checker.simulation.compare.plan import Runner
    from precede.checker.simulation.compare.report import LoadComparison

CostEngine = Literal["auto", "model"]
MAX_VALUES = 12
"""The most values in an option that lists numbers."""


@dataclass(frozen=True, kw_only=True)
class CostOptions:
    """The options of `precede study compare`. Raises UsageError for a value out of range."""

    names: tuple[AnyModel, ...]
    """The models. A string may add readings and parameters, as in "sa+K=20"."""
    processes: str = option("5,10,20", "Numbers of processes.", metavar="N,N...", convert=join_with_commas)
    delay: str = option("0.1", "Mean delays, in seconds.", metavar="S,S...", convert=join_with_commas)
    seeds: int = option(3, "Runs of each model under each load.", Integer(1, 100), "N")
    header: int = option(0, "Added for every packet; IPv4 and UDP take 28.", Integer(0, 2**16), "BYTES")
    load: Load | None = option(
        None, "Whom messages address.  [default: unicast, or broadcast if a model needs it]", get_args(Load)
    )
    channel: SimulatedChannel | None = option(
        None, "What the channels promise.  [default: fifo only if a model needs it]", get_args(SimulatedChannel)
    )
    warmup: int | None = option(
        None, "Copies per process before the measurement.  [default: grows with n and the delay]", Integer(), "C"
    )
    measured: int | None = option(None, "Measured copies per process.  [default: 3,000 or more in all]", Integer(), "C")
    interval: float = option_like(SimulateOptions, "interval")
    interval_shape: Shape = option_like(SimulateOptions, "interval_shape")
    delay_shape: Shape = option_like(SimulateOptions, "delay_shape")
    destinations: DestinationCount = option_like(SimulateOptions, "destinations")
    dependence: float | None = option_like(SimulateOptions, "dependence")
    engine: CostEngine = option(
        "auto", "model: run the Python model even where a compiled form exists.", get_args(CostEngine)
    )
    out: str | Path = option("comparison", "Where figure and table go.", metavar="DIR", section=Section.OUTPUT)
    verbose: bool = option(
        False, "Also print the 99th percentile of latency, and processor time per copy.", section=Section.OUTPUT
    )
    master: str | None = option(
        None,
        "Run on Spark: local[N], spark://HOST:PORT, ...  [default: no Spark]",
        metavar="URL",
        section=Section.SPARK,
    )
    memory: int = option_like(SparkOptions, "memory")
    spark: SparkSession | None = None

    def __post_init__(self) -> None:
        validate(self)
        if not self.names:
            raise UsageError("name the models to compare, such as rst and ks")
        SparkOptions(master=self.master, memory=self.memory, spark=self.spark)  # checks the session
        if self.master is None and self.spark is None:
            refuse_options(self, ["memory"], "needs --master")

    def choose_runner(self) -> Runner:
        """Return what executes the runs: this process, or Spark if the options ask for it."""
        from precede.checker.simulation.compare.plan import measure_here

        if self.master is None and self.spark is None:
            return measure_here
        from precede.checker.simulation.compare.on_spark import SparkRunner

        return SparkRunner(label_models(self.names), self.master, self.memory, self.spark)

    def locate_folder(self) -> Path:
        """Return the folder `out`. Raises UsageError if it is not local."""
        from precede.checker.spark.storage import parse_storage_path

        folder = parse_storage_path(str(self.out), "--out")
        if not isinstance(folder, Path):
            raise UsageError(f"--out {self.out}: `study compare` writes only on this machine; name a local folder")
        return folder


def plan_cost_comparison(options: CostOptions) -> LoadComparison:
    """Load the models, plan their runs and create the folder. Raises a PrecedeError for a mistake."""
    from precede.checker.simulation.compare.report import LoadComparison, prepare_folder

    sizes = _parse_numbers("--processes", options.processes, int, "10,50")
    delays = _parse_numbers("--delay", options.delay, float, "0.1,1")
    apart = ("names", "processes", "delay", "out", "master", "memory", "spark")
    others = {name: value for name, value in vars(options).items() if name not in apart}
    comparison = LoadComparison(label_models(options.names), sizes=sizes, delays=delays, **others)
    prepare_folder(options.locate_folder())
    return comparison


def _parse_numbers(flag: str, text: str, parse: Callable[[str], Any], example: str) -> list[Any]:
    """Return the distinct numbers in a list with commas, sorted. `flag` and `example` are for the error message."""
    try:
        values = sorted({parse(word) for word in str(text).split(",")})
    except ValueError:
        raise UsageError(f"{flag} {text!r}: write numbers with commas between them, such as {example}") from None
    if len(values) > MAX_VALUES:
        raise UsageError(f"{flag}: give at most {MAX_VALUES} values")
    return values


@explain_arguments
def study_compare(
    names: AnyModel | Path | Iterable[AnyModel | Path],
    *,
    processes: int | Iterable[int] | str = CostOptions.processes,
    delay: float | Iterable[float] | str = CostOptions.delay,
    seeds: int = CostOptions.seeds,
    header: int = 0,
    load: Load | None = None,
    channel: SimulatedChannel | None = None,
    warmup: int | None = None,
    measured: int | None = None,
    interval: float = CostOptions.interval,
    interval_shape: Shape = CostOptions.interval_shape,
    delay_shape: Shape = CostOptions.delay_shape,
    destinations: DestinationCount = CostOptions.destinations,
    dependence: float | None = None,
    engine: CostEngine = CostOptions.engine,
    out: str | Path = CostOptions.out,
    verbose: bool = False,
    master: str | None = None,
    memory: int = SparkOptions.memory,
    spark: SparkSession | None = None,
) -> LoadComparison:
    """Compare the bytes, latency and memory of models under the same loads; write a table and a figure into `out`.

    Each of `names` is a class, an instance, a built-in name or "path/to/file.py:Class"; readings and parameters may
    follow a string, as in "sa+K=20". The options are those of `precede study compare`; `processes` and `delay`, in
    seconds, may be lists. The result has `rows`, one for each run, and their means as `points`. With `master` or
    the session `spark`, Spark does the runs; `memory` is in bytes. A mistake raises a `PrecedeError`.
    """
    options = build_options(CostOptions, locals() | {"names": several(names)})
    with library_call():
        comparison, folder = plan_cost_comparison(options), options.locate_folder()
        comparison.run(folder, lambda text: None, options.choose_runner())
        comparison.write_files(folder)
    if comparison.missing:  # only Ctrl-C leaves runs out
        raise KeyboardInterrupt
    return comparison
