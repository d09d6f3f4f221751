"""Tests that files and folders written by releases still open, and that their commands keep their flags."""

import json
import os
import shlex
import subprocess
import sys
from functools import cache
from pathlib import Path

import jsonschema
import pytest

from precede import read_trace
from precede.checker.cli import cli, run
from tests.common.support.released import copy_samples

FREE_FIELDS = {"tool", "seconds", "processor_seconds", "peak_memory_bytes", "note", "notes", "file"}
"""Fields that may differ between releases: the version, measurements, text for people, and where a source lies."""
COMPARISON_COUNTS = {"calls", "values"}
"""They vary by release and by Python in a theorem. tests/prover/test_branch_comparison.py pins today's."""

RELEASES = [
    "0.5-90b4871",
    "0.5-f77ba0f7",
    "0.7-39dc329b",
    "0.8-5e63e0bb",
    "0.9-adc1aefa",
    "0.10-af6c6dc9",
    "0.11-865e979f",
    "0.12-2b086250",
    "0.13-5302a803",
    "0.14-2bb22f6c",
]
since_second_0_5 = pytest.mark.parametrize("in_copy_of_samples", RELEASES[1:], indirect=True)
since_0_7 = pytest.mark.parametrize("in_copy_of_samples", RELEASES[2:], indirect=True)
since_0_8 = pytest.mark.parametrize("in_copy_of_samples", RELEASES[3:], indirect=True)
since_0_9 = pytest.mark.parametrize("in_copy_of_samples", RELEASES[4:], indirect=True)
since_0_10 = pytest.mark.parametrize("in_copy_of_samples", RELEASES[5:], indirect=True)


@pytest.fixture(autouse=True, params=RELEASES)
def in_copy_of_samples(request, tmp_path, monkeypatch):
    monkeypatch.chdir(copy_samples(request.param, tmp_path / "samples"))


def run_for_json(*arguments):
    run([*arguments, "--json", "new.json"])
    return json.loads(Path("new.json").read_text())


run_once_for_json = cache(run_for_json)
"""For commands that read no sample, and so have one result for all releases."""


def find_changed_fields(old, new, name=""):
    """Return the names of the old fields with another value. A missing field raises KeyError."""
    if name == "long_runs":  # a proof may make further runs
        workloads = {each["workload"] for each in old["runs"]}
        new = new | {"runs": [each for each in new["runs"] if each["workload"] in workloads]}
    if isinstance(old, dict):
        return set().union(*(find_changed_fields(old[key], new[key], key) for key in old))
    if isinstance(old, list) and len(old) == len(new):
        return set().union(*(find_changed_fields(a, b, name) for a, b in zip(old, new, strict=True)))
    return set() if old == new else {name}


def test_every_command_keeps_its_flags():
    for line in Path("flags.txt").read_text().splitlines():
        names, _, flags = line.partition(":")
        command = cli
        for name in names.split()[1:]:
            command = command.get_command(None, name)
        assert set(flags.split()) <= {flag for each in command.params for flag in each.opts + each.secondary_opts}, (
            names
        )


@pytest.mark.parametrize(
    "arguments",
    [
        ["trace.json"],
        ["restart-trace.json"],
        ["program-trace.json", "--program", shlex.join([sys.executable, "eager.py"])],
    ],
)
def test_a_trace_replays_to_its_violation(arguments, capsys):
    assert run(["trace", "replay", *arguments]) == 0
    assert "is still violated" in capsys.readouterr().out


@pytest.mark.every_change
@since_second_0_5
@pytest.mark.parametrize("arguments", [["jang-trace.json"], ["replica-trace.json", "--model", "register.py:Register"]])
def test_a_trace_of_a_reading_or_of_replicas_replays(arguments, capsys):
    assert run(["trace", "replay", *arguments]) == 0
    assert "is still violated" in capsys.readouterr().out


@since_0_7
@pytest.mark.parametrize("trace", ["sa-trace.json", "sa-default-trace.json", "null-trace.json"])
def test_a_trace_replays_with_the_parameters_that_it_was_recorded_with(trace, capsys):
    assert run(["trace", "replay", trace]) == 0
    assert "is still violated" in capsys.readouterr().out


@since_0_7
def test_an_audit_of_sequence_numbers_keeps_its_fields_and_values():
    new = run_for_json("audit", "sequence.ndjson", "--sequence", "offset", "--key", "key")
    old = json.loads(Path("sequence-result.json").read_text())
    grouping = ", compared for each `key`"  # the line for people has named it since 0.11
    old["answer"] = old["answer"].removesuffix(grouping) + grouping
    assert find_changed_fields(old, new) <= FREE_FIELDS


@since_second_0_5
def test_a_trace_of_tlc_is_shown(capsys):
    assert run(["trace", "show", "tla-trace.json"]) == 0
    assert "InOrder" in capsys.readouterr().out


@since_second_0_5
def test_an_exported_trace_is_imported_with_the_same_steps():
    assert run(["trace", "import", "trace.itf.json", "-o", "imported.json"]) == 0
    imported, original = (json.loads(Path(name).read_text()) for name in ("imported.json", "trace.json"))
    assert imported["steps"] == original["steps"]


@pytest.mark.every_change
def test_an_exported_program_runs_without_a_warning():
    process = subprocess.run([sys.executable, "exported.txt"], capture_output=True, text=True)
    assert (process.returncode, process.stderr) == (0, "") and "4 receive 2.1 at 3" in process.stdout


@pytest.mark.slow(
    "0.5-90b4871-silence.json-check cykas --silence 2",
    "0.5-f77ba0f7-silence.json-check cykas --silence 2",
    "0.5-f77ba0f7-theorem.json-prove bss",
    "0.5-90b4871-theorem.json-prove bss",
    "0.7-39dc329b-silence.json-check cykas --silence 2",
    "0.7-39dc329b-theorem.json-prove bss",
    "0.8-5e63e0bb-silence.json-check cykas --silence 2",
    "0.8-5e63e0bb-theorem.json-prove bss",
    "0.9-adc1aefa-silence.json-check cykas --silence 2",
    "0.9-adc1aefa-theorem.json-prove bss",
    "0.10-af6c6dc9-silence.json-check cykas --silence 2",
    "0.10-af6c6dc9-theorem.json-prove bss",
    "0.11-865e979f-silence.json-check cykas --silence 2",
    "0.11-865e979f-theorem.json-prove bss",
    "0.12-2b086250-silence.json-check cykas --silence 2",
    "0.12-2b086250-theorem.json-prove bss",
    "0.13-5302a803-silence.json-check cykas --silence 2",
    "0.13-5302a803-theorem.json-prove bss",
    "0.14-2bb22f6c-silence.json-check cykas --silence 2",
    "0.14-2bb22f6c-theorem.json-prove bss",
)
@pytest.mark.parametrize(
    ("file", "command"),
    [
        ("result.json", "check rst --reading RST-1b --sends 2"),
        ("theorem.json", "prove bss"),
        ("silence.json", "check cykas --silence 2"),
        ("comparison.json", "study compare rst ks --processes 3 --seeds 1 --measured 20 --warmup 5"),
    ],
)
def test_a_result_keeps_its_fields_and_values(file, command):
    old, new = json.loads(Path(file).read_text()), run_once_for_json(*command.split())
    assert find_changed_fields(old, new) <= FREE_FIELDS | (COMPARISON_COUNTS if file == "theorem.json" else set())


@pytest.mark.every_change
@since_second_0_5
@pytest.mark.parametrize(
    ("file", "command"),
    [
        ("ks-result.json", "check ks --sends 3"),
        ("replica-result.json", "check --replica register.py:Register"),
        ("replay.json", "trace replay trace.json"),
    ],
)
def test_a_result_of_a_later_format_keeps_its_fields_and_values(file, command):
    assert find_changed_fields(json.loads(Path(file).read_text()), run_for_json(*command.split())) <= FREE_FIELDS


def test_an_exploration_answers_queries():
    assert run_for_json("query", "explore", "select count(*) from states")["rows"] == [[484]]


@pytest.mark.every_change
@pytest.mark.parametrize("folder", ["explore", "explore-stopped"])
def test_an_exploration_resumes(folder):
    result = run_for_json("explore", "ks", "--sends", "2", "--out", folder)
    assert (result["verdict"], result["distinct_states"]) == ("holds", 484)


@pytest.mark.every_change
def test_a_study_prints_its_figures(capsys):
    run(["study", "claims", "study"])
    assert "50 2,500.0 1,096.8 128.9 2,500.0 1,399.2 57.3" in " ".join(capsys.readouterr().out.split())


def test_an_audit_reuses_its_folder():
    manifest = json.loads(Path("audit/audit.json").read_text())
    log = manifest["logs"][0]  # an audit recognises its log by absolute path and modification time
    log["path"] = str(Path(log["path"]).resolve())
    os.utime(log["path"], ns=(log["changed"], log["changed"]))
    Path("audit/audit.json").write_text(json.dumps(manifest))
    result = run_for_json("audit", "log.ndjson", "--out", "audit")
    assert (result["verdict"], result["events_total"], result["taken_from_out"]) == ("fifo", 5, 0)


def find_schema_errors(file, capsys):
    document = json.loads(Path(file).read_text())
    assert run(["schema", document["format"]]) == 0
    return list(jsonschema.Draft202012Validator(json.loads(capsys.readouterr().out)).iter_errors(document))


@since_0_8
@pytest.mark.parametrize("file", ["header.json", "followed.json", "written-spec.json", "audit-bench.json"])
def test_a_document_fits_the_schema_of_its_format(file, capsys):
    assert find_schema_errors(file, capsys) == []


@since_0_9
@pytest.mark.parametrize(
    "file", ["thrifty-result.json", "thrifty-trace.json", "buffered-trace.json", "random-result.json"]
)
def test_a_document_with_explanations_fits_the_schema_of_its_format(file, capsys):
    assert find_schema_errors(file, capsys) == []


@pytest.mark.every_change
@since_0_9
@pytest.mark.parametrize(("name", "model"), [("thrifty", "thrifty.py:Thrifty"), ("buffered", "buffered.py:Buffered")])
def test_an_explained_trace_of_a_users_model_is_shown_drawn_and_replayed(name, model):
    file = f"{name}-trace.json"
    assert run(["trace", "show", file]) == 0
    assert run(["trace", "html", file, "-o", "page.html"]) == 0
    assert run(["trace", "replay", file, "--model", model]) == 0


@pytest.mark.parametrize("in_copy_of_samples", ["0.9-adc1aefa"], indirect=True)
def test_a_trace_keeps_its_lost_dependency_and_its_missed_delivery():
    loss = read_trace("thrifty-trace.json").lost_dependency
    assert (loss.step, loss.process) == (3, 2)
    stored = json.loads(Path("buffered-trace.json").read_text())["reasons"][0]["missed"]
    missed = read_trace("buffered-trace.json").reasons[0].missed
    assert (missed.step, missed.method, len(missed.tests)) == (stored["step"], "receive", len(stored["tests"]))


@pytest.mark.parametrize("in_copy_of_samples", RELEASES[6:], indirect=True)
def test_a_trace_keeps_its_moments_and_its_failure():
    for file in ("thrifty-trace.json", "failure-trace.json"):
        stored = json.loads(Path(file).read_text())["listing"]["calls"]
        counts = [len(call.moments) for call in read_trace(file).listing.calls]
        assert counts == [len(call["moments"]) for call in stored] and min(counts) > 0
    assert [frame.file for frame in read_trace("failure-trace.json").failure.frames][:1] == ["leader.py"]
    assert run(["trace", "show", "thrifty-trace.json", "--step", "3"]) == 0


@pytest.mark.parametrize("in_copy_of_samples", ["0.10-af6c6dc9"], indirect=True)
def test_a_trace_keeps_its_chain_and_its_listing():
    trace = read_trace("thrifty-trace.json")
    assert [(line.step, line.line) for line in trace.reasons[0].chain] == [(3, 7), (3, 5), (2, 17), (0, 8)]
    assert [file.name for file in trace.listing.files] == ["clocks.py", "thrifty.py"]


@since_0_10
def test_a_trace_of_a_failing_call_is_shown_and_drawn():
    assert run(["trace", "show", "failure-trace.json"]) == 0
    assert run(["trace", "html", "failure-trace.json", "-o", "page.html"]) == 0


@since_0_8
@pytest.mark.slow
def test_the_steps_of_a_run_are_replayed():
    assert run(["audit", "logs", "--model", "sa"]) == 0
