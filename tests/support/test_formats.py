"""Tests that every JSON document that precede writes has a declared format and meets its strict schema."""

import json
from pathlib import Path

import click
import pytest

from precede.checker.benchmarks import growth
from precede.checker.benchmarks import measurement as benchmark
from precede.checker.cli import cli, run
from precede.checker.core.bounds import Bounds
from precede.checker.output import demo
from precede.checker.support import formats
from tests.common.support.java import needs_java
from tests.common.support.json_validation import find_schema_errors

ROOT = Path(__file__).parents[2]
FORMATS = {name: found for name in dir(formats) if isinstance(found := getattr(formats, name), formats.Format)}
SMALL = Bounds(processes=3, sends=2)


def assert_format(document, expected):
    assert list(document)[:2] == ["format", "version"] and document["format"] == expected.name
    assert find_schema_errors(document) == []


def run_for_json(capsys, *arguments):
    run([*arguments, "--json", "-"])
    return json.loads(capsys.readouterr().out)


def json_commands(group, path=()):
    """The commands that take --json."""
    for name, command in group.commands.items():
        if isinstance(command, click.Group):
            yield from json_commands(command, (*path, name))
        elif any("--json" in parameter.opts for parameter in command.params):
            yield " ".join((*path, name))


def test_every_command_that_writes_json_is_among_these_tests():
    assert set(json_commands(cli)) == {
        "check", "list", "trace replay", "tlc", "demo", "bench", "ablate", "assumptions", "compare",
        "trace validate", "prove", "minimal", "audit", "explore", "query",
        "study claims", "study simulate", "study throughput", "study compare",
        "claims", "trace shrink", "run",
    }  # fmt: skip
    assert set(FORMATS) == {
        "RESULT", "TRACE", "REPLAY", "TLC", "DEMO", "LIST", "BENCH", "ABLATION", "ASSUMPTIONS", "SIZES", "COMPARE",
        "MINIMAL_HEADER", "SILENCE", "TLC_SPEC", "TLA_TRACE",
        "VALIDATION", "RUNS", "PROOFS", "BOUNDED", "MINIMAL", "AUDIT", "EXPLORATION", "LEVEL", "QUERY", "GROWTH",
        "STUDY", "STUDY_CLAIMS", "STUDY_COMPARISON",
        "SIMULATION", "THROUGHPUT", "VERDICTS", "SEEK", "SHRUNK", "THEOREM", "SIZED_THEOREM", "SEQUENCE_AUDIT",
        "LIVE_RUN", "RUNTIME_BENCH", "AUDIT_BENCH", "LIBRARY_BENCH", "FOLLOWED_AUDIT", "WRITTEN_SPEC",
    }  # fmt: skip
    assert len(formats.list_formats()) == len(FORMATS)


def test_check_and_replay_write_their_formats(capsys, tmp_path):
    trace = str(tmp_path / "x.json")
    result = run_for_json(capsys, "check", "rst", "--sends", "2", "--reading", "RST-1b", "--trace", trace)
    assert result["properties"]["CausalOrder"]["trace_length"] and result["labels"]
    assert_format(result, formats.RESULT)
    document = json.loads(Path(trace).read_text())
    assert document["violation"] and any(step["packets"] for step in document["steps"])
    assert_format(document, formats.TRACE)
    assert_format(run_for_json(capsys, "trace", "replay", trace), formats.REPLAY)


def test_the_trace_of_a_scenario_has_a_waiting_copy_and_the_script(capsys, tmp_path):
    trace = str(tmp_path / "x.json")
    scenario = str(ROOT / "tests" / "scenarios" / "triangle.txt")
    run_for_json(
        capsys, "check", "ks", "--scenario", scenario, "--property", write_user_property(tmp_path), "--trace", trace
    )
    document = json.loads(Path(trace).read_text())
    assert document["scenario"] and any(step["waiting"] for step in document["steps"])
    assert_format(document, formats.TRACE)


def write_user_property(folder):
    """Write a property that fails once process 3 delivers: in the triangle, after m3 has waited."""
    (folder / "own.py").write_text("def none_at_3(process, past):\n    return process != 3 or not past.delivered\n")
    return f"{folder / 'own.py'}:none_at_3"


@pytest.mark.external
@needs_java
def test_validation_and_the_runs_of_the_manifest_write_their_formats(capsys, tmp_path):
    trace = str(tmp_path / "x.json")
    run_for_json(capsys, "check", "rst", "--sends", "2", "--reading", "RST-1b", "--trace", trace)
    assert_format(run_for_json(capsys, "trace", "validate", trace), formats.VALIDATION)
    assert_format(run_for_json(capsys, "tlc", "--all", "SES-3c"), formats.RUNS)


@pytest.mark.slow
def test_proofs_write_their_format(capsys):
    document = run_for_json(capsys, "prove", "C-KS-L1", "--seeds", "1")
    assert document["claims"][0]["verdict"] == "proved"
    assert_format(document, formats.PROOFS)


def test_list_writes_its_format(capsys):
    assert_format(run_for_json(capsys, "list"), formats.LIST)


@pytest.mark.slow
def test_the_demonstration_writes_its_format_without_java_too(capsys, tmp_path, monkeypatch, without_java):
    monkeypatch.setattr(demo, "CHECK_BOUNDS", SMALL)
    document = run_for_json(capsys, "demo", "--into", str(tmp_path))
    for result in (*document["checked"], document["broken"]):
        assert_format(result, formats.RESULT)
    assert_format(document, formats.DEMO)


@pytest.mark.slow
@needs_java
def test_tlc_writes_its_format(capsys):
    document = run_for_json(capsys, "tlc", "rst", "--sends", "1", "--states")
    assert document["state_sets"] and document["comparison"]
    assert_format(document["precede"], formats.RESULT)
    assert_format(document, formats.TLC)


def test_a_bounded_check_writes_its_format(capsys):
    document = run_for_json(capsys, "check", "rst", "--engine", "z3", "--steps", "4", "--reading", "RST-1b")
    assert document["properties"]["CausalOrder"]["explanation"]
    assert_format(document, formats.BOUNDED)


def test_the_benchmark_writes_its_format():
    measurements = [benchmark.Measurement("ks", "precede", 10, 20, 0.5, 1000, 2.0)]
    assert_format(benchmark.as_json(measurements, SMALL, [benchmark.Timing("holds")]), formats.BENCH)


def test_formats_are_named_in_one_file_only():
    """The exceptions are the cache file of `--keep`, which only the command that wrote it reads, and a log's own
    format."""
    named = {path.name for path in (ROOT / "checker").rglob("*.py") if '"format": ' in path.read_text()}
    # The runtime is installed alone and may not import the formats, so it names its file of steps itself.
    writers = {"common.py", "result_cache.py", "read_stats.py", "step_records.py"}
    assert named == writers | {"output_kinds.py", "event_log.py"}  # these two only recognise a file by its start


def test_the_manual_names_every_field_of_results_and_traces():
    manual = (ROOT / "docs" / "reference" / "json-formats.md").read_text()
    for found in (formats.RESULT, formats.TRACE):
        assert [name for name in found.fields if "." not in name and f"`{name}`" not in manual] == []
        assert found.name in manual


def test_minimal_writes_its_format(capsys):
    document = run_for_json(capsys, "minimal", "ks", "--processes", "3", "--sends", "1")
    assert document["verdict"] == "holds"
    assert_format(document, formats.MINIMAL)


@pytest.mark.slow
def test_growth_writes_a_row_for_each_engine_and_bound(capsys):
    document = run_for_json(capsys, "bench", "rst", "--sends", "1..2", "--engine", "histories", "--engine", "states")
    assert [(row["sends"], row["engine"], row["objects"]) for row in document["rows"]] == [
        (1, "histories", 24), (1, "states", 25), (2, "histories", 147), (2, "states", 484),
    ]  # fmt: skip
    assert_format(document, formats.GROWTH)


def test_growth_takes_the_median_of_engines_measured_in_turns(monkeypatch):
    calls, seconds = [], iter([3.0, 30.0, 1.0, 10.0, 2.0, 20.0])

    def measured(model, readings, bounds, engine, limit):
        calls.append((bounds.sends, engine))
        return growth.GrowthRow(bounds.sends, engine, "holds", 5, 6, next(seconds), len(calls))

    monkeypatch.setattr(growth, "_measure", measured)
    rows = list(
        growth.measure_growth("rst", (), Bounds(sends=4), ("histories", "states"), 60, print, first=4, rounds=3)
    )
    assert calls == [(4, "histories"), (4, "states")] * 3
    assert [(row.seconds, row.peak_memory_bytes) for row in rows] == [(2.0, 5), (20.0, 6)]
    assert [line[7] for line in growth.table_rows(rows)] == ["factor", "10.0 x", "1.0 x"]


def test_growth_drops_an_engine_that_did_not_finish(monkeypatch):
    calls = []

    def measured(model, readings, bounds, engine, limit):
        calls.append((bounds.sends, engine))
        verdict = "incomplete" if engine == "states" and bounds.sends == 2 else "holds"
        return growth.GrowthRow(bounds.sends, engine, verdict, 5, 6, 1.0, None)

    monkeypatch.setattr(growth, "_measure", measured)
    rows = list(
        growth.measure_growth("rst", (), Bounds(sends=3), ("histories", "states"), 60, print, first=2, rounds=2)
    )
    assert calls == [(2, "histories"), (2, "states"), (2, "histories"), (3, "histories"), (3, "histories")]
    assert [(row.sends, row.engine, row.verdict) for row in rows] == [
        (2, "states", "incomplete"), (2, "histories", "holds"), (3, "histories", "holds"),
    ]  # fmt: skip
    assert [line[7] for line in growth.table_rows(rows)] == ["factor", "", "", ""]


def test_audit_writes_its_report(capsys, tmp_path):
    log = tmp_path / "log.ndjson"
    log.write_text('{"process": "a", "kind": "send", "message": "m", "destinations": ["b"]}\n')
    assert_format(run_for_json(capsys, "audit", str(log)), formats.AUDIT)


def test_verdicts_on_claims_and_readings_write_one_format(capsys):
    for arguments in (["claims", "C-KS-S4"], ["claims", "KS-2a"]):
        document = run_for_json(capsys, *arguments, "--quick", "--check")
        assert document["rows"][0]["evidence"] and document["differences"] == []
        assert_format(document, formats.VERDICTS)


def test_directed_search_and_shrinking_write_their_formats(capsys, tmp_path):
    trace, small = str(tmp_path / "x.json"), str(tmp_path / "y.json")
    document = run_for_json(
        capsys, *["check", "rst", "--search", "directed", "--reading", "RST-1b", "--runs", "200", "--trace"], trace
    )
    assert document["properties"]["CausalOrder"]["trace_length"] == 4
    assert_format(document, formats.SEEK)
    document = run_for_json(capsys, "trace", "shrink", trace, "-o", small)
    assert document["verdict"] == "proved smallest"
    assert_format(document, formats.SHRUNK)
    assert_format(json.loads(Path(small).read_text()), formats.TRACE)


def test_the_sender_starvation_check_writes_its_format(capsys):
    assert_format(run_for_json(capsys, "check", "cykas", "--processes", "2", "--silence", "0"), formats.SILENCE)
