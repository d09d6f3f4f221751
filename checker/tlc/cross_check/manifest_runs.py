"""`precede tlc --all`: runs the entries of tla/manifest.toml, and checks that TLC, precede and the manifest agree."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from precede.checker.core.limits import Limits
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.problem import STATE_SEARCH, Problem
from precede.checker.core.properties import select_properties
from precede.checker.render.report import explain_incomplete
from precede.checker.search.dispatch import model_check
from precede.checker.support.errors import UsageError
from precede.checker.support.formats import RUNS
from precede.checker.support.stop_reason import raise_if_interrupted
from precede.checker.support.verdicts import Verdict
from ..common.process import OnProgress
from .comparison import align_vacuity, compare_results
from .manifest import ManifestEntry
from .result import TlcResult
from .runner import run_tlc
from .specification import Specification, generate_modules

SHORT_SEARCH, SHORT_TEMPORAL_SEARCH = 50_000, 900
"""TLC checks so many transitions within seconds, before Java's optimising compiler pays. So it does a failing run."""


@dataclass(frozen=True)
class EntryResult:
    """TLC's result for one entry, and its `differences` from the manifest and from precede.

    `incomplete` lists the differences that only say that a search did not finish.
    """

    run: ManifestEntry
    tlc: TlcResult
    differences: tuple[str, ...]
    incomplete: tuple[str, ...] = ()

    @property
    def disagrees(self) -> bool:
        """Whether there is a difference other than an unfinished search."""
        return len(self.differences) > len(self.incomplete)

    def as_json(self) -> dict[str, Any]:
        """Return one entry of `runs` in the JSON of `precede tlc --all`."""
        return {
            "name": self.run.name,
            "model": self.run.model,
            "expected": self.run.verdict,
            "verdict": self.tlc.verdict,
            "violated": self.tlc.violated_property,
            "trace_length": self.tlc.trace_length,
            "distinct_states": self.tlc.distinct_states,
            "transitions": self.tlc.transitions,
            "depth": self.tlc.depth,
            "seconds": round(self.tlc.seconds, 3),
            "differences": list(self.differences),
            "tlc": self.tlc.version,
        }


def select_runs(runs: Sequence[ManifestEntry], wanted: Sequence[str]) -> list[ManifestEntry]:
    """Return the runs whose name, model or size is wanted; all if none is. Raises UsageError for an unknown word."""
    words, labels = [word.lower() for word in wanted], [{run.name.lower(), run.model, run.size} for run in runs]
    for word in words:
        if not any(word in names for names in labels):
            raise UsageError(f"{word} is no run of the manifest, and no model or size of one: see tla/manifest.toml")
    return [run for run, names in zip(runs, labels, strict=True) if not words or names & set(words)]


def run_entry(
    run: ManifestEntry, time_limit: float | None = None, on_progress: OnProgress | None = None, jar: Path | None = None
) -> EntryResult:
    """Run one entry with TLC (one worker) and with precede, and compare the results.

    Raises the errors of `run_tlc`, and KeyboardInterrupt if Ctrl-C or SIGTERM ended either search.
    """
    loaded = run.loaded
    calls = ModelCalls(loaded, run.bounds)
    properties = select_properties(run.properties, loaded.model, run.model)
    problem = Problem(calls, run.bounds, properties, search=STATE_SEARCH, limits=Limits(seconds=time_limit))
    with Specification(problem, generate_modules(problem) if run.is_generated else None).active():
        tlc_result = run_tlc(
            run.model, loaded.readings, run.bounds, run.properties, settings=loaded.settings, temporal=run.temporal,
            time_limit=time_limit, on_progress=on_progress, jar=jar,
            is_short=(run.transitions or 0) <= (SHORT_TEMPORAL_SEARCH if run.temporal else SHORT_SEARCH),
        )  # fmt: skip
    raise_if_interrupted(tlc_result.stopped)
    own_result = model_check(problem, on_progress)
    raise_if_interrupted(own_result.stopped)
    tlc_result = align_vacuity(own_result, tlc_result)
    incomplete = []
    if tlc_result.verdict == Verdict.INCOMPLETE:
        incomplete.append(f"incomplete: {tlc_result.stopped}")
    if own_result.verdict == Verdict.INCOMPLETE:
        incomplete.append(f"precede is incomplete: {explain_incomplete(own_result)}")
    rows = compare_results(own_result, tlc_result)
    differences = [*incomplete, *_diff_with_manifest(run, tlc_result)]
    differences += [f"{row.what}: precede {row.ours}, TLC {row.tlc}" for row in rows if row.equal is False]
    return EntryResult(run, tlc_result, tuple(differences), tuple(incomplete))


def _diff_with_manifest(run: ManifestEntry, found: TlcResult) -> Iterator[str]:
    """Yield each difference between TLC's result and the manifest's expectation."""
    if found.verdict == Verdict.INCOMPLETE:
        return
    both_hold = found.verdict == run.verdict == Verdict.HOLDS
    both_violated = found.verdict == run.verdict == Verdict.VIOLATED
    for quantity, expected, value, is_comparable in (
        ("verdict", run.verdict, found.verdict, True),
        ("violated", run.violated, found.violated_property, both_violated),
        ("length", run.length, found.trace_length, both_violated and found.is_shortest),
        ("states", run.states, found.distinct_states, both_hold),
        ("transitions", run.transitions, found.transitions, both_hold),
        ("depth", run.depth, found.depth, both_hold),
    ):
        if is_comparable and expected != value:
            yield f"{quantity}: the manifest {expected}, TLC {value}"


def runs_json(outcomes: Sequence[EntryResult]) -> dict[str, Any]:
    """Return the JSON object of `precede tlc --all`."""
    agree = all(not outcome.differences for outcome in outcomes)
    return RUNS.document(agree=agree, runs=[outcome.as_json() for outcome in outcomes])


def decide_verdict(outcomes: Sequence[EntryResult], requested: int) -> Verdict:
    """Return whether all `requested` runs are as expected; "incomplete" if none differs, but one has not finished."""
    if any(outcome.disagrees for outcome in outcomes):
        return Verdict.DISAGREE
    finished = [outcome for outcome in outcomes if not outcome.incomplete]
    return Verdict.AGREE if len(finished) == requested else Verdict.INCOMPLETE


COLUMN_TITLES = ("run", "readings", "TLC finds", "distinct states", "transitions", "depth", "seconds", "")
NUMERIC_COLUMNS = (3, 4, 5, 6)
"""The columns of the table that hold numbers, and are aligned right."""


def compute_column_widths(runs: Sequence[ManifestEntry]) -> list[int]:
    """Compute the column widths from the expected results, so that each row can be printed at once."""
    rows = []
    for run in runs:
        cells = _format_cells(run, run.verdict, run.violated, run.length, (run.states, run.transitions, run.depth))
        rows.append([*cells, "1,000.0", ""])
    return [max(map(len, column)) for column in zip(COLUMN_TITLES, *rows, strict=True)]


def format_row(outcome: EntryResult) -> list[str]:
    """Return the table row for one entry's result."""
    found = outcome.tlc
    counts = found.distinct_states, found.transitions, found.depth
    cells = _format_cells(outcome.run, found.verdict, found.violated_property, found.trace_length, counts)
    return [*cells, f"{found.seconds:,.1f}", "; ".join(outcome.differences) or "as expected"]


def _format_cells(
    run: ManifestEntry, verdict: str, violated: str | None, length: int | None, counts: Sequence[int | None]
) -> list[str]:
    """Return the cells of a row, up to the depth column."""
    if verdict == Verdict.VIOLATED:
        verdict = f"{violated} violated" + ("" if length is None else f", {length} steps")
    count_cells = [f"{count:,}" if verdict == Verdict.HOLDS and count is not None else "" for count in counts]
    return [run.name, " ".join((*run.readings, *run.settings)), verdict, *count_cells]
