"""Tests of how the trace viewer classifies each item of control information (required, redundant, missing). The oracle
is the set of facts that the causal past requires.

A fact is a record that a message must still reach a destination. Message 2.1 is the first message of process P2. In the
schedule `TRIANGLE`, P1 sends to P3 and then to P2, which delivers that message and sends to P3. A model that declares
no facts has the status "needed" on its items instead.
"""

from collections import Counter
from pathlib import Path

import pytest

from precede.checker.core.bounds import Bounds
from precede.checker.core.result import ReceiveEvent
from precede.checker.core.semantics import Run
from precede.checker.core.trace import read_trace, record_trace
from precede.checker.output.viewer.replay import Replay, replay_trace
from precede.checker.output.viewer.required_facts import FactExplainer
from tests.common.fixtures.schedules import TRIANGLE, calls_of, random_trace

REFUTATIONS = Path(__file__).parents[3] / "proofs" / "refutations"


def count_statuses(told: Replay) -> Counter[str]:
    items = [*told.state_facts.values(), *told.packet_facts.values()]
    return Counter(item.status for own in items for item in own)


@pytest.mark.slow
@pytest.mark.parametrize("model", ["rst", "ks-lookahead", "sa"])
@pytest.mark.parametrize("seed", range(3))
def test_the_facts_required_are_those_of_the_past_after_every_step(model, seed):
    trace = random_trace(model, Bounds(4, 12), 40, seed)
    run = Run(calls_of(model, trace.bounds), trace.bounds)
    pasts = []
    for event in trace.schedule:
        run.apply(event)
        pasts += run.pasts.values()
    explainer = FactExplainer(trace, {sent for past in run.pasts.values() for sent in past.sent})
    assert all(explainer.required(past) == past.required() for past in pasts)


@pytest.mark.parametrize("model", ["ks", "jang"])
def test_a_minimal_algorithm_has_required_items_only(model):
    found = count_statuses(replay_trace(random_trace(model, Bounds(4, 12), 40, 2)))
    assert found["required"] > 100 and set(found) == {"required"}


def test_the_wrong_guard_of_ks_leaves_an_item_that_is_redundant():
    """KS-2a.json is the stored counterexample to Minimality for the guard as the paper prints it."""
    replayed_run = replay_trace(read_trace(REFUTATIONS / "KS-2a.json"))
    assert count_statuses(replayed_run)["redundant"] == 1 and "missing" not in count_statuses(replayed_run)


def test_a_model_without_facts_has_only_items_marked_needed():
    assert set(count_statuses(replay_trace(random_trace("rst", Bounds(3, 6), 15, 1)))) == {"needed"}


def test_an_item_explains_until_when_it_is_needed():
    bounds = Bounds(3, 3)
    schedule = (*TRIANGLE, ReceiveEvent(3, (1, 1)), ReceiveEvent(3, (2, 1)))
    replayed_run = replay_trace(record_trace(calls_of("ks", bounds), bounds, schedule))
    (to_2,) = replayed_run.packet_facts[2]
    assert (to_2.message, to_2.at, to_2.status) == ((1, 1), 3, "required")
    assert to_2.why == (
        "sent to 3 in step 1, and nothing in the past here shows it delivered there; "
        "needed until that is known: 2.1, sent to 3 in step 4, stands for it, or step 5 delivers it at 3"
    )
    assert [item.message for item in replayed_run.state_facts[4, 2]] == [(2, 1)]
