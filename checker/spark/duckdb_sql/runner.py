"""Answer a `precede query` in DuckDB, where that gives the same result as Spark.

Each stored table becomes a `Relation`, a DuckDB query over the files of the committed levels. `selects` then translates
the user's query.
"""

from importlib.util import find_spec
from pathlib import Path

import pyarrow as pa

from precede.checker.support.files import temporary_folder
from ..explore import tables
from ..explore.folder import LevelRecord
from ..explore.queries import VIEWS, committed_parts, read_verified_levels
from ..explore.tables import list_parquet_files
from .expressions import DOUBLE, INT, INTS, LONG, TEXT, NeedsSpark, Term, quote_string
from .selects import Relation, format_select_list, translate_query

DUCKDB_TYPES = {tables.INT: INT, tables.LONG: LONG, tables.TEXT: TEXT, tables.INTS: INTS}
LEVEL_COLUMN_TYPES = {"level": INT, "states": LONG, "transitions": LONG, "seconds": DOUBLE}


def query_with_duckdb(folder: Path, sql: str, limit: int | None, memory: int) -> pa.Table | None:
    """Return the first `limit` rows (None: all) of a Spark SQL query, or None if only Spark can run it.

    Beyond `memory` bytes, DuckDB spills to temporary files. Raises EnvironmentProblem if the folder is not an
    exploration or lacks states, and UsageError for an unknown column.
    """
    if not (find_spec("duckdb") and find_spec("sqlglot")):  # an editable install that is older than its checkout
        return None
    import duckdb

    records = read_verified_levels(folder)
    relations = {name: _table_relation(folder, name, records) for name in VIEWS}
    try:
        query = translate_query(sql, {"levels": _levels_relation(records)} | relations)
    except NeedsSpark:
        return None
    with temporary_folder() as scratch:
        settings = {"memory_limit": f"{memory}B", "temp_directory": scratch, "autoinstall_known_extensions": "false"}
        try:
            with duckdb.connect(config=settings) as connection:
                connection.execute("SET enable_progress_bar = false")
                rows = connection.sql(query.sql)
                result = (rows if limit is None else rows.limit(limit)).to_arrow_table()
        except (duckdb.InterruptException, RuntimeError) as error:
            if "interrupt" in str(error).lower():
                raise KeyboardInterrupt from None
            return None
        except duckdb.Error, pa.ArrowException, OSError:  # Spark will either compute it or report the error
            return None
    return result.rename_columns([column.name for column in query.columns])


def _table_relation(folder: Path, name: str, records: list[LevelRecord]) -> Relation:
    """Return a stored table with the column `level`. `records` has one entry for each finished level."""
    types = {column.name: DUCKDB_TYPES[column.type] for column in VIEWS[name]}
    sources = []
    for level, part in committed_parts(folder, name, len(records)).items():
        if files := ", ".join(quote_string(str(file.absolute())) for file in list_parquet_files(part)):
            sources.append(f"SELECT *, {level} AS level FROM read_parquet([{files}], hive_partitioning = false)")
    return _union_all(types | {"level": INT}, sources)


def _levels_relation(records: list[LevelRecord]) -> Relation:
    """Return the table `levels`, which is stored nowhere, but built from the record of each level."""
    rows = ", ".join(f"({r.level}, {r.states}, {r.transitions}, '{r.seconds}')" for r in records)
    source = f"SELECT * FROM (VALUES {rows}) AS records({', '.join(LEVEL_COLUMN_TYPES)})"
    return _union_all(LEVEL_COLUMN_TYPES, [source] if records else [])


def _union_all(types: dict[str, str], sources: list[str]) -> Relation:
    """Return the union of the `sources` queries, with their columns cast to `types`."""
    columns = [Term(f'CAST("{name}" AS {type})', type, name) for name, type in types.items()]
    nothing = "SELECT " + ", ".join(f'NULL AS "{name}"' for name in types) + " WHERE FALSE"
    selects = (f"SELECT {format_select_list(columns)} FROM ({source})" for source in sources or [nothing])
    return Relation(" UNION ALL ".join(selects), columns)
