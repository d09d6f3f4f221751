"""The benchmarks of `precede bench`, each as an object that measures, and is then the result of the job.

`api/benchmarks.py` chooses one from the options and calls its `measure`. Rows are added one by one, so after Ctrl-C or
a failure the object still has what was measured until then, and the command prints that.
"""

from abc import abstractmethod
from collections.abc import Callable, Iterator, Sequence
from dataclasses import asdict, dataclass, field
from typing import TYPE_CHECKING, Any

from precede.checker.core.bounds import Bounds
from precede.checker.core.job_result import MeasurementResult
from precede.checker.render.report import describe_bounds, format_table
from precede.checker.support.errors import HOLDS, EnvironmentProblem
from precede.checker.support.formats import AUDIT_BENCH, GROWTH, RUNTIME_BENCH
from precede.checker.support.progress import ProgressLine, counted, text_callback
from precede.checker.support.verdicts import Verdict
from . import durability, growth, redis_streams, spin
from . import measurement as benchmark
from . import runtime as runtime_benchmark
from . import suite as benchmark_suite

if TYPE_CHECKING:
    from .spark_audit import AuditTiming


class BenchReport(MeasurementResult):
    """The result of `bench`. Its text is the table of measurements, and its JSON has the numbers."""

    trace = None

    @abstractmethod
    def measure(self, progress: ProgressLine | None = None) -> None:
        """Run the benchmark, and keep its rows. `bench` has done that already. Raises a PrecedeError if it fails."""

    @property
    @abstractmethod
    def has_rows(self) -> bool:
        """Whether anything was measured."""


@dataclass(repr=False)
class ToolBenchmark(BenchReport):
    """Times the `cases` of the suite, and then precede against other model checkers on each of `models` in `bounds`."""

    suite: benchmark_suite.Suite
    cases: Sequence[str]
    models: Sequence[str]
    bounds: Bounds
    with_tlc: bool
    spin_models: Sequence[str]
    """Those of `models` that SPIN checks too."""
    notes: Sequence[str]
    """For each other model, why SPIN is left out."""
    timings: list[benchmark.Timing] = field(default_factory=list)
    """A row for each case and tool."""
    measurements: list[benchmark.Measurement] = field(default_factory=list)
    """A row for each model and tool. Here precede visits all global states, as the other tools do."""
    default_timings: list[benchmark.Timing] = field(default_factory=list)
    """For each model, the time of `precede check` with the engine that it chooses itself."""

    def measure(self, progress: ProgressLine | None = None) -> None:
        """Run the cases, and then the tools."""
        show = self.suite.on_text = text_callback(progress)
        for name in self.cases:
            self.timings += self.suite.measure(name)
        for model in self.models:
            show(f"precede check {model}")
            own = benchmark.measure_precede(model, self.bounds, self.suite.workers)
            self.measurements.append(own)
            self.default_timings.append(benchmark.measure_default_engine(model, self.bounds, self.suite.workers))
            if self.with_tlc:
                self.measurements.append(benchmark.measure_tlc(model, self.bounds, self.suite.workers, progress))
            if model in self.spin_models:
                show(f"SPIN on {model}")
                self.measurements.append(spin.measure_spin(own, self.bounds))

    @property
    def has_rows(self) -> bool:
        """Whether a case or a model was measured."""
        return bool(self.timings or self.measurements)

    def lines(self) -> Iterator[object]:
        """Yield the table of the suite and that of the tools, each if it has rows."""
        machine = benchmark.describe_machine()
        described = ", ".join(f"{key} {value}" for key, value in machine.items() if value != "unused")
        if self.timings:
            yield f"{described}\n"
            yield from self._format_suite()
        if self.measurements:
            yield f"{describe_bounds(self.bounds)}; {described}\n"
            yield from self._format_tools()

    def _format_suite(self) -> Iterator[object]:
        yield from format_table(benchmark_suite.table_rows(self.timings), right=range(3, 8))
        median = f", the median of {self.suite.rounds} rounds" if self.suite.rounds > 1 else ""
        yield f"\n  seconds: wall clock of the whole process{median}; CPU seconds: of all its processes"
        yield "  ratio: a tool's time divided by that of precede; peak memory: of the largest process"
        for timing in self.timings:
            if timing.tool == "precede":
                case = benchmark_suite.CASES[timing.case]
                first_use = ", without compiled kernels" if case.first_use else ""
                yield f"  {timing.case}: precede {case.subcommand} {case.arguments}{first_use}"
            if timing.note:
                yield f"    {timing.tool}: {timing.note}"
        yield ""
        if len(beside_spin := benchmark_suite.compare_with_spin(self.timings)) > 1:
            yield from format_table(beside_spin, right=range(1, 6))
            yield "\n  CPU seconds; speed-up: SPIN's time divided by that of precede, so below 1 SPIN is faster\n"

    def _format_tools(self) -> Iterator[object]:
        yield from format_table(benchmark.table_rows(self.measurements, self.default_timings), right=range(2, 9))
        yield "  precede: --engine states; the default engine answers the same question, often from fewer states"
        yield "  seconds: wall clock of the whole process; bytes/state: peak memory above that of 2 processes, 1 send"
        for row in self.measurements:
            if row.compile_seconds is not None:
                yield f"  SPIN uses one core, and took another {row.compile_seconds:.1f} s to compile {row.model}"
        yield from (f"  {note}" for note in self.notes)

    def as_json(self) -> dict[str, Any]:
        """Return the JSON object of `precede bench`."""
        return benchmark.as_json(self.measurements, self.bounds, self.timings + self.default_timings)


@dataclass(repr=False)
class GrowthBenchmark(BenchReport):
    """Times the search `engines` on one model, with `first_sends` to `bounds.sends` sends, each within `seconds`."""

    model: str
    readings: Sequence[str]
    """The chosen interpretations of ambiguous steps in the model's paper, such as KS-2a."""
    bounds: Bounds
    engines: Sequence[str]
    seconds: float
    first_sends: int
    rounds: int
    rows: list[growth.GrowthRow] = field(default_factory=list)

    def measure(self, progress: ProgressLine | None = None) -> None:
        """Measure each engine at each bound. Raises ChildFailed if no engine gives any result."""
        problem, show = (self.model, self.readings, self.bounds), text_callback(progress)
        for row in growth.measure_growth(*problem, self.engines, self.seconds, show, self.first_sends, self.rounds):
            self.rows.append(row)
        if not self.has_rows:
            worst = self._first_failure or self.rows[0]
            raise benchmark.ChildFailed(str(worst.note), worst.exit_code)

    @property
    def _first_failure(self) -> growth.GrowthRow | None:
        return next((row for row in self.rows if row.verdict == "failed"), None)

    @property
    def has_rows(self) -> bool:
        """Whether some engine gave a result."""
        return any(row.exit_code == HOLDS for row in self.rows)

    @property
    def is_complete(self) -> bool:
        """Whether every check gave a result."""
        return self._first_failure is None

    @property
    def verdict(self) -> str:
        """`error` if a check has failed."""
        return Verdict.ERROR if self._first_failure else Verdict.NOT_APPLICABLE

    @property
    def failure_codes(self) -> list[int]:
        """The exit code of the first check that failed."""
        return [self._first_failure.exit_code] if self._first_failure else []

    def lines(self) -> Iterator[object]:
        """Yield the table, why an engine has stopped, and the legend."""
        yield f"{self.model}: {describe_bounds(self.bounds)}\n"
        yield from format_table(growth.table_rows(self.rows), right=(0, 3, 4, 5, 6, 7, 8))
        for row in self.rows:
            if row.note is not None:
                yield f"  {row.engine}, {row.verdict} with {counted(row.sends, 'send')}: {row.note}"
        median = f", the median of {self.rounds} rounds" if self.rounds > 1 else ""
        yield f"  objects: local states of histories, global states of the others; time: of the whole process{median}"
        if any(row.engine == "states" for row in self.rows):
            yield "  factor: how many times as fast as the state engine"

    def as_json(self) -> dict[str, Any]:
        """Return the JSON object of `precede bench` with a range of sends."""
        return GROWTH.document(
            machine=benchmark.describe_machine(),
            model=self.model,
            readings=list(self.readings),
            bounds=self.bounds.as_json(),
            rounds=self.rounds,
            rows=list(map(asdict, self.rows)),
        )


@dataclass(repr=False)
class RuntimeBenchmark(BenchReport):
    """Measures how fast `precede.runtime` delivers with built-in `models`, and how fast ks clears a backlog."""

    models: Sequence[str]
    rounds: int
    rows: list[runtime_benchmark.Throughput] = field(default_factory=list)
    drains: list[runtime_benchmark.Drain] = field(default_factory=list)
    """The times for a short and for a long backlog of waiting messages."""
    buffers: list[runtime_benchmark.BufferDrain] = field(default_factory=list)
    costs: dict[str, durability.DurabilityCost] = field(default_factory=dict)
    """What durability costs, by the name of the setup; measured if ks is among the models."""
    skipped: list[str] = field(default_factory=list)

    def measure(self, progress: ProgressLine | None = None) -> None:
        """Measure each model with each number of processes, then the backlogs, and then durability."""
        show = text_callback(progress)
        for processes in runtime_benchmark.PROCESSES:
            for name in self.models:
                show(f"{name} with {processes} processes")
                self.rows.append(runtime_benchmark.measure_throughput(name, processes, self.rounds))
        show("backlogs")
        self.drains = runtime_benchmark.measure_drains("ks", self.rounds)
        self.buffers = runtime_benchmark.measure_buffers(self.rounds)
        if durability.MODEL in self.models:
            self._measure_durability(show)

    def _measure_durability(self, show: Callable[[str], object]) -> None:
        """Keep the fastest run of each setup. They take turns, because a machine's speed drifts."""
        setups = list(durability.NODE_SETUPS)
        if missing := redis_streams.find_missing():
            self.skipped.append(f"Redis Streams was skipped: it needs {missing}")
        else:
            setups.append(durability.REDIS_SETUP)
        for setup in setups * self.rounds * durability.RUNS_PER_ROUND:
            show(f"durability: {setup.name}")
            cost = durability.measure_cost(setup)
            self.costs[setup.name] = min(cost, self.costs.get(setup.name, cost), key=lambda each: each.cpu_seconds)

    @property
    def has_rows(self) -> bool:
        """Whether a model was measured."""
        return bool(self.rows)

    def lines(self) -> Iterator[object]:
        """Yield the table, the times of the backlogs, and the costs of durability."""
        table = [["model", "processes", "deliveries per CPU second", "runtime's share", "bytes per packet"]]
        for row in self.rows:
            figures = f"{row.deliveries / row.cpu_seconds:,.0f}", f"{row.runtime_share:.0%}", f"{row.packet_bytes:.1f}"
            table.append([row.model, str(row.processes), *figures])
        yield from format_table(table, right=range(1, 5))
        yield "\n  multicasts of 16 bytes over TCP on loopback; the share is the time outside the model's methods"
        if self.drains:
            short, long = self.drains
            yield (
                f"  ks drains a backlog of {short.messages:,} messages in {short.cpu_seconds:.2f} CPU s, and of "
                f"{long.messages:,} in {long.cpu_seconds / short.cpu_seconds:.1f} times that"
            )
        for each in self.buffers:
            yield (
                f"  a model with its own buffer drains {each.messages:,} messages in {each.cpu_seconds:.3f} CPU s; its "
                f"calls take {each.model_seconds:.3f} s in plain Python"
            )
        if self.costs:
            yield ""
            yield from self._describe_durability()

    def _describe_durability(self) -> Iterator[object]:
        costs = list(self.costs.values())
        table = [[f"{durability.PROCESSES} processes", "CPU microseconds per delivery", "ratio", "server's share"]]
        for cost in costs:
            ratio = cost.microseconds / costs[0].microseconds
            share = f"{cost.server_cpu_seconds / cost.cpu_seconds:.0%}" if cost.server_cpu_seconds else ""
            table.append([cost.setup, f"{cost.microseconds:,.0f}", f"{ratio:.2f}", share])
        yield from format_table(table, right=range(1, 4))
        yield ""
        yield from (f"  {cost.setup}: {cost.guarantee}" for cost in costs)
        yield from (f"  {note}" for note in self.skipped)

    def as_json(self) -> dict[str, Any]:
        """Return the JSON object of `precede bench --runtime`."""
        measured = {"throughput": list(map(asdict, self.rows)), "backlogs": list(map(asdict, self.drains))}
        measured["buffers"] = list(map(asdict, self.buffers))
        measured["durability"] = list(map(asdict, self.costs.values()))
        machine = {key: str(value) for key, value in benchmark.describe_machine().items()}
        return RUNTIME_BENCH.document(machine=machine, rounds=self.rounds, **measured, skipped=self.skipped)


@dataclass(repr=False)
class AuditBenchmark(BenchReport):
    """Times audits of generated logs of the kind `case` and of these `sizes`, with planted violations."""

    case: str
    sizes: Sequence[int]
    master: str | None
    """Where Spark runs; None starts a standalone master with two workers."""
    timings: list[AuditTiming] = field(default_factory=list)
    is_compressed: bool = False
    """Whether spans and clocks are written as a folder of gzip files."""

    def measure(self, progress: ProgressLine | None = None) -> None:
        """Audit a log of each size. Raises EnvironmentProblem unless exactly the planted violations are found."""
        from .audit_workloads import save_gzip_folder, save_text
        from .local_audit import CASES, measure_local_audits
        from .spark_audit import STANDALONE_MASTER, measure_audits  # imports Arrow, which only this one needs

        show = text_callback(progress)
        if self.case in CASES:
            self.timings = measure_local_audits(self.case, self.sizes, show)
        else:
            save = save_gzip_folder if self.is_compressed else save_text
            self.timings = measure_audits(self.case, self.sizes, self.master or STANDALONE_MASTER, show, save)
        if not all(timing.is_exact for timing in self.timings):
            raise EnvironmentProblem("the findings differ from the planted violations, so these times mean nothing")

    @property
    def has_rows(self) -> bool:
        """Whether the audits have ended."""
        return bool(self.timings)

    def lines(self) -> Iterator[object]:
        """Yield the table and its legend."""
        from . import local_audit
        from .spark_audit import table_rows

        if self.case in local_audit.CASES:
            yield from format_table(local_audit.table_rows(self.timings), right=range(1, 6))
            yield "  the query runs in DuckDB; times include the start of Python; ratio: of the CPU seconds"
            return
        yield from format_table(table_rows(self.timings), right=range(1, 9))
        yield "  seconds: wall clock, with Spark started; ratio: to the window query"
        yield "  longest task: its share of the seconds; driver: the peak memory of Python and Java together"

    def as_json(self) -> dict[str, Any]:
        """Return the JSON object of `precede bench --audit`."""
        timings = list(map(asdict, self.timings))
        return AUDIT_BENCH.document(
            machine=benchmark.describe_machine(), case=self.case, gzip=self.is_compressed, timings=timings
        )
