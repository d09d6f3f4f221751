"""Tests of the commands that run the TLA+ model checker TLC: `tlc`, `demo` and `bench`.

RST-1c is a reading (an interpretation of the paper) of the model "rst" that violates causal order. A replay reports a
violation as "there" or "gone". Exit code 12 means violated, 3 incomplete, and 1 that TLC and precede disagree.
"""

import json
from pathlib import Path

import pytest

from precede.checker.cli import run
from precede.checker.tlc.cross_check.outcome import CrossCheck, Replay
from tests.common.support.java import needs_java


@pytest.mark.slow
@needs_java
def test_tlc_agrees_on_a_broken_reading_and_its_counterexample_replays(capsys, tmp_path):
    trace = str(tmp_path / "tlc.json")
    assert run(["tlc", "rst", "--sends", "2", "--reading", "RST-1c", "--trace", trace, "--json", "-"]) == 12
    document = json.loads(capsys.readouterr().out)
    assert (
        document["agree"]
        and document["tlc"]["trace_length"] == document["precede"]["properties"]["CausalOrder"]["trace_length"]
    )
    assert json.loads(Path(trace).read_text())["source"] == "TLC"
    assert run(["trace", "replay", trace]) == 0


@pytest.mark.external
@needs_java
def test_random_walks_are_evidence_and_a_violation_is_executed_by_the_python_model(capsys, tmp_path):
    trace = str(tmp_path / "tlc.json")
    arguments = ("tlc", "rst", "--sends", "2", "--simulate", "200", "--depth", "9", "--coverage")
    assert run([*arguments]) == 3
    out = capsys.readouterr().out
    assert "200 random walks of at most 9 steps, seed 0" in out
    assert (
        "incomplete: all 200 random walks are taken: evidence, not proof; no violation found so far in runs of" in out
    )
    assert "never taken so far: SendAndDeliverOwn" in out and "distinct states" not in out
    assert run([*arguments, "--reading", "RST-1c", "--trace", trace, "--json", str(tmp_path / "result.json")]) == 12
    out = capsys.readouterr().out
    assert "TLC found that invariant CausalOrder does not hold here: process" in out and "too early" in out
    assert "takes the same steps, and CausalOrder is violated there too" in out and "steps tried" not in out
    document = json.loads((tmp_path / "result.json").read_text())
    assert (document["precede"], document["comparison"], document["executed"]) == (None, [], "there")
    assert document["tlc"]["simulation"] == {"walks": 200, "depth": 9, "seed": 0} and document["agree"]
    assert run(["trace", "replay", trace]) == 0


@pytest.mark.external
@needs_java
def test_with_symmetry_state_sets_are_compared_up_to_renaming(capsys):
    assert run(["tlc", "rst", "--sends", "2", "--symmetry", "--states", "--coverage"]) == 0
    out = capsys.readouterr().out
    assert "of states that differ in the names of processes only, TLC keeps and counts one" in out
    assert "484 in both, 0 only in precede, 0 only in TLC; up to the names of processes 88, and TLC kept 88" in out
    assert "actions of RST.tla, counted by TLC" in out


@pytest.mark.external
@needs_java
def test_temporal_formulas_are_checked_with_their_related_properties(capsys, tmp_path):
    trace = str(tmp_path / "tlc.json")
    arguments = ("--sends", "2", "--reading", "RST-1c", "--property", "Delivery", "--temporal")
    assert run(["tlc", "rst", *arguments, "--trace", trace]) == 12
    out = capsys.readouterr().out
    assert "temporal formulas that TLC checked as well: ImplementsCausalMulticast, EveryMessageIsDelivered" in out
    assert [line.split() for line in out.splitlines() if "violated first" in line] == [
        ["violated", "first", "CausalOrder", "CausalOrder", "equal"]
    ]
    assert run(["trace", "replay", trace]) == 0
    assert "ImplementsCausalMulticast does not hold of the last step" in Path(trace).read_text()


@needs_java
def test_a_counterexample_that_the_python_model_does_not_have_is_a_disagreement(capsys, monkeypatch):
    monkeypatch.setattr(CrossCheck, "replay", Replay(None, "gone"))
    assert run(["tlc", "rst", "--sends", "2", "--simulate", "200", "--reading", "RST-1c"]) == 1
    assert "takes the same steps, and CausalOrder is not violated there" in capsys.readouterr().out


@pytest.mark.parametrize(
    ("hint", "arguments"),
    [
        ("no script", ("tlc", "rst", "--scenario", "{folder}/s.txt")),
        ("no TLA+ counterpart", ("tlc", "rst", "--property", "FifoOrder")),
    ],
)
def test_scenarios_and_properties_without_a_formula_are_refused(capsys, tmp_path, hint, arguments):
    (tmp_path / "s.txt").write_text("processes 2\nm: 1 -> 2\n")
    assert run([argument.format(folder=tmp_path) for argument in arguments]) == 2
    assert hint in capsys.readouterr().err


def test_missing_java_is_a_one_line_error(capsys, without_java):
    assert run(["tlc", "rst", "--sends", "1"]) == 153
    out, err = capsys.readouterr()
    assert out == "" and err.startswith("precede: no Java was found") and err.count("\n") == 1


@pytest.mark.slow
def test_without_java_the_demo_does_the_rest_and_says_so(capsys, tmp_path, without_java):
    assert run(["demo", "--into", str(tmp_path)]) == 0
    out = capsys.readouterr().out
    assert out.count(" holds ") == 3 and "Skipped the comparison with TLC: no Java was found" in out
    assert out.count(" 156,000 ") == 3 and "The counts are equal because" in out
    assert {path.name for path in tmp_path.iterdir()} == {"precede-demo.json", "precede-demo.svg", "precede-demo.html"}


@pytest.mark.external
@needs_java
def test_the_benchmark_prints_and_writes_what_it_measured(capsys):
    assert run(["bench", "rst", "--sends", "1", "--workers", "1", "--against", "tlc", "--json", "-"]) == 0
    document = json.loads(capsys.readouterr().out)
    precede_row, tlc_row = document["measurements"]
    assert (precede_row["tool"], tlc_row["tool"]) == ("precede", "TLC -workers 1")
    assert (
        precede_row["distinct_states"] == tlc_row["distinct_states"]
        and precede_row["transitions"] == tlc_row["transitions"]
    )
    assert precede_row["peak_memory_bytes"] > 0 and document["machine"]["cores"] >= 1
