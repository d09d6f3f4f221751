"""`precede bench`: times precede, TLC and SPIN on the same verification problem, each as a whole process."""

from __future__ import annotations

import json
import os
import platform
import sys
from collections.abc import Callable, Sequence
from dataclasses import asdict, dataclass
from importlib.metadata import version
from pathlib import Path
from tempfile import TemporaryFile
from typing import Any, NamedTuple

from precede.checker.core.bounds import Bounds
from precede.checker.support.errors import EnvironmentProblem, PrecedeError, UsageError
from precede.checker.support.formats import BENCH
from precede.checker.support.portable import run_measured
from precede.checker.support.progress import format_bytes
from precede.checker.support.stop_reason import raise_if_interrupted
from precede.checker.support.version import VERSION

BASELINE_BOUNDS = Bounds(processes=2, sends=1)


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


class ChildFailed(PrecedeError):
    """A measured process gave no result. The message is its last error line, and `exit_code` its exit code."""

    def __init__(self, line: str, exit_code: int) -> None:
        super().__init__(line)
        self.exit_code = exit_code


class ChildResult(NamedTuple):
    """A finished child process: its JSON output, its wall-clock seconds and its peak memory in bytes."""

    output: dict[str, Any]
    seconds: float
    peak_memory_bytes: int


def describe_machine() -> dict[str, Any]:
    """Describe the processor, system and software versions on which the benchmark runs."""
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
        "numba": version("numba"),
        "precede": VERSION,
    }


def build_check_command(model: str, bounds: Bounds, engine: str = "states") -> list[str]:
    """Build the `precede check` command line to measure."""
    command = [sys.executable, "-m", "precede.checker.cli", "check", model, "--engine", engine]
    command += ["--processes", str(bounds.processes), "--sends", str(bounds.sends), "--dests", bounds.dests]
    return [*command, "--channel", bounds.channel, "--json", "-"]


def run_child(command: Sequence[str], complete: bool = True) -> ChildResult:
    """Run a command that prints a result as JSON. If it had to compile kernels, measure a second run instead.

    Raises ChildFailed if the command prints no result. With `complete`, raises UsageError if a property is violated,
    and EnvironmentProblem if the command explores less than the bound.
    """
    from precede.checker.support.native.kernels import list_cached_kernels

    compiled = list_cached_kernels()
    child = _run_timed(command)
    if list_cached_kernels() != compiled:
        child = _run_timed(command)
    if complete and child.output.get("verdict") == "violated":
        raise UsageError(
            f"{child.output['model']} violates a property within this bound, where a search may end early: there is "
            "nothing to compare; choose a model or a bound that holds"
        )
    if complete and not child.output.get("complete"):
        reason = child.output.get("stopped") or "it left a property undecided"
        raise EnvironmentProblem(f"the measured process did not explore the whole bound: {reason}")
    return child


def _run_timed(command: Sequence[str]) -> ChildResult:
    with TemporaryFile() as output, TemporaryFile("w+", errors="backslashreplace") as errors:
        code, seconds, peak = run_measured(command, stdout=output, stderr=errors)
        output.seek(0)
        errors.seek(0)
        text, lines = output.read(), errors.read().splitlines()
    if text:
        return ChildResult(json.loads(text), seconds, peak)
    line = lines[-1].removeprefix("precede: ") if lines else f"the measured process ended with {code}"
    raise ChildFailed(line, code if code > 0 else EnvironmentProblem.exit_code)


def measure_precede(model: str, bounds: Bounds) -> Measurement:
    """Measure `precede check`."""
    smallest = run_child(build_check_command(model, BASELINE_BOUNDS))
    child = run_child(build_check_command(model, bounds))
    states, transitions, peak = child.output["distinct_states"], child.output["transitions"], child.peak_memory_bytes
    per_state = round((peak - smallest.peak_memory_bytes) / states, 1)
    return Measurement(model, "precede", states, transitions, round(child.seconds, 3), peak, per_state)


def measure_tlc(
    model: str, bounds: Bounds, workers: int, on_progress: Callable[[Any], None] | None = None
) -> Measurement:
    """Measure TLC on the model's specification, checking the same properties as precede."""
    from precede.checker.core.loading import load_model
    from precede.checker.core.properties import select_properties
    from precede.checker.tlc import run_tlc

    loaded = load_model(model)
    properties = select_properties((), loaded.model)
    result = run_tlc(model, loaded.readings, bounds, properties, workers=workers, on_progress=on_progress)
    raise_if_interrupted(result.stopped)
    if result.distinct_states is None or result.transitions is None or result.verdict == "incomplete":
        raise EnvironmentProblem(f"TLC did not explore the whole bound: {result.stopped}")
    tool = f"TLC -workers {workers}"
    return Measurement(model, tool, result.distinct_states, result.transitions, round(result.seconds, 3))


def as_json(measurements: Sequence[Measurement], bounds: Bounds) -> dict[str, Any]:
    """Return the benchmark as a JSON object."""
    rows = [asdict(m) | {"states_per_second": round(m.states_per_second)} for m in measurements]
    return BENCH.document(machine=describe_machine(), bounds=bounds.as_json(), measurements=rows)


def table_rows(measurements: Sequence[Measurement]) -> list[list[str]]:
    """Return the rows that `precede bench` prints; `times TLC` is the ratio of distinct states per second."""
    rates = {(m.model, m.tool.split()[0]): m.states_per_second for m in measurements if m.tool != "precede"}
    peers = list(dict.fromkeys(peer for _, peer in rates))
    times = [f"times {peer}" for peer in peers]
    rows = [["", "", "distinct states", "seconds", "states/s", *times, "peak memory", "bytes/state"]]
    for m in measurements:
        peer_rates = [rates.get((m.model, peer)) if m.tool == "precede" else None for peer in peers]
        rows.append([
            m.model,
            m.tool,
            f"{m.distinct_states:,}",
            f"{m.seconds:,.1f}",
            f"{m.states_per_second:,.0f}",
            *("" if rate is None else f"{m.states_per_second / rate:.1f}" for rate in peer_rates),
            "" if m.peak_memory_bytes is None else format_bytes(m.peak_memory_bytes),
            "" if m.bytes_per_state is None else f"{m.bytes_per_state:.0f}",
        ])  # fmt: skip
    return rows
