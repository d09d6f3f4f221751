"""`precede assumptions --replica`: finds the weakest channel that a replica needs, and the faults that it tolerates.

The replica is checked once for each cell of a table. The columns are the kinds of channel, weakest first. The rows are
the faults: none, a duplicated update, or a reload.
"""

from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from typing import Any

from rich.text import Text

from precede.checker.analyses.assumptions import Cell
from precede.checker.core.bounds import REPLICA_CHANNELS
from precede.checker.core.job_result import MeasurementResult
from precede.checker.render.report import STYLES, explain_incomplete, format_table
from precede.checker.support.errors import VIOLATED
from precede.checker.support.formats import ASSUMPTIONS
from precede.checker.support.progress import Progress, ProgressLine, format_progress, text_callback
from precede.checker.support.stop_reason import is_interrupt
from precede.checker.support.verdicts import Verdict
from .check import ReplicaOptions
from .problem import ReplicaProblem
from .search.outcome import check_replicas

FAULTS: dict[str, dict[str, Any]] = {"": {}, "duplicate": {"duplicates": 1}, "reload": {"reloads": 1}}
"""The rows of the table. A loss of an update is no row, since every run already has updates that have not arrived."""
SYNC_FAULTS = FAULTS | {"loss": {"losses": 1}}
"""The rows for a replica with a protocol of its own to synchronise with the others, whose packets can be lost."""
ANSWERS = {
    "unordered": "needs no order",
    "fifo": "needs FIFO channels",
    "causal": "needs causal order",
    "fails": "fails even with causal order",
    "unknown": "is undecided",
}
"""The words for each result of `ReplicaAssumptions.needs`."""


@dataclass(frozen=True, repr=False)
class ReplicaAssumptions(MeasurementResult):
    """A `Cell` for each fault ("" for none) and channel. A row is missing if the work was `interrupted` before it."""

    problem: ReplicaProblem
    rows: dict[str, dict[str, Cell]]
    interrupted: bool
    trace: None = None

    def needs(self, fault: str = "") -> str:
        """Return the weakest channel with which the properties hold, or "fails", or "unknown"."""
        for channel in REPLICA_CHANNELS:
            cell = self.rows.get(fault, {}).get(channel)
            if cell is None or cell.verdict != Verdict.VIOLATED:
                return channel if cell and cell.verdict == Verdict.HOLDS else "unknown"
        return "fails"

    @property
    def failure_codes(self) -> list[int]:
        """12 if the properties fail with every channel, even without a fault."""
        return [VIOLATED] if self.needs() == "fails" else []

    @property
    def is_complete(self) -> bool:
        """Whether the table has all its answers."""
        return not self.interrupted and "unknown" not in map(self.needs, self.rows)

    def as_json(self) -> dict[str, Any]:
        """Return the versioned document of `--json`."""
        cells = [cell.as_json() for row in self.rows.values() for cell in row.values()]
        return ASSUMPTIONS.document(most_states=None, differences=None, cells=cells, needs=self.needs())

    def lines(self) -> Iterator[object]:
        """Yield the answer, the table, and the bound."""
        style = STYLES[{"unordered": "holds", "fails": "violated"}.get(self.needs(), "incomplete")]
        answers = [f"{self.problem.replicas.source.name} {ANSWERS[self.needs()]}"]
        answers += [
            f"with a {fault} it {ANSWERS[self.needs(fault)]}"
            for fault in self.rows
            if self.needs(fault) != self.needs()
        ]
        yield Text("; ".join(answers) + "\n", style=style)
        table: list[list[str | Text]] = [["", "operations", *REPLICA_CHANNELS, ""]]
        for fault, row in self.rows.items():
            cells = [_format_cell(row.get(channel)) for channel in REPLICA_CHANNELS]
            sends = str(row[REPLICA_CHANNELS[0]].bound.sends)
            table.append([f"1 {fault}" if fault else "no fault", sends, *cells, ANSWERS[self.needs(fault)]])
        yield from format_table(table, right=[1])
        yield f"\n  in all runs of {self.problem.bounds.describe_operations()}"
        yield "  a number after a property counts the steps of its shortest counterexample; `precede check` shows it"
        notes = {cell.note for row in self.rows.values() for cell in row.values() if cell.verdict == Verdict.INCOMPLETE}
        yield from (f"incomplete: {note}" for note in sorted(notes))


def _format_cell(cell: Cell | None) -> Text:
    if cell is None:
        return Text("")
    return Text(f"{cell.property} {cell.trace_length}" if cell.property else cell.verdict, style=STYLES[cell.verdict])


def run_replica_assumptions(options: ReplicaOptions, progress: ProgressLine | None = None) -> ReplicaAssumptions:
    """Find out which channels and faults a replica tolerates. Raises a PrecedeError for a mistake."""
    with options.open_problem() as problem:
        problem = replace(problem, bounds=replace(problem.bounds, jumps=0))
        sends = problem.bounds.sends
        fault_sends = sends if options.sends else max(sends - 1, 1)  # each fault multiplies the runs
        return _fill_table(problem, fault_sends, text_callback(progress))


def _fill_table(problem: ReplicaProblem, fault_sends: int, show: Callable[[str], None]) -> ReplicaAssumptions:
    """Check the problem with each channel and each fault; with a fault, at most `fault_sends` operations."""

    def show_counts(counts: Progress) -> None:
        show(f"{switch}: {format_progress(counts)}")

    rows: dict[str, dict[str, Cell]] = {}
    for fault, changes in (SYNC_FAULTS if problem.interface.sync else FAULTS).items():
        if fault == "reload" and not problem.interface.reload:
            continue
        row = rows[fault] = {}
        sends = fault_sends if fault else problem.bounds.sends
        weaker: Cell | None = None
        for channel in REPLICA_CHANNELS:
            bounds = replace(problem.bounds, sends=sends, channel=channel, **changes)
            switch = f"{channel}+{fault}".rstrip("+")  # the name of the cell, such as "fifo+reload"
            # A stronger channel allows only some of the runs of a weaker one.
            if weaker is not None and weaker.verdict == Verdict.HOLDS:
                row[channel] = replace(weaker, switch=switch, bound=bounds)
                continue
            result = check_replicas(replace(problem, bounds=bounds), on_progress=show_counts).result
            cell = Cell(problem.replicas.source.name, switch, result.verdict, bounds)
            violated = [p for p in result.properties if p.witness]  # a witness is a counterexample
            if worst := min(violated, key=lambda p: p.trace_length or 0, default=None):
                cell = replace(cell, property=worst.name, trace_length=worst.trace_length)
            elif result.verdict != Verdict.HOLDS:
                cell = replace(cell, note=explain_incomplete(result))
            weaker = row[channel] = cell
            if is_interrupt(result.stopped):
                return ReplicaAssumptions(problem, rows, True)
    return ReplicaAssumptions(problem, rows, False)
