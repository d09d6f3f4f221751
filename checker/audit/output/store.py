"""The resumable output folder of an audit (`--out`): finished executions in batches, and the final tables and files.

audit.json                 the inputs: logs (with size and modification time), parser, settings; and `origin`
parts/part-000000.parquet  a batch of finished executions (`tables.PARTS`), written atomically
executions.parquet, problems.parquet, violations.parquet, summary.json, diagrams/*.{svg,json}, shiviz/*.log

If an audit is interrupted, the same command skips the executions that the parts already have. The files of the last
line are derived from the parts at the end. The folder may be local or on HDFS. With --sequence, it has only
audit.json, violations.parquet and summary.json.

Parts of another origin, and those of a finished audit with the user's model, are not used. The new audit then runs in a
folder of its own, and replaces the earlier one at its end.
"""

import hashlib
import json
import re
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from typing import Any

import pyarrow as pa
from pyarrow import parquet

from precede.checker.core.loading.digest import is_old_digest
from precede.checker.core.loading.user_files import UserFiles
from precede.checker.spark import storage
from precede.checker.spark.replacement import NEXT_FOLDER, RESTART_NOTE, replace_result
from precede.checker.spark.storage import StoragePath, list_entries, require_own_files, write_text
from precede.checker.support import output_kinds
from precede.checker.support.errors import EnvironmentProblem, UsageError
from ..tables import EXECUTIONS, MAX_VIOLATIONS, PARTS, PROBLEMS, VIOLATIONS
from .stored_inputs import explain_other_origin, find_other_input

INPUTS_FILE = "audit.json"
SUMMARY_FILE = "summary.json"
VIOLATIONS_FILE = "violations.parquet"
FIRST_COLUMNS = ("execution", "kind")
"""Those of the tables of a causal audit, and of an audit of sequences."""
TABLE_FILES = ("executions.parquet", "problems.parquet", VIOLATIONS_FILE)
MAX_FILES = 1000
"""The most diagrams, and the most ShiViz logs, to write as separate files. The parts contain all of them."""
SUMMARY_FIELDS = ("verdict", "processes", "events", "messages", "copies", "undelivered", "early_deliveries")


class AuditStore:
    """The output folder of an audit. Opening an existing folder resumes the audit where it stopped."""

    def __init__(self, folder: StoragePath, inputs: dict[str, Any], user_files: UserFiles | None = None) -> None:
        """Open the folder. Raises UsageError if it holds something else, EnvironmentProblem if it is not writable."""
        storage.require_own_tables(folder, TABLE_FILES, FIRST_COLUMNS)
        self.out = folder
        self.folder = folder  # where this audit writes
        self.inputs = inputs
        self.user_files = user_files or UserFiles()
        self.notes: list[str] = []  # why unfinished work was not resumed
        try:
            _require_same_audit(folder, inputs, self.user_files.has_code)
            if (folder / INPUTS_FILE).is_file() and not self._try_to_resume():
                self.folder = folder / NEXT_FOLDER
            if self.folder == folder or not self._try_to_resume():
                storage.remove(folder / NEXT_FOLDER)
            self.parts = self.folder / "parts"
            self.parts.mkdir(parents=True, exist_ok=True)
            for parent, pattern in ((self.parts, ".*"), (folder, ".*.unfinished")):
                for leftover in list_entries(parent, pattern):
                    storage.remove(leftover)
        except OSError as error:
            raise EnvironmentProblem(f"--out {folder}: {error.strerror}") from None
        self._write_inputs()

    def _try_to_resume(self) -> bool:
        """Return whether the parts in `folder` can be used. If so, take over their record of the user's files."""
        is_finished = (self.folder / SUMMARY_FILE).exists()
        if not (self.folder / INPUTS_FILE).is_file() or (is_finished and self.user_files.has_code):
            return False
        stored = _read_inputs(self.folder)
        change = self.user_files.explain_change(stored.get("user_code")) or explain_other_origin(stored, self.inputs)
        self.notes = [RESTART_NOTE.format(change)] if change and not is_finished else []
        if not change:
            self.user_files.inherit(stored.get("user_code"))
        return not change

    def _write_inputs(self) -> None:
        document = self.inputs | {"user_code": self.user_files.as_json()}
        write_text(self.folder / INPUTS_FILE, json.dumps(document, indent=2) + "\n")

    def finished_executions(self) -> set[str]:
        """Return the names of the finished executions."""
        return {row["execution"] for row in self.read_rows(["execution"])}

    def add(self, rows: Sequence[dict[str, Any]]) -> None:
        """Store a batch of finished executions atomically."""
        if not rows:
            return
        if self.user_files.has_code:  # the model may have opened more files
            self._write_inputs()
        table = pa.Table.from_pylist(list(rows), schema=PARTS)
        last = max((int(part.stem.removeprefix("part-")) for part in self.parts.glob("part-*.parquet")), default=-1)
        _write_parquet(table, self.parts / f"part-{last + 1:06}.parquet")

    def read_rows(self, columns: list[str] | None = None) -> Iterator[dict[str, Any]]:
        """Yield the `PARTS` rows of the finished executions, in order of completion. Raises EnvironmentProblem."""
        for path in list_entries(self.parts, "part-*.parquet"):
            yield from _read_part(path, columns)

    def finish(self, summary: dict[str, Any], diagrams: int) -> None:
        """Write the final tables, at most `diagrams` diagrams per execution, and the ShiViz logs."""
        documents: list[dict[str, Any]] = []
        diagrams_left = exports_left = MAX_FILES
        try:
            with (
                _parquet_writer(self.folder / "problems.parquet", PROBLEMS) as add_problems,
                _parquet_writer(self.folder / VIOLATIONS_FILE, VIOLATIONS) as add_violations,
            ):
                for row in self.read_rows():
                    name = row["execution"]
                    documents.append(_summarise(name, json.loads(row["document"])))
                    add_problems([{"execution": name, **problem} for problem in row["problems"]])
                    add_violations([{"execution": name, **violation} for violation in row["violations"]])
                    pictures = list(zip(row["diagrams"], row["traces"], strict=True))[:diagrams]
                    for number, (svg, trace) in enumerate(pictures[: max(0, diagrams_left)], 1):
                        _write_file(self.folder / "diagrams" / f"{safe_file_name(name)}-{number}.svg", svg)
                        _write_file(self.folder / "diagrams" / f"{safe_file_name(name)}-{number}.json", trace)
                    if row["shiviz"] is not None and exports_left > 0:
                        _write_file(self.folder / "shiviz" / f"{safe_file_name(name)}.log", row["shiviz"])
                        exports_left -= 1
                    diagrams_left -= len(pictures)
            _write_parquet(pa.Table.from_pylist(documents, schema=EXECUTIONS), self.folder / "executions.parquet")
            _write_file(self.folder / SUMMARY_FILE, json.dumps(summary, indent=2) + "\n")
            if self.folder != self.out:
                replace_result(self.out, ["parts", "diagrams", "shiviz", *TABLE_FILES, SUMMARY_FILE], INPUTS_FILE)
        except OSError as error:
            raise EnvironmentProblem(f"--out {self.out}: {error.strerror}") from None


class SequenceStore:
    """The output folder of an audit with --sequence. It gets its files at the end, so there is nothing to resume."""

    def __init__(self, folder: StoragePath) -> None:
        self.folder = folder
        self.inputs: dict[str, Any] = {}

    def claim(self, inputs: dict[str, Any]) -> None:
        """Create the folder. Raises UsageError if it holds something else, EnvironmentProblem if that fails."""
        self.inputs = inputs
        storage.require_own_tables(self.folder, [VIOLATIONS_FILE], FIRST_COLUMNS)
        try:
            _require_same_audit(self.folder, inputs, has_user_code=False)
            self.folder.mkdir(parents=True, exist_ok=True)
        except OSError as error:
            raise EnvironmentProblem(f"--out {self.folder}: {error.strerror}") from None

    def finish(self, summary: dict[str, Any], violations: pa.Table) -> None:
        """Write the files, each atomically. Raises EnvironmentProblem."""
        write_text(self.folder / INPUTS_FILE, json.dumps(self.inputs, indent=2) + "\n")
        _write_parquet(violations, self.folder / VIOLATIONS_FILE)
        write_text(self.folder / SUMMARY_FILE, json.dumps(summary, indent=2) + "\n")


def _require_same_audit(out: StoragePath, inputs: dict[str, Any], has_user_code: bool) -> None:
    if out.exists() and not out.is_dir():
        raise UsageError(f"--out {out}: not a folder")
    require_own_files(out, {INPUTS_FILE: output_kinds.AUDIT, SUMMARY_FILE: output_kinds.RESULT})
    if (out / INPUTS_FILE).is_file():
        stored = _read_inputs(out)
        was_built_in = "origin" in stored and not stored.get("user_code")
        may_be_edited = has_user_code and "model" in stored and not was_built_in
        # The digest of an earlier release cannot tell which model it was, so that audit is computed again.
        may_be_same = inputs.get("model") and is_old_digest(stored.get("model"))
        if may_be_edited or may_be_same:
            stored["model"] = inputs["model"]
        if difference := find_other_input(stored, inputs):
            raise UsageError(
                f"--out {out}: holds an audit of other logs or settings ({difference}); name another folder"
            )
    elif out.exists() and any(out.iterdir()):
        raise UsageError(f"--out {out}: not empty, and not an audit; name another folder")


def note_unstored_violations(counts: Iterable[int]) -> list[str]:
    """Return a note if some kind of violation has more than its table takes, given the number of each."""
    is_cut = max(counts, default=0) > MAX_VIOLATIONS
    return [f"{VIOLATIONS_FILE} has only the first {MAX_VIOLATIONS:,} violations of each kind"] if is_cut else []


def _summarise(name: str, document: dict[str, Any]) -> dict[str, Any]:
    """Return the row of `EXECUTIONS`."""
    totals = {"problems": sum(document["problem_counts"].values()), "held_events": document["delays"]["events_total"]}
    return {"execution": name} | totals | {field: document[field] for field in SUMMARY_FIELDS}


def _read_part(path: StoragePath, columns: list[str] | None = None) -> Iterator[dict[str, Any]]:
    try:
        with parquet.ParquetFile(storage.arrow_source(path)) as file:
            if not file.schema_arrow.equals(PARTS):
                raise EnvironmentProblem(f"{path}: not a part of an audit by this version of precede")
            for batch in file.iter_batches(64, columns=columns):
                yield from batch.to_pylist()
    except (pa.ArrowException, OSError) as error:
        raise EnvironmentProblem(f"{path}: cannot be read: {str(error).splitlines()[0]}") from None


@contextmanager
def _parquet_writer(path: StoragePath, schema: pa.Schema) -> Iterator[Callable[[list[dict[str, Any]]], None]]:
    """Provide a function that appends rows to a Parquet file. The file appears only once it is complete."""
    with storage.atomic_write(path) as local, parquet.ParquetWriter(local, schema) as writer:
        yield lambda rows: writer.write_table(pa.Table.from_pylist(rows, schema=schema)) if rows else None


def safe_file_name(name: str) -> str:
    """Return a file name for an execution: the safe characters of its name, and a hash that makes it unique."""
    stem = re.sub(r"[^A-Za-z0-9_-]+", "-", name).strip("-")[:60]
    return f"{stem or 'execution'}-{hashlib.sha256(name.encode('utf-8', 'replace')).hexdigest()[:8]}"


def _write_parquet(table: pa.Table, path: StoragePath) -> None:
    try:
        storage.write_table(table, path, compression="zstd")
    except OSError as error:
        raise EnvironmentProblem(f"{path}: cannot be written: {error.strerror}") from None


def _write_file(path: StoragePath, text: str) -> None:
    path.parent.mkdir(exist_ok=True)
    write_text(path, text)


def _read_inputs(folder: StoragePath) -> dict[str, Any]:
    path = folder / INPUTS_FILE
    try:
        return dict(json.loads(storage.read_bytes(path, "description of an audit", 2**29)))
    except ValueError, TypeError, RecursionError:
        raise EnvironmentProblem(f"{path}: not the description of an audit") from None
