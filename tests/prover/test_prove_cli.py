"""Tests of `precede prove MODEL` and its four verdicts: proved, violated, open, and outside the supported subset.

"Open" means neither proved nor refuted; "outside the subset" means that the model uses Python that the prover cannot
translate. Capitalised model names are classes in `provable.py`; the others are built in. A hint is a candidate
invariant from the user. `--reading` selects an interpretation of an ambiguous step of a paper.
"""

import json
from pathlib import Path

import pytest

from precede.checker.cli import run
from precede.checker.prover.invariants import theorem
from precede.checker.prover.invariants.base import houdini
from precede.checker.prover.invariants.searches import Searches
from precede.checker.prover.invariants.trial import StrategyTrial
from precede.checker.prover.trusted.smt import terms
from precede.checker.prover.trusted.theories.base import axioms
from precede.checker.support import formats
from tests.common.fixtures import provable
from tests.common.support.model_proofs import (
    count_compared_calls,
    has_late_counterexample,
    is_late_bug_refuted,
    parse_options,
    record_unproved_queries,
    require_proof,
)

FILE = provable.__file__
sweep = pytest.mark.slow
BUILT_IN = ["ses", "prs", "kimkim", "psync", "ks-hardware", "ks-broadcast", "jang", "oracle"]
BUILT_IN += ["bss-groups", "ks-differences", "differential-clocks"]
"""test_smtlib.py proves bss, rst and ks."""
STYLES = ["Slices", "Transposed", "Loops", "Dicts", "Sets", "Minimum"]


@pytest.fixture
def prove(capsys):
    """Return a function that runs the command on a model and returns its JSON report."""

    def answer(model, *options):
        code = run(["prove", f"{FILE}:{model}" if model[0].isupper() else model, "--sends=2", *options, "--json=-"])
        found = json.loads(capsys.readouterr().out)
        assert found["exit_code"] == code
        assert found.keys() - {"format", "version"} == {name for name in formats.THEOREM.fields if "." not in name}
        return found

    return answer


def test_vector_clocks_are_proved_with_a_readable_invariant(prove):
    found = prove("bss")
    assert (found["verdict"], found["exit_code"], len(found["properties"])) == ("proved", 0, 5)
    assert [fact["text"] for fact in found["invariant"]] == [
        "V[k] is the count of known messages of k",
        "control[k] is the count of earlier messages of k (counting the packet's own too)",
    ]
    assert found["values"] > 3000 and found["explored"] > 50


@sweep
@pytest.mark.parametrize("name", STYLES)
def test_every_style_is_translated_and_agrees_with_python(name):
    assert count_compared_calls(getattr(provable, name)) > 30


@sweep
@pytest.mark.sample(2, always=BUILT_IN)
@pytest.mark.parametrize("words", [
    *BUILT_IN, *STYLES, "rst RST-2c", "rst unicast", "rst broadcast", "bss BSS-5c fifo-delivery", "prs PRS-2b",
])  # fmt: skip
def test_correct_models_are_proved_without_hints(words):
    model, *options = words.split()
    require_proof(getattr(provable, model, model), **parse_options(options))


def test_a_violation_is_a_run_that_replays(prove, tmp_path):
    found = prove("rst", "--reading=RST-1b", f"--trace={tmp_path / 'run.json'}")
    assert (found["verdict"], found["exit_code"], found["trace_length"]) == ("violated", 12, 4)
    assert json.loads((tmp_path / "run.json").read_text())["violation"]["property"] == "CausalOrder"


@sweep
def test_a_violation_beyond_the_bound_is_found_in_the_random_runs(prove):
    assert prove("Five")["exit_code"] == 12


@sweep
@pytest.mark.parametrize(("model", "name"), [
    ("Crash", "CausalOrder"), ("Fifty", "CausalOrder"), ("Byte", "CausalOrder"), ("Tired", "Delivery"),
    ("Forgetful", "CausalOrder"),
])  # fmt: skip
@pytest.mark.every_change
def test_a_bug_that_no_short_run_shows_makes_a_condition_false(model, name):
    assert is_late_bug_refuted(getattr(provable, model), provable.Slices, name, dests="broadcast")


@sweep
@pytest.mark.sample(1, always=["Crash-CausalOrder-the assertion holds"])
@pytest.mark.parametrize(("model", "name", "reason"), [
    ("Crash", "CausalOrder", "the assertion holds"),
    ("Fifty", "CausalOrder", "waits as long as causal order demands"),
    ("Byte", "CausalOrder", "could not prove at"),
    ("Tired", "Delivery", "waits no longer"),
    ("Forgetful", "CausalOrder", "one copy of the message to each destination"),
])  # fmt: skip
@pytest.mark.usefixtures("without_counterexample_search")
def test_the_induction_fails_for_a_bug_that_no_short_run_shows(prove, model, name, reason):
    """Each model fails only in very large runs. The report must give `reason` for not proving the property `name`."""
    with record_unproved_queries() as queries:
        found = prove(model, "--dests=broadcast", "--seeds=1")
    assert any(map(has_late_counterexample, queries))
    assert (found["verdict"], found["exit_code"]) == ("open", 3) and reason in found["properties"][name]["reason"]
    assert [lost["step"] for lost in found["lost"][:1]] == (["send"] if model == "Byte" else [])


def test_nothing_is_proved_without_a_send_or_without_time(prove):
    for found in (prove("Silent"), prove("rst", "--time-limit=0.001")):
        assert found["verdict"] == "open" and found["stopped"] and not found["invariant"]


@pytest.mark.parametrize("stop", [TimeoutError, KeyboardInterrupt])
def test_a_model_is_not_outside_the_subset_while_a_theory_is_left_to_try(prove, monkeypatch, stop):
    def choose_strategies(*_):
        yield theorem.Unsupported("the first theory does not fit")
        raise stop

    monkeypatch.setattr(theorem, "choose_strategies", choose_strategies)
    found = prove("bss")
    assert (found["verdict"], found["exit_code"]) == ("open", 3) and found["stopped"]


def time_out(*_):
    raise TimeoutError


@sweep
def test_nothing_is_proved_until_the_checks_that_could_withdraw_it_have_ended(prove, monkeypatch):
    monkeypatch.setattr(StrategyTrial, "_withdraw_if_about_signals", time_out)
    found = prove("bss")
    assert (found["verdict"], found["exit_code"]) == ("open", 3) and found["stopped"] and not found["invariant"]


@sweep
def test_a_stop_after_the_proof_says_that_the_proof_stands(monkeypatch, capsys):
    monkeypatch.setattr(Searches, "finish_long_runs", time_out)
    assert run(["prove", "bss"]) == 0
    assert "the proof stands, but its tests in long runs are incomplete: the time" in capsys.readouterr().out


def test_code_outside_the_subset_is_named_by_its_line(prove):
    found = prove("Hashing")
    assert (found["verdict"], found["exit_code"]) == ("outside the subset", 150)
    assert "hash(state.DELIV)" in Path(found["outside"]["file"]).read_text().splitlines()[found["outside"]["line"] - 1]


def test_a_symbolic_execution_bug_is_caught_by_comparison_with_python(prove, monkeypatch):
    right = terms.arithmetic
    monkeypatch.setattr(terms, "arithmetic", lambda op, a, b: right(op.replace("max", "min"), a, b))
    assert "receive differ from Python" in prove("rst")["outside"]["what"]


@sweep
def test_contradictory_axioms_prove_nothing(prove, monkeypatch):
    monkeypatch.setattr(axioms, "step_axioms", lambda step, load: [terms.FALSE])
    found = prove("bss")
    assert found["verdict"] == "open" and "contradict" in found["stopped"]


@sweep
def test_a_false_invariant_is_caught_by_the_exploration(prove, monkeypatch):
    false = houdini.Conjunct("state", terms.le(axioms.STATE_PAST.known(axioms.ME), terms.ONE), "at most one send")
    monkeypatch.setattr(StrategyTrial, "_prove_by_induction", lambda self, *_: (self.outcome.names, [false]))
    found = prove("bss")
    assert found["verdict"] == "open" and "false in a run" in found["stopped"]


@sweep
@pytest.mark.usefixtures("without_counterexample_search")
def test_hints_supply_invariants_that_no_template_covers(prove):
    assert prove("Doubled")["verdict"] == "open"
    found = prove("Doubled", f"--hint={FILE}:twice_stored", f"--hint={FILE}:twice_carried", "--seeds=1")
    assert found["verdict"] == "proved", (found["properties"], found["outside"], found["lost"])


def test_a_hint_is_model_checked_first(prove):
    assert prove("Slices", f"--hint={FILE}:small")["properties"][f"{FILE}:small"]["verdict"] == "violated"


@sweep
def test_a_property_that_is_true_of_short_runs_only_is_not_proved(prove):
    found = prove("Slices", f"--property={FILE}:moderate", "--seeds=1")["properties"]
    assert [one["verdict"] for one in found.values()] == ["proved", "violated"]


@pytest.mark.parametrize("words", ["rst ks", "rst --traces=x", "C-KS-T4 --effort=2", "rst --hint=Delivery", "rts"])
def test_a_usage_error_is_one_line(capsys, words):
    assert run(["prove", *words.split()]) == 2 and len(capsys.readouterr().err.splitlines()) == 1


@sweep
def test_every_claim_leads_to_its_formulas():
    from precede.checker.prover.claim_proofs import describe_claim
    from precede.proofs.catalog import THEOREMS

    for claim in THEOREMS:
        assert any(", line " in line for line in describe_claim(claim)), claim.id
