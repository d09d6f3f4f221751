"""The results of a study, read from its folder: its tables, the verdicts on the paper's claims, and its figures.

The claims are what Jang et al. say of their figures. They are evaluated for each point group of the studies jang and
prs. In the latter, a group is one PRS form: a choice of readings.
"""

from collections.abc import Iterator, Sequence
from typing import Any

from rich.text import Text

from precede.checker.core.job_result import MeasurementResult
from precede.checker.render.report import format_table
from precede.checker.spark.storage import StoragePath
from precede.checker.support.formats import STUDY_CLAIMS
from ..outcome import HEADERS_NOTE
from . import study_plots
from .claims import CLAIMS, evaluate_claims
from .plotting import SENDER_BYTES_NOTE
from .result_tables import NO_SENDS_NOTE, UNMEASURED, build_tables, claim_groups
from .study_folder import count_missing_points, load_rows


class StudyReport(MeasurementResult):
    """The finished points of the study in `folder`; with `base_only`, only those under the paper's own loads."""

    trace = None

    def __init__(self, folder: StoragePath, base_only: bool = False) -> None:
        self.folder = folder
        self.settings, self.rows, self.missing = load_rows(folder, base_only)  # `missing` counts the unfinished points
        self.missing_by_group = count_missing_points(self.settings, self.rows)
        study = self.settings.study
        # A PRS form is compared with the base group, so it needs those points too.
        missing_base = self.missing_by_group.get("base", 0) if study == "prs" else 0
        self.claims = {
            group: evaluate_claims(rows, self.missing_by_group.get(group, 0) + missing_base)
            for group, rows in claim_groups(study, self.rows).items()
        }
        self.tables = build_tables(study, self.rows) if len(self.rows) else []

    def draw_figures(self, variations: bool) -> Sequence[StoragePath]:
        """Write the figures as SVG, PNG and CSV, and return the files. `variations` adds Jang's varied loads."""
        study = self.settings.study
        rows = self.rows.where(group="base") if study == "jang" and not variations else self.rows
        folder = self.folder / "figures"
        return study_plots.draw_figures(study, rows, folder, self.missing_by_group) if len(self.rows) else []

    @property
    def is_complete(self) -> bool:
        """Whether the study has all its points."""
        return not self.missing

    def lines(self) -> Iterator[Text | str]:
        """Yield the tables, and the verdicts on the claims under the base load and under each variation."""
        yield from self._heading_lines()
        if self.tables:
            yield from self._table_lines()
        if self.claims:
            yield from self._claim_lines()

    def _heading_lines(self) -> Iterator[Text | str]:
        settings = self.settings
        part = " (only the paper's own points)" if settings.base_only else ""
        seeds = "one seed" if settings.seeds == 1 else f"{settings.seeds} seeds"
        yield f"study {settings.study}{part}, scale {settings.scale:g}, {seeds}, {len(self.rows)} points"
        yield from (f"smaller than that: {limit}" for limit in settings.limits())
        if settings.seeds > 1:
            yield "means over seeds with half their 95 % confidence intervals"
        else:
            yield "figures of one seed have no interval, so no claim is decided"
        if self.missing:
            yield Text(f"incomplete: {self.missing} points are missing", style="bold yellow")

    def _table_lines(self) -> Iterator[Text | str]:
        study = self.settings.study
        for table in self.tables:
            yield f"\n{table.title}"
            yield from format_table(table.rows, right=range(1, len(table.rows[0])))
        if any(UNMEASURED in row for table in self.tables for row in table.rows) and len(self.rows.where(sends=0)):
            yield f"\n{NO_SENDS_NOTE}"
        if study != "gk":  # which compares only waits
            exception = " The last tables add those of extra messages." if study == "sa" else ""
            yield f"\n{HEADERS_NOTE}{exception}"
        if study in ("ks", "sa"):
            yield SENDER_BYTES_NOTE

    def _claim_lines(self) -> Iterator[Text | str]:
        """Yield the claims in full for the base group, if there is one, then a table of verdicts for all groups."""
        short_ids = [claim.id.removeprefix("C-J-") for claim in CLAIMS]
        if "base" in self.claims:
            yield "\nclaims, at the rates and delays of the base (delays exponential, mean 0.1 s)"
            for claim, result in zip(CLAIMS, self.claims["base"], strict=True):
                yield f"  {result.verdict}: {claim.statement} ({claim.id})"
                yield f"    test: {claim.criterion}"
                yield f"    measured: {result.figures}"
            yield "\nclaims where what the paper does not say is varied"
        else:
            yield "\nclaims by form of PRS"
            yield from (f"  {id}: {claim.statement}" for id, claim in zip(short_ids, CLAIMS, strict=True))
        verdicts = [[group, *(result.verdict for result in results)] for group, results in self.claims.items()]
        yield from format_table([["", *short_ids], *verdicts])

    def as_json(self) -> dict[str, Any]:
        """Return the JSON object of `precede study claims`."""
        return STUDY_CLAIMS.document(
            study=self.settings.study,
            scale=self.settings.scale,
            seeds=self.settings.seeds,
            base_only=self.settings.base_only,
            limits=self.settings.limits(),
            missing=self.missing,
            claims=[{"group": group, **vars(result)} for group, results in self.claims.items() for result in results],
            tables=[table._asdict() for table in self.tables],
            exit_code=self.exit_code,
        )
