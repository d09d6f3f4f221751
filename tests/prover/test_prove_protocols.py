"""Tests of the Python function `prove` on models with signals (control messages), buffers and queues.

Capitalised model names are classes in `provable_protocols.py`; the others are built in. A reading selects an
interpretation of an ambiguous step of a paper. The verdict "open" means neither proved nor refuted.
"""

import pytest

from precede import prove
from precede.checker.prover.trusted.smt import terms
from precede.checker.prover.trusted.symexec.values import item_order
from precede.checker.prover.trusted.theories.network import axioms
from precede.checker.support.errors import UsageError
from tests.common.fixtures import provable_protocols as protocols

sweep = pytest.mark.slow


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
@pytest.mark.parametrize("words", [
    "synchronous", "synchronous reading=KS-27b channel=unordered", "cykas", "cykas reading=CY-1a channel=fifo",
    "mattern-fuenfrocken", "ks-sequence", "ks-lookahead reading=KS-3e", "centralised", "Sequencer", "Baton",
    "Flag", "Counter", "Numbers", "Echo", "Optional", "Outbox", "Inbox", "Permits",
])  # fmt: skip
def test_correct_protocols_are_proved_without_hints(words):
    model, *options = words.split()
    found = prove(getattr(protocols, model, model), sends=2, **dict(option.split("=") for option in options))
    assert found.proved, found


@sweep
@pytest.mark.parametrize(("model", "proved", "named"), [
    ("Impatient", [], "lost at send"), ("Stammering", [], "lost at receive"), ("Repeating", [], "only once"),
    ("Jumping", [], "lost at send"), ("Blanking", [], "as long as causal order demands"),
    ("Bypassing", [], "lost at send"),
    ("Mute", ["CausalOrder"], "lost at receive"), ("Dropping", ["CausalOrder", "Integrity"], "lost at receive"),
])  # fmt: skip
@pytest.mark.usefixtures("without_counterexample_search")
def test_the_induction_fails_for_a_bug_that_no_short_run_shows(model, proved, named):
    """Each model fails only in very large runs. `proved` lists what is still proved; the report must contain
    `named`."""
    found = prove(getattr(protocols, model), sends=2, seeds=1)
    assert (found.verdict, found.result.proved, found.stopped) == ("open", proved, None) and named in found, found


def test_a_symbolic_execution_bug_is_caught_by_comparison_with_python(monkeypatch):
    monkeypatch.setattr(item_order.HeadChoices, "get_slice", lambda self, queue, start, stop: queue)
    assert "internal differ from Python" in prove(protocols.Outbox, sends=1)


@sweep
def test_contradictory_hypotheses_prove_nothing(monkeypatch):
    monkeypatch.setattr(axioms, "call_hypotheses", lambda protocol, handler: (terms.FALSE,))
    assert "contradict" in prove(protocols.Flag, sends=2).stopped
