"""Tests of the two total-order baselines, ABCAST (agreed priorities) and Lamport's logical clocks: their claimed
properties hold, and fail when an assumption is dropped.

Total order means that all processes deliver their common messages in the same order. Exit code 11 reports a violation
of liveness, and 12 one of safety.
"""

import pytest

from precede import check
from precede.models.catalog import CATALOG


@pytest.mark.parametrize("model", ["abcast", "lamport"])
def test_senders_deliver_their_own_broadcasts_in_the_common_order(model):
    result = check(model, self="network", dests="broadcast", property=CATALOG[model].claims)
    assert result.holds and not result.properties["TotalOrder"].note


@pytest.mark.slow
@pytest.mark.parametrize(("model", "states"), [("abcast", 152_709), ("lamport", 121_901)])
def test_four_processes_agree_on_the_order(model, states):
    result = check(model, property=CATALOG[model].claims)
    assert (result.verdict, result.result.distinct_states) == ("holds", states)


def test_agreed_priorities_are_not_causal():
    assert len(check("abcast", processes=2, sends=2, property="CausalOrder").trace.steps) == 5


def test_a_sender_that_crashes_blocks_agreed_priorities():
    assert check("abcast", sends=1, crash=1, property="Delivery").exit_code == 11


def test_logical_clocks_need_fifo_channels():
    assert check("lamport", processes=2, self="network", channel="unordered", property="TotalOrder").exit_code == 12
