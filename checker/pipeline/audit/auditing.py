"""One execution audited: a pure function from its events to everything that is said of it, here or in a Spark
worker."""

from __future__ import annotations

import json
from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Any, NamedTuple

import pyarrow as pa

from ...errors import HOLDS, INCOMPLETE, VIOLATED
from .conformance import Algorithm, conformance
from .describing import Describer
from .exporting import shiviz_log
from .judging import judge
from .pictures import pictures
from .readers.words import Words

LONG = 100_000
"""Events from which on the costs are computed by compiled algorithms."""


@dataclass
class Audited:
    """The answer: the documents of the executions (`SHOWN` at most), counts over all, the exit code, how it was
    done."""

    documents: list[dict[str, Any]]
    verdicts: dict[str, int]
    executions: int
    events: int
    problems: int
    kept: int
    engine: str
    notes: list[str]
    doubts: list[str] = field(default_factory=list)
    """Why the audit is incomplete, each with what to do."""
    logs: list[dict[str, Any]] = field(default_factory=list)
    deliveries: int = 0
    deviation: dict[str, Any] | None = None
    """The first event that the model does not allow."""
    traces: dict[str, list[str]] = field(default_factory=dict)
    """By execution, the runs around its violations as texts of trace files."""

    @property
    def exit_code(self) -> int:
        """12 where causal order or the model is violated, 3 where not everything could be judged, else 0."""
        if self.verdicts["none"] or self.verdicts["fifo"] or self.deviation:
            return VIOLATED
        return INCOMPLETE if self.doubts else HOLDS


class Wanted(NamedTuple):
    """What should be made of each execution: the names of the logs, diagrams at most, whether it is kept in --out, and
    whether the logs are so long that compiling the algorithms for their costs is worth while."""

    files: Sequence[str]
    diagrams: int
    kept: bool
    long: bool = False
    words: Words = Words()
    order: str | None = None
    doubted: frozenset[int] = frozenset()
    """The numbers of the logs that were understood only in part."""
    algorithm: Algorithm | None = None


def audit(name: str, table: pa.Table, wanted: Wanted) -> dict[str, Any]:
    """The row of PARTS for the EVENTS of one execution, in the order of their files and lines."""
    judged = judge(name, table, wanted.words, wanted.order)
    describer = Describer(judged, wanted.files)
    drawn = pictures(describer, wanted.diagrams) if wanted.diagrams and (wanted.kept or len(judged.early)) else []
    document = describer.document(wanted.long)
    document["model"] = wanted.algorithm and conformance(judged, wanted.algorithm, wanted.files)
    is_doubted = not wanted.doubted.isdisjoint(table["file"].unique().to_pylist())
    is_empty = document["copies"] == document["undelivered"] or document["processes"] < 2
    if not len(judged.early) and (is_doubted or judged.counts or is_empty):
        document["verdict"] = "incomplete"
    return {
        "execution": name,
        "document": json.dumps(document),
        "problems": describer.problems(),
        "violations": describer.violations() if wanted.kept else [],
        "diagrams": [picture.svg for picture in drawn],
        "traces": [picture.trace for picture in drawn],
        "shiviz": shiviz_log(judged) if wanted.kept else None,
    }
