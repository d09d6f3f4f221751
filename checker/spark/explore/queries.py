"""`precede query`: run read-only SQL on an exploration, whose tables become views in Spark, and format the result.

Only the committed levels count. `duckdb_sql` answers the simpler queries without Spark.
"""

import csv
import io
import json
from collections.abc import Sequence
from itertools import takewhile
from numbers import Number
from typing import TYPE_CHECKING, Any, NamedTuple

import pyarrow as pa
import pyarrow.parquet as pq
from rich.text import Text

from precede.checker.core.job_result import MeasurementResult
from precede.checker.core.trace.values import printable
from precede.checker.render.report import format_table
from precede.checker.support.errors import EnvironmentProblem, UsageError
from precede.checker.support.files import escape_csv_formula
from precede.checker.support.formats.spark_exploration import QUERY
from ..cluster_diagnostics import is_cluster_problem, summarise_spark_error
from ..replacement import NEXT_FOLDER
from ..same_files import guard_scan
from ..session import collect_as_arrow, to_spark_uri
from ..storage import StoragePath
from .folder import LevelRecord, read_level_records, read_problem
from .level_checks import count_stored_states
from .old_levels import has_lost_states
from .read_only import require_read_only
from .tables import TABLES, list_parquet_files, report_file_errors, spark_schema

if TYPE_CHECKING:
    from pyspark.sql import DataFrame, SparkSession

VIEWS = {name: columns for name, columns in TABLES.items() if name != "asked"}
"""The tables that queries can use, in addition to `levels`. The table `asked` serves only to resume a search."""

LEVEL_COLUMNS = "level int, states long, transitions long, seconds double"
LEVEL_DESCRIPTIONS = {
    "level": "the number of steps from the initial state",
    "states": "how many global states the level has",
    "transitions": "how many transitions lead from the level before to it",
    "seconds": "from the start of the run that wrote it",
}
SPARK_SETTINGS = {
    "spark.sql.shuffle.partitions": "4",
    "spark.sql.sources.parallelPartitionDiscovery.threshold": "100000",
}
"""Settings that make queries quick with a local master. A cluster keeps its own."""
ALL_ROWS_SETTINGS = {"spark.driver.maxResultSize": "0"}
"""For --parquet. Its rows only pass through the driver's Java process, which Spark's limit of 1 GiB protects."""


class FirstRows(NamedTuple):
    """The first rows of a query's result. `complete` says that there are no more."""

    columns: list[str]
    rows: list[list[Any]]
    complete: bool


def describe_tables() -> str:
    """Return the tables and their columns, as help text."""
    lines = ["Tables, each with a column `level` besides those listed:"]
    for name, columns in VIEWS.items():
        lines += [f"  {name}", *(f"    {column.name}: {column.description}" for column in columns)]
    return "\n".join([*lines, "  levels", *(f"    {name}: {says}" for name, says in LEVEL_DESCRIPTIONS.items())])


def read_verified_levels(path: StoragePath) -> list[LevelRecord]:
    """Return the committed levels. Raises EnvironmentProblem if the folder is no exploration or lacks states."""
    read_problem(path)
    records = read_level_records(path)
    for record in records:
        part = path / "states" / f"level={record.level}"
        if count_stored_states(part) != record.states or has_lost_states(part, record):
            advice = f"run the `precede explore` that wrote {path} again to recover states that were lost in writing"
            raise EnvironmentProblem(f"{part}: states are missing; {advice}")
    return records


def list_table_notes(path: StoragePath) -> list[str]:
    """Return a remark if the tables lack states, and one if a later search has not replaced them."""
    records, notes = read_level_records(path), []
    if not records or records[-1].states:  # a whole search ends with an empty level
        states = sum(record.states for record in records)
        notes.append(f"these tables are of a search that ended early, with {states:,} of its states")
    if (path / NEXT_FOLDER).exists():
        notes.append("these tables are of an earlier search: the latest one in this folder has not finished")
    return notes


def committed_parts(path: StoragePath, table: str, levels: int) -> dict[int, StoragePath]:
    """Return the folders of a table by level, given that `levels` levels are committed."""
    last = levels if table == "states" else levels - 1  # the others describe the expansion of a level
    parts = {level: path / table / f"level={level}" for level in range(last)}
    return {level: part for level, part in parts.items() if part.is_dir()}


def register_views(session: SparkSession, path: StoragePath) -> None:
    """Register the committed levels of each table as a view. Raises the errors of `read_verified_levels`."""
    records = read_verified_levels(path)
    for name in VIEWS:
        parts = committed_parts(path, name, len(records)).values()
        schema = f"{spark_schema(name)}, level int"
        if parts:
            reader = session.read.schema(schema).option("basePath", to_spark_uri(path / name))
            files = (file for part in parts for file in list_parquet_files(part))
            with report_file_errors(path):
                frame = guard_scan(reader.parquet(*map(to_spark_uri, parts)), files, "tables")
        else:
            frame = session.createDataFrame([], schema)
        frame.createOrReplaceTempView(name)
    rows = pa.table({name: [getattr(record, name) for record in records] for name in LEVEL_DESCRIPTIONS})
    session.createDataFrame(rows if records else [], LEVEL_COLUMNS).createOrReplaceTempView("levels")


def run_query(session: SparkSession, sql: str) -> DataFrame:
    """Return the DataFrame of a read-only query. Raises UsageError for other statements, or with Spark's message."""
    from pyspark.errors import PySparkException

    require_read_only(session, sql)
    try:
        return session.sql(sql)
    except PySparkException as error:
        raise UsageError(_spark_message(error)) from None


def first_rows(table: pa.Table, limit: int) -> FirstRows:
    """Return at most `limit` rows of a table."""
    table = table.slice(0, limit + 1)
    columns = [table.column(i).to_pylist() for i in range(table.num_columns)]
    rows = [list(row) for row in zip(*columns, strict=True)][:limit]
    return FirstRows(list(table.column_names), rows, table.num_rows <= limit)


def format_parquet(table: pa.Table) -> bytes:
    """Return a table as the content of one Parquet file."""
    content = io.BytesIO()
    pq.write_table(table, content)
    return content.getvalue()


def collect_table(frame: DataFrame) -> pa.Table:
    """Compute all rows of a query. Raises UsageError if the query fails, and EnvironmentProblem if Spark fails."""
    from py4j.protocol import Py4JError  # type: ignore[import-untyped]
    from pyspark.errors import PySparkException

    try:
        return collect_as_arrow(frame)
    except (PySparkException, Py4JError, OSError) as error:
        if not isinstance(error, PySparkException) or is_cluster_problem(str(error)):
            raise EnvironmentProblem(summarise_spark_error(error)) from None
        raise UsageError(_spark_message(error)) from None


def format_cell(value: Any) -> str:
    """Format one value of a result on one line, without control characters."""
    if value is None:
        return "-"
    if isinstance(value, float):
        return f"{value:.6g}"
    if isinstance(value, list | dict | tuple):
        return printable(json.dumps(value, default=str, separators=(",", ":")))
    return printable(str(value))


def _spark_message(error: Any) -> str:
    try:
        text = str(error)
    except Exception:  # the session may be gone
        text = type(error).__name__
    lines = [line.strip() for line in text.splitlines() if line.strip()]
    details = ("== SQL", "JVM stacktrace", "at ", "'", "+-")  # how the query, the stack trace and the plan begin
    head = list(takewhile(lambda line: not line.startswith(details), lines))
    return " ".join(head or lines[:1])[:500]


class QueryResult(MeasurementResult):
    """The first `rows` of a query, the names of its `columns`, and whether these rows are `complete`.

    `table` has the same rows in Arrow. `computed` counts the rows that were computed: all, if Parquet was written.
    `notes` say if the tables are of a search that ended early.
    """

    trace = None

    def __init__(self, table: pa.Table, max_rows: int, notes: Sequence[str] = ()) -> None:
        self.notes = list(notes)
        self.table, self.computed = table.slice(0, max_rows), int(table.num_rows)
        self.columns, self.rows, self.complete = first_rows(table, max_rows)

    def lines(self) -> list[Text]:
        """Return the rows in aligned columns, with numbers to the right."""
        numeric = []
        for index in range(len(self.columns)):
            if all(isinstance(row[index], int | float | None) for row in self.rows):
                numeric.append(index)
        cells = [[Text(format_cell(value)) for value in row] for row in (self.columns, *self.rows)]
        return format_table(cells, right=numeric)

    def as_json(self) -> dict[str, Any]:
        """Return the JSON object of `precede query`. Values that JSON cannot represent become strings."""
        rows = json.loads(json.dumps(self.rows, default=str))
        return QUERY.document(columns=self.columns, rows=rows, complete=self.complete, notes=self.notes)

    def as_csv(self) -> str:
        """Return the rows as CSV with a header. Strings that a spreadsheet would run as formulas are escaped."""

        def encode(value: object) -> str:
            if isinstance(value, float):  # a program may read the file, so no digit is dropped
                return repr(value).removesuffix(".0")
            text = "" if value is None else format_cell(value)
            return text if value is None or isinstance(value, Number) else escape_csv_formula(text)

        out = io.StringIO()
        csv.writer(out, lineterminator="\n").writerows(map(encode, row) for row in (self.columns, *self.rows))
        return out.getvalue()
