"""How fast the simulator is: the options of `precede study throughput`, and the function `precede.study_throughput`.

For large simulations, some algorithms have a second implementation that is compiled to native code. This job times
those, in simulated deliveries per second of processor time.
"""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from precede.checker.core.job_result import MeasurementResult
from precede.checker.support.arguments import explain_arguments
from precede.checker.support.errors import UsageError
from precede.checker.support.options import Integer, build_options, join_with_commas, option, validate
from precede.checker.support.progress import ProgressLine, text_callback
from .jobs import library_call

if TYPE_CHECKING:
    from precede.checker.simulation.compiled.throughput import Measurement


@dataclass(frozen=True, kw_only=True)
class ThroughputOptions:
    """The options of `precede study throughput`; lists are text with commas. Raises UsageError for a wrong value."""

    processes: str = option("10,20,30,40,50", "Process counts.", metavar="N,N...", convert=join_with_commas)
    deliveries: int = option(20_000, "The approximate number of deliveries in each run.", Integer(100), "D")
    algorithms: str | None = option(
        None, "The algorithms.  [default: all compiled ones]", metavar="NAME,NAME...", convert=join_with_commas
    )

    def __post_init__(self) -> None:
        validate(self)


@dataclass(frozen=True, repr=False)
class ThroughputReport(MeasurementResult):
    """The result of `study_throughput`. `measured` has a run for each algorithm, load and number of processes."""

    measured: list[Measurement]
    trace = None

    def lines(self) -> Iterator[object]:
        """Yield the table, with a column for each number of processes."""
        from precede.checker.render.report import format_table
        from precede.checker.simulation.compiled.throughput import table_rows

        rows = table_rows(self.measured)
        yield "deliveries in a second of CPU time, each with its share of the sends; delays and intervals 0.1 s"
        yield from format_table(rows, right=range(2, len(rows[0])))

    def as_json(self) -> dict[str, Any]:
        """Return the JSON object of `precede study throughput`."""
        from precede.checker.support.formats import THROUGHPUT

        return THROUGHPUT.document(measured=[run._asdict() for run in self.measured])


def run_throughput(options: ThroughputOptions, progress: ProgressLine | None = None) -> ThroughputReport:
    """Time each compiled algorithm at each size. Raises a PrecedeError for a mistake."""
    from precede.checker.simulation.compiled.kernels import KERNELS
    from precede.checker.simulation.compiled.throughput import measure_throughput

    try:
        sizes = [int(word) for word in str(options.processes).split(",")]
    except ValueError:
        raise UsageError(f"--processes {options.processes}: write numbers such as 10,50") from None
    names = list(KERNELS) if options.algorithms is None else options.algorithms.split(",")
    if set(names) - set(KERNELS):
        raise UsageError(f"--algorithms {options.algorithms}: only {', '.join(KERNELS)} are compiled")
    return ThroughputReport(measure_throughput(names, sizes, options.deliveries, text_callback(progress)))


@explain_arguments
def study_throughput(
    *,
    processes: int | Iterable[int] | str = ThroughputOptions.processes,
    deliveries: int = ThroughputOptions.deliveries,
    algorithms: Iterable[str] | str | None = None,
) -> ThroughputReport:
    """Measure how many deliveries the compiled algorithms simulate in a second of CPU time, by load and size.

    The options are those of `precede study throughput`; `processes` and `algorithms` may be lists. A mistake raises a
    `PrecedeError`.
    """
    options = build_options(ThroughputOptions, locals())
    with library_call():
        return run_throughput(options)
