"""Tests of the runs sampled beyond the bound: what they find, where they end, and that they are the verdict."""

import json
import shlex
import shutil
import sys
from pathlib import Path

import pytest

from precede import check, prove
from precede.checker import cli
from precede.checker.api.check_options import CheckOptions
from precede.checker.api.model_check import run_check
from precede.checker.core.external import ProgramError
from precede.checker.core.trace.replay import replay
from precede.checker.support.errors import ModelError, UsageError
from tests.common.support.samples import sample_model

CASES = Path(__file__).parents[2] / "cases"
pytestmark = [pytest.mark.slow, pytest.mark.samples]


@pytest.fixture(autouse=True)
def in_folder(tmp_path, monkeypatch):
    shutil.copytree(CASES / "rounds", tmp_path, dirs_exist_ok=True)
    monkeypatch.chdir(tmp_path)


def list_processes(result):
    return {sample["processes"] for sample in result.beyond["samples"]}


def declare(base, declaration):
    Path("mine.py").write_text(f"import {base.partition('.')[0]}\nclass Mine({base}):\n    {declaration}\n")
    return "mine.py:Mine"


def test_no_strict_searches_the_bound_alone():
    assert cli.run(["check", "deep.py:LastFour", "--sends", "2", "--no-strict"]) == 0
    assert cli.run(["check", "deep.py:LastFour", "--sends", "2", "--strict"]) == 12
    assert check("deep.py:LastFour", sends=2, strict=False).beyond is None


def test_a_built_in_model_is_sampled_too():
    result = check("null", sends=1, property="CausalOrder")
    assert (result.exit_code, result.beyond["failure"]["sends"], result.bounds["sends"]) == (12, 2, 1)


def test_the_command_of_a_failure_finds_it_again_and_another_seed_takes_other_runs():
    first, other = (check("matrices.py:OneRow", sends=2, channel="fifo", seed=seed).beyond for seed in (1, 2))
    assert cli.run([*shlex.split(first["failure"]["command"])[1:], "--json", "again.json"]) == 12
    assert json.loads(Path("again.json").read_text())["beyond"] == first and first["samples"] != other["samples"]


@pytest.mark.parametrize("runs", [3, 40])
def test_so_many_runs_are_taken_as_asked(runs):
    assert sum(sample["runs"] for sample in check("bss", sends=2, runs=runs).beyond["samples"]) == runs


@pytest.mark.parametrize("option", ["runs", "seed"])
def test_the_options_of_the_samples_are_refused_without_them(option):
    with pytest.raises(UsageError, match=f"--{option} cannot be used with --no-strict"):
        check("bss", strict=False, **{option: 2})


def test_a_given_or_declared_size_bounds_everything():
    given = check("deep.py:TopThree", processes=3, sends=2, runs=10)
    assert given.holds and list_processes(given) == {3}
    declared = check(declare("deep.AsText", "processes, sends = 2, 3"), runs=10)
    assert declared.holds and (declared.bounds["processes"], declared.bounds["sends"]) == (2, 3)
    assert list_processes(declared) == {2} and max(sample["sends"] for sample in declared.beyond["samples"]) == 3


def test_an_own_property_is_sampled_also_with_given_sends():
    def is_small(state):
        return max(state["vc"]) < 6

    result = check("deep.py:Vector", processes=2, sends=4, property=is_small)
    assert result.beyond["failure"]["sends"] == 6 and "or give strict=False" in result
    assert check("deep.py:Vector", processes=2, sends=4, property=is_small, strict=False).holds


@pytest.mark.parametrize("name", ["Abc", "GlobalN", "Asserted"])
def test_a_model_for_one_size_holds_and_the_verdict_says_so(name):
    result = check(f"finite.py:{name}", sends=2, runs=10)
    assert result.holds and list_processes(result) <= {2, 3} and len(result.lines()) <= 4
    assert result.restrictions == ["the model does not run with 4 processes"]
    assert any(line.startswith("holds") and line.endswith(result.restrictions[0]) for line in result.lines())


def test_a_model_that_refuses_sends_for_ever_must_say_so():
    assert check("finite.py:Window", sends=2).holds
    result = check("finite.py:FixedLog", sends=2)
    assert result.startswith("violated: SendProgress") and result.sending["blocked"]
    assert "cannot send" in result.sending["explanation"]
    assert check(declare("finite.FixedLog", 'waives = ("SendProgress",)'), sends=2).holds


def test_another_exception_is_the_verdict_in_a_few_lines_and_its_advice_works(capsys):
    assert cli.run(["check", "finite.py:AssertedCount", "--sends", "2"]) == 75
    printed = "".join(capsys.readouterr())
    assert len(printed.splitlines()) <= 8 and "write `sends = 5` in the class" in " ".join(printed.split())
    assert check(declare("finite.AssertedCount", "sends = 5"), sends=2, runs=20).holds
    with pytest.raises(ModelError) as raised:
        check("finite.py:AssertedCount", sends=2, verbose=True)
    assert len(raised.value.report.lines()) > 8


@pytest.mark.parametrize(
    "model", ["gk", CASES / "strict/right.py:Nested", "styles.py:Quad"], ids=["gk", "nested", "quad"]
)
def test_the_count_of_work_ends_the_runs_of_a_costly_model(model):
    samples = sample_model(str(model))
    assert not samples.is_final and samples.runs > 10


def test_a_limit_of_precede_is_no_fault_of_the_model():
    assert not sample_model("styles.py:Cons").is_final


def test_samples_that_the_time_limit_ends_give_no_holds():
    result = check("bss", sends=2, runs=10**6, time_limit=2)
    assert (result.exit_code, result.completed["sends"]) == (3, 2) and "time limit" in result.stopped


def test_prove_takes_the_samples_before_it_tries_a_proof(monkeypatch):
    monkeypatch.delattr("precede.checker.prover.invariants.theorem._ProofAttempt._try_strategies")
    result = prove("deep.py:FirstWins", sends=2)
    assert result.exit_code == 12 and replay(result.trace, "deep.py:FirstWins").violation == "there"


def test_a_program_is_sampled():
    result = check(program=[sys.executable, "node_wrap.py"], sends=1, workers=1)
    assert (result.exit_code, result.beyond["failure"]["sends"]) == (12, 5)


def test_a_program_for_one_size_holds_and_another_failure_is_the_verdict():
    right = Path("node_wrap.py").read_text().replace("n % 4", "n")
    Path("three.py").write_text(right.replace('[0] * event["processes"]', "[0, 0, 0]"))
    result = check(program=[sys.executable, "three.py"], sends=1, runs=5, workers=1)
    assert "the model does not run with 4 processes" in result.restrictions
    Path("few.py").write_text(right.replace("clock[me] += 1", "clock[me] = range(5)[clock[me] + 1]"))
    with pytest.raises(ProgramError, match="then give strict=False") as raised:
        check(program=[sys.executable, "few.py"], sends=1, workers=1)
    raised.value.discard_inputs()


@pytest.mark.parametrize("name", ["Picky", "Tags"])
def test_a_replica_is_sampled(name):
    assert check(replica=f"replicas.py:{name}", sends=2, strict=False).holds
    result = check(replica=f"replicas.py:{name}", sends=2)
    assert result.exit_code == 12 and result.startswith("violated") and result.trace.violation


def test_a_question_is_searched_before_the_properties():
    calls = []

    def question(packet):
        return not calls.append("question")

    def anything(packet):
        return not calls.append("property")

    result = check("bss", sends=2, property=anything, possible=question, workers=1)
    assert result.holds and result.possible["question"]["trace_length"] == 1 and calls[0] == "question"


def test_a_short_example_ends_the_search_of_a_large_bound(monkeypatch):
    properties = run_check(CheckOptions(model="rst", sends=2, strict=False))
    monkeypatch.delattr("precede.checker.search.dispatch.explore_histories")
    monkeypatch.setattr("precede.checker.api.model_check._explore", lambda *_: properties)
    result = check("rst", processes=4, sends=5, possible=lambda packet: True, workers=1)
    assert result.startswith("possible") and "a shortest such run has 1 step" in result


def test_a_question_is_searched_in_the_samples():
    result = check("tree.py:Tree", sends=2, possible="tree.py:relayed_twice", runs=20)
    assert (result.exit_code, result.trace.bounds.processes) == (0, 4) and result.startswith("possible")
    assert check("tree.py:Tree", sends=2, possible="tree.py:relayed_twice", strict=False).exit_code == 12
