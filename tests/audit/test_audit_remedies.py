"""The advice on spans, clocks, replicas and --follow leads to a verdict, also where it asks for another log."""

import gzip
import json
from collections.abc import Mapping
from types import MappingProxyType
from typing import NamedTuple

import pyarrow as pa
import pytest
from pyarrow import parquet

import precede
from precede.checker.audit.order.evidence import CAUSES
from precede.checker.audit.problem_codes import PROBLEM_CODES
from precede.checker.support.errors import EnvironmentProblem, UsageError
from tests.common.fixtures.audit_logs import write_log
from tests.common.fixtures.audit_spans import B_THEN_A, A, B, span
from tests.common.support.audit_comparison import follow


class Remedy(NamedTuple):
    """A log with "|" between its lines, and what `advice` makes the user change: the options, the log, or both."""

    advice: str
    log: str
    code: int
    first: Mapping = MappingProxyType({})
    then: Mapping = MappingProxyType({})
    edit: tuple[str, str] = ("", "")  # a part of the log and its replacement
    added: str = ""  # a second file


def problem(code):
    return PROBLEM_CODES[code]


def cause(code):
    return CAUSES[code].remedy


def rows(columns, events):
    """Return a log in which `a` sends 1 and 2, with these further columns and events."""
    return f"process,kind,id{columns}|{events}"


KEY, TOGETHER, LAST = {"key": "cart"}, {"together": "run"}, {"attempt": "last"}
PLAIN = rows("", "a,send,1|a,send,2|b,deliver,2|b,deliver,1")
KEYED = rows(",cart", "a,send,1,k|a,send,2,k|b,deliver,2,k|b,deliver,1,k")
SAME_TIME = rows(",cart,time", "a,send,1,k,10:00Z|a,send,2,k,10:00Z|job-1,deliver,2,k,11:00Z|job-2,deliver,1,k,11:00Z")
REPLICAS = rows(",cart,time,group", "a,send,1,k,10,|a,send,2,k,11,|v,deliver,2,k,20,g|w,deliver,1,k,23,g")
UNTIMED = REPLICAS.replace("time", "tick")
SENDERS = rows(
    ",cart,time", "p,send,0,k,1|p,send,1,k,2|q,send,2,k,9|c,deliver,0,k,20|c,deliver,2,k,21|c,deliver,1,k,22"
)
FAILED = rows(",status", "a,send,1,|a,send,2,|b,deliver,1,failed|b,deliver,2,ok")
PARTLY_KEYED = rows(",cart,tag", "a,send,1,k,x|a,send,2,k,|b,deliver,2,k,|b,deliver,1,k,x")
UNRELATED = rows(",cart,tag", "a,send,1,k,x|a,send,2,k,y|c,send,3,j,x|b,deliver,2,k,y|b,deliver,1,k,x|b,deliver,3,j,x")
MANY_SENDERS = rows(",app", "|".join(f"s{n},send,{n},a|b,deliver,{n},b" for n in range(21)))
CLOCKS = 'a {"a":1} send|b {"a":1,"b":1} recv|a {"a":2} send|b {"a":2,"b":2} recv'
OVERTAKEN = 'a {"a":1} send x|a {"a":2} send y|b {"a":2,"b":1} recv y|b {"a":2,"b":2} recv x'
EVENT = r"(?<host>\w) (?<clock>{.*})"
OVERTAKEN_RECORDS = "|".join(
    json.dumps({"host": host, "clock": json.loads(clock), "event": verb, "ref": id})
    for host, clock, verb, id in map(str.split, OVERTAKEN.split("|"))
)
BATCH = span("c", "CONSUMER", "1", 50, links="ab", op="process")
RECEIVES = "".join(
    span("c", "CONSUMER", *one, op="receive") for one in (("1", 50, 90, "", "a"), ("2", 60, 95, "", "b"))
)
HANDLERS = span("c", "CONSUMER", "3", 96, 97, links="a", op="process")
HANDLERS += span("c", "CONSUMER", "4", 98, 99, links="b", op="process")
KEYED_SENDS = span("s", "PRODUCER", "a", 1, cart="k") + span("s", "PRODUCER", "b", 3, cart="k")


def send_in_requests(second):
    """Return two requests that overlap, and two sends that do: one in the first request, and one in `second`."""
    requests = span("s", "SERVER", "r1", 1, 20) + span("s", "SERVER", "r2", 2, 20)
    return requests + span("s", "PRODUCER", "a", 3, 5, "r1") + span("s", "PRODUCER", "b", 4, 6, second)


TAKEN = "".join(span("c", "CONSUMER", id, 40, links=id[0], op="receive", topic="t") for id in ("a1", "b1"))
FIRST_HANDLED, SECOND_HANDLED = (
    span("c", "CONSUMER", f"{link}2", start, links=link, op="process", topic="t")
    for link, start in (("a", 50), ("b", 60))
)
SPANS, SEQUENCE = A + B + B_THEN_A, {"sequence": "seq"}
PAGES = [
    json.dumps({"items": [{"process": who, "kind": kind, "id": id} for id in ids]})
    for who, kind, ids in (("a", "send", "12"), ("b", "deliver", "21"))
]
ORDERED = rows("", "a,send,1|a,send,2|b,deliver,1|b,deliver,2")
NESTED = '{"meta":{"seq":1},"items":[{"seq":6}]}|{"meta":{"seq":2},"items":[{"seq":5}]}'
REMEDIES = [
    # Defects of a log.
    Remedy(problem("broken-line"), PLAIN.replace("b,deliver,2", "b,deliver,"), 12, edit=("deliver,|", "deliver,2|")),
    Remedy(
        problem("no-kind"),
        rows(",step", "a,send,1,send|a,send,2,send|b,,2,deliver|b,deliver,1,deliver"),
        12,
        then={"field": "kind=step"},
    ),
    Remedy(
        problem("never-sent"),
        rows("", "a,send,1|b,deliver,2|b,deliver,3|b,deliver,1"),
        12,
        then=TOGETHER,
        added=rows("", "c,send,3|c,send,2"),
    ),
    Remedy(
        problem("sent-twice"),
        rows(",box", "a,send,1,x|a,send,1,y|b,deliver,1,y|b,deliver,1,x"),
        12,
        then={"field": "channel=box"},
    ),
    Remedy(problem("two-spellings"), PLAIN.replace("b,deliver,1", "B,deliver,1"), 12, edit=("B", "b")),
    Remedy(
        problem("two-keys"),
        rows(",cart", "a,send,1,k|a,send,2,k|b,deliver,1,k2|b,deliver,2,k"),
        0,
        KEY,
        edit=("k2", "k"),
    ),
    Remedy(problem("key-spellings"), KEYED.replace("1,k", "1,K"), 12, KEY, edit=("K", "k")),
    Remedy(
        problem("cycle"),
        rows("", "a,deliver,2|a,send,1|a,send,3|b,deliver,1|b,send,2|b,deliver,3"),
        0,
        edit=("a,deliver,2|a,send,1", "a,send,1|a,deliver,2"),
    ),
    Remedy(
        problem("not-addressed"),
        rows(",to", "a,send,1,t|a,send,2,t|b,deliver,1,|b,deliver,2,"),
        0,
        then={"field": "channel=to"},
    ),
    Remedy(
        problem("time-order"),
        rows(",time", "a,send,1,1|a,send,2,2|b,deliver,2,4|b,deliver,1,3"),
        0,
        then={"order": "time"},
    ),
    Remedy(problem("delivered-twice"), PLAIN.replace("b,deliver,2", "b,deliver,1|b,deliver,2"), 12, then=LAST),
    Remedy(
        "remove them if they are none",
        f"{PLAIN}|a,,|a,,|a,,|a,,|a,,".replace("2|b,deliver,1", "1|b,deliver,2"),
        0,
        edit=("|a,,", ""),
    ),
    Remedy("(--deliver WORD)", PLAIN.replace("deliver", "ack"), 12, then={"deliver": "ack"}),
    Remedy("give --sequence offset", "service,offset|b,2|b,1", 12, then={"sequence": "offset"}),
    Remedy(
        "give --field destinations=peer",
        rows(",peer", "a,send,1,b|a,send,2,b|b,deliver,1,|b,deliver,2,"),
        0,
        then={"field": "destinations=peer"},
    ),
    Remedy(
        "describe an event with --parser",
        "a>1|a>2|b<2|b<1",
        12,
        then={"parser": r"(?<host>\w)(?<kind>[<>])(?<message>\d)", "send": ">", "deliver": "<"},
    ),
    Remedy(
        "--field process=NAME",
        "host,kind,id,box|h,send,1,a|h,send,2,a|h,deliver,1,b|h,deliver,2,b",
        0,
        then={"field": "process=box"},
    ),
    Remedy(
        "give --parser with (?<host>",
        "|".join(json.dumps({"note": f"{text} of the old shop"}) for text in PLAIN.replace(",", " ").split("|")[1:]),
        12,
        then={"parser": r"(?<host>\w) (?<kind>\w+) (?<message>\d)"},
    ),
    Remedy(
        "choose one with --format",
        "a sends m1|a sends m2|b delivers m2|b delivers m1" + '|{"process":"x","kind":"send","id":1}' * 4,
        12,
        then={"format": "sentences"},
    ),
    Remedy(
        "save each JSON document as a file",
        "|".join(PAGES),
        12,
        then=TOGETHER,
        edit=("|" + PAGES[1], ""),
        added=PAGES[1],
    ),
    # A consumer's log.
    Remedy("audit a longer log", "seq,key|1,a", 0, SEQUENCE, edit=("1,a", "1,a|2,a")),
    Remedy("mend or remove them", '{"seq":1}|{"seq":2}|{"seq":3', 0, SEQUENCE, edit=(":3", ":3}")),
    Remedy(
        "export the column as text",
        "seq,key|4.959E+55,a|4.959E+55,a",
        0,
        SEQUENCE,
        edit=("4.959E+55,a|4.959E+55", "49591,a|49592"),
    ),
    Remedy("leave out --gaps", "seq,key|1-1,a|2-0,a", 0, SEQUENCE | {"gaps": True}, {"gaps": False}),
    Remedy("give --sequence the word before", "Took job 2|Took job 1", 12, SEQUENCE, {"sequence": "job"}),
    Remedy(
        "give (?<time>...) in --parser",
        "n2 t5|n1 t4",
        0,
        SEQUENCE | {"order": "time", "parser": r"n(?<seq>\d)"},
        {"parser": r"n(?<seq>\d) t(?<time>\d)"},
    ),
    Remedy(
        "remove such lines if",
        "1 ok|ERROR lost|2 ok|1 ok",
        0,
        SEQUENCE | {"allow_repeats": True, "parser": r"(?<seq>\d) (?<status>\w+)"},
        edit=("ERROR lost|", ""),
    ),
    Remedy(
        "lacks a part; mend or remove", "term,seq,key|1,1,a|,2,a|1,3,a", 0, {"sequence": "term,seq"}, edit=("|,", "|1,")
    ),
    Remedy(
        "does not rise by one; leave out --gaps",
        "seq,key|0/16B3748,a|0/16B3790,a",
        0,
        SEQUENCE | {"gaps": True},
        {"gaps": False},
    ),
    Remedy("a group of that name", '{"note":"n2"}|{"note":"n1"}', 12, SEQUENCE, {"parser": r"n(?<seq>\d)"}),
    Remedy("give --sequence meta.seq", NESTED, 0, SEQUENCE, {"sequence": "meta.seq"}),
    Remedy("or --sequence items.seq", NESTED, 12, SEQUENCE, {"sequence": "items.seq"}),
    Remedy("mend or remove such lines", "Got seq=1|Got seq=2, seq=1|Got seq=3", 0, SEQUENCE, edit=(", seq=1", "")),
    Remedy(
        "audit each file alone", "seq,pod|1,a|2,a|3,a|1,b|3,b", 12, SEQUENCE | {"gaps": True}, edit=("1,a|2,a|3,a|", "")
    ),
    Remedy(
        "came too late; log `ok` or `failed`",
        "seq,event|1,got|1,failed|2,got|1,got",
        12,
        SEQUENCE | {"allow_repeats": True},
        {"field": "status=status"},
        edit=("event|1,got|1,failed|2,got|1,got", "status|1,failed|2,ok|1,ok"),
    ),
    # Destinations and models.
    Remedy(
        "or --field destinations= if",
        rows(",peer", "a,send,1,b|a,send,2,b|b,deliver,1,|b,deliver,2,"),
        0,
        then={"field": "destinations="},
    ),
    Remedy("for other logs leave out --model", PLAIN, 12, {"model": "gk"}, {"model": None}),
    Remedy(
        "a log with messages between processes",
        rows("", "a,send,1|a,send,2|a,deliver,1|a,deliver,2|b,send,3"),
        0,
        {"model": "rst"},
        edit=("a,deliver", "b,deliver"),
    ),
    # Attempts, keys, replicas and their clocks.
    Remedy(problem("never-handled"), FAILED, 0, then=LAST),
    Remedy(problem("none-compared"), FAILED.replace("ok", "failed"), 0, then=LAST),
    Remedy(cause("failed"), FAILED.replace("failed|b,deliver,2,ok", "ok|b,deliver,2,failed"), 0, then=LAST),
    Remedy(problem("no-times"), UNTIMED, 12, KEY, {"field": "time=tick"}),
    Remedy(problem("no-times"), UNTIMED, 12, KEY, {"order": "lines"}),
    Remedy(problem("clock-skew"), REPLICAS.replace("k,20", "k,9"), 12, KEY, {"skew": 3}),
    Remedy(problem("within-skew"), REPLICAS, 12, KEY | {"skew": 5}, {"skew": 1}),
    Remedy(problem("coarse-times"), SAME_TIME, 12, KEY, {"field": "time=", "order": "lines"}),
    Remedy(problem("mixed-zones"), SAME_TIME.replace("2,k,11:00Z", "2,k,11:30"), 0, KEY, edit=("11:30", "11:30Z")),
    Remedy(problem("reversed-by-time"), SENDERS, 0, KEY, {"skew": 10}),
    Remedy(problem("reversed-by-time"), SENDERS, 12, KEY, edit=("q,send", "p,send,3,j,3|q,deliver,3,j,4|q,send")),
    Remedy(
        problem("overlap"),
        rows(",cart,start,end", "a,send,1,k,1,|a,send,2,k,2,|b,deliver,1,k,3,9|b,deliver,2,k,4,5"),
        12,
        then=KEY,
    ),
    Remedy("--key order_id", REPLICAS.replace("cart", "order_id"), 12, then={"key": "order_id"}),
    # Logs without an ordered pair.
    Remedy(cause("distinct-keys"), KEYED.replace("1,k", "1,j"), 12, KEY, {"key": None}),
    Remedy(cause("keyless"), PARTLY_KEYED, 12, {"key": "tag"}, KEY),
    Remedy(cause("unordered-keys"), UNRELATED, 12, {"key": "tag"}, KEY),
    Remedy(cause("replicas"), REPLICAS, 12, then=KEY),
    Remedy(
        cause("processes"),
        rows(",cart,team,time", "a,send,1,k,,1|a,send,2,k,,2|b,deliver,2,k,g,3|c,deliver,1,k,g,4"),
        12,
        KEY,
        {"field": "group=team"},
    ),
    Remedy(
        cause("undelivered"),
        PLAIN.replace("|b,deliver,2", ""),
        0,
        then=TOGETHER,
        added=rows("", "c,deliver,1|c,deliver,2"),
    ),
    Remedy(
        cause("local"),
        rows(",box", "a,send,1,x|a,deliver,1,y|b,send,2,x|b,deliver,2,y"),
        0,
        then={"field": "process=box"},
    ),
    Remedy(
        cause("different-consumers"),
        PLAIN.replace("b,deliver,1", "c,deliver,1"),
        0,
        edit=("c,deliver,1", "c,deliver,1|c,deliver,2"),
    ),
    Remedy(cause("many-senders"), MANY_SENDERS, 0, then={"field": "process=app"}),
    Remedy(
        cause("unrelated"),
        rows(",run", "a,send,1,r|a,send,2,s|b,deliver,2,s|b,deliver,1,r"),
        12,
        then={"field": "execution="},
    ),
    # Spans.
    Remedy("name the consumers' files too", A + B, 12, added=B_THEN_A),
    Remedy(problem("unmatched-span"), A + B_THEN_A, 12, added=B),
    Remedy(problem("two-readings"), KEYED_SENDS + RECEIVES, 0, KEY, added=HANDLERS),
    Remedy(
        "`jq -j .log`",
        "|".join(json.dumps({"log": line}) for line in SPANS.splitlines(True)),
        12,
        edit=("|".join(json.dumps({"log": line}) for line in SPANS.splitlines(True)), SPANS),
    ),
    Remedy(cause("batches"), A + B + BATCH, 12, edit=(BATCH, B_THEN_A)),
    Remedy(
        cause("concurrent"),
        send_in_requests("r2") + B_THEN_A,
        12,
        edit=(send_in_requests("r2"), send_in_requests("r1")),
    ),
    Remedy(cause("unhandled"), A + B + TAKEN + FIRST_HANDLED, 0, added=SECOND_HANDLED),
    Remedy(
        cause("unmatched"),
        span("c", "CONSUMER", "1", 2) + B + span("c", "CONSUMER", "2", 60, links="b"),
        0,
        edit=(span("c", "CONSUMER", "1", 2), A + span("c", "CONSUMER", "1", 2, links="a")),
    ),
    # Vector clocks.
    Remedy(
        "say which with --parser",
        'a b {"a":1,"b":1} recv|a b {"a":2,"b":2} recv|c b {"a":2,"b":3,"c":1} recv',
        3,
        then=TOGETHER | {"parser": rf"(?:[ac] )?{EVENT} (?<event>.*)"},
        added='a {"a":1} send|a {"a":2} send|c {"c":1} send',
    ),
    Remedy(
        problem("bad-clock"),
        CLOCKS.replace('"b":2', '"b":x'),
        3,
        {"parser": rf"{EVENT} (?<event>.*)"},
        edit=(":x", ":2"),
    ),
    Remedy(problem("no-own-component"), CLOCKS + '|bb {"a":2,"b":3} stop', 3, edit=("bb", "b")),
    Remedy(
        problem("unknown-process"), CLOCKS + '|b {"a":2,"b":3,"c":1} recv', 3, then=TOGETHER, added='c {"c":1} send'
    ),
    Remedy(problem("nothing-new"), OVERTAKEN_RECORDS, 12, then={"field": "message=ref"}),
    Remedy(
        problem("nothing-new"),
        OVERTAKEN.replace(" x", " #x now")
        .replace(" y", " #y now")
        .replace("send", "send to b")
        .replace("recv", "recv at b"),
        12,
        then={"parser": rf"{EVENT} (?<kind>\w+) .*#(?<message>\w)"},
    ),
    Remedy(problem("nothing-new"), CLOCKS + '|b {"a":2,"b":3} recv', 3, then={"other": "recv"}),
]
LATE_FAILURE = rows(",cart", "a,send,1,k|a,send,2,k|b,deliver,1,k|b,deliver,2,k|b,failed,2,k|b,deliver,2,k")
WHOLE = {"follow": False, "window": None}
FAR_APART = rows(
    ",cart", "a,send,1,k|b,deliver,1,k|a,send,2,j|c,deliver,2,j|a,send,3,i|d,deliver,3,i|a,send,4,k|b,deliver,4,k"
)
FOLLOW_REMEDIES = [
    Remedy(
        "with the others; mend or remove them",
        '{"seq":2}|{"seq":1,"partition":0}|{"seq":3,"partition":0}',
        12,
        SEQUENCE,
        edit=("2}", '2,"partition":0}'),
    ),
    Remedy(
        "the times contradict the order of the lines",
        "seq,time|1,30|2,40|3,50|4,20",
        12,
        SEQUENCE | {"window": 1},
        WHOLE | {"order": "time"},
    ),
    Remedy(
        "--follow needs a --parser for one line",
        OVERTAKEN,
        12,
        {"parser": rf"{EVENT} (?<event>.*)"},
        {"parser": r"(?<host>\w) {.*} (?<kind>\w+) (?<message>\w)"},
    ),
    Remedy("failed; give --key", LATE_FAILURE, 0, then=KEY),
    Remedy("or leave out --follow", LATE_FAILURE, 0, then=WHOLE),
    Remedy("beyond --window", PLAIN.replace("2|b,deliver,1", "1|b,deliver,2"), 0, {"window": 1}, {"window": 2}),
    Remedy("give a larger --window", FAR_APART, 0, KEY | {"window": 1}, {"window": 100}),
    Remedy("or audit the log without --follow", FAR_APART, 0, KEY | {"window": 1}, WHOLE),
    Remedy("raise --window", "seq,cart|2,a|1,b|1,a", 12, KEY | {"sequence": "seq", "window": 1}, {"window": 9}),
    Remedy("give --key FIELD", REPLICAS.replace("cart", "order_id"), 12, then={"key": "order_id"}),
    Remedy("clocks have none; leave out --follow", CLOCKS, 3, then=WHOLE),
    Remedy(
        "the whole log; leave out --follow",
        span("c", "CONSUMER", "1", 1, seq="2") + span("c", "CONSUMER", "2", 5, seq="1"),
        12,
        SEQUENCE,
        WHOLE,
    ),
    Remedy(
        "`jq -c .`",
        '{|"seq": 2|}|{|"seq": 1|}',
        12,
        {"sequence": "seq"},
        edit=('{|"seq": 2|}|{|"seq": 1|}', '{"seq":2}|{"seq":1}'),
    ),
    Remedy("one export on each line", A + B + B_THEN_A.replace("[{", "[|{", 1), 12, edit=("[|{", "[{")),
    Remedy(
        "give --deliver WORD",
        rows("", "a,send,1|a,send,2|b,deliver,1|c,receive,2|c,receive,1"),
        12,
        then={"deliver": "receive"},
    ),
    Remedy(
        "give --field sender=NAME",
        rows(",via", "a,send,1,a|a,send,2,a|c,send,1,c|b,deliver,1,c|b,deliver,1,a|b,deliver,2,a"),
        0,
        then={"field": "sender=via"},
    ),
]


@pytest.fixture
def run(tmp_path, monkeypatch):
    """Audit some texts, and return the exit code and all that is printed; no code for an error."""

    def run(texts, options):
        logs = [write_log(tmp_path, text.replace("|", "\n") + "\n", f"{'xy'[n]}.log") for n, text in enumerate(texts)]
        options = {name: value for name, value in options.items() if value is not None}
        try:
            is_followed = options.pop("follow", False)
            result = follow(monkeypatch, *logs, **options) if is_followed else precede.audit(logs, **options)
        except (UsageError, EnvironmentProblem) as error:
            return None, str(error)
        return result.exit_code, " ".join(map(str, result.lines()))

    return run


ALL = [*REMEDIES, *(one._replace(first=one.first | {"follow": True}) for one in FOLLOW_REMEDIES)]


@pytest.mark.parametrize("remedy", ALL, ids=lambda remedy: remedy.advice[:40])
def test_following_the_advice_gives_a_verdict(run, remedy):
    code, text = run([remedy.log], remedy.first)
    assert remedy.advice in text and code in (None, 3), text
    texts = [remedy.log.replace(*remedy.edit), *filter(None, [remedy.added])]
    code, text = run(texts, remedy.first | remedy.then)
    assert code == remedy.code and (code != 3 or "vector clocks alone" in text), text  # only ids settle that


RISING, NO_SENDER = "seq,sender|1,a|2,a", "seq,key|3,a|4,a"


@pytest.mark.parametrize(
    ("advice", "texts", "options", "then"),
    [
        pytest.param("or audit each file alone", [RISING, NO_SENDER], SEQUENCE, [NO_SENDER], id="alone"),
        pytest.param(
            "add the field", [RISING, NO_SENDER], SEQUENCE, [RISING, NO_SENDER.replace("key", "sender")], id="field"
        ),
        pytest.param("leave this file out if", [RISING, '{"color":"seq"}'], SEQUENCE, [RISING], id="no-consumer"),
    ],
)
def test_following_the_advice_on_one_of_two_files(run, advice, texts, options, then):
    options = options | {"order": "lines"}
    code, text = run(texts, options)
    assert advice in text and code == 3, text
    assert run(then, options)[0] == 0


def test_the_advice_on_a_link_to_a_folder(tmp_path):
    for name, text in (("logs", ORDERED), ("other", PLAIN)):
        (tmp_path / name).mkdir()
        write_log(tmp_path / name, text.replace("|", "\n"), f"{name}.csv")
    link = tmp_path / "logs" / "link"
    link.symlink_to(tmp_path / "other")
    assert "name it too if it has logs" in precede.audit(link.parent).as_json()["answer"]
    assert precede.audit([link.parent, link]).exit_code == 12


def test_the_advice_on_following_a_compressed_log(tmp_path, monkeypatch):
    log = tmp_path / "x.csv.gz"
    log.write_bytes(gzip.compress(PLAIN.replace("|", "\n").encode(), mtime=0))
    with pytest.raises(UsageError, match="audit compressed and Parquet files without it"):
        follow(monkeypatch, log)
    assert precede.audit(log).exit_code == 12


def test_the_advice_on_an_expression_that_never_ends(run):
    texts = ["a" * 99 + "|a=2|a=1"]
    code, text = run(texts, SEQUENCE | {"parser": r"(a+)+=(?<seq>\d)", "parse_limit": 0.1})
    assert "give one that backtracks less" in text and code is None, text
    assert run(texts, SEQUENCE | {"parser": r"a=(?<seq>\d)"})[0] == 12


def test_the_advice_on_times_that_accuse_other_deliveries(run):
    texts = [rows(",time", "a,send,1,1|a,send,2,2|a,send,3,3|b,deliver,2,6|b,deliver,1,4|b,deliver,3,5")]
    code, text = run(texts, {})
    assert "the times accuse other deliveries (--order time)" in " ".join(text.split()) and code == 12, text
    code, text = run(texts, {"order": "time"})
    assert "message 3 was delivered at b before message 2" in text and code == 12, text


def test_the_advice_on_a_file_without_events(tmp_path):
    log, empty = write_log(tmp_path, ORDERED.replace("|", "\n")), tmp_path / "empty.parquet"
    parquet.write_table(pa.table({"process": ["a"], "kind": ["send"], "id": [1]}).slice(0, 0), empty)
    assert "leave it out if it is no log" in precede.audit([log, empty]).as_json()["answer"]
    assert precede.audit(log).exit_code == 0


def test_each_problem_with_advice_has_a_test():
    without_advice = {"spans-and-lines", "dropped-links", "concurrent", "too-large", "received-twice", "gap"}
    without_advice |= {"clock-decreases", "ahead-of-owner", "clocks-disagree"}
    tested_elsewhere = {"equal-times", "no-dependencies"}
    tested = {remedy.advice for remedy in REMEDIES}
    assert {code for code in PROBLEM_CODES if problem(code) not in tested} == {*without_advice, *tested_elsewhere}
    assert set(map(cause, CAUSES)) <= tested


@pytest.mark.external
@pytest.mark.parametrize("options", [{}, {"sequence": "id", "field": {"kind": "kind"}}], ids=["messages", "sequence"])
def test_the_advice_on_a_spark_dataframe(spark, options):
    events = {"process": list("aabb"), "kind": ["send", "send", "deliver", "deliver"], "id": [1, 2, 2, 1]}
    frame = spark.createDataFrame(pa.table(events | {"time": [1, 2, 3, 3], "tick": [1, 2, 3, 4]}))
    with pytest.raises(UsageError, match='sort the DataFrame and give order="lines"'):
        precede.audit(frame, **options)
    with pytest.raises(UsageError, match="name it with field="):
        precede.audit(frame.drop("time"), order="time", **options)
    assert "name a finer time" in precede.audit(frame, order="time", **options).as_json()["answer"]
    finer = options | {"field": options.get("field", {}) | {"time": "tick"}}
    assert precede.audit(frame, order="time", **finer).exit_code == 12
    assert precede.audit(frame.sort("tick"), order="lines", **options).exit_code == 12
