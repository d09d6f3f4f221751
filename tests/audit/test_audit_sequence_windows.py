"""`--sequence` on Spark gives the result of one process, and for plain logs runs no Python on the executors."""

import gc
import json
import weakref
from pathlib import Path

import pandas as pd
import pyarrow as pa
import pytest
from hypothesis import given, seed
from hypothesis import strategies as st
from pyarrow import parquet

from precede.checker.audit.on_spark.sequence_records import encode_position
from tests.common.fixtures.random_logs import random_records
from tests.common.support.audit_comparison import assert_same

CASES = Path(__file__).parents[1] / "cases" / "logs"
POSITIONS = st.lists(st.integers(-(10**60), 10**60) | st.integers(-11, 11), min_size=1, max_size=3).map(tuple)


@seed(0)
@given(POSITIONS, POSITIONS)
def test_encoded_positions_sort_as_positions_do(first, second):
    assert (encode_position(first) < encode_position(second)) == (first < second)


@pytest.fixture
def without_python(spark, monkeypatch):
    """Fail the test if Python is to run on the executors."""
    monkeypatch.setattr(type(spark.range(1)), "mapInArrow", lambda *given: pytest.fail("Python on the executors"))


def write(path: Path, records):
    if path.suffix == ".parquet":
        parquet.write_table(pa.Table.from_pylist(records), path, row_group_size=70)
    elif path.suffix == ".csv":
        pd.DataFrame(records).to_csv(path, index=False, sep=";")
    else:
        path.write_text("".join(json.dumps(record) + "\n" for record in records))
    return path


@pytest.mark.external
@pytest.mark.sample(1)
@pytest.mark.parametrize(
    ("seed", "suffix", "files", "options"),
    [
        (0, ".parquet", 1, {"sequence": "offset", "gaps": True}),
        (1, ".parquet", 3, {"sequence": "offset", "key": "key", "gaps": True}),
        (2, ".ndjson", 2, {"sequence": "version", "key": "key", "allow_repeats": True}),
        (3, ".csv", 2, {"sequence": "offset", "key": "partition", "order": "time"}),
    ],
)
def test_random_records_need_no_python(spark, without_python, tmp_path, seed, suffix, files, options):
    records = random_records(seed, 600)
    for number in range(files):
        write(tmp_path / f"part {number}{suffix}", records[number * 600 // files : (number + 1) * 600 // files])
    report = assert_same(tmp_path, spark, **options)
    assert report["regressions"] and report["repeats"] + report["undecided"] + (report["gaps"] or 0)


@pytest.mark.external
def test_a_dataframe_with_nested_fields_needs_no_python(spark, without_python):
    changes = [(number % 1500, number - 1501 * (number % 700 == 0)) for number in range(3000)]
    table = pa.Table.from_pylist([{"after": {"id": id}, "source": {"lsn": lsn}} for id, lsn in changes])
    options = {"sequence": "source.lsn", "key": "after.id", "order": "lines"}
    report = assert_same(table.to_pandas(), None, spark.createDataFrame(table), **options)
    assert report["regressions"] == 2


@pytest.mark.external
@pytest.mark.parametrize(
    "change",
    [
        lambda record: (
            record | {"offset": f"{record['offset'] // 10}-{record['offset'] % 10}", "service": record["topic"]}
        ),
        lambda record: record | {"key": {"k1": " k0 ", "k2": "e\u0301"}.get(record["key"], record["key"])},
    ],
    ids=["positions of two parts", "keys in two spellings"],
)
def test_other_records_are_parsed_by_python(spark, tmp_path, change):
    log = write(tmp_path / "log.ndjson", list(map(change, random_records(4))))
    assert assert_same(log, spark, sequence="offset", key="key")["regressions"]


@pytest.mark.external
def test_a_record_without_its_group_and_the_consumers_times(spark, without_python, tmp_path):
    log = tmp_path / "groups.csv"
    log.write_text("consumer_group,offset,timestamp,processed_at\ng,1,1,1\ng,2,2,3\ng,3,3,2\n,2,4,4\n")
    report = assert_same(log, spark, sequence="offset")
    assert (report["not_compared"], len(report["doubts"])) == ({"no_group": 1}, 2)


@pytest.mark.external
def test_two_records_on_one_line_are_not_taken_for_one(spark, tmp_path):
    (tmp_path / "log.ndjson").write_text('{"offset": 1}\n{"offset": 2}{"offset": 0}\n{"offset": 5}\n')
    assert assert_same(tmp_path / "log.ndjson", spark, sequence="offset", gaps=True)["not_compared"]["broken"] == 1


@pytest.mark.external
def test_the_records_of_one_span_keep_their_order(spark, tmp_path):
    offsets = [{"messaging.kafka.offset": str(offset)} for offset in (1, 2, 2, 4, 3)]
    links = [{"SpanId": f"a{number}", "Attributes": own} for number, own in enumerate(offsets)]
    row = {"TraceId": "1", "SpanId": "1", "SpanKind": "Consumer", "Timestamp": 17 * 10**17, "Duration": 5}
    log = write(tmp_path / "log.ndjson", [row | {"Links": links}])
    report = assert_same(log, spark, sequence="messaging.kafka.offset")
    assert (report["regressions"], report["repeats"]) == (1, 1)


@pytest.mark.external
@pytest.mark.parametrize(("name", "values"), [("status", "ok ok failed"), ("service", "gold gold silver")])
def test_a_guessed_field_hides_no_regression(spark, without_python, tmp_path, name, values):
    records = [{"version": version, name: value} for version, value in zip((1, 3, 2), values.split(), strict=True)]
    assert assert_same(write(tmp_path / "log.parquet", records), spark, sequence="version")["verdict"] == "incomplete"


@pytest.mark.external
def test_times_that_contradict_the_lines_leave_the_answer_open(spark, without_python, tmp_path):
    lines = ['{"offset": 1, "time": 20}', "% Reached end of topic t [0] at offset 2", '{"offset": 2, "time": 10}']
    (tmp_path / "log.ndjson").write_text("\n".join(lines))
    report = assert_same(tmp_path / "log.ndjson", spark, sequence="offset")
    assert report["answer"].startswith("incomplete: in the order of the times")


@pytest.mark.external
@pytest.mark.parametrize("suffix", [".ndjson", ".parquet"])
def test_a_file_without_partitions_is_not_compared_with_the_others(spark, tmp_path, suffix):
    write(tmp_path / f"a{suffix}", [{"partition": 0, "offset": 1}, {"partition": 0, "offset": 3}])
    write(tmp_path / f"b{suffix}", [{"offset": 2}])
    report = assert_same(tmp_path, spark, sequence="offset", gaps=True)
    assert (report["verdict"], report["not_compared"]) == ("incomplete", {"no_partition": 1})


@pytest.mark.external
def test_an_audit_frees_the_java_objects_of_earlier_ones(spark, tmp_path):
    log = write(tmp_path / "log.ndjson", [{"offset": 1}, {"offset": 2}])
    gc.disable()  # in a large process, a full collection may not come for minutes
    try:
        frame = spark.range(1)
        assert frame.columns == ["id"]  # a call of one of its methods makes the proxy part of a cycle
        proxy = weakref.ref(frame._jdf)
        del frame
        assert proxy() is not None
        assert_same(log, spark, sequence="offset")
        assert proxy() is None
    finally:
        gc.enable()


@pytest.mark.external
def test_a_late_repeat_after_an_unknown_status_is_doubted(spark, without_python):
    options = {"sequence": "SequenceNumber", "key": "SessionId", "allow_repeats": True}
    assert assert_same(CASES / "servicebus-status.csv", spark, **options)["exit_code"] == 3


@pytest.mark.external
def test_a_late_repeat_after_an_error_line_is_doubted(spark):
    options = {"sequence": "seq", "parser": r"number: (?<seq>\d+)", "allow_repeats": True}
    assert assert_same(CASES / "servicebus-handler.log", spark, **options)["exit_code"] == 3


@pytest.mark.external
def test_the_advice_on_the_grouping_is_the_same(spark, tmp_path):
    log = tmp_path / "a.ndjson"
    log.write_text("".join(json.dumps({"seq": seq, "source": "ab"[seq % 2]}) + "\n" for seq in (1, 2, 4, 3)))
    report = assert_same(log, spark, sequence="seq")
    assert (report["grouping"], report["verdict"]) == (["source"], "incomplete")
    assert [reading["command"].split()[-1] for reading in report["readings"]] == ["sender=", "sender=source"]
