"""Audit one execution: a pure function from its events to all its results, run locally or in a Spark worker.

An *execution* is one recorded run of a system. `EVENTS` and `PARTS` (see `tables`) are the schemas of input and result.
"""

from __future__ import annotations

import json
from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Any, NamedTuple

import pyarrow as pa

from precede.checker.support.verdicts import Verdict, verdict_exit_code
from .handlers.handler_order import OrderRules
from .order.evidence import Evidence, hides_pairs
from .order.execution_analysis import analyse_execution
from .output.diagrams import draw_diagrams
from .output.documents import DocumentBuilder
from .output.shiviz_export import format_shiviz_log
from .readers.vocabulary import Vocabulary
from .replay.conformance import ModelChoice, check_conformance

LOCAL_ENGINE = "one process"
"""The JSON field `engine` of an audit without Spark."""
LONG_LOG_EVENTS = 100_000
"""Above this number of events, the compiled algorithms compute the costs instead of the Python models."""


@dataclass
class AuditOutcome:
    """The result of a whole audit: the JSON documents of the executions (limited by `MAX_DOCUMENTS`), totals over all
    executions, the exit code, and the engine that ran."""

    documents: list[dict[str, Any]]
    verdicts: dict[str, int]
    executions: int
    events: int
    problems: int
    resumed: int
    """The number of executions whose results an earlier audit had already stored."""
    engine: str
    notes: list[str]
    doubts: list[str] = field(default_factory=list)
    """The reasons why the audit is incomplete, each with advice."""
    logs: list[dict[str, Any]] = field(default_factory=list)
    deliveries: int = 0
    deviation: dict[str, Any] | None = None
    """The first event that the model (--model) does not allow."""
    traces: dict[str, list[str]] = field(default_factory=dict)
    """For each execution, the excerpts around its violations, as the contents of trace files."""
    rules: OrderRules = field(default_factory=OrderRules)
    totals: Counter[str] = field(default_factory=Counter)
    """The sums over all executions of `early_deliveries`, `races`, `ordered_pairs`, and each count of `not_compared`
    and `within_key`; `clocks` counts the executions that compare replicas."""
    evidence: Evidence = field(default_factory=Evidence)
    key_field: str | None = None
    """Without --key: the field that seems to hold keys."""
    command: str = "precede audit LOG"
    unread: Sequence[str] = ()
    """Why each file that seems to be no log was not read."""
    uses_spark: bool = False

    @property
    def verdict(self) -> Verdict:
        """The verdict on all logs together."""
        if self.verdicts["none"] or self.verdicts["fifo"] or self.verdicts.get("race") or self.deviation:
            return Verdict.VIOLATED
        return Verdict.INCOMPLETE if self.doubts else Verdict.HOLDS

    @property
    def exit_code(self) -> int:
        """12 if the log violates causal order or the model, 3 if the audit is incomplete, otherwise 0."""
        return verdict_exit_code(self.verdict)


class AuditOptions(NamedTuple):
    """Options for auditing each execution. `files`: the log names. `diagrams`: the most diagrams to draw. `is_stored`:
    the results go to --out. `is_long`: the logs are long enough to justify the compiled cost algorithms."""

    files: Sequence[str]
    diagrams: int
    is_stored: bool
    is_long: bool = False
    words: Vocabulary = Vocabulary()
    rules: OrderRules = OrderRules()
    partly_read: frozenset[int] = frozenset()
    """The indices of the logs that were only partly understood."""
    algorithm: ModelChoice | None = None


def audit(name: str, table: pa.Table, options: AuditOptions) -> dict[str, Any]:
    """Audit the `EVENTS` rows of one execution, sorted by file and line, and return its row of `PARTS`."""
    analysis = analyse_execution(name, table, options.words, options.rules)
    builder = DocumentBuilder(analysis, options.files)
    needs_diagrams = options.diagrams and (options.is_stored or len(analysis.early))
    drawn = draw_diagrams(builder, options.diagrams) if needs_diagrams else []
    document = builder.document(options.is_long)
    document["model"] = options.algorithm and check_conformance(analysis, options.algorithm, options.files)
    is_partly_read = not options.partly_read.isdisjoint(table["file"].unique().to_pylist())
    is_empty = document["copies"] == document["undelivered"] or document["processes"] < 2
    is_unchecked = is_empty or hides_pairs(analysis.why_no_pairs)
    if not analysis.is_violated and (is_partly_read or analysis.problem_counts or is_unchecked):
        document["verdict"] = "incomplete"
    return {
        "execution": name,
        "document": json.dumps(document),
        "problems": builder.problem_rows(),
        "violations": builder.violation_rows() if options.is_stored else [],
        "diagrams": [picture.svg for picture in drawn],
        "traces": [picture.trace for picture in drawn],
        "shiviz": format_shiviz_log(analysis) if options.is_stored else None,
    }
