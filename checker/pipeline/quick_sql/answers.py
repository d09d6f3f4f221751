"""Expose the tables of an exploration to DuckDB, and run a translated Spark SQL query on them."""

from __future__ import annotations

import tempfile
from importlib.util import find_spec
from pathlib import Path

import pyarrow as pa

from ..explore import tables
from ..explore.folder import LevelMark
from ..explore.querying import VIEWS, committed_parts, whole_levels
from ..explore.state_files import files_of
from .selects import Relation, selection, translated
from .terms import DOUBLE, INT, INTS, LONG, TEXT, NeedsSpark, Term, quoted

TYPES = {tables.INT: INT, tables.LONG: LONG, tables.TEXT: TEXT, tables.INTS: INTS}
LEVELS = {"level": INT, "states": LONG, "transitions": LONG, "seconds": DOUBLE}


def quick_answer(folder: Path, sql: str, most: int | None, memory: int) -> pa.Table | None:
    """Return the first `limit` rows (None: all) of a Spark SQL query, or None if only Spark can run it.

    Beyond `memory` bytes, DuckDB spills to temporary files. Raises EnvironmentProblem if the folder is not an
    exploration or lacks states.
    """
    if not (find_spec("duckdb") and find_spec("sqlglot")):  # an editable install that is older than its checkout
        return None
    import duckdb

    marks = whole_levels(folder)
    try:
        query = translated(sql, {"levels": _levels(marks)} | {name: _table(folder, name, marks) for name in VIEWS})
    except NeedsSpark:
        return None
    with tempfile.TemporaryDirectory(prefix="precede-") as scratch:
        settings = {"memory_limit": f"{memory}B", "temp_directory": scratch, "autoinstall_known_extensions": "false"}
        try:
            with duckdb.connect(config=settings) as connection:
                connection.execute("SET enable_progress_bar = false")
                rows = connection.sql(query.sql)
                answer = (rows if most is None else rows.limit(most)).to_arrow_table()
        except (duckdb.InterruptException, RuntimeError) as error:
            if "interrupt" in str(error).lower():
                raise KeyboardInterrupt from None
            return None
        except (duckdb.Error, pa.ArrowException, OSError):  # Spark will either compute it or report the error
            return None
    return answer.rename_columns([column.name for column in query.columns])


def _table(folder: Path, name: str, marks: list[LevelMark]) -> Relation:
    types = {column.name: TYPES[column.type] for column in VIEWS[name]}
    sources = []
    for level, part in committed_parts(folder, name, len(marks)).items():
        if files := ", ".join(quoted(str(file.absolute())) for file in files_of(part)):
            sources.append(f"SELECT *, {level} AS level FROM read_parquet([{files}], hive_partitioning = false)")
    return _union(types | {"level": INT}, sources)


def _levels(marks: list[LevelMark]) -> Relation:
    rows = ", ".join(f"({mark.level}, {mark.states}, {mark.transitions}, '{mark.seconds}')" for mark in marks)
    return _union(LEVELS, [f"SELECT * FROM (VALUES {rows}) AS marks({', '.join(LEVELS)})"] if marks else [])


def _union(types: dict[str, str], sources: list[str]) -> Relation:
    """Return the union of the `sources` queries, with their columns cast to `types`."""
    columns = [Term(f'CAST("{name}" AS {type})', type, name) for name, type in types.items()]
    nothing = "SELECT " + ", ".join(f'NULL AS "{name}"' for name in types) + " WHERE FALSE"
    selects = (f"SELECT {selection(columns)} FROM ({source})" for source in sources or [nothing])
    return Relation(" UNION ALL ".join(selects), columns)
