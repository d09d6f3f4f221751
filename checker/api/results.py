"""`Checked`, the object that `precede.check` and `precede.prove` return, and the writing of a result's traces.

Internally every job gives a `JobResult`. For these two functions it is wrapped in a subclass of `str`, so that a failed
`assert` prints the whole report.
"""

import re
from collections.abc import Iterable
from pathlib import Path
from types import SimpleNamespace
from typing import TYPE_CHECKING, Any, Protocol, Self, TypedDict

from precede.checker.core.job_result import JobResult
from precede.checker.core.result import Result
from precede.checker.support.errors import HOLDS
from precede.checker.support.formats.attributes import ResultAttributes
from precede.checker.support.hooks import html_renderers
from precede.checker.support.stop_reason import StopReason, reason_of
from precede.checker.support.verdicts import Verdict

if TYPE_CHECKING:
    from precede.checker.core.trace import Trace
    from precede.checker.tlc.traces.tla_trace import TlaTrace


def save_trace(trace: Trace | TlaTrace | None, path: str | Path | None) -> bool:
    """Write a trace, if there is one and `path` is given. Return whether a file was written."""
    if path is None or trace is None:
        return False
    from precede.checker.core.trace import Trace, write_trace

    if isinstance(trace, Trace):
        write_trace(trace, path)
    else:
        trace.write(path)
    return True


def save_other_traces(report: JobResult, path: str | Path | None) -> list[Path]:
    """Write the further counterexamples of a random search of replicas beside the first: t-2.json, t-3.json, ...

    Their *variants*, counterexamples that seem to show the same bug, follow as t-1.2.json and so on.
    """
    if not path:
        return []
    first, paths = Path(path), []
    numbered = enumerate(getattr(report, "other_traces", ()), start=2)
    for label, trace in (*numbered, *getattr(report, "variants", ())):
        paths.append(first.with_stem(f"{first.stem}-{label}"))
        save_trace(trace, paths[-1])
    return paths


class PropertyVerdict(Protocol):
    """The verdict on one property."""

    @property
    def name(self) -> str:
        """The name of the property."""

    @property
    def verdict(self) -> str:
        """`holds`, `violated`, `incomplete` or `not applicable`; after `prove`, `proved`, `violated` or `open`."""

    @property
    def trace_length(self) -> int | None:
        """After `check`: the number of steps of the counterexample, or None."""


class CompletedBound(TypedDict):
    """The number of sends that a stopped check has completed, with the verdicts there: in all, and by property."""

    sends: int
    verdict: str
    properties: dict[str, str]
    warnings: list[str]


class Checked(str, ResultAttributes):
    """The result of `check`. It is true exactly if its `exit_code` is 0, as when the properties hold.

    As a string it is the output of the command, so `assert result.holds, result` shows the counterexample. Each field
    of the JSON is an attribute, except `format`, which is the method of a string: read `json["format"]` instead. The
    fields depend on the engine and the kind of search.
    """

    result: Any
    """The engine's own result: a `Result`, unless Z3, directed search, sizes or silence were asked for."""
    json: dict[str, Any]
    """The document of `--json`."""
    trace: Trace | None
    """The counterexample that is shown (for sizes, the run to a largest packet); None without one."""
    exit_code: int
    import_notes = JobResult.import_notes
    model: str
    readings: dict[str, str]
    """For each ambiguous step of the model's paper, the letter of the interpretation that was checked."""
    seconds: float
    complete: bool
    stopped: str | None
    """Why the search ended early, as a sentence; None if it did not."""
    completed: CompletedBound | None
    """After a limit: the largest smaller bound that was explored in full. `result.completed` has its counts too."""
    auto_stopped: str | None
    """With `sends="auto"`: why no larger bound was completed."""
    distinct_states: int | None
    transitions: int | None
    depth: int | None

    @classmethod
    def of(cls, lines: Iterable[object], result: Any, json: dict[str, Any], trace: Trace | None) -> Self:
        """Return a result whose text consists of `lines`."""
        checked = cls("\n".join(str(line) for line in lines))
        checked.result, checked.json, checked.trace = result, json, trace
        return checked

    @classmethod
    def from_report(cls, report: JobResult) -> Self:
        """Return the result for a report. A report that wraps the engine's own result has it as `result`."""
        checked = cls.of([report], getattr(report, "result", report), report.json, report.trace)
        checked.exit_code = report.exit_code
        return checked

    def lines(self) -> list[str]:
        """Return the lines of the text."""
        return self.splitlines()

    def as_json(self) -> dict[str, Any]:
        """Return the document of `--json`."""
        return self.json

    @property
    def holds(self) -> bool:
        """Whether the whole bound was explored, there was something to check, and nothing is violated."""
        return self.verdict == Verdict.HOLDS

    @property
    def verdict(self) -> str:
        """`holds`, `violated`, `incomplete` or `not applicable`; the last one also for sizes, which check nothing."""
        return str(self.json.get("verdict", "not applicable"))

    @property
    def stop_reason(self) -> StopReason | None:
        """Why the search ended early; None if it did not."""
        return reason_of(self.json.get("stopped"))

    @property
    def properties(self) -> dict[str, PropertyVerdict]:
        """The verdict on each property, by name."""
        verdicts: Iterable[Any]
        if isinstance(self.result, Result):
            verdicts = self.result.properties
        else:
            verdicts = (SimpleNamespace(name=name, **item) for name, item in self.json.get("properties", {}).items())
        return {verdict.name: verdict for verdict in verdicts}

    if not TYPE_CHECKING:  # a type checker would take it to mean that every misspelt attribute exists

        def __getattr__(self, name: str) -> Any:
            fields = vars(self).get("json", {})
            if name not in fields:
                raise AttributeError(f"the result has no field {name!r}; it has {', '.join(fields)}")
            return fields[name]

    def __contains__(self, text: object) -> bool:
        """Return whether the text occurs, also across a line break, since long lines are wrapped to the terminal."""
        return super().__contains__(text) or str(text) in re.sub(r"\n *", " ", self)  # type: ignore[operator]

    def __bool__(self) -> bool:
        return self.exit_code == HOLDS

    def __repr__(self) -> str:
        return str(self)

    def _repr_html_(self) -> str:
        return html_renderers[-1](self)  # for notebooks; a hook, since pages belong to a higher layer
