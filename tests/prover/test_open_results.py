"""An open result names the step and the line, shows a state, and gives a remedy that works when it is followed."""

import ast
import linecache
import re
from pathlib import Path

import pytest

from precede import prove
from precede.checker.cli import run
from precede.checker.core.problem_options import build_problem
from precede.checker.prover.invariants.explanation import remedies
from precede.checker.prover.invariants.explanation.hint_synthesis import fit_line
from precede.checker.prover.invariants.ghost_counters.strategy import create_ghost_strategy
from precede.checker.prover.invariants.strategies import choose_strategies
from precede.checker.prover.invariants.theorem import load_hints
from tests.common.support.platforms import split_command

FILE = Path(__file__).parents[1] / "cases/prove/open_results.py"
CAPPED = FILE.with_name("capped_jang.py")
pytestmark = pytest.mark.usefixtures("without_counterexample_search")


def leave_open(name, **options):
    found = prove(f"{FILE}:{name}", sends=2, seeds=1, **options)
    assert found.verdict == "open" and not re.search(r"\bbug\b", str(found))
    assert len(re.findall("\n(next|not covered): ", str(found))) == 1
    return found


def code_at(place):
    return linecache.getline(place["file"], place["line"]).strip()


def values_of(name, failure):
    """Return the values that the description of the state gives a variable: before the step, and after it."""
    return [ast.literal_eval(line.partition(" = ")[2]) for line in failure["state"] if line.startswith(f"  {name} =")]


@pytest.mark.slow
@pytest.mark.parametrize("name", ["Countdown", "EvenMatrix"])
def test_the_printed_invariant_and_flags_give_a_proof(name, tmp_path, monkeypatch):
    found = leave_open(name)
    assert found.remedy["kind"] == "invariant"
    advice, code = str(found).partition("\nnext: ")[2].split("\n", 1)
    monkeypatch.chdir(tmp_path)
    Path("hints.py").write_text(code)
    assert run(["prove", f"{FILE}:{name}", "--sends=2", "--seeds=1", *advice[advice.index("--hint") :].split()]) == 0


@pytest.mark.slow
def test_a_property_that_is_not_inductive_is_strengthened():
    found = leave_open("Unordered", property=f"{FILE}:is_never_five")
    assert values_of("weight", found.failure) == [3, 5]
    assert found.remedy["code"] == "def about_weight(state):\n    return state['weight'] % 2 == 0\n"


@pytest.mark.slow
def test_an_unknown_cause_blames_no_variable_and_a_false_hint_is_not_offered(monkeypatch):
    monkeypatch.setattr(remedies, "write_hints", lambda *_: {"low": "def low(state):\n    return max(state.clock) < 1"})
    found = leave_open("Triangular")
    assert (found.failure["step"], code_at(found.failure)) == ("receive", "if self.is_ready(node, packet):")
    assert (found.remedy["kind"], found.remedy["variable"]) == ("search", None)
    assert found.remedy["line"] is None and found.failure["text"] in found.remedy["text"]
    assert "does not know why" in found.remedy["text"]
    (clock, _), (needs,) = values_of("clock", found.failure), values_of("control", found.failure)
    assert len(clock) == 2 and all(needed <= had for needed, had in zip(needs, clock, strict=True))


@pytest.mark.slow
def test_the_variables_without_a_meaning_are_named_if_others_have_one():
    assert "has found no exact meaning for sums, control." in leave_open("HalfTriangular").remedy["text"]


@pytest.mark.slow
def test_of_two_failed_strategies_the_one_that_has_found_meanings_is_reported():
    found = prove(f"{CAPPED}:SkipsNumbers", sends=1, seeds=1)
    assert "has found no exact meaning for tau, CI, control[1]." in found.remedy["text"]


@pytest.mark.slow
def test_a_numbered_collection_in_a_packet_is_a_named_limit_if_signals_wait():
    capped, plain = (
        create_ghost_strategy(build_problem(model), lambda text: None).find_known_limit()
        for model in (f"{CAPPED}:Capped", "sa")
    )
    assert capped.startswith("`receive` tests control[2], a collection that is keyed by numbers") and plain is None


@pytest.mark.slow
def test_a_limit_beyond_every_search_is_shown_at_its_real_size(tmp_path):
    found = leave_open("Wrapping")
    assert (found.remedy["kind"], found.remedy["variable"]) == ("rewrite", "clock")
    assert code_at(found.failure) == code_at(found.remedy) and code_at(found.remedy).endswith("% WORD")
    before, after = map(max, values_of("clock", found.failure))
    assert before >= 2**32 - 1 and after == (before + 1) % 2**32
    (tmp_path / "unlimited.py").write_text(FILE.read_text().replace(" % WORD", ""))
    assert prove(f"{tmp_path}/unlimited.py:Wrapping", sends=2, seeds=1).proved


@pytest.mark.slow
def test_the_suggested_search_finds_the_violation():
    found = leave_open("Crowded", channel="fifo", property="CausalOrder")
    assert found.remedy["kind"] == "search" and "packet.to >= 12" in code_at(found.failure)
    assert "--channel fifo" in found.remedy["command"]
    assert run(split_command(found.remedy["command"])[1:]) == 12


@pytest.mark.slow
def test_a_true_assertion_without_a_proof_gets_no_state():
    found = leave_open("Asserting")
    assert found.remedy["kind"] == "rewrite" and code_at(found.remedy).startswith("assert sum")
    assert found.failure["state"] == [] and "\nnext: " not in str(found)


@pytest.mark.parametrize(
    ("values", "expected"),
    [
        ([100, 110, 120, 130], "10 * x + 100"),
        ([0, 1, 3, 5], "(2 * x - 1 if x else 0)"),
        ([0, 1, 3, 6], None),
        ([0, 2, 4], None),
    ],
)
def test_a_line_is_fitted_only_through_all_of_enough_points(values, expected):
    assert fit_line(set(enumerate(values)), "x") == expected


def counts_agree(state, past, process):
    return past.count_from(0) == 0 and all(
        past.count_from(k) == len([one for one in past.sent if one.message.sender == k])
        and past.count_from(k, process) == len([number for sender, number in past.to(process) if sender == k])
        for k in range(1, len(state.DELIV) + 1)
    )


@pytest.mark.slow
def test_count_from_counts_the_same_in_python_and_in_formulas():
    assert run(["check", "rst", "--sends=2", f"--property={__file__}:counts_agree"]) == 0
    problem = build_problem("rst", sends=2)
    strategy = next(choose_strategies(problem, (), lambda text: None))
    formula = strategy.translate_property(*load_hints(problem, [counts_agree])).formula
    samples = strategy.sample_runs().interpretations["state"]
    assert samples and all(sample.evaluate(formula) for sample in samples)
