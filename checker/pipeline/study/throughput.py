"""Benchmark the compiled algorithms in deliveries per second."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any, NamedTuple

from .kernels import simulate
from .workload import Workload, draw


class Measured(NamedTuple):
    """One benchmark run. `seconds` is CPU time."""

    algorithm: str
    load: str
    processes: int
    deliveries: int
    seconds: float
    deliveries_per_second: float


def measure(names: Sequence[str], sizes: Sequence[int], deliveries: int, say: Callable[[str], None]) -> list[Measured]:
    """Time one run for each algorithm, load and number of processes.

    An untimed first run compiles each algorithm, or loads its compiled code.
    """
    measured = []
    for name in names:
        say(f"compiling {name}")
        _run(name, 3, "unicast", 30)
        for load in ("unicast", "multicast"):
            for n in sizes:
                say(f"{name}, {load}, n = {n}")
                measured.append(_run(name, n, load, deliveries))
    return measured


def table(measured: Sequence[Measured]) -> list[list[str]]:
    """Return a table of deliveries per second, with a row per algorithm and load, and a column per size."""
    sizes = list(dict.fromkeys(each.processes for each in measured))
    rows = [["algorithm", "load", *(f"n = {n}" for n in sizes)]]
    for name, load in dict.fromkeys((each.algorithm, each.load) for each in measured):
        here = {each.processes: each for each in measured if (each.algorithm, each.load) == (name, load)}
        rows.append([name, load, *(f"{here[n].deliveries_per_second:,.0f}" for n in sizes)])
    return rows


def _run(name: str, n: int, load: str, deliveries: int) -> Measured:
    """Time one run, in which the first third of the copies is the warm-up."""
    each = max(3, deliveries // n)
    channel, dependence = ("fifo", 0.5) if name == "gk" else ("unordered", None)
    schedule = draw(
        Workload(n, load, warmup=each // 3, measured=each - each // 3, channel=channel, dependence=dependence)
    )
    extra: dict[str, Any] = {"thresholds": (n + 1,)} if name == "sa" else {}
    seconds = simulate(name, schedule, **extra).seconds
    return Measured(name, load, n, len(schedule.dest), seconds, len(schedule.dest) / seconds)
