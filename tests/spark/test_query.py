"""Tests of SQL queries on the tables of an exploration: queries with known results, agreement between Spark and the
evaluation without Spark, and refusal of statements that are not read-only.

The table `states` has the global states, `locals` the states of single processes, and `levels` the counts at each depth
of the search.
"""

import random
from pathlib import Path
from typing import TYPE_CHECKING, Any

import pyarrow as pa
import pytest

from precede import QueryResult
from precede.checker.cli import run
from precede.checker.core.bounds import Bounds
from precede.checker.spark.duckdb_sql.runner import query_with_duckdb
from precede.checker.spark.explore.queries import (
    FirstRows,
    collect_table,
    first_rows,
    format_cell,
    register_views,
    run_query,
)
from precede.checker.support.errors import EnvironmentProblem, UsageError
from precede.models.catalog import CATALOG
from tests.common.fixtures.sql_queries import DUCKDB_QUERIES, random_query, summary
from tests.common.oracles.spark_comparison import on_spark
from tests.common.support.sampling import SEED, scale_budget

if TYPE_CHECKING:
    from pyspark.sql import SparkSession

QUERIES_WITH_DOUBLE_KEYS = [
    "SELECT round(transitions / (1 + states), 1) AS ratio, count(*) FROM levels GROUP BY ratio",
    "SELECT DISTINCT states / transitions FROM levels WHERE transitions > 0",
]


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The output folder of an exploration of the model KS, with 3 processes and 2 multicasts."""
    out = tmp_path_factory.mktemp("ks") / "out"
    on_spark(None, CATALOG["ks"](), Bounds(sends=2, dests="multicast"), out)
    return out


@pytest.fixture(scope="module")
def session(spark: SparkSession, folder: Path) -> SparkSession:
    """The session with the views of those tables."""
    register_views(spark, folder)
    return spark


def query_rows(folder: Path, sql: str) -> list[list[Any]]:
    return first_rows(query_with_duckdb(folder, sql, None, 2**30), 1000).rows


@pytest.mark.external
def test_fixed_and_random_queries_give_the_same_results_without_spark(session: SparkSession, folder: Path) -> None:
    rng = random.Random(1 + SEED)
    queries = [*DUCKDB_QUERIES, *QUERIES_WITH_DOUBLE_KEYS, *(random_query(rng) for _ in range(scale_budget(30)))]
    results = {sql: query_with_duckdb(folder, sql, None, 2**30) for sql in queries}
    by_duckdb = {sql: summary(sql, found) for sql, found in results.items() if found is not None}
    assert len(by_duckdb) > len(queries) / 2
    assert [
        sql for sql, found in by_duckdb.items() if found != summary(sql, collect_table(run_query(session, sql)))
    ] == []


@pytest.mark.parametrize(
    "sql", ["SELECT DISTINCT level / -7 FROM levels", "SELECT level / -7 AS a, count(*) FROM levels GROUP BY a"]
)
def test_rows_are_merged_by_a_negative_zero_only_in_spark(folder, sql):
    assert query_with_duckdb(folder, sql, None, 2**30) is None
    assert query_with_duckdb(folder, sql.replace("/", "*"), None, 2**30) is not None
    assert [row[0] for row in query_rows(folder, sql.replace("-7", "4"))] == [level / 4 for level in range(8)]


@pytest.mark.parametrize("sql", QUERIES_WITH_DOUBLE_KEYS, ids=["GROUP BY", "DISTINCT"])
def test_rows_are_merged_by_other_doubles_without_spark(folder, sql):
    assert query_with_duckdb(folder, sql, None, 2**30) is not None


def test_levels_add_up_to_the_search(folder: Path) -> None:
    assert query_rows(folder, "SELECT sum(states), sum(transitions), max(level) - 1 FROM levels") == [[484, 801, 6]]
    assert query_rows(folder, "SELECT count(*), sum(ways) FROM states") == [[484, 801]]


def test_local_objects_are_those_that_states_refer_to(folder: Path) -> None:
    assert query_rows(folder, "SELECT count(*) FROM locals") == [[219]]
    assert query_rows(folder, "SELECT count(*) FROM packets") == [[96]]
    transit = "SELECT explode(packets) AS packet FROM states"
    assert query_rows(folder, f"SELECT count(*) FROM ({transit}) LEFT ANTI JOIN packets USING (packet)") == [[0]]


def test_waits_are_steps_without_a_next_state(folder: Path) -> None:
    sql = "SELECT outcome, count(next), count(*) FROM steps WHERE event = 'receive' GROUP BY outcome ORDER BY outcome"
    waits = query_rows(folder, sql)
    assert [(outcome, reached == (total if outcome == "step" else 0)) for outcome, reached, total in waits] == [
        ("step", True), ("waits", True),
    ]  # fmt: skip


def test_ks_stores_just_what_is_required(folder: Path) -> None:
    """In every local state, KS stores as many facts (dependency records) as the causal past requires."""
    differ = "SELECT count(*) FROM locals JOIN model_states USING (model_state) WHERE facts <> required"
    assert query_rows(folder, differ) == [[0]]
    assert query_rows(folder, "SELECT max(required) > 0 AS some_facts FROM locals") == [[True]]


@pytest.mark.parametrize(
    "sql",
    [
        "DROP VIEW states", "CREATE TABLE x AS SELECT 1", "INSERT INTO states SELECT * FROM states", "SET a=1",
        "INSERT OVERWRITE DIRECTORY '/tmp/x' USING parquet SELECT 1", "CACHE TABLE states", "REFRESH TABLE states",
        "SELECT java_method('java.lang.System', 'exit', 3)", "SELECT Reflect('java.lang.Math', 'abs', -1)",
        "SELECT TRANSFORM(level) USING 'cat' FROM states", "EXPLAIN SELECT 1", "ADD JAR 'x.jar'",
        "WITH a AS (SELECT 1) INSERT INTO states SELECT * FROM a", "FROM states INSERT INTO states SELECT *",
        "/* SELECT */ -- SELECT\n DROP VIEW states", "SELECT `reflect` /**/ ('java.lang.Math', 'abs', -1)",
    ],
)  # fmt: skip
def test_only_read_only_queries_are_accepted(session: SparkSession, sql: str) -> None:
    with pytest.raises(UsageError, match="is not a read-only query"):
        run_query(session, sql)


def test_a_query_may_have_comments_and_words_of_commands(session: SparkSession) -> None:
    sql = "-- insert nothing\nSELECT transform(array(1), x -> x) AS `update` FROM levels JOIN levels l USING (level)"
    assert run_query(session, sql).columns == ["update"]


def test_an_invalid_query_gives_a_one_line_error(session: SparkSession) -> None:
    for sql in ("SELECT nothing FROM states", "SELEC 1", "SELECT * FROM nowhere"):
        with pytest.raises(UsageError) as caught:
            run_query(session, sql)
        assert "\n" not in str(caught.value) and len(str(caught.value)) <= 500
    with pytest.raises(UsageError, match="DIVIDE_BY_ZERO"):
        first_rows(collect_table(run_query(session, "SELECT 1/0")), 1)


def test_a_truncated_result_is_marked_incomplete(session: SparkSession) -> None:
    found = first_rows(collect_table(run_query(session, "SELECT level, states FROM levels")), 3)
    assert found == FirstRows(["level", "states"], [[0, 1], [1, 9], [2, 66]], complete=False)


def test_printed_cells_are_escaped() -> None:
    assert format_cell("a\x1b[31m\nb") == "a�[31m�b"
    assert (format_cell(None), format_cell([1, 2]), format_cell(0.1)) == ("-", "[1,2]", "0.1")
    found = QueryResult(pa.table({"x": ["1", '"'], "y": [None, [1]]}), 2)
    assert found.as_csv() == 'x,y\n1,\n"""",[1]\n'
    assert [found.as_json()[name] for name in FirstRows._fields] == [["x", "y"], [["1", None], ['"', [1]]], True]


def test_the_tables_are_listed_only_for_an_exploration(tmp_path, capsys):
    assert run(["query", str(tmp_path), "--tables"]) == 153
    assert "name a folder that `precede explore` wrote" in capsys.readouterr().err


def test_a_folder_of_something_else_has_no_tables(spark: SparkSession, tmp_path: Path) -> None:
    with pytest.raises(EnvironmentProblem, match="no such exploration file"):
        register_views(spark, tmp_path)
