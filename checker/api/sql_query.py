"""`precede query` and `precede.query`: SQL on the tables that `precede explore` has written.

A query is written in Spark's SQL. Since Spark takes seconds to start, DuckDB answers instead if the folder is local and
the query can be translated.
"""

import logging
import re
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Literal, get_args

from precede.checker.support.arguments import explain_arguments
from precede.checker.support.errors import UsageError
from precede.checker.support.options import Integer, build_options, option
from precede.checker.support.output_kinds import CSV, PARQUET, Kind
from precede.checker.support.outputs import Output, require_outputs, write_outputs
from precede.checker.support.progress import ProgressLine, text_callback
from .job_outputs import guard_outputs
from .jobs import SparkOptions, library_call

if TYPE_CHECKING:
    import pyarrow as pa
    from pyspark.sql import SparkSession

    from precede.checker.spark.explore.queries import QueryResult

QueryEngine = Literal["auto", "spark"]


@dataclass(frozen=True, kw_only=True)
class QueryOptions(SparkOptions):
    """The options of `precede query`. Raises UsageError for a value out of range, or without a query."""

    folder: str | Path
    sql: str
    rows: int = option(100, "The most rows to print or write; --parquet always writes all.", Integer(1, 1_000_000), "N")
    csv: str | Path | None = option(None, "Write the rows as CSV; with -, print only the CSV.", metavar="FILE")
    parquet: str | Path | None = option(None, "Write all rows as one Parquet file.", metavar="FILE")
    engine: QueryEngine = option(
        "auto",
        "With auto, common queries about a local folder are answered without starting Spark.",
        get_args(QueryEngine),
    )

    def __post_init__(self) -> None:
        super().__post_init__()
        if not self.sql or not isinstance(self.sql, str):
            raise UsageError("give a query in SQL, such as 'SELECT level, states FROM levels'")


def run_query(options: QueryOptions, progress: ProgressLine | None = None) -> QueryResult:
    """Run a query, and write the files `csv` and `parquet`. Raises UsageError or EnvironmentProblem."""
    from precede.checker.spark.explore.queries import QueryResult, format_parquet, list_table_notes
    from precede.checker.spark.storage import parse_storage_path

    if options.csv is not None:
        require_outputs([Output("--csv", Path(options.csv), _predict_csv(options.sql))])
    # One row more than was asked for shows whether the result is cut short.
    table = _compute(options, None if options.parquet else options.rows + 1, progress)
    result = QueryResult(table, options.rows, list_table_notes(parse_storage_path(str(options.folder), "DIR")))
    outputs = []
    if options.parquet is not None:
        outputs.append(Output("--parquet", Path(options.parquet), PARQUET, format_parquet(table)))
    if options.csv is not None:
        outputs.append(Output("--csv", Path(options.csv), CSV, result.as_csv().encode()))
    write_outputs(outputs)
    return result


def _predict_csv(sql: str) -> Kind:
    """Return the kind of CSV that the query may give, so that other files are refused before Spark starts."""
    if "*" in sql:
        return CSV
    words = "|".join(re.findall(r"\w+", sql))  # the name of the first column begins with one of them
    return CSV._replace(signature=rf"(?i)\W*({words})\b".encode())


def _compute(options: QueryOptions, limit: int | None, progress: ProgressLine | None) -> pa.Table:
    """Return the first `limit` rows (None: all), computed without Spark if possible."""
    from precede.checker.spark import masters
    from precede.checker.spark import session as sessions
    from precede.checker.spark.duckdb_sql.runner import query_with_duckdb
    from precede.checker.spark.explore import queries
    from precede.checker.spark.storage import parse_storage_path

    folder, show = parse_storage_path(str(options.folder), "DIR").absolute(), text_callback(progress)
    # These three calls only raise for a mistake, before any engine starts.
    masters.check_options(options.master, options.memory)
    queries.read_verified_levels(folder)
    sessions.to_spark_uri(folder)
    may_skip_spark = options.engine == "auto" and options.spark is None
    is_local = masters.SINGLE_JVM_MASTER.fullmatch(masters.resolve_master(options.master))
    if may_skip_spark and is_local and isinstance(folder, Path):
        show("reading the tables")
        if (table := query_with_duckdb(folder, options.sql, limit, options.memory)) is not None:
            return table
    show("starting Spark")
    cluster = masters.describe_cluster(options.master, options.spark)
    settings = queries.SPARK_SETTINGS if cluster.startswith("local") else {}
    settings = settings | (queries.ALL_ROWS_SETTINGS if limit is None else {})
    with sessions.dataframe_session("query", options.master, options.memory, settings, options.spark) as spark:
        queries.register_views(spark, folder)
        frame = queries.run_query(spark, options.sql)
        show("Spark computes the result")
        return queries.collect_table(frame if limit is None else frame.limit(limit))


@explain_arguments
def query(
    folder: str | Path,
    sql: str,
    *,
    rows: int = QueryOptions.rows,
    csv: str | Path | None = None,
    parquet: str | Path | None = None,
    engine: QueryEngine = QueryOptions.engine,
    master: str | None = None,
    memory: int = SparkOptions.memory,
    spark: SparkSession | None = None,
) -> QueryResult:
    """Run a read-only query in Spark's SQL on the tables that `explore` wrote into `folder`.

    The result has at most `rows` rows, and says whether it is `complete`; the file `parquet` always gets all rows.
    `memory` is in bytes. With `spark`, that session computes the result, and keeps its own views and settings; without
    it, common queries on a local folder need no Spark. A mistake, also in the SQL, raises a `PrecedeError`.
    """
    options = build_options(QueryOptions, locals())
    with guard_outputs(locals()), library_call():
        result = run_query(options)
    for note in result.notes:
        logging.getLogger("precede").warning("note: %s", note)
    return result
