"""The job behind `precede claims` and `precede.claims`: decides the papers' claims anew, and reports the verdicts.

`run_claims` selects rows of the registry, a `Session` runs their evidence, and a `ClaimsReport` has the verdicts.
"""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any

from precede.checker.api.claim_options import ClaimsOptions
from precede.checker.api.job_outputs import guard_outputs
from precede.checker.api.jobs import library_call, probe_folder
from precede.checker.core.job_result import JobResult
from precede.checker.render.report import format_table
from precede.checker.support.arguments import explain_arguments
from precede.checker.support.errors import VIOLATED, PrecedeError
from precede.checker.support.hooks import evidence_parsers
from precede.checker.support.options import build_options, several
from precede.checker.support.progress import STARTING, ProgressLine, counted, text_callback
from precede.checker.support.verdicts import Verdict
from .counterexample_files import KINDS, write_counterexample
from .loader import load_registry, select_rows
from .report import Difference, detail_lines, summary_table, verdicts_to_json
from .result_cache import ResultCache
from .rows import RegistryRow
from .session import DecidedRow, Session
from .tasks import DEFAULT_Z3_SEEDS, TaskContext

PAPER_PREFIXES = {"ks": "KS", "jang": "J", "gk": "GK", "sa": "SA"}
MAX_DETAILED_ROWS = 30
"""The text has the evidence of each row only if ids select at most this many."""


@dataclass(repr=False)
class ClaimsReport(JobResult):
    """The claims and readings that were `decided`, each with its `row` of the registry and its `verdict`."""

    options: ClaimsOptions
    session: Session  # has the selected rows, and counts the runs that they need and those that were cached
    decided: list[DecidedRow] = field(default_factory=list)
    interrupted: bool = False  # Ctrl-C ended the job before all rows were decided
    witnesses: dict[str, str] = field(default_factory=dict)
    """The files of the counterexamples that were written, by the id of the row."""
    trace = None  # other jobs have one counterexample; here each row has its own

    @property
    def differences(self) -> list[Difference] | None:
        """With `check`: the id, the field, the expected and the found value wherever the registry differs."""
        if not self.options.check:
            return None
        return [(each.row.id, *difference) for each in self.decided for difference in each.differences()]

    @property
    def failure_codes(self) -> list[int]:
        """12 for a difference from the registry."""
        return [VIOLATED]

    @property
    def verdict(self) -> str:
        """With `check`, `agree` or `disagree`. Otherwise the worst of the rows: `refuted`, `open`, `holds` up to a
        bound, or `proved`. It is `incomplete` after Ctrl-C, and without `check` if `quick` left a row undecided."""
        verdicts = {each.verdict for each in self.decided if each.deciding}
        all_were_run = bool(self.decided) and all(each.deciding for each in self.decided)
        if self.differences:
            return Verdict.DISAGREE
        if Verdict.REFUTED in verdicts and not self.options.check:
            return Verdict.REFUTED
        if self.interrupted or not (all_were_run or self.options.check):
            return Verdict.INCOMPLETE
        if self.options.check:
            return Verdict.AGREE
        if Verdict.OPEN in verdicts:
            return Verdict.OPEN
        return Verdict.PROVED if verdicts == {Verdict.PROVED} else Verdict.HOLDS

    def lines(self) -> Iterator[object]:
        """Yield the verdict on each row, and the differences from the registry."""
        options, session, total = self.options, self.session, len(self.session.rows)
        if options.ids and total <= MAX_DETAILED_ROWS:
            for each in self.decided:
                yield from (*detail_lines(each), "")
        yield from format_table(summary_table(self.decided), right=(3, 5))
        if (differences := self.differences) is not None:
            yield f"\n{counted(len(self.decided), 'row')}, {counted(len(differences), 'difference')} from the registry"
            for id, name, expected, found in differences:
                yield f"  {id}, {name}: expected {expected}, found {found}"
        if self.interrupted:
            yield f"\nincomplete: interrupted; {len(self.decided)} of {total} rows were decided"
        if session.taken_over:
            yield f"{session.taken_over:,} of {session.runs:,} runs were taken from {options.keep}"
        if options.witnesses is not None:
            yield f"\n{len(self.witnesses)} refuting runs written to {options.witnesses}"

    def as_json(self) -> dict[str, Any]:
        """Return the JSON object of `precede claims`."""
        return verdicts_to_json(
            self.options.kind, self.decided, self.differences, quick=self.options.quick, complete=not self.interrupted,
            code=self.exit_code, trace_paths=self.witnesses,
        )  # fmt: skip


def find_rows(options: ClaimsOptions) -> list[RegistryRow]:
    """Return the rows of the registry that the options select. Raises UsageError for an unknown id."""
    kind = options.kind
    rows = [row for row in load_registry() if kind == "all" or row.is_claim == (kind == "claims")]
    return list(select_rows(rows, options.ids))


def find_listed_rows(options: ClaimsOptions) -> list[RegistryRow]:
    """Like `find_rows`, but the name of a paper's model, such as ks, selects that paper's claims and readings."""
    if options.only_readings:
        return find_rows(options)
    ids: list[str] = []
    for word in options.ids:
        prefix = PAPER_PREFIXES.get(word.lower())
        ids += [f"C-{prefix}-", f"{prefix}-"] if prefix else [word]
    return find_rows(replace(options, ids=tuple(ids)))


def run_claims(options: ClaimsOptions, progress: ProgressLine | None = None) -> ClaimsReport:
    """Decide the selected rows; after Ctrl-C, return those that are decided. Raises a PrecedeError for a mistake."""
    rows, show = find_rows(options), text_callback(progress)
    probe_folder(options.witnesses, "--witnesses", {row.id + end: kind for row in rows for end, kind in KINDS.items()})
    cache = None if options.keep is None else ResultCache(Path(options.keep))
    session = Session(
        rows,
        TaskContext(show, seeds=1 if options.quick else DEFAULT_Z3_SEEDS),
        quick=options.quick,
        kept=cache,
        # A run that is cached may serve other rows later, so it also checks the properties that those need.
        also=() if options.ids or cache is None else load_registry(),
        # Workers return no traces, so counterexamples would have to be searched for again.
        side_by_side=options.witnesses is None,
        task_of=evidence_parsers[-1],  # the command line's parser, which this layer cannot import
    )
    report = ClaimsReport(options, session)
    show(STARTING)
    try:
        for each in session.decide():
            report.decided.append(each)  # one by one, so that the rows so far survive Ctrl-C
    except KeyboardInterrupt:
        report.interrupted = True
    if options.witnesses is not None:
        _write_witnesses(report, Path(options.witnesses))
    return report


def _write_witnesses(report: ClaimsReport, folder: Path) -> None:
    try:
        for each in report.decided:
            if (file := write_counterexample(each, folder)) is not None:
                report.witnesses[each.row.id] = str(file)
    except PrecedeError as error:
        error.report = report  # the verdicts are not lost
        raise


@explain_arguments
def claims(
    ids: Iterable[str] | str = (),
    *,
    check: bool = False,
    quick: bool = False,
    witnesses: str | Path | None = None,
    keep: str | Path | None = None,
    readings: bool = False,
    all: bool = False,
) -> ClaimsReport:
    """Decide the papers' claims, and the readings of their ambiguous steps, by exploration, Z3, TLC or simulation.

    An id names a claim ("C-KS-T4") or a reading ("KS-2a"), or is the beginning of several ids; without any, all claims
    are decided. The options are those of `precede claims`. A mistake raises a `PrecedeError`.
    """
    options = build_options(ClaimsOptions, locals() | {"ids": several(ids)})
    with guard_outputs(locals()), library_call():
        report = run_claims(options)
    if report.interrupted:
        raise KeyboardInterrupt
    return report
