"""Times `precede audit` in one process beside a window query of DuckDB (`precede bench --audit local-events`).

Both read the same generated NDJSON, each in a fresh Python process whose start counts. The log has known, planted
violations, which both must find. There are three cases:

- "local-events": sends and deliveries, audited with --key. The query joins them, and compares the times of the sends.
  So it trusts the clocks, while the audit follows causality.
- "local-parts": the same lines, as a table of 1,000 part files.
- "local-sequence": a consumer's log, audited with --sequence. The query compares each offset with the one before.
"""

import os
import re
import sys
import time
from collections.abc import Callable, Sequence
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

import psutil

from precede.checker.support.files import temporary_folder
from precede.checker.support.subprocesses import PIPE, ManagedProcess, TimeoutExpired
from .audit_workloads import write_event_lines, write_event_parts, write_offset_lines
from .spark_audit import AuditTiming

SAMPLE_SECONDS = 0.05
_QUERY_PROGRAM = "import duckdb, sys; print(duckdb.execute(sys.argv[1], [sys.argv[2]]).fetchall())"
_EVENTS_QUERY = """
    WITH log AS MATERIALIZED (FROM read_ndjson(?))
    SELECT send.key FROM log AS send JOIN log AS delivery USING (message_id)
    WHERE send.event = 'send' AND delivery.event = 'deliver'
    QUALIFY send.ts < lag(send.ts) OVER (PARTITION BY delivery.service, send.key ORDER BY delivery.ts)
"""
_OFFSETS_QUERY = """
    SELECT key FROM read_ndjson(?)
    QUALIFY "offset" <= lag("offset") OVER (PARTITION BY topic, "partition", key ORDER BY ts)
"""


class _Case(NamedTuple):
    write: Callable[[Path, int], set[str]]
    query: str
    options: tuple[str, ...]
    files: str = ""  # the pattern of the files, if the log is a folder


CASES = {
    "local-events": _Case(write_event_lines, _EVENTS_QUERY, ("--key", "key")),
    "local-parts": _Case(write_event_parts, _EVENTS_QUERY, ("--key", "key"), "part-*"),
    "local-sequence": _Case(write_offset_lines, _OFFSETS_QUERY, ("--key", "key", "--sequence", "offset")),
}


def measure_local_audits(case: str, sizes: Sequence[int], progress: Callable[[str], None]) -> list[AuditTiming]:
    """Run one of the `CASES` at each size, in bytes."""
    write, query, options, files = CASES[case]
    timings = []
    with temporary_folder() as folder:
        log = Path(folder, "log.ndjson")
        arguments = {
            "window query": ["-c", _QUERY_PROGRAM, query, str(log / files)],
            "precede": ["-m", "precede", "audit", str(log), *options],
        }
        for size in sizes:
            progress(f"writing a log of size {size:,}")
            planted = write(log, size)
            for tool in arguments:
                progress(f"{tool} on size {size:,}")
                output = _run_python(arguments[tool], timing := AuditTiming(tool, size))
                timing.is_exact = set(re.findall(r"order_\d+", output)) == planted
                timings.append(timing)
    return timings


def _run_python(arguments: list[str], timing: AuditTiming) -> str:
    """Run Python, fill in its times and its peak of memory, and return its output."""
    before = os.times()
    with ManagedProcess([sys.executable, *arguments], stdout=PIPE, encoding="utf-8") as child:
        process = psutil.Process(child.pid)
        while True:
            try:
                output, _ = child.communicate(timeout=SAMPLE_SECONDS)
                break
            except TimeoutExpired:
                with suppress(psutil.Error):
                    timing.driver_memory = max(timing.driver_memory, process.memory_info().rss)
                    timing.cpu_seconds = sum(process.cpu_times()[:2])
    after, timing.seconds = os.times(), time.time() - timing.start
    exact = after.children_user + after.children_system - before.children_user - before.children_system
    timing.cpu_seconds = exact or timing.cpu_seconds  # Windows does not count children
    return str(output)


def table_rows(timings: Sequence[AuditTiming]) -> list[list[str]]:
    """Return the results with a header. The ratio is that of the processor times."""
    rows = [["tool", "size", "seconds", "CPU seconds", "ratio", "memory"]]
    for timing in timings:
        peer = next(other for other in timings if other.size == timing.size)
        times = (timing.seconds, timing.cpu_seconds, timing.cpu_seconds / peer.cpu_seconds)
        memory = f"{timing.driver_memory / 2**30:.2f} GiB"
        rows.append([timing.tool, f"{timing.size:,}", *(f"{one:.2f}" for one in times), memory])
    return rows
