"""The `Monitor`s of all executions in a growing log.

A log may record receipts, deliveries or both, which is not known in advance. So each execution has a monitor for either
kind. Receipts are checked until the log's first delivery, and only deliveries from then on.
"""

from collections.abc import Callable, Iterable

import pyarrow as pa
import pyarrow.compute as pc

from ..order.evidence import Evidence
from ..order.execution_analysis import analyse_execution
from ..readers.vocabulary import Vocabulary
from ..runner import group_by_execution
from ..tables import BROKEN, DELIVER, IGNORED, OTHER, RECEIVE, SEND, UNCLEAR
from .monitor import Event, Finding, Monitor

MAX_WINDOWS = 4
"""How many windows of messages the monitors of all executions may remember together."""
MAX_UNPAIRED_EVENTS = 10_000
"""The most events that are kept to explain why no pair was compared. A longer log gets a general explanation."""


class _TimeWatch:
    """Notices that the time of a process goes backwards, since the monitors know only the order of the lines."""

    def __init__(self, max_processes: int) -> None:
        self.max_processes = max_processes
        self.latest: dict[tuple[str, str], float] = {}  # by execution and process
        self.backward_line: int | None = None  # the first one

    def observe(self, execution: str, event: Event, moment: float | None) -> None:
        process = execution, event.process
        has_room = process in self.latest or len(self.latest) < self.max_processes
        if moment is None or self.backward_line or not has_room:
            return
        if moment < self.latest.get(process, moment):
            self.backward_line = event.line
        self.latest[process] = moment


class Monitors:
    """Passes events to monitors that each remember `window` messages, and their findings to `report`."""

    def __init__(self, window: int, report: Callable[[Iterable[Finding]], None]) -> None:
        self.window, self.report = window, report
        self.checked_kind = RECEIVE  # whose monitors count; DELIVER from the log's first delivery on
        self.deliveries = self.pairs = 0  # what those have checked
        self.times = _TimeWatch(window)
        self._by_execution: dict[str, dict[int, Monitor]] = {}  # then by RECEIVE or DELIVER
        self._remembered = 0  # messages in all monitors
        self._processes: dict[int, set[str]] = {RECEIVE: set(), DELIVER: set()}  # who logs each kind
        self._unpaired: list[pa.Table] | None = []  # the events so far, while they may explain a lack of pairs
        self._unpaired_rows = 0

    def switch_to_deliveries(self, table: pa.Table) -> bool:
        """Return whether some new events have the log's first delivery. If so, the receipts no longer count."""
        is_first = self.checked_kind == RECEIVE and DELIVER in table["kind"].to_pylist()
        if is_first:
            self.checked_kind, self.deliveries, self.pairs = DELIVER, 0, 0
        return is_first

    def feed(self, table: pa.Table, last_line: int) -> None:
        """Check some `EVENTS`, one at a time. The log has been read up to `last_line`."""
        columns = (table[name].to_pylist() for name in ("execution", "text", "time", *Event._fields))
        for execution, text, moment, *fields in zip(*columns, strict=True):
            event = Event(*fields)
            if event.kind == BROKEN:
                self._report_problem(event.line, text)
            elif event.kind in (SEND, DELIVER, RECEIVE):
                self.times.observe(execution, event, moment)
                self._check_event(self._use(execution, last_line), event)
            elif event.kind == OTHER and event.message:  # a failed attempt
                self._report_problem(event.line, f"{event.name} failed; give --key, or leave out --follow")
            elif event.kind == UNCLEAR and event.message in self._use(execution, last_line)[DELIVER].by_id:
                self._report_problem(event.line, f"no known word says what happens to {event.name}")
        self._keep_while_unpaired(table)

    def stop_waiting(self, line: int) -> None:
        """Give up on the deliveries up to `line` whose sends have not come."""
        for monitors in self._by_execution.values():
            self.report(monitors[self.checked_kind].stop_waiting(line))

    def finish(self, last_line: int) -> None:
        """Report what is left at the end of the log."""
        self.stop_waiting(last_line)
        for monitors in self._by_execution.values():
            self.report(monitors[self.checked_kind].finish())

    def clear(self) -> None:
        """Forget all messages."""
        self._by_execution = {}

    def list_unchecked_processes(self) -> set[str]:
        """Return the processes that log only receipts, although others log deliveries."""
        return self._processes[RECEIVE] - self._processes[DELIVER] if self.checked_kind == DELIVER else set()

    def collect_evidence(self, words: Vocabulary) -> Evidence:
        """Return the number of ordered pairs that were compared, or the cause of their absence."""
        evidence = Evidence(pairs=self.pairs, is_partial=self._unpaired is None)
        if self._unpaired and not self.pairs:
            table = pa.concat_tables(self._unpaired)
            table = table.filter(pc.not_equal(table["kind"], IGNORED)).sort_by("line")
            for name, select_rows in group_by_execution(table):
                evidence.add(name, 0, analyse_execution(name, select_rows(table), words).why_no_pairs)
        return evidence

    def _keep_while_unpaired(self, table: pa.Table) -> None:
        if self._unpaired is None:
            return
        self._unpaired.append(table)
        self._unpaired_rows += table.num_rows
        # Pairs of receipts stop counting at the log's first delivery, so only pairs of deliveries are final.
        if (self.pairs and self.checked_kind == DELIVER) or self._unpaired_rows > MAX_UNPAIRED_EVENTS:
            self._unpaired = None

    def _use(self, execution: str, last_line: int) -> dict[int, Monitor]:
        """Return the monitors of an execution. If all remember too much, forget the least recently used ones."""
        in_use = self._by_execution
        monitors = in_use.pop(execution, None)  # inserted again, as the most recently used
        in_use[execution] = monitors or {DELIVER: Monitor(self.window), RECEIVE: Monitor(self.window, "received")}
        while len(in_use) > 1 and max(self._remembered, len(in_use)) > MAX_WINDOWS * self.window:
            oldest = in_use.pop(next(iter(in_use)))
            self._remembered -= oldest[DELIVER].size
            forgotten = oldest[self.checked_kind]
            self.report(forgotten.stop_waiting(last_line))
            self.report(forgotten.finish())
            if forgotten.undelivered or any(not sent.delivered for sent in forgotten.recent):
                self._report_problem(last_line, "an execution with undelivered messages has left --window")
        return in_use[execution]

    def _check_event(self, monitors: dict[int, Monitor], event: Event) -> None:
        if event.kind != SEND and len(self._processes[event.kind]) < self.window:
            self._processes[event.kind].add(event.process)
        if event.kind == RECEIVE:
            monitors[DELIVER].expect_delivery(event)
        for kind, monitor in monitors.items():
            # A monitor gets the sends and its own kind. That for receipts is no longer fed once deliveries are checked.
            if event.kind in (SEND, kind) and kind in (DELIVER, self.checked_kind):
                old_deliveries, old_pairs, old_size = monitor.deliveries, monitor.pairs, monitor.size
                findings = list(monitor.observe(event))
                if kind == DELIVER:  # both monitors remember the same sends
                    self._remembered += monitor.size - old_size
                if kind == self.checked_kind:
                    self.deliveries += monitor.deliveries - old_deliveries
                    self.pairs += monitor.pairs - old_pairs
                    self.report(findings)

    def _report_problem(self, line: int, text: str) -> None:
        self.report([Finding(is_violation=False, line=line, text=text)])
