"""`precede prove MODEL` under semantic order, and for the order over chains of two messages."""

import pytest

import provable_semantic as own
from precede import prove
from precede.checker.errors import UsageError
from precede.checker.symbolic.induction import theorem
from precede.checker.symbolic.lifting import terms

sweep = pytest.mark.sweep
LEMMA_8 = ["C-KS-L8", "Delivery", "NoNeedlessDelay"]


@sweep
def test_the_matrices_of_gk_are_proved_with_what_they_mean():
    found = prove("gk", sends=2)
    assert found.proved and list(found.properties) == ["CausalOrder", "Delivery"], found
    assert "PREV[k][d] is the count of awaited messages of k to d" in str(found)
    assert "a barrier is each send of a process i with Max(depends_on, pending) > MCV[i]" in str(found)
    assert found.values > 10_000 and found.explored == 606


@sweep
def test_the_logs_of_gk_ks_are_proved():
    found = prove("gk-ks", sends=2)
    assert found.proved, found


@sweep
def test_chains_of_two_are_proved_without_causal_order():
    found = prove("chains-two", sends=2, property=LEMMA_8)
    assert found.proved and list(found.properties) == LEMMA_8, found
    assert prove("chains-two").verdict == "violated"


def test_a_fault_of_the_lifter_is_caught_by_the_comparison(monkeypatch):
    right = terms.arithmetic
    monkeypatch.setattr(terms, "arithmetic", lambda op, a, b: right(op.replace("max", "min"), a, b))
    assert "differ from Python" in prove(own.Transposed, sends=1).outside["what"]


def test_minimality_is_refused_under_semantic_order():
    with pytest.raises(UsageError, match="Minimality cannot be proved under semantic order"):
        prove("gk", property=["Delivery", "Minimality"])


@sweep
@pytest.mark.parametrize(("model", "reason"), [
    (own.Forgetting, "on which it depends"), (own.Overtaking, "and for no others"), (own.Drowsy, "not shown"),
    (own.Clairvoyant, "not shown"), (own.Wrapping, "not shown"),
])  # fmt: skip
def test_a_bug_that_only_long_runs_show_leaves_the_theorem_open(model, reason, monkeypatch):
    monkeypatch.setattr(theorem, "SOUGHT_RUNS", 2)
    found = prove(model, sends=2, property="CausalOrder" if model.semantic else "C-KS-L8").result
    assert (found.verdict, found.stopped) == ("open", None) and reason in next(iter(found.reasons.values()))
