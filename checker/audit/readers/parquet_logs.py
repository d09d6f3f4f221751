"""Read Parquet logs: one row per event, with columns named like the fields of any other log.

`EVENTS` is the audit's table of parsed events. `file` is the log's index, and `default` the execution name for events
that have none.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import numpy as np
import pyarrow as pa
from pyarrow import parquet

from precede.checker.spark.storage import StoragePath, arrow_source
from precede.checker.support.errors import EnvironmentProblem
from ..tables import EVENTS
from .fields import FieldLayout, Record
from .records import normalise_table

PARQUET_MAGIC = b"PAR1"
BATCH_ROWS = 1_000_000


def is_parquet(path: Path) -> bool:
    """Return whether a file starts with Parquet's magic bytes."""
    with path.open("rb") as file:
        return file.read(4) == PARQUET_MAGIC


@contextmanager
def _open_parquet(path: StoragePath) -> Iterator[parquet.ParquetFile]:
    try:
        file = pa.OSFile(bytes(path)) if isinstance(path, Path) else arrow_source(path)  # the name need not be UTF-8
        with file, parquet.ParquetFile(file) as source:
            yield source
    except (pa.ArrowException, OSError, ValueError, OverflowError) as error:
        raise EnvironmentProblem(f"{path}: not a Parquet file that can be read: {str(error).splitlines()[0]}") from None


def read_first_records(path: Path, count: int) -> list[Record]:
    """Return the first `count` rows as records. Raises EnvironmentProblem."""
    with _open_parquet(path) as source:
        batch = next(source.iter_batches(count), None)
        maps = {column.name for column in source.schema_arrow if pa.types.is_map(column.type)}
        rows = [] if batch is None else batch.to_pylist()
        return [{name: _convert_value(value, name in maps) for name, value in row.items()} for row in rows]


def _convert_value(value: Any, is_map: bool) -> Any:
    if isinstance(value, dict) or (is_map and value):
        return {str(name): part for name, part in dict(value).items() if part is not None}
    return value.decode(errors="replace") if isinstance(value, bytes) else value


def read_events(path: Path, layout: FieldLayout, file: int, default: str) -> pa.Table:
    """Read a Parquet file as an `EVENTS` table. Raises EnvironmentProblem."""
    return pa.concat_tables([EVENTS.empty_table(), *read_row_groups(path, None, layout, file, default)])


def row_group_sizes(path: Path) -> list[int]:
    """Return the uncompressed size of each row group in bytes. Raises EnvironmentProblem."""
    with _open_parquet(path) as source:
        return [source.metadata.row_group(group).total_byte_size for group in range(source.num_row_groups)]


def read_row_groups(
    path: StoragePath, groups: range | None, layout: FieldLayout, file: int, default: str
) -> Iterator[pa.Table]:
    """Yield `EVENTS` tables for a range of row groups (None: all). Raises EnvironmentProblem."""
    with _open_parquet(path) as source:
        row = 1 + sum(source.metadata.row_group(group).num_rows for group in range(groups.start if groups else 0))
        names = [name for name in layout.names if name in source.schema_arrow.names] or source.schema_arrow.names[:1]
        for batch in source.iter_batches(BATCH_ROWS, row_groups=groups, columns=names):
            table = pa.Table.from_batches([batch])
            table.validate(full=True)  # strings from the file may be invalid UTF-8
            yield normalise_table(table, np.arange(row, row + table.num_rows), file, default, layout)
            row += table.num_rows
