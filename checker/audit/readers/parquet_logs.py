"""Read Parquet logs: one row per event or span, with columns named like the fields of any other log.

Row numbers stand for lines. A DataFrame is audited by way of a temporary Parquet file.
"""

from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc
from pyarrow import parquet

from precede.checker.spark.remote_files import LogPath
from precede.checker.support.errors import EnvironmentProblem
from ..tables import EVENTS
from .conversions import to_arrow_array
from .fields import FieldLayout, Record, to_string
from .line_formats import unwrap_record
from .nested_lists import open_lists
from .records import build_events_table, flatten_record, normalise_table
from .span_rows import find_span_columns
from .vocabulary import Vocabulary

PARQUET_MAGIC = b"PAR1"
BATCH_ROWS = 1_000_000
SPAN_BATCH_ROWS = 10_000
FRAME_NAME = "(DataFrame)"
"""The name of the temporary file that stands for a DataFrame."""


def write_sample(frame: Any, path: Path, count: int) -> None:
    """Write those rows of a Spark DataFrame as Parquet that `read_first_records` would read. The others stay there."""
    tables = [frame.limit(count + 1).toArrow()]
    if tables[0].num_rows > count:
        tables.append(_take_last_rows(frame, count // 4).toArrow().cast(tables[0].schema))
    parquet.write_table(pa.concat_tables(tables), path)


def _take_last_rows(frame: Any, count: int) -> Any:
    from pyspark.sql import functions as F

    try:
        return frame.sparkSession.createDataFrame(frame.tail(count), frame.schema)
    except ValueError, OverflowError:  # `tail` makes Python objects, which cannot hold all of Spark's times
        texts = frame.sparkSession.createDataFrame(frame.select(F.to_json(F.struct("*"))).tail(count), "text string")
        return texts.select(F.from_json("text", frame.schema).alias("row")).select("row.*")


def write_frame(frame: Any, path: Path) -> None:
    """Write a pandas DataFrame or an Arrow table as Parquet, in the order of its rows. Mixed types become strings."""
    if not hasattr(frame, "reset_index"):
        parquet.write_table(pa.table(frame), path)
        return
    columns = {}
    for name, values in (frame.reset_index() if any(frame.index.names) else frame).items():
        try:
            column = pa.array(values, from_pandas=True)
        except pa.ArrowException, OverflowError:
            cells = zip(values, values.isna(), strict=True)
            column = pa.array([None if is_missing else to_string(value) for value, is_missing in cells], pa.string())
        columns[str(name)] = column.dictionary_decode() if pa.types.is_dictionary(column.type) else column
    parquet.write_table(pa.table(columns), path)


def is_parquet(path: LogPath) -> bool:
    """Return whether a file starts with Parquet's magic bytes."""
    with path.open("rb") as file:
        return file.read(4) == PARQUET_MAGIC


@contextmanager
def explain_errors(path: LogPath | str) -> Iterator[None]:
    """Raise EnvironmentProblem in place of the errors that a damaged file, or values of odd types, cause."""
    try:
        yield
    except (pa.ArrowException, OSError, ValueError, OverflowError) as error:
        raise EnvironmentProblem(f"{path}: not a Parquet file that can be read: {str(error).splitlines()[0]}") from None


@contextmanager
def open_parquet(path: LogPath) -> Iterator[parquet.ParquetFile]:
    """Provide an open file. Raises EnvironmentProblem, also for the errors of reading it."""
    with explain_errors(path):
        file = pa.OSFile(bytes(path)) if isinstance(path, Path) else path.open("rb")  # the name need not be UTF-8
        with file, parquet.ParquetFile(file) as source:
            yield source


def read_first_rows(path: LogPath, count: int) -> list[Record]:
    """Return the first `count` rows as records. Raises EnvironmentProblem."""
    with open_parquet(path) as source:
        batch = next(source.iter_batches(count), None)
        return _convert_rows([] if batch is None else batch.to_pylist(), source.schema_arrow)


def read_first_records(path: LogPath, count: int) -> list[Record]:
    """Return the first `count` rows, and some of the last, as records. Raises EnvironmentProblem."""
    records = read_first_rows(path, count)
    with open_parquet(path) as source:
        last = source.num_row_groups - 1
        if source.metadata.num_rows > count and source.metadata.row_group(last).num_rows <= 2 * BATCH_ROWS:
            records += _convert_rows(source.read_row_group(last)[-count // 4 :].to_pylist(), source.schema_arrow)
    return records


def _convert_rows(rows: list[Record], schema: pa.Schema) -> list[Record]:
    maps = {column.name for column in schema if pa.types.is_map(column.type)}
    return [flatten_record({name: _convert_value(v, name in maps) for name, v in row.items()}) for row in rows]


def unwrap_rows(rows: list[Record], words: Vocabulary) -> list[Record]:
    """Return the rows with the fields of the JSON in their strings, as a line of JSON or CSV has them."""
    records = (unwrap_record(row, words) for row in rows)
    return [record if isinstance(record, dict) else row for record, row in zip(records, rows, strict=True)]


def read_schema(path: LogPath) -> pa.Schema:
    """Return the columns of a file. Raises EnvironmentProblem."""
    with open_parquet(path) as source:
        return source.schema_arrow


def read_span_rows(path: LogPath) -> Iterator[Record]:
    """Yield the rows of a table of spans. Raises EnvironmentProblem."""
    with open_parquet(path) as source:
        columns = list(find_span_columns(source.schema_arrow.names).values())
        for batch in source.iter_batches(SPAN_BATCH_ROWS):
            yield from convert_span_batch(batch.select(columns))


def convert_span_batch(batch: pa.RecordBatch) -> list[Record]:
    """Return rows of spans as Python values. Times become nanoseconds, which Python's own types would round."""
    columns = []
    for column in batch.columns:
        if pa.types.is_timestamp(column.type):
            column = column.cast(pa.timestamp("ns", column.type.tz)).cast(pa.int64())
        elif pa.types.is_duration(column.type):
            column = column.cast(pa.duration("ns")).cast(pa.int64())
        columns.append(column)
    return list(pa.RecordBatch.from_arrays(columns, names=batch.schema.names).to_pylist())


def _convert_value(value: Any, is_map: bool) -> Any:
    """Return a cell as JSON would have it. Arrow gives a map as a list of pairs, and absent fields as None."""
    if isinstance(value, dict) or (is_map and value):
        return {str(name): part for name, part in dict(value).items() if part is not None}
    return to_string(value) if isinstance(value, bytes) else value


def read_events(path: LogPath, layout: FieldLayout, file: int, default: str) -> pa.Table:
    """Read a Parquet file as an `EVENTS` table. Raises EnvironmentProblem."""
    batches = read_batches(path, None, lambda stored: list_used_columns(stored, layout))
    with explain_errors(path):
        tables = [normalise_rows(rows, lines, layout, file, default) for rows, lines in batches]
    return pa.concat_tables([EVENTS.empty_table(), *tables])


def count_rows(path: LogPath) -> int:
    """Return the number of rows in a file. Raises EnvironmentProblem."""
    with open_parquet(path) as source:
        return int(source.metadata.num_rows)


def row_group_sizes(path: LogPath) -> list[int]:
    """Return the uncompressed size of each row group in bytes. Raises EnvironmentProblem."""
    with open_parquet(path) as source:
        return [source.metadata.row_group(group).total_byte_size for group in range(source.num_row_groups)]


def _extract_inner_field(table: pa.Table, name: str) -> pa.ChunkedArray | None:
    """Return the field "outer.inner" of a column of structs, as strings; None unless Arrow spells it as Python does."""
    outer, _, inner = name.partition(".")
    with suppress(pa.ArrowException):
        column = pc.struct_field(table[outer], inner.split("."))
        if pa.types.is_integer(column.type) or pa.types.is_string(column.type):
            return column.cast(pa.string())
    return None


def _parse_inner_fields(table: pa.Table, names: list[str], layout: FieldLayout) -> dict[str, pa.ChunkedArray]:
    """Return fields "outer.inner" as strings. They may lie in structs, in maps, or in JSON inside a string."""
    # The verb of a row shows that the JSON in it is only a payload.
    needed = {name.partition(".")[0] for name in (*names, *layout.sampled_fields("kind"))}
    table = table.select([name for name in table.column_names if name in needed])
    chunks: dict[str, list[pa.Array]] = {name: [] for name in names}
    for batch in table.to_batches(SPAN_BATCH_ROWS):
        records = unwrap_rows(_convert_rows(batch.to_pylist(), table.schema), layout.words)
        for name in names:
            chunks[name].append(to_arrow_array([record.get(name) for record in records], "text"))
    return {name: pa.chunked_array(arrays, pa.string()) for name, arrays in chunks.items()}


def list_used_columns(stored: list[str], layout: FieldLayout) -> list[str]:
    """Return the columns that a layout uses, directly or through a nested field "outer.inner"; at least one."""
    if layout.sought_in_lists or layout.is_wrapped:
        return stored
    outer = {name.partition(".")[0] for name in layout.names if name not in stored}
    return [name for name in stored if name in layout.names or name in outer] or stored[:1]


def read_batches(
    path: LogPath, groups: range | None, choose_columns: Callable[[list[str]], list[str]]
) -> Iterator[tuple[pa.Table, Any]]:
    """Yield the rows of a range of row groups (None: all) with their numbers from 1. Raises EnvironmentProblem."""
    with open_parquet(path) as source:
        row = 1 + sum(source.metadata.row_group(group).num_rows for group in range(groups.start if groups else 0))
        columns = choose_columns(source.schema_arrow.names)
        for batch in source.iter_batches(BATCH_ROWS, row_groups=groups, columns=columns):
            batch.validate(full=True)  # strings from the file may be invalid UTF-8
            yield pa.Table.from_batches([batch]), np.arange(row, row + batch.num_rows)
            row += batch.num_rows


def normalise_rows(table: pa.Table, lines: Any, layout: FieldLayout, file: int, default: str) -> pa.Table:
    """Convert rows with the `list_used_columns` to `EVENTS`. `lines` numbers them."""
    if layout.sought_in_lists or layout.is_wrapped:
        batches = table.to_batches(SPAN_BATCH_ROWS)
        rows = (row for batch in batches for row in _convert_rows(batch.to_pylist(), table.schema))
        records = (unwrap_record(row, layout.words) for row in rows)
        return build_events_table(open_lists(zip(map(int, lines), records, strict=True), layout), layout, file, default)
    stored = table.column_names
    nested = [name for name in layout.names if name not in stored and name.partition(".")[0] in stored]
    columns = {name: _extract_inner_field(table, name) for name in nested}
    others = [name for name in nested if columns[name] is None]
    if others:
        columns |= _parse_inner_fields(table, others, layout)
    for name, column in columns.items():
        table = table.append_column(name, column)
    return normalise_table(table, lines, file, default, layout)
