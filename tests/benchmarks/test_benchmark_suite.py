"""Tests of the suite of `precede bench`. They check what is run and how rounds are combined, never a time."""

import json
import re
import shlex
import sys
from dataclasses import replace
from pathlib import Path

import pytest

from precede.checker.benchmarks import spin
from precede.checker.benchmarks import suite as benchmark_suite
from precede.checker.benchmarks.measurement import PRECEDE, ChildFailed, ChildResult, Timing
from precede.checker.benchmarks.suite import CASES, USER_FILES, Case, Suite, combine_rounds, table_rows
from precede.checker.cli import run
from precede.checker.cli.commands.bench import bench
from precede.checker.core.bounds import Bounds
from precede.checker.support.errors import EnvironmentProblem
from tests.common.support.tla_runs import needs_java

OTHER = shlex.join([sys.executable, "another installation"])


def timings(*seconds, verdict="holds"):
    return [Timing(verdict, 1, each, int(100 * each)) for each in seconds]


def test_the_ratio_is_the_median_of_the_pairs_and_not_the_ratio_of_the_medians():
    combined = combine_rounds(timings(2, 4, 30), timings(1, 8, 10))
    assert (combined.seconds, combined.ratio, combined.peak_memory_bytes) == (4, 2, 3000)


def test_a_stopped_peer_gives_a_lower_bound_and_a_stopped_precede_no_ratio():
    stopped = combine_rounds(timings(60, verdict="incomplete"), timings(2, 3, 4))
    assert table_rows([Timing(**vars(stopped) | {"tool": "TLC"})])[1][4:6] == ["60.0", "> 30.00"]
    assert combine_rounds(timings(5), timings(60, verdict="incomplete")).ratio is None


def test_the_help_names_every_case():
    assert [name for name in CASES if name not in bench.help] == []


def test_tools_take_turns_and_a_failed_baseline_does_not_end_the_suite(monkeypatch, capsys):
    commands = []

    def run_child(command, complete, cwd, env):
        commands.append(command[command.index("check") + 1] if "another installation" not in command else "baseline")
        assert "from precede.models.interface import" in (cwd / "my_ks.py").read_text()
        if commands[-1] == "baseline":
            raise ChildFailed("no such option", 2)
        result = {"model": "ks", "verdict": "holds", "complete": True, "stopped": None, "local_states": 7}
        return ChildResult(result | {"distinct_states": None, "transitions": None}, 3 if "ks" in command else 4, 9)

    monkeypatch.setattr(benchmark_suite, "run_child", run_child)
    assert run(["bench", "--case", "own-model", "--rounds", "2", "--baseline", OTHER, "--json", "-"]) == 0
    assert commands == ["my_ks.py:KS", "ks", "baseline", "my_ks.py:KS", "ks"]
    rows = [(t["tool"], t["verdict"], t["ratio"]) for t in json.loads(capsys.readouterr().out)["timings"]]
    assert rows == [("precede", "holds", 1), ("the built-in ks", "holds", 0.75), ("baseline", "failed", None)]


def test_the_baseline_gets_as_many_workers_as_precede(monkeypatch):
    commands = []

    def run_child(command, complete, cwd, env):
        commands.append(shlex.join(command))
        return ChildResult({"verdict": "holds", "stopped": None, "model": "ks", "complete": False} | counts, 1, 9)

    counts = {"distinct_states": 7, "transitions": 9}
    monkeypatch.setattr(benchmark_suite, "run_child", run_child)
    monkeypatch.setattr(spin, "find_missing_program", lambda: "no SPIN here")
    run(["bench", "--case", "vector", "--workers", "1", "--baseline", OTHER])
    assert ["--workers 1" in command for command in commands if "another installation" in command] == [True]


@pytest.mark.parametrize(
    ("case", "exit_code", "expected"),
    [("own-four", 0, [True, True]), ("own-four", 2, [True, False]), ("deep-five", 0, [False, False])],
)
def test_both_installations_sample_beyond_the_bound_or_neither_does(case, exit_code, expected, monkeypatch):
    """0.15 refuses `--no-strict` with exit code 2, and samples only without `--sends`."""
    commands = []

    def run_child(command, complete, cwd, env):
        commands.append(command)
        return ChildResult({"verdict": "holds", "stopped": None}, 1, 9)

    monkeypatch.setattr(benchmark_suite, "run_child", run_child)
    Suite(1, 60, 1, [sys.executable, "-c", f"raise SystemExit({exit_code})"]).measure(case)
    assert ["--no-strict" in command for command in commands] == expected


def test_the_proofs_are_of_the_models_in_the_readme_and_the_tutorial():
    readme, tutorial = (
        re.findall(r"```python\n(.*?)```", (Path(__file__).parents[2] / page).read_text("utf-8"), re.DOTALL)
        for page in ("README.md", "docs/tutorial.md")
    )
    assert USER_FILES["clocks.py"].read_text("utf-8") == readme[0]
    assert USER_FILES["my_algorithm.py"].read_text("utf-8") == tutorial[0].partition("class Node")[0] + tutorial[1]


def test_a_proof_is_compared_with_the_baseline_in_every_round(monkeypatch, capsys):
    seconds = iter([2, 4, 2, 8])

    def run_child(command, complete, cwd, env):
        assert "prove clocks.py:Clocks" in shlex.join(command) and (cwd / "clocks.py").exists()
        return ChildResult({"verdict": "proved", "stopped": None}, next(seconds), 9)

    monkeypatch.setattr(benchmark_suite, "run_child", run_child)
    assert run(["bench", "--case", "prove-clocks", "--rounds", "2", "--baseline", OTHER, "--json", "-"]) == 0
    rows = [(t["tool"], t["verdict"], t["ratio"]) for t in json.loads(capsys.readouterr().out)["timings"]]
    assert rows == [("precede", "proved", 1), ("baseline", "proved", 3)]


@pytest.mark.external
@pytest.mark.skipif(spin.find_missing_program() is not None, reason="no SPIN here")
def test_a_small_case_runs_every_tool_on_the_same_question(monkeypatch, capsys):
    monkeypatch.setitem(CASES, "ks", Case("my_ks.py:KS --sends 2", peers=("ks", Bounds(3, 2))))
    assert run(["bench", "--case", "ks", "--baseline", shlex.join(PRECEDE), "--json", "-"]) == 0
    rows = json.loads(capsys.readouterr().out)["timings"]
    assert [t["tool"] for t in rows] == ["precede", "baseline", "one worker", "--engine states", "SPIN"]
    assert {t["verdict"] for t in rows} == {"holds"} and [t["states"] for t in rows[3:]] == [484, 484]


@pytest.mark.parametrize(("workers", "precede_seconds"), [("1", 4), ("2", 5)])
def test_spin_runs_although_the_state_engine_was_stopped(workers, precede_seconds, monkeypatch, capsys):
    """The comparison is with the run that has one worker."""

    def run_child(command, complete, cwd, env):
        is_complete = "states" not in command
        result = {"model": "ks", "verdict": "holds" if is_complete else "incomplete", "complete": is_complete}
        counts = {"stopped": None, "distinct_states": 7, "transitions": 9}
        return ChildResult(result | counts, 1, 9, precede_seconds if "--workers 1" in shlex.join(command) else 99)

    def time_spin(model, bounds, states, transitions):
        assert (model, states, transitions) == ("ks", 2_789_328, None)
        return Timing("holds", states, 1, cpu_seconds=2, compile_cpu_seconds=8)

    monkeypatch.setattr(benchmark_suite, "run_child", run_child)
    monkeypatch.setattr(spin, "find_missing_program", lambda: None)
    monkeypatch.setattr(spin, "time_spin", time_spin)
    assert run(["bench", "--case", "ks", "--workers", workers, "--rounds", "2"]) == 0
    row = capsys.readouterr().out.partition("one core each")[2].splitlines()[1].split()
    assert row == [
        "ks",
        f"{precede_seconds}.0",
        "2.0",
        "8.0",
        f"{2 / precede_seconds:.2f}",
        f"{10 / precede_seconds:.2f}",
    ]


def test_every_case_with_peers_knows_its_states():
    assert [name for name, case in CASES.items() if case.peers and not case.states] == []


@pytest.mark.slow
def test_the_plain_checker_is_a_tool_of_a_case(monkeypatch, capsys):
    monkeypatch.setitem(CASES, "ks", Case("ordinary.py:DotGraph --sends 2", plain=("ordinary:DotGraph", 2)))
    assert run(["bench", "--case", "ks", "--json", "-"]) == 0
    rows = json.loads(capsys.readouterr().out)["timings"]
    assert [(t["tool"], t["verdict"]) for t in rows] == [("precede", "holds"), ("plain checker", "holds")]
    assert sys.platform == "win32" or all(t["cpu_seconds"] > 0 for t in rows)


@pytest.mark.external
@pytest.mark.skipif(spin.find_missing_program() is not None, reason="no SPIN here")
def test_spin_and_precede_find_the_same_bug(capsys):
    assert run(["bench", "--case", "deep-matrix", "--json", "-"]) == 0
    rows = [(t["tool"], t["verdict"]) for t in json.loads(capsys.readouterr().out)["timings"]]
    assert rows == [("precede", "violated"), ("SPIN", "violated")]
    with pytest.raises(EnvironmentProblem, match="no violation"):
        spin.time_spin_to_bug("small-buffer", Bounds(3, 3))


@pytest.mark.slow
@pytest.mark.sample(2)
@pytest.mark.parametrize("name", benchmark_suite.STYLES)
def test_a_style_holds_with_each_engine(name, monkeypatch, capsys):
    case = CASES[f"style-{name}"]
    monkeypatch.setitem(CASES, "ks", replace(case, arguments=f"{case.arguments} --sends 2"))
    assert run(["bench", "--case", "ks", "--json", "-"]) == 0
    verdicts = {t["tool"]: t["verdict"] for t in json.loads(capsys.readouterr().out)["timings"]}
    assert verdicts.pop("--engine histories") in ("holds", "incomplete")  # histories leave Delivery open under losses
    assert verdicts == {"precede": "holds", "--engine states": "holds"}


@needs_java
@pytest.mark.external
@pytest.mark.parametrize("case", ["tlc-violation", "tlc-refinement"])
def test_a_violation_is_timed_beside_plain_tlc(case):
    ours, plain = Suite(rounds=1, seconds=300, workers=1).measure(case)
    assert (ours.verdict, plain.verdict, plain.tool) == ("violated", "violated", "TLC")
    assert ours.states == plain.states and plain.ratio is not None
