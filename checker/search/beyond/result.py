"""What the samples of a problem have shown, and what they have covered."""

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from typing import Any

from precede.checker.core.properties import property_name
from precede.checker.core.property_records import violation_exit_code
from precede.checker.core.trace.data import Trace
from precede.checker.core.trace.values import MAX_EXACT_INT
from precede.checker.support.errors import PrecedeError
from precede.checker.support.progress import counted, join_with_and
from precede.checker.support.stop_reason import Stopped
from ..failures import FailingRun
from .sample import STALLED, Sample
from .subject import Subject
from .work import Line

MAX_LISTED_NUMBERS = 5


@dataclass
class Samples:
    """The samples `taken`. They end at the first `violation`, or `error` of the model, a program or a property."""

    subject: Subject = field(repr=False, compare=False)
    taken: list[Sample] = field(default_factory=list)
    violation: Trace | None = None
    error: PrecedeError | None = None
    stopped: Stopped | None = None
    """The limit or the signal that has left some untaken."""
    refused_processes: int | None = None
    """The smallest number of processes above the bound's with which the model raises even in the simplest run."""

    @property
    def has_failed(self) -> bool:
        """Whether a run has failed."""
        return bool(self.violation or self.error)

    @property
    def is_final(self) -> bool:
        """Whether no further sample is to be taken."""
        return self.has_failed or bool(self.stopped)

    @property
    def failing_trace(self) -> Trace | None:
        """The run to the violation or the error, if it could be recorded."""
        report = self.error and self.error.report
        return report.bare_trace if isinstance(report, FailingRun) else self.violation

    @property
    def violated(self) -> str | None:
        """The name of the violated property."""
        return self.violation.violation.property if self.violation and self.violation.violation else None

    @property
    def violation_code(self) -> int:
        """The exit code of the violation."""
        return violation_exit_code(
            self.violated, is_lasso=self.violation is not None and self.violation.loop is not None
        )

    @property
    def restrictions(self) -> list[str]:
        """The clause of the verdict for a model that is made for its size."""
        return [f"the model does not run with {self.refused_processes} processes"] if self.refused_processes else []

    @property
    def evaluated(self) -> Counter[str]:
        """For each property, the instances that could have violated it."""
        return sum((sample.evaluated for sample in self.taken), Counter[str]())

    @property
    def has_stalled(self) -> bool:
        """Whether a run has awaited something without end, and without a cycle."""
        return any(sample.stopped == STALLED for sample in self.taken)

    @property
    def lines(self) -> set[Line]:
        """Those of the user's code that have run."""
        return set().union(*(sample.lines for sample in self.taken))

    @property
    def runs(self) -> int:
        """How many runs have got a verdict."""
        return sum(sample.runs for sample in self.taken)

    def list_unreached(self, as_backlog: bool = False) -> list[int]:
        """Return the numbers of the model that no run has passed in its sends, or else in its backlog."""
        subject = self.subject
        reached = max((sample.backlog if as_backlog else sample.sends for sample in self.taken), default=0)
        most = subject.declared.get("sends")
        return sorted(number for number in subject.numbers.limits if number > reached and not (most and number > most))

    def list_unsampled(self) -> list[str]:
        """Return the properties of the problem of which no sampled run had an instance."""
        evaluated = self.evaluated
        return [name for name in map(property_name, self.subject.problem.properties) if not evaluated[name]]

    def list_unreached_lines(self) -> dict[str, list[int]]:
        """Return the lines of the model's and the properties' functions that no run has executed, by file."""
        reached = self.lines
        files: dict[str, set[int]] = {}
        for code in self.subject.code.functions:
            lines = {line for _, _, line in code.co_lines() if line}
            body = {line for line in lines if line > code.co_firstlineno} or lines
            files.setdefault(code.co_filename, set()).update(n for n in body if (code.co_filename, n) not in reached)
        return {file: sorted(lines) for file, lines in sorted(files.items()) if lines}

    def as_json(self) -> dict[str, Any]:
        """Return the field `beyond` of a check, without the failure."""
        samples = [
            {
                "processes": sample.size.processes, "sends": sample.sends, "backlog": sample.backlog,
                "runs": sample.runs, "hops": None, "stopped": sample.stopped,
            }
            for sample in self.taken
        ]  # fmt: skip
        unreached = [number for number in self.list_unreached() if number <= MAX_EXACT_INT]
        omissions = {"declared": self.subject.declared, "unreached": unreached, "unsampled": self.list_unsampled()}
        return {"samples": samples, "refused_processes": self.refused_processes, **omissions}

    def describe_coverage(self) -> str:
        """Say in one line how far samples without a failure have reached, and what they have left out."""
        return "; ".join([self._describe_verdict(), *self._list_omissions()])

    def describe_runs(self) -> str:
        """Return a phrase such as "900 runs with up to 18 processes, 2,000 sends or a backlog of 1,000"."""
        return f"{counted(self.runs, 'run')} with up to {_describe_sizes(one for one in self.taken if one.runs)}"

    def _describe_verdict(self) -> str:
        judged = [sample for sample in self.taken if sample.runs]
        bounds, subject = self.subject.problem.bounds, self.subject
        if not any(sample.size.processes > bounds.processes or sample.sends > bounds.sends for sample in judged):
            return "no larger runs were sampled"
        text = f"also sampled {self.describe_runs()}"
        if slow := [name for name in subject.list_slow_properties() if self.evaluated[name]]:
            sizes = _describe_sizes([sample for sample in judged if not sample.size.is_fast])
            text += f" ({sizes} for {join_with_and(slow)})"
        return f"{text}: none fails"

    def _list_omissions(self) -> Iterator[str]:
        if unsampled := self.list_unsampled():
            yield f"not sampled: {', '.join(unsampled)}"
        if self.has_stalled:
            yield "some runs never came to rest, and have no verdict"
        if declared := self.subject.declared:
            yield f"the class declares {join_with_and([f'{name} = {limit}' for name, limit in declared.items()])}"
        if unreached := self.list_unreached():
            yield f"no run reached the model's {_list_numbers(unreached)}"


def _describe_sizes(samples: Iterable[Sample]) -> str:
    sizes = [(sample.size.processes, sample.sends, sample.backlog) for sample in samples]
    processes, sends, backlog = (max(column) for column in zip((0, 0, 0), *sizes, strict=True))
    if backlog < 2:
        return f"{processes} processes or {counted(sends, 'send')}"
    return f"{processes} processes, {counted(sends, 'send')} or a backlog of {backlog:,}"


def _list_numbers(numbers: Sequence[int]) -> str:
    texts = [f"{n:,}" if n < 10**10 else f"2**{n.bit_length() - 1}" + "+" * (n.bit_count() > 1) for n in numbers]
    if len(texts) > MAX_LISTED_NUMBERS + 1:
        texts[MAX_LISTED_NUMBERS:] = [f"{len(texts) - MAX_LISTED_NUMBERS} larger ones"]
    return f"number{'s' * (len(texts) > 1)} {join_with_and(texts)}"
