"""Tests of exporting a trace as a Python program. Executed, the program must repeat the run and assert its
violation.

`SAMPLE_RUNS` has a model and bounds for each kind of run, such as one with multicasts or with control messages.
`REFUTATIONS` lists the files of the stored (committed) counterexamples.
"""

from __future__ import annotations

import contextlib
import io
import re
from dataclasses import replace

import pytest

from precede.checker.core.trace import read_trace, record_trace
from precede.checker.core.trace.values import encode
from precede.checker.output.interchange.from_itf import read_itf, trace_from_precede_itf
from precede.checker.output.interchange.itf import to_itf
from precede.checker.output.interchange.python import to_python
from precede.checker.output.viewer import build_document
from precede.checker.support.errors import PrecedeError, UsageError
from tests.common.fixtures.exported_runs import REFUTATIONS, SAMPLE_RUNS, sample_trace
from tests.common.fixtures.schedules import TRIANGLE, hostile_trace, start_scenario, triangle_trace, write_user_model


def run_program(program):
    printed, names = io.StringIO(), {}
    with contextlib.redirect_stdout(printed):
        exec(compile(program, "exported", "exec"), names)
    return names, printed.getvalue()


@pytest.mark.parametrize("kind", SAMPLE_RUNS)
def test_the_program_takes_the_same_steps(kind):
    trace = sample_trace(kind)
    names, printed = run_program(to_python(trace))
    assert re.findall(r"^(?:from|import) (\S+)", to_python(trace), re.MULTILINE) == ["precede.scripting"]
    assert tuple(names["schedule"]) == trace.schedule and names["bounds"] == trace.bounds
    assert [line.split(" | ")[0] for line in printed.splitlines()[: len(trace.steps)]] == [
        f"{i} {step.label}" for i, step in enumerate(trace.steps, 1)
    ]
    last = {p: state for p, state in enumerate(trace.initial, 1)}
    last.update({new.process: new.state for step in trace.steps for new in step.states})
    assert {p: encode(state) for p, state in names["run"].states.items()} == last


@pytest.mark.parametrize("file", REFUTATIONS, ids=lambda file: file.stem)
def test_the_program_of_every_committed_trace_asserts_its_violation(file):
    """The exported program contains the assertion. The next test shows that the assertion fails for a correct run."""
    trace = read_trace(file)
    program = to_python(trace)
    assert "\nassert " in program
    assert tuple(run_program(program)[0]["schedule"]) == trace.schedule


def test_the_assertion_fails_if_the_run_is_changed_to_a_correct_one():
    trace = read_trace(next(file for file in REFUTATIONS if file.stem == "C-B-1-RST-1b"))
    with pytest.raises(AssertionError):
        run_program(to_python(trace).replace("ReceiveEvent(2, (1, 1)),", "ReceiveEvent(2, (3, 1)),"))


def test_the_script_of_a_scenario_is_in_the_program():
    scenario, bounds, run = start_scenario("triangle", "ks")
    trace = record_trace(run.calls, bounds, TRIANGLE, scenario=scenario)
    assert run_program(to_python(trace))[0]["scenario"].text == scenario.text


def test_a_program_never_names_a_model_that_only_a_file_names(tmp_path):
    trace = triangle_trace(tmp_path)
    with pytest.raises(UsageError, match="--model"):
        to_python(trace)
    own = write_user_model(tmp_path)
    assert "CausalOrder" in run_program(to_python(trace, own))[0]["wrong"]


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
    program = to_python(hostile_trace(tmp_path, evil, 1), "ks")
    compile(program, "exported", "exec")
    assert "\nraise" not in program and "\nimport os" not in program
