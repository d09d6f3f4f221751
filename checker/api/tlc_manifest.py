"""Repeating the recorded runs of TLC: the result of `precede tlc --all`, and the function `precede.tlc_all`.

The *manifest*, tla/manifest.toml, lists runs of the TLA+ model checker TLC on the bundled specifications, each with the
verdict and the counts to expect. This job does each run with TLC and with precede, and compares all three.
"""

from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path
from typing import Any

from precede.checker.core.job_result import JobResult
from precede.checker.render.report import format_table
from precede.checker.support.arguments import explain_arguments
from precede.checker.support.java import find_jar, find_java
from precede.checker.support.options import Duration, FilePath, require_allowed, several
from precede.checker.tlc.cross_check import manifest_runs
from precede.checker.tlc.cross_check.manifest import ManifestEntry, read_manifest
from .jobs import library_call


class ManifestReport(JobResult):
    """The result of `tlc_all`: the selected `runs` of the manifest, and the `outcomes` of those that are done."""

    trace = None

    def __init__(self, wanted: Sequence[str], time_limit: float | None, jar: str | Path | None) -> None:
        """Select the runs by name, model or size. Raises UsageError, or EnvironmentProblem without Java or TLC."""
        self.runs = manifest_runs.select_runs(read_manifest(), wanted)
        self.outcomes: list[manifest_runs.EntryResult] = []
        find_java(find_jar(jar))  # this only raises if one of them is missing
        self._time_limit, self._jar = time_limit, None if jar is None else Path(jar)
        self._widths = manifest_runs.compute_column_widths(self.runs)

    def execute(self, run: ManifestEntry) -> None:
        """Do one of the `runs`, and add its outcome. `tlc_all` has done that already."""
        self.outcomes.append(manifest_runs.run_entry(run, self._time_limit, jar=self._jar))

    @property
    def verdict(self) -> str:
        """`agree` if all runs are as expected, `disagree` if one is not, and else `incomplete`."""
        return manifest_runs.decide_verdict(self.outcomes, len(self.runs))

    def format_row(self, outcome: manifest_runs.EntryResult | None) -> object:
        """Return the line of the table for an outcome, or its header for None. The columns have fixed widths."""
        cells = manifest_runs.COLUMN_TITLES if outcome is None else manifest_runs.format_row(outcome)
        return format_table([cells], right=manifest_runs.NUMERIC_COLUMNS, widths=self._widths)[0]

    def summarize(self) -> str:
        """Return the last line of the text."""
        as_expected = sum(not outcome.differences for outcome in self.outcomes)
        return f"{len(self.outcomes)} of {len(self.runs)} runs done, {as_expected} as expected"

    def lines(self) -> Iterator[object]:
        """Yield the table and the summary."""
        yield from map(self.format_row, [None, *self.outcomes])
        yield f"\n{self.summarize()}"

    def as_json(self) -> dict[str, Any]:
        """Return the JSON object of `precede tlc --all`."""
        return manifest_runs.runs_json(self.outcomes)


@explain_arguments
def tlc_all(
    wanted: Iterable[str] | str = (), *, time_limit: float | None = None, jar: str | Path | None = None
) -> ManifestReport:
    """Let TLC do the runs of tla/manifest.toml, and compare each with the manifest and with precede. Needs Java.

    This is `precede tlc --all`. `wanted` selects runs by name, by model, or by size ("small", "large", "fails",
    "generated"), and `time_limit`, in seconds, applies to each run. A mistake raises a `PrecedeError`.
    """
    if time_limit is not None:
        require_allowed("time_limit", time_limit, Duration())
    if jar is not None:
        require_allowed("jar", jar, FilePath())
    with library_call():
        report = ManifestReport(list(map(str, several(wanted))), time_limit, jar)
        for run in report.runs:
            report.execute(run)
    return report
