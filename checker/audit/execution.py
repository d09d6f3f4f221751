"""The in-memory form of one execution, on which the audit's algorithms work.

Processes and messages are numbers from 0, and each column is a NumPy array. So there is no Python object per event, and
kernels can read the arrays.
"""

from dataclasses import dataclass
from typing import Any

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from .scope import WHOLE, Scope
from .tables import shorten

Array = np.ndarray[Any, Any]


@dataclass(frozen=True)
class Execution:
    """The events of one execution, each process's in program order. Arrays have one entry per event unless noted."""

    name: str  # of the execution: usually that of its log file
    processes: pa.Array  # the name of each process number
    messages: pa.Array  # the log's id of each message number
    process: Array  # the number of the process at which the event happens
    kind: Array  # `tables.SEND`, DELIVER (to the application), RECEIVE (a mere arrival) or OTHER
    message: Array  # the number of its message; -1: none
    dest_start: Array  # send e goes to dest[dest_start[e]:dest_start[e + 1]]
    dest: Array  # the destinations of all sends, concatenated
    known: Array  # whether the log names a send's destinations; if not, they are the processes that deliver it
    time: Array  # in the log's own unit; NaN: unknown
    file: Array  # the index of its log among those that are audited
    line: Array  # its line in that log, from 1
    text: pa.ChunkedArray | None = None  # what the log says of the event, for each log row; None if no row has a text
    source: Array | None = None
    """The event's log row, where one row is split into a delivery and a send. None if each row is one event."""
    scope: Scope = WHOLE  # answers questions about the whole execution, if these events are only a partition of it

    @property
    def events(self) -> int:
        """The number of events."""
        return len(self.process)

    def process_name(self, number: int) -> str:
        """Return the name that the log uses for a process."""
        return str(self.processes[number].as_py())

    def message_name(self, number: int) -> str:
        """Return the id that the log uses for a message."""
        return str(self.messages[number].as_py())

    def show_process(self, number: int) -> str:
        """Return the name of a process as a text for people has it."""
        return shorten(self.process_name(number))

    def show_message(self, number: int) -> str:
        """Return the id of a message as a text for people has it."""
        return shorten(self.message_name(number))

    def destinations(self, send: int) -> Array:
        """Return the processes that the log names as the destinations of a send event."""
        return self.dest[self.dest_start[send] : self.dest_start[send + 1]]

    def event_text(self, event: int) -> str | None:
        """Return the log's text for an event, or None."""
        if self.text is None:
            return None
        row = event if self.source is None else int(self.source[event])
        text = self.text[row].as_py()
        return None if text is None else str(text)


def execution_from_table(name: str, table: pa.Table, scope: Scope = WHOLE) -> Execution:
    """Build an execution from an `EVENTS` table with message ids, keeping the order of the rows."""
    destinations = table["destinations"].combine_chunks()
    lengths = pc.fill_null(pc.list_value_length(destinations), 0).to_numpy(zero_copy_only=False)
    event_processes = table["process"].chunks
    names, numbers = dictionary_encode(
        pa.chunked_array([*event_processes, pc.list_flatten(destinations).cast(pa.string())])
    )
    ids, message = dictionary_encode(table["message"])
    return Execution(
        name=name,
        processes=names,
        messages=ids,
        process=numbers[: table.num_rows],
        kind=np.array(table["kind"].combine_chunks()),  # a copy, because kernels need writable arrays
        message=message,
        dest_start=np.append([0], np.cumsum(lengths, dtype=np.int64)),
        dest=numbers[table.num_rows :],
        known=(lengths > 0).astype(np.uint8),
        time=pc.fill_null(table["time"].combine_chunks(), float("nan")).to_numpy(zero_copy_only=False),
        file=table["file"].combine_chunks().to_numpy(zero_copy_only=False),
        line=table["line"].combine_chunks().to_numpy(zero_copy_only=False),
        text=None if table["text"].null_count == table.num_rows else table["text"],
        scope=scope,
    )


def has_values(table: pa.Table, *columns: str) -> bool:
    """Return whether any of these columns has a value in some row."""
    return any(table[name].null_count < table.num_rows for name in columns)


def is_constant(column: pa.Array | pa.ChunkedArray) -> bool:
    """Return whether a column has exactly one value, and no null. Many do, and this test is quicker than hashing."""
    return len(column) > 0 and not column.null_count and bool(column[1:].equals(column[:-1]))


def list_distinct(column: pa.Array | pa.ChunkedArray) -> pa.Array:
    """Return the distinct values of a column in order of first occurrence, including null."""
    return pc.unique(column[:1] if is_constant(column) else column)


def dictionary_encode(names: pa.Array | pa.ChunkedArray) -> tuple[pa.Array, Array]:
    """Return the distinct names in order of first occurrence, and each entry's index among them (-1 for null)."""
    if names.null_count == len(names):
        return pa.array([], names.type), np.full(len(names), -1, np.int32)
    if pa.types.is_dictionary(names.type):  # each chunk may have its own
        names = names.combine_chunks() if isinstance(names, pa.ChunkedArray) else names
    elif is_constant(names):
        return pa.repeat(names[0], 1), np.zeros(len(names), np.int32)
    encoded = names.dictionary_encode()  # chunks get one dictionary, so the names need not be copied together first
    chunks = encoded.chunks if isinstance(encoded, pa.ChunkedArray) else [encoded]
    indices = [pc.fill_null(chunk.indices, -1) if chunk.null_count else chunk.indices for chunk in chunks]
    return chunks[-1].dictionary, np.concatenate(indices, dtype=np.int32)
