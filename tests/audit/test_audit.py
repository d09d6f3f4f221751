"""End-to-end tests of `precede audit`, which checks a log for causal-order violations.

The inputs are public ShiViz logs, generated logs with planted violations, and precede's own traces, whose verdict is
compared with one computed from the checker's causal pasts.

The verdict is the strongest order that the run satisfies: "synchronous", "causal", "fifo" or "none". Exit code 12 means
violated, and 3 incomplete. In the log `TRIANGLE`, process a sends m1 to c and m2 to b; b then sends m3, which c
delivers early, before the late m1. A crown is a cycle of messages that shows that a run is not synchronous.
"""

import json
import shutil
from pathlib import Path

import pyarrow as pa
import pytest
from pyarrow import parquet

from precede import audit
from precede.checker.audit import log_generator, runner, totals
from precede.checker.audit.readers.shiviz import KNOWN_PARSERS
from precede.checker.audit.readers.sources import ReadOptions
from precede.checker.core.bounds import Bounds
from precede.checker.core.causal_past import Past, Sent
from precede.checker.core.trace.file import write_trace
from tests.common.fixtures.audit_logs import TRIANGLE, run_audit, write_log
from tests.common.fixtures.schedules import random_trace, triangle_trace

DATA = Path(__file__).parents[1] / "data"
PUBLIC_LOGS = {  # execution: events, processes, messages, verdict
    "chord.log": (1235, 8, 535, "incomplete"),
    "ewd998-first.log: 78 actions (EWD998Chan!EWD998!terminationDetected)": (77, 7, 18, "causal"),
    "facebook-multiple.log: Execution #1": (47, 4, 23, "synchronous"),
    "facebook-multiple.log: Execution #2": (41, 4, 20, "synchronous"),
    "reliable-broadcast.log": (116, 4, 48, "causal"),
    "simple-reliable-broadcast.log": (39, 3, 16, "causal"),
    "simpledb.log": (509, 5, 88, "incomplete"),
}


@pytest.mark.slow
def test_the_public_logs_are_recognised_and_give_the_expected_counts(capsys):
    code, found = run_audit(capsys, *sorted(DATA.glob("*.log")))
    sizes = {e["execution"]: (e["events"], e["processes"], e["messages"], e["verdict"]) for e in found["executions"]}
    assert code == 3 and sizes == PUBLIC_LOGS
    doubted = [e["problem_counts"] for e in found["executions"] if e["problem_counts"]]
    assert doubted == [{"nothing-new": 99}, {"nothing-new": 44}]  # receipts that the clocks do not explain
    assert run_audit(capsys, DATA / "simpledb.log", "--other", "received")[1]["executions"][0]["verdict"] == "causal"
    assert all("do not show" in e["notes"][0] for e in found["executions"])


def test_a_guessed_an_explicit_and_a_named_parser_give_the_same_result(capsys):
    guessed = run_audit(capsys, DATA / "facebook-multiple.log")
    expression, delimiter = KNOWN_PARSERS["facebook"]
    given = run_audit(capsys, DATA / "facebook-multiple.log", "--parser", expression, "--delimiter", delimiter)
    named = run_audit(capsys, DATA / "facebook-multiple.log", "--parser", "facebook")
    assert guessed[1]["executions"] == given[1]["executions"] == named[1]["executions"]


def test_the_triangle_is_reported_with_its_chain_delay_and_costs(capsys, tmp_path):
    log = write_log(tmp_path, TRIANGLE)
    code, found = run_audit(capsys, log)
    assert code == 12
    (execution,) = found["executions"]
    assert execution["verdict"] == "fifo" and execution["well_formed"] and execution["early_deliveries"] == 1
    pair = execution["causal_pair"]
    assert (pair["late"], pair["early"], pair["process"], pair["smallest"]) == ("m1", "m3", "c", True)
    assert [link["message"] for link in pair["chain"]] == ["m2"]
    lines = [pair[name]["line"] for name in ("late_sent", "early_sent", "early_delivered", "late_delivered")]
    assert lines == [1, 4, 5, 7]
    assert execution["delays"] == {
        "held": 1, "held_for_ever": 0, "events_total": 2, "events_most": 2, "time_total": 2.5, "time_most": 2.5
    }  # fmt: skip
    assert execution["crown"]["size"] == 2
    costs = execution["control_information"]
    assert {name: cost["held"] for name, cost in costs.items()} == dict.fromkeys(("ks", "rst", "ses", "jang"), 1)
    assert (costs["rst"]["bytes_total"], costs["rst"]["copies"]) == (3 * 36, 3)
    assert execution["violations"][0]["held_events"] == 2


@pytest.mark.parametrize(("key", "is_smallest", "words"), [(None, True, "the smallest"), ("cart", False, "an")])
def test_an_example_is_called_the_smallest_only_if_that_is_known(tmp_path, key, is_smallest, words):
    result = audit(write_log(tmp_path, TRIANGLE.replace("}", ', "cart": 1}')), key=key)
    assert result.as_json()["executions"][0]["causal_pair"]["smallest"] == is_smallest
    assert f"not causal; {words} example:" in str(result)


@pytest.mark.parametrize("zone", ["", "Z", "+02:00"])
def test_times_may_be_dates(capsys, tmp_path, zone):
    rows = [json.loads(line) for line in TRIANGLE.splitlines()]
    for row in rows:
        row["time"] = f"2024-02-29T10:00:{row['time']:04.1f}{zone}"
    lines = [json.dumps(row) for row in rows]
    for log in ("\n".join(lines), "\n".join([*lines, "broken"])):  # by Arrow, and line by line
        _, found = run_audit(capsys, write_log(tmp_path, log))
        assert found["executions"][0]["delays"]["time_total"] == 2.5


def test_planted_violations_are_found_and_none_is_invented(capsys, tmp_path):
    for name in ("x.ndjson", "x.parquet"):
        log = tmp_path / name
        log_generator.write_log(log, log_generator.generate_traffic(60_000, 16, 3, 80, seed=7))
        planted = [json.loads(line) for line in (tmp_path / f"{name}.planted").read_text().splitlines()]
        assert len(planted) == 80 and sum(p["fifo"] for p in planted) == 40
        code, found = run_audit(capsys, log, "--out", tmp_path / f"out-{name}")
        assert code == 12 and found["executions"][0]["early_in_channel"] == 40
        violations = parquet.read_table(tmp_path / f"out-{name}" / "violations.parquet").to_pylist()
        assert {(v["early"], v["late"], v["process"], v["fifo"], v["early_line"]) for v in violations} == {
            (p["early"], p["late"], p["process"], p["fifo"], p["line"]) for p in planted
        }
        assert len(violations) == 80


def test_traffic_without_planted_violations_has_none(capsys, tmp_path):
    log_generator.write_log(tmp_path / "x.ndjson", log_generator.generate_traffic(60_000, 16, 3, 0, seed=8))
    code, found = run_audit(capsys, tmp_path / "x.ndjson")
    assert code == 0 and found["executions"][0]["verdict"] == "causal"


def test_integer_ids_give_the_same_result_in_ndjson_and_parquet(capsys, tmp_path):
    rows = [json.loads(line) for line in TRIANGLE.splitlines()]
    numbers = {"a": 1, "b": 2, "c": 3, "m1": 11, "m2": 12, "m3": 13}
    for row in rows:
        row.update({k: numbers[row[k]] for k in ("process", "message") if k in row})
        row["destinations"] = [numbers[d] for d in row["destinations"]] if "destinations" in row else None
    lines = run_audit(capsys, write_log(tmp_path, "\n".join(json.dumps(row) for row in rows), "log"))
    parquet.write_table(pa.Table.from_pylist(rows), tmp_path / "log.parquet")
    columns = run_audit(capsys, tmp_path / "log.parquet")
    for code, found in (lines, columns):
        assert code == 12
        pair = found["executions"][0]["causal_pair"]
        assert (pair["late"], pair["early"], pair["process"]) == ("11", "13", "3")


def test_logs_of_single_processes_are_joined_into_one_execution(capsys, tmp_path):
    lines = TRIANGLE.splitlines(keepends=True)
    logs = [write_log(tmp_path, "".join(x for x in lines if f'"process": "{p}"' in x), f"{p}.ndjson") for p in "cba"]
    code, found = run_audit(capsys, *logs, "--together", "run")
    assert code == 12 and found["executions"][0]["execution"] == "run"
    assert found["executions"][0]["causal_pair"]["late_sent"]["file"].endswith("a.ndjson")
    separate_code, found = run_audit(capsys, *logs)
    assert separate_code == 12 and [e["execution"] for e in found["executions"]] == [f"{tmp_path.as_posix()}/*.ndjson"]
    renamed = [log.rename(tmp_path / f"{i}.log") for i, log in enumerate(logs)]
    assert run_audit(capsys, *renamed)[0] == 12  # apart, the receipts would lack their sends
    separate_code, found = run_audit(capsys, *renamed, "--separate")
    assert separate_code == 3 and len(found["executions"]) == 3 and "--together" in found["answer"]


def test_our_own_traces_are_logs(capsys, tmp_path):
    trace = triangle_trace(tmp_path)
    write_trace(trace, tmp_path / "x.json")
    code, found = run_audit(capsys, tmp_path / "x.json")
    pair = found["executions"][0]["causal_pair"]
    assert code == 12
    assert (pair["late"], pair["early"], pair["process"], pair["late_delivered"]) == ("1.1", "2.1", "3", None)


@pytest.mark.parametrize(
    "model",
    ["null", pytest.param("rst", marks=pytest.mark.fuzz), pytest.param("ks-lookahead", marks=pytest.mark.fuzz)],
)
def test_the_audit_of_a_random_trace_agrees_with_the_checkers_causal_pasts(capsys, tmp_path, model):
    verdicts = set()
    for seed in range(12):
        trace = random_trace(model, Bounds(3, 6), 25, seed)
        write_trace(trace, tmp_path / "x.json")
        code, _ = run_audit(capsys, tmp_path / "x.json")
        is_violated = not satisfies_causal_order(trace)
        assert code == (12 if is_violated else 0), seed
        verdicts.add(code)
    assert verdicts == ({0, 12} if model == "null" else {0})


def satisfies_causal_order(trace):
    """Return whether the trace satisfies CausalOrder, by the checker's own causal pasts."""
    pasts, sent, delivered = {}, {}, {p: set() for p in range(1, 4)}
    for step in trace.steps:
        if step.is_send:
            before = pasts.get(step.process, Past())
            sent[step.id] = Sent(step.message, before)
            pasts[step.process] = before.after_send(step.message)
        for message, at in step.delivered:
            if sent[message].past.to(at) - delivered[at]:
                return False
            delivered[at].add(message)
            pasts[at] = pasts.get(at, Past()).after_delivery(sent[message], at)
    return True


def test_message_ids_reveal_a_violation_that_clocks_hide(capsys, tmp_path):
    text = "a {'a':1} send m1 to b\na {'a':2} send m2 to b\nb {'b':1,'a':2} deliver m2\nb {'b':2,'a':2} deliver m1\n"
    log = write_log(tmp_path, text.replace("'", '"'), "x.log")
    clocks = r"(?<host>\S*) (?<clock>{.*}) (?<event>.*)"
    ids = r"(?<host>\S*) (?<clock>{.*}) (?<event>(?<kind>\w+) (?<message>\w+)( to (?<to>.*))?)"
    assert run_audit(capsys, log, "--parser", clocks)[0] == 12  # the texts have the ids
    code, found = run_audit(capsys, log, "--parser", ids)
    (execution,) = found["executions"]
    assert code == 12 and execution["fifo_pair"]["late"] == "m1" and execution["well_formed"]
    write_log(tmp_path, text.replace("'", '"').replace('{"b":2', '{"b":4'), "x.log")
    _, found = run_audit(capsys, log, "--parser", ids)
    assert found["executions"][0]["problem_counts"] == {"gap": 1}


def test_an_export_for_shiviz_is_read_again_with_the_same_class(capsys, tmp_path):
    log_generator.write_log(tmp_path / "x.ndjson", log_generator.generate_traffic(800, 5, 2, 0, seed=3))
    code, first = run_audit(capsys, tmp_path / "x.ndjson", "--out", tmp_path / "out")
    (export,) = (tmp_path / "out" / "shiviz").glob("*.log")
    again, second = run_audit(capsys, export)
    assert code == again == 0
    assert second["executions"][0]["messages"] == first["executions"][0]["messages"]
    assert second["executions"][0]["verdict"] == first["executions"][0]["verdict"] == "causal"


def test_files_in_a_folder_that_are_not_logs_are_skipped(capsys, tmp_path):
    (tmp_path / "logs").mkdir()
    write_log(tmp_path, TRIANGLE, "logs/x.ndjson")
    write_log(tmp_path, "# What is here\n", "logs/README.md")
    code, found = run_audit(capsys, tmp_path / "logs", tmp_path / "logs" / "x.ndjson")
    assert code == 12 and found["executions_total"] == 1 and found["problems_total"] == 0
    assert "README.md" in found["notes"][0]


def test_the_expression_in_the_first_line_of_a_log_is_used(capsys, tmp_path):
    text = (
        '(?<clock>{.*}) @(?<host>\\S+) (?<event>.*)\n^--- (?<trace>.*)$\n--- one\n{"a":1} @a x\n--- two\n{"b":1} @b y\n'
    )
    code, found = run_audit(capsys, write_log(tmp_path, text, "own.log"))
    assert code == 3 and [e["execution"] for e in found["executions"]] == ["own.log: one", "own.log: two"]


def test_every_problem_that_can_be_reported_is_in_the_reference():
    from precede.checker.audit.problem_codes import PROBLEM_CODES

    page = (Path(__file__).parents[2] / "docs" / "guides" / "auditing.md").read_text()
    assert [code for code in PROBLEM_CODES if f"| `{code}` |" not in page] == []


def test_an_output_folder_of_an_earlier_version_is_audited_again(capsys, tmp_path):
    out, log = shutil.copytree(DATA / "audit", tmp_path / "out"), DATA / "logs" / "time-nan.ndjson"
    identity = json.loads((out / "audit.json").read_text())
    identity["logs"][0] |= {"path": str(log), "bytes": log.stat().st_size, "changed": log.stat().st_mtime_ns}
    (out / "audit.json").write_text(json.dumps(identity))
    code, found = run_audit(capsys, log, "--out", out, "--html", tmp_path / "page.html")
    assert (code, found["verdict"], found["taken_from_out"], found["events_total"]) == (12, "fifo", 0, 6)


def test_the_order_of_many_executions_does_not_decide_which_are_shown(tmp_path, monkeypatch):
    """Spark takes executions by name, and one process in the order of the log."""
    monkeypatch.setattr(totals, "MAX_DOCUMENTS", 2)
    events = [("a", "send", "x"), ("a", "send", "y"), ("b", "deliver", "y"), ("b", "deliver", "x")]
    for names in ("pqrstu", "utsrqp"):
        records = ({"run": name, "process": p, "event": kind, "id": id} for name in names for p, kind, id in events)
        request = runner.AuditRequest(
            [write_log(tmp_path, "\n".join(map(json.dumps, records)))], ReadOptions(), traces=2
        )
        result = runner.run_audit(request, lambda text: None)
        assert [document["execution"] for document in result.documents] == ["p", "q"]
        assert {name: len(traces) for name, traces in result.traces.items()} == {"p": 2}


@pytest.mark.parametrize(("near", "far", "steps"), [(0, 0, 4), (6, 0, 16), (7, 0, 4), (1, 900, 6), (1, 1100, 4)])
def test_a_diagram_has_all_events_around_its_violation_or_none(tmp_path, near, far, steps):
    """`near` messages pass between the processes of the violation, and meanwhile `far` ones between two others."""
    between = [("b", "send", f"m{n}") for n in range(near)]
    between += [event for n in range(far) for event in (("c", "send", f"f{n}"), ("d", "deliver", f"f{n}"))]
    between += [("a", "deliver", f"m{n}") for n in range(near)]
    events = [("a", "send", "x"), ("a", "send", "y"), *between, ("b", "deliver", "y"), ("b", "deliver", "x")]
    records = ({"process": p, "event": kind, "id": id, "time": time} for time, (p, kind, id) in enumerate(events))
    trace = audit(write_log(tmp_path, "\n".join(map(json.dumps, records)))).trace
    assert len(trace.steps) == steps
