"""Carry the problems and notes of partitions to the driver, and merge them in the order of the log."""

from collections import Counter
from collections.abc import Iterable
from dataclasses import dataclass, field
from operator import itemgetter
from typing import Any

from ..execution import Execution
from ..matching.clock_checks import LogProblem
from ..order.analysis import Analysis
from .datasets import add_up


@dataclass
class PartitionAnalysis(Analysis):
    """An analysis that remembers the rank of each problem's event, and keeps the counts in its notes as numbers."""

    name: str = ""
    ranks: dict[int, int] = field(default_factory=dict)  # by the index in `problems`
    note_counts: Counter[str] = field(default_factory=Counter)

    def report_at(self, execution: Execution, event: int, code: str, text: str) -> None:
        self.ranks[len(self.problems)] = int(execution.scope.rank_events(execution.events)[event])
        super().report_at(execution, event, code, text)

    def note_count(self, what: str, count: int) -> None:
        self.note_counts[what] += count

    def as_json(self) -> dict[str, Any]:
        """Return what `merge_problems` needs."""
        listed = [(self.ranks.get(index, 0), problem) for index, problem in enumerate(self.problems)]
        return {"listed": listed, "counts": self.problem_counts, "notes": self.notes, "note_counts": self.note_counts}


def merge_problems(analysis: Analysis, parts: Iterable[dict[str, Any]]) -> None:
    """Add the results of `PartitionAnalysis.as_json`. Problems without a rank keep the order of their partitions."""
    parts = list(parts)
    for part in parts:
        analysis.notes += [note for note in part["notes"] if note not in analysis.notes]
    ranked = sorted((one for part in parts for one in part["listed"]), key=itemgetter(0))
    listed = sorted((LogProblem(*problem) for _, problem in ranked), key=lambda problem: problem.code)
    add_problems(analysis, listed, add_up(part["counts"] for part in parts))
    for what, count in add_up(part["note_counts"] for part in parts).items():
        analysis.note_count(what, count)


def add_problems(analysis: Analysis, listed: list[LogProblem], counts: Counter[str]) -> None:
    """Add problems, of which only the first are `listed`."""
    totals = analysis.problem_counts + counts
    analysis.report(listed)
    analysis.problem_counts = totals
