"""Starts the processes of `precede run`, follows their progress, and collects what they have measured.

Each process, a member, runs the model as one node and exchanges questions and answers with the others over TCP. This
module talks to the members in lines of JSON on their standard input and output:

- It sends each its `Assignment`, pickled, and each reports the "port" on which it listens.
- It sends all ports; each connects, and reports how many deliveries are "expected" there.
- It says "begin"; each keeps reporting how many messages it has "delivered".
- It says "stop"; each reports its "latencies" and other totals, and ends.
"""

import json
import pickle
import sys
import time
from collections.abc import Callable
from contextlib import ExitStack, suppress
from dataclasses import dataclass
from queue import Empty, SimpleQueue
from threading import Thread
from typing import Any

from precede.checker.support.errors import EnvironmentProblem, ModelError
from precede.checker.support.signals import on_interrupt
from precede.checker.support.subprocesses import PIPE, ManagedProcess
from .member import Assignment

START_SECONDS = 60.0
STOP_SECONDS = 10.0
STALL_SECONDS = 3.0
STALL_DELAYS = 50
"""A run has stalled when nothing is delivered for `STALL_SECONDS` and so many mean delays and intervals."""


@dataclass(frozen=True)
class GroupRun:
    """The totals of all processes. `latencies`, from send to delivery, are sorted; times are in seconds.

    `stopped` says why not all `expected` deliveries were made. `waiting` has some held-back messages of each process,
    and `repeated` the first message that it has delivered twice, if any.
    """

    messages: int
    expected: int
    latencies: list[float]
    packets: int
    packet_bytes: int
    seconds: float
    stopped: str | None
    waiting: dict[int, list[str]]
    repeated: dict[int, str]


def run_group(assignments: list[Assignment], time_limit: float | None, on_text: Callable[[str], None]) -> GroupRun:
    """Run one process for each assignment, until all is delivered, the run stalls, the time is up, or Ctrl-C.

    Raises ModelError if the model fails, and EnvironmentProblem if a process does.
    """
    with ExitStack() as stack:
        group = _Group([stack.enter_context(_start_member()) for _ in assignments])
        for child, assignment in zip(group.children, assignments, strict=True):
            _write_line(child, pickle.dumps(assignment._asdict()).hex())
        ports = [report["port"] for report in group.await_all("port", START_SECONDS)]
        group.tell_all(ports)
        expected = sum(report["expected"] for report in group.await_all("expected", START_SECONDS))
        started = time.time()
        group.tell_all("begin")
        patience = STALL_SECONDS + STALL_DELAYS * (assignments[0].delay + assignments[0].interval)
        stopped = group.follow(expected, patience, time_limit, on_text)
        group.tell_all("stop")
        reports = group.await_all("latencies", STOP_SECONDS)
        for child in group.children:
            child.wait()  # for the last lines of its log
    latencies = sorted(latency for report in reports for latency in report["latencies"])
    return GroupRun(
        messages=sum(report["sends"] for report in reports),
        expected=expected,
        latencies=latencies,
        packets=sum(report["packets"] for report in reports),
        packet_bytes=sum(report["packet_bytes"] for report in reports),
        seconds=max(0.0, *(report["finished"] - started for report in reports)),
        stopped=None if len(latencies) >= expected else stopped,
        waiting={process: report["waiting"] for process, report in enumerate(reports, 1) if report["waiting"]},
        repeated={process: report["repeated"] for process, report in enumerate(reports, 1) if report["repeated"]},
    )


def _start_member() -> ManagedProcess:
    return ManagedProcess([sys.executable, "-P", "-m", f"{__spec__.parent}.member"], stdin=PIPE, stdout=PIPE, text=True)


def _write_line(child: ManagedProcess, value: Any) -> None:
    with suppress(OSError):  # the end of its output reports that it has died
        assert child.stdin is not None
        child.stdin.write(json.dumps(value) + "\n")
        child.stdin.flush()


class _Group:
    """The members, with the latest value of each field that each has reported."""

    def __init__(self, children: list[ManagedProcess]) -> None:
        self.children = children
        self._reports: list[dict[str, Any]] = [{} for _ in children]
        self._lines: SimpleQueue[tuple[int, str | None]] = SimpleQueue()
        """What the members have written, as (index of the member, line); None is the end of its output."""
        for index in range(len(children)):
            Thread(target=self._read_lines, args=(index,), daemon=True).start()

    def _read_lines(self, index: int) -> None:
        with suppress(OSError, ValueError):  # the pipe is closed when the run ends
            for line in self.children[index].stdout or ():
                self._lines.put((index, line))
        self._lines.put((index, None))

    def tell_all(self, value: Any) -> None:
        for child in self.children:
            _write_line(child, value)

    def _read_report(self) -> None:
        """Take the next line of any member, or wait a moment for one."""
        try:
            index, line = self._lines.get(timeout=0.1)
        except Empty:
            return
        report = self._reports[index]
        if line is None and "latencies" not in report:
            raise EnvironmentProblem(f"process {index + 1} has ended with exit code {self.children[index].wait()}")
        report.update(json.loads(line or "{}"))
        if "error" in report:
            error_type = ModelError if report["is_model_error"] else EnvironmentProblem
            raise error_type(f"process {index + 1}: {report['error']}")

    def await_all(self, field: str, seconds: float) -> list[dict[str, Any]]:
        """Wait until every member has reported `field`, and return all reports. Raises ModelError after `seconds`."""
        deadline = time.monotonic() + seconds
        while True:
            silent = [index for index, report in enumerate(self._reports) if field not in report]
            if not silent:
                break
            if time.monotonic() > deadline:
                raise ModelError(
                    f"process {silent[0] + 1} has not answered for {seconds:.0f} s: does a call of the model never end?"
                )
            self._read_report()
        return self._reports

    def follow(
        self, expected: int, patience: float, time_limit: float | None, on_text: Callable[[str], None]
    ) -> str | None:
        """Wait for the deliveries, but at most `patience` seconds for the next. Return why not all were made, if so."""
        interrupts: list[object] = []
        started = last_progress = time.monotonic()
        delivered = 0
        with on_interrupt(interrupts.append):
            while delivered < expected:
                self._read_report()
                now, total = time.monotonic(), sum(report.get("delivered", 0) for report in self._reports)
                if total > delivered:
                    delivered, last_progress = total, now
                    on_text(f"{delivered:,} of {expected:,} deliveries")
                if interrupts:
                    return "interrupted"
                if time_limit is not None and now - started > time_limit:
                    return "time limit"
                if now - last_progress > patience:
                    return "stalled"
        return None
