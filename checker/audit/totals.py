"""Add up the results of an audit's executions, in bounded memory.

The order in which they arrive depends on the engine, so it must not matter. A reason or a deviation from the model is
that of the first execution by name, and the documents and traces that are kept are those of the worst executions.
"""

from collections.abc import Sequence
from typing import NamedTuple

from .execution_audit import NO_COSTS_NOTE, AuditOutcome
from .output.document_types import ExecutionDocument
from .output.report import severity
from .reasons import explain_execution
from .replay.findings import FOLLOWS, UNDECIDED

MAX_DOCUMENTS = 1000
"""The number of execution documents that a large result is cut down to. --out has all of them."""


class _Reason(NamedTuple):
    execution: str
    text: str


class _Excerpts(NamedTuple):
    """The events around the violations of an execution, as trace files. They sort by its `severity`."""

    severity: tuple[int, bool, str]
    execution: str
    traces: Sequence[str]


class Totals:
    """Fills in an `AuditOutcome`, which gets at most `max_traces` traces."""

    def __init__(self, result: AuditOutcome, max_traces: int) -> None:
        self._result, self._max_traces = result, max_traces
        self._reasons: dict[str, _Reason] = {}  # by code
        self._excerpts: list[_Excerpts] = []
        self._deviating_execution: str | None = None

    def add(self, document: ExecutionDocument, traces: Sequence[str]) -> None:
        """Add one execution."""
        name = document["execution"]
        self._add_counts(document)
        self._result.divided += NO_COSTS_NOTE in document["notes"]
        for code, text in explain_execution(document).items():
            reason = _Reason(name, text)
            self._reasons[code] = min(reason, self._reasons.get(code, reason))
        is_first = self._deviating_execution is None or name < self._deviating_execution
        if is_first and (model := document["model"]) and model["verdict"] not in (FOLLOWS, UNDECIDED):
            self._deviating_execution, self._result.deviation = name, model
        if document["early_deliveries"] and traces:
            self._add_excerpts(_Excerpts(severity(document), name, traces))
        self._result.documents.append(document)
        if len(self._result.documents) > 2 * MAX_DOCUMENTS:
            self._keep_worst_documents()

    def finish(self) -> dict[str, str]:
        """Complete the outcome, and return one reason for each code of `reasons.CAUSES_FIRST` that occurs."""
        result = self._result
        result.traces = {one.execution: list(one.traces) for one in self._excerpts}
        if result.executions > 2 * MAX_DOCUMENTS:
            self._keep_worst_documents()
        result.documents.sort(key=lambda document: document["execution"])
        return {code: reason.text for code, reason in self._reasons.items()}

    def _add_counts(self, document: ExecutionDocument) -> None:
        result = self._result
        result.executions += 1
        result.events += document["events"]
        result.deliveries += document["copies"] - document["undelivered"]
        result.problems += sum(document["problem_counts"].values())
        result.verdicts[document["verdict"]] = result.verdicts.get(document["verdict"], 0) + 1
        result.totals.update(
            document["not_compared"] | (document["within_key"] or {}),
            early_deliveries=document["early_deliveries"],
            races=document["races"],
            ordered_pairs=document["ordered_pairs"],
            clocks=document["compares_clocks"],
        )
        result.evidence.add(document["execution"], document["ordered_pairs"], document["why_no_pairs"])

    def _add_excerpts(self, excerpts: _Excerpts) -> None:
        candidates, room = sorted([*self._excerpts, excerpts]), self._max_traces
        self._excerpts = []
        for one in candidates:
            if room > 0:
                self._excerpts.append(one._replace(traces=one.traces[:room]))
            room -= len(one.traces)

    def _keep_worst_documents(self) -> None:
        self._result.documents.sort(key=severity)
        del self._result.documents[MAX_DOCUMENTS:]
