"""One execution (a recorded run of a system) as a struct of arrays, with no Python object per event."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

Array = np.ndarray[Any, Any]


@dataclass(frozen=True)
class Execution:
    """The events of one execution, each process's in program order. `processes` and `messages` map numbers to names.

    `process`, `kind` (see `tables`), `message` (-1: none), `file`, `line` and `time` (NaN: unknown) have one entry per
    event. If `known[e]`, send e has the destinations `dest[dest_start[e]:dest_start[e + 1]]`; otherwise the log omits
    them, and they are the processes that deliver the message. `source` maps an event to its log row, which indexes
    `text`.
    """

    name: str
    processes: pa.Array
    messages: pa.Array
    process: Array
    kind: Array
    message: Array
    dest_start: Array
    dest: Array
    known: Array
    time: Array
    file: Array
    line: Array
    text: pa.ChunkedArray | None = None
    source: Array | None = None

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

    def event_text(self, event: int) -> str | None:
        """Return the log's text for an event, or None."""
        if self.text is None:
            return None
        row = event if self.source is None else int(self.source[event])
        text = self.text[row].as_py()
        return None if text is None else str(text)


def execution_from_table(name: str, table: pa.Table) -> Execution:
    """Build an execution from an `EVENTS` table with message ids, keeping the order of the rows."""
    lists = _combine_chunks(table["destinations"])
    lengths = pc.fill_null(pc.list_value_length(lists), 0).to_numpy(zero_copy_only=False)
    known = (lengths > 0).astype(np.uint8)
    starts = np.zeros(table.num_rows + 1, np.int64)
    np.cumsum(lengths, out=starts[1:])
    own = _combine_chunks(table["process"])
    names, numbers = _dictionary_encode(pa.concat_arrays([own, pc.list_flatten(lists).cast(pa.string())]))
    ids, message = _dictionary_encode(_combine_chunks(table["message"]))
    return Execution(
        name=name,
        processes=names,
        messages=ids,
        process=numbers[: table.num_rows],
        kind=np.array(_combine_chunks(table["kind"])),  # a copy, because kernels need writable arrays
        message=message,
        dest_start=starts,
        dest=numbers[table.num_rows :],
        known=known,
        time=pc.fill_null(_combine_chunks(table["time"]), float("nan")).to_numpy(zero_copy_only=False),
        file=_combine_chunks(table["file"]).to_numpy(zero_copy_only=False),
        line=_combine_chunks(table["line"]).to_numpy(zero_copy_only=False),
        text=None if table["text"].null_count == table.num_rows else table["text"],
    )


def _combine_chunks(column: pa.ChunkedArray) -> pa.Array:
    found = column.combine_chunks()
    return pa.concat_arrays(found.chunks) if isinstance(found, pa.ChunkedArray) else found


def _dictionary_encode(names: pa.Array) -> tuple[pa.Array, Array]:
    """Return the distinct names in order of first occurrence, and each entry's index among them (-1 for null)."""
    encoded = names.dictionary_encode()
    numbers = np.array(pc.fill_null(encoded.indices, -1).to_numpy(zero_copy_only=False), np.int32)
    return encoded.dictionary, numbers
