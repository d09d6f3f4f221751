"""Tests of exporting a trace as a Python test, which must repeat the run and fail until the model is repaired.

`SAMPLE_RUNS` has a model and bounds for each kind of run, such as one with multicasts or with control messages.
`REFUTATIONS` lists the files of the stored (committed) counterexamples.
"""

import contextlib
import io
import re
import shutil
import subprocess
import sys
from dataclasses import replace
from pathlib import Path

import pytest

from precede import check
from precede.checker.cli import run
from precede.checker.core.trace import read_trace, record_trace, write_trace
from precede.checker.output.interchange.from_itf import read_itf, trace_from_precede_itf
from precede.checker.output.interchange.itf import to_itf
from precede.checker.output.interchange.python import to_python
from precede.checker.output.viewer import build_document
from precede.checker.support.errors import ModelError, PrecedeError, UsageError
from tests.common.fixtures.exported_runs import REFUTATIONS, SAMPLE_RUNS, sample_trace
from tests.common.fixtures.planted_posts import CASES, MUTATIONS, find_counterexample
from tests.common.fixtures.schedules import TRIANGLE, hostile_trace, start_scenario, triangle_trace, write_user_model


def run_program(program):
    """Execute the exported text as Python would, and return its names and what it has printed."""
    printed, names = io.StringIO(), {"__name__": "__main__", "__file__": "test_run.py"}
    with contextlib.redirect_stdout(printed):
        exec(compile(program, "exported", "exec"), names)
    return names, printed.getvalue()


@pytest.mark.parametrize("kind", SAMPLE_RUNS)
def test_the_program_takes_the_same_steps(kind):
    trace = sample_trace(kind)
    names, printed = run_program(to_python(trace))
    assert re.findall(r"^(?:from|import) (\S+)", to_python(trace), re.MULTILINE) == ["precede.scripting"]
    assert tuple(names["schedule"]) == trace.schedule and names["bounds"] == trace.bounds
    steps = [line.split(" | ")[0] for line in printed.splitlines()]
    assert steps[: len(trace.steps)] == [step.label for step in trace.steps]


@pytest.mark.parametrize("file", REFUTATIONS, ids=lambda file: file.stem)
def test_the_program_of_every_committed_trace_asserts_its_violation(file):
    trace = read_trace(file)
    with pytest.raises(AssertionError, match=f"^{re.escape(trace.violation.property)} is violated"):
        run_program(to_python(trace))


@pytest.mark.slow
@pytest.mark.parametrize("name", MUTATIONS)
def test_the_test_fails_until_the_model_is_repaired(name, tmp_path):
    trace = find_counterexample(name, tmp_path)
    program = to_python(trace, str(tmp_path / "post.py"))
    with pytest.raises(AssertionError, match=f"{trace.violation.property} is violated"):
        run_program(program)
    shutil.copy(CASES / "post.py", tmp_path)
    run_program(program)


SMALL_MODEL = """
from precede.models import Model, Packet, Step

class Small(Model):
    direct = False

    def start(self, process, n):
        return 0
    def send(self, state, message):
        SEND
    def receive(self, state, packet):
        RECEIVE
"""
SEND = "return Step(state, [Packet(message.sender, to, message, None) for to in message.dests])"
DELIVER = "return Step(state, delivered=[packet.message])"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("send", "receive", "property", "error"),
    [
        (SEND, "return Step(state, delivered=[packet.message] * 2)", "Integrity", "Integrity is violated"),
        (SEND, "return None", "Delivery", "are not delivered: 1.1 to"),
        (SEND, "return Step(state, [Packet(packet.to, packet.sender, packet.message, None)])", "Delivery", "for ever"),
        (SEND, "return None", "NoNeedlessDelay", "NoNeedlessDelay is violated"),
        ("return None", DELIVER, "SendProgress", "SendProgress is violated"),
        (SEND, "return 1 // 0", "Delivery", "ZeroDivisionError"),
    ],
    ids=["twice", "deadlock", "livelock", "delay", "blocked", "exception"],
)
def test_each_kind_of_violation_fails_the_test_until_the_repair(send, receive, property, error, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("small.py").write_text(SMALL_MODEL.replace("SEND", send).replace("RECEIVE", receive))
    run(["check", "small.py", "--sends", "1", "--property", property, "--trace", "run.json", "--workers", "1"])
    program = to_python(read_trace(Path("run.json")), "small.py")
    with pytest.raises((AssertionError, ModelError), match=error):
        run_program(program)
    Path("small.py").write_text(SMALL_MODEL.replace("SEND", SEND).replace("RECEIVE", DELIVER))
    run_program(program)


@pytest.mark.slow
@pytest.mark.parametrize(
    "receive", ["return None", "return Step(state, [Packet(packet.to, packet.sender, packet.message, None)])"]
)
def test_a_model_that_delivers_nothing_is_not_repaired(receive, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    program = to_python(check("null", sends=2, property="CausalOrder", workers=1).trace, "small.py")
    Path("small.py").write_text(SMALL_MODEL.replace("SEND", SEND).replace("RECEIVE", receive))
    with pytest.raises(AssertionError, match="Delivery is violated"):
        run_program(program)


@pytest.mark.slow
def test_pytest_finds_the_test_and_its_model_from_another_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write_trace(find_counterexample("gap", tmp_path), Path("run.json"))
    Path("tests").mkdir()
    assert run(["trace", "export", "run.json", "--model", "post.py", "-o", "tests/test_run.py"]) == 0
    done = subprocess.run([sys.executable, "-m", "pytest", "-q"], cwd="tests", capture_output=True, text=True)
    assert done.returncode == 1 and "1 failed" in done.stdout and "CausalOrder is violated" in done.stdout


def test_the_script_of_a_scenario_is_in_the_program():
    scenario, bounds, run = start_scenario("triangle", "ks")
    trace = record_trace(run.calls, bounds, TRIANGLE, scenario=scenario)
    assert run_program(to_python(trace))[0]["scenario"].text == scenario.text


def test_a_program_never_names_a_model_that_only_a_file_names(tmp_path):
    trace = triangle_trace(tmp_path)
    with pytest.raises(UsageError, match="--model"):
        to_python(trace)
    own = write_user_model(tmp_path)
    with pytest.raises(AssertionError, match="CausalOrder is violated"):
        run_program(to_python(trace, own))


@pytest.mark.parametrize("name", ["ks@evil.py:Model", "evil.py", "ks@", "ks@none", "evil"])
def test_a_name_that_resembles_a_built_in_model_is_not_loaded(name, tmp_path, monkeypatch):
    """A trace must not make precede run a file, even if the file's name begins like that of a built-in model."""
    monkeypatch.chdir(tmp_path)
    for file in ("ks@evil.py", "evil.py"):
        (tmp_path / file).write_text("raise SystemExit('run')")
    trace = replace(sample_trace("multicasts"), model=name)
    if name != "ks@":  # which means no wrapper
        with pytest.raises(UsageError):
            to_python(trace)
    reason = build_document(trace)["notExecuted"]
    assert reason and "raised" not in reason and "SystemExit" not in reason
    (tmp_path / "x.json").write_text(to_itf(trace))
    with pytest.raises(PrecedeError) as refused:
        trace_from_precede_itf(read_itf(tmp_path / "x.json"))
    assert "SystemExit" not in str(refused.value)


def test_strings_of_a_hostile_trace_cannot_inject_code(tmp_path):
    evil = '"""\nimport os\nraise SystemExit(3)\n\\'
    program = to_python(hostile_trace(tmp_path, evil, 1), "ks", "rules.py:rule")
    compile(program, "exported", "exec")
    assert "\nraise" not in program and "\nimport os" not in program
