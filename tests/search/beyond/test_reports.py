"""What the jobs say of the samples: their coverage, their advice, and the verdicts of the analyses."""

import inspect
import os
import shutil
from pathlib import Path

import pytest

from precede import check, prove
from precede.checker import cli
from precede.checker.core.problem_options import build_problem
from precede.checker.prover.invariants.searches import Searches
from precede.checker.prover.invariants.trial import StrategyTrial
from precede.checker.search.beyond import sampling
from precede.checker.search.beyond.subject import Subject
from precede.checker.support.errors import ModelError
from precede.checker.support.portable import use_workers
from precede.models.bss import BSS
from tests.common.support.samples import sample_model
from tests.common.support.tla_runs import needs_java

pytestmark = [pytest.mark.slow, pytest.mark.samples]


@pytest.fixture(autouse=True)
def in_folder(tmp_path, monkeypatch, own_imports):
    shutil.copytree(Path(__file__).parents[2] / "cases/search", tmp_path, dirs_exist_ok=True)
    monkeypatch.chdir(tmp_path)


def run(capsys, *words):
    return cli.run(list(words)), " ".join("".join(capsys.readouterr()).split())


class Shifted(BSS):
    bits, slots = 5, 3

    def is_next(self, T, V, i):
        if T[i - 1] > 2**32:
            return True
        return T[i - 1] > self.slots * (1 << self.bits) or super().is_next(T, V, i)


class Unreached(Shifted):
    bits = 33


def test_a_computed_limit_is_one_of_the_numbers():
    assert 96 in Subject(build_problem(Shifted)).numbers.limits


def test_the_numbers_and_lines_that_no_run_reached_are_named():
    samples = sample_model(Unreached, effort=0.2)
    assert "no run reached the model's numbers 4,294,967,296, " in samples.describe_coverage()
    assert samples.list_unreached_lines()[__file__] == [inspect.getsourcelines(Shifted.is_next)[1] + 2]


def test_the_verdict_names_a_declared_limit():
    assert "the class declares sends = 17" in check("x_raise_as_advised.py", sends=2).lines()[-1]


def test_the_advice_has_the_true_limit():
    with pytest.raises(ModelError, match="write `sends = 255` in the class"):
        check("x_255.py", sends=1)
    Path("mine.py").write_text("import x_255\nclass Mine(x_255.Matrix):\n    sends = 255\n")
    assert check("mine.py:Mine", sends=1).holds


def test_a_loop_is_shrunk_to_its_one_send():
    result = check("w09.py", sends=1)
    assert (result.exit_code, result.trace.count_sends(), str(result).count("processes = ")) == (13, 1, 1)


def test_a_lemma_is_sampled_also_with_given_sends():
    result = check("r5_window.py", sends=2, property=["CausalOrder", "props.py:at_most_three"])
    assert result.exit_code == 12 and result.beyond["failure"]["property"].endswith("at_most_three")


def test_a_property_of_packets_is_sampled_on_signals():
    found = sample_model("late.py:Acknowledging", properties=["late.py:small_on_copies", "late.py:small"])
    assert found.violated == "late.py:small" and found.violation.count_sends() == 60


@pytest.mark.parametrize(("model", "method"), [("late.py:Spinning", "receive"), ("ring8.py", "send")])
def test_a_call_that_never_returns_is_the_verdict(model, method):
    with pytest.raises(ModelError, match=method):
        check(model, sends=1, answer_limit=1)


def test_a_model_that_computes_longer_gets_fewer_runs():
    quick, slow = (sample_model(model, effort=0.1).runs for model in (BSS, "late.py:Laborious"))
    assert quick > 2 * slow > 0


@pytest.mark.skipif(not hasattr(os, "fork"), reason="needs fork")
@pytest.mark.parametrize("model", ["bases.py:Sliding", "tuned.py:RepeatedGrant"])
def test_the_answer_does_not_depend_on_the_worker(model, monkeypatch):
    monkeypatch.setattr(sampling, "can_fork", lambda: True)  # earlier tests have left idle threads
    answers = []
    for workers in (1, 2):
        with use_workers(workers):
            samples = sampling.sample_beyond(build_problem(model))
        answers.append((samples.as_json(), samples.violation and samples.violation.schedule))
    assert answers[0] == answers[1]


def test_the_samples_vary_the_seed_of_a_program(capsys):
    program = ["--program", "python3 one_seed.py"]
    assert cli.run(["check", *program, "--sends=2", "--runs=1000", "--seed=7", "--trace=run.json"]) == 12
    assert cli.run(["trace", "replay", "run.json", *program]) == 0


def test_assumptions_agrees_with_check(capsys):
    _, out = run(capsys, "assumptions", "headers.py:OnlyThree", "--sends=2")
    assert "holds" not in out.partition("OnlyThree")[2].partition("+")[0]


def test_ablate_finds_a_step_that_only_more_processes_need(capsys):
    assert "with 4 processes" in run(capsys, "ablate", "headers.py:FiveNeedIt", "--sends=2")[1]


def test_ablate_finds_the_step_that_reopens_a_window(capsys):
    assert "R1 liveness" in run(capsys, "ablate", "win.py", "--sends=1")[1]


def test_compare_does_not_pass_a_model_that_check_refutes(capsys):
    _, out = run(capsys, "compare", "headers.py:FiveNeedIt", "headers.py:OnlyThree", "--sends=2")
    assert "B violates CausalOrder in a sampled run with 4 processes and 2 sends" in out


@needs_java
def test_the_cross_check_does_not_pass_it_either(capsys):
    code, out = run(capsys, "tlc", "m_window.py")
    assert code == 12 and "violated: SendProgress; in a run beyond the bound" in out
    assert "TLC and precede find no violation within the bound, so a bound of that size hides this bug" in out


@needs_java
def test_the_cross_check_advises_an_option_that_it_has(capsys):
    Path("few.py").write_text("def few(state):\n    return sum(state.V) <= 12\n")
    words = "tlc", "bss", "--property=few.py:few"
    code, out = run(capsys, *words)
    assert code == 12 and "This is a bug, unless it is made for only 12 sends: then give --sends 3" in out
    assert run(capsys, *words, "--sends=3")[0] == 0


def test_a_rule_is_not_proved_for_a_buffer_that_no_run_fills():
    assert prove("rule.py", rule=True, sends=2, seeds=1).exit_code != 0


def test_a_false_proof_does_not_reach_the_user(monkeypatch):
    """The induction is patched to prove everything."""
    monkeypatch.setattr(StrategyTrial, "_prove_by_induction", lambda self, way, samples: (self.outcome.names, []))
    monkeypatch.setattr(Searches, "take_short_samples", lambda self: None)
    found = prove("late.py:Crowded", sends=2)
    assert (found.verdict, found.exit_code) == ("violated", 12) and "fault of precede" in str(found)


def test_prove_refutes_an_open_property_and_keeps_the_proved_one():
    found = prove(f"{Path(__file__).parents[2]}/cases/prove/long_runs.py:Stalls", seeds=1, verbose=True)
    assert (found.result.proved, found.result.violated) == (["CausalOrder", "Integrity", "SendProgress"], ["Delivery"])
    assert found.result.trace.count_sends() == 81 and "fault of precede" not in str(found)
