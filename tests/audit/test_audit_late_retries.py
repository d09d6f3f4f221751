"""`--allow-repeats` does not take a retry that came too late for a harmless duplicate."""

import json
from pathlib import Path

import pytest

import precede
from tests.common.fixtures.audit_logs import write_log
from tests.common.support.audit_comparison import assert_same, follow

CASES = Path(__file__).parents[1] / "cases" / "logs"
STATUSES, HANDLER = CASES / "servicebus-status.csv", CASES / "servicebus-handler.log"
BY_STATUS = {"sequence": "SequenceNumber", "key": "SessionId", "allow_repeats": True}
BY_PARSER = {"sequence": "seq", "parser": r"number: (?<seq>\d+)", "allow_repeats": True}


def audit_both_ways(monkeypatch, log, **options):
    """Return the exit codes without and with --follow, each once."""
    return {precede.audit(log, **options).exit_code, follow(monkeypatch, log, **options).exit_code}


@pytest.mark.every_change
@pytest.mark.parametrize(("field", "code"), [([], 3), ("status=Status", 3), ("status=", 0)])
def test_an_abandoned_message_that_is_completed_later(monkeypatch, field, code):
    assert audit_both_ways(monkeypatch, STATUSES, field=field, **BY_STATUS) == {code}


def test_the_advice_to_log_ok_or_failed_gives_a_verdict(tmp_path):
    log = write_log(tmp_path, STATUSES.read_text().replace("Abandoned", "failed").replace("Completed", "ok"))
    assert precede.audit(log, field="status=Status", **BY_STATUS).exit_code == 12


@pytest.mark.parametrize(
    ("name", "first", "again", "code"),
    [
        ("status", "defer", "complete", 3),
        ("status", "LockLost", "Erledigt", 3),
        ("disposition", "released", "accepted", 3),
        ("msg", "gave up", "job done", 3),
        ("status", "Completed", "Completed", 0),
        ("status", "Completed", "Duplicate", 0),
        ("status", "paid", "paid", 0),
        ("eventType", "MessageAbandoned", "MessageCompleted", 3),
        ("Operation", "Abandon", "Complete", 3),
        ("Settled", "Abandoned", "Completed", 3),
        ("Disposition", "Abandoned (try 1)", "Completed", 3),
        ("ack", 0, 1, 3),
        ("handled", "Abandoned", "yes", 3),
        ("status", None, "Completed", 3),
        ("committed", False, True, 3),
        ("requeued", True, False, 3),
        ("code", 500, 200, 3),
        ("committed", True, False, 0),
        ("redelivered", False, True, 0),
        ("ack", 1, 0, 0),
        ("eventType", "MessageCompleted", "MessageSkipped", 0),
        ("thread", "main", "pool", 0),
        ("latency_ms", 5, 7, 0),
        ("status", 0, 1, 3),
        ("status", 200, 204, 0),
        ("rows_written", 200, 1, 3),
        ("skipped", True, False, 3),
        ("will_retry", True, False, 3),
        ("reason", "row 7 is locked", "stored as row 7", 3),
        ("stored_as", None, 17, 3),
    ],
)
def test_only_a_known_success_makes_a_different_repeat_harmless(tmp_path, monkeypatch, name, first, again, code):
    attempts = (0, again), (1, first), (2, again), (1, again)
    records = [{"seq": n, "message_id": f"m{n}", name: word} for n, word in attempts]
    records = [record | {"shop": "north"} for record in records]  # a word that stays the same is harmless
    log = write_log(tmp_path, "".join(json.dumps(record) + "\n" for record in records))
    assert audit_both_ways(monkeypatch, log, sequence="seq", allow_repeats=True) == {code}


@pytest.mark.external
@pytest.mark.parametrize(("first", "code"), [("row 7 is locked", 3), ("Done", 0)])
def test_spark_compares_the_other_fields_of_a_repeat(tmp_path, spark, first, code):
    log = write_log(tmp_path, f"key,offset,reason\na,1,{first}\na,2,stored as row 8\na,1,stored as row 7\n")
    assert assert_same(log, spark, sequence="offset", allow_repeats=True)["exit_code"] == code


@pytest.mark.parametrize(("allow_repeats", "code"), [(True, 0), (False, 3)])
def test_a_possible_retry_in_time_is_no_violation(tmp_path, monkeypatch, allow_repeats, code):
    log = write_log(tmp_path, "offset,status\n1,Abandoned\n1,Completed\n2,Completed\n")
    assert audit_both_ways(monkeypatch, log, sequence="offset", allow_repeats=allow_repeats) == {code}


def test_the_retry_may_be_at_another_replica_or_in_the_next_file(tmp_path, monkeypatch):
    log = write_log(tmp_path, "offset,status,pod\n1,Abandoned,a\n2,Completed,a\n1,Completed,b\n")
    assert audit_both_ways(monkeypatch, log, sequence="offset", allow_repeats=True) == {3}
    texts = {"a.csv": "offset,status\n1,Abandoned\n2,Completed\n", "b.csv": "offset,status\n1,Completed\n3,Completed\n"}
    logs = [write_log(tmp_path, text, name) for name, text in texts.items()]
    assert precede.audit(logs, sequence="offset", allow_repeats=True).exit_code == 3


@pytest.mark.slow
@pytest.mark.parametrize(("field", "code"), [([], 3), ("status=", 0)])
def test_an_error_line_that_the_parser_passes_over(monkeypatch, field, code):
    assert audit_both_ways(monkeypatch, HANDLER, field=field, **BY_PARSER) == {code}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("line", "code"),
    [
        ("WARN lock lost", 3),
        ("INFO job 1 was abandoned", 3),
        ("java.lang.IllegalStateException: closed", 3),
        ("ERROR at number: 1", 3),
        ("E0719 18:08:52.303 1 h.go:9] could not store job 1", 3),
        ("INFO statistics: errors=0", 0),
    ],
)
def test_other_lines_that_may_report_a_failure(tmp_path, monkeypatch, line, code):
    log = write_log(tmp_path, f"number: 1\n{line}\nnumber: 2\nnumber: 1\n")
    assert audit_both_ways(monkeypatch, log, **BY_PARSER) == {code}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("start", "code"),
    [("1 ok", 0), ("1 failed\nERROR elsewhere", 12), ("1 ok\nERROR it was abandoned", 3)],
)
def test_a_captured_status_speaks_only_for_its_line(tmp_path, start, code):
    log = write_log(tmp_path, f"{start}\n2 ok\n1 ok\n")
    assert precede.audit(log, **BY_PARSER | {"parser": r"(?<seq>\d) (?<status>\w+)"}).exit_code == code


@pytest.mark.slow
@pytest.mark.parametrize(("rest", "code"), [("", 0), (", abandoned it", 3)])
def test_a_captured_level_does_not_hide_the_rest_of_the_line(tmp_path, rest, code):
    log = write_log(tmp_path, f"INFO 1{rest}\nINFO 2\nINFO 1\n")
    assert precede.audit(log, **BY_PARSER | {"parser": r"(?<level>\w+) (?<seq>\d)"}).exit_code == code


def test_an_error_line_between_json_records(tmp_path, monkeypatch):
    log = write_log(tmp_path, '{"offset": 1}\nERROR lock lost\n{"offset": 2}\n{"offset": 1}\n')
    assert audit_both_ways(monkeypatch, log, sequence="offset", allow_repeats=True) == {3}
