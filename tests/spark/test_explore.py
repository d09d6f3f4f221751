"""Tests of breadth-first exploration on Spark, which stores each level of states on disk.

The oracle is the in-memory engine: counts, verdicts and counterexample lengths must agree. Further tests cover resuming
and damaged folders. The driver itself expands small levels; `max_driver_states` sets that size; 0 sends all work to the
workers. In the table of states, "high" and "low" are the halves of the fingerprint, and "ways" counts transitions.
"""

import json
import shutil
from contextlib import nullcontext
from pathlib import Path
from types import SimpleNamespace
from typing import TYPE_CHECKING, Any

import pyarrow as pa
import pyarrow.parquet as pq
import pytest

from precede.checker.cli import run
from precede.checker.core.bounds import Bounds
from precede.checker.core.limits import Limits
from precede.checker.core.loading import load_model
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.problem_options import build_problem
from precede.checker.core.properties import UserProperty
from precede.checker.search.explicit.explore import explore
from precede.checker.spark.explore import exploration, level_tasks, shuffle
from precede.checker.spark.explore.exploration import describe_problem, explore_on_spark
from precede.checker.spark.explore.fingerprints import collision_probability
from precede.checker.spark.explore.folder import read_level_records
from precede.checker.spark.explore.old_levels import with_stored_properties
from precede.checker.spark.explore.tables import TABLES
from precede.checker.support.errors import EnvironmentProblem, UsageError
from precede.checker.support.formats import EXPLORATION
from precede.models import Model
from precede.models.catalog import CATALOG
from tests.common.fixtures.protocol_models import Acknowledged, Dependent, Relay, Token, Views
from tests.common.oracles.spark_comparison import (
    PROPERTIES,
    assert_counterexamples_replay,
    calls_of,
    comparable_fields,
    in_memory,
    on_spark,
)

if TYPE_CHECKING:
    from pyspark.sql import SparkSession

RST, KS, NULL = CATALOG["rst"](), CATALOG["ks"](), CATALOG["null"]()
MISTAKES = Path(__file__).parents[1] / "common" / "fixtures" / "mistaken_models"
JANG = load_model("jang", ["J-3a"]).model
UNICAST: dict[str, Any] = {"dests": "unicast"}

CASES: dict[str, tuple[Model, dict[str, Any]]] = {
    "holds": (RST, {}),
    "violated": (NULL, {}),
    "a reading": (JANG, {"sends": 2, **UNICAST}),
    "duplicates": (KS, UNICAST | {"duplicates": 1, "channel": "fifo"}),
    "crashes": (KS, UNICAST | {"crashes": 1, "restarts": 1, "sends": 1}),
    "rendezvous": (KS, UNICAST | {"channel": "rendezvous"}),
    "losses": (Relay(), UNICAST | {"losses": 1, "channel": "fifo-delivery"}),
    "acknowledgements": (Acknowledged(False), {"sends": 1}),
    "views": (Views(), UNICAST | {"sends": 1}),
    "cycles": (Token(held_to="receive", ring=True), UNICAST | {"sends": 1}),
    "dependent": (Dependent(1), {"processes": 2}),
}
"""Each case has a model, and the fields of `Bounds` that differ from the default of 2 multicasts."""


def bounds_of(settings: dict[str, Any]) -> Bounds:
    return Bounds(**({"sends": 2, "dests": "multicast"} | settings))


@pytest.mark.external
@pytest.mark.sample(2, always=("cycles",))
@pytest.mark.parametrize(("model", "settings"), CASES.values(), ids=CASES)
def test_counts_verdicts_and_lengths_are_those_of_the_engine(
    spark: SparkSession, tmp_path: Path, model: Model, settings: dict[str, Any]
) -> None:
    bounds = bounds_of(settings)
    result = on_spark(spark, model, bounds, tmp_path / "out")
    assert comparable_fields(result) == comparable_fields(in_memory(model, bounds))
    assert_counterexamples_replay(model, bounds, result)


@pytest.mark.external
def test_driver_and_workers_together_count_the_labels_of_the_engine(spark: SparkSession, tmp_path: Path) -> None:
    bounds, labelled = bounds_of(UNICAST), load_model("rst")
    expected = explore(ModelCalls(labelled, bounds), bounds, PROPERTIES)
    options = {"max_driver_states": 20, "start": lambda: nullcontext(spark)}
    result = explore_on_spark(ModelCalls(labelled, bounds), bounds, PROPERTIES, tmp_path / "out", **options)
    assert comparable_fields(result) == comparable_fields(expected)
    assert result.labels and result.labels == expected.labels


@pytest.mark.external
def test_workers_find_what_the_driver_finds(spark: SparkSession, tmp_path: Path) -> None:
    bounds = Bounds(sends=3, dests="unicast")
    on_driver = on_spark(None, NULL, bounds, tmp_path / "here")
    on_workers = on_spark(spark, NULL, bounds, tmp_path / "there", max_driver_states=0)
    assert comparable_fields(on_driver) == comparable_fields(on_workers) == comparable_fields(in_memory(NULL, bounds))
    assert [p.witness for p in on_driver.properties] == [p.witness for p in on_workers.properties]
    assert read_rows(tmp_path / "here", "states") == read_rows(tmp_path / "there", "states")
    assert read_rows(tmp_path / "here", "locals") == read_rows(tmp_path / "there", "locals")


@pytest.mark.external
@pytest.mark.sample(2)
@pytest.mark.parametrize("name", CATALOG)
def test_every_built_in_model_gives_the_in_memory_result(spark: SparkSession, tmp_path: Path, name: str) -> None:
    model = CATALOG[name]()
    sends = 1 if name == "birman-joseph-stable" else 2  # with two it has ten million states
    bounds = Bounds(sends=sends, dests="multicast" if model.load == "groups" else model.load, channel=model.channel)
    result = on_spark(spark, model, bounds, tmp_path / "out", max_driver_states=100)
    assert comparable_fields(result) == comparable_fields(in_memory(model, bounds))
    assert_counterexamples_replay(model, bounds, result)


@pytest.mark.slow
def test_delivery_stays_open_among_too_many_states_to_search_for_cycles(tmp_path: Path, monkeypatch) -> None:
    monkeypatch.setattr(exploration, "MAX_CYCLE_SEARCH_STATES", 10)
    model, settings = CASES["cycles"]
    result = on_spark(None, model, bounds_of(settings), tmp_path / "out", properties=("Delivery",))
    (delivery,) = result.properties
    assert (result.exit_code, delivery.verdict, delivery.note) == (3, "incomplete", exploration.CYCLES_SKIPPED_NOTE)


def test_a_model_that_delivers_nothing_decides_nothing(tmp_path: Path) -> None:
    deaf = load_model(f"{MISTAKES}/deaf.py:Deaf").model
    bounds = Bounds(sends=1, dests="unicast")
    result = on_spark(None, deaf, bounds, tmp_path / "out", properties=("CausalOrder",))
    assert (result.verdict, result.exit_code) == ("incomplete", 3)
    assert "no message was ever delivered" in result.properties[0].note
    assert comparable_fields(result) == comparable_fields(in_memory(deaf, bounds, ("CausalOrder",)))


def test_the_states_on_disk_are_all_states_once(tmp_path: Path) -> None:
    result = on_spark(None, RST, Bounds(sends=2, dests="multicast"), tmp_path / "out")
    states = read_rows(tmp_path / "out", "states")
    assert len(states) == len({(row["high"], row["low"]) for row in states}) == result.distinct_states == 484
    assert sum(row["ways"] for row in states) == result.transitions == 801
    assert {row["local"] for row in read_rows(tmp_path / "out", "locals")} == {
        o for row in states for o in row["locals"]
    }


def test_fingerprints_depend_on_the_state_and_not_on_the_bound(tmp_path: Path) -> None:
    """Every state of the smaller bound has the same fingerprint under the larger bound, although internal ids
    differ."""
    for sends in (1, 2):
        on_spark(None, RST, Bounds(sends=sends, dests="unicast"), tmp_path / str(sends))
    small, large = ({(r["high"], r["low"]) for r in read_rows(tmp_path / str(sends), "states")} for sends in (1, 2))
    assert small < large


def test_a_collision_is_improbable() -> None:
    assert 1e-23 < collision_probability(10**8) < 2e-23
    assert collision_probability(1) == 0


@pytest.mark.external
def test_a_stopped_exploration_resumes_from_its_committed_levels(spark: SparkSession, tmp_path: Path) -> None:
    """The search stops and leaves uncommitted files of the next level. Resuming it gives the uninterrupted result."""
    bounds = Bounds(sends=2, dests="multicast")
    whole = on_spark(None, RST, bounds, tmp_path / "whole")
    part = on_spark(None, RST, bounds, tmp_path / "part", limits=Limits(states=100))
    assert (part.verdict, part.complete, part.exit_code) == ("incomplete", False, 3)
    levels = len(read_level_records(tmp_path / "part"))
    shutil.copytree(tmp_path / "whole" / "states" / "level=1", tmp_path / "part" / "states" / f"level={levels}")
    shutil.copytree(tmp_path / "whole" / "asked" / "level=1", tmp_path / "part" / "asked" / f"level={levels - 1}")
    (tmp_path / "part" / ".writing").mkdir(exist_ok=True)
    resumed = on_spark(spark, RST, bounds, tmp_path / "part", max_driver_states=0)
    assert comparable_fields(resumed) == comparable_fields(whole)
    assert resumed.labels == whole.labels
    for name in ("states", "locals", "packets", "steps"):
        assert read_rows(tmp_path / "part", name) == read_rows(tmp_path / "whole", name)


def test_an_exploration_that_is_stopped_while_it_resumes_is_incomplete(tmp_path: Path) -> None:
    bounds, out = Bounds(sends=2, dests="unicast"), tmp_path / "out"
    whole = on_spark(None, RST, bounds, out)
    records = read_level_records(out)
    stopped = on_spark(None, RST, bounds, out, limits=Limits(seconds=1e-9))
    assert (stopped.verdict, stopped.complete, stopped.exit_code) == ("incomplete", False, 3)
    assert read_level_records(out) == records
    assert comparable_fields(on_spark(None, RST, bounds, out)) == comparable_fields(whole)


def test_a_finished_exploration_is_only_reported(tmp_path: Path) -> None:
    bounds = Bounds(sends=2, dests="unicast")
    first = on_spark(None, NULL, bounds, tmp_path / "out")
    again = on_spark(None, NULL, bounds, tmp_path / "out")
    assert comparable_fields(first) == comparable_fields(again)
    assert [p.witness for p in first.properties] == [p.witness for p in again.properties]


def test_a_folder_of_a_different_problem_is_refused(tmp_path: Path) -> None:
    on_spark(None, NULL, Bounds(sends=1, dests="unicast"), tmp_path / "out")
    with pytest.raises(UsageError, match=r"holds another exploration \(bounds.sends is 1 there, 2 here\)"):
        on_spark(None, NULL, Bounds(sends=2, dests="unicast"), tmp_path / "out")
    with pytest.raises(UsageError, match=r"holds another exploration \(properties is"):
        on_spark(None, NULL, Bounds(sends=1, dests="unicast"), tmp_path / "out", properties=("CausalOrder",))


def test_a_folder_with_unrelated_files_is_refused(tmp_path: Path) -> None:
    (tmp_path / "notes.txt").write_text("mine")
    with pytest.raises(UsageError, match="there are files there already"):
        on_spark(None, NULL, Bounds(sends=1), tmp_path)
    assert [path.name for path in tmp_path.iterdir()] == ["notes.txt"]


def test_a_changed_model_is_noticed(tmp_path: Path) -> None:
    bounds = Bounds(sends=2, dests="unicast")
    on_spark(None, RST, bounds, tmp_path / "out", limits=Limits(states=20))
    with pytest.raises(EnvironmentProblem, match="damaged, or of another version of the model"):
        on_spark(None, KS, bounds, tmp_path / "out")


@pytest.mark.external
@pytest.mark.parametrize("column", ["locals", "packets"])
def test_ids_out_of_range_in_stored_states_are_refused(spark: SparkSession, tmp_path: Path, column: str) -> None:
    bounds = Bounds(sends=2, dests="unicast")
    on_spark(None, RST, bounds, tmp_path / "out", limits=Limits(states=20))
    last = len(read_level_records(tmp_path / "out")) - 1
    for file in (tmp_path / "out" / "states" / f"level={last}").glob("*.parquet"):
        rows = pq.ParquetFile(file).read()
        place = rows.column_names.index(column)
        values = [[10**6 for _ in row] for row in rows.column(column).to_pylist()]
        wrong = pa.array(values, rows.schema.field(place).type)
        pq.write_table(rows.set_column(place, rows.schema.field(place), wrong), file)
        (file.parent / f".{file.name}.crc").unlink(missing_ok=True)
    for few in (0, 1000):
        with pytest.raises(EnvironmentProblem, match="changed or damaged"):
            on_spark(spark, RST, bounds, tmp_path / "out", max_driver_states=few)


def test_the_search_stops_when_all_is_decided_unless_told_otherwise(tmp_path: Path) -> None:
    bounds = Bounds(sends=2, dests="unicast")
    early = on_spark(None, NULL, bounds, tmp_path / "early", properties=("CausalOrder",))
    assert not early.complete and early.stopped == "every requested property is decided"
    assert comparable_fields(early) == comparable_fields(in_memory(NULL, bounds, ("CausalOrder",)))
    late = on_spark(None, NULL, bounds, tmp_path / "late", properties=("CausalOrder",), to_the_end=True)
    assert late.complete and late.verdict == "violated"
    assert late.distinct_states == in_memory(NULL, bounds).distinct_states


def test_user_properties_are_checked(tmp_path: Path) -> None:
    bounds = Bounds(sends=2, dests="unicast")

    def quiet(past: Any) -> bool:
        return len(past.delivered) < 2

    own = (UserProperty("quiet", "state", frozenset({"past"}), quiet),)
    result = on_spark(None, RST, bounds, tmp_path / "out", properties=own)
    assert comparable_fields(result) == comparable_fields(in_memory(RST, bounds, own))
    assert result.verdict == "violated"


def test_the_problem_is_stored_with_the_result(tmp_path: Path) -> None:
    on_spark(None, RST, Bounds(sends=1, dests="unicast"), tmp_path / "out")
    stored = json.loads((tmp_path / "out" / "exploration.json").read_text())
    assert (stored["format"], stored["version"], stored["bounds"]["sends"]) == ("precede-exploration", 1, 1)
    assert calls_of(RST, Bounds(sends=1)).loaded.name == stored["model"]


def read_rows(out: Path, name: str) -> list[dict[str, Any]]:
    """Return all rows of a stored table in a canonical order."""
    rows: list[dict[str, Any]] = []
    for part in sorted((out / name).glob("level=*")):
        rows += pq.read_table(part, partitioning=None).to_pylist()
    return sorted(rows, key=lambda row: json.dumps(row, sort_keys=True))


def test_a_folder_of_version_0_1_resumes_with_its_own_default_properties(tmp_path):
    claimed = ["CausalOrder", "Delivery", "NoNeedlessDelay", "Minimality"]  # the default for ks then
    problem = build_problem("ks", sends=2, duplicates=1)
    assert with_stored_properties(problem, tmp_path) == (problem, ())
    values = describe_problem(problem.calls, problem.bounds, claimed, None, False)
    (tmp_path / "exploration.json").write_text(json.dumps(EXPLORATION.document(**values)))
    stored_problem, notes = with_stored_properties(problem, tmp_path)
    assert list(stored_problem.properties) == claimed and notes[0].startswith("Integrity: not checked")
    other = build_problem("ks", sends=2, duplicates=1, properties=["Integrity"])
    assert with_stored_properties(other, tmp_path) == (other, ())


@pytest.mark.slow
@pytest.mark.parametrize(("model", "settings"), CASES.values(), ids=CASES)
def test_small_levels_give_the_same_result_without_starting_spark(model, settings, tmp_path, monkeypatch) -> None:
    monkeypatch.delattr(exploration, "spark_session")
    bounds = bounds_of(settings)
    expected = in_memory(model, bounds)
    names = tuple(found.name for found in expected.properties)
    result = exploration.explore_on_spark(calls_of(model, bounds), bounds, names, tmp_path / "out")
    assert comparable_fields(result) == comparable_fields(expected)
    assert_counterexamples_replay(model, bounds, result)


class SequentialJobs:
    """A stand-in for Spark that runs the tasks of each job in this process, in reverse order."""

    def __init__(self, *given: Any) -> None:
        self.broadcast = lambda value: SimpleNamespace(value=value)
        self.cores = lambda: 3
        self.is_started = False

    def collect(self, shares, task):
        return [item for share in reversed(shares) for item in task(share)]

    def shuffle(self, shares, expansion):
        sent = self.collect(shares, expansion.scatter)
        return self.collect(range(expansion.parts), lambda at: expansion.gather(at, (s for s in sent if s[0] == at)))


@pytest.mark.slow
@pytest.mark.parametrize("case", ["violated", "rendezvous", "cycles"])
def test_many_tasks_give_the_same_states_and_counterexamples_as_one(case, tmp_path, monkeypatch) -> None:
    model, settings = CASES[case]
    one = on_spark(None, model, bounds_of(settings), tmp_path / "one")
    monkeypatch.setattr(exploration, "Jobs", SequentialJobs)
    monkeypatch.setattr(level_tasks, "MIN_STATES_PER_TASK", 2)
    monkeypatch.setattr(level_tasks, "MIN_LOCALS_PER_PARTITION", 20)
    monkeypatch.setattr(shuffle, "BYTES_AT_ONCE", 100)
    many = on_spark(None, model, bounds_of(settings), tmp_path / "many", max_driver_states=0)
    assert list((tmp_path / "many").glob("states/*/part-00002-*"))
    assert comparable_fields(many) == comparable_fields(one) and read_rows(tmp_path / "many", "states") == read_rows(
        tmp_path / "one", "states"
    )
    assert [p.witness for p in many.properties] == [p.witness for p in one.properties]


@pytest.mark.parametrize("levels", [0, 3])
def test_tables_equal_those_of_version_0_1_also_after_resuming(
    levels: int, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    stored = Path(__file__).parents[1] / "data" / "explorations" / "ks"
    out = shutil.copytree(stored, tmp_path / "out")
    for mark in sorted((out / "levels").iterdir())[levels:]:
        mark.unlink()
    assert run(["explore", "ks", "--sends", "2", "--out", str(out)]) == 0
    assert "Spark was not started" in capsys.readouterr().out
    for name in TABLES:
        assert read_rows(out, name) == read_rows(stored, name), name


def test_a_changed_bit_in_a_file_of_states_is_noticed(tmp_path: Path) -> None:
    on_spark(None, RST, bounds_of({}), tmp_path, limits=Limits(states=20))
    (file,) = tmp_path.glob("states/level=2/*.parquet")
    data = bytearray(file.read_bytes())
    data[100] ^= 1
    file.write_bytes(data)
    with pytest.raises(EnvironmentProblem, match="checksum"):
        on_spark(None, RST, bounds_of({}), tmp_path)
