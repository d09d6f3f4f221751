"""Run read-only SQL queries on an exploration, whose tables become views in a Spark session."""

from __future__ import annotations

import json
import re
from pathlib import Path
from typing import TYPE_CHECKING, Any, NamedTuple

import pyarrow as pa

from ...errors import EnvironmentProblem, UsageError
from ..places import Place
from ..session import uri_of
from ..workers import in_one_line, unseen_folder
from .folder import LevelMark, level_marks, read_question
from .levels import arrived, has_lost
from .tables import TABLES, spark_schema_of

if TYPE_CHECKING:
    from pyspark.sql import DataFrame, SparkSession

VIEWS = {
    **{name: columns for name, columns in TABLES.items() if name != "asked"},
}
"""The tables that queries can use, in addition to `levels`."""

LEVEL_COLUMNS = "level int, states long, transitions long, seconds double"
LEVELS_SAY = {
    "level": "the number of steps from the initial state",
    "states": "how many global states the level has",
    "transitions": "how many transitions lead from the level before to it",
    "seconds": "from the start of the run that wrote it",
}
LISTING = ("ShowTables", "ShowColumns", "ShowFunctions", "DescribeRelation")
"""Commands that only list metadata, and are therefore allowed."""

CALLING = re.compile(r"'(java_method|reflect|try_reflect)\(", re.IGNORECASE)
COMMANDS = re.compile(
    r"^[\s:+\-']*((?:\w*(?:Create|Insert|Drop|Delete|Update|Merge|Replace|Alter|Truncate|Load|Cache|Refresh|Analyze|Set|Add|"
    r"Repair|Script|Describe|Show|Call|Declare|Execute|Explain)\w*|\w+Command|\w+Statement))\b",
    re.MULTILINE,
)
"""Matches a line of Spark's printed query plan whose node is a command or a script."""

SETTINGS = {"spark.sql.shuffle.partitions": "4", "spark.sql.sources.parallelPartitionDiscovery.threshold": "100000"}


class Answer(NamedTuple):
    """The first rows of a query's result. `complete` says that there are no more."""

    columns: list[str]
    rows: list[list[Any]]
    complete: bool


def describe_tables() -> str:
    """Return the tables and their columns, as help text."""
    lines = ["Tables, each with a column `level` besides those listed:"]
    for name, columns in VIEWS.items():
        lines += [f"  {name}", *(f"    {column.name}: {column.says}" for column in columns)]
    return "\n".join([*lines, "  levels", *(f"    {name}: {says}" for name, says in LEVELS_SAY.items())])


def whole_levels(path: Place) -> list[LevelMark]:
    """Return the committed levels. Raises EnvironmentProblem if the folder is no exploration or lacks states."""
    read_question(path)
    marks = level_marks(path)
    for mark in marks:
        part = path / "states" / f"level={mark.level}"
        if arrived(part) != mark.states or (mark.written is None and has_lost(part, mark, None)):
            raise EnvironmentProblem(
                f"{part}: states are missing; run the `precede explore` that wrote {path} again to recover states "
                "that were lost in writing"
            )
    return marks


def committed_parts(path: Place, table: str, levels: int) -> dict[int, Place]:
    """Return the folders of a table by level, given that `levels` levels are committed."""
    last = levels if table == "states" else levels - 1
    return {level: part for level in range(last) if (part := path / table / f"level={level}").is_dir()}


def open_views(session: SparkSession, path: Place) -> None:
    """Register the committed levels of each table as a view. Raises the errors of `read_verified_levels`."""
    marks = whole_levels(path)
    for name in VIEWS:
        parts = committed_parts(path, name, len(marks)).values()
        schema = f"{spark_schema_of(name)}, level int"
        frame: DataFrame
        if parts:
            reader = session.read.schema(schema).option("basePath", uri_of(path / name))
            frame = reader.parquet(*map(uri_of, parts))
        else:
            frame = session.createDataFrame([], schema)
        frame.createOrReplaceTempView(name)
    rows = pa.table([[getattr(mark, name) for mark in marks] for name in LEVELS_SAY], names=list(LEVELS_SAY))
    session.createDataFrame(rows if marks else [], LEVEL_COLUMNS).createOrReplaceTempView("levels")


def ask_sql(session: SparkSession, sql: str) -> DataFrame:
    """Return the DataFrame of a read-only query. Raises UsageError for other statements, or with Spark's message."""
    from pyspark.errors import PySparkException

    try:
        plan = session._jsparkSession.sessionState().sqlParser().parsePlan(sql)  # type: ignore[union-attr]
        kind = _changing(plan)
        if kind:
            raise UsageError(
                f"only questions are answered (SELECT, WITH, VALUES, SHOW and DESCRIBE); {kind} is not allowed"
            )
        return session.sql(sql)
    except PySparkException as error:
        raise UsageError(_words(error)) from None


def _changing(plan: Any) -> str:
    """Return the first plan node that could do more than read (a command, script or Java call), or ""."""
    if str(plan.nodeName()) in LISTING:
        return ""
    tree = str(plan.treeString())
    found = CALLING.search(tree) or COMMANDS.search(tree)
    return found[1] if found else ""


def first_rows(found: pa.Table, most: int) -> Answer:
    """Return at most `limit` rows of a table."""
    found = found.slice(0, most + 1)
    columns = [found.column(i).to_pylist() for i in range(found.num_columns)]
    rows = [list(row) for row in zip(*columns, strict=True)][:most]
    return Answer(list(found.column_names), rows, found.num_rows <= most)


def write_parquet(answer: DataFrame | pa.Table, path: Path) -> int:
    """Write an answer as one Parquet file; how many rows. Raises what `computed` raises."""
    import pyarrow.parquet as pq

    found = answer if isinstance(answer, pa.Table) else computed(answer)
    try:
        pq.write_table(found, path)
    except (OSError, pa.ArrowException) as error:
        raise EnvironmentProblem(f"{path}: {str(error).splitlines()[0]}") from None
    return int(found.num_rows)


def computed(frame: DataFrame) -> pa.Table:
    """All rows of an answer. Raises UsageError if it cannot be computed, and EnvironmentProblem if Spark fails."""
    from py4j.protocol import Py4JError  # type: ignore[import-untyped]
    from pyspark.errors import PySparkException

    try:
        return frame.toArrow()
    except (PySparkException, Py4JError, OSError) as error:
        if unseen_folder(str(getattr(error, "_desc", None) or error)) or not isinstance(error, PySparkException):
            raise EnvironmentProblem(in_one_line(error)) from None
        raise UsageError(_words(error)) from None


def cell(value: Any) -> str:
    """Format one value of a result on one line, without control characters."""
    from ...trace.values import printable

    if value is None:
        return "-"
    if isinstance(value, float):
        return f"{value:.6g}"
    if isinstance(value, list | dict | tuple):
        return printable(json.dumps(value, default=str, separators=(",", ":")))
    return printable(str(value))


def _words(error: Any) -> str:
    """Return the first lines of Spark's error message, joined into one."""
    try:
        text = str(error)
    except Exception:  # the session may be gone
        text = type(error).__name__
    lines = [line.strip() for line in text.splitlines() if line.strip()]
    kept = []
    for line in lines:
        if line.startswith(("== SQL", "JVM stacktrace", "at ", "'", "+-")):
            break
        kept.append(line)
    return " ".join(kept or lines[:1])[:500]
