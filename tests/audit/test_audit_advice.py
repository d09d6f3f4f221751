"""The advice that an audit prints leads to a verdict when it is followed."""

import json
from pathlib import Path

import pytest

import precede
from precede.checker.support.errors import EnvironmentProblem, UsageError
from precede.checker.support.shell import format_command
from tests.common.fixtures.audit_logs import write_log

CASES = Path(__file__).parents[1] / "cases" / "logs"
KEY, ALLOW = {"key": "key"}, {"allow_repeats": True}
GOT = {"deliver": "got"}
PARSER = {"parser": r"n=(?<seq>\d+)"}
ADVICE = [
    # The log, with "|" between its lines; the first options; the advice; the options that follow it; the exit code.
    ("seq,key|2,a|1,b|3,a", {}, "--sequence seq --key key", KEY, 0),
    ("seq,key|1,a|1,a|2,a", {}, "add --allow-repeats", ALLOW, 0),
    ("seq,time|3,30|2,20|1,10", {}, "--sequence seq --order time", {"order": "time"}, 0),
    ("seq,time|1,30|2,20|3,40", {}, "give --order lines", {"order": "lines"}, 0),
    ("seq,time|1,30|2,20|3,40", {}, "or --order time", {"order": "time"}, 12),
    ("seq,key|1,a|2,b", KEY, "give another --key, or none", {"key": None}, 0),
    (
        "seq,key,x|1,a,z|2,,z|3,,z|4,,z|5,a,z",
        KEY,
        "without the key (3); give another --key",
        {"key": None},
        0,
    ),
    ("seq,status|1,ok|2,failed|3,failed", {}, "failed attempts (2); give --field status=", {"field": "status="}, 0),
    ("seq,status|1,ok|3,ok|2,failed", {}, "--field status=NAME if that is", {"field": "status=status"}, 0),
    ("seq,status|1,ok|3,ok|2,failed", {}, "or --field status= if", {"field": "status="}, 12),
    ("seq,status,msgid|1,lost,a|2,ok,b|1,ok,a", ALLOW, "--field status= if none failed", {"field": "status="}, 0),
    ("seq,event|1,got|3,got|2,sent", {}, "--field kind=NAME if", {"field": "kind=event"}, 0),
    ("seq,event|1,got|3,got|2,sent", {}, "or --field kind= if", {"field": "kind="}, 12),
    ("seq,event|1,sent|2,sent", {}, "give their word to --deliver", {"deliver": "sent"}, 0),
    ("seq,key,topic|2,a,t|1,a,u|3,a,t", KEY, "--field channel=NAME", {"field": "channel=topic"}, 0),
    ("seq,key,topic|2,a,t|1,a,u|3,a,t", KEY, "else --field channel= ", {"field": ["channel=", "sender="]}, 12),
    ("seq,service|2,a|1,b|3,a", {}, "--field process=NAME", {"field": "process=service"}, 0),
    ("seq,service|2,a|1,b|3,a", {}, "--field process= --field service=", {"field": ["process=", "service="]}, 12),
    ("seq,key,amount|1,a,5|2,a,6|1,a,7", ALLOW, "--field message=NAME", {"field": "message=amount"}, 12),
    ("seq,key,amount|1,a,5|2,a,6|1,a,7", ALLOW, "or --field message= if", {"field": "message="}, 0),
    ("seq,partition,x|1,0,z|2,,z|3,0,z", {}, "--field partition= if", {"field": "partition="}, 0),
    ("seq,consumer_group,x|1,g,z|2,,z|3,g,z", {}, "--field group= if", {"field": "group="}, 0),
    ("seq,consumer|1,a|2,b", {}, "`consumer` taken for the process; give --field process=", {"field": "process="}, 0),
    ("seq,partition|2,0|1,1", {}, "give --field partition= if that is wrong", {"field": "partition="}, 12),
    ("Got a seq=2|Got b seq=2|Got a seq=3|Got b seq=3", {}, "one stream: precede audit", {"field": "text="}, 12),
    ("seq,key,taken|1,a,5|2,a,6", {"order": "time"}, "--field time=NAME", {"field": "time=taken"}, 0),
    ("n=1|n=2", PARSER | {"order": "time"}, "in --parser, or --order lines", {"order": "lines"}, 0),
    ("Opened seq=2|Closed seq=1", {}, "give --field text= if all", {"field": "text="}, 12),
    ("Got seq=1|Queue ends at seq=9|Got seq=2", {}, "got --other queue", GOT | {"other": "queue"}, 0),
    ("Got seq=1|Got seq=3|Skipped seq=2", {}, "choose with --deliver WORD", GOT | {"other": "skipped"}, 0),
    ("Got seq=1|Got seq=3|Skipped seq=2", GOT, "or else give --other skipped", {"other": "skipped"}, 0),
    ("Got seq=1|Got seq=3|Sent seq=2", {}, "or --field kind= --field text=", {"field": ["kind=", "text="]}, 12),
    ("Got seq=1|Got seq=2|Done seq=1", {}, "the deliveries to --other", {"other": "done"}, 0),
    ("Got seq=1|Got seq=2, seq=1|Got seq=3", {}, "give a --parser", {"parser": r"Got seq=(?<seq>\d+)"}, 0),
    ("Got seq=1|Got seq ~ 3|Got seq=2", {}, "with (?<seq>...)", {"parser": r"seq\D+(?<seq>\d+)"}, 12),
    ("Got seq=1|Got #3|Got #2", {}, "read them with --deliver or --parser", {"parser": r"[=#](?<seq>\d+)"}, 12),
    ("Got seq=1|saw 700 now|saw 500 now", {}, "give --parser if the lines", {"parser": r"[=w] ?(?<seq>\d+)"}, 12),
    ("P0 seq=2|P1 seq=1|P0 seq=3", {}, format_command("--field", "group=(template)"), {"field": "group=(template)"}, 0),
    ("Got seq=1|Got seq=2|Again seq=2|Again seq=2", {}, "depends on which lines count", {"field": "text="}, 12),
    ("seq,subject|2,a|1,b|3,a", {}, "as in one stream of NATS", {"field": "channel="}, 12),
    ("seq,subject|2,a|1,b|3,a", {}, "such as `subject`", {"field": "channel=subject"}, 0),
    ("seq,key,message_id|1,a,x|1,b,y|2,a,z", {}, "name that field with --key", KEY, 0),
    ("seq,message_id|1,x|1,y|2,z", ALLOW, "--field message= if the position", {"field": "message="}, 0),
    ("at,idx,message_id|1,2,x|1,1,y|2,3,z", {"sequence": "at"}, "`idx` may order them", {"sequence": "idx"}, 12),
    ("seq,pod|1,a|2,a|3,a|1,b|3,b", {"gaps": True}, "--process each", {"process": "each"}, 12),
    ("seq,version,key|1,1,a|x,2,a|3,3,a", {}, "17-3; give another --sequence", {"sequence": "version"}, 0),
    ("seq,key|999,a|1.001,a|1.000,a", {}, "give --thousands .", {"thousands": "."}, 12),
    (
        '{"seq":{"x":1,"y":2}}|{"seq":{"x":1,"y":1}}',
        {},
        format_command("--sequence", "seq.x,seq.y"),
        {"sequence": "seq.x,seq.y"},
        12,
    ),
    ("seq,version,key|1,1,a|,2,a|,3,a", {}, "give another --sequence, or remove", {"sequence": "version"}, 0),
    ("offset,topic,x|1,t,z|2,,z|3,t,z", {"sequence": "offset"}, "--field channel= if all", {"field": "channel="}, 0),
]
HEAD = "process,kind,id"
SWAPPED = "a,send,1|a,send,2|b,deliver,2|b,deliver,1"
SENDS = "a,send,1,k,x|a,send,2,k,y"
MESSAGE_ADVICE = [
    # The same for audits without --sequence.
    (f"box,kind,id|{SWAPPED}", {}, "--field process=NAME", {"field": "process=box"}, 12),
    (f"{HEAD}|{SWAPPED.replace('deliver', 'took')}", {}, "--deliver", {"deliver": "took"}, 12),
    (f"{HEAD}|a,send,1|a,send,2|b,ponder,2|b,deliver,1|b,deliver,2", {}, "--other", {"other": "ponder"}, 0),
    (
        "a out 1|a out 2|b in 2|b in 1",
        {"parser": r"(?<host>\w) (?<kind>\w+) (?<message>\d)"},
        "--send",
        {"send": "out", "deliver": "in"},
        12,
    ),
    (
        f"{HEAD},cart,tag|{SENDS}|b,deliver,2,k,y|b,deliver,1,k,x",
        {"key": "tag"},
        "give --key a field that related",
        {"key": "cart"},
        12,
    ),
    (f"{HEAD},cart,tag|{SENDS}|b,deliver,1,k,x|b,deliver,2,k,y", {"key": "tag"}, "or leave it out", {"key": None}, 0),
    (f"{HEAD}|a,send,1|a,send,2|b,deliver,1|b,deliver,2|b,deliver,1", {}, "--attempt first", {"attempt": "first"}, 0),
    (
        f"{HEAD}|a,send,1|a,send,2|b,deliver,1|b,deliver,2|b,deliver,1",
        {},
        "else --attempt last",
        {"attempt": "last"},
        12,
    ),
    (f"{HEAD},time|a,send,1,1|a,send,2,2|b,deliver,2,4|b,deliver,1,3", {}, "give --order time", {"order": "time"}, 0),
    (f"{HEAD},time|a,send,1,1|a,send,2,2|b,deliver,2,4|b,deliver,1,3", {}, "or --order lines", {"order": "lines"}, 12),
    (
        f"{HEAD},ref|a,send,p,1|a,send,q,2|b,deliver,r,2|b,deliver,s,1",
        {},
        "(--field message=NAME)",
        {"field": "message=ref"},
        12,
    ),
    (
        f"{HEAD},via|a,send,1,a|a,send,2,a|c,send,1,c|b,deliver,1,c|b,deliver,1,a|b,deliver,2,a",
        {},
        "--field sender=NAME",
        {"field": "sender=via"},
        0,
    ),
    (
        f"{HEAD},run|a,send,1,r|a,send,2,s|b,deliver,2,s|b,deliver,1,r",
        {},
        "--field execution=",
        {"field": "execution="},
        12,
    ),
    (
        f"{HEAD},cart,team,time|a,send,1,k,,1|a,send,2,k,,2|b,deliver,2,k,g,3|c,deliver,1,k,g,4",
        {"key": "cart"},
        "--field group=NAME",
        {"field": "group=team"},
        12,
    ),
]
SEQUENCE_ADVICE = [(lines, {"sequence": "seq"} | first, *rest) for lines, first, *rest in ADVICE]
ALL_ADVICE = [*SEQUENCE_ADVICE, *MESSAGE_ADVICE]


def format_report(result):
    return "\n".join(map(str, result.lines()))


@pytest.mark.parametrize(("lines", "first", "advice", "then", "code"), ALL_ADVICE, ids=[row[2] for row in ALL_ADVICE])
def test_following_the_advice_gives_a_verdict(tmp_path, lines, first, advice, then, code):
    log = write_log(tmp_path, lines.replace("|", "\n") + "\n")
    assert advice in format_report(precede.audit(log, **first))
    assert precede.audit(log, **first | then).exit_code == code


@pytest.mark.parametrize(
    ("texts", "first", "advice", "then"),
    [
        (("seq,key|2,a|3,a", "seq,key|1,a"), {"sequence": "seq"}, "with --order lines", {"order": "lines"}),
        (("seq,time|2,2|3,3", "seq,time|1,4"), {"sequence": "seq"}, "or give --order time", {"order": "time"}),
        (
            ("seq,sender|2,a|3,a", "seq,key|1,a"),
            {"sequence": "seq", "order": "lines"},
            "--field sender= if it makes no difference",
            {"field": "sender="},
        ),
        (
            (f"{HEAD}|a,send,1|a,send,2|c,deliver,1", f"{HEAD}|b,deliver,2|b,deliver,1|d,send,3"),
            {"separate": True},
            "--together NAME",
            {"together": "run", "separate": False},
        ),
    ],
)
def test_following_the_advice_on_two_files_finds_the_violation(tmp_path, texts, first, advice, then):
    logs = [tmp_path / "a.csv", tmp_path / "b.csv"]
    for log, text in zip(logs, texts, strict=True):
        log.write_text(text.replace("|", "\n") + "\n")
    assert advice in format_report(precede.audit(logs, **first))
    assert precede.audit(logs, **first | then).exit_code == 12


def test_records_with_another_verb_are_named():
    options = {"logs": CASES / "pulsar-nack.ndjson", "sequence": "MessageId", "key": "Key"}
    assert precede.audit(**options).as_json()["answer"].endswith("give --deliver ack")
    assert precede.audit(**options, deliver="ack").exit_code == 12


def test_a_key_inside_the_wrapper_of_avro_is_suggested():
    log, name = CASES / "debezium-avro.ndjson", "after.pg.public.items.Value.id"
    with pytest.raises(UsageError, match=rf"did you mean {name}\?"):
        precede.audit(log, sequence="source.lsn", key="after.id")
    assert precede.audit(log, sequence="source.lsn", key=name).exit_code == 12


def test_a_text_in_which_no_record_is_found(tmp_path):
    log = write_log(tmp_path, "Committed offset 2\nCommitted offset 1\n")
    with pytest.raises(EnvironmentProblem, match="--deliver the verb"):
        precede.audit(log, sequence="offset", deliver="stored")
    assert precede.audit(log, sequence="offset").exit_code == 3
    assert precede.audit(log, sequence="offset", deliver="committed").exit_code == 12


def test_only_falling_positions_are_called_reversed():
    result = precede.audit(CASES / "knative-display.ndjson", sequence="time")
    assert result.exit_code == 12 and "every position" not in format_report(result)


def test_a_partition_is_named_and_not_suggested_as_the_key():
    parser = r"offset: (?<offset>\d+), partition: (?<partition>\d+)"
    text = format_report(precede.audit(CASES / "kafka-node.log", sequence="offset", parser=parser))
    assert "after 14 (line 4) in partition 8" in text and "--key" not in text


def test_other_output_does_not_keep_a_parser_from_holding():
    parser = r"partition (?<partition>\d+) at offset (?<offset>\d+)"
    assert precede.audit(CASES / "healthy-app.log", sequence="offset", parser=parser).exit_code == 0


def test_a_parser_needs_no_group_for_the_time_before_a_line(tmp_path):
    log = write_log(tmp_path, "2026-07-19 10:00:02,123 INFO n=1\n2026-07-19 10:00:01,123 INFO n=2\n")
    assert precede.audit(log, sequence="seq", order="time", **PARSER).exit_code == 12


def test_an_option_that_is_given_is_not_asked_for(tmp_path):
    text, options = "seq,status\n1,LOCK_LOST\n2,ok\n1,ok\n", {"sequence": "seq", "field": "status=status"} | ALLOW
    answer = precede.audit(write_log(tmp_path, text), **options).as_json()["answer"]
    assert "log `ok` or `failed`" in answer and "status=NAME" not in answer
    assert precede.audit(write_log(tmp_path, text.replace("LOCK_LOST", "failed")), **options).exit_code == 12


@pytest.mark.parametrize(("prefix", "name"), [("order-", "order-2"), ("m", "order m2")])
def test_an_id_that_begins_with_its_topic_does_not_get_it_again(tmp_path, prefix, name):
    events = [("a", "send", 1), ("a", "send", 2), ("b", "deliver", 2), ("b", "deliver", 1)]
    rows = ({"process": who, "kind": kind, "topic": "order", "id": f"{prefix}{n}"} for who, kind, n in events)
    [found] = precede.audit(write_log(tmp_path, "\n".join(map(json.dumps, rows)))).as_json()["executions"]
    assert found["causal_pair"]["early"] == name
