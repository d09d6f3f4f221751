"""Audit one execution, and define the options and the combined result of an audit.

`audit` is a pure function from the events of an execution to everything that is reported about it. So the same code
runs in this process and in a Spark worker.
"""

import json
from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, NamedTuple

import pyarrow as pa

from precede.checker.spark.same_files import FileDigest
from precede.checker.support.verdicts import Verdict
from .handlers.handler_order import OrderRules
from .order.evidence import Evidence, hides_pairs
from .order.execution_analysis import analyse_execution
from .order.semantic_order import Dependencies, apply_dependencies
from .output.diagrams import Diagram, draw_diagrams
from .output.document_types import ExecutionDocument, Json
from .output.documents import DocumentBuilder
from .output.shiviz_export import format_shiviz_log
from .readers.vocabulary import Vocabulary
from .replay.conformance import ModelChoice, check_conformance

LOCAL_ENGINE = "one process"
"""The JSON field `engine` of an audit without Spark."""
LONG_LOG_EVENTS = 100_000
"""A document also says how many bytes each ordering algorithm would have added to the messages. Above this number of
events, compiled versions of the algorithms compute that, instead of the Python models."""
NO_COSTS_NOTE = "control information: not computed for an execution that is audited in partitions"
"""The note of each execution that was divided among tasks of Spark."""
VERDICTS = ("synchronous", "causal", "fifo", "none", "incomplete")
"""The strongest order that an execution satisfies, or that the log does not tell."""


@dataclass
class AuditOutcome:
    """The result of a whole audit, over all its executions."""

    documents: list[ExecutionDocument] = field(default_factory=list)
    """Of very many executions, only the worst `totals.MAX_DOCUMENTS` are kept."""
    verdicts: dict[str, int] = field(default_factory=lambda: dict.fromkeys(VERDICTS, 0))
    """How many executions have each of the `VERDICTS`, or "race" if handlers of one key overlap."""
    executions: int = 0  # this and the next two count over all logs
    events: int = 0
    problems: int = 0
    resumed: int = 0  # the number of executions whose results an earlier audit had already stored
    engine: str = LOCAL_ENGINE  # where the audit ran, in words
    notes: list[str] = field(default_factory=list)  # remarks that do not affect the verdict
    doubts: list[str] = field(default_factory=list)  # the reasons why the audit is incomplete, each with advice
    logs: list[dict[str, Any]] = field(default_factory=list)  # for each file, how it was read (`ReadStats.as_json`)
    deliveries: int = 0
    deviation: dict[str, Any] | None = None  # the first event that the model (--model) does not allow
    traces: dict[str, list[str]] = field(default_factory=dict)
    """For each execution, the excerpts around its violations, as the contents of trace files."""
    rules: OrderRules = field(default_factory=OrderRules)  # what had to be in order: --key, --skew and so on
    totals: Counter[str] = field(default_factory=Counter)
    """Sums of the documents' fields `early_deliveries`, `races` and `ordered_pairs`, and of each count in their
    `not_compared` and `within_key`. `clocks` counts the executions in which replicas were compared by their times."""
    evidence: Evidence = field(default_factory=Evidence)  # how many pairs of deliveries were compared
    key_field: str | None = None  # without --key: the field that seems to hold keys
    command: str = "precede audit LOG"  # the command line that repeats this audit, for hints
    unread: Sequence[str] = ()  # why each file that seems to be no log was not read
    uses_spark: bool = False
    divided: int = 0  # the executions that Spark has divided among several tasks
    is_semantic: bool = False  # whether the order is that of the dependencies of a semantic model
    codes: frozenset[str] = frozenset()  # those of the `reasons.CAUSES_FIRST` that occur
    is_contested: bool = False  # whether the readings of the logs disagree
    readings: list[dict[str, str]] = field(default_factory=list)  # then: the command for each way (see `readings`)

    @property
    def verdict(self) -> Verdict:
        """The verdict on all logs together."""
        if self.is_contested:
            return Verdict.INCOMPLETE
        if self.verdicts["none"] or self.verdicts["fifo"] or self.verdicts.get("race") or self.deviation:
            return Verdict.VIOLATED
        return Verdict.INCOMPLETE if self.doubts else Verdict.HOLDS


class AuditOptions(NamedTuple):
    """The options for auditing each execution."""

    files: Sequence[str]  # the names of the logs, by index
    diagrams: int  # the most diagrams to draw
    is_stored: bool  # whether the results go to the folder of --out
    is_long: bool = False  # whether there are more than `LONG_LOG_EVENTS` events in all
    words: Vocabulary = Vocabulary()  # the log's verbs for send, receive and deliver
    rules: OrderRules = OrderRules()
    partly_read: frozenset[int] = frozenset()  # the indices of the logs that were only partly understood
    algorithm: ModelChoice | None = None  # the model that the log should follow (--model)
    logs_with_steps: Mapping[int, Path] = {}  # by index: the logs beside which the runtime has recorded its steps
    dependencies: Mapping[str, Dependencies] = {}  # by name: those of the logs of a semantic model
    needs_costs: bool = True  # whether to compute the bytes that ordering algorithms would add
    step_files: Sequence[FileDigest] = ()  # on a cluster: the files of those steps, as the driver sees them
    whole_partitions: int = 2  # on a cluster: an execution with the events of so many partitions still goes to one task


def audit(name: str, table: pa.Table, options: AuditOptions) -> dict[str, Any]:
    """Audit the `EVENTS` rows of one execution, sorted by file and line, and return its row of `PARTS`."""
    analysis = analyse_execution(name, table, options.words, options.rules)
    files = table["file"].unique().to_pylist()
    if any(options.files[file] in options.dependencies for file in files):
        apply_dependencies(analysis, {file: options.dependencies.get(options.files[file], {}) for file in files})
    builder = DocumentBuilder(analysis, options.files)
    needs_diagrams = options.diagrams and (options.is_stored or len(analysis.early))
    drawn = draw_diagrams(builder, options.diagrams) if needs_diagrams else []
    document = builder.document(options.is_long, options.needs_costs)
    document["model"] = options.algorithm and check_conformance(
        analysis, table, options.algorithm, options.files, options.logs_with_steps
    )
    mark_incomplete(document, not options.partly_read.isdisjoint(files))
    if not options.is_stored:
        return build_row(document, drawn)
    return build_row(document, drawn, builder.violation_rows() + builder.race_rows(), format_shiviz_log(analysis))


def build_row(
    document: Json, diagrams: Sequence[Diagram] = (), violations: Sequence[Json] = (), shiviz: str | None = None
) -> dict[str, Any]:
    """Return the row of `PARTS` for an execution."""
    return {
        "execution": document["execution"],
        "document": json.dumps(document),
        "problems": document["problems"],
        "violations": list(violations),
        "diagrams": [diagram.svg for diagram in diagrams],
        "traces": [diagram.trace for diagram in diagrams],
        "shiviz": shiviz,
    }


def mark_incomplete(document: dict[str, Any], is_partly_read: bool) -> None:
    """Change the verdict where "no violation" means little: lines were not understood, or nothing could be compared."""
    is_empty = document["copies"] == document["undelivered"] or document["processes"] < 2
    is_unchecked = is_empty or hides_pairs(document["why_no_pairs"])
    is_violated = document["early_deliveries"] or document["races"]
    if not is_violated and (is_partly_read or document["problem_counts"] or is_unchecked):
        document["verdict"] = "incomplete"
