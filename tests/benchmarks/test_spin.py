"""Tests of `precede bench --against spin`. SPIN must count the same states as precede on the Promela models."""

import json
import os
import shutil
import sys
from dataclasses import replace

import pytest

from precede import check
from precede.checker.benchmarks import measurement as benchmark
from precede.checker.benchmarks import spin
from precede.checker.benchmarks.suite import USER_FILES
from precede.checker.cli import run
from precede.checker.core.bounds import Bounds
from precede.checker.support.errors import EnvironmentProblem

needs_spin = pytest.mark.skipif(spin.find_missing_program() is not None, reason="no SPIN here")


def measure_with_precede(model: str, bounds: Bounds, workers=None) -> benchmark.Measurement:
    result = check(model, processes=bounds.processes, sends=bounds.sends, dests=bounds.dests, engine="states")
    return benchmark.Measurement(model, "precede", result.distinct_states, result.transitions, 1.0)


@pytest.fixture(autouse=True)
def quickly(monkeypatch):
    """Speed up the tests: compile SPIN's verifier without optimisation, and run precede in this process."""
    monkeypatch.setattr(spin, "COMPILER_OPTIONS", (*spin.COMPILER_OPTIONS, "-O0"))
    monkeypatch.setattr(benchmark, "measure_precede", measure_with_precede)
    monkeypatch.setattr(
        benchmark, "measure_default_engine", lambda model, *_: benchmark.Timing("holds", 1, 1, case=model)
    )


@needs_spin
def test_the_benchmark_measures_spin_on_the_same_states(capsys, tmp_path):
    assert run(["bench", "rst", "ks", "--sends", "3", "--against", "spin", "--json", str(tmp_path / "b.json")]) == 0
    rows = json.loads((tmp_path / "b.json").read_text())["measurements"]
    assert [row["tool"].split()[0] for row in rows] == ["precede", "SPIN"] * 2
    assert {(row["distinct_states"], row["transitions"]) for row in rows} == {(8757, 17634)}
    assert "times SPIN" in capsys.readouterr().out


@needs_spin
@pytest.mark.external
@pytest.mark.sample(6)
@pytest.mark.parametrize("model", spin.MODELS)
@pytest.mark.parametrize(
    "bounds", [Bounds(2, 1), Bounds(2, 8), Bounds(4, 4, dests="unicast"), Bounds(4, 2), Bounds(3, 4, dests="broadcast")]
)
def test_spin_counts_as_precede_does(model, bounds):
    measured = measure_with_precede(model, bounds)
    assert spin.measure_spin(measured, bounds).distinct_states == measured.distinct_states


@needs_spin
@pytest.mark.external
def test_spin_counts_the_states_of_the_model_with_a_buffer(tmp_path):
    (file := tmp_path / "buffers.py").write_text(USER_FILES["buffers.py"].read_text())
    measured = replace(measure_with_precede(f"{file}:Matrix", Bounds(3, 3)), model="buffer")
    assert spin.measure_spin(measured, Bounds(3, 3)).distinct_states == measured.distinct_states > 8757


@needs_spin
@pytest.mark.external
def test_spin_counts_the_states_of_the_vector_clock(tmp_path):
    (file := tmp_path / "ordinary.py").write_text(USER_FILES["ordinary.py"].read_text())
    bounds = Bounds(3, 3, dests="broadcast")
    measured = measure_with_precede(f"{file}:Vector", bounds)
    assert spin.time_spin("vector", bounds, measured.distinct_states, measured.transitions).states == 2024
    with pytest.raises(EnvironmentProblem, match="SPIN found 2,024 states"):
        spin.time_spin("vector", bounds, 2025, transitions=None)


@needs_spin
@pytest.mark.external
@pytest.mark.parametrize("condition", ["DELIV(j, k) + 1 >=", "DELIV(j, k) >"], ids=["too early", "too late"])
def test_spin_detects_a_mutated_delivery_condition(condition, tmp_path, monkeypatch):
    broken = shutil.copytree(spin.PROMELA_FOLDER, tmp_path / "promela") / "rst.pml"
    broken.write_text(broken.read_text().replace("DELIV(j, k) >=", condition))
    monkeypatch.setattr(spin, "PROMELA_FOLDER", broken.parent)
    with pytest.raises(EnvironmentProblem, match="assertion violated"):
        spin.measure_spin(measure_with_precede("rst", Bounds(2, 2)), Bounds(2, 2))


@needs_spin
@pytest.mark.external
def test_times_for_different_states_are_not_compared():
    with pytest.raises(EnvironmentProblem, match="SPIN found 484 states"):
        spin.measure_spin(measure_with_precede("rst", Bounds(3, 1)), Bounds(3, 2))


@pytest.mark.skipif(sys.platform == "win32", reason="needs a shell")
@pytest.mark.parametrize(
    ("compiler", "words"),
    [
        ("test -f pan.c", "gcc ended with 1"),
        ("echo '#!/bin/sh' > pan; chmod +x pan", "no count of `states, stored`"),
        ("printf '#!/bin/sh\\necho 25 states, stored' > pan; chmod +x pan", "no count of `transitions`"),
    ],
    ids=["no verifier", "silent verifier", "half an answer"],
)
def test_a_spin_that_answers_nothing_is_an_error(compiler, words, tmp_path, capsys, monkeypatch):
    """`spin` ends with exit code 0, and writes nothing. A script stands for the compiler of its verifier `pan`."""
    for name, script in {"spin": "", "gcc": compiler}.items():
        (tmp_path / name).write_text(f"#!/bin/sh\n{script}\n")
        (tmp_path / name).chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path), prepend=os.pathsep)
    assert run(["bench", "rst", "--sends", "1", "--against", "spin"]) == EnvironmentProblem.exit_code
    output, errors = capsys.readouterr()
    assert words in errors and "times SPIN" not in output


@pytest.mark.parametrize(
    ("arguments", "code", "words"),
    [("rst", 153, "`spin` is not on the PATH"), ("jang", 2, "ks and rst only"), ("rst --sends 11", 2, "up to 30")],
)
def test_requesting_spin_where_it_cannot_run_is_an_error(arguments, code, words, capsys, monkeypatch):
    monkeypatch.setenv("PATH", "")
    assert run(["bench", *arguments.split(), "--against", "spin"]) == code
    assert words in capsys.readouterr().err


def test_without_spin_the_benchmark_says_why_it_is_left_out(capsys, monkeypatch):
    monkeypatch.setenv("PATH", "")
    monkeypatch.setattr(benchmark, "measure_tlc", lambda *_: benchmark.Measurement("rst", "TLC -workers 2", 1, 1, 1))
    assert run(["bench", "rst", "--sends", "1"]) == 0
    assert "SPIN was not measured for rst: `spin` is not on the PATH" in capsys.readouterr().out
