"""Times precede and other model checkers (TLC, SPIN) on the same verification problem, for `precede bench`.

Each tool runs as a child process, so that start-up counts and peak memory can be measured. There are two kinds of row.
A `Measurement` is for tools that visit the same global states, and so can be compared in states per second; precede is
run with `--engine states` for that. A `Timing` only says how long an answer took, since precede's default engine often
needs far fewer states. The compilation of kernels is left out.
"""

import json
import os
import platform
import sys
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import asdict, dataclass, replace
from pathlib import Path
from tempfile import TemporaryFile
from typing import TYPE_CHECKING, Any, NamedTuple

from precede.checker.core.bounds import Bounds
from precede.checker.support.dependencies import find_version
from precede.checker.support.errors import EnvironmentProblem, PrecedeError, UsageError
from precede.checker.support.formats import BENCH
from precede.checker.support.progress import format_bytes
from precede.checker.support.stop_reason import raise_if_interrupted
from precede.checker.support.subprocesses import Usage, run_measured
from precede.checker.support.verdicts import Verdict
from precede.checker.support.version import VERSION

if TYPE_CHECKING:
    from precede.checker.tlc.cross_check.result import TlcResult

BASELINE_BOUNDS = Bounds(processes=2, sends=1)
"""The smallest problem. Its memory is that of the interpreter and its libraries."""
PRECEDE = (sys.executable, "-m", "precede")


@dataclass(frozen=True)
class Measurement:
    """The measurement of one process that explored one model.

    `seconds` is wall-clock time from start to exit. `peak_memory_bytes` is the largest resident set, or None if not
    measured. `bytes_per_state` counts only the peak above that of the same command at `BASELINE_BOUNDS`.
    `compile_seconds` is the time to build SPIN's verifier, which is not part of `seconds`.
    """

    model: str
    tool: str
    distinct_states: int
    transitions: int
    seconds: float
    peak_memory_bytes: int | None = None
    bytes_per_state: float | None = None
    compile_seconds: float | None = None

    @property
    def states_per_second(self) -> float:
        """Distinct states per second of wall-clock time."""
        return self.distinct_states / self.seconds


@dataclass(frozen=True)
class Timing:
    """How long one tool took to answer the question of one case, whichever states it explored for that.

    `seconds` is wall-clock time from start to exit, and `peak_memory_bytes` is that of the largest process. `ratio`
    divides the time by that of precede's default engine. What is not known is None.
    """

    verdict: str
    states: int | None = None
    seconds: float | None = None
    peak_memory_bytes: int | None = None
    note: str | None = None
    """Why the tool stopped or failed, or what its time leaves out."""
    case: str = ""
    """The name of a case of the benchmark suite, or of the model."""
    tool: str = "precede"
    ratio: float | None = None
    cpu_seconds: float | None = None
    """The processor time of the tool's processes, which other jobs on the machine disturb less."""
    compile_cpu_seconds: float | None = None
    """The processor time to build SPIN's verifier, if that is not part of the other times."""

    @classmethod
    def from_child(cls, child: ChildResult) -> Timing:
        """Return the timing of a run of `precede check` or `precede prove`."""
        result = child.output
        # The default engine may count only the states of single processes, and no global states. A proof has neither.
        states = result.get("distinct_states") or result.get("local_states")
        usage = round(child.seconds, 3), child.peak_memory_bytes
        return cls(result["verdict"], states, *usage, result["stopped"], cpu_seconds=child.cpu_seconds)

    @property
    def is_decided(self) -> bool:
        """Whether the tool answered the question."""
        return self.verdict in (Verdict.HOLDS, Verdict.PROVED, Verdict.VIOLATED)


class ChildFailed(PrecedeError):
    """A measured process gave no result. The message is its last error line, and `exit_code` its exit code."""

    def __init__(self, line: str, exit_code: int) -> None:
        super().__init__(line)
        self.exit_code = exit_code


class ChildResult(NamedTuple):
    """A finished child process: its JSON output, its wall-clock seconds, its peak memory and its processor time."""

    output: dict[str, Any]
    seconds: float
    peak_memory_bytes: int
    cpu_seconds: float | None = None


def run_with_cpu_time(command: Sequence[str], **options: Any) -> tuple[Usage, float | None]:
    """Like `run_measured`; also return the processor seconds of the command's processes, or None as on Windows."""
    before = os.times()
    usage = run_measured(command, **options)
    after = os.times()
    seconds = after.children_user + after.children_system - before.children_user - before.children_system
    return usage, round(seconds, 3) or None


def describe_machine() -> dict[str, Any]:
    """Describe the processor, system and software versions on which the benchmark runs."""
    from precede.checker.support.native.kernels import BOUNDS_CHECKS

    cpu = platform.processor() or platform.machine()
    cpuinfo = Path("/proc/cpuinfo")
    if cpuinfo.exists():
        lines = cpuinfo.read_text().splitlines()
        cpu = next((line.partition(":")[2].strip() for line in lines if line.startswith("model name")), cpu)
    return {
        "processor": cpu,
        "cores": os.cpu_count(),
        "system": platform.platform(terse=True),
        "python": platform.python_version(),
        "llvmlite": find_version("llvmlite"),
        "numba": find_version("numba") if BOUNDS_CHECKS else "unused",
        "precede": VERSION,
    }


def build_check_command(model: str, bounds: Bounds, engine: str = "states", workers: int | None = None) -> list[str]:
    """Build the `precede check` command line to measure."""
    command = [*PRECEDE, "check", model, "--engine", engine, *(("--workers", str(workers)) if workers else ())]
    command += ["--processes", str(bounds.processes), "--sends", str(bounds.sends), "--dests", bounds.dests]
    return [*command, "--channel", bounds.channel, "--no-strict", "--json", "-"]


def run_child(command: Sequence[str], complete: bool = True, **options: Any) -> ChildResult:
    """Run a command that prints a result as JSON. If it had to compile kernels, measure a second run instead.

    `options` are those of Popen. Raises ChildFailed if the command prints no result. With `complete`, raises
    UsageError if a property is violated, and EnvironmentProblem if the command explores less than the bound.
    """
    from precede.checker.support.native.kernels import list_cached_kernels

    compiled = list_cached_kernels()
    child = _run_timed(command, **options)
    if list_cached_kernels() != compiled:
        child = _run_timed(command, **options)
    if complete and child.output.get("verdict") == Verdict.VIOLATED:
        raise UsageError(
            f"{child.output['model']} violates a property within this bound, where a search may end early: there is "
            "nothing to compare; choose a model or a bound that holds"
        )
    if complete and not child.output.get("complete"):
        reason = child.output.get("stopped") or "it left a property undecided"
        raise EnvironmentProblem(f"the measured process did not explore the whole bound: {reason}")
    return child


def _run_timed(command: Sequence[str], **options: Any) -> ChildResult:
    with TemporaryFile() as output, TemporaryFile("w+", errors="backslashreplace") as errors:
        (code, seconds, peak), cpu_seconds = run_with_cpu_time(command, stdout=output, stderr=errors, **options)
        output.seek(0)
        errors.seek(0)
        text, lines = output.read(), errors.read().splitlines()
    with suppress(ValueError):
        if isinstance(result := json.loads(text), dict):
            return ChildResult(result, seconds, peak, cpu_seconds)
    line = lines[-1].removeprefix("precede: ") if lines else f"the measured process ended with {code}"
    raise ChildFailed(line, code if code > 0 else EnvironmentProblem.exit_code)


def measure_precede(model: str, bounds: Bounds, workers: int | None = None) -> Measurement:
    """Measure `precede check --engine states`, with `workers` workers (None: all cores)."""
    smallest = run_child(build_check_command(model, BASELINE_BOUNDS))
    child = run_child(build_check_command(model, bounds, workers=workers))
    states, transitions, peak = child.output["distinct_states"], child.output["transitions"], child.peak_memory_bytes
    per_state = round((peak - smallest.peak_memory_bytes) / states, 1)
    return Measurement(model, "precede", states, transitions, round(child.seconds, 3), peak, per_state)


def measure_default_engine(model: str, bounds: Bounds, workers: int | None = None) -> Timing:
    """Measure `precede check` with the engine that it chooses itself."""
    return replace(Timing.from_child(run_child(build_check_command(model, bounds, "auto", workers))), case=model)


def run_tlc_on(model: str, bounds: Bounds, workers: int, readings: Sequence[str] = (), **options: Any) -> TlcResult:
    """Run TLC on the model's specification, checking the same properties as precede. `options` go to `run_tlc`."""
    from precede.checker.core.loading import load_model
    from precede.checker.core.properties import select_properties
    from precede.checker.tlc.cross_check.runner import run_tlc

    loaded = load_model(model, readings)
    result = run_tlc(model, loaded.readings, bounds, select_properties((), loaded.model), workers=workers, **options)
    raise_if_interrupted(result.stopped)
    return result


def measure_tlc(
    model: str, bounds: Bounds, workers: int, on_progress: Callable[[Any], None] | None = None
) -> Measurement:
    """Measure TLC. Raises EnvironmentProblem if it explores less than the bound."""
    result = run_tlc_on(model, bounds, workers, on_progress=on_progress)
    if result.distinct_states is None or result.transitions is None or result.verdict == Verdict.INCOMPLETE:
        raise EnvironmentProblem(f"TLC did not explore the whole bound: {result.stopped}")
    tool = f"TLC -workers {workers}"
    return Measurement(model, tool, result.distinct_states, result.transitions, round(result.seconds, 3))


def as_json(measurements: Sequence[Measurement], bounds: Bounds, timings: Sequence[Timing] = ()) -> dict[str, Any]:
    """Return the benchmark as a JSON object."""
    rows = [asdict(m) | {"states_per_second": round(m.states_per_second)} for m in measurements]
    return BENCH.document(
        machine=describe_machine(), bounds=bounds.as_json(), measurements=rows, timings=[asdict(t) for t in timings]
    )


def table_rows(measurements: Sequence[Measurement], defaults: Sequence[Timing] = ()) -> list[list[str]]:
    """Return the table that `precede bench` prints: the headings, and a row for each model and tool.

    `defaults` are results of `measure_default_engine`; each gets a row above precede's own for that model. For each
    other tool (peer) there is a column such as "times TLC", with that tool's time divided by precede's.
    """
    seconds = {
        (measured.model, measured.tool.split()[0]): measured.seconds
        for measured in measurements
        if measured.tool != "precede"
    }
    peers = list(dict.fromkeys(peer for _, peer in seconds))

    def compare(model: str, own_seconds: float | None) -> list[str]:
        return [
            f"{seconds[model, peer] / own_seconds:.1f}" if own_seconds and (model, peer) in seconds else ""
            for peer in peers
        ]

    times = [f"times {peer}" for peer in peers]
    rows = [["", "", "distinct states", "seconds", "states/s", *times, "peak memory", "bytes/state"]]
    for measured in measurements:
        for default in defaults if measured.tool == "precede" else ():
            if default.case == measured.model:
                ratios, memory = compare(default.case, default.seconds), format_bytes(default.peak_memory_bytes or 0)
                rows.append([default.case, "default engine", "", f"{default.seconds:,.1f}", "", *ratios, memory, ""])
        rows.append([
            measured.model,
            measured.tool,
            f"{measured.distinct_states:,}",
            f"{measured.seconds:,.1f}",
            f"{measured.states_per_second:,.0f}",
            *compare(measured.model, measured.seconds if measured.tool == "precede" else None),
            "" if measured.peak_memory_bytes is None else format_bytes(measured.peak_memory_bytes),
            "" if measured.bytes_per_state is None else f"{measured.bytes_per_state:.0f}",
        ])  # fmt: skip
    return rows
