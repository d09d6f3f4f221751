"""`precede bench --runtime`: print the measurements of the runtime."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import asdict

from precede.checker.analyses.benchmark import describe_machine
from precede.checker.analyses.live.benchmark import (
    MODELS,
    PROCESSES,
    Drain,
    Throughput,
    measure_drains,
    measure_throughput,
)
from precede.checker.render.report import format_table
from precede.checker.runtime.algorithms import load_model
from precede.checker.runtime.errors import SetupError
from precede.checker.support.errors import HOLDS, UsageError
from precede.checker.support.formats import RUNTIME_BENCH
from precede.checker.support.progress import ProgressLine
from precede.models.catalog import CATALOG
from ..common.options import console_for, write_json


def bench_runtime(models: Sequence[str], rounds: int, json_target: str | None) -> int:
    """Measure built-in `models`, or else `MODELS`, and the backlog of ks. Raises UsageError for any other model."""
    for name in models:
        if name not in CATALOG:
            raise UsageError(f"--runtime measures built-in models, and {name} is none; `precede run` takes any")
        try:
            load_model(name)
        except SetupError as error:
            raise UsageError(str(error)) from None
    rows: list[Throughput] = []
    drains: list[Drain] = []
    try:
        with ProgressLine() as progress:
            for processes in PROCESSES:
                for name in models or MODELS:
                    progress.update(f"{name} with {processes} processes")
                    rows.append(measure_throughput(name, processes, rounds))
            progress.update("backlogs")
            drains = measure_drains("ks", rounds)
    finally:  # what was measured before an interrupt is not lost
        if rows:
            _print_rows(rows, drains, rounds, json_target)
    return HOLDS


def _print_rows(rows: list[Throughput], drains: list[Drain], rounds: int, json_target: str | None) -> None:
    out = console_for(json_target)
    table = [["model", "processes", "deliveries per CPU second", "runtime's share", "bytes per packet"]]
    for row in rows:
        rate = row.deliveries / row.cpu_seconds
        table.append(
            [row.model, str(row.processes), f"{rate:,.0f}", f"{row.runtime_share:.0%}", f"{row.packet_bytes:.1f}"]
        )
    for line in format_table(table, right=range(1, 5)):
        out.print(line)
    out.print("\n  multicasts of 16 bytes over TCP on loopback; the share is the time outside the model's methods")
    if drains:
        short, long = drains
        out.print(
            f"  ks drains a backlog of {short.messages:,} messages in {short.cpu_seconds:.2f} CPU s, and of "
            f"{long.messages:,} in {long.cpu_seconds / short.cpu_seconds:.1f} times that"
        )
    measured = {"throughput": list(map(asdict, rows)), "backlogs": list(map(asdict, drains))}
    machine = {key: str(value) for key, value in describe_machine().items()}
    write_json(json_target, RUNTIME_BENCH.document(machine=machine, rounds=rounds, **measured))
