"""Tests of `precede audit --sequence`, which checks a consumer's log without the sends."""

import json
import random
from pathlib import Path

import pandas
import pytest

import precede
from precede.checker.audit.sequences.positions import parse_position
from precede.checker.cli import run
from tests.common.fixtures.audit_logs import write_log
from tests.common.support.audit_comparison import follow

DATA = Path(__file__).parents[1] / "data" / "instrumentations"


def write_records(folder, records, name="x.ndjson"):
    return write_log(folder, "".join(json.dumps(record) + "\n" for record in records), name)


def write_csv(folder, text, name="x.csv"):
    return write_log(folder, text.replace(" ", "\n") + "\n", name)


def find_by_definition(records, lane_fields):
    """Return the kind and line of each regression and repeat, by comparing each record with all earlier ones."""
    found = []
    for index, record in enumerate(records):
        lane = [one["offset"] for one in records[:index] if all(one[name] == record[name] for name in lane_fields)]
        if record["offset"] in lane:
            found.append(("repeat", index + 1))
        elif lane and max(lane) > record["offset"]:
            found.append(("regression", index + 1))
    return found


@pytest.mark.parametrize("seed", [0, 1, *(pytest.param(seed, marks=pytest.mark.fuzz) for seed in range(2, 40))])
def test_whole_and_followed_logs_have_the_findings_of_the_definition(tmp_path, monkeypatch, seed):
    rng, key = random.Random(seed), "key" if seed % 2 else None
    values = {"service": ["mail", "ledger"], "partition": [0, 1], "key": ["a", "b"], "offset": range(5, 16)}
    records = [{name: rng.choice(choices) for name, choices in values.items()} for _ in range(30)]
    expected = find_by_definition(records, ["service", "partition", *filter(None, [key])])
    lanes = {}
    for record in records:
        lanes.setdefault((record["service"], record["partition"]), set()).add(record["offset"])
    log, options = write_records(tmp_path, records), {"sequence": "offset", "key": key, "gaps": True}
    options["field"] = "process=service"
    result = precede.audit(log, **options).as_json()
    findings = sorted((one["kind"], one["line"]) for one in result["findings"])
    assert [finding for finding in findings if finding[0] != "gap"] == sorted(expected)
    assert result["missing"] == sum(max(lane) - min(lane) + 1 - len(lane) for lane in lanes.values())
    *lines, verdict = follow(monkeypatch, log, **options).lines()
    assert sorted((line.split(": ")[1], int(line.split(": ")[0].split(":")[-1])) for line in lines) == findings
    assert verdict == result["answer"]


BROADCAST_WITH_GAP = "key,version,service a,1,web-1 a,2,web-1 a,3,web-1 a,1,web-2 a,3,web-2"
FAILED_PAYMENT = "key,version,status a,1,success a,3,success a,2,failed"
REBALANCE = "key,version,consumer a,1,rdkafka-ab a,3,rdkafka-ab a,2,rdkafka-fe"
LOGS = {
    "rising": (0, "key,version a,1 b,1 a,2 b,3", {}),
    "a gap": (12, "key,version a,1 b,1 a,2 b,3", {"gaps": True}),
    "numbers, not strings": (0, "key,version a,9 a,10", {}),
    "a replay": (12, "key,version a,1 a,2 a,1 a,2 a,3", {}),
    "an allowed replay": (0, "key,version a,1 a,2 a,1 a,2 a,3", {"allow_repeats": True}),
    "no pair": (3, "key,version a,1 b,2", {}),
    "only repeats": (3, "key,version a,1 a,1", {"allow_repeats": True}),
    "no position": (3, "key,version a,1 a,2 a,1.5", {}),
    "mostly without the key": (3, "key,version,id a,1,x a,2,x ,3,x ,2,x ,1,x", {}),
    "a key that changes its partition": (12, "key,version,partition a,2,0 a,1,1", {}),
    "or its topic": (3, "key,version,topic a,2,t a,1,u a,3,t", {}),
    "unless versions count for each topic": (0, "key,version,topic a,2,t a,1,u a,3,t", {"field": "channel=topic"}),
    "or across topics": (12, "key,version,topic a,2,t a,1,u a,3,t", {"field": "channel="}),
    "two consumers": (0, "key,version,service a,1,mail a,2,mail a,1,ledger a,2,ledger", {}),
    "replicas that share the work": (12, "key,version,service a,2,ledger-1 a,1,ledger-2", {}),
    "hosts are replicas": (12, "key,version,host a,2,alpha a,1,beta a,3,alpha", {}),
    "an actor is no consumer": (12, "key,version,actor a,2,ann a,1,bob a,3,ann", {}),
    "of which one has a regression": (12, "key,version,service a,1,web-1 a,2,web-1 a,2,web-2 a,1,web-2", {}),
    "of which one may have a gap": (3, BROADCAST_WITH_GAP, {"gaps": True}),
    "or has one": (12, BROADCAST_WITH_GAP, {"gaps": True, "field": "group=service"}),
    "replicas that fill each other's gaps": (
        0, "key,version,service a,1,web-1 a,2,web-2 a,3,web-1 a,4,web-2", {"gaps": True},
    ),
    "a repeat within a group": (12, "key,version,service,group a,1,x,g a,2,x,g a,2,y,g", {}),
    "sends are no records": (0, "key,version,event a,2,send a,1,send a,1,consume a,2,consume", {}),
    "deliveries count, not receipts": (0, "key,version,event a,1,consume a,3,got a,2,got a,2,consume a,3,consume", {}),
    "business events are no verbs": (12, "key,version,event a,2,MailSent a,1,Created a,3,Paid", {}),
    "a retry in time": (0, "key,version,status a,1,error a,1,ok a,2,ok", {}),
    "the status of an order is no outcome": (12, "key,version,status a,1,new a,3,paid a,2,failed", {}),
    "it may be either": (3, FAILED_PAYMENT, {}),
    "unless it is the handler's": (0, FAILED_PAYMENT, {"field": "status=status"}),
    "or the order's": (12, FAILED_PAYMENT, {"field": "status="}),
    "a failure in order": (0, "key,version,status a,1,success a,2,failed a,3,success", {}),
    "may fill a gap": (3, "key,version,status a,1,success a,2,failed a,3,success", {"gaps": True}),
    "but not another": (12, "key,version,status a,1,success a,2,failed a,4,success", {"gaps": True}),
    "a parcel that was sent": (3, "key,version,event a,1,received a,3,received a,2,sent", {}),
    "or failed": (3, "key,version,event a,1,received a,3,received a,2,failed", {}),
    "or received": (3, "key,version,event a,1,delivered a,3,delivered a,2,received", {}),
    "a late retry after a line with the failure": (
        3, "key,version,event a,1,consume a,1,failed a,2,consume a,1,consume", {"allow_repeats": True},
    ),
    "a rebalance or two consumers": (3, REBALANCE, {}),
    "if they are two": (0, REBALANCE, {"field": "process=consumer"}),
    "if they share the work": (12, REBALANCE, {"field": ["process=", "service=", "group=", "execution="]}),
    "consumer groups are certain": (0, REBALANCE.replace("consumer", "consumer_group"), {}),
    "the group of a customer is not": (3, REBALANCE.replace("consumer", "group"), {}),
    "a date with the day first": (3, "key,version a,01-01-2024 a,01-03-2024 a,02-02-2024", {}),
    "and a year of two digits": (3, "key,version a,01-03-24 a,02-02-24", {}),
    "an offset without its topic": (3, "key,topic,offset a,t,1 a,t,3 a,,2", {"sequence": "offset"}),
    "times that agree with the lines": (0, "key,version,time a,1,10 b,1,5 a,2,10 a,3,11", {}),
    "and with a regression": (12, "key,version,time a,2,10 a,1,20", {}),
    "a regression only by the times": (3, "key,version,time a,1,20 a,2,10", {}),
    "only by the lines": (3, "key,version,time a,2,20 a,1,10", {}),
    "by both": (12, "key,version,time a,2,10 a,1,20 b,1,40 b,2,30", {}),
    "beyond a missing time": (3, "key,version,time a,1,20 a,2, a,3,10", {}),
    "between topics": (3, "key,version,topic,time a,1,t,20 a,2,t,30 a,3,u,10", {}),
    "the lines, if the user says so": (0, "key,version,time a,1,20 a,2,10", {"order": "lines"}),
    "a repeat in any order": (12, "key,version,time a,1,20 a,1,10", {}),
    "which may be allowed": (0, "key,version,time a,1,10 a,2,30 a,1,20", {"allow_repeats": True}),
    "the producer's times": (0, "key,version,ts,tstype a,1,20,create a,2,10,create", {}),
    "excuse no regression": (12, "key,version,timestamp,timestampType a,2,20,0 a,1,10,0", {}),
    "an unusable record may fill a gap": (3, "key,version a,1 a,? a,3", {"gaps": True}),
    "but not two": (12, "key,version a,1 a,? a,4", {"gaps": True}),
    "a late retry": (12, "key,version,status a,1,error a,2,ok a,1,ok", {}),
}  # fmt: skip


@pytest.mark.parametrize("name", LOGS)
def test_small_logs_have_one_verdict_with_and_without_follow(tmp_path, monkeypatch, name):
    code, text, options = LOGS[name]
    log, options = write_csv(tmp_path, text), {"sequence": "version", "key": "key", **options}
    assert [precede.audit(log, **options).exit_code, follow(monkeypatch, log, **options).exit_code] == [code, code]


@pytest.mark.parametrize(
    ("records", "field", "code"),
    [
        ("0,1 0,3 ,2", [], 3), ("0,1 0,3 ,2", "partition=", 12), (",1 ,2 ,3", [], 0), ("0,3 0,1 ,2", [], 12),
        (",4 0,1 0,3", [], 3), ("0,1 0,3 ,5 ,4", [], 3),
    ],
)  # fmt: skip
def test_a_record_without_its_partition_may_hide_a_regression(tmp_path, monkeypatch, records, field, code):
    log = write_csv(tmp_path, " ".join(["topic,partition,offset", *(f"t,{one}" for one in records.split())]))
    options = {"sequence": "offset", "field": field}
    assert [precede.audit(log, **options).exit_code, follow(monkeypatch, log, **options).exit_code] == [code, code]


def test_the_user_must_choose_if_the_lines_and_the_times_give_different_answers(tmp_path, monkeypatch):
    log = write_csv(tmp_path, "key,version,time a,1,20 a,2,10 a,3,30 a,4,40")
    results = [precede.audit(log, sequence="version", order=one) for one in (None, "lines", "time")]
    assert [result.exit_code for result in results] == [3, 0, 12]
    assert "not in that of the lines, the consumer got version 1 after 2 (line 3)" in results[0].as_json()["answer"]
    assert follow(monkeypatch, log, sequence="version", window=2).exit_code == 3


@pytest.mark.slow
@pytest.mark.parametrize(
    ("first", "second", "options", "code"),
    [
        ("partition,offset 0,1 0,3", "key,offset a,2", {}, 3),
        ("partition,offset 0,1 0,3", "partition,key,offset ,a,9 ,a,2", {}, 3),
        ("partition,offset 0,1 0,3", "key,offset a,4", {"field": "partition="}, 0),
        ("partition,offset 0,3 0,1", "key,offset a,2", {}, 12),
        ("topic,offset t,1 t,3", "key,offset a,2", {}, 3),
        ("topic,lsn t,1 t,3", "key,lsn a,2", {"sequence": "lsn"}, 3),
        ("consumer_group,offset g,1 g,3", "key,offset a,2", {}, 3),
        ("key,offset a,1 a,3", "id,offset a,2", {"key": "key"}, 3),
        ("key,partition,version a,0,1", "key,version a,2", {"sequence": "version", "key": "key"}, 0),
    ],
)
def test_a_file_that_lacks_a_field_of_the_others_may_hide_a_regression(tmp_path, first, second, options, code):
    logs = [write_csv(tmp_path, first, "a.csv"), write_csv(tmp_path, second, "b.csv")]
    assert precede.audit(logs, **{"sequence": "offset", **options}).exit_code == code


@pytest.mark.slow
@pytest.mark.parametrize(
    ("line", "code"),
    [
        ("% Reached end of topic orders [0] at offset 2", 0),
        ("% Group g rebalanced (memberid rdkafka-1): assigned: orders [0]", 0),
        ("%3|1700000000.123|FAIL|rdkafka#consumer-1| [thrd:b:9092/1]: Receive failed: Disconnected", 0),
        ("Processed a total of 2 messages", 0),
        ("% ERROR: Failed to format message in orders [0] at offset 2: Avro/Schema-registry", 3),
        ('% Reached end of topic orders [0] at offset 2{"offset": 0}', 3),
    ],
)
def test_the_status_lines_of_a_console_consumer_are_no_unread_records(tmp_path, monkeypatch, line, code):
    log = write_log(tmp_path, f'{line}\n{{"offset": 1}}\n{line}\n{{"offset": 2}}\n{line}\n')
    assert precede.audit(log, sequence="offset").exit_code == code
    assert follow(monkeypatch, log, sequence="offset").exit_code == code
    assert precede.audit(log, sequence="offset", parser='^{"offset": (?<offset>\\d)').exit_code == code


def test_the_order_between_files_must_be_given_if_it_matters(tmp_path):
    old = write_csv(tmp_path, "key,version,time a,1,10 a,2,20", "old.csv")
    new = write_csv(tmp_path, "key,version,time a,3,30", "recent.csv")
    codes = [precede.audit([new, old], sequence="version", order=order).exit_code for order in (None, "lines", "time")]
    assert codes == [3, 12, 0] and precede.audit([old, new], sequence="version").holds


def test_kcat_needs_no_other_option_and_its_payload_stays_a_payload():
    assert precede.audit(DATA / "kcat.txt", sequence="offset", key="key", gaps=True).holds
    assert precede.audit(DATA / "kcat.txt", sequence="payload.version", key="key").keys["regression"] == ["o1"]


def test_debezium_with_a_schema_a_deletion_and_a_new_binlog_file(tmp_path):
    def change(file, pos, image="after"):
        source = {"version": "2.7", "table": "t", "file": f"mysql-bin.00000{file}", "pos": pos}
        return {"schema": {}, "payload": {image: {"id": 7, "status": "failed"}, "source": source, "op": "u"}}

    options = {"key": "after.id", "sequence": "source.pos"}
    changes = [change(1, 900), change(2, 4), change(2, 80, "before"), None]
    assert precede.audit(write_records(tmp_path, changes), **options).as_json()["evaluated"] == 2
    assert precede.audit(write_records(tmp_path, changes), **options).holds
    assert precede.audit(write_records(tmp_path, [*changes, change(2, 50)]), **options).keys["regression"] == ["7"]


def test_a_log_of_text_is_read_with_a_parser(tmp_path, monkeypatch):
    lines = [
        f"got Record(partition = {part}, offset = {offset})\n" for part, offset in ((0, 5), (1, 0), (0, 6), (0, 4))
    ]
    options = {"sequence": "offset", "parser": r"partition = (?<partition>\d+), offset = (?<offset>\d+)"}
    for count, code in ((3, 0), (4, 12)):
        log = write_log(tmp_path, "".join(lines[:count]))
        assert precede.audit(log, **options).exit_code == follow(monkeypatch, log, **options).exit_code == code


def test_dataframes_and_spans_are_read_too():
    frame = pandas.DataFrame({"key": ["a", "a", "b"], "offset": [2**60 + 1, 2**60, 5]})
    assert precede.audit(frame, sequence="offset", key="key").keys["regression"] == ["a"]
    result = precede.audit(DATA / "kafkajs-split.json", sequence="messaging.kafka.offset", gaps=True)
    assert result.holds and result.as_json()["evaluated"] == 2


@pytest.mark.parametrize(
    "rising",
    [
        ("-1", "2.0", "010", "9" * 56),
        ("0/A", "0/16B3748", "1/0"),
        ("1700000000000-9", "1700000000000-10", "1700000000001-0"),
        ("00000027:00000758:000a", "00000027:00000759:0001"),
        ("2024-01-01T12:00:00+02:00", "2024-01-01 11:00:00.25", "2024-01-01T11:00:00.3Z"),
        ("2024-01-01T10:00:00Z", "2024-01-01T10:00:00.000000009Z", "2024-01-01T10:00:00.0000001Z"),
        ("0x9", "0x0a", "0X10"),
        ("v9", "v10"),
    ],
)
def test_positions_compare_in_the_order_of_their_notation(rising):
    positions = list(map(parse_position, rising))
    assert positions == sorted(set(positions))


def test_following_forgets_no_key_silently(tmp_path, monkeypatch):
    log = write_csv(tmp_path, "key,version a,1 a,3 b,1 c,1 a,2")
    assert [follow(monkeypatch, log, sequence="version", key="key", window=n).exit_code for n in (2, 3)] == [3, 12]


@pytest.mark.parametrize(
    ("options", "text"),
    [
        ("--sequence verson", "did you mean version?"),
        ("--sequence version --key kee", "--key kee: the log has no such field"),
        ("--gaps", "--sequence, which is not given"),
        ("--sequence version --model ks", "leave out --sequence or --model"),
        ("--sequence id --gaps", "--gaps needs whole numbers"),
    ],
)
def test_a_mistake_gets_one_line(capsys, tmp_path, options, text):
    assert run(["audit", str(write_csv(tmp_path, "key,version,id a,1,5-0 a,2,5-1")), *options.split()]) == 2
    assert text in capsys.readouterr().err
