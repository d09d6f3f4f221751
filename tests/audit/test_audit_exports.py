"""Tests of logs in the forms in which Docker, Kubernetes, CloudWatch, Loki and the Collector export them."""

import json

import pytest

import precede
from tests.common.fixtures.audit_logs import write_log

SENDS = [("shop", "published", "m1"), ("shop", "published", "m2")]


def events(*delivered):
    """Return (service, millisecond, line) for two sends in one millisecond, and for deliveries in the given order."""
    steps = [(*send, 1) for send in SENDS] + [("mail", "consumed", id, 5 + i) for i, id in enumerate(delivered)]
    return [(who, time, json.dumps({"event": kind, "id": id, "cart": 7})) for who, kind, id, time in steps]


def stamp(time):
    return f"2024-06-10T06:13:20.{time:03}Z"


def docker(text):
    return json.dumps({"log": text, "stream": "stdout", "time": stamp(1)}) + "\n"


def loki(rows):
    streams = [
        {"stream": {"app": app}, "values": [[str(time), line] for who, time, line in rows if who == app]}
        for app in ("shop", "mail")
    ]
    return json.dumps({"data": {"resultType": "streams", "result": streams}})


def insights(rows):
    return [{"@timestamp": stamp(time), "@message": line, "@logStream": who} for who, time, line in rows[::-1]]


def otlp_logs(who, time, line):
    resource = {"attributes": [{"key": "service.name", "value": {"stringValue": who}}]}
    scope = {"logRecords": [{"timeUnixNano": str(time), "body": {"stringValue": line}}]}
    return json.dumps({"resourceLogs": [{"resource": resource, "scopeLogs": [scope]}]}) + "\n"


def long_line(who, line):
    return json.dumps({"pad": "x" * 17_000, "service": who, **json.loads(line)}) + "\n"


EXPORTS = {
    "Loki, backward": lambda rows: loki(rows[::-1]),
    "Loki, forward": loki,
    "logcli": lambda rows: "".join(f'{stamp(t)} {{app="{who}"}} {line}\n' for who, t, line in rows[::-1]),
    "aws logs tail": lambda rows: "".join(f"{stamp(t)} ecs/{who}/0f3 {line}\n" for who, t, line in rows),
    "Insights, API": lambda rows: json.dumps(
        {"results": [[{"field": name, "value": value} for name, value in row.items()] for row in insights(rows)]}
    ),
    "Insights, console": lambda rows: json.dumps([r | {"@message": json.loads(r["@message"])} for r in insights(rows)]),
    "OTLP logs": lambda rows: "".join(otlp_logs(*row) for row in rows),
    "Docker, long lines": lambda rows: "".join(
        docker(part)
        for who, _, line in rows
        for text in [long_line(who, line)]
        for part in (text[: 2**14], text[2**14 :])
    ),
    "Docker, a folder with other output": lambda rows: {
        f"{id * 64}/{id * 64}-json.log": "".join(
            docker(line) + docker("GET /\n") * 3 for w, _, line in rows if w == who
        )
        for id, who in (("a", "shop"), ("b", "mail"))
    },
    "Kubernetes": lambda rows: {
        f"{who}/app/0.log": "".join(f"{stamp(t)} stdout F {line}\n" for w, t, line in rows if w == who)
        for who in ("shop", "mail")
    },
}


@pytest.mark.parametrize("name", EXPORTS)
@pytest.mark.parametrize(("order", "answer"), [(("m1", "m2"), "holds"), (("m2", "m1"), "violated: m2 was delivered")])
def test_an_export_is_read_as_it_comes(tmp_path, name, order, answer):
    exported = EXPORTS[name](events(*order))
    for file, text in (exported if isinstance(exported, dict) else {"log": exported}).items():
        (tmp_path / file).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / file).write_text(text)
    assert precede.audit(tmp_path, key="cart").as_json()["answer"].startswith(answer)


HEALTHY = "".join(docker(json.dumps({"service": who, **json.loads(line)})) for who, _, line in events("m1", "m2"))


@pytest.mark.parametrize(
    ("text", "hint"),
    [
        (HEALTHY + docker('{"service": "audit", "id": "m2", "event": "cons'), "could not be read"),
        (HEALTHY + docker("finished m2") * 4 + docker("GET /"), "half of the lines"),
        (f"{loki(events('m1', 'm2'))}\n" * 2, "save each JSON document as a file"),
        ("[shop] a.B : Sent a record topic=t, offset=1\n[mail] a.C : Got a record topic=t, offset=1", "give --parser"),
    ],
)
def test_lines_that_may_be_events_are_not_passed_over(tmp_path, text, hint):
    result = precede.audit(write_log(tmp_path, text))
    assert result.exit_code == 3 and hint in result.as_json()["answer"]
