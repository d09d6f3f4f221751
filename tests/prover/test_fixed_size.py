"""A model that is made for one number of processes is proved for that number, and its theorem serves for no other."""

import re
from pathlib import Path
from types import SimpleNamespace

import pytest

import precede
from precede import UsageError, prove
from precede.checker.api.proof import ProveOptions
from precede.checker.core.problem_options import build_problem
from precede.checker.papers.proof_tasks import ModelProofTask
from precede.checker.prover.invariants import theorem
from precede.checker.prover.invariants.fixed_size import prove_strongest
from precede.checker.prover.invariants.rule import driver
from precede.checker.prover.invariants.rule.driver import prove_rule
from precede.checker.support.errors import ModelError
from tests.common.oracles.cvc5_check import check

FILE = Path(__file__).parents[1] / "cases/prove/fixed_size.py"
UNDECLARED = ("OnlyFour", "Three", "GlobalN", "Asserted")
pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("without_counterexample_search")]


def attempt(name, **options):
    return prove(f"{FILE}:{name}", **{"sends": 2, "seeds": 1} | options)


@pytest.mark.parametrize(("name", "size"), [
    ("Literal", 3), ("LiteralMatrix", 3), ("IdDict", 3), ("ThreeCounter", 3), ("FourWithQueue", 4),
    ("OnlyFour", 4), *(pytest.param(name, 3, marks=pytest.mark.samples) for name in ("Three", "GlobalN", "Asserted")),
])  # fmt: skip
def test_a_right_model_is_proved_for_its_size_and_runs_with_no_other(name, size):
    found = attempt(name, processes=size if name in UNDECLARED else None)
    assert (found.proved, found.size, found.json["format"]) == (True, size, "precede-sized-theorem")
    assert found.lines()[1].startswith(f"proved for exactly {size} processes and any number of ")
    assert {found.bounds["processes"], *(one["processes"] for one in found.long_runs["runs"])} == {size}


@pytest.mark.parametrize(("name", "verdict"), [
    *((name, "open") for name in ("LateLiteral", "LateMatrix", "LateThird", "LateIndex", "LateFourth", "LateKey")),
    ("LateQueue", "open"), ("ThreeOfFour", "violated"), ("LateAlias", "violated"),
    ("LateDict", "outside the subset"), ("LateNamed", "outside the subset"),
])  # fmt: skip
def test_a_wrong_model_is_not_proved(name, verdict):
    found = attempt(name)
    assert (found.verdict, found.result.proved, found.json["format"]) == (verdict, [], "precede-theorem")
    assert found.trace is None or found.trace.bounds.processes == found.size


SIZED_LATE = FILE.with_name("sized_late.py")


@pytest.mark.sample(3)
@pytest.mark.parametrize("name", re.findall(r"^class (\w+)\(Right\)", SIZED_LATE.read_text(), re.MULTILINE))
def test_a_bug_far_beyond_every_search_is_not_proved_for_the_size(name):
    assert prove(f"{SIZED_LATE}:{name}", sends=2, seeds=1).exit_code in (3, 12, 150)


def test_the_model_without_those_bugs_is_proved():
    assert prove(f"{SIZED_LATE}:Right", sends=2, seeds=1).exit_code == 0


@pytest.mark.samples
@pytest.mark.every_change
def test_a_theorem_for_a_size_that_nobody_has_stated_is_no_success():
    found = attempt("Three")
    assert (found.exit_code, found.proved, found.size) == (3, False, 3)
    assert found.lines()[1].startswith("open for other numbers of processes; proved for exactly 3 processes")
    assert "write `processes = 3` in its class, or give --processes 3" in found.remedy["text"]
    assert found.remedy["command"].endswith(":Three --processes 4")
    with pytest.raises(ModelError):
        precede.check(f"{FILE}:Three", processes=4, sends=2)


def test_a_smaller_size_can_be_asked_for():
    found = attempt("AtMostEight", processes=3)
    assert (found.exit_code, found.size) == (0, 3)


def test_a_theorem_for_any_number_is_preferred():
    found = attempt("Record")
    assert (found.proved, found.size, found.json["format"]) == (True, None, "precede-theorem")


def test_a_partial_proof_for_any_number_is_kept_if_the_size_proves_no_more():
    found = attempt("Impatient")
    assert (found.result.proved, found.size) == (["CausalOrder", "Integrity", "SendProgress"], None)


@pytest.mark.every_change
def test_a_proof_for_two_processes_names_them_everywhere_and_is_none_for_three(tmp_path):
    found = attempt("Pair", smt2=tmp_path, formulas=True)
    assert found.proved and found.size == 2
    assert "there are exactly n = 2 processes" in found.formulas["notes"] and "$n$ = 2" in found.formulas["latex"]
    files = sorted(tmp_path.iterdir())
    assert [check(path, seconds=120) for path in files] == ["confirmed"] * found.conditions
    assert all("; for exactly 2 processes\n" in path.read_text() for path in files)
    # The class Triple has the same code, and these formulas are in every cache now.
    wrong = attempt("Triple")
    assert (wrong.verdict, wrong.result.proved, wrong.json["format"]) == ("open", [], "precede-theorem")


@pytest.mark.samples
def test_the_size_is_found_even_if_the_first_search_has_too_many_states(monkeypatch):
    monkeypatch.setattr(theorem, "INITIAL_STATE_LIMIT", 10)
    assert attempt("AssertedSliced").size == 4


def test_runs_of_another_size_are_refused():
    with pytest.raises(UsageError, match=r"^--processes 4: the model is made for 3; leave the option out$"):
        attempt("Literal", processes=4)


@pytest.mark.samples
def test_a_claim_gets_no_theorem_for_one_size():
    with pytest.raises(ModelError, match="does not run with 4 processes"):
        ModelProofTask(ProveOptions(f"{FILE}:Three", sends=2, seeds=1)).run((), None)


def test_the_delivery_rule_is_proved_for_the_size_too(monkeypatch):
    monkeypatch.setattr(driver, "prove_rule", prove_rule)  # which conftest.py has turned off
    found = attempt("Sliced", rule=True)
    assert (found.exit_code, found.verdict, found.json["format"]) == (0, "outside the subset", "precede-sized-theorem")
    assert "the delivery rule is proved for exactly 3 processes" in found
    assert "\n  write `for held in list(state['pending']):` without `enumerate`" in found


def test_a_limit_in_the_attempt_for_the_size_keeps_a_known_violation(tmp_path):
    source = 'from precede.models.catalog import CATALOG\nclass Sized(CATALOG["null"]):\n    processes = 3\n'
    (tmp_path / "sized.py").write_text(source)
    violated = SimpleNamespace(verdict="violated", violated=True, stopped=None)
    outcomes = [violated, SimpleNamespace(verdict="open", violated=False, stopped="the time limit")]
    problem = build_problem(f"{tmp_path}/sized.py:Sized")
    assert prove_strongest(problem, lambda _: outcomes.pop(0), keeps_processes=False, keeps_sends=False) is violated
    assert not outcomes
