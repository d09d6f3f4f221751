"""Benchmark the compiled algorithms of the simulator in deliveries per second: `precede study throughput`.

Each algorithm is timed with unicasts and with multicasts, for each number of processes.
"""

from collections.abc import Callable, Sequence
from typing import Any, NamedTuple

from ..workload import Workload, generate_schedule
from .kernels import simulate


class Measurement(NamedTuple):
    """One benchmark run. `seconds` is CPU time."""

    algorithm: str
    load: str
    processes: int
    deliveries: int
    seconds: float
    deliveries_per_second: float


def measure_throughput(
    names: Sequence[str], sizes: Sequence[int], deliveries: int, on_progress: Callable[[str], None]
) -> list[Measurement]:
    """Time one run for each algorithm, load and number of processes.

    An untimed first run compiles each algorithm, or loads its compiled code.
    """
    runs = []
    for name in names:
        on_progress(f"compiling {name}")
        _time_run(name, 3, "unicast", 30)
        for load in ("unicast", "multicast"):
            for n in sizes:
                on_progress(f"{name}, {load}, n = {n}")
                runs.append(_time_run(name, n, load, deliveries))
    return runs


def table_rows(measured: Sequence[Measurement]) -> list[list[str]]:
    """Return a table of deliveries per second, with a row per algorithm and load, and a column per size."""
    sizes = list(dict.fromkeys(run.processes for run in measured))
    rows = [["algorithm", "load", *(f"n = {n}" for n in sizes)]]
    for name, load in dict.fromkeys((run.algorithm, run.load) for run in measured):
        by_size = {run.processes: run for run in measured if (run.algorithm, run.load) == (name, load)}
        rows.append([name, load, *(f"{by_size[n].deliveries_per_second:,.0f}" for n in sizes)])
    return rows


def _time_run(name: str, n: int, load: str, deliveries: int) -> Measurement:
    """Time one run of about so many `deliveries` among `n` processes.

    Two algorithms need more: gk FIFO channels and a share of dependent sends, and sa a limit on its matrix entries.
    """
    per_process = max(3, deliveries // n)
    channel, dependence = ("fifo", 0.5) if name == "gk" else ("unordered", None)
    work = Workload(
        n,
        load,
        warmup=per_process // 3,
        measured=per_process - per_process // 3,
        channel=channel,
        dependence=dependence,
    )
    schedule = generate_schedule(work)
    extra: dict[str, Any] = {"thresholds": (n + 1,)} if name == "sa" else {}
    seconds = max(simulate(name, schedule, **extra).seconds, 1e-9)  # on Windows, the clock may not have ticked
    return Measurement(name, load, n, len(schedule.dest), seconds, len(schedule.dest) / seconds)
