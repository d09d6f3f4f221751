"""`--sequence` reads consumers' logs in the forms in which common tools and clients print them."""

import json
import random

import pytest

import precede
from precede.checker.audit.readers.console_records import parse_console_line
from precede.checker.audit.readers.records import Skipped
from precede.checker.audit.readers.vocabulary import Vocabulary
from tests.common.fixtures.audit_logs import write_log
from tests.common.support.sampling import SEED, scale_budget

KINESIS_START = 49 * 10**54
FORMS = {
    "kafka-console-consumer": (
        "offset", "key", "CreateTime:{time}\tPartition:{partition}\tOffset:{number}\t{key}\thello\tworld",
    ),
    "with headers": (
        "version", "key", 'Partition:{partition}\tOffset:7\ttrace:1,by:shop\t{key}\t{{"version": {number}}}',
    ),
    "with the key alone": ("source.lsn", "after.id", '{key}\t{{"after":{{"id":"{key}"}},"source":{{"lsn":{number}}}}}'),
    "Java": (
        "offset", "key",
        "10:00:00.123 INFO [main] Listener : Received ConsumerRecord(topic = t, partition = {partition}, "
        "leaderEpoch = 0, offset = {number}, CreateTime = {time}, serialized key size = 1, serialized value size = 5, "
        "headers = RecordHeaders(headers = [RecordHeader(key = h, value = [1])], isReadOnly = false), key = {key}, "
        "value = Order(id = 1))",
    ),
    "kafka-python": (
        "version", "key",
        "ConsumerRecord(topic='t', partition={partition}, offset=7, timestamp={time}, timestamp_type=0, key=b'{key}', "
        "value=b'{{\"version\": {number}}}', headers=[], checksum=None)",
    ),
    "pulsar-client": (
        "version", "key", '----- got message -----\nkey:[{key}], properties:[], content:{{"version": {number}}}',
    ),
    "ids of Pulsar": ("messageId", "key", '{{"messageId": "12:{number}:-1", "key": "{key}"}}'),
    "the rows of one statement in MySQL": (
        "source.pos", "after.id",
        '{{"after": {{"id": "{key}"}}, "source": {{"file": "mysql-bin.000003", "pos": 484, "row": {number}}}}}',
    ),
    "batches of Lambda": (
        "sequenceNumber", "partitionKey",
        '{{"Records": [{{"kinesis": {{"partitionKey": "{key}", "sequenceNumber": "{long}"}}}}]}}',
    ),
    "shards of Kinesis": ("sequenceNumber", None, '{{"shardId": "shardId-0{partition}", "sequenceNumber": "{long}"}}'),
}  # fmt: skip


@pytest.mark.parametrize("name", FORMS)
@pytest.mark.parametrize(
    ("numbers", "regressions"), [pytest.param((0, 1, 2), 0, marks=pytest.mark.slow), ((0, 2, 1), 1)]
)
def test_the_one_regression_is_found_in_each_form(tmp_path, name, numbers, regressions):
    sequence, key, form = FORMS[name]
    records = [("a", 0, number) for number in numbers] + [("b", 1, number) for number in range(3)]
    lines = [
        form.format(key=own, partition=partition, number=number, long=KINESIS_START + number, time=1000 - index)
        for index, (own, partition, number) in enumerate(records)
    ]
    report = precede.audit(write_log(tmp_path, "\n".join(lines)), sequence=sequence, key=key).as_json()
    assert (report["regressions"], report["repeats"], report["evaluated"], report["doubts"]) == (regressions, 0, 4, [])
    assert report["keys"]["regression"] == (["a"] if key and regressions else [])


JAVA = "ConsumerRecord(topic = t, partition = 0, offset = {0}, CreateTime = {0}, size = 1, key = a, value = x)"
LINES_AND_TIMES = {
    "processed_at": '{{"offset": {0}, "timestamp": {0}, "processed_at": {1}}}',
    "a logger's prefix": "10:00:0{1}.000 INFO offset={0} key=a timestamp={0}",
    "a prefix before Kafka's timestamp": "2024-01-01T10:00:0{1}Z INFO " + JAVA,
    "a log level": '{{"level": "info", "timestamp": {1}, "topic": "t", "partition": 0, "offset": {0}, "value": "x"}}',
    "a mere date": '{{"offset": {0}, "time": {1}, "processed_on": "2024-01-01"}}',
    "a time in the data": '{{"level": "info", "time": {1}, "offset": {0}, "order": {{"processed_at": {0}}}}}',
    "another type": '{{"offset": {0}, "time": {1}, "time_type": "utc"}}',
}


@pytest.mark.parametrize("name", LINES_AND_TIMES)
@pytest.mark.parametrize(
    ("offsets", "times", "exit_code"), [("123", "132", 3), pytest.param("132", "123", 12, marks=pytest.mark.slow)]
)
def test_the_times_are_those_of_the_consumer(tmp_path, name, offsets, times, exit_code):
    log = write_log(tmp_path, "\n".join(map(LINES_AND_TIMES[name].format, offsets, times)))
    assert precede.audit(log, sequence="offset").exit_code == exit_code


@pytest.mark.parametrize(
    ("form", "sequence"),
    [
        ('{{"topic": "t", "message": {{"offset": {0}, "timestamp": {0}, "key": "a", "value": "x"}}}}', "offset"),
        ('{{"offset": {0}, "created_at": {0}}}', "offset"),
        ('{{"ts_ms": {0}, "source": {{"file": "db1-bin.000003", "pos": {0}, "row": 0, "ts_ms": {0}}}}}', "source.pos"),
    ],
)
def test_the_producers_times_excuse_no_regression(tmp_path, form, sequence):
    assert precede.audit(write_log(tmp_path, "\n".join(map(form.format, "132"))), sequence=sequence).exit_code == 12


@pytest.mark.parametrize(
    ("form", "last", "cause"),
    [
        ('{{"offset": {0}}}', '% Waiting for group rebalance{"offset": 2}', "broken"),
        (JAVA, f"[{JAVA.format(4)}, {JAVA.format(2)}]", "broken"),
        (JAVA, JAVA.format(2)[:60], "broken"),
        ('{{"consumer_group": "g", "offset": {0}}}', '{"offset": 2}', "no_group"),
        ('{{"service": "s", "consumer_group": "g", "offset": {0}}}', '{"service": "s", "offset": 2}', "no_group"),
        ('{{"Offset" : {0}}}', 'Waiting...{"Offset" : 2}', "broken"),
        ("Partition:0\tOffset:{0}\ta", "Waiting...Partition:0\tOffset:2\ta", "broken"),
    ],
    ids=["after other text", "in a batch", "cut short", "without its group", "only a service", "respelled", "console"],
)
def test_a_record_that_cannot_be_compared_leaves_the_audit_incomplete(tmp_path, form, last, cause):
    log = write_log(tmp_path, "\n".join([*map(form.format, "013"), last]))
    report = precede.audit(log, sequence="offset").as_json()
    assert (report["exit_code"], report["not_compared"]) == (3, {cause: 1})


def test_an_audit_of_the_console_consumer_suggests_the_option(tmp_path):
    log = write_log(tmp_path, "Partition:0\tOffset:0\ta\nPartition:0\tOffset:1\tb\n")
    assert "--sequence offset" in json.dumps(precede.audit(log).as_json())


@pytest.mark.fuzz
def test_a_damaged_line_gives_a_record_of_strings_or_none():
    rng, words = random.Random(SEED), Vocabulary(ignores_payloads=True)
    lines = [form.format(key="k", partition=0, number=1, long=2, time=3) for _, _, form in FORMS.values()]
    for _ in range(scale_budget(5000)):
        first, second = rng.choices(lines, k=2)
        line = first[: rng.randrange(len(first))] + second[rng.randrange(len(second)) :]
        record = parse_console_line(line.replace("\n", " "), words)
        if line.count("ConsumerRecord(topic") > 1:
            assert record == Skipped("several records on one line")
        else:
            assert record is None or record.get("offset", "0").isdigit()


@pytest.mark.parametrize(("subnumbers", "code"), [((None, 0), 12), ((0, None), 12), ((None, 1), 0), ((1, None), 12)])
def test_a_kinesis_record_without_a_subnumber_has_the_subnumber_zero(tmp_path, subnumbers, code):
    fields = ("" if number is None else f', "subSequenceNumber": {number}' for number in subnumbers)
    (log := tmp_path / "log.ndjson").write_text("".join(f'{{"sequenceNumber": "495"{field}}}\n' for field in fields))
    assert precede.audit(log, sequence="sequenceNumber").exit_code == code


@pytest.mark.parametrize("extras", [[{"processed_on": "web-a"}] * 3, [{"processed_at": 1}, {}, {}]])
def test_a_field_that_seldom_holds_a_time_does_not_replace_the_timestamp(tmp_path, extras):
    rows = zip((1, 2, 3), (1, 3, 2), extras, strict=True)
    lines = (json.dumps({"version": version, "timestamp": time, **extra}) for version, time, extra in rows)
    assert precede.audit(write_log(tmp_path, "\n".join(lines)), sequence="version").exit_code == 3
