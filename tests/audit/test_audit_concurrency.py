"""Tests of spans whose process serves several requests at once."""

import json
import random

import pytest

import precede
from tests.common.fixtures.audit_logs import write_log
from tests.common.support.sampling import choose_seeds

KINDS = {"server": 2, "client": 3, "send": 4, "process": 5}
REVERSED = "; c process pb 50 51 b; c process pa 52 53 a"


def to_otlp(text):
    """Convert "service kind id start end [parent]; ..." to OTLP. Times are in milliseconds."""
    lines = []
    for line in text.split(";"):
        service, kind, id, start, end, *parent = line.split()
        span = {"traceId": "ab" * 16, "spanId": id.encode().hex(), "parentSpanId": "".join(parent).encode().hex()}
        span |= {"startTimeUnixNano": f"{start}000000", "endTimeUnixNano": f"{end}000000"}
        span |= {"name": id, "kind": KINDS[kind], "attributes": [{"key": "key", "value": {"stringValue": "k"}}]}
        resource = {"attributes": [{"key": "service.name", "value": {"stringValue": service}}]}
        lines.append(json.dumps({"resourceSpans": [{"resource": resource, "scopeSpans": [{"spans": [span]}]}]}))
    return "\n".join(lines)


@pytest.mark.parametrize("key", [None, "key"])
@pytest.mark.parametrize(
    ("text", "code", "said"),
    [
        ("s server q 1 10; s server r 1 11; s send a 2 9 q; s send b 3 5 r", 3, "so they have no order"),
        ("s server q 1 10; s server r 1 11; s send a 2 3 q; s send b 4 5 r", 3, "concurrent requests"),
        ("s server q 1 10; s server r 4 11; s send a 2 3 q; s send b 5 6 r", 12, "violated"),
        ("s server q 1 10; s server r 11 20; s send a 2 30 q; s send b 14 15 r", 12, "violated"),
        ("s server q 1 4; s server r 1 20; s send a 2 9 q; s send b 3 9 q", 12, "violated"),
        ("s send a 2 9; s send b 3 9", 12, "violated"),
        ("s send a 2 2; s send b 2 2", 3, "equal times"),
        ("s send a 1 2; s send x 3 4; m server r 5 10; m process px 6 7 x; m send b 8 9 r", 3, "concurrent"),
        ("s send a 1 2; s send x 3 4; m server r 5 10; m process px 6 9 x; m send b 8 9 px", 12, "violated"),
        ("s client q 3 9; m server r 4 8 q; m send a 5 6 r; s send b 9 10", 12, "violated"),
    ],
)
def test_a_violation_needs_an_order_that_the_spans_show(tmp_path, key, text, code, said):
    result = precede.audit(write_log(tmp_path, to_otlp(text + REVERSED)), key=key)
    assert (result.exit_code, said in result.as_json()["answer"]) == (code, True), result.as_json()["answer"]


def test_sends_that_overlap_may_be_handled_in_any_order(tmp_path):
    sends = "s server q 1 10; s server r 1 11; s send a 2 9 q; s send b 3 5 r; s send d 20 21; c process pd 60 61 d"
    answer = precede.audit(write_log(tmp_path, to_otlp(sends + REVERSED))).as_json()["answer"]
    assert answer.startswith("holds") and "2 ordered pairs compared; not compared: 1 pair that concurrent" in answer


def test_handlers_with_equal_times_are_not_reversed(tmp_path):
    log = to_otlp("s send a 1 2; s send b 3 4; c process pb 5 5 b; c process pa 5 5 a")
    assert precede.audit(write_log(tmp_path, log), key="key").exit_code == 3


@pytest.mark.parametrize(("second_sender", "early"), [("shop", 2), ("bank", 1)])
def test_lines_keep_their_order_beside_spans(tmp_path, second_sender, early):
    """The spans have one violation. The lines have another only if one process sends both of their messages."""
    events = [("shop", "send", "x"), (second_sender, "send", "y"), ("mail", "deliver", "y"), ("mail", "deliver", "x")]
    lines = (json.dumps({"process": process, "event": kind, "id": id}) for process, kind, id in events)
    (tmp_path / "lines.ndjson").write_text("\n".join(lines))
    (tmp_path / "spans.json").write_text(to_otlp("s send a 2 9; s send b 3 9" + REVERSED))
    [execution] = precede.audit(tmp_path, together="all").as_json()["executions"]
    assert (execution["early_deliveries"], execution["problem_counts"]) == (early, {})


@pytest.mark.parametrize(
    ("spans", "lines", "key", "code"),
    [
        ("s send b 3 4; c process pb 5 6 b", "s send x; c deliver x", None, 3),  # x may be sent first and handled last
        ("s send b 3 4; c process pb 5 6 b", "s send x; c deliver x", "key", 3),
        ("s send a 1 2; s send b 3 4" + REVERSED, "s send x; c deliver x", None, 12),
        ("s send a 1 2; c process pa 5 6 a", "s send x; s send y; c deliver y; c deliver x", None, 12),
        ("s send a 1 2; s send b 3 4; c process pa 5 6 a; c process pb 7 8 b", "s send x; d deliver x", None, 0),
        ("s send a 1 2; s send b 3 4; c process pa 5 6 a; c process pb 7 8 b", "t send x; c deliver x", None, 0),
        ("s send b 3 4; c process pb 50 60 b", "t send x; c deliver x", "key", 3),  # x is over before b: no race
    ],
)
def test_the_order_between_the_lines_and_the_spans_of_a_process_is_unknown(tmp_path, spans, lines, key, code):
    events = (dict(zip(("process", "event", "id"), line.split(), strict=True)) for line in lines.split(";"))
    records = (event | {"key": "k", "time": (1 + number) / 1000} for number, event in enumerate(events))
    (tmp_path / "lines.ndjson").write_text("\n".join(map(json.dumps, records)))
    (tmp_path / "spans.json").write_text(to_otlp(spans))
    result = precede.audit(tmp_path, together="all", key=key, order="lines")
    assert result.exit_code == code, result.as_json()["answer"]
    assert code != 3 or "both spans and logged lines" in result.as_json()["answer"]


@pytest.mark.parametrize("seeds", [range(10), pytest.param(choose_seeds(100), marks=pytest.mark.fuzz)], ids=len)
def test_random_requests_agree_with_a_comparison_of_all_pairs(tmp_path, seeds):
    for seed in seeds:
        rng, spans, sends = random.Random(seed), [], []
        times = sorted(rng.sample(range(1, 100), 24), key=lambda time: time + rng.randrange(40))
        for r in range(4):
            start, *inner, end = sorted(times[6 * r : 6 * r + 6])
            spans.append(f"s server r{r} {start} {end}")
            sends += [(inner[i], inner[i + 1], r, start) for i in (0, 2)]
        rng.shuffle(sends)  # into the order of their handlers
        for i, (sent, settled, r, _) in enumerate(sends):
            spans += [f"s send m{i} {sent} {settled} r{r}", f"c process p{i} {200 + 2 * i} {201 + 2 * i} m{i}"]
        certain = possible = 0
        for i, (sent, _, r, start) in enumerate(sends):
            possible += any(other[1] < sent for other in sends[i + 1 :])
            certain += any(other[1] < (sent if other[2] == r else start) for other in sends[i + 1 :])
        (found,) = precede.audit(write_log(tmp_path, to_otlp(";".join(spans))), key="key").as_json()["executions"]
        counts = found["early_deliveries"], found["problem_counts"].get("concurrent", 0)
        assert counts == (certain, possible - certain), seed


@pytest.mark.parametrize(("requests", "problems"), [(256, {}), (260, {"concurrent": 3})])
def test_more_requests_than_threads_give_no_false_violation(tmp_path, requests, problems):
    def row(service, id, kind, start, end, parent=""):
        times = {"StartTime": f"{1_700_000_000 + start}.5", "EndTime": f"{1_700_000_000 + end}.5"}
        ids = {"TraceId": id[1:], "SpanId": id, "ParentSpanId": parent}
        return json.dumps({"ServiceName": service, "SpanKind": kind, **ids, **times}) + "\n"

    with (tmp_path / "spans.json").open("w") as log:
        for n in range(1, requests + 1):  # all sends overlap, and are handled in reverse
            log.write(row("web", f"a{n}", "Server", n, 900) + row("web", f"b{n}", "Producer", 300 + n, 899, f"a{n}"))
            log.write(row("mail", f"c{n}", "Consumer", 3000 - 2 * n, 3001 - 2 * n, f"b{n}"))
    [found] = precede.audit(tmp_path / "spans.json").details.documents
    assert (found["messages"], found["early_deliveries"], found["problem_counts"]) == (requests, 0, problems)
