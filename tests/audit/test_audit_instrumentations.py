"""Spans as real instrumentations and stores write them. tests/data/instrumentations says how each was recorded."""

import gzip
import json
import random
import re
from pathlib import Path

import pandas
import pyarrow as pa
import pytest

import precede
from precede.checker.audit.readers import encodings, json_documents
from precede.checker.audit.readers.span_assembly import assemble_events
from precede.checker.audit.readers.span_files import read_span_file
from precede.checker.audit.readers.spans import SpanEvents
from precede.checker.cli import run
from tests.common.fixtures.audit_logs import follow_reading, write_log
from tests.common.fixtures.audit_spans import ORDERED_PAIR, span
from tests.common.support.sampling import SEED, scale_budget

DATA = Path(__file__).parents[1] / "data" / "instrumentations"
CASES = Path(__file__).parents[1] / "cases" / "logs"
CONVERSATION, KAFKA_KEY = "messaging.conversation_id", "messaging.kafka.message.key"
RECORDINGS = {  # the key attribute, and the orders that the application applied out of order
    "pika-healthy": (CONVERSATION, ""),
    "pika-invoice-first": (CONVERSATION, "o0 o1"),
    "pika-requeue": (CONVERSATION, "o1"),
    "aio-pika-healthy": (CONVERSATION, ""),
    "aio-pika-competing": (CONVERSATION, "o1"),
    "aio-pika-overlapping": (CONVERSATION, "o1"),
    "amqplib-healthy": (CONVERSATION, ""),
    "amqplib-requeue": (CONVERSATION, "o1"),
    "kafkajs-healthy": (KAFKA_KEY, ""),
    "kafkajs-batch": (KAFKA_KEY, ""),
    "kafkajs-split": (KAFKA_KEY, "o1"),
    "kafka-python-healthy": (None, ""),
    "kafka-python-split": (None, "o1"),
    "confluent-kafka-healthy": (None, ""),
    "confluent-kafka-split": (None, "o1"),
    "celery-healthy": (None, ""),
    "celery-retry": (None, "o1"),
}


@pytest.mark.parametrize("has_scope", [True, pytest.param(False, marks=pytest.mark.slow)])
@pytest.mark.parametrize("name", RECORDINGS)
def test_each_recording_has_the_verdict_of_its_application(tmp_path, name, has_scope):
    key, reordered = RECORDINGS[name]
    text = (DATA / f"{name}.json").read_text()
    log = write_log(tmp_path, text if has_scope else text.replace('"scope":', '"x":'))
    result = precede.audit(log, key=key, skew=0 if "competing" in name else None)  # those replicas share a machine
    assert result.exit_code == (12 if reordered else 0), result
    assert "thread pool" in repr(result)
    if key:
        assert set(reordered.split()) <= {*result.keys["early"], *result.keys["race"]}
    else:
        assert result.as_json()["executions"][0]["early_deliveries"] == len(reordered.split())


@pytest.mark.parametrize(
    ("command", "code", "text"),
    [
        (f"receive-wraps-send.json --key {CONVERSATION}", 12, "invoice 18 was delivered at mail before order 17"),
        (f"receive-overlap.json --key {CONVERSATION}", 12, "race"),
        (f"receive-failed.json --key {CONVERSATION}", 12, "q m2 was delivered at ledger before q m1"),
        ("received-not-processed.json", 3, "never-handled"),
        ("reversed.csv --key message_id", 3, "no two messages have the same"),
        ("key-differs.csv --key customer", 3, "two-keys"),
        ("consumer-only.csv --key key", 3, "give --sequence offset"),
        ("consumer-only.csv --key key --sequence offset", 12, "offset 1 after 2"),
        ("kcat.ndjson --key key", 3, "give --sequence offset"),
        ("kcat.ndjson --key key --sequence offset", 12, "offset 1 after 2"),
        ("debezium.ndjson --key after.id", 3, "give --sequence source.lsn"),
        ("debezium.ndjson --key after.id --sequence source.lsn", 12, "source.lsn 200 after 300"),
        (f"clickhouse.ndjson --key {CONVERSATION}", 12, "1 key violated: o1"),
        ("node-console.txt", 3, "as spans, numbered by start time: 12 events"),
        ("history.edn", 153, "a Jepsen history"),
    ],
)
def test_each_case_has_its_right_answer(capsys, command, code, text):
    name, *options = command.split()
    assert run(["audit", str(CASES / name), *options]) == code
    assert text in " ".join("".join(capsys.readouterr()).split())


def test_all_advice_names_options_of_this_command(capsys):
    run(["audit", "--help"])
    known = set(re.findall(r"^  (?:-\w, )?(--[\w-]+)", capsys.readouterr().out, re.MULTILINE))
    sources = Path(encodings.__file__).parents[1].rglob("*.py")
    texts = (path.read_text() for path in sources if path.name != "log_generator.py")  # a command of its own
    # The one exception is in a remark on `kubectl logs`.
    named = {option for text in texts for option in re.findall(r"(?<![\w-])--[a-z][a-z-]*", text)}
    assert named - known == {"--all", "--prefix"}


SENDS = span("s", "PRODUCER", "a", 1, k="7") + span("s", "PRODUCER", "b", 3, k="7")
RABBIT, KAFKA = {"messaging.system": "rabbitmq"}, {"messaging.system": "kafka"}


def receive(id, start, end, kind="CONSUMER", **more):
    return span("c", kind, id, start, end, op="receive", **more)


def hand_over(id, start, parent, replica):
    """Return a span as kafka-python writes it."""
    line = span("c", "CONSUMER", id, start, parent=parent, **KAFKA, **{"host.name": replica})
    return line.replace('"kind"', '"name": "t receive", "kind"')


RECEIPTS = {
    "polls or handlers that overlap": (3, receive("1", 10, 30, links="a"), receive("2", 20, 40, links="b")),
    "in order in both readings": (0, receive("1", 10, 20, links="a"), receive("2", 30, 40, links="b")),
    "reversed in both readings": (12, receive("1", 10, 20, links="b"), receive("2", 30, 40, links="a")),
    "a client span is a poll": (
        0, receive("1", 10, 30, "CLIENT", links="a"), receive("2", 20, 40, "CLIENT", links="b"),
    ),
    "so is one that starts before the send": (0, receive("1", 0, 30, parent="a"), receive("2", 2, 40, parent="b")),
    "work inside shows a handler": (
        12, receive("1", 10, 30, links="a"), span("c", "INTERNAL", "3", 11, parent="1"),
        receive("2", 20, 40, links="b"), span("c", "INTERNAL", "4", 21, parent="2"),
    ),
    "work that is passed on may overlap": (
        3, receive("1", 10, 12, parent="a"), span("c", "INTERNAL", "3", 11, parent="1"),
        span("c", "INTERNAL", "4", 50, parent="1"), receive("2", 20, 22, parent="b"),
    ),
    "a redelivery shows a nack": (
        12, receive("1", 10, 11, parent="a", **RABBIT), receive("2", 20, 21, parent="b", **RABBIT),
        receive("3", 30, 31, parent="a", **RABBIT),
    ),
    "but does not excuse an early attempt": (
        3, receive("1", 10, 11, parent="b", **RABBIT), receive("2", 20, 21, parent="a", **RABBIT),
        receive("3", 30, 31, parent="b", **RABBIT),
    ),
    "a handover at another replica may still run": (3, hand_over("1", 10, "a", "x"), hand_over("2", 20, "b", "y")),
    "until that takes its next message": (
        0, span("s", "PRODUCER", "d", 5, k="8"), hand_over("1", 10, "a", "x"), hand_over("3", 15, "d", "x"),
        hand_over("2", 20, "b", "y"),
    ),
}  # fmt: skip


@pytest.mark.parametrize("name", RECEIPTS)
def test_a_receive_span_is_a_handler_a_poll_or_undecided(tmp_path, name):
    code, *lines = RECEIPTS[name]
    result = precede.audit(write_log(tmp_path, SENDS + "".join(lines)), key="k", skew=0)
    assert result.exit_code == code, result
    if name == "until that takes its next message":
        assert follow_reading(precede.audit(tmp_path, key="k"), "all processes share one clock") == 0
    if code == 3:
        assert "two-readings" in repr(result) and result.keys["undecided"] == ["7"]


PIKA, AIO_PIKA = "opentelemetry.instrumentation.pika", "opentelemetry.instrumentation.aio_pika"
AMQPLIB = "@opentelemetry/instrumentation-amqplib"
PEER = {"net.peer.name": "broker"}
ENDS = {  # the exit code, the scope, more attributes, and for two messages the start and end in ms, replica and topic
    "callbacks of pika": (0, PIKA, PEER, (10, 10.1, "x", "q"), (30, 30.1, "y", "q")),
    "its generator at two replicas": (3, PIKA, {}, (10, 10.1, "x", "q"), (30, 30.1, "y", "q")),
    "its generator at one": (0, PIKA, {}, (10, 10.1, "x", "q"), (30, 30.1, "x", "q")),
    "its callbacks without a peer": (12, PIKA, {}, (10, 35, "x", "q"), (30, 40, "x", "q")),
    "callbacks of aio-pika": (0, AIO_PIKA, PEER, (10, 15, "x", "q"), (30, 35, "y", "q")),
    "its iterator at two replicas": (3, AIO_PIKA, PEER, (10, 10.1, "x", "q"), (30, 30.1, "y", "q")),
    "its iterators of two queues": (3, AIO_PIKA, PEER, (10, 10.1, "x", "q"), (30, 30.1, "x", "r")),
    "its iterator of one queue": (0, AIO_PIKA, PEER, (10, 10.1, "x", "q"), (30, 30.1, "x", "q")),
    "one ack for both": (3, AMQPLIB, {}, (10, 90.3, "x", "q"), (30, 90.1, "x", "q")),
    "an ack for each": (12, AMQPLIB, {}, (10, 90.3, "x", "q"), (30, 50.1, "x", "q")),
    "acks at two replicas": (12, AMQPLIB, {}, (10, 90.3, "x", "q"), (30, 90.1, "y", "q")),
    "times that were cut to seconds": (3, PIKA, {}, (1000, 1000, "x", "q"), (1000, 1000, "x", "q")),
}


@pytest.mark.parametrize("name", ENDS)
def test_a_span_that_may_not_cover_its_handler_decides_no_race(tmp_path, name):
    code, scope, attributes, *deliveries = ENDS[name]

    def row(service, kind, id, parent, start, end, replica, topic):
        operation = "send" if kind == "Producer" else "process" if scope == AMQPLIB else "receive"
        own = {"messaging.operation": operation, "messaging.destination": topic, "k": "7", **RABBIT, **attributes}
        cells = {"TraceId": "1", "SpanId": id, "ParentSpanId": parent, "SpanKind": kind, "ScopeName": scope}
        cells |= {"Timestamp": 17 * 10**17 + start * 10**6, "Duration": round((end - start) * 10**6)}
        cells |= {"ServiceName": service, "ResourceAttributes": {"host.name": replica}, "SpanAttributes": own}
        return json.dumps(cells) + "\n"

    text = ""
    for number, delivery in enumerate(deliveries):
        text += row("s", "Producer", f"a{number}", "", 2 * number, 2 * number + 1, "z", delivery[-1])
        text += row("c", "Consumer", f"b{number}", f"a{number}", *delivery)
    result = precede.audit(write_log(tmp_path, text), key="k", skew=0)
    assert (result.exit_code, result.keys["undecided"]) == (code, ["7"] if code == 3 else []), result
    if code != 3 and len({replica for _, _, replica, _ in deliveries}) > 1:
        assert follow_reading(precede.audit(tmp_path, key="k"), "all processes share one clock") == code


def test_polls_that_end_in_reverse_are_no_violation_if_they_may_be_handlers(tmp_path):
    log = write_log(tmp_path, SENDS + receive("1", 10, 40, links="a") + receive("2", 20, 30, links="b"))
    assert precede.audit(log).as_json()["executions"][0]["problem_counts"] == {"two-readings": 1}


def test_an_unhandled_receipt_matters_only_if_its_own_message_is_overtaken(tmp_path):
    sends = "".join(span("s", "PRODUCER", id, start) for id, start in (("a", 1), ("b", 3), ("d", 5)))
    log = write_log(tmp_path, sends + span("c", "CONSUMER", "1", 10, links="b") + receive("2", 20, 21, links="d"))
    assert precede.audit(write_log(tmp_path, log.read_text() + ORDERED_PAIR)).holds


def test_starts_in_whole_milliseconds_make_no_race(tmp_path):
    handlers = span("c", "CONSUMER", "1", 10, 11, parent="a") + span("c", "CONSUMER", "2", 10, 12, parent="b")
    assert precede.audit(write_log(tmp_path, SENDS + handlers), key="k").exit_code == 12
    assert precede.audit(write_log(tmp_path, SENDS + handlers.replace("11000000", "10600000")), key="k").holds


def summarise(log):
    (execution,) = precede.audit(log).as_json()["executions"]
    return [execution[name] for name in ("events", "ordered_pairs", "problem_counts")], execution["causal_pair"]["late"]


@pytest.mark.parametrize("suffix", ["compact.json", "csv", "tsv", "parquet"])
def test_clickhouse_exports_give_the_result_of_the_same_spans_in_otlp(suffix):
    assert summarise(DATA / f"clickhouse.{suffix}") == summarise(DATA / "confluent-kafka-split.json")


def test_a_dataframe_of_spans_is_read_as_spans():
    frame = pandas.read_json(CASES / "clickhouse.ndjson", lines=True, dtype={"SpanId": str, "ParentSpanId": str})
    assert precede.audit(frame, key=CONVERSATION).keys["early"] == ["o1"]
    assert summarise(pandas.read_parquet(DATA / "clickhouse.parquet")) == summarise(DATA / "clickhouse.parquet")


def test_the_console_of_node_gives_the_result_of_otlp_among_other_output(tmp_path):
    text = (DATA / "amqplib-requeue.console.txt").read_text()
    mixed = "listening\n" + text.replace("\n}\n{\n", "\n}\n{\n  order: 'x'\n}\nbooked it\n{\n")
    assert summarise(write_log(tmp_path, mixed)) == summarise(DATA / "amqplib-requeue.json")
    cut = precede.audit(write_log(tmp_path, text[:-20])).as_json()
    assert cut["executions"][0]["problem_counts"]["broken-line"] == 1


def test_a_file_with_an_export_on_each_line_has_no_limit_on_its_size(tmp_path, monkeypatch):
    recording = DATA / "pika-requeue.json"
    expected = summarise(recording)
    for module in (encodings, json_documents):
        monkeypatch.setattr(module, "BLOCK_SIZE", 3000)
        monkeypatch.setattr(module, "MAX_TEXT_SIZE", 7000)
    assert summarise(recording) == summarise(write_log(tmp_path, gzip.compress(recording.read_bytes()))) == expected
    broken = precede.audit(write_log(tmp_path, recording.read_text() + '{"resourceSpans": [\n')).as_json()
    assert [problem["line"] for problem in broken["executions"][0]["problems"]] == [14]


@pytest.mark.parametrize("name", ["pika-invoice-first", "aio-pika-competing", "kafka-python-split", "celery-retry"])
def test_traces_can_be_interpreted_apart(name):
    file = read_span_file(DATA / f"{name}.json", 0)
    facts, traces = file.survey.conclude(), sorted({one.trace for one in file.spans})
    parts = [SpanEvents([one for one in file.spans if one.trace == trace], facts).build_drafts() for trace in traces]
    assert len(parts) > 1
    assert assemble_events(pa.concat_tables(parts), "x").equals(SpanEvents(file.spans, facts).build_table("x"))


@pytest.mark.fuzz
@pytest.mark.parametrize("name", ["amqplib-requeue.console.txt", "clickhouse.csv", "clickhouse.compact.json"])
def test_damaged_files_never_crash_the_audit(capsys, tmp_path, name):
    rng, text = random.Random(f"{name} {SEED}"), (DATA / name).read_text()
    junk = ["", "'", '"', "{", "}", "[" * 300, "\n", "\\", "null", "1e999", "-1", "9" * 30, "\0", ",", "[Object]"]
    for _ in range(scale_budget(50)):
        damaged = text
        for at in sorted(rng.sample(range(len(text)), 4), reverse=True):
            damaged = damaged[:at] + rng.choice(junk) + damaged[at + rng.choice([0, 1, 20]) :]
        code = run(["audit", str(write_log(tmp_path, damaged))])
        assert code in (0, 2, 3, 12, 153), (capsys.readouterr().err[-800:], json.dumps(damaged))
