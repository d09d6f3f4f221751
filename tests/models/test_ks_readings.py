"""Exhaustive checks of the readings of KS (interpretations of its ambiguous steps) with the reference explorer, mostly
for 3 processes and 3 multicasts.

KS is Kshemkalyani and Singhal's algorithm. LOG holds entries ((sender, clock), destinations that may still lack the
message), and SR the last clock delivered from each sender. The keyword arguments of `KS` select readings; models/ks.py
describes them.
"""

from functools import cache

import pytest

from precede.models.ks import KS
from tests.common.oracles.reference_explorer import StateGraph, explored

CHANNELS = ("unordered", "fifo")
CAUSAL_ORDER_COUNTS = (8757, 17634)
"""States and transitions when every delivery is made exactly when causal order allows it."""


@cache
def explore_reading(channel: str = "unordered", self_addressed: str = "forbidden", **readings: str) -> StateGraph:
    bounds = {"processes": 3 if self_addressed == "forbidden" else 2}
    return explored(KS(**readings), channel=channel, self_addressed=self_addressed, **bounds)


def counts(of: StateGraph) -> tuple[int, int]:
    return len(of.states), of.transitions


@pytest.mark.sample(1)
@pytest.mark.slow
@pytest.mark.parametrize(
    "readings",
    [
        {"copies": "b"},
        {"copies": "d"},
        {"last_delivered": "b"},
        {"removal": "b"},
    ],
    ids=str,
)
def test_these_readings_make_no_difference(readings: dict[str, str]) -> None:
    """The cases are two other ways to build each copy's entries (KS-6b, KS-6d), updating SR by maximum (KS-14b), and
    removing the receiver from the entries after the merge instead of before (KS-34b)."""
    assert (counts(explore_reading(**readings)), explore_reading(**readings).violated) == (CAUSAL_ORDER_COUNTS, {})


@pytest.mark.slow
def test_one_copy_for_all_destinations_is_not_causal() -> None:
    """Under KS-6c all copies share one set of entries. Of two multicasts to P2 and P3, the second one's copy for P3
    then does not list the first."""
    unordered, fifo = explore_reading(copies="c"), explore_reading("fifo", copies="c")
    missing = {"Minimality": 2, "MissingInPacket": 2}
    assert counts(unordered) == (10925, 22270)
    assert unordered.violated == missing | {"CausalOrder": 3, "NoNeedlessDelay": 5, "Delivery": 6}
    assert (counts(fifo), fifo.violated) == ((9109, 18531), missing | {"CausalOrder": 4})


@pytest.mark.slow
def test_with_the_maximum_in_sr_a_lost_order_leaves_no_message_stuck() -> None:
    """KS-6c still violates causal order, but if SR never decreases (KS-14b), no message waits for ever."""
    both = explore_reading(copies="c", last_delivered="b")
    assert both.violated == {"Minimality": 2, "MissingInPacket": 2, "CausalOrder": 3}


def test_with_its_own_entry_no_message_is_ever_delivered() -> None:
    """Under KS-32b a packet lists its own message, and so waits for itself."""
    stuck = explore_reading(own_entry="b")
    assert (counts(stuck), stuck.violated) == ((334, 576), {"Delivery": 1, "NoNeedlessDelay": 1})


def sr_decreases(of: StateGraph) -> bool:
    return any(
        later < earlier
        for before, edges in of.edges.items()
        for _, after in edges
        for was, now in zip(before.locals, after.locals, strict=True)
        for earlier, later in zip(was.state.SR, now.state.SR, strict=True)  # type: ignore[attr-defined]
    )


@pytest.mark.slow
def test_sr_never_decreases_on_either_channel() -> None:
    """Hence assigning SR equals taking the maximum, and an entry need not be tested twice. SR decreases only under a
    reading that already violates causal order, such as KS-6c."""
    assert not sr_decreases(explore_reading()) and not sr_decreases(explore_reading("fifo"))
    assert sr_decreases(explore_reading(copies="c"))


@pytest.mark.sample(2)
@pytest.mark.slow(
    "unordered-network-states0-redundant0",
    "fifo-network-states0-redundant0",
    "fifo-at-send-states1-redundant1",
    "unordered-at-send-states1-redundant1",
)
@pytest.mark.parametrize(
    ("self_addressed", "states", "redundant"),
    [
        ("network", (4017, 7062), {"Minimality": 2, "RedundantInState": 2, "RedundantInPacket": 3}),
        ("at-send", (838, 1172), {"Minimality": 1, "RedundantInState": 1, "RedundantInPacket": 2}),
    ],
)
@pytest.mark.parametrize("channel", CHANNELS)
def test_self_addressed_messages_are_ordered_but_ks_7c_keeps_a_redundant_fact(
    self_addressed: str, states: tuple[int, int], redundant: dict[str, int], channel: str
) -> None:
    """Under KS-7c a process that delivers its own copy stays listed as a destination that may lack it."""
    for letter, violated in (("b", {}), ("c", redundant), ("d", {})):
        of = explore_reading(channel, self_addressed, own_copy=letter)
        assert (counts(of), of.violated) == (states, violated)


@pytest.mark.slow
def test_removing_the_receiver_from_log_loses_its_own_messages_to_itself() -> None:
    """Under KS-34b a receiver removes itself from all of LOG, and so forgets its own copies that are still in
    transit."""
    missing = {"Minimality": 3, "MissingInState": 3, "MissingInPacket": 4}
    assert explore_reading("unordered", "network", removal="b").violated == missing | {"CausalOrder": 5}
    assert explore_reading("fifo", "network", removal="b").violated == missing
    assert explore_reading("unordered", "at-send", removal="b").violated == {}
