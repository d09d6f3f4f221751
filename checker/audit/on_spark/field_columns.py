"""Read the fields of Parquet, DataFrames, NDJSON and CSV as Spark columns, for `sequence_columns`.

precede's own readers understand more variants than Spark's functions do, such as a record inside a string, and the
audit must give the same result with either. So each row also says whether it is a *plain row*: both would get the same
values from it. If one row is not, the caller falls back on precede's readers.
"""

import json
import re
from collections.abc import Sequence
from functools import reduce
from operator import and_
from typing import Any, NamedTuple

import pyarrow as pa
from pyspark.sql import Column, DataFrame
from pyspark.sql import functions as F
from pyspark.sql.types import StructType

from precede.checker.support.decoding import UTF8
from ..readers import parquet_logs
from ..readers.csv_tables import CsvHeader
from ..readers.detection import CSV, NDJSON, PARQUET
from ..readers.encodings import STATUS_LINE
from ..readers.records import MAX_DEPTH
from ..readers.sources import Log
from . import spark_readers
from .frames import quote
from .reading import Context
from .spark_readers import FILE, LINE

CORRUPT = "precede_corrupt"
"""The field in which `from_json` puts a line that it cannot parse."""
STRICT_JSON = {"allowSingleQuotes": "false", "allowNonNumericNumbers": "false", "columnNameOfCorruptRecord": CORRUPT}
JSON_SURPRISE = r"^[\[{]|^-?\d+[.eE][\d.eE+-]*$"
"""Matches the values that Spark and Python spell differently as strings: objects, arrays and fractions."""
CSV_SURPRISE = r'^# |["{=\x1b\x1a\ufeff]'
"""Matches the lines of CSV that need more than cutting at the separator: remarks, quotes and embedded records."""


class Fields(NamedTuple):
    """The rows of some logs, and expressions for their fields."""

    frame: DataFrame  # with the columns `FILE` (the index of the log) and `LINE`
    columns: dict[str, Column]
    """The expression for each field, by name. A field that the logs cannot have is missing."""
    is_plain: Column  # true for each plain row
    is_text: bool  # whether the rows are lines, all of whose fields are strings


def read_fields(context: Context, logs: Sequence[Log], names: Sequence[str]) -> Fields | None:
    """Return some fields of logs that have one format and layout; None if that needs precede's own readers."""
    fields = _read_stored_fields(context, logs, names)
    if fields is None:
        return None
    folders = [values for log in logs for values in log.form.layout.folders.values]
    for name in names:
        if not any(name in values for values in folders):
            continue
        by_file = F.from_json(F.lit(json.dumps([values.get(name) for values in folders])), "array<string>")
        fields.columns[name] = F.get(by_file, F.col(FILE))
    return fields


def _read_stored_fields(context: Context, logs: Sequence[Log], names: Sequence[str]) -> Fields | None:
    first = logs[0]
    if first.format not in (PARQUET, NDJSON, CSV) or first.form.layout.is_wrapped:
        return None
    if context.frame is not None:
        stored = parquet_logs.list_used_columns(context.frame.columns, first.form.layout)
        return _read_table(spark_readers.number_rows(context.frame, stored, context.caches), names)
    if context.options.piped or len(spark_readers.choose_readable(context.spark, logs)) < len(logs):
        return None
    if first.format == PARQUET:
        schemas = {_select_schema(log, names) for log in logs}
        rows = spark_readers.read_rows(context.spark, logs, schemas.pop()) if len(schemas) == 1 else None
        return None if rows is None else _read_table(rows, names)
    if first.encoding != UTF8:  # Spark's functions know no other
        return None
    lines = spark_readers.read_lines(context.spark, logs).where("value != ''")
    lines = lines.where(lines["value"].startswith("{") | ~lines["value"].rlike(rf"^(?:{STATUS_LINE.pattern})\z"))
    return _read_csv(lines, first.form.header, names) if first.form.header else _read_json(lines, names)


def _select_schema(log: Log, names: Sequence[str]) -> pa.Schema:
    """Return the columns of a Parquet file that hold these fields."""
    stored = parquet_logs.read_schema(log.path)
    wanted = {*names, *(name.partition(".")[0] for name in names)}
    return pa.schema([(field.name, field.type) for field in stored if field.name in wanted])


def _read_table(rows: DataFrame, names: Sequence[str]) -> Fields | None:
    """Return the fields of a table, each a column or a part of a struct; None if one lies in a map or a string."""
    columns = {}
    for name in names:
        path = [name] if name in rows.columns else name.split(".")
        if path[0] not in rows.columns:
            continue
        kind: Any = rows.schema
        for part in path:
            if not (isinstance(kind, StructType) and part in kind.names):
                return None
            kind = kind[part].dataType
        columns[name] = F.col(".".join(map(quote, path)))
    return Fields(rows, columns, F.lit(True), is_text=False)


def _read_csv(lines: DataFrame, header: CsvHeader, names: Sequence[str]) -> Fields | None:
    """Cut the lines below the header at its separator. Return None for spaces, whose runs count as one."""
    if header.separator == " ":
        return None
    rows = lines.where(F.col(LINE) > header.line).withColumn("cells", F.split("value", re.escape(header.separator)))
    columns = {
        name: F.nullif(F.get("cells", header.names.index(name)), F.lit("")) for name in names if name in header.names
    }
    is_filled = F.size(F.array_remove("cells", "")) > 1  # a single cell is a remark
    is_regular = (F.size("cells") == len(header.names)) & is_filled & ~F.col("value").rlike(CSV_SURPRISE)
    return Fields(rows, columns, is_regular & F.is_valid_utf8("value"), is_text=True)


def _read_json(lines: DataFrame, names: Sequence[str]) -> Fields | None:
    """Parse each line as a JSON object with strings in these fields; None if their names do not allow that.

    A field with dots in its name is either spelled so, or lies in nested objects. The schema has both forms.
    """
    paths = {name: name.split(".") for name in names}
    is_inside = any(other.startswith(f"{name}.") for name in names for other in names)
    if is_inside or any(len(path) > MAX_DEPTH + 1 or not all(path) for path in paths.values()):
        return None
    schema = _format_object([*paths.values(), *([name] for name in names), [CORRUPT]])
    rows = lines.select("value", FILE, LINE, F.from_json("value", schema, STRICT_JSON).alias("record"))
    record = F.col("record")
    columns = {
        name: F.coalesce(reduce(lambda outer, part: outer[part], path, record), record[name])
        for name, path in paths.items()
    }
    # `from_json` ignores what follows the first value of a line, such as a second record; a list around it does not.
    is_one_value = F.json_array_length(F.concat(F.lit("["), F.col("value"), F.lit("]"))).eqNullSafe(1)
    is_object = F.col("value").startswith("{") & F.col("value").endswith("}")
    tests = [is_object, is_one_value, record[CORRUPT].isNull(), F.is_valid_utf8("value")]
    return Fields(rows, columns, reduce(and_, tests), is_text=True)


def _format_object(paths: Sequence[Sequence[str]]) -> str:
    """Return the type of a JSON object with strings at these paths."""
    parts = []
    for name in dict.fromkeys(path[0] for path in paths):
        inner = [path[1:] for path in paths if path[0] == name and len(path) > 1]
        parts.append(f"{quote(name)}: {_format_object(inner) if inner else 'string'}")
    return f"struct<{', '.join(parts)}>"
