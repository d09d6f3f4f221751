"""`precede assumptions` and `precede.assumptions`: the table of the channels and faults that algorithms tolerate.

A row is a model, a column is one assumption about the network, and a cell is the verdict of a small check. The cells of
the built-in models take minutes, so they ship in a file, the *stored table*, and are computed only on request.
"""

from collections.abc import Iterable, Iterator, Sequence
from contextlib import nullcontext
from dataclasses import dataclass, replace
from pathlib import Path
from typing import TYPE_CHECKING, Any

from precede.checker.core.job_result import MeasurementResult
from precede.checker.core.loading import load_model
from precede.checker.core.problem_options import AnyModel, Property
from precede.checker.core.property_records import violation_exit_code
from precede.checker.support.arguments import explain_arguments
from precede.checker.support.errors import VIOLATED, UsageError
from precede.checker.support.options import (
    FilePath,
    Integer,
    build_options,
    option,
    option_like,
    refuse_options,
    several,
    validate,
)
from precede.checker.support.output_kinds import ASSUMPTIONS
from precede.checker.support.outputs import has_signature, write_output
from precede.checker.support.progress import STARTING, ProgressLine, text_callback
from precede.checker.support.verdicts import Verdict
from precede.models.catalog import CATALOG
from .check_options import CheckOptions
from .job_outputs import guard_outputs
from .jobs import label_models, library_call

if TYPE_CHECKING:
    from precede.checker.analyses.assumptions import Cell, Table
    from precede.checker.replicas.assumptions import ReplicaAssumptions

REPLICA_FIELDS = ("program", "answer_limit", "replica", "operations", "writers", "processes", "properties")
"""The options that apply only to a replica."""


@dataclass(frozen=True, kw_only=True)
class AssumptionsOptions:
    """The options of `precede assumptions`. Raises UsageError for options that conflict."""

    models: tuple[AnyModel, ...] = ()
    sends: int | None = option(
        None, "Compute every cell with at most N sends.  [default: as in the stored table]", Integer(), "N"
    )
    check: bool = option(False, "Compute the cells and compare them with the stored table.")
    write: str | Path | None = option(
        None, "Compute the cells and update them in the table in FILE.", FilePath(), "FILE"
    )
    program: str | Path | Sequence[str | Path] | None = option_like(CheckOptions, "program")
    answer_limit: float | None = option_like(CheckOptions, "answer_limit")
    replica: type | str | Path | None = option_like(CheckOptions, "replica")
    operations: tuple[str, ...] = option_like(CheckOptions, "operations")
    writers: int | None = option_like(CheckOptions, "writers")
    processes: int | None = option(None, "The number of replicas.  [default: 3]", Integer(), "N")
    properties: tuple[Property, ...] = option_like(
        CheckOptions, "properties", help="For replicas: Convergence, or path.py:name for your own; may be repeated."
    )

    def __post_init__(self) -> None:
        validate(self)
        if not self.is_about_replica:
            refuse_options(self, REPLICA_FIELDS, "needs --program or --replica")
        elif self.models or self.check or self.write:
            raise UsageError("--program and --replica cannot be used with a MODEL, --check or --write")
        if self.check and self.sends is not None:
            raise UsageError("--check and --sends exclude each other: --check uses the bounds of the stored table")

    @property
    def is_about_replica(self) -> bool:
        """Whether the subject is a replica, and not some models."""
        return self.program is not None or self.replica is not None


@dataclass(frozen=True, repr=False)
class AssumptionsReport(MeasurementResult):
    """The `table` of some models. With `check`, `differences` names the cells that differ from the stored table."""

    table: Table
    differences: list[str] | None
    interrupted: bool
    """Whether Ctrl-C ended the work, so that cells are missing."""
    uncompared: Sequence[str]
    """The models that the stored table lacks."""
    wrong: Sequence[Cell] = ()
    """The cells in which a model that the user asks about fails under its own assumptions."""
    trace = None

    @property
    def failure_codes(self) -> list[int]:
        """12 if a cell differs from the stored table; for a wrong model, the code of its violation."""
        if self.differences:
            return [VIOLATED]
        return [violation_exit_code(cell.property, cell.loop) for cell in self.wrong]

    @property
    def is_complete(self) -> bool:
        """Whether no cell is missing."""
        return not self.interrupted

    @property
    def verdict(self) -> str:
        """With `check`, `agree` or `disagree`. Otherwise `violated` for a wrong model, or as any measurement."""
        if self.differences:
            return Verdict.DISAGREE
        is_compared = self.differences is not None and self._count_compared() > 0
        return Verdict.AGREE if is_compared and self.is_complete else super().verdict

    def _count_compared(self) -> int:
        return sum(model not in self.uncompared for model, _ in self.table.cells)

    def lines(self) -> Iterator[object]:
        """Yield the table, and its differences from the stored one."""
        from precede.checker.analyses.assumptions_text import format_assumptions

        for cell in self.wrong:
            yield f"violated: {cell.property}; {cell.model} fails even under its own assumptions\n"
        yield from format_assumptions(self.table)
        if self.differences is not None:
            compared = self._count_compared()
            summary = f"\n{len(self.differences)} of {compared} computed cells differ from the stored table"
            if self.differences:
                summary += f": {', '.join(self.differences)}"
            yield summary if compared else ""
            for model in self.uncompared:
                yield f"{model} is not compared: the stored table has only built-in models"
        if self.interrupted:
            yield "\nincomplete: interrupted; empty and missing cells were not computed"

    def as_json(self) -> dict[str, Any]:
        """Return the JSON object of `precede assumptions`."""
        return self.table.as_json(self.differences)


def run_assumptions(
    options: AssumptionsOptions, progress: ProgressLine | None = None
) -> AssumptionsReport | ReplicaAssumptions:
    """Look up or compute the table; after Ctrl-C, return its finished cells. Raises a PrecedeError for a mistake."""
    if options.is_about_replica:
        return _examine_replica(options, progress)
    from precede.checker.analyses.assumptions import STORED_TABLE, Table, read_table

    target = None if options.write is None else Path(options.write)
    stored = read_table(STORED_TABLE)
    has_rows = target is not None and has_signature(target, ASSUMPTIONS)
    output = read_table(target) if target is not None and has_rows else Table()  # keeps the rows of other models
    recompute = options.check or target is not None or options.sends is not None
    table, interrupted = _collect_cells(options, Table() if recompute else stored, progress)
    if target is not None:
        output.update(table.cells.values())
        output.tool = table.tool
        write_output(target, output.as_text(), ASSUMPTIONS, "--write")
    differences = table.differences(stored) if options.check else None
    is_question = options.models and not options.check and target is None
    wrong = table.find_own_failures() if is_question else []
    return AssumptionsReport(table, differences, interrupted, table.find_unlisted_models(stored), wrong)


def _examine_replica(options: AssumptionsOptions, progress: ProgressLine | None) -> ReplicaAssumptions:
    from precede.checker.replicas.assumptions import run_replica_assumptions

    check = CheckOptions(sends=options.sends, **{name: getattr(options, name) for name in REPLICA_FIELDS})
    with check.program_model or nullcontext():
        selected = check.select_replica()
    if selected is None:
        raise UsageError("--program: the program lists no operations, so it is no replica; use `precede check`")
    return run_replica_assumptions(selected, progress)


def _collect_cells(options: AssumptionsOptions, stored: Table, progress: ProgressLine | None) -> tuple[Table, bool]:
    """Return the models' cells, computed where `stored` lacks them, and whether Ctrl-C interrupted the work."""
    from precede.checker.analyses.assumptions import Table, compute_cells

    models = label_models(options.models or CATALOG)
    if options.models:
        for model in models.values():
            load_model(model)  # a misspelt name is reported before any search
    table, show = Table(), text_callback(progress)

    def show_search(where: str, text: str) -> None:
        show(f"{where}: {text}")

    show(STARTING)
    try:
        for name, model in models.items():
            if row := stored.get_row(name):
                table.update(row.values())
            else:
                for cell in compute_cells(model, options.sends, show_search):
                    table.update([replace(cell, model=name)])
    except KeyboardInterrupt:
        return table, True
    return table, False


@explain_arguments
def assumptions(
    models: AnyModel | Path | Iterable[AnyModel | Path] = (),
    *,
    sends: int | None = None,
    check: bool = False,
    write: str | Path | None = None,
    program: str | Path | Sequence[str | Path] | None = None,
    answer_limit: float | None = None,
    replica: type | str | Path | None = None,
    operations: Iterable[str] | str = (),
    writers: int | None = None,
    processes: int | None = None,
    property: Iterable[Property] | Property = (),
) -> AssumptionsReport | ReplicaAssumptions:
    """Find out which channels, messages to oneself and faults some algorithms tolerate, or a replica does.

    Each of `models` is a built-in name, "path/to/file.py:Class", a class or an instance; by default all built-in ones
    are shown, from the stored table. The options are those of `precede assumptions`. A mistake raises a `PrecedeError`.
    """
    options = build_options(AssumptionsOptions, locals() | {"models": several(models)})
    with guard_outputs(locals()), library_call():
        result = run_assumptions(options)
    if result.interrupted:
        raise KeyboardInterrupt
    return result
