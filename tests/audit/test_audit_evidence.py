"""An audit holds only if it compared an ordered pair, and otherwise names the cause. Exit code 3 means incomplete."""

import json
from pathlib import Path

import pyarrow as pa
import pytest
from pyarrow import parquet

import precede
from precede.checker.api.log_audit import AuditOptions
from precede.checker.audit.follow import stream
from precede.checker.audit.order.evidence import CAUSES
from precede.checker.audit.tables import PARTS
from precede.checker.support.formats.audit import AUDIT
from precede.checker.support.verdicts import EXIT_CODES
from tests.common.fixtures.audit_logs import write_log
from tests.common.fixtures.audit_spans import B_THEN_A, CREATED, ORDERED_PAIR, A, B, span
from tests.common.oracles.keyed_reference import to_ndjson

CASES = Path(__file__).parents[1] / "cases" / "logs"


def events(text):
    """Convert "process verb id [name=value ...]; ..." to NDJSON."""
    lines = (line.split() for line in text.split(";"))
    return to_ndjson(
        {"process": process, "event": verb, "id": id, **dict(pair.split("=") for pair in pairs)}
        for process, verb, id, *pairs in lines
    )


def follow(log, **options):
    """Follow a log to its end, and return the exit code and the last line."""
    given, lines = AuditOptions(logs=(str(log),), **options), []
    reading, rules = given.build_read_options(), given.build_rules()
    return EXIT_CODES[stream.follow([log.read_bytes()], "log", reading, 100, lines.append, rules)], lines[-1]


IN_ORDER = "s send x k=9; s send y k=9; c consume x; c consume y"
KEY = {"key": "k"}
LOGS_BY_CAUSE = {
    "distinct-keys": (events("s send a k=1; s send b k=2; c consume b; c consume a"), KEY),
    "keyless": (events("s send a k=1; s send b; c consume b; c consume a"), KEY),
    "unordered-keys": (events("s send a k=1; s send b k=2; t send d k=1; c consume b; c consume a; c consume d"), KEY),
    "processes": (events("s send a k=1; s send b k=1; left consume b; right consume a"), KEY),
    "replicas": (events("s send a; s send b; job-1 consume b; job-2 consume a"), {}),
    "failed": (events("s send a; s send b; c consume a; c consume b status=error"), {}),
    "concurrent": (
        span("s", "SERVER", "e", 1, 10) + span("s", "SERVER", "f", 1, 10) + span("s", "PRODUCER", "a", 2, 9, "e")
        + span("s", "PRODUCER", "b", 3, 5, "f") + B_THEN_A,
        {},
    ),
    "batches": (A + B + span("c", "CONSUMER", "1", 50, links="ba"), {}),
    "unhandled": (
        A + B + span("c", "CONSUMER", "1", 5, links="b", op="receive") + span("c", "CONSUMER", "2", 9, links="a"), {}
    ),
    "unmatched": (span("s", "CONSUMER", "d", 0) + A + span("c", "CONSUMER", "1", 5, links="a"), {}),
    "undelivered": (events("s send a; s send b; c consume b"), {}),
    "local": (events("s send a; s consume a; t send b; t consume b"), {}),
    "different-consumers": (events("s send a; c consume a; c send b; s consume b"), {}),
    "many-senders": (events(";".join(f"P{n} send m{n}; c consume m{n}" for n in range(21))), {}),
}  # fmt: skip


@pytest.mark.parametrize("cause", LOGS_BY_CAUSE)
def test_a_log_without_a_pair_is_incomplete_and_names_its_cause(tmp_path, cause):
    text, options = LOGS_BY_CAUSE[cause]
    log = write_log(tmp_path, text)
    found = precede.audit(log, **options).as_json()
    assert (found["exit_code"], found["evaluated"], found["executions"][0]["why_no_pairs"]) == (3, 0, cause)
    note = f"nothing was checked: {CAUSES[cause].reason.format(key='k')}; {CAUSES[cause].remedy}"
    assert found["answer"] == f"incomplete: {note}"
    code, last_line = follow(log, **options)
    assert code == 3 and last_line.endswith(note)


@pytest.mark.parametrize(("more", "cause"), [("", "distinct-keys"), ("; t send x k=0; c consume x", "unordered-keys")])
def test_hundreds_of_keys_are_blamed_as_a_few_are(tmp_path, more, cause):
    log = write_log(tmp_path, events(";".join(f"s send m{n} k={n}; c consume m{n}" for n in range(260)) + more))
    assert precede.audit(log, **KEY).as_json()["executions"][0]["why_no_pairs"] == cause


def test_every_cause_is_tested_and_documented():
    assert CAUSES.keys() - LOGS_BY_CAUSE.keys() == {"clocked-exchange", "unrelated"}  # these hold, and are tested below
    manual = (Path(__file__).parents[2] / "docs" / "guides" / "auditing.md").read_text("utf-8")
    assert all(f"`{code}`" in manual and code in AUDIT.fields["executions[].why_no_pairs"] for code in CAUSES)


def test_a_batch_of_sends_is_no_evidence_either(tmp_path):
    log = write_log(tmp_path, CREATED + span("s", "CLIENT", "d", 5, links="ab", op="publish") + B_THEN_A)
    assert precede.audit(log).as_json()["executions"][0]["why_no_pairs"] == "batches"


@pytest.mark.parametrize("order", [None, "lines", "time"])
@pytest.mark.parametrize(
    ("name", "key", "said"),
    [
        ("reversed.csv", "message_id", "no two messages have the same `message_id`"),
        ("key-differs.csv", "customer", "different keys at their send and their delivery"),
    ],
)
def test_a_key_that_separates_the_reversed_messages(name, key, said, order):
    found = precede.audit(CASES / name, key=key, order=order).as_json()
    assert (found["exit_code"], found["executions"][0]["verdict"]) == (3, "incomplete") and said in found["answer"]
    code, last_line = follow(CASES / name, key=key, order=order)
    assert code == 3 and said in last_line
    assert precede.audit(CASES / "reversed.csv", key="customer", order=order).exit_code == 12


def test_a_send_inside_a_receive_span_follows_its_delivery():
    assert precede.audit(CASES / "receive-wraps-send.json", key="messaging.conversation_id").keys["early"] == ["o1"]


KEYED_PAIR = span("s", "PRODUCER", "e", 7, k="9") + span("s", "PRODUCER", "f", 9, k="9")
KEYED_PAIR += span("c", "CONSUMER", "3", 20, links="e") + span("c", "CONSUMER", "4", 30, links="f")


@pytest.mark.parametrize(
    "text",
    [
        events(f"{IN_ORDER}; s send a k=ANNA; c consume a k=Anna"),
        events(f"{IN_ORDER}; s send a; c consume a k=ANNA; d consume a k=Anna"),
        events(f"{IN_ORDER}; s send a k=ANNA; c receive a k=Anna; c consume a"),
        KEYED_PAIR + span("s", "PRODUCER", "a", 1, k="ANNA") + span("c", "CONSUMER", "1", 5, links="a", k="Anna"),
    ],
    ids=["send and delivery", "two deliveries", "receipt", "spans"],
)
def test_a_message_with_two_keys_is_not_checked_although_others_are(tmp_path, text):
    log = write_log(tmp_path, text)
    found = precede.audit(log, key="k").as_json()
    (problem,) = found["executions"][0]["problems"]
    assert (found["exit_code"], found["evaluated"], problem["code"]) == (3, 1, "two-keys")
    assert "ANNA" in problem["text"] and "Anna" in problem["text"]
    assert follow(log, key="k")[0] == 3 and precede.audit(log).holds


def test_a_partition_is_one_key_under_both_names_of_its_topic(tmp_path):
    sends = "s send a topic=exchange partition=1; s send b topic=exchange partition=1; "
    log = events(sends + "c consume a topic=queue partition=1; c consume b topic=queue partition=1")
    assert precede.audit(write_log(tmp_path, log), key="partition").holds


@pytest.mark.parametrize("options", [{}, KEY])
def test_a_small_complete_log_of_unrelated_messages_holds_and_says_why(tmp_path, options):
    log = write_log(tmp_path, events("s send a k=1; t send b k=1; c consume b; c consume a"))
    why = "holds: nothing to compare (0 ordered pairs), because the log is complete and no two of its messages are"
    why += " causally related"
    why += "; not compared: 1 pair of one key whose sends have no causal order" if options else ""
    result = precede.audit(log, **options)
    assert result.holds and result.as_json()["answer"] == why
    assert follow(log, **options) == (0, why)


def test_a_log_with_one_message_says_that_there_was_nothing_to_compare(tmp_path):
    result = precede.audit(write_log(tmp_path, events("s send a; c consume a")))
    assert result.holds and result.as_json()["answer"].startswith("holds: nothing to compare")


def test_a_short_exchange_with_only_clocks_is_incomplete():
    found = precede.audit(Path(__file__).parents[1] / "data" / "logs" / "lab.log").as_json()
    assert found["exit_code"] == 3 and "vector clocks alone" in found["answer"]


def test_a_field_that_makes_each_message_an_execution_is_no_excuse(tmp_path):
    log = write_log(tmp_path, events("s send a run=1; s send b run=2; c consume b run=2; c consume a run=1"))
    assert precede.audit(log).exit_code == follow(log)[0] == 3
    assert precede.audit(log, field="execution=").exit_code == 12


def test_another_execution_does_not_make_up_for_hidden_pairs(tmp_path):
    good = write_log(tmp_path, events(IN_ORDER), "good.ndjson")
    hidden = write_log(tmp_path, LOGS_BY_CAUSE["distinct-keys"][0], "hidden.ndjson")
    short = write_log(tmp_path, LOGS_BY_CAUSE["different-consumers"][0], "short.ndjson")
    assert "in hidden.ndjson, no two messages" in precede.audit([good, hidden], key="k").as_json()["answer"]
    result = precede.audit([good, short], separate=True)
    assert result.holds and "; not compared: 1 execution without an ordered pair" in result.as_json()["answer"]


def test_holds_counts_the_receive_spans_without_a_handler(tmp_path):
    lines = span("c", "CONSUMER", "1", 5, links="b", op="receive") + span("c", "CONSUMER", "2", 9, links="a")
    answer = precede.audit(write_log(tmp_path, A + B + lines + ORDERED_PAIR)).as_json()["answer"]
    assert "not compared: 1 receive span whose message is never handled" in answer


SKIPPED = A + B + span("c", "CONSUMER", "1", 5, links="a", op="receive") + span("c", "CONSUMER", "2", 9, links="b")


@pytest.mark.parametrize(
    "text", [(CASES / "received-not-processed.json").read_text(), SKIPPED + ORDERED_PAIR], ids=["alone", "with a pair"]
)
def test_a_message_that_is_received_and_then_skipped_is_a_problem(tmp_path, text):
    log = write_log(tmp_path, text)
    found = precede.audit(log).as_json()
    (problem,) = found["executions"][0]["problems"]
    assert (found["exit_code"], problem["code"], follow(log)[0]) == (3, "never-handled", 3)


@pytest.mark.parametrize(("first", "second", "code"), [("a", "b", 0), ("b", "a", 3)])
def test_keys_that_differ_in_case_matter_only_if_they_hide_a_reversal(tmp_path, first, second, code):
    text = f"{IN_ORDER}; s send a k=Anna; s send b k=ANNA; c consume {first}; c consume {second}"
    log = write_log(tmp_path, events(text))
    assert precede.audit(log, **KEY).exit_code == follow(log, **KEY)[0] == code


@pytest.mark.parametrize("later", [0, 120])  # 120 more messages push the lost one out of the window
@pytest.mark.parametrize(("delivered", "code"), [("a", 0), ("b", 12)])
def test_follow_finds_a_message_that_arrived_and_was_skipped(tmp_path, delivered, code, later):
    lines = ["s send a; s send b; c receive a; c receive b", f"c deliver {delivered}"]
    lines += [f"t send m{n}; d receive m{n}; d deliver m{n}" for n in range(2 + later)]
    log = write_log(tmp_path, events(";".join(lines)))
    assert precede.audit(log).exit_code == follow(log)[0] == code


def test_a_model_that_was_asked_nothing_is_not_followed(tmp_path):
    log = write_log(tmp_path, events("s send a; s send b; s consume a; s consume b; t send d; t consume d"))
    found = precede.audit(log, model="ks").as_json()
    assert (found["exit_code"], found["evaluated"], found["executions"][0]["model"]["evaluated"]) == (3, 1, 0)
    assert precede.audit(write_log(tmp_path, LOGS_BY_CAUSE["replicas"][0]), model="ks").exit_code == 3


def store_as_before_version_0_6(folder):
    """Rewrite the results in an --out folder as the releases before 0.6 stored them: as holding, without a cause."""
    (part,) = (folder / "parts").iterdir()
    rows = parquet.read_table(part).to_pylist()
    for row in rows:
        document = json.loads(row["document"]) | {"verdict": "synchronous", "problems": [], "problem_counts": {}}
        del document["why_no_pairs"]
        row |= {"document": json.dumps(document), "problems": []}
    parquet.write_table(pa.Table.from_pylist(rows, PARTS), part)
    inputs = json.loads((folder / "audit.json").read_text())
    del inputs["origin"], inputs["user_code"]
    (folder / "audit.json").write_text(json.dumps(inputs))


@pytest.mark.parametrize(
    ("text", "options", "code"),
    [
        (events(IN_ORDER), {}, 0),
        (LOGS_BY_CAUSE["replicas"][0], {}, 3),
        (events(f"{IN_ORDER}; s send a k=1; c consume a k=2"), KEY, 3),
    ],
    ids=["with pairs", "without pairs", "two keys"],
)
def test_a_stored_holds_without_evidence_is_audited_again(tmp_path, text, options, code):
    log, out = write_log(tmp_path, text), tmp_path / "out"
    precede.audit(log, out=out, **options)
    store_as_before_version_0_6(out)
    for taken in (0, 1):
        found = precede.audit(log, out=out, **options).as_json()
        assert (found["exit_code"], found["taken_from_out"], found["executions_total"]) == (code, taken, 1)


@pytest.mark.parametrize("field", ["key", "partition_key", "order_id", "account_id", "partition", "colour"])
def test_a_key_is_suggested_for_the_names_that_the_manual_gives(tmp_path, field):
    log = write_log(tmp_path, events(f"s send a {field}=1; s send b {field}=2; c consume b; c consume a"))
    assert (f"--key {field}" in " ".join(str(precede.audit(log)).split())) == (field != "colour")
