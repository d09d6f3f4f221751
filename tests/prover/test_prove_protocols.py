"""Tests of the Python function `prove` on models with signals (control messages), buffers and queues.

Capitalised model names are classes in `provable_protocols.py`; the others are built in. A reading selects an
interpretation of an ambiguous step of a paper. The verdict "open" means neither proved nor refuted.
"""

import pytest

from precede import prove
from precede.checker.prover.trusted.smt import terms
from precede.checker.prover.trusted.symexec.values import queue_heads
from precede.checker.prover.trusted.theories.network import axioms
from precede.checker.support.errors import UsageError
from tests.common.fixtures import provable_protocols as protocols
from tests.common.support.model_proofs import (
    count_compared_calls,
    find_needed_queries,
    has_late_counterexample,
    is_late_bug_refuted,
    is_proved,
    parse_options,
    prove_claims_of,
    record_unproved_queries,
    require_proof,
)
from tests.common.support.small_scopes import has_small_model

sweep = pytest.mark.slow
BUILT_IN = ["synchronous", "mattern-fuenfrocken", "ks-sequence", "ks-lookahead KS-3e", "centralised"]
"""test_model_mutants.py always proves cykas."""
STYLES = ["Sequencer", "Baton", "Flag", "Counter", "Numbers", "Echo", "Optional", "Outbox", "Inbox", "Permits"]
LATE_BUGS = [
    ("Impatient", [], "lost at send"), ("Stammering", [], "lost at receive"), ("Repeating", [], "only once"),
    ("Jumping", [], "lost at send"), ("Blanking", [], "as long as causal order demands"),
    ("Bypassing", [], "lost at send"),
    ("Mute", ["CausalOrder"], "lost at receive"), ("Dropping", ["CausalOrder", "Integrity"], "lost at receive"),
]  # fmt: skip
"""Models that fail only in very large runs, each with what is still proved, and with a text of the report."""
FALSE_AT_ANY_THRESHOLD = {"Blanking"}
"""Its buffer no longer holds the clock of a copy itself, so the false condition is one that lacks the threshold."""
RETRIED_WITHOUT_CONJUNCTS = {"Stammering"}
"""Z3 refutes its condition under all conjuncts. The later attempts have none, and so are false at any threshold."""


@pytest.mark.slow
def test_acknowledgements_are_proved_for_unicasts_and_violated_for_multicasts():
    found = prove(protocols.Acknowledged, sends=2, seeds=1)
    assert found.proved and found.exit_code == 0, found
    assert "it never happens that two signals 'got it' are in transit from k to d" in found
    assert found.values > 500 and found.global_states == 19
    found = prove(protocols.Acknowledged, sends=2, dests="multicast")
    assert not found and (found.verdict, found.exit_code, len(found.trace.steps)) == ("violated", 12, 4)


@pytest.mark.parametrize("options", [{"seeds": 0}, {"effort": "5"}, {"time_limit": -1}, {"hint": "Delivery"}])
def test_a_wrong_option_is_a_usage_error(options):
    with pytest.raises(UsageError):
        prove("bss", **options)


@sweep
@pytest.mark.parametrize("name", STYLES)
def test_every_style_is_translated_and_agrees_with_python(name):
    assert count_compared_calls(getattr(protocols, name)) > 20


@sweep
@pytest.mark.sample(1, always=[*BUILT_IN, "Sequencer", "Outbox", "Inbox"])
@pytest.mark.parametrize("words", [*BUILT_IN, *STYLES, "synchronous KS-27b unordered", "cykas CY-1a fifo"])
def test_correct_protocols_are_proved_without_hints(words):
    model, *options = words.split()
    require_proof(getattr(protocols, model, model), **parse_options(options))


@sweep
@pytest.mark.parametrize(("model", "proved"), [bug[:2] for bug in LATE_BUGS])
def test_a_bug_that_no_short_run_shows_makes_a_condition_false(model, proved):
    wrong = getattr(protocols, model)
    question = wrong, wrong.__base__, "Delivery" if proved else "CausalOrder"
    if model in FALSE_AT_ANY_THRESHOLD:
        assert any(has_small_model(query) and not is_proved(query) for query in find_needed_queries(*question))
    else:
        assert is_late_bug_refuted(*question)


@sweep
@pytest.mark.sample(1)
@pytest.mark.parametrize(("model", "proved", "named"), LATE_BUGS)
@pytest.mark.usefixtures("without_counterexample_search")
def test_the_induction_fails_for_a_bug_that_no_short_run_shows(model, proved, named):
    with record_unproved_queries(most_conjuncts=model in RETRIED_WITHOUT_CONJUNCTS) as queries:
        found = prove_claims_of(getattr(protocols, model))
    assert (found.verdict, found.result.proved, found.stopped) == ("open", proved, None) and named in found, found
    assert any(map(has_small_model if model in FALSE_AT_ANY_THRESHOLD else has_late_counterexample, queries))


def test_a_symbolic_execution_bug_is_caught_by_comparison_with_python(monkeypatch):
    monkeypatch.setattr(queue_heads.HeadChoices, "get_slice", lambda self, queue, start, stop: queue)
    assert "internal differ from Python" in prove(protocols.Outbox, sends=1)


@sweep
def test_contradictory_hypotheses_prove_nothing(monkeypatch):
    monkeypatch.setattr(axioms, "call_hypotheses", lambda protocol, handler: (terms.FALSE,))
    assert "contradict" in prove(protocols.Flag, sends=2).stopped
