"""Tests that files and folders written by releases still open."""

import json
import os
import shlex
import sys
from pathlib import Path

import jsonschema
import pytest

from precede import read_trace
from precede.checker.cli import run
from tests.common.support.released import copy_samples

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


@since_second_0_5
def test_a_trace_of_tlc_is_shown(capsys):
    assert run(["trace", "show", "tla-trace.json"]) == 0
    assert "InOrder" in capsys.readouterr().out


@since_second_0_5
def test_an_exported_trace_is_imported_with_the_same_steps():
    assert run(["trace", "import", "trace.itf.json", "-o", "imported.json"]) == 0
    imported, original = (json.loads(Path(name).read_text()) for name in ("imported.json", "trace.json"))
    assert imported["steps"] == original["steps"]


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


@pytest.mark.every_change
@pytest.mark.slow
def test_every_document_fits_the_schema_of_its_format(capsys):
    documents = {file.name: json.loads(file.read_text()) for file in Path().glob("*.json")}
    documents = {name: document for name, document in documents.items() if "format" in document}
    assert {"result.json", "theorem.json", "silence.json", "comparison.json", "trace.json"} <= documents.keys()
    for name, document in documents.items():
        assert run(["schema", document["format"]]) == 0
        validator = jsonschema.Draft202012Validator(json.loads(capsys.readouterr().out))
        assert list(validator.iter_errors(document)) == [], name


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
