"""The result of an audit, as the command prints it and as `precede.audit` returns it."""

from __future__ import annotations

import json
from collections.abc import Iterable
from typing import TYPE_CHECKING, Any

from rich.text import Text

from precede.checker.core.result import JobResult
from precede.checker.support.errors import HOLDS, UsageError
from .execution_audit import AuditOutcome
from .report import build_json_report, format_report

if TYPE_CHECKING:
    from precede.checker.core.trace import Trace


class AuditResult(JobResult):
    """The verdict on some logs; true if it `holds`. `details` is None after `follow`, which has only lines of text."""

    def __init__(self, exit_code: int, details: AuditOutcome | None, followed: Iterable[str] = ()) -> None:
        self._exit_code, self.details, self._followed = exit_code, details, list(followed)

    @property
    def exit_code(self) -> int:
        """12 if causal order or the model is violated, 3 if not everything could be checked, else 0."""
        return self._exit_code

    @property
    def holds(self) -> bool:
        """Whether every log was understood, and no violation was found."""
        return self.exit_code == HOLDS

    def __bool__(self) -> bool:
        return self.holds

    @property
    def trace(self) -> Trace | None:
        """The events around one violation of causal order, as a run; None without one, and after `follow`."""
        from precede.checker.core.trace.parser import parse_trace

        texts = [text for texts in self.details.traces.values() for text in texts] if self.details else []
        return parse_trace(json.loads(texts[0])) if texts else None

    def lines(self) -> Iterable[Text | str]:
        """Return the verdict, a table of the executions, the details of each, and how the logs were read."""
        return format_report(self.details) if self.details else self._followed

    def as_json(self) -> dict[str, Any]:
        """Return the JSON object of `precede audit`. Raises UsageError after `follow`."""
        if self.details is None:
            raise UsageError("an audit with follow has no JSON, since that needs the whole log")
        return build_json_report(self.details)
