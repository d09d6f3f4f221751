"""Tests of `prove` for orders weaker than causal order: semantic order, chains of two messages, and FIFO order.

Under semantic order, a message waits only for the messages on which its send is declared to depend; the models `gk` and
`gk-ks` implement it. `chains-two` orders only causal chains of two messages (claim C-KS-L8, Lemma 8 of Kshemkalyani and
Singhal). Ids such as GK-2b are readings: interpretations of ambiguous steps of a paper, listed in the model. The
verdict "open" means neither proved nor refuted.
"""

from pathlib import Path

import pytest

from precede import prove
from precede.checker.core.problem_options import build_problem
from precede.checker.prover.invariants import theorem
from precede.checker.prover.invariants.base import houdini
from precede.checker.prover.invariants.searches import Searches
from precede.checker.prover.invariants.strategies import choose_strategies
from precede.checker.prover.invariants.trial import StrategyTrial
from precede.checker.prover.invariants.weak_order.strategy import WeakOrderStrategy
from precede.checker.prover.trusted.smt import terms
from precede.checker.prover.trusted.symexec.translation.algorithm import translate_direct
from precede.checker.prover.trusted.theories.weak_order import axioms
from precede.checker.support.errors import ModelError, UsageError
from tests.common.fixtures import provable_semantic as own
from tests.common.support.model_proofs import (
    count_compared_calls,
    has_late_counterexample,
    is_late_bug_refuted,
    parse_options,
    record_unproved_queries,
    require_proof,
)
from tests.common.support.small_scopes import has_small_model

sweep = pytest.mark.slow
CASES = Path(__file__).parents[1] / "cases" / "prove"
LEMMA_8 = ("C-KS-L8", "Delivery", "NoNeedlessDelay")
STYLES = ["Transposed", "Loops", "Sets", "Recent", "Triples", "Dependencies", "Matrices", "Rows"]
LARGEST = {own.Clairvoyant: 4}
"""The late bugs whose counterexample needs a number above 3: here a fourth event depends on itself."""


@sweep
def test_gk_is_proved_with_a_readable_invariant():
    found = prove("gk", sends=2, seeds=1)
    assert found.proved and list(found.properties) == ["CausalOrder", "Delivery", "Integrity", "SendProgress"], found
    assert "PREV[k][d] is the count of awaited messages of k to d" in str(found)
    assert "a barrier is each send of a process i with Max(depends_on, pending) > MCV[i]" in str(found)
    assert found.values > 10_000 and found.explored == 582


@sweep
def test_the_logs_of_gk_ks_are_proved():
    require_proof("gk-ks")


@sweep
def test_chains_of_two_are_proved_without_causal_order():
    assert require_proof("chains-two", properties=LEMMA_8).outcome.proved == list(LEMMA_8)
    assert prove("chains-two").verdict == "violated"


@pytest.mark.slow
def test_an_order_that_the_user_states_is_proved():
    found = prove(own.Numbered, sends=2, seeds=1, property=[own.in_fifo_order, "Delivery"])
    assert found.proved and "state[1][k] is the count of messages of k delivered here" in str(found), found


@sweep
@pytest.mark.parametrize("name", STYLES)
def test_every_coding_style_is_translated_and_agrees_with_python(name):
    assert count_compared_calls(getattr(own, name), properties=LEMMA_8 if name == "Rows" else ()) > 20


@sweep
@pytest.mark.sample(1)
@pytest.mark.parametrize("name", STYLES)
def test_a_coding_style_is_proved(name):
    require_proof(getattr(own, name), properties=LEMMA_8 if name == "Rows" else ())


@sweep
@pytest.mark.sample(1)
@pytest.mark.parametrize("words", [
    *(f"gk GK-{x}" for x in ("1b", "1c", "1d GK-5c", "2b unordered", "2c", "3a unicast", "5b", "5c", "9b", "9c")),
    *(f"gk GK-7{x} internal_events=1" for x in "abc"), "gk GK-12b unordered", "gk GK-1d GK-2c GK-5c unordered",
    "gk fifo-delivery", "gk broadcast", "gk chained=1", "chains-two KS-23b", "chains-two KS-23senda unicast",
    "chains-two KS-23ownb fifo", "chains-two broadcast",
])  # fmt: skip
def test_the_correct_readings_are_proved(words):
    model, options = parse_words(words)
    require_proof(model, **options)


@sweep
@pytest.mark.sample(1, always=["gk unordered"])
@pytest.mark.parametrize("words", [
    *(f"gk GK-{x}" for x in ("3a", "8b", "8c", "8d", "19a", "7d internal_events=1", "1d GK-5c unordered")),
    "gk unordered", "gk fifo-arrival", "gk-ks strike_all=1", "gk-ks unordered", "chains-two KS-23senda",
    "chains-two KS-23ownb",
])  # fmt: skip
def test_a_wrong_reading_is_violated_and_z3_does_not_prove_it(words, monkeypatch):
    """The second attempt ignores the violation and takes its candidates from the runs before it."""
    model, options = parse_words(words)
    found = theorem.prove_model(build_problem(model, **options), seeds=1)
    assert found.verdict == "violated" and found.trace
    monkeypatch.setattr(houdini, "RESOURCE_LIMITS", houdini.RESOURCE_LIMITS[:2])
    strategy = next(choose_strategies(found.question, (), lambda text: None))
    with record_unproved_queries() as queries:
        attempt = StrategyTrial(Searches(found, 1, None, strategy.on_progress), ())
        proved, _ = attempt._prove_by_induction(strategy, strategy.sample_runs())
    assert not set(proved) & set(found.violated) and any(map(has_small_model, queries))


def parse_words(words):
    """Return the model that is named first, and the options of `build_problem` that the other words stand for."""
    model, *words = words.split()
    options = {"sends": 1 if "internal_events=1" in words else 2, "properties": LEMMA_8[:2] * (model == "chains-two")}
    return model, options | parse_options(words)


class Twice(own.Transposed):
    """Offers two different receive steps for the same dependency."""

    def receive(self, state, packet):
        step = super().receive(state, packet)
        if step is not None:
            return [step._replace(state=step.state._replace(mark=mark)) for mark in (0, 1)]


class Hasty(own.Transposed):
    """Lets each send depend on an event that has not happened yet."""

    def send(self, state, message):
        return [x._replace(depends_on=x.depends_on + 9) for x in super().send(state, message)]


def test_two_alternatives_for_one_dependency_are_outside_the_subset():
    assert prove(Twice, sends=1).outside["what"] == "receive gives two alternatives with the same depends_on"


def test_a_random_run_reports_a_dependency_on_a_later_event():
    problem = build_problem(Hasty)
    with pytest.raises(ModelError, match="depends on an event that has not happened"):
        WeakOrderStrategy(problem, translate_direct(Hasty()), lambda text: None).sample_runs()


@sweep
@pytest.mark.sample(1)
@pytest.mark.parametrize("holder", axioms.VIEWS)
def test_a_false_invariant_is_caught_by_the_exploration(holder, monkeypatch):
    k, induction = terms.fresh(terms.PROCESS), StrategyTrial._prove_by_induction
    nothing = terms.forall([k], terms.eq(axioms.VIEWS[holder].awaited.known(k), terms.ZERO))
    false = [houdini.Conjunct(holder, nothing, "no message is awaited")]
    monkeypatch.setattr(StrategyTrial, "_prove_by_induction", lambda *args: (induction(*args)[0], false))
    found = prove(own.Transposed, sends=2, seeds=1)
    assert found.verdict == "open" and "false in a run" in found.stopped


def test_a_symbolic_execution_bug_is_caught_by_comparison_with_python(monkeypatch):
    right = terms.arithmetic
    monkeypatch.setattr(terms, "arithmetic", lambda op, a, b: right(op.replace("max", "min"), a, b))
    assert "differ from Python" in prove(own.Transposed, sends=1).outside["what"]


def test_minimality_is_refused_under_semantic_order():
    with pytest.raises(UsageError, match="Minimality cannot be proved under semantic order"):
        prove("gk", property=["Delivery", "Minimality"])


@sweep
@pytest.mark.parametrize(("wrong", "correct", "name"), [
    (own.Forgetting, "gk", "CausalOrder"), (own.Overtaking, "gk", "CausalOrder"), (own.Drowsy, "gk-ks", "CausalOrder"),
    (own.Clairvoyant, "gk", "CausalOrder"), (own.Wrapping, "chains-two", "C-KS-L8"),
])  # fmt: skip
def test_a_bug_that_no_short_run_shows_makes_a_condition_false(wrong, correct, name):
    options = {} if wrong.semantic else {"properties": LEMMA_8}
    assert is_late_bug_refuted(wrong, correct, name, LARGEST.get(wrong, 3), **options)


@sweep
@pytest.mark.sample(1)
@pytest.mark.parametrize(("model", "reason"), [
    (own.Forgetting, "on which it depends"), (own.Overtaking, "and for no others"), (own.Drowsy, "awaited"),
    (own.Clairvoyant, "an earlier event"), (own.Wrapping, "that its sender had delivered"),
])  # fmt: skip
@pytest.mark.usefixtures("without_counterexample_search")
def test_the_induction_fails_for_a_bug_that_no_short_run_shows(model, reason):
    """`reason` is a part of the description of the verification condition that must fail."""
    with record_unproved_queries() as queries:
        found = prove(model, sends=2, seeds=1, property="CausalOrder" if model.semantic else "C-KS-L8").result
    assert any(has_late_counterexample(query, LARGEST.get(model, 3)) for query in queries)
    assert (found.verdict, found.stopped) == ("open", None) and reason in next(iter(found.reasons.values()))


@sweep
def test_fifo_broadcast_is_proved_with_a_defaultdict():
    found = prove(f"{CASES}/rules/direct_fifo.py:DirectFifo", sends=2, seeds=1)
    assert found.proved and list(found.properties) == ["FifoOrder", "Delivery", "Integrity", "SendProgress"], found
