"""An audit says what it did not compare: unordered sends of one key, failed attempts, ties, and rows without order."""

import json
import random
from pathlib import Path

import pyarrow as pa
import pytest

import precede
from precede.checker.support.errors import UsageError
from tests.common.fixtures.audit_logs import follow_reading, write_log
from tests.common.support.audit_comparison import assert_same

CASES = Path(__file__).parents[1] / "cases" / "logs"
KAFKA_KEY = {"key": "messaging.kafka.message.key"}
OFFSETS = {"sequence": "offset", "key": "key"}
STRIPE = {"sequence": "created", "key": "data.object.id"}
ALLOW = {"allow_repeats": True}


def write_records(folder, records):
    return write_log(folder, "".join(json.dumps(record) + "\n" for record in records))


@pytest.fixture
def audit_both_ways(monkeypatch):
    """Audit a log as a whole, assert that following it line by line gives the same exit code, and return the JSON."""

    def audit(log, **options):
        lines = log.read_bytes().splitlines(keepends=True)
        monkeypatch.setattr("precede.checker.audit.follow.stream.stream_file", lambda path: iter(lines))
        report = precede.audit(log, **options).as_json()
        assert precede.audit(log, follow=True, **options).exit_code == report["exit_code"], report["answer"]
        return report

    return audit


@pytest.mark.parametrize(
    ("name", "options", "code", "text"),
    [
        ("two-pods.json", KAFKA_KEY, 3, "key o1: orders o1-created is handled after orders o1-cancelled"),
        ("two-pods.json", KAFKA_KEY | {"skew": 30, "process": "each"}, 0, "not compared: 1 pair of one key whose"),
        ("two-pods-control-one-pod.json", KAFKA_KEY, 12, "o1-cancelled"),
        ("failed-error-text-late-retry.ndjson", OFFSETS | ALLOW, 12, "offset 11 after 12"),
        ("failed-level-late-retry.ndjson", OFFSETS | ALLOW, 12, "offset 11 after 12"),
        ("failed-error-text-retry-in-order.ndjson", OFFSETS, 0, "failed attempts (1)"),
        ("failed-level-retry-in-order.ndjson", OFFSETS, 0, "failed attempts (1)"),
        ("failed-level-retry-in-order.ndjson", OFFSETS | {"field": "status="}, 12, "offset 11 again"),
        ("failed-control-status.ndjson", OFFSETS | ALLOW | {"field": "status=status"}, 12, "offset 11 after 12"),
        ("ties-stripe-in-order.ndjson", STRIPE, 0, "(1 tie)"),
        ("ties-stripe-in-order.ndjson", STRIPE | {"field": "message="}, 12, "1 repeat"),
        ("ties-stripe-late.ndjson", STRIPE | ALLOW, 12, "1 regression"),
        ("ties-shared-lsn.ndjson", {"sequence": "source.lsn"}, 0, "(2 ties)"),
        ("mongodb-cluster-time.ndjson", {"sequence": "clusterTime", "key": "documentKey._id"}, 12, "1 regression"),
        ("mongodb-cluster-time.ndjson", {"sequence": "clusterTime.$timestamp.t"} | ALLOW, 12, "1 regression"),
    ],
)
def test_the_logs_that_once_hid_their_faults(audit_both_ways, name, options, code, text):
    report = audit_both_ways(CASES / name, **options)
    assert report["exit_code"] == code and text in report["answer"]


def test_the_second_pod_may_have_replaced_the_first():
    assert follow_reading(precede.audit(CASES / "two-pods.json", skew=30, **KAFKA_KEY), "each is a process") == 0


def two_pods(gap):
    """Return a log in which `a` is sent `gap` seconds before `b` by another pod, and is handled last."""
    events = [("p", "send", "x", 0), ("p", "send", "a", 1), ("q", "send", "b", 1 + gap)]
    events += [("c", "consume", id, 100 + number) for number, id in enumerate("xba")]
    return [{"process": p, "kind": kind, "id": id, "time": 1.7e9 + time, "key": "k"} for p, kind, id, time in events]


@pytest.mark.parametrize(("gap", "options", "code"), [(0.5, {"key": "key"}, 0), (5, {"key": "key"}, 3), (5, {}, 3)])
def test_only_sends_that_are_far_apart_are_reversed(tmp_path, gap, options, code):
    assert precede.audit(write_records(tmp_path, two_pods(gap)), **options).exit_code == code


def test_a_clock_that_runs_behind_does_not_reverse_a_cause_and_its_effect(tmp_path):
    events = "p send x 100; p send a 100; q consume x 1; p send y 101; q consume y 2; q send b 3; r send z 200"
    events += "; c consume a 300; c consume b 301; c consume z 302"
    rows = [dict(zip(("process", "kind", "id", "time"), one.split(), strict=True)) for one in events.split(";")]
    log = write_records(tmp_path, [row | {"key": row["id"] in "xy"} for row in rows])
    report = precede.audit(log, key="key").as_json()
    assert (report["exit_code"], report["executions"][0]["not_compared"]) == (0, {"unordered": 2})


@pytest.mark.parametrize(
    ("success", "failure", "code"),
    [
        ({"error": None}, {"error": {"message": "refused"}}, 12),
        ({"err": "-"}, {"err": "refused"}, 12),
        ({"exception": {"type": None}}, {"exception": {"type": "IOError"}}, 12),
        ({}, {"error.message": "refused"}, 12),
        ({"log": {"level": "INFO"}}, {"log": {"level": "FATAL"}}, 12),
        ({"level": 30}, {"level": 50}, 12),
        ({}, {"@l": "Error"}, 12),
        ({"handler": {"success": True}}, {"handler": {"success": False}}, 12),
        ({"event": {"outcome": "success"}}, {"event": {"outcome": "failure"}}, 12),
        ({"level": "info"}, {"level": "warn"}, 3),
        ({"outcome": "committed"}, {"outcome": "retrying"}, 3),
        ({"status": "ok"}, {"status": "DLQ"}, 3),
        ({"status_code": 200}, {"status_code": 503}, 3),
        ({"last_error": None}, {"last_error": "refused"}, 3),
        ({"msg": "done"}, {"msg": "processing failed"}, 3),
        ({"processed": True}, {"processed": False}, 12),
        ({"severity": "low"}, {"severity": "critical"}, 0),
        ({"error": False}, {"error": ""}, 0),
    ],
)
def test_a_late_retry_is_found_by_the_usual_fields(tmp_path, audit_both_ways, success, failure, code):
    attempts = zip((10, 11, 12, 11), (success, failure, success, success), strict=True)
    log = write_records(tmp_path, [{"offset": offset, **fields} for offset, fields in attempts])
    assert audit_both_ways(log, sequence="offset", **ALLOW)["exit_code"] == code


def write_with_unrelated_error(folder, taken):
    """Write the records "b2", version 2 at the pod b, and so on, and then an error without a key or a position."""
    usual = {"order_id": "o1", "service": "mail", "level": "info"}
    records = [usual | {"pod": pod, "version": int(version)} for pod, version in taken.split()]
    return write_records(folder, [*records, {"level": "error", "msg": "metrics push failed"}])


REPEATS_BESIDE_AN_ERROR = {"a1 a2 a2 a3": 0, "a1 a2 a3 a2": 3, "a1 a2 b3 a2": 3, "a1 a2 a2 b3 b3": 0}
VERSIONS = {"sequence": "version", "key": "order_id"}


@pytest.mark.parametrize(("taken", "code"), REPEATS_BESIDE_AN_ERROR.items())
def test_a_possible_failure_matters_only_for_a_repeat_after_a_higher_position(tmp_path, audit_both_ways, taken, code):
    log = write_with_unrelated_error(tmp_path, taken)
    assert audit_both_ways(log, **VERSIONS, **ALLOW)["exit_code"] == code
    assert audit_both_ways(log, **VERSIONS)["exit_code"] != 0


@pytest.mark.external
def test_spark_finds_the_repeats_after_a_higher_position(spark, tmp_path):
    for taken, code in list(REPEATS_BESIDE_AN_ERROR.items())[::2]:
        assert assert_same(write_with_unrelated_error(tmp_path, taken), spark, **VERSIONS, **ALLOW)["exit_code"] == code
    # Here only the comparison across topics sees that the repeat is late.
    records = [{"order_id": "o1", "topic": topic, "version": int(n)} for topic, n in ("x1", "x2", "y3", "x2")]
    log = write_records(tmp_path, [*records, {"error": "metrics push failed"}])
    assert assert_same(log, spark, **VERSIONS, **ALLOW)["exit_code"] == 3


def test_the_first_error_may_come_after_the_sample(tmp_path):
    records = [{"offset": n} for n in range(3000)] + [{"offset": 3000, "err": {"code": 7}}]
    records += [{"offset": n} for n in (3001, 3000, *range(3002, 6000))]
    assert precede.audit(write_records(tmp_path, records), sequence="offset", **ALLOW).exit_code == 12


@pytest.mark.parametrize(
    ("lines", "code"),
    [
        ("INFO:1 ERROR:2 INFO:3 INFO:2", 12),
        ("INFO:1 INFO:2 ERROR:2 INFO:3 INFO:2", 3),
        ("INFO:1 ERROR:2 INFO:2 INFO:3 INFO:1", 0),
        ("ERROR:1 INFO:1 INFO:2 INFO:1", 0),
    ],
)
def test_the_level_may_stand_before_the_line(tmp_path, audit_both_ways, lines, code):
    text = "".join(f"{line.replace(':', ' key=a offset=')}\n" for line in lines.split())
    assert audit_both_ways(write_log(tmp_path, text), **OFFSETS, **ALLOW)["exit_code"] == code


@pytest.mark.parametrize(
    ("text", "options", "code"),
    [
        ("version,event_id,attempt 1,a,1 2,b,1 1,a,2", ALLOW, 0),
        ("version,event_id 1,a 2,b 1,c", ALLOW, 12),
        ("offset,id 1,a 2,b 1,c", ALLOW, 3),
        ("offset,id 1,1 2,2 1,3", ALLOW, 0),
        ("lsn,amount,balance 100,10,10 200,10,20 200,10,30", {}, 3),
        ("lsn,before,after 100,0,10 200,10,20 200,20,30", {}, 3),
        ("created,id,type 1,1,created 2,2,paid 2,3,paid", {}, 3),
        ("version,action 1,applied 2,applied 1,skipped_duplicate", ALLOW, 3),
        ("version,body 1,a 2,b 1,c", ALLOW, 12),
        ("raised,event_id,severity 1,a,info 2,b,info 1,c,critical", {}, 3),
        ("raised,colour,severity 1,red,info 2,red,info 1,blue,critical", {}, 3),
        ("raised,colour,severity 1,red,info 2,red,info 1,blue,critical", {"field": "status=severity"}, 0),
        ("version,status,error 1,ok, 2,ok, 1,ok,late", {}, 3),
        ("version,amount,latency_ms 1,5,3 2,6,3 1,5,4", ALLOW, 0),
        ("version,amount 1,5 2,6 1,7", ALLOW, 3),
        ("version,colour 1,red 2,red 1,red", ALLOW, 0),
        ("version,colour 1,red 2,red 1,blue", ALLOW, 3),
        ("version,colour 1,red 2,red 1,blue", {}, 12),
        ("version,colour 1,red 2,red 1,blue", ALLOW | {"field": "message=colour"}, 12),
        ("version,colour 1,red 2,red 1,blue", ALLOW | {"field": "message="}, 0),
        ("created,colour 1,red 1,blue 2,red", {}, 3),
        ("created,host 1,a 2,a 1,a", ALLOW, 3),
        ("version,amount 1,5 1,6 2,7", {}, 3),
        ("created,amount,seq 1,5,2 1,6,1 2,7,3", {}, 3),
        ("version,EventId,body 1,7,a 2,7,a 3,7,a 1,7,b", ALLOW, 12),
    ],
)
def test_equal_positions_are_repeats_only_of_the_same_message(tmp_path, audit_both_ways, text, options, code):
    log = write_log(tmp_path, "".join(f"k,{row}\n" for row in text.split()).replace("k", "key", 1), "x.csv")
    assert audit_both_ways(log, sequence=text.partition(",")[0], key="key", **options)["exit_code"] == code


@pytest.mark.parametrize("spell", [lambda items: {"items": items}, json.dumps])
def test_the_keys_of_an_object_have_no_order(tmp_path, audit_both_ways, spell):
    assert audit_both_ways(write_reordered_keys(tmp_path, spell), sequence="version", **ALLOW)["exit_code"] == 0


def write_reordered_keys(folder, spell):
    changes = [(1, [{"a": 1, "b": 2}]), (2, []), (1, [{"b": 2, "a": 1}])]
    return write_records(folder, [{"version": version, "payload": spell(items)} for version, items in changes])


@pytest.mark.parametrize("lacking", ["key", "offset", "partition", "topic", "pod", "service"])
def test_an_error_line_that_lacks_a_field_may_be_about_any_attempt(tmp_path, audit_both_ways, lacking):
    usual = {"topic": "t", "partition": 0, "key": "k", "pod": "a", "service": "s", "level": "info"}
    records = [usual | {"offset": offset} for offset in (1, 2, 2, 3, 2)]
    records[2] |= {"level": "error", "error": "refused"}
    del records[2][lacking]
    assert audit_both_ways(write_records(tmp_path, records), **OFFSETS, **ALLOW)["exit_code"] == 3


@pytest.mark.parametrize(
    ("first", "again", "code"),
    [
        ({"error_code": "E42"}, {}, 12),
        ({"status": "failed"}, {}, 12),
        ({"msg": "handler failed"}, {}, 3),
        ({"payload": {"a": 1, "b": 1}}, {"payload": {"a": 1, "b": 2}}, 12),
        ({"colour": "red"}, {"colour": "blue"}, 3),
        ({"attempt": 1}, {"attempt": 2}, 0),
    ],
)
def test_a_field_counts_even_if_no_sampled_line_has_it(tmp_path, audit_both_ways, monkeypatch, first, again, code):
    for module in ("sequences.follow", "readers.detection"):  # else a first import of `follow` would keep the 20
        monkeypatch.setattr(f"precede.checker.audit.{module}.SAMPLE_LINES", 20)
    monkeypatch.setattr("precede.checker.audit.readers.detection.TAIL_BYTES", 100)
    changes = [*((n, {}) for n in range(25)), (25, first), (26, {}), (25, again), *((n, {}) for n in range(27, 32))]
    usual = {"level": "info", "msg": "handled", "payload": {"a": 1}}
    log = write_records(tmp_path, [usual | {"lsn": lsn} | fields for lsn, fields in changes])
    assert audit_both_ways(log, sequence="lsn", **ALLOW)["exit_code"] == code


def random_changes(seed):
    """Return records with ties, repeats, regressions and errors."""
    rng = random.Random(seed)
    return [
        {
            "key": rng.choice("ab"),
            "lsn": number // 8 - rng.choice([0, 0, 0, 1]),
            "payload": {"amount": rng.choice([1.5, 2.0])},
            "colour": rng.choice(["red", "red", "blue"]),
            "attempt": number,
            "error": rng.choice([None] * 9 + ["refused"]),
        }
        for number in range(80)
    ]


def test_ties_repeats_and_regressions_agree_with_their_definitions(tmp_path, audit_both_ways):
    records, expected = random_changes(0), {"ties": 0, "repeats": 0, "regressions": 0}
    taken = [record for record in records if not record["error"]]
    for index, record in enumerate(taken):
        earlier = {(one["lsn"], one["payload"]["amount"]) for one in taken[:index] if one["key"] == record["key"]}
        is_new = (record["lsn"], record["payload"]["amount"]) not in earlier
        expected["repeats"] += not is_new
        expected["ties"] += is_new and any(lsn == record["lsn"] for lsn, _ in earlier)
        expected["regressions"] += is_new and any(lsn > record["lsn"] for lsn, _ in earlier)
    report = audit_both_ways(write_records(tmp_path, records), sequence="lsn", key="key")
    assert {name: report[name] for name in expected} == expected and all(expected.values())


def test_an_arrow_table_has_an_order_and_its_payload_may_be_bytes():
    table = pa.table({"version": [1, 2, 1], "value": [b"\xff", b"a", b"\xfe"]})
    assert precede.audit(table, sequence="version", **ALLOW).as_json()["regressions"] == 1


@pytest.mark.external
def test_spark_gives_the_same_answers(spark, tmp_path):
    assert assert_same(CASES / "two-pods.json", spark, **KAFKA_KEY)["exit_code"] == 3
    assert assert_same(CASES / "ties-stripe-late.ndjson", spark, **STRIPE, **ALLOW)["exit_code"] == 12
    mongo = CASES / "mongodb-cluster-time.ndjson"  # the executors parse this one with Python
    assert assert_same(mongo, spark, sequence="clusterTime.$timestamp.t")["exit_code"] == 12
    assert assert_same(write_records(tmp_path, random_changes(1)), spark, sequence="lsn", key="key")["ties"]
    assert assert_same(write_reordered_keys(tmp_path, json.dumps), spark, sequence="version", **ALLOW)["exit_code"] == 0


@pytest.mark.external
def test_the_rows_of_a_spark_dataframe_have_no_order(spark):
    records = spark.createDataFrame(pa.table({"offset": [2, 1, 3], "time": [5, 5, 6]}))
    events = spark.createDataFrame(pa.Table.from_pylist([row | {"time": 1.0} for row in two_pods(0)]))
    for frame, options in ((records, {"sequence": "offset"}), (events, {})):
        with pytest.raises(UsageError, match="have no order"):
            precede.audit(frame, **options)
        with pytest.raises(UsageError, match="no column of times"):
            precede.audit(frame.drop("time"), order="time", **options)
        assert "have the same time" in precede.audit(frame, order="time", **options).as_json()["answer"]
    assert precede.audit(records, sequence="offset", order="lines").exit_code == 12
