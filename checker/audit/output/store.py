"""The resumable output folder of an audit (`--out`): finished executions in batches, and the final tables and files.

audit.json                 the inputs: logs (with size and modification time), parser, settings
parts/part-000000.parquet  a batch of finished executions (`tables.PARTS`), written atomically
executions.parquet, problems.parquet, violations.parquet, summary.json, diagrams/*.{svg,json}, shiviz/*.log

If an audit is interrupted, the same command skips the executions that the parts already have. The files of the last
line are derived from the parts at the end. The folder may be local or on HDFS.
"""

from __future__ import annotations

import hashlib
import json
import re
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from typing import Any

import pyarrow as pa
from pyarrow import parquet

from precede.checker.spark import storage
from precede.checker.spark.storage import StoragePath, list_entries, write_text
from precede.checker.support.errors import EnvironmentProblem, UsageError
from ..tables import EXECUTIONS, PARTS, PROBLEMS, VIOLATIONS

INPUTS_FILE = "audit.json"
SCRATCH_PREFIX = ".reading-"
"""The name prefix of the temporary folders that a killed audit of an earlier release may have left."""
MAX_FILES = 1000
"""The most diagrams, and the most ShiViz logs, to write as separate files. The parts contain all of them."""
SUMMARY_FIELDS = ("verdict", "processes", "events", "messages", "copies", "undelivered", "early_deliveries")


class AuditStore:
    """The output folder of an audit. Opening an existing folder resumes the audit where it stopped."""

    def __init__(self, folder: StoragePath, inputs: dict[str, Any], model_digests: Sequence[str] = ()) -> None:
        """Open the folder. Raises UsageError if it holds something else, EnvironmentProblem if it is not writable.

        An earlier release may have recorded the model of `inputs` by any of `model_digests`.
        """
        self.folder = folder
        self.parts = folder / "parts"
        try:
            if folder.exists() and not folder.is_dir():
                raise UsageError(f"--out {folder}: not a folder")
            inputs_file = folder / INPUTS_FILE
            if inputs_file.is_file():
                earlier_inputs = [inputs | {"model": digest} for digest in model_digests]
                if _read_json(inputs_file) not in (inputs, *earlier_inputs):
                    raise UsageError(f"--out {folder}: holds an audit of other logs or settings; name another folder")
            elif folder.exists() and any(folder.iterdir()):
                raise UsageError(f"--out {folder}: not empty, and not an audit; name another folder")
            self.parts.mkdir(parents=True, exist_ok=True)
            for parent, pattern in ((self.parts, ".*"), (folder, f"{SCRATCH_PREFIX}*"), (folder, ".*.unfinished")):
                for leftover in list_entries(parent, pattern):
                    storage.remove(leftover)
        except OSError as error:
            raise EnvironmentProblem(f"--out {folder}: {error.strerror}") from None
        write_text(folder / INPUTS_FILE, json.dumps(inputs, indent=2) + "\n")

    def finished_executions(self) -> set[str]:
        """Return the names of the finished executions."""
        return {row["execution"] for row in self.read_rows(["execution"])}

    def discard(self, is_outdated: Callable[[dict[str, Any]], bool]) -> None:
        """Remove the executions whose JSON documents are outdated, so that they are audited again."""
        for path in list_entries(self.parts, "part-*.parquet"):
            are_outdated = [is_outdated(json.loads(row["document"])) for row in _read_part(path, ["document"])]
            if any(are_outdated):
                kept = [row for row, outdated in zip(_read_part(path), are_outdated, strict=True) if not outdated]
                _write_parquet(pa.Table.from_pylist(kept, schema=PARTS), path)

    def add(self, rows: Sequence[dict[str, Any]]) -> None:
        """Store a batch of finished executions atomically."""
        if not rows:
            return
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
                _parquet_writer(self.folder / "violations.parquet", VIOLATIONS) as add_violations,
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
        except OSError as error:
            raise EnvironmentProblem(f"--out {self.folder}: {error.strerror}") from None
        _write_file(self.folder / "summary.json", json.dumps(summary, indent=2) + "\n")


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


def _read_json(path: StoragePath) -> Any:
    try:
        return json.loads(storage.read_bytes(path, "description of an audit", 2**29))
    except (ValueError, RecursionError):
        raise EnvironmentProblem(f"{path}: not the description of an audit") from None
