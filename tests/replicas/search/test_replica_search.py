"""The search of replicas finds what a naive explorer of all interleavings finds, by runs of the same length."""

from itertools import product

import pytest

from precede import check
from tests.common.fixtures import toy_replicas as toys
from tests.common.oracles import naive_replicas


def violations(replica, invariant=None, **options):
    result = check(replica=replica, property=invariant or (), strict=False, **options)
    assert result.verdict != "incomplete" and result.shortest, result
    return {name: one.trace_length for name, one in result.properties.items() if one.verdict == "violated"}


def assert_agreement(replica, invariant=None, **options):
    found = violations(replica, invariant, **options)
    expected = naive_replicas.shortest_violations(replica, invariant=invariant, **options)
    if invariant:
        expected.pop("Convergence", None)
    assert min(found.values(), default=None) == min(expected.values(), default=None)
    assert all(expected.get(name, steps) == steps for name, steps in found.items())
    return found


@pytest.mark.parametrize(
    ("replica", "options", "expected"),
    [
        (toys.Log, {"sends": 2}, {}),
        (toys.DropsEarly, {"sends": 2}, {"Convergence": 4}),
        (toys.DropsEarly, {"sends": 2, "channel": "fifo"}, {"Convergence": 5}),
        (toys.DropsEarly, {"sends": 2, "channel": "causal"}, {}),
        (toys.ForgetsOnReload, {"sends": 2, "reload": 1, "writers": 1}, {"Convergence": 5}),
        (toys.CountsTwice, {"sends": 1, "duplicate": 1}, {"Convergence": 4}),
        (toys.HealsLate, {"sends": 3}, {"Convergence": 4}),
        (toys.RaisesOnOverlap, {"sends": 3, "writers": 1}, {"NoFailure": 5}),
        (toys.Gossip, {"sends": 1, "lose": 2}, {"Convergence": 3}),
        (toys.Mirror, {"sends": 2, "writers": 1}, {"Convergence": 6}),
        (toys.Mirror, {"sends": 2, "writers": 1, "channel": "fifo"}, {}),
        (toys.Replies, {"sends": 1, "writers": 1, "channel": "fifo"}, {"NoFailure": 3}),
        (toys.Replies, {"sends": 1, "writers": 1, "channel": "causal"}, {}),
    ],
)
def test_planted_bugs_are_found_by_shortest_runs(replica, options, expected):
    assert assert_agreement(replica, **options) == expected


UPDATES = (
    toys.Log, toys.DropsEarly, toys.DropsOwnOrder, toys.SweepsOnce, toys.ForgetsOnReload, toys.CountsTwice,
    toys.ShortSnapshot, toys.RaisesOnOverlap, toys.HealsLate, toys.Counter, toys.OverwritingCounter,
)  # fmt: skip
SYNC = toys.Gossip, toys.MergedGossip, toys.Mirror, toys.Replies
CHANNELS = "unordered", "fifo", "causal"


@pytest.mark.slow
@pytest.mark.sample(25)
@pytest.mark.parametrize(
    ("replica", "channel", "fault"),
    [
        case
        for case in product(UPDATES + SYNC, CHANNELS, ("", "reload", "duplicate", "lose"))
        if case[2] != "reload" or hasattr(case[0], "reload")
    ],
)
def test_a_toy_agrees_with_the_naive_explorer(replica, channel, fault):
    is_small = replica in SYNC and replica is not toys.Mirror
    sends = (1 if is_small else 2) + (not fault and replica is not toys.Mirror)
    assert_agreement(replica, sends=sends, channel=channel, **({fault: 1} if fault else {}))


@pytest.mark.slow
@pytest.mark.parametrize("channel", CHANNELS)
@pytest.mark.parametrize(
    ("replica", "invariant", "sends"),
    [
        (toys.OverwritingCounter, toys.never_shrinks, 4),
        (toys.Counter, toys.never_shrinks, 3),
        (toys.Log, toys.none_is_two_ahead, 2),
        (toys.Gossip, toys.none_is_two_ahead, 2),
    ],
)
def test_invariants_agree_with_the_naive_explorer(replica, invariant, sends, channel):
    assert_agreement(replica, invariant, sends=sends, channel=channel, writers=1)
