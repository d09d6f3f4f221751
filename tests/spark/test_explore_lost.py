"""Tests that an exploration on Spark detects states missing from its output folder, including those that an earlier
version lost, and recomputes the level or reports an error.

A level is the set of states at one depth of the breadth-first search. It is committed when its record of counts is
written. The driver itself expands small levels; `max_driver_states` sets that size.
"""

import json
import shutil
from contextlib import nullcontext
from pathlib import Path
from typing import TYPE_CHECKING, Any

import pyarrow.parquet as pq
import pytest

from precede.checker.core.bounds import Bounds
from precede.checker.core.loading import load_model
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.result import Result
from precede.checker.search.explicit.explore import explore
from precede.checker.spark.duckdb_sql.runner import query_with_duckdb
from precede.checker.spark.explore import shuffle
from precede.checker.spark.explore.exploration import explore_on_spark
from precede.checker.spark.explore.folder import read_level_records
from precede.checker.spark.explore.queries import collect_table, first_rows, read_verified_levels, register_views
from precede.checker.spark.explore.resuming import OLD_LEVELS_NOTE
from precede.checker.support.errors import EnvironmentProblem
from tests.common.oracles.spark_comparison import comparable_fields

if TYPE_CHECKING:
    from pyspark.sql import SparkSession

STORED = Path(__file__).parents[1] / "data" / "explorations"
"""Written by the version of commit 880c8fd (`tests/data/README.md`)."""

BOUNDS = Bounds(sends=2, dests="multicast")


def on_spark(
    session: SparkSession | None, out: Path, bounds: Bounds = BOUNDS, name: str = "CausalOrder", **more: Any
) -> Result:
    calls = ModelCalls(load_model("null"), bounds)
    return explore_on_spark(calls, bounds, (name,), out, start=session and (lambda: nullcontext(session)), **more)


def in_memory(bounds: Bounds = BOUNDS, name: str = "CausalOrder") -> Result:
    return explore(ModelCalls(load_model("null"), bounds), bounds, (name,))


@pytest.mark.slow
def test_the_output_path_is_local_whatever_the_default_file_system(spark: SparkSession, tmp_path: Path) -> None:
    result = on_spark(spark, tmp_path / "out", max_driver_states=10)
    assert result.verdict == "violated" and result.properties[0].trace_length == 3
    assert comparable_fields(result) == comparable_fields(in_memory())
    register_views(spark, tmp_path / "out")
    assert first_rows(collect_table(spark.sql("SELECT count(*) FROM states")), 1).rows == [[result.distinct_states]]


def test_states_written_elsewhere_stop_the_search_without_a_commit(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The task writes into another folder, as a worker does that has its own folder of that name."""
    with monkeypatch.context() as changed:
        changed.setattr(shuffle, "write_states", lambda states, file: pq.write_table(states, tmp_path / file.name))
        with pytest.raises(EnvironmentProblem, match="of the 9 states that Spark's workers wrote, 0 are there: every"):
            on_spark(None, tmp_path / "out")
    assert [record.states for record in read_level_records(tmp_path / "out")] == [1]
    assert comparable_fields(on_spark(None, tmp_path / "out")) == comparable_fields(in_memory())


def test_a_level_whose_states_an_earlier_version_lost_is_done_again(tmp_path: Path) -> None:
    out = shutil.copytree(STORED / "lost-states", tmp_path / "out")
    assert [record.states for record in read_level_records(out)] == [1, 0]
    with pytest.raises(EnvironmentProblem, match="states are missing"):
        read_verified_levels(out)
    result = on_spark(None, out)
    assert comparable_fields(result) == comparable_fields(in_memory())
    assert OLD_LEVELS_NOTE in result.notes and OLD_LEVELS_NOTE not in on_spark(None, out).notes


def test_an_exploration_stopped_by_an_earlier_version_is_finished(tmp_path: Path) -> None:
    out = shutil.copytree(STORED / "stopped", tmp_path / "out")
    assert query_with_duckdb(out, "SELECT count(*) AS n FROM states", 1, 2**30).to_pylist() == [{"n": 8}]
    bounds = Bounds(processes=2, sends=2, dests="unicast")
    result = on_spark(None, out, bounds=bounds, name="Integrity")
    assert OLD_LEVELS_NOTE in result.notes
    assert comparable_fields(result) == comparable_fields(in_memory(bounds=bounds, name="Integrity"))


def test_a_level_that_an_earlier_version_wrote_in_part_is_done_again(tmp_path: Path) -> None:
    """Half of a level is missing, as if one of two workers had not seen the folder. The stored steps then lead to more
    states than the level has."""
    bounds, out = Bounds(processes=2, sends=2, dests="unicast"), tmp_path / "out"
    shutil.copytree(STORED / "stopped", out)
    lose_half(out, 2)
    result = on_spark(None, out, bounds=bounds, name="Integrity")
    assert OLD_LEVELS_NOTE in result.notes
    assert comparable_fields(result) == comparable_fields(in_memory(bounds=bounds, name="Integrity"))


def test_deleted_state_files_are_reported(tmp_path: Path) -> None:
    bounds, out = Bounds(processes=2, sends=1, dests="unicast"), tmp_path / "out"
    on_spark(None, out, bounds=bounds)
    for file in (out / "states" / "level=1").glob("*.parquet"):
        file.unlink()
    for read in (lambda: on_spark(None, out, bounds=bounds), lambda: read_verified_levels(out)):
        with pytest.raises(EnvironmentProblem, match=r"level=1: (0 of 2 states are there|states are missing)"):
            read()


def test_a_query_on_missing_state_files_gives_a_one_line_error(spark: SparkSession, tmp_path: Path) -> None:
    out = shutil.copytree(STORED / "stopped", tmp_path / "out")
    register_views(spark, out)
    shutil.rmtree(out / "states" / "level=2")
    with pytest.raises(EnvironmentProblem, match=f"^a worker cannot read {out}: every worker needs to see this folder"):
        first_rows(collect_table(spark.sql("SELECT sum(ways) FROM states")), 1)


def test_a_file_of_a_late_task_stops_the_search_until_the_next_run(tmp_path: Path, monkeypatch) -> None:
    def write_twice(states: Any, file: Path) -> None:
        for name in (file.name, "part-00000-late.parquet"):
            pq.write_table(states, file.with_name(name))

    with monkeypatch.context() as changed:
        changed.setattr(shuffle, "write_states", write_twice)
        with pytest.raises(EnvironmentProblem, match=r"18 states are there, of 9 written: .* run the command again$"):
            on_spark(None, tmp_path / "out")
    assert comparable_fields(on_spark(None, tmp_path / "out")) == comparable_fields(in_memory())


def lose_half(out: Path, level: int) -> None:
    """Remove half of the states of a level, and let its record count the rest."""
    (file,) = (out / "states" / f"level={level}").glob("*.parquet")
    rows = pq.ParquetFile(file).read()
    pq.write_table(rows.slice(0, len(rows) // 2), file)
    file.with_name(f".{file.name}.crc").unlink()
    record = out / "levels" / f"{level:05d}.json"
    values: dict[str, Any] = json.loads(record.read_text())
    record.write_text(json.dumps(values | {"states": len(rows) // 2}))
