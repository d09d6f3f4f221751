"""A line of JSON is read as JSON, and the message in it is unwrapped, or else counts as not read."""

import base64
import json

import pytest

import precede
from tests.common.fixtures.audit_logs import write_log
from tests.common.support.audit_comparison import follow

BY_KEY = {"sequence": "offset", "key": "key"}
FAULTY, HEALTHY = (1, 2, 4, 3, 5), (1, 2, 3, 4, 5)
AS_JSON, AS_TEXT = '{{"event": "handled", "offset": {}, "key": "ord-1"}}', "processed offset={} partition=0 key=ord-1"


def in_journal(number, message):
    place = {"__CURSOR": f"s=ab;i={number:x}", "__REALTIME_TIMESTAMP": str(1790000000000000 + 1000 * number)}
    fields = [("_PID", "77"), ("MESSAGE", message)]  # journalctl writes them in no fixed order
    return json.dumps(place | dict(fields if number % 2 else fields[::-1]))


def in_docker(number, message):
    return json.dumps({"log": f"{message}\n", "stream": "stdout", "time": f"2026-09-21T14:13:2{number}Z"})


def in_otlp(number, message):
    body = {"stringValue": message} if isinstance(message, str) else message
    record = {"timeUnixNano": str(1790000000 * 10**9 + number * 10**9), "body": body}
    return json.dumps({"resourceLogs": [{"scopeLogs": [{"logRecords": [record]}]}]})


def after_syslog(number, message):
    return f"Nov 17 10:00:0{number} web app[1]: " + json.dumps({"level": "info", "msg": message})


def colour(text):
    return f"\x1b[33m{text}\x1b[0m"


def write(folder, wrap, template, offsets, change=str):
    """Write a log in which the message with the offset 3 is changed."""
    messages = [(change if offset == 3 else str)(template.format(offset)) for offset in offsets]
    return write_log(folder, "".join(wrap(*one) + "\n" for one in enumerate(messages)), "x.log")


@pytest.mark.parametrize(
    ("wrap", "template", "change"),
    [
        (in_journal, AS_TEXT, str),
        (in_journal, AS_TEXT, lambda text: list(colour(text).encode())),
        (in_journal, AS_JSON, lambda text: list(colour(text).encode())),
        (lambda *entry: f"\x1e{in_journal(*entry)}", '{{"offset": {}, "key": "ord-1"}}', str),
        (lambda *entry: f"data: {in_journal(*entry)}\n", AS_TEXT, str),
        (lambda *entry: json.dumps(json.loads(in_journal(*entry)), indent=1), AS_JSON, lambda text: [*text.encode()]),
        (in_docker, AS_JSON, colour),
        (in_docker, AS_TEXT, colour),
        (in_otlp, AS_JSON, lambda text: {"bytesValue": base64.b64encode(text.encode()).decode()}),
        (after_syslog, AS_TEXT, str),
    ],
)
def test_a_message_is_unwrapped_in_each_of_its_forms(tmp_path, wrap, template, change):
    assert precede.audit(write(tmp_path, wrap, template, FAULTY, change), **BY_KEY).keys["regression"] == ["ord-1"]
    assert precede.audit(write(tmp_path, wrap, template, HEALTHY, change), **BY_KEY).json["records"] == 5


@pytest.mark.parametrize(
    ("wrap", "template", "change", "says"),
    [
        (in_journal, AS_JSON, lambda text: None, "line 4: `MESSAGE` is null"),
        (in_journal, AS_TEXT, lambda text: None, "`journalctl --all`"),
        (in_journal, AS_JSON, lambda text: [text, "more"], "several values"),
        (in_journal, AS_JSON, lambda text: f"{text} in 4 ms", "line 4 could be a record"),
        (in_docker, AS_JSON, lambda text: f"slow\n{text}\nreally", "line 4 could be a record"),
        (in_otlp, AS_JSON, lambda text: {"arrayValue": {"values": [{"stringValue": text}]}}, "could not be read"),
    ],
)
def test_any_other_message_counts_as_not_read(tmp_path, wrap, template, change, says):
    result = precede.audit(write(tmp_path, wrap, template, FAULTY, change), **BY_KEY)
    assert result.exit_code == 3 and says in result.json["answer"]


@pytest.mark.parametrize("options", [{}, {"parser": r"offset=(?<offset>\d+).* key=(?<key>[\w-]+)"}], ids=len)
@pytest.mark.parametrize(("change", "code"), [(lambda text: list(text.encode()), 12), (lambda text: None, 3)])
def test_following_and_expressions_see_the_same_messages(tmp_path, monkeypatch, options, change, code):
    log, options = write(tmp_path, in_journal, AS_TEXT, FAULTY, change), BY_KEY | options
    assert precede.audit(log, **options).exit_code == follow(monkeypatch, log, **options).exit_code == code


def test_the_encoding_applies_to_an_array_of_bytes(tmp_path):
    messages = (list(f"processed offset={offset} key=Köln".encode("cp1252")) for offset in FAULTY)
    log = write_log(tmp_path, "\n".join(in_journal(*one) for one in enumerate(messages)))
    assert "--encoding" in precede.audit(log, **BY_KEY).json["answer"]
    assert precede.audit(log, **BY_KEY, encoding="cp1252").keys["regression"] == ["Köln"]


def test_the_journal_of_a_healthy_unit_holds_beside_the_lines_of_systemd(tmp_path):
    messages = ["Started billing.service.", *map(AS_TEXT.format, HEALTHY), "billing.service: Consumed 2.1s CPU time."]
    log = write_log(tmp_path, "\n".join(in_journal(*one) for one in enumerate(messages)))
    assert precede.audit(log, **BY_KEY).exit_code == 0


def test_a_line_of_json_among_pairs_is_read_as_json(tmp_path):
    lines = ["node=a op=send id=1", "node=a op=send id=2", "node=b op=deliver id=2"]
    log = write_log(tmp_path, "\n".join([*lines, '{"node": "b", "op": "deliver", "id": 1, "note": "x id=2 y=3"}']))
    assert precede.audit(log).exit_code == 12
