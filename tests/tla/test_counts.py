"""Tests that TLC and the engine agree on verdict, states, transitions and depth for various channels and workloads.

An empty list of properties means those that the model claims.
"""

import pytest

from precede.checker.core.bounds import Bounds
from tests.common.support.tla_runs import counts, engine, needs_java, tlc

pytestmark = needs_java

UNAFFECTED = "Delivery NoNeedlessDelay"
"""Properties that still hold under a reading that violates causal order, so that TLC explores all states."""


@pytest.mark.external
@pytest.mark.sample(3)
@pytest.mark.parametrize(
    ("model", "bounds", "readings", "properties"),
    [
        ("rst", Bounds(processes=3, sends=3, dests="unicast"), "", ""),
        ("ks", Bounds(processes=3, sends=2, dests="broadcast"), "", ""),
        ("jang", Bounds(processes=3, sends=3, dests="unicast", sends_per_process=1), "", ""),
        ("jang", Bounds(processes=3, sends=2, channel="fifo-delivery", self_addressed="network"), "J-1b", UNAFFECTED),
        ("rst", Bounds(processes=3, sends=2, channel="fifo-arrival"), "RST-1c", UNAFFECTED),
        ("rst", Bounds(processes=2, sends=3, self_addressed="network"), "RST-3b", ""),
        ("ks", Bounds(processes=2, sends=3, self_addressed="network"), "", "CausalOrder Delivery"),
        ("jang", Bounds(processes=2, sends=3, self_addressed="at-send"), "", "CausalOrder Delivery"),
        ("ks", Bounds(processes=2, sends=3, self_addressed="at-send"), "KS-16b", "CausalOrder Delivery"),
    ],
)
def test_counts_are_equal(model, bounds, readings, properties):
    tlc_result = tlc(model, bounds, readings, properties)
    assert tlc_result.verdict == "holds"
    assert counts(tlc_result) == counts(engine(model, bounds, readings, properties))


@pytest.mark.external
@pytest.mark.parametrize(
    ("model", "reading", "dests"),
    [
        ("rst", "RST-3c", "multicast"),
        ("jang", "J-8b", "multicast"),
        ("serialised-broadcast", "KS-25ownz", "broadcast"),
        ("serialised-multicast", "KS-26ownz", "multicast"),
    ],
)
def test_an_own_copy_that_waits_at_the_send_stays_in_transit(model, reading, dests):
    """With "at-send", a sender receives its own message within the send. If it cannot yet, the packet stays in
    transit."""
    problem = model, Bounds(processes=2, sends=2, dests=dests, self_addressed="at-send"), reading, "CausalOrder"
    assert counts(tlc(*problem)) == counts(engine(*problem))


@pytest.mark.external
@pytest.mark.parametrize(("channel", "states"), [("unordered", 5257), ("fifo", 5131)])
def test_fifo_channels_remove_states_if_the_algorithm_allows_overtaking(channel, states):
    problem = "jang", Bounds(processes=3, sends=2, channel=channel, self_addressed="network"), "J-1b", UNAFFECTED
    assert counts(tlc(*problem))[:2] == ("holds", states)
    assert counts(tlc(*problem)) == counts(engine(*problem))
