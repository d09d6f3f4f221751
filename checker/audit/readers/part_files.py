"""Read the part files of a table as one log: with one field layout, and at little cost for each file."""

import random
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from itertools import accumulate
from typing import NamedTuple

import numpy as np
import pyarrow as pa

from precede.checker.spark.remote_files import LogPath
from precede.checker.support.errors import EnvironmentProblem
from ..matching.message_ids import replace_column
from ..tables import EVENTS, shorten
from . import csv_tables, encodings, line_formats, ndjson, parquet_logs
from .detection import CSV, NDJSON, PARQUET, SPANS, LogFormat, ReadOptions, has_spans
from .fields import FIELD_NAMES, STANDARD_LAYOUT, FolderFields, Record, normalise_name, to_string
from .folders import TablePart
from .span_formats import SPANS_MARKER
from .span_rows import COLUMNS, find_span_columns
from .transaction_logs import advise_dataframe, name_spark_format

MIN_SAMPLED_PARTS = 20
HEAD_CHARACTERS = 2**12
SMALL_PART_BYTES = 2**18
"""Parts up to this size are joined before they are parsed. For a larger one, the cost of each call does not matter."""
MAX_JOINED_ROWS = 100_000
Fields = Mapping[str, str | None]


class Shape(NamedTuple):
    """What the parts have in common that can be parsed together: the format, with its columns or its header."""

    format: str
    columns: tuple[str, ...] = ()


def read_shape(path: LogPath, encoding: str) -> Shape | None:
    """Return the shape of a part, taking any text but JSON for CSV; None if it has no rows.

    Raises EnvironmentProblem or OSError.
    """
    if parquet_logs.is_parquet(path):
        with parquet_logs.open_parquet(path) as source:
            return Shape(PARQUET, tuple(source.schema_arrow.names)) if source.metadata.num_rows else None
    head = next(encodings.read_chunks(path, encoding, size=HEAD_CHARACTERS), "")
    first, _, rest = head.partition("\n")
    if first.startswith(('{"', "{}")):
        return Shape(NDJSON)
    is_only_header = not rest.strip() and csv_tables.parse_header(first) and len(head) < HEAD_CHARACTERS
    return None if is_only_header or not head else Shape(CSV, (first,))


def detect_row_format(path: LogPath, shape: Shape, reading: ReadOptions) -> LogFormat | None:
    """Return the format of the parts that are shaped like this one; None unless they are plain rows of fields."""
    layout = replace(STANDARD_LAYOUT, words=reading.words)
    if shape.format == PARQUET:
        return None if find_span_columns(shape.columns) else LogFormat(PARQUET, layout)
    head = encodings.read_head(path, reading.encoding)
    if reading.parser or reading.format not in (None, shape.format) or has_spans(head, reading):
        return None
    if shape.format == NDJSON:
        first = line_formats.parse_json_line(head.partition("\n")[0], reading.words)
        return LogFormat(NDJSON, layout) if isinstance(first, dict) and "resourceLogs" not in first else None
    lines = list(encodings.split_block(1, head[:HEAD_CHARACTERS]))
    header = csv_tables.find_header(lines, reading.fields.values(), reading.words)
    header = header or csv_tables.parse_header(shape.columns[0])  # the known names may all be those of folders
    return LogFormat(CSV, layout, header=header) if header and header.line == 1 else None


def order_for_sampling(shapes: Mapping[LogPath, Shape], fields: Mapping[LogPath, Fields]) -> list[LogPath]:
    """Return the parts in an order in which the first ones have many different shapes and folders."""
    paths = list(shapes)
    random.Random(0).shuffle(paths)
    seen: Counter[object] = Counter()
    rank = {}
    for path in paths:
        traits = [shapes[path], *fields[path].items()]
        rank[path] = (seen[shapes[path]] > 0, sorted(seen[trait] for trait in traits))
        seen.update(traits)
    return sorted(paths, key=rank.__getitem__)


def read_first_records(path: LogPath, form: LogFormat, fields: Fields, count: int) -> list[Record]:
    """Return about `count` records of a part, with the `fields` of its folders. Raises EnvironmentProblem, OSError."""
    if form.format == PARQUET:
        records = parquet_logs.unwrap_rows(parquet_logs.read_first_records(path, count), form.layout.words)
    else:
        lines = encodings.read_head(path, form.layout.words.encoding).split("\n")
        sample = "\n".join([*lines[:count], *lines[count:][-count // 4 :]])
        entries = form.parse_lines(encodings.split_block(1, sample))
        records = [record for _, record in entries if isinstance(record, dict)]
    return [{**record, **fields} for record in records]


def find_contradicted_fields(path: LogPath, form: LogFormat, fields: Fields) -> set[str]:
    """Return the `fields` of folders that the rows have with other values, as in `node=3` for a run of three nodes."""
    with suppress(EnvironmentProblem, OSError):  # the audit reports it when it reads the file
        cells = (cell for record in read_first_records(path, form, {}, MIN_SAMPLED_PARTS) for cell in record.items())
        return {name for name, value in cells if fields.get(name) and value and to_string(value) != fields[name]}
    return set()


def add_folder_fields(path: LogPath, form: LogFormat, part: TablePart, reading: ReadOptions) -> LogFormat:
    """Return the format of a part that is no plain rows, with each field of its folders that gives a missing meaning.

    Raises EnvironmentProblem if a folder stands for a column of spans.
    """
    layout = form.layout
    if form.format == SPANS:
        columns = {name for names in COLUMNS.values() for name in names}
        lost = [name for name in part.fields if normalise_name(name) in columns]
        if lost and not SPANS_MARKER.search(encodings.read_head(path, reading.encoding)):
            advice = advise_dataframe(part.table, name_spark_format([path.name]), reading)
            raise EnvironmentProblem(f"{path}: only its folder has the `{shorten(lost[0])}` of the spans; {advice}")
        return form
    added = {}
    for meaning in ("execution", "process", "group", "channel", "partition", "key"):
        wanted = [normalise_name(reading.fields[meaning])] if meaning in reading.fields else FIELD_NAMES[meaning]
        names = [name for name in part.fields if normalise_name(name) in wanted]
        if names and layout.examples and not layout.sampled_fields(meaning):
            added[meaning] = names
    values = {name: part.fields[name] for names in added.values() for name in names}
    layout = replace(layout, fields={**layout.fields, **added}, examples={**layout.examples, **values})
    return replace(form, layout=replace(layout, folders=FolderFields([values])))


class Piece(NamedTuple):
    """The `content` of a small part below any header: so many `rows`, as a table or as lines of text."""

    file: int
    form: LogFormat
    content: pa.Table | str
    rows: int


def read_piece(path: LogPath, file: int, form: LogFormat) -> Piece:
    """Read a small part. Raises EnvironmentProblem or OSError."""
    if form.format == PARQUET:
        with parquet_logs.open_parquet(path) as source:
            columns = parquet_logs.list_used_columns(source.schema_arrow.names, form.layout)
            table = source.read(columns, use_threads=False)
            table.validate(full=True)  # strings from the file may be invalid UTF-8
        return Piece(file, form, table, table.num_rows)
    text = encodings.read_whole_text(path, form.layout.words.encoding).removesuffix("\n") + "\n"
    text = text.partition("\n")[2] if form.header else text
    return Piece(file, form, text, text.count("\n"))


def parse_pieces(pieces: Iterable[Piece], default: str) -> Iterator[pa.Table]:
    """Yield the `EVENTS` of small parts that share a field layout. `default` names their execution."""
    joined: list[Piece] = []
    rows = 0
    for piece in pieces:
        if joined and (rows >= MAX_JOINED_ROWS or _describe_columns(piece) != _describe_columns(joined[0])):
            yield _parse_joined(joined, default)
            joined, rows = [], 0
        joined.append(piece)
        rows += piece.rows
    if joined:
        yield _parse_joined(joined, default)


def _describe_columns(piece: Piece) -> tuple[object, ...]:
    return piece.form.format, piece.form.header if isinstance(piece.content, str) else piece.content.schema


def _parse_joined(pieces: Sequence[Piece], default: str) -> pa.Table:
    """Parse the pieces as one file, and then give each event its own file and line."""
    form = pieces[0].form
    first_line = 2 if form.header else 1
    *starts, end = accumulate((piece.rows for piece in pieces), initial=first_line)
    values = [fields for piece in pieces for fields in piece.form.layout.folders.values]
    layout = replace(form.layout, folders=FolderFields(values, starts))
    contents = [piece.content for piece in pieces]
    if form.format == PARQUET:
        with parquet_logs.explain_errors(default or "the table"):
            rows = pa.concat_tables(contents).combine_chunks()
            events = parquet_logs.normalise_rows(rows, np.arange(first_line, end), layout, 0, default)
    elif form.header:
        tables = csv_tables.parse_blocks(form.header, [(first_line, "".join(contents))], layout, 0, default)
        events = pa.concat_tables([EVENTS.empty_table(), *tables])
    else:
        events = ndjson.parse_block("".join(contents), first_line, layout, 0, default)
    lines = events["line"].to_numpy()
    index = layout.folders.find_parts(lines)
    files = np.array([piece.file for piece in pieces], np.int32)
    events = replace_column(events, "file", pa.array(files[index]))
    return replace_column(events, "line", pa.array(lines - np.take(starts, index) + first_line))
