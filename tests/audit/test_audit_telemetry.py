"""Tests of spans and exported logs: the files in tests/data/telemetry, and variations that are built here."""

import json
import random
from pathlib import Path

import pytest

import precede
from precede.checker.audit.follow.stream import follow
from precede.checker.audit.readers.sources import ReadOptions
from precede.checker.cli import run
from tests.common.fixtures.audit_logs import follow_reading, run_audit, write_log
from tests.common.fixtures.audit_spans import B_THEN_A, CREATED, ORDERED_PAIR, A, B, span
from tests.common.support.sampling import SEED, scale_budget

CASES = Path(__file__).parents[1] / "data" / "telemetry"
KEY = "messaging.kafka.message.key"
PER_FILE = r"--together run --send b --deliver d --parser (?<kind>[bd])\s(?:(?<sender>\d+)\s)?(?<message>\d+)"
EXIT_CODES = {
    0: f"harmless-redelivery.json, long-poll.json, create-then-send.json, "
    f"field-ignored.json --field execution={KEY}, field-ignored.json --key {KEY}, "
    "failed-then-redelivered.json --attempt first",
    3: "replicas-one-key.json, handlers-overlap.json, plain-links.json, dropped-links.json, misread-clocks.log, "
    f"replicas-one-key.json --key {KEY} --skew 20ms, batch-links.json, merged-processes.json, service-over-pod.ndjson",
    12: "http-hop.json, retry-republished.json, failed-then-redelivered.json, long-poll-hides.json, "
    "unlinked-consumer.json, hex-case.json, empty-parts.json, other-signals.json, cut-last-line.json, zipkin.json, "
    f"jaeger.json, cloudwatch.json, loki.json, docker-json.json, per-file {PER_FILE}, follow-keys.ndjson --key key, "
    f"replicas-one-key.json --key {KEY} --skew 0, handlers-overlap.json --key {KEY}",
}


@pytest.mark.parametrize(("case", "code"), [(c, code) for code, cases in EXIT_CODES.items() for c in cases.split(", ")])
def test_each_case_has_its_right_answer(capsys, case, code):
    name, *options = case.split()
    assert run(["audit", str(CASES / name), *options]) == code, capsys.readouterr()


def test_any_number_of_executions_can_be_followed():
    options = ReadOptions(fields={"execution": "key"})
    assert follow([(CASES / "follow-keys.ndjson").read_bytes()], "log", options, 100, lambda line: None) == "violated"


def test_a_scenario_may_have_carriage_returns_as_line_ends():
    assert run(["check", "ks", "--scenario", str(CASES / "scenario-cr.txt")]) == 0


def test_the_report_groups_violations_and_keeps_the_papers_measures_for_verbose(capsys):
    run(["audit", str(CASES / "hex-case.json")])
    plain = " ".join(capsys.readouterr().out.split())  # where lines are wrapped depends on the length of the path
    assert "mail, topic events: 1 early delivery" in plain and "trace e358efa489f58062f10dd7316b65649e" in plain
    run(["audit", str(CASES / "hex-case.json"), "-v"])
    verbose = " ".join(capsys.readouterr().out.split())
    assert all(text in verbose and text not in plain for text in ("not synchronous", "bytes that an algorithm"))


def test_pairs_at_different_replicas_are_counted_as_not_compared(capsys):
    found = run_audit(capsys, CASES / "service-over-pod.ndjson")[1]
    assert found["executions"][0]["not_compared"] == {"replicas": 1} and "different replicas" in found["answer"]
    assert found["logs"][0]["fields"]["instance"] == ["pod"]


CALLED = span("t", "SERVER", "e", 6, 9, "d") + span("t", "PRODUCER", "a", 7, parent="e")
CALLED += span("s", "PRODUCER", "b", 20)
SPANS = {
    "a reply carries causality": (12, span("s", "CLIENT", "d", 5, 10), CALLED, B_THEN_A),
    "a call that timed out does not": (0, span("s", "CLIENT", "d", 5, 10, error=True), CALLED, B_THEN_A),
    "calls need no order": (
        0, A, span("c", "CONSUMER", "1", 50, links="a"), span("s", "CLIENT", "d", 5, 30),
        span("s", "CLIENT", "e", 6, 30), span("c", "SERVER", "f", 10, parent="e"),
        span("c", "SERVER", "9", 20, parent="d"),
    ),
    "a batch send has no order": (0, CREATED, span("s", "CLIENT", "d", 5, links="ab", op="publish"), B_THEN_A),
    "a create span alone is no send": (3, CREATED, B_THEN_A),
    "one send span for several ids": (
        0, span("s", "PRODUCER", "a", 1), span("c", "CONSUMER", "1", 5, parent="a", m="Y"),
        span("c", "CONSUMER", "2", 7, parent="a", m="X"),
    ),
    "a batch after a later message": (
        12, A, B, span("s", "PRODUCER", "d", 5), span("c", "CONSUMER", "1", 50, links="b"),
        span("c", "CONSUMER", "2", 60, links="da"),
    ),
    "the handler counts, not the poll": (
        0, A, B, span("c", "CONSUMER", "1", 5, parent="b", op="receive"),
        span("c", "CONSUMER", "2", 7, parent="a", op="receive"),
        span("c", "CONSUMER", "3", 10, parent="2", op="process"),
        span("c", "CONSUMER", "4", 20, parent="1", op="process"), span("c", "CLIENT", "5", 30, op="receive"),
    ),
    "nested handlers are one attempt": (
        0, A, B, span("c", "CONSUMER", "1", 5, 30, links="ab"), span("c", "CONSUMER", "2", 6, parent="1", links="a"),
        span("c", "CONSUMER", "3", 8, parent="1", links="b"),
    ),
    "a failed send is repeated": (
        0, span("s", "PRODUCER", "d", 1, m="A", topic="t", error=True), span("s", "PRODUCER", "b", 3, m="B", topic="t"),
        span("s", "PRODUCER", "a", 5, m="A", topic="t"), B_THEN_A,
    ),
    "a retry topic": (
        12, A, B, span("c", "CONSUMER", "1", 5, 9, links="a"),
        span("c", "PRODUCER", "d", 6, parent="1", m="A", topic="t.retry"),
        span("c", "CONSUMER", "2", 10, links="b"), span("c", "CONSUMER", "3", 20, links="d"),
    ),
    "a retry that succeeds in time": (
        0, A, B, span("c", "CONSUMER", "1", 5, 9, "a", error=True),
        span("c", "PRODUCER", "d", 6, parent="1", m="A", topic="t"), span("c", "CONSUMER", "2", 10, parent="d"),
        span("c", "CONSUMER", "3", 20, parent="b"),
    ),
    "forwarding an id is no retry": (
        0, A, B, span("c", "CONSUMER", "1", 5, 9, links="a"),
        span("c", "PRODUCER", "d", 6, parent="1", m="A", topic="u"),
        span("c", "CONSUMER", "2", 10, links="b"), span("e", "CONSUMER", "3", 20, links="d"),
    ),
    "a producer span that is labelled receive": (
        12, A, span("s", "PRODUCER", "b", 3, op="receive"), B_THEN_A,
    ),
    "ECS tasks are replicas": (
        3, A, B, span("c", "CONSUMER", "1", 5, links="b", **{"aws.ecs.task.arn": "x"}),
        span("c", "CONSUMER", "2", 7, links="a", **{"aws.ecs.task.arn": "y"}),
    ),
    "a consumer without a send": (3, A, span("c", "CONSUMER", "1", 5, links="a"), span("c", "CONSUMER", "2", 7, m="Z")),
    "a message from outside": (0, span("s", "CONSUMER", "d", 0), A, span("c", "CONSUMER", "1", 5, links="a")),
    "or one without a link": (3, A, B, span("c", "CONSUMER", "1", 5, links="b"), span("c", "CONSUMER", "2", 7)),
    "handlers that end in the wrong order": (
        3, A, B, span("c", "CONSUMER", "1", 5, 30, links="a"), span("c", "CONSUMER", "2", 7, links="b"),
    ),
}  # fmt: skip


@pytest.mark.parametrize("name", SPANS)
def test_spans_follow_the_conventions(tmp_path, name):
    code, *lines = SPANS[name]
    result = precede.audit(write_log(tmp_path, "".join(lines) + ORDERED_PAIR))
    assert result.exit_code == code, result.as_json()["answer"]
    if name == "ECS tasks are replicas":  # one may have replaced the other
        assert follow_reading(result, "each is a process") == 0


def test_the_key_may_be_on_the_applications_own_span(tmp_path):
    sends = "".join(span("s", "PRODUCER", id, start, parent="d") for id, start in (("a", 2), ("b", 3)))
    log = write_log(tmp_path, span("s", "SERVER", "d", 1, 9, cart="7") + sends + B_THEN_A)
    assert precede.audit(log, key="cart").keys["early"] == ["7"]


def test_nested_send_spans_are_one_message(tmp_path):
    outer, inner = span("s", "PRODUCER", "d", 1, 4, k="7"), span("s", "PRODUCER", "a", 2, parent="d", k="7")
    log = write_log(tmp_path, outer + inner + span("c", "CONSUMER", "1", 5, links="a"))
    assert precede.audit(log, key="k").holds


def test_a_message_that_fails_for_good_is_overtaken(tmp_path):
    lines = span("c", "CONSUMER", "1", 5, links="a", error=True, k="7") + span(
        "c", "CONSUMER", "2", 7, links="b", k="7"
    )
    log = write_log(tmp_path, A + B + lines)
    assert [precede.audit(log, key="k", attempt=a).exit_code for a in ("successful", "last")] == [12, 0]


def test_the_span_files_of_several_services_are_one_execution(tmp_path):
    assert (
        precede.audit([write_log(tmp_path, A + B, "x.json"), write_log(tmp_path, B_THEN_A, "y.json")]).exit_code == 12
    )


def test_zipkin_spans_may_share_an_id_and_have_their_handler_as_a_child(tmp_path):
    def zipkin(service, id, time, **more):
        return {"traceId": "1", "id": id, "timestamp": time, "localEndpoint": {"serviceName": service}, **more}

    spans = [zipkin("s", "a", 1000, kind="PRODUCER"), zipkin("s", "b", 2000, kind="PRODUCER")]
    spans += [zipkin("c", "a", 3000, kind="CONSUMER"), zipkin("c", "d", 4000, kind="CONSUMER", parentId="b")]
    assert precede.audit(write_log(tmp_path, json.dumps(spans))).holds
    spans += [zipkin("c", "e", 5010, parentId="a"), zipkin("c", "f", 5000, parentId="d")]
    assert precede.audit(write_log(tmp_path, json.dumps([spans]))).exit_code == 12
    spans += [zipkin("c", "9", 4980, parentId="f")]  # starts before its parent, so 10 microseconds mean nothing
    (found,) = precede.audit(write_log(tmp_path, json.dumps(spans))).as_json()["executions"]
    assert (found["early_deliveries"], found["not_compared"]) == (0, {"batches": 1})


@pytest.mark.parametrize("rounds", [1, pytest.param(scale_budget(10), marks=pytest.mark.slow)])
def test_spans_with_any_values_never_crash_the_audit(capsys, tmp_path, rounds):
    rng, junk = random.Random(SEED), [None, "", [], {}, -1, 1e400, 10**30, "\ud800", True, [[]], "a", 4, 5, {"a": []}]

    def damage(value):
        if rng.random() < 0.012:
            return rng.choice(junk)
        if isinstance(value, dict):
            return {name: damage(part) for name, part in value.items()}
        return [damage(part) for part in value] if isinstance(value, list) else value

    texts = [path.read_text() for path in sorted(CASES.glob("*.json")) if path.stem != "cut-last-line"]
    for text in texts * rounds:
        values = map(json.loads, text.splitlines()) if text.startswith('{"') else [json.loads(text)]
        log = write_log(tmp_path, "".join(json.dumps(damage(value)) + "\n" for value in values))
        code = run(["audit", str(log), *["--key", KEY] * (KEY in text)])
        assert code in (0, 2, 3, 12, 153), (capsys.readouterr().err[-800:], log.read_text())


def test_a_file_of_metrics_beside_the_spans_costs_only_itself(tmp_path):
    write_log(tmp_path, '{"resourceMetrics": []}\n', "metrics.json")
    write_log(tmp_path, A + span("c", "CONSUMER", "1", 5, links="a"), "traces.json")
    assert precede.audit(tmp_path).holds


def test_the_report_on_spans_explains_its_locations_and_gives_delays_in_seconds(capsys, tmp_path):
    run(["audit", str(write_log(tmp_path, A + B + B_THEN_A)), "--html", str(tmp_path / "report.html")])
    for text in (" ".join(capsys.readouterr().out.split()), (tmp_path / "report.html").read_text("utf-8")):
        assert "FILE:N is the Nth span" in text and "1 event of delay, 0.01 s" in text
