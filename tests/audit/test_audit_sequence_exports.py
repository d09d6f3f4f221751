"""`--sequence` reads ordinary exports as they come: lists of records, compound positions, and grouped digits."""

import json
from pathlib import Path

import pyarrow as pa
import pytest

import precede
from precede.checker.audit.sequences.positions import parse_position
from precede.checker.cli import run
from precede.checker.support.errors import UsageError
from precede.checker.support.shell import format_command
from tests.common.fixtures.audit_logs import write_log
from tests.common.support.audit_comparison import assert_same, follow

CASES = Path(__file__).parents[1] / "cases" / "logs"
SQS = "sqs-two-polls.json --sequence Attributes.SequenceNumber --key Attributes.MessageGroupId"
ROWS = {
    "lsn-text.csv": (3, "--sequence lsn"),
    "lsn-text.csv --sequence lsn": (12, "0/16B38C8 after 0/16B3A10"),
    "lsn-text-in-order.ndjson --sequence lsn --key id --gaps": (2, "byte position"),
    "mongodb-cluster-time.ndjson": (3, "--sequence clusterTime"),
    "mongodb-cluster-time.ndjson --sequence clusterTime --key documentKey._id": (12, "1 regression in 3"),
    "mongodb-cluster-time.ndjson --sequence clusterTime.$timestamp.t --allow-repeats": (12, "1 regression in 3"),
    "wal2json-v1.ndjson --sequence nextlsn --key id": (12, "(line 2) for key 1 in orders"),
    "wal2json-v1.ndjson --sequence version --key change.id": (12, "version 2 after 3"),
    "wal2json-v1.ndjson --sequence nextlsn --key stat": (2, "did you mean state?"),
    SQS: (12, "1 regression in 3"),
    f"{SQS} --follow": (2, "jq -c"),
    "nats-subject-per-event.ndjson --sequence seq": (3, "--field channel= if"),
    "nats-subject-per-event.ndjson --sequence seq --field channel=": (12, "seq 3 after 4"),
    "nats-subject-gaps.ndjson --sequence stream_seq --key subject --gaps": (0, "without a gap"),
    "spreadsheet-thousands.csv --sequence offset --key key": (12, "1201 after 1202"),
}


@pytest.mark.parametrize("command", ROWS)
def test_an_export_gets_its_verdict_or_the_option_that_it_needs(capsys, monkeypatch, command):
    monkeypatch.chdir(CASES)
    code, text = ROWS[command]
    assert run(["audit", *command.split()]) == code
    assert text in " ".join("".join(capsys.readouterr()).split())


def poll(number):
    message = {"Body": f"step {number}", "Attributes": {"SequenceNumber": str(10**19 + number), "MessageGroupId": "7"}}
    return [{}, {"Messages": [message]}, {"Messages": []}, {"Messages": None}]


def transaction(number):
    """The second transaction deletes the row, and the others change it twice."""
    changes = [{"table": "t", "columnnames": ["state", "id"], "columnvalues": [state, "7"]} for state in "ab"]
    deletion = [{"table": "t", "oldkeys": {"keynames": ["id"], "keyvalues": ["7"]}}]
    commit = {"nextlsn": f"0/{number}A", "timestamp": f"2026-01-01 10:00:0{number}+01"}
    return [commit | {"change": one} for one in (deletion if number == 2 else changes, [])]


def change(number):
    row = {"identity" if number == 2 else "columns": [{"name": "id", "value": 7}]}
    return [{"action": action, "lsn": f"0/{number}A"} | (row if action == "U" else {}) for action in "BUC"]


def fetch(number):
    parts = [
        {"partition": 0, "messages": [{"offset": number, "key": "7"}]},
        {"partition": number, "messages": [{"offset": 0, "key": "7"}]},
    ]
    return [{"topic": "t", "partitions": parts}]


EXPORTS = {
    "polls": (poll, "SequenceNumber", "MessageGroupId"),
    "polls, by full names": (poll, "Messages.Attributes.SequenceNumber", "Messages[].Attributes.MessageGroupId"),
    "transactions": (transaction, "nextlsn", "id"),
    "named values": (change, "lsn", "columns.id"),
    "lists in lists": (fetch, "offset", "key"),
    "a key beside the list": (lambda n: [{"cart": 7, "events": [{"version": n}]}], "version", "cart"),
    "lists that stay closed": (lambda n: [{"id": 7, "v": n, "items": [{"id": 1, "v": -n}]}], "v", "id"),
    "two fields": (lambda n: [{"id": 7, "era": n // 2, "tick": 9 + n % 2}], "era,tick", "id"),
    "an object": (lambda n: [{"id": 7, "at": {"$timestamp": {"i": 9 - n, "t": n}}}], "at", "id"),
    "a list": (lambda n: [{"id": 7, "at": [n // 2, 9 + n % 2]}], "at", "id"),
}


def write_export(folder, name, numbers, indent=None):
    build, sequence, key = EXPORTS[name]
    text = "".join(json.dumps(one, indent=indent) + "\n" for number in numbers for one in build(number))
    return write_log(folder, text), {"sequence": sequence, "key": key}


@pytest.mark.parametrize("name", EXPORTS)
@pytest.mark.parametrize(
    ("numbers", "code", "keys"), [pytest.param((1, 2, 3), 0, [], marks=pytest.mark.slow), ((1, 3, 2), 12, ["7"])]
)
def test_an_export_has_one_result_if_indented_on_lines_or_followed(tmp_path, monkeypatch, name, numbers, code, keys):
    for indent in (2, None):
        log, options = write_export(tmp_path, name, numbers, indent)
        report = precede.audit(log, **options).as_json()
        assert (report["exit_code"], report["keys"]["regression"]) == (code, keys)
        assert (report["evaluated"], report["repeats"], report["not_compared"]) == (2, 0, {})
    assert list(follow(monkeypatch, log, **options).lines())[-1] == report["answer"]


@pytest.mark.external
@pytest.mark.sample(1)
@pytest.mark.parametrize(("name", "indent"), [("polls", 2), ("transactions", None), ("two fields", None)])
def test_spark_reads_an_export_as_one_process_does(spark, tmp_path, name, indent):
    log, options = write_export(tmp_path, name, (1, 3, 2), indent)
    assert assert_same(log, spark, **options)["regressions"] == 1


@pytest.mark.external
def test_spark_shows_the_same_ambiguous_value(spark, tmp_path):
    log = write_log(tmp_path, "key;offset\na;999\na;1,202\na;1.204\na;1.203\n")
    assert "`1.204`" in assert_same(log, spark, sequence="offset")["answer"]


def test_the_lists_of_a_table_are_opened_too():
    table = pa.Table.from_pylist([*fetch(1), *fetch(3), *fetch(2)])
    assert [one["line"] for one in precede.audit(table, sequence="offset").as_json()["findings"]] == [3]


def test_the_token_of_a_page_makes_no_new_message_and_a_broken_item_is_reported(tmp_path):
    text = '{"next": "a", "Records": [{"seq": 1}, {"seq": 2}]}\n{"next": "b", "Records": [{"seq": 2}, 5]}\n'
    report = precede.audit(write_log(tmp_path, text), sequence="seq").as_json()
    assert (report["exit_code"], report["repeats"], report["not_compared"]) == (12, 1, {"broken": 1})


def test_the_time_of_an_item_counts_before_that_of_its_batch(tmp_path):
    log = write_log(tmp_path, '{"time": 9, "items": [{"seq": 1, "ts": 5}, {"seq": 2, "ts": 4}]}')
    assert precede.audit(log, sequence="seq", order="time").exit_code == 12


def test_the_columns_of_a_key_may_come_in_any_order(tmp_path):
    log = write_log(tmp_path, '{"Keys": {"a": "é", "b": 2}, "seq": 2}\n{"Keys": {"b": 2, "a": "é"}, "seq": 1}\n')
    assert precede.audit(log, sequence="seq", key="Keys").keys["regression"] == ['{"a": "é", "b": 2}']


TABLES = [
    ("key;offset|a;999|a;1,000|a;1 001|a;1'002|a;1,003.00", {"gaps": True}, 0, "without a gap"),
    ("key;offset|a;999999|a;1.000.000|a;10,00,001", {"gaps": True}, 0, "without a gap"),
    ("key;offset|a;999|a;1.202|a;1.201", {}, 3, "--thousands ."),
    ("key;offset|a;999|a;1.202|a;1.201", {"thousands": "."}, 12, "1201 after 1202"),
    ("key;second|a;1|a;1,202|a;2", {}, 3, "--thousands ,"),
    ("key;offset|a;1|a;1.88E+19", {}, 3, "export the column as text"),
    ("era;tick|1;1|1;2|2;1", {"sequence": "era,tick"}, 0, "2 ordered pairs"),
    ("key;era;tick|a;1;1|a;1;3|a;;2", {"sequence": "era,tick"}, 3, "lacks a part"),
    ("subject;stream_seq|a;1|b;3|c;2", {}, 12, "2 after 3"),
    ("subject;stream_seq|a;1|b;2|a;4", {"key": "subject", "gaps": True}, 12, "between 2"),
    ("subject;stream;seq|a;S;1|b;S;2|c;T;1|a;S;3", {"gaps": True}, 0, "without a gap"),
    ("subject;seq|a;1|a;3|b;2", {}, 3, "--field channel="),
    ("subject;seq|a;1|b;2|a;3", {"key": "subject", "gaps": True}, 3, "--field channel="),
    ("subject;seq|a;1|b;2|a;3", {"key": "subject", "gaps": True, "field": "channel="}, 0, "without a gap"),
    ("subject;seq|a;1|b;2|a;3", {"key": "subject", "gaps": True, "field": "channel=subject"}, 12, "1 gap"),
    ("stream_id;stream_seq|a;1|b;1|b;2|a;3", {"key": "stream_id", "gaps": True}, 12, "1 gap"),
]


@pytest.mark.parametrize(("table", "options", "code", "text"), TABLES)
def test_a_value_is_read_or_its_ambiguity_is_named(tmp_path, monkeypatch, table, options, code, text):
    log = write_log(tmp_path, table.replace("|", "\n") + "\n")
    options = {"sequence": table.partition("|")[0].rpartition(";")[2], **options}
    report = precede.audit(log, **options).as_json()
    assert report["exit_code"] == code and text in report["answer"]
    assert list(follow(monkeypatch, log, **options).lines())[-1] == report["answer"]


def test_the_order_of_unknown_parts_is_not_guessed(tmp_path):
    log = write_log(tmp_path, '{"at": {"x": 2, "y": 1}}\n{"at": {"x": 1, "y": 2}}\n')
    assert format_command("--sequence", "at.x,at.y") in precede.audit(log, sequence="at").as_json()["answer"]
    assert [precede.audit(log, sequence=one).exit_code for one in ("at", "at.x,at.y", "y,x")] == [3, 12, 0]
    with pytest.raises(UsageError, match="no such field"):
        precede.audit(log, sequence="z,x")


@pytest.mark.parametrize(
    ("text", "position"),
    [
        ("Timestamp(5, 2)", (5, 2)),
        ("Timestamp({ t: 5, i: 2 })", (5, 2)),
        ('{"$timestamp":"21474836482"}', (5, 2)),
        ('{"T": 5, "I": 2}', (5, 2)),
        ('{"seconds": "5"}', (5, 0)),
        ('{"low": -1, "high": 1, "unsigned": true}', (2**33 - 1,)),
        ('({"t": 5, "i": 2}, 3)', (5, 2, 3)),
        ("[]", None),
        ("[1, null]", None),
        ("[true]", None),
        ("[" * 100 + "]" * 100, None),
    ],
)
def test_compound_positions(text, position):
    assert parse_position(text) == position


def test_the_times_of_a_change_stream_are_not_the_consumers(tmp_path):
    def change(second):
        date = {"$date": f"2026-09-21T14:13:2{second}Z"}
        times = {"clusterTime": {"$timestamp": {"t": second, "i": 1}}, "wallTime": date, "fullDocument": {"time": date}}
        return json.dumps({"operationType": "insert", **times}) + "\n"

    assert precede.audit(write_log(tmp_path, "".join(map(change, (1, 3, 2)))), sequence="clusterTime").exit_code == 12


def test_the_numbers_of_a_message_group_count_through_its_senders(tmp_path):
    messages = [
        {"Attributes": {"SequenceNumber": n, "MessageGroupId": "7", "SenderId": f"S{n % 2}"}} for n in (1, 3, 2)
    ]
    log = write_log(tmp_path, json.dumps({"Messages": messages}))
    assert precede.audit(log, sequence="SequenceNumber", key="MessageGroupId").exit_code == 12
