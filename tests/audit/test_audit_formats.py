"""Tests of reading logs in many real-world formats. Each must give the verdict of the same run in the standard format,
computed by `Reference`, or say what the reader did not understand.

In the log `TRIANGLE`, process c delivers m3 before the causally earlier m1. Exit code 12 means violated, 3 incomplete,
and 153 unreadable input. `doubts` lists the reasons why an audit is incomplete.
"""

import gzip
import json
import random
from itertools import islice
from pathlib import Path

import pyarrow as pa
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

import precede
from precede.checker.audit import runner
from precede.checker.audit.readers import detection
from precede.checker.audit.readers.encodings import read_chunks
from precede.checker.audit.readers.sources import ReadOptions
from precede.checker.audit.readers.times import parse_times
from precede.checker.audit.readers.vocabulary import Vocabulary
from precede.checker.audit.tables import DELIVER, OTHER, RECEIVE, SEND
from precede.checker.cli import run
from precede.checker.support.errors import EnvironmentProblem
from tests.common.fixtures.audit_formats import WRITERS, ndjson, spans
from tests.common.fixtures.audit_logs import TRIANGLE, run_audit, write_log
from tests.common.oracles.audit_reference import Reference, random_run
from tests.common.support.sampling import SEED, scale_budget

LOGS = Path(__file__).parents[1] / "data" / "logs"
CLEAN_LOG = "".join(TRIANGLE.splitlines(keepends=True)[:3])
IN_ORDER = "".join(
    json.dumps({"process": process, "kind": kind, "message": message}) + "\n"
    for process, kind in (("a", "send"), ("b", "deliver"))
    for message in ("m1", "m2")
)


def audit_text(folder, text):
    return runner.run_audit(runner.AuditRequest([write_log(folder, text, "log")], ReadOptions()), lambda text: None)


@pytest.mark.parametrize(
    ("name", "parser", "code", "events", "messages"),
    [
        ("type-for-kind.ndjson", None, 12, 6, 3),
        ("one-line.log", None, 0, 4, 2),
        ("clock-python.log", None, 0, 3, 1),
        ("clock-go.log", None, 0, 3, 1),
        ("lab.log", r"(?<event>\w+) by (?<host>\w) .*-> (?<clock>\[.*\])", 0, 4, 2),
        ("lab.log", None, 0, 4, 2),
        ("json-event.log", None, 0, 3, 1),
        ("c9-nohost.log", None, 3, 2, 1),
        ("gov", None, 0, 4, 2),
        ("send-per-dest.ndjson", None, 12, 8, 2),
        ("per-sender-numbers2.log", r"(?<host>P\d+) (?<kind>\w+) (?<message>\d+)( from (?<sender>P\d+))?", 12, 6, 2),
        ("time-nan.ndjson", None, 12, 6, 3),
    ],
)
def test_small_logs_give_their_right_answers(capsys, name, parser, code, events, messages):
    """Each case has a log in tests/data/logs, its --parser or None, its exit code if it had ids, and its counts."""
    exit_code, found = run_audit(capsys, LOGS / name, *(["--parser", parser] if parser else []))
    (one,) = found["executions"]
    assert (one["events"], one["messages"]) == (events, messages)
    assert exit_code == (3 if one["messages_from"] == "vector clocks" else code)
    assert (one["verdict"] == "incomplete") == (code == 3)
    assert [(p["line"], "host" in p["text"]) for p in one["problems"]] == [(2, True)] * (code == 3)
    assert not any(log["passed_over"]["count"] for log in found["logs"])


@pytest.mark.parametrize("examples", [6, pytest.param(scale_budget(50), marks=pytest.mark.slow)])
def test_one_execution_has_one_verdict_in_every_format(tmp_path, examples):
    @settings(max_examples=examples, deadline=None, derandomize=True)
    @given(st.integers(0, 10**6), st.integers(2, 5), st.integers(1, 9))
    def check(seed, processes, messages):
        events = random_run(seed, processes, messages, lost=0)
        verdicts, reference = set(), Reference(events)
        early, pairs = len(reference.early()), reference.ordered_pairs()
        lacks_evidence = not pairs and reference.has_related_messages()
        doubts = ["nothing was checked: no consumer gets two causally ordered messages; audit a log in which one does"]
        for name, write in WRITERS.items():
            found = audit_text(tmp_path, write(events))
            (one,) = found.documents
            assert (one["messages"], one["early_deliveries"], one["ordered_pairs"]) == (messages, early, pairs), name
            assert found.doubts == (doubts if lacks_evidence else []), name
            verdicts.add(one["verdict"])
        assert len(verdicts) == 1

    check()


@pytest.mark.parametrize(
    ("header", "line"),
    [
        ("", "INFO:{p}:{verb} {m}"),
        ("", "INFO:__main__:{p} {verb} {m}"),
        ("", "Jan  5 10:00:01 box {p}[123]: {verb} {m}"),
        ("", "{p}: {verb}({m})"),
        ("", "2024-01-05\xa010:00:01,123 \u2013 {p} \u2013 INFO \u2013 {verb} {m}"),
        ("", "message {m} was {verb} by {p}"),
        ("", "[{p}] {verb} seq={m}"),
        ("", "process: {p}, event: {verb}, id: {m}"),
        ("", "{{'process': '{p}', 'kind': '{verb}', 'message': '{m}', 'ok': True}}"),
        ("", '{{"log": "{p} {verb} {m}\\n", "stream": "stdout"}}'),
        ("", '{{"node": "{p}", "level": "info", "msg": "{verb} message {m}"}}'),
        ("process  event\xa0     id \n", "{p:9}{verb:11}{m}"),
    ],
)
def test_common_log_line_layouts_are_read_without_options(tmp_path, header, line):
    """`line` is the template of an event at the process `p` with the message `m`; `header` precedes all lines."""
    events = random_run(3, 3, 8, lost=0)
    verbs = {"send": "sent", "deliver": "delivered"}
    lines = (line.format(p=f"p{p}", verb=verbs[kind], m=m) for p, kind, m, _ in events if kind in verbs)
    found, early = audit_text(tmp_path, header + "\n".join(lines)), len(Reference(events).early())
    (one,) = found.documents
    assert early > 0 and (found.doubts, one["messages"], one["early_deliveries"]) == ([], 8, early)


CLOCK_NOTATIONS = (
    json.dumps,
    str,
    lambda clock: "{" + ", ".join(f"{p}={n}" for p, n in clock.items()) + "}",
    lambda clock: "map[" + " ".join(f"{p}:{n}" for p, n in clock.items()) + "]",
    lambda clock: str([clock.get(f"p{p}", 0) for p in (2, 0, 1)]),
)
LAYOUTS = (
    "{0} {1}\n{2}".format,
    "{2}\n{0} {1}".format,
    "{1} {0} {2}".format,
    "12:00:01 [{0}] {1} {2}".format,
    "{0}: {2} {1}".format,
    lambda host, clock, text: json.dumps({"host": host, "vc": clock, "event": text}),
)


@pytest.mark.parametrize("examples", [2, pytest.param(scale_budget(15), marks=pytest.mark.slow)])
def test_violations_are_found_with_every_clock_notation_and_line_layout(tmp_path, examples):
    @settings(max_examples=examples, deadline=None, derandomize=True)
    @given(st.integers(0, 10**6))
    def check(seed):
        events, clocks, lines = random_run(seed, 3, 6, lost=0), {}, []
        for p, kind, m, _ in events:
            own, carried = clocks.get(p, {}), clocks[m] if kind == "deliver" else {}
            clocks[p] = {q: max(own.get(q, 0), carried.get(q, 0)) for q in own | carried}
            clocks[p][f"p{p}"] = own.get(f"p{p}", 0) + 1
            clocks.setdefault(m, clocks[p])
            lines.append((f"p{p}", clocks[p], f"{kind} {m}" if m else "think a while"))
        early = len(Reference(events).early())
        for text in (
            "\n".join(lay(p, spell(c), t) for p, c, t in lines) for spell in CLOCK_NOTATIONS for lay in LAYOUTS
        ):
            found = audit_text(tmp_path, text)
            assert (found.doubts, found.documents[0]["messages"], found.documents[0]["early_deliveries"]) == (
                [],
                6,
                early,
            ), text

    check()


@pytest.mark.parametrize(
    ("text", "said", "options", "then"),
    [
        (TRIANGLE.replace("deliver", "apply"), "`apply` (lines 3, 5, 7)", "--deliver apply", 12),
        (TRIANGLE.replace("deliver", "ack"), "no message has both", "--deliver ack", 12),
        (TRIANGLE.replace('"message"', '"ref"'), "--field message=NAME", "--field message=ref", 12),
        (TRIANGLE.replace('"process"', '"box"'), "--field process=NAME", "--field process=box", 12),
        (TRIANGLE.rsplit("{", 1)[0].replace("destinations", "for"), "`for` was ignored", "--field to=for", 12),
        ("process,kind,id,time\na,tx,1,1\na,tx,2,2\nb,rx,1,4\nb,rx,2,3", "--order time", "--order time", 12),
        (IN_ORDER + '{"process": "c", "kind": "peek", "message": "m1"}', "`peek` (line 5)", "--other peek", 0),
        (CLEAN_LOG + '{"process": "c", "message": "m1"}', "log:4: events do not say", None, None),
        (CLEAN_LOG + '{"process": "c", "kind": "rx", "message": "m9"}', "log:4: receipts have no sends", None, None),
        (CLEAN_LOG + '{"process": "c", "text": "consumed m1"}', "line 4 could be a record", None, None),
        ("process,message\na,m1\nb,m1", "data is missing: each event must say whether it sends", None, None),
        (
            "process,message,step\na,m1,out\nb,m1,in",
            "--field kind=NAME",
            "--field kind=step --send out --deliver in",
            0,
        ),
        ("host,worker,op,id\nx,a,tx,1\nx,b,rx,1", "one process", "--field process=worker", 0),
        (CLEAN_LOG + "noise\n" * 3, "half of the lines", None, None),
        ("a sends m1\na sends m2\nb got m2\nB got m1", "differ only in case", None, None),
        ('a {"a":1} ask\na {"a":2} ask\nb {"a":2,"b":1} got it\nb {"a":2,"b":2} got it', "nothing new", None, None),
        ('alice {"alice":1} x\nalcie {"alice":2} y\nbob {"alice":1,"bob":1} z', "spelling", None, None),
    ],
    ids=lambda value: str(value)[-20:],
)
def test_the_first_line_names_the_problem_and_its_suggested_option_works(capsys, tmp_path, text, said, options, then):
    """The audit of the log `text` is incomplete, and its first line contains `said`. With the suggested `options`, if
    there are any, the audit exits with the code `then`."""
    log = write_log(tmp_path, text, "log")
    assert run(["audit", str(log)]) == 3
    printed = capsys.readouterr().out
    assert printed.startswith("incomplete: ") and said in printed.splitlines()[0] and "realisable" not in printed
    assert options is None or run_audit(capsys, log, *options.split())[0] == then


def test_a_partly_matched_line_does_not_count_as_skipped(capsys, tmp_path):
    log = write_log(tmp_path, "title\n> a tx 1 !\n> b rx 1 !\n")
    code, found = run_audit(capsys, log, "--parser", r"(?<host>\w) (?<kind>\w+) (?<message>\d)")
    assert code == 0 and found["logs"][0]["passed_over"] == {"count": 1, "first": [1]}


def test_appended_runs_of_govector_are_joined_by_their_order(capsys, tmp_path):
    for second, host in enumerate("ab"):
        text = (LOGS / "gov" / f"{host}-Log.txt").read_text()
        runs = [f" \n=== Execution #Mon Jan  2 15:0{minute}:0{second} UTC 2023  ===\n{text}" for minute in (1, 2)]
        write_log(tmp_path, "".join(runs), f"{host}-Log.txt")
    code, found = run_audit(capsys, tmp_path)
    assert code == 0 and [(e["execution"][-5:], e["messages"]) for e in found["executions"]] == [
        ("run 1", 2),
        ("run 2", 2),
    ]


def test_equal_sequence_numbers_to_different_destinations_are_different_messages(tmp_path):
    lines = [("tx", "b", 1), ("tx", "b", 2), ("tx", "c", 1), ("rx", "c", 1), ("rx", "b", 2), ("rx", "b", 1)]
    (one,) = audit_text(tmp_path, ndjson({"op": op, "from": "a", "to": to, "seq": n} for op, to, n in lines)).documents
    assert (one["messages"], one["fifo_pair"]["early"], one["well_formed"]) == (3, "2 to b", True)


def test_spans_are_named_by_topic_and_message_id(tmp_path):
    text = spans([(0, "send", "x", None), (0, "send", "y", None), (1, "deliver", "y", None), (1, "deliver", "x", None)])
    named = [
        {"key": f"messaging.{key}", "value": {"stringValue": v}}
        for key, v in (("destination.name", "orders"), ("message.id", "17"))
    ]
    text = text.replace('"x", "name"', f'"x", "attributes": {json.dumps(named)}, "name"')
    assert audit_text(tmp_path, text).documents[0]["causal_pair"]["late"] == "orders 17"


def test_a_message_that_only_arrived_is_not_delivered_where_deliveries_are_logged(tmp_path):
    sends = "a sends m1 to b\na sends m2 to b\n"
    before = "a sends m0 to b\nb delivers m0\n"
    assert audit_text(tmp_path, before + sends + "b recv m2\nb recv m1\nb delivers m1").verdict == "holds"
    assert audit_text(tmp_path, sends + "b recv m1\nb recv m2\nb delivers m2").verdict == "violated"


def test_an_unusable_optional_field_is_ignored(tmp_path):
    found = audit_text(tmp_path, TRIANGLE.replace('["b"]', '{"x": 1.5}').replace("7.5", '"noon"'))
    assert (found.verdict, found.events, found.doubts) == ("violated", 7, [])
    assert {name: lines["first"] for name, lines in found.logs[0]["unusable_fields"].items()} == {
        "destinations": [2],
        "time": [7],
    }


def test_event_words_are_recognised_in_any_case_and_tense():
    kinds = {
        SEND: "SENT publishes Producing broadcasted emitted TX order.published",
        RECEIVE: "recv RX received msgReceived",
        DELIVER: "consumed HANDLING handles Delivery",
        OTHER: "ack ACKED send_ack AckReceived",
        None: "send_failed not_delivered sensor record",
    }
    assert all(Vocabulary().kind(word) == kind for kind, words in kinds.items() for word in words.split())


@pytest.mark.parametrize(
    "texts",
    [
        ("1,5", "4"), ("1,000.5", "1,003"), ("1.000,5", "1.003"), ("11:59:59 AM", "12:00:01.5 PM"),
        ("01/02/2024 23:59:59", "02/02/2024 00:00:01,5"), ("2/1/24 23:59:59", "2/2/24 0:00:01.5"),
        ("2024-02-29T10:00:00Z", "2024-02-29 12:00:02.5+02:00"), ("Feb 3 10:00:00", "Feb 3 10:00:02.5"),
    ],
)  # fmt: skip
def test_times_are_parsed_in_many_notations(texts):
    first, second = parse_times(pa.chunked_array([texts])).to_pylist()
    assert second - first == 2.5


@pytest.mark.parametrize(
    ("text", "cause"),
    [
        ("[" * 40_000, "log:1: "), ("a {" * 30_000, "log:1: "), ("x" * 4_000_000, "log:1: "),
        ('[\n{"process": "a"},\n{"process" "b"}]', "log:3: not JSON"), ('[{"process": "a"},', "truncated"),
        (gzip.compress(TRIANGLE.encode())[:-20], "truncated compressed"),
        (CLEAN_LOG + "a sends m1\nb got m1\nc got m1", "two formats explain equally many lines"),
    ],
    ids=range(7),
)  # fmt: skip
def test_a_refusal_names_its_cause(tmp_path, text, cause):
    with pytest.raises(EnvironmentProblem, match=cause):
        audit_text(tmp_path, text)


def test_an_empty_list_of_destinations_is_a_broadcast(tmp_path):
    assert audit_text(tmp_path, TRIANGLE.replace('["c"]', "[]")).verdict == "violated"


def test_a_gzip_bomb_is_refused_within_three_blocks(tmp_path):
    bomb = gzip.compress((b"a sends m1".ljust(9_999) + b"\n") * 500) * 100
    with pytest.raises(EnvironmentProblem, match="300 times its size"):
        audit_text(tmp_path, bomb)
    (tmp_path / "bomb.gz").write_bytes(bomb)
    with pytest.raises(EnvironmentProblem, match="300 times its size"):
        list(islice(read_chunks(tmp_path / "bomb.gz", "utf-8"), 3))


def test_a_field_name_with_invalid_unicode_affects_only_its_line(tmp_path):
    assert audit_text(tmp_path, TRIANGLE + '{"process": "a", "kind": "send", "\\ud800id": 1}').problems == 1


def test_invalid_unicode_in_the_text_of_an_event_with_a_clock_is_part_of_the_id(tmp_path):
    log = '{"msg":"send ID"}\nalice {"alice":1}\n{"msg":"deliver ID"}\nbob {"alice":1, "bob":1}\n'
    for message in ("m1", "\\ud800m1"):
        result = audit_text(tmp_path, log.replace("ID", message))
        assert (result.verdict, result.documents[0]["messages"]) == ("holds", 1)


@pytest.mark.parametrize("last", ["m2", "\\ud800"])
def test_invalid_unicode_in_one_id_does_not_hide_a_violation_between_two_others(tmp_path, last):
    """The first two ids differ only in a space of no width, and bob delivers them in the wrong order."""
    ids = ["m1", "m\\u200b1", last]
    lines = [f'{{"msg":"send {message}"}}\nalice {{"alice":{count}}}\n' for count, message in enumerate(ids, 1)]
    for count, (message, known) in enumerate([(ids[1], 2), (ids[0], 2), (last, 3)], 1):
        lines.append(f'{{"msg":"deliver {message}"}}\nbob {{"alice":{known}, "bob":{count}}}\n')
    result = audit_text(tmp_path, "".join(lines))
    assert (result.verdict, result.documents[0]["messages"]) == ("violated", 3)


@pytest.mark.parametrize("other_field", ["", ', "message": null', ', "message": 5'])
def test_a_text_whose_sequence_number_is_empty_names_no_message(tmp_path, other_field):
    log = '{"msg":"send seq="MORE}\nalice {"alice":1}\n{"msg":"deliver m1"}\nbob {"alice":1, "bob":1}\n'
    without_id = audit_text(tmp_path, log.replace("send seq=", "work").replace("MORE", ""))
    result = audit_text(tmp_path, log.replace("MORE", other_field))
    assert (result.verdict, result.documents[0]["messages"]) == (without_id.verdict, 1)


def test_a_huge_first_line_does_not_affect_the_other_lines(tmp_path):
    assert audit_text(tmp_path, "x" * 4_000_000 + "\n" + TRIANGLE).verdict == "violated"


@pytest.mark.parametrize("rounds", [4, pytest.param(scale_budget(20), marks=pytest.mark.slow)])
def test_damaged_logs_never_crash_the_audit(capsys, tmp_path, rounds):
    choose = random.Random(1 + SEED)
    texts = [write(random_run(3, 3, 3)) for write in WRITERS.values()] + [
        p.read_bytes() for p in sorted(LOGS.glob("*.log"))
    ]
    junk = [b"", b"\n", b'"', b"\\ud800", b"\0", b"\xff", b"9" * 30, b"[]", b"{}", b",", b" ", b"null", b"=", b"\r"]
    for text in texts * rounds:
        data = bytearray(text if isinstance(text, bytes) else text.encode())
        for _ in range(choose.randint(1, 4)):
            place = choose.randrange(len(data) + 1)
            data[place : place + choose.choice([0, 0, 1, 4, 30])] = choose.choice(junk)
        code = run(["audit", str(write_log(tmp_path, bytes(data)))])
        assert code in (0, 3, 12, 153), (capsys.readouterr().err.splitlines()[-1], data)


def test_a_row_in_line_readers_is_enough_for_a_new_format(tmp_path, monkeypatch):
    def parse_tildes(line, words):
        return dict(zip(("process", "kind", "message"), line.split("~"), strict=False)) if "~" in line else None

    monkeypatch.setitem(detection.LINE_READERS, "tildes", parse_tildes)
    log = write_log(tmp_path, "s~send~a\ns~send~b\nc~deliver~b\nc~deliver~a\n", "tildes.log")
    report = precede.audit(log).as_json()
    assert (report["exit_code"], report["logs"][0]["format"]) == (12, "tildes")
