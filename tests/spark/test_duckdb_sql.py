"""Tests of the SQL subset that runs on DuckDB, without starting Spark. The oracle is the stored results that Spark gave
in version 0.1. Every query outside the subset must fall back to Spark."""

import json
import random
import shutil
from contextlib import suppress
from pathlib import Path

import pyarrow.parquet as pq
import pytest

from precede.checker.cli import run
from precede.checker.spark import session
from precede.checker.spark.duckdb_sql.expressions import INT, NeedsSpark, Term
from precede.checker.spark.duckdb_sql.runner import DUCKDB_TYPES, query_with_duckdb
from precede.checker.spark.duckdb_sql.selects import Relation, translate_query
from precede.checker.spark.explore.queries import VIEWS
from precede.checker.support.errors import UsageError
from tests.common.fixtures.sql_queries import DUCKDB_QUERIES, summary
from tests.common.support.sampling import SEED, scale_budget

KS_FOLDER = Path(__file__).parents[1] / "data" / "explorations" / "ks"
SPARK_RESULTS = json.loads(KS_FOLDER.with_name("ks-answers.json").read_text())


@pytest.mark.slow
@pytest.mark.parametrize("sql", DUCKDB_QUERIES, ids=range(len(DUCKDB_QUERIES)))
def test_names_types_and_rows_are_those_of_spark(sql: str) -> None:
    assert summary(sql, query_with_duckdb(KS_FOLDER, sql, None, 2**30)) == SPARK_RESULTS[sql]


@pytest.mark.parametrize(
    "sql",
    [
        "DROP VIEW states", "SELECT 1 FROM states; SELECT 2 FROM states", "SELECT * FROM read_csv('x')",
        "SELECT * FROM 'x.csv'", "SELECT * INTO x FROM states", "SELECT current_user FROM states", "FROM states", ";",
        "SELECT level FROM states JOIN locals USING (high)", "SELECT ways, count(*) FROM states",
        "SELECT 1 / level FROM states", "SELECT 1 % level FROM states", "SELECT packets[0] FROM states",
        "SELECT level * 2000000000 FROM states", "SELECT avg(high) FROM states", "SELECT +level FROM states",
        "SELECT cardinality(packets) FROM states", "SELECT level * 1.5 FROM states", "SELECT level, FROM states",
        "SELECT * FROM packets WHERE message = 1", "SELECT 'a''b' AS x FROM states", "SELECT 'a\\n' AS x FROM states",
        "SELECT level FROM states GROUP BY level WITH ROLLUP", "SELECT * EXCEPT (low) FROM states",
        "SELECT explode(locals), explode(packets) FROM states", "SELECT * FROM states NATURAL JOIN levels",
        f"SELECT {'1 / (' * 22}2{')' * 22} AS x FROM states", f"SELECT {'(' * 999}1{')' * 999} FROM states",
    ],
    ids=lambda sql: sql[:50],
)  # fmt: skip
def test_commands_mistakes_and_differences_of_dialect_are_left_to_spark(sql: str) -> None:
    assert query_with_duckdb(KS_FOLDER, sql, None, 2**30) is None


@pytest.mark.parametrize(
    "sql",
    [
        "SELECT nope FROM packets", "SELECT level FROM states s WHERE s.nope > 1", "SELECT seconds FROM packets",
        "SELECT level FROM levels WHERE level IN (SELECT nope FROM states)",
    ],
)  # fmt: skip
def test_an_unknown_column_is_named_without_spark(sql: str) -> None:
    with pytest.raises(UsageError, match=r"no column `(nope|seconds)`; the columns are .*level"):
        query_with_duckdb(KS_FOLDER, sql, None, 2**30)


@pytest.mark.parametrize(
    "sql",
    [
        "SELECT level + 1 AS next, next * 2 AS twice FROM levels",
        "SELECT level FROM levels WHERE level IN (SELECT level FROM states WHERE ways < transitions)",
    ],
)
def test_a_name_from_elsewhere_in_the_query_is_left_to_spark(sql: str) -> None:
    assert query_with_duckdb(KS_FOLDER, sql, None, 2**30) is None


@pytest.mark.parametrize("rounds", [500, pytest.param(scale_budget(10_000), marks=pytest.mark.fuzz)])
def test_garbled_queries_are_translated_or_left_to_spark(rounds: int) -> None:
    tables = {
        name: Relation(
            "", [Term("", INT, "level"), *(Term("", DUCKDB_TYPES[column.type], column.name) for column in columns)]
        )
        for name, columns in VIEWS.items()
    }
    rng, queries = (
        random.Random(1 + SEED),
        [sql.replace("(", " ( ").replace(")", " ) ").split() for sql in DUCKDB_QUERIES],
    )
    for _ in range(rounds):
        words = list(rng.choice(queries))
        index = rng.randrange(len(words))
        words[index : index + rng.randrange(3)] = rng.sample(rng.choice(queries), rng.randrange(3))
        with suppress(NeedsSpark, UsageError):
            assert translate_query(" ".join(words), tables).columns


def test_the_command_reads_only_committed_levels_and_starts_no_spark(tmp_path, monkeypatch, capsys) -> None:
    monkeypatch.setattr(session, "spark_session", None)
    out = shutil.copytree(KS_FOLDER, tmp_path / "level=9" / "Ann's")
    (out / "levels" / "00003.json").unlink()
    sql = "SELECT level, count(*) FROM states GROUP BY level ORDER BY level DESC"
    assert run(["query", str(out), sql, "--rows", "2", "--csv", "-", "--parquet", str(tmp_path / "all")]) == 0
    output = capsys.readouterr()
    assert output.out == "level,count(1)\n2,66\n1,9\n" and "only the first 2 rows" in output.err
    assert pq.read_table(tmp_path / "all")["count(1)"].to_pylist() == [66, 9, 1]
    (out / "levels" / "00001.json").unlink()
    assert run(["query", str(out), "SELECT count(*) FROM packets", "--csv", "-"]) == 0
    assert capsys.readouterr().out == "count(1)\n0\n"


def test_whether_an_empty_array_contains_null_is_unknown() -> None:
    sql = "SELECT DISTINCT array_contains(transmitted, size(dests)) AS found FROM steps WHERE event = 'receive'"
    assert query_with_duckdb(KS_FOLDER, sql, None, 2**30).to_pylist() == [{"found": None}]
