"""The Parquet tables in which `precede explore` stores a state space: their schemas, and the files of global states.

A row of `states` has only numbers. They refer to local states and packets, which the other tables describe, and are the
same in every exploration of one problem. The descriptions below are the help of `precede query`.

Every table also has a column `level`. For `states`, it is the distance from the initial state; for the other tables, it
is the level whose expansion produced the row.
"""

import errno
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from typing import Any, NamedTuple

import pyarrow as pa
import pyarrow.parquet as pq

from precede.checker.support.errors import EnvironmentProblem
from ..storage import SHARED_FOLDER_HINT, StoragePath, arrow_source, list_entries, write_table

INT, LONG, TEXT, INTS = pa.int32(), pa.int64(), pa.string(), pa.list_(pa.int32())


class Column(NamedTuple):
    """The name, type and description of a column."""

    name: str
    type: pa.DataType
    description: str


FINGERPRINT_COLUMNS = (
    Column("high", LONG, "the upper 64 bits of the fingerprint: a hash of the content, alike in every run"),
    Column("low", LONG, "the lower 64 bits of the fingerprint"),
)
VIOLATIONS_COLUMN = Column(
    "violations", TEXT, "the properties that it violates by itself, separated by commas; or empty"
)

TABLES: dict[str, tuple[Column, ...]] = {
    "states": (
        *FINGERPRINT_COLUMNS,
        Column("locals", INTS, "the number of the local state of each process, process 1 first"),
        Column("faults", INT, "how many faults were used: 7 bits each for duplicates, losses, crashes, restarts"),
        Column("packets", INTS, "the numbers of the packets in transit"),
        Column("ways", LONG, "how many transitions of the level before lead to it; 0 for the initial state"),
    ),
    "locals": (
        Column("local", INT, "the number of the local state: model state, causal past, messages held"),
        *FINGERPRINT_COLUMNS,
        Column("process", INT, "whose it is, from 1"),
        Column("model_state", INT, "the number of the model state"),
        Column("sent", INT, "how many messages the process has sent"),
        Column("delivered", INT, "how many messages are delivered there"),
        Column("held", INT, "how many messages have arrived and are not delivered"),
        Column("required", INT, "how many facts (message, destination) its causal past requires"),
        VIOLATIONS_COLUMN,
    ),
    "model_states": (
        Column("model_state", INT, "the number of the model state; 0 is that of a crashed process"),
        Column("state", TEXT, "its value as JSON, encoded as in traces"),
        Column("facts", INT, "how many facts (message, destination) it holds; null if the model defines none"),
    ),
    "packets": (
        Column("packet", INT, "the number of the packet: what is transmitted, and the past before its message's send"),
        *FINGERPRINT_COLUMNS,
        Column("sender", INT, "who transmits it"),
        Column("to", INT, "to whom"),
        Column("message", TEXT, 'the message that it carries, as "sender.number"; null for a signal of the protocol'),
        Column("control", TEXT, "the control information as JSON, encoded as in traces"),
        Column("units", INT, "its size in the paper's own unit; null if the model gives none"),
        Column("bytes", INT, "its size in bytes; null if the model gives none"),
        Column("facts", INT, "how many facts (message, destination) it carries; null if the model defines none"),
        VIOLATIONS_COLUMN,
    ),
    "steps": (
        Column("local", INT, "the local state before"),
        Column("event", TEXT, "send, receive, internal, crash or restart; steps of all processes are not listed"),
        Column("packet", INT, "the packet received; null for other events"),
        Column("dests", INTS, "the destinations of a send; null for other events"),
        Column("alternative", INT, "which of several answers of the model, from 0"),
        Column("outcome", TEXT, "step, waits, waits needlessly (all that must precede is delivered), or disabled"),
        Column("next", INT, "the local state after; null without a step"),
        Column("transmitted", INTS, "the packets that are transmitted; null without a step"),
        VIOLATIONS_COLUMN,
    ),
    "asked": (
        Column("round", INT, "the order in which the local steps were computed"),
        Column("kind", INT, "0 a receipt, 1 sends, 2 other steps of one process, 3 of all; 6, 7: what was reached"),
        Column("first", INT, "the local state, or the packet reached"),
        Column("second", INT, "the packet received, or 0"),
        Column("more", INTS, "the local states of all processes, or empty"),
    ),
}
"""The columns of each table. The journal, `asked`, suffices to recompute all local objects when resuming."""


def arrow_schema(table: str) -> pa.Schema:
    """Return the schema of a table's files. It omits `level`, which is encoded in the folder names."""
    return pa.schema([(column.name, column.type) for column in TABLES[table]])


def build_table(table: str, columns: dict[str, Any]) -> pa.Table:
    """Build rows of a table from its columns by name, which may be lists or arrays of NumPy or Arrow."""
    schema = arrow_schema(table)
    return pa.table([_to_arrow(columns[field.name], field.type) for field in schema], schema=schema)


def _to_arrow(values: Any, type: pa.DataType) -> pa.Array:
    return values.cast(type) if isinstance(values, pa.Array) else pa.array(values, type)


def spark_schema(table: str) -> str:
    """Return the schema of a table's files as a Spark DDL string."""
    names = {INT: "int", LONG: "long", TEXT: "string", INTS: "array<int>"}
    return ", ".join(f"`{column.name}` {names[column.type]}" for column in TABLES[table])


BATCH_ROWS = 65_536
STATE_READ_SCHEMA = pa.schema([field for field in arrow_schema("states") if field.name != "ways"])


@contextmanager
def report_file_errors(path: StoragePath) -> Iterator[None]:
    """Raise a failure to read or write Parquet as an EnvironmentProblem of one line, which names `path`."""
    try:
        yield
    except (pa.ArrowException, OSError, ValueError) as error:
        raise EnvironmentProblem(f"{path}: {str(error).splitlines()[0]}") from None


def list_parquet_files(part: StoragePath) -> list[StoragePath]:
    """Return the Parquet files of one level of a table."""
    return list_entries(part, "[!._]*.parquet")


def read_state_batches(files: Iterable[StoragePath]) -> Iterator[pa.RecordBatch]:
    """Yield the states in `files`, without the column `ways`. Raises EnvironmentProblem if a file is unreadable."""
    for file in files:
        with report_file_errors(file):
            try:
                with pq.ParquetFile(arrow_source(file), page_checksum_verification=True) as opened:
                    for batch in opened.iter_batches(BATCH_ROWS, columns=STATE_READ_SCHEMA.names, use_threads=False):
                        yield batch.cast(STATE_READ_SCHEMA)
            except FileNotFoundError, PermissionError:
                folder = file.parent.parent.parent
                raise EnvironmentProblem(f"a worker cannot read {folder}: {SHARED_FOLDER_HINT}") from None


def write_states(states: pa.Table, file: StoragePath) -> None:
    """Write states to a file in a folder that the driver has created. Raises EnvironmentProblem."""
    compressed = ("locals.list.element", "packets.list.element", "faults", "ways")  # fingerprints do not compress
    try:
        write_table(
            states, file, compression=dict.fromkeys(compressed, "zstd"), use_dictionary=["faults", "ways"],
            write_statistics=False, write_page_checksum=True,
        )  # fmt: skip
    except OSError as error:
        is_inaccessible = error.errno in (errno.ENOENT, errno.EACCES, errno.EROFS)
        why = SHARED_FOLDER_HINT if is_inaccessible else error.strerror or error
        raise EnvironmentProblem(f"a worker cannot write {file.parent.parent.parent}: {why}") from None
