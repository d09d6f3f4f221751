"""The result of a random search, and its text: a numbered list of the violations, the worst first."""

from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from typing import Any

from rich.text import Text

from precede.checker.core.bounds import ReplicaBounds
from precede.checker.core.result import Detail
from precede.checker.core.trace.values import printable
from precede.checker.render.check_report import result_lines
from precede.checker.render.report import STYLES, fit_lines
from precede.checker.render.run_report import counterexample_lines
from precede.checker.support.progress import counted, join_with_and
from .counterexamples import Counterexample
from .known import Status
from .outcome import ReplicaOutcome, ReplicaResult

MAX_NAMED_OPERATIONS = 8


@dataclass(frozen=True)
class SampleResult(ReplicaResult):
    """`clusters` has the violations by their probable cause. `known` has the status of each file of `--known`.

    It `is_accepted` if it was asked only for new violations, has none, and leaves no doubt about that. Its verdict
    stays "incomplete", as it has tried only some runs.
    """

    clusters: tuple[tuple[Counterexample, ...], ...] = ()
    known: dict[str, Status] = field(default_factory=dict)
    is_accepted: bool = False

    def label_violations(self) -> dict[str, Counterexample]:
        """Return the violations by their labels: "1" for the first, "1.2" for its first variant."""
        labelled = {}
        for number, cluster in enumerate(self.clusters, 1):
            for index, violation in enumerate(cluster, 1):
                label = f"{number}.{index}" if index > 1 else str(number)
                labelled[label] = violation
        return labelled

    def as_json(self) -> dict[str, Any]:
        """Return the versioned document of `--json`."""
        violations = [
            {"label": label, "kind": one.harm, "property": one.name, "description": one.describe()}
            for label, one in self.label_violations().items()
        ]
        return super().as_json() | {"violations": violations, "known": self.known}


@dataclass(frozen=True)
class SampleOutcome(ReplicaOutcome):
    """The outcome of a random search."""

    result: SampleResult

    def lines(self) -> list[Text]:
        """Return the list of violations, the known traces, the run of the first violation, and what was covered."""
        result = self.result
        if not result.clusters and not result.is_accepted:
            return [*super().lines(), *fit_lines(_describe_known(result))]
        lines = fit_lines([_summarize(result), *_list_violations(result)], hang=3)
        lines += fit_lines(_describe_known(result))
        if result.clusters:
            run = counterexample_lines(result.clusters[0][0].trace, self.verbose)
            lines += [Text(), Text("the run of violation 1:"), *run]
        coverage = result_lines(result, result.program or "") if self.verbose else _describe_coverage(result)
        return [*lines, Text(), *fit_lines(coverage)]


def _summarize(result: SampleResult) -> Text:
    if not result.clusters:
        return Text("no new violation was found")
    harms = Counter(cluster[0].harm for cluster in result.clusters)
    found = join_with_and([counted(number, harm) for harm, number in harms.items()])
    return Text(f"violated: {found}{', besides the known ones' if result.known else ''}", style=STYLES["violated"])


def _list_violations(result: SampleResult) -> Iterator[str]:
    for number, (first, *variants) in enumerate(result.clusters, 1):
        yield f"{number}. {printable(first.describe())}"
        for index, other in enumerate(variants, 2):
            # The grouping is only a guess, so it must not hide another error.
            text = other.describe() if other.failure.error and other.kind != first.kind else other.summarize()
            guess = "perhaps only a consequence" if other.is_consequence else "probably the same bug"
            yield f"   {number}.{index}, {guess}: {printable(text)}"


def _describe_known(result: SampleResult) -> Iterator[str]:
    for status, number in Counter(result.known.values()).items():
        files = ", ".join(file for file in result.known if result.known[file] == status)
        yield f"known, {status}: {counted(number, 'trace') if status == 'still fails' else printable(files)}"


def _describe_coverage(result: SampleResult) -> Iterator[str]:
    bounds = result.bounds
    assert isinstance(bounds, ReplicaBounds)
    text = bounds.describe()
    if len(bounds.operations) > MAX_NAMED_OPERATIONS:
        text = replace(bounds, operations=(f"{len(bounds.operations)} kinds",)).describe()
    yield f"{result.model}: {result.program}; random runs of {text}"
    if result.stopped:
        yield f"the search ended: {result.stopped}"
    yield from (f"note: {note}" for note in result.notes if not isinstance(note, Detail))
