"""Tests of KS with a lookahead (Section 4.5, reading KS-3), which merges a packet's entries into the log while the
packet still waits, and of the forms of that wait (KS-13).

Scripted runs and the reference explorer show which variants violate causal order.

KS is Kshemkalyani and Singhal's algorithm. LOG holds entries ((sender, clock), destinations that may still lack the
message), O_M is the part on a packet, and SR holds the last clock delivered from each sender. A later message to d
covers an earlier one, whose entry then no longer names d.

`ahead` (KS-3) says what is merged early: O_M as it is (a); only its deletions (b); O_M and the message's own entry,
without the receiver (c) or with it (d); or nothing (e). `wait` (KS-13) says what the packet waits for: all entries at
once (a), one after another (b), or the entries as the lookahead has changed them (c).
"""

from collections.abc import Iterable
from typing import Any

import pytest

from precede.models import Message, Packet, Step
from precede.models.ks import Entries, KSState
from precede.models.ks_arrival import ArrivalState, Copy
from precede.models.ks_lookahead import KSLookahead
from tests.common.oracles.reference_explorer import explored
from tests.common.support.scripted_run import receive, run_script, send

LOG: Entries = {(4, 1): frozenset({3, 5}), (4, 2): frozenset({5})}
O_M: Entries = {(4, 1): frozenset({3}), (4, 3): frozenset({1}), (5, 1): frozenset({1, 2})}
COPY = Packet(2, 1, Message(2, 1, frozenset({1, 3})), frozenset(O_M.items()))
WAITING = ArrivalState(KSState(1, 0, (0,) * 5, frozenset(LOG.items())))
"""P1 before it has delivered 4.3 and 5.1, for which `COPY` must wait."""


def as_step_list(steps: Step | Iterable[Step] | None) -> list[Step]:
    return [] if steps is None else [steps] if isinstance(steps, Step) else list(steps)


def state_after_arrival(ahead: str, wait: str = "a", state: ArrivalState = WAITING) -> Any:
    (step,) = as_step_list(KSLookahead(ahead=ahead, wait=wait).receive(state, COPY))
    assert step.delivered == ()
    return step.state


def sets(entries: Iterable[Any]) -> dict[tuple[int, int], set[int]]:
    return {st: set(D) for st, D in entries}


@pytest.mark.parametrize(
    ("ahead", "log"),
    [
        ("a", {(4, 1): {3}, (4, 3): {1}, (5, 1): {1, 2}}),
        ("b", {(4, 1): {3}}),
        ("c", {(4, 1): {3}, (4, 3): set(), (5, 1): {2}, (2, 1): {3}}),
        ("d", {(4, 1): {3}, (4, 3): {1}, (5, 1): {1, 2}, (2, 1): {1, 3}}),
        ("e", {(4, 1): {3, 5}, (4, 2): {5}}),
    ],
)
def test_each_lookahead_changes_log_as_expected(ahead: str, log: dict[tuple[int, int], set[int]]) -> None:
    """O_M has 4.3 but not 4.2, so every lookahead deletes 4.2 from LOG."""
    state = state_after_arrival(ahead)
    assert sets(state.ks.LOG) == log
    assert state.ks.SR == WAITING.ks.SR
    assert state.buffer == {Copy(COPY, COPY.control)}


def test_a_copy_that_need_not_wait_is_delivered_on_arrival() -> None:
    ready = ArrivalState(WAITING.ks._replace(SR=(0, 0, 0, 3, 1)))
    (step,) = as_step_list(KSLookahead(ahead="a").receive(ready, COPY))
    assert (step.delivered, step.state.buffer) == ((COPY.message,), frozenset())  # type: ignore[attr-defined]
    assert sets(step.state.ks.LOG) == {(4, 1): {3}, (4, 3): set(), (5, 1): {2}, (2, 1): {3}}  # type: ignore[attr-defined]


def test_the_wait_ends_with_rcv_2_to_5_on_the_received_o_m() -> None:
    model = KSLookahead(ahead="b")
    waiting = state_after_arrival("b")
    assert as_step_list(model.internal(waiting)) == []
    ready = waiting._replace(ks=waiting.ks._replace(SR=(0, 0, 0, 3, 1)))
    (step,) = as_step_list(model.internal(ready))
    assert (step.name, step.delivered, step.state.buffer) == ("deliver 2.1", (COPY.message,), frozenset())  # type: ignore[attr-defined]
    assert sets(step.state.ks.LOG) == {(4, 1): {3}, (4, 3): set(), (5, 1): {2}, (2, 1): {3}}  # type: ignore[attr-defined]


def test_ks_13c_tests_the_entries_as_the_lookahead_changed_them() -> None:
    """Under KS-3c the receiver has been removed from the entries, so nothing is awaited. Under KS-3d the message waits
    for itself."""
    tested = {
        ahead: {st for st, D in copy.tested if 1 in D}
        for ahead in "abcd"
        for copy in state_after_arrival(ahead, "c").buffer
    }
    assert tested == {"a": {(4, 3), (5, 1)}, "b": {(4, 3), (5, 1)}, "c": set(), "d": {(4, 3), (5, 1), (2, 1)}}


def test_waits_one_after_another_do_not_test_again_what_is_passed() -> None:
    """Under KS-13b the entry 4.3, once satisfied, is not tested again. The test shows that by setting SR back, which
    never happens in a real run."""
    passed = state_after_arrival("e", "b", ArrivalState(WAITING.ks._replace(SR=(0, 0, 0, 3, 0))))
    assert [sets(copy.tested) for copy in passed.buffer] == [{(5, 1): {1, 2}}]
    back = passed._replace(ks=passed.ks._replace(SR=(0, 0, 0, 0, 1)))
    assert len(as_step_list(KSLookahead(wait="b").internal(back))) == 1
    assert len(as_step_list(KSLookahead().internal(back._replace(buffer=state_after_arrival("e").buffer)))) == 0


WRONG_FACTS = {
    "Minimality": 3,
    "RedundantInState": 3,
    "RedundantInPacket": 4,
    "MissingInState": 4,
    "MissingInPacket": 5,
}
WRONG_FACTS_FIFO = {name: steps + 1 for name, steps in WRONG_FACTS.items()}


@pytest.mark.sample(1)
@pytest.mark.slow
@pytest.mark.parametrize(
    ("readings", "channel", "states", "violated"),
    [
        ({}, "unordered", 16398, {}),
        ({}, "fifo", 10521, {}),
        ({"ahead": "a"}, "unordered", 18096, WRONG_FACTS | {"NoNeedlessDelay": 5, "CausalOrder": 6}),
        ({"ahead": "a"}, "fifo", 10947, WRONG_FACTS_FIFO),
        ({"ahead": "b"}, "unordered", 18570, {"Minimality": 5, "MissingInState": 5}),
        ({"ahead": "b"}, "fifo", 10875, {"Minimality": 6, "MissingInState": 6}),
        ({"ahead": "c"}, "unordered", 19182, WRONG_FACTS | {"NoNeedlessDelay": 5}),
        ({"ahead": "d"}, "unordered", 18870, WRONG_FACTS | {"NoNeedlessDelay": 5}),
        ({"ahead": "d"}, "fifo", 11115, WRONG_FACTS_FIFO | {"NoNeedlessDelay": 6}),
    ],
    ids=str,
)
def test_every_lookahead_stores_wrong_facts_with_three_multicasts(
    readings: dict[str, str], channel: str, states: int, violated: dict[str, int]
) -> None:
    found = explored(KSLookahead(**readings), channel=channel)
    assert (len(found.states), found.violated) == (states, violated)


@pytest.mark.parametrize(
    ("ahead", "states", "order", "stuck"),
    [
        ("a", 790, 6, 7),
        ("b", 612, None, None),
        pytest.param("c", 1892, 4, None, marks=pytest.mark.slow),
        ("d", 676, 6, 4),
        ("e", 480, None, None),
    ],
)
def test_the_changed_o_m_breaks_the_wait(ahead: str, states: int, order: int | None, stuck: int | None) -> None:
    """Explore KS-13c with two processes and four messages. `order` and `stuck` are the lengths of the shortest
    violations of CausalOrder and Delivery, if any."""
    found = explored(KSLookahead(ahead=ahead, wait="c"), processes=2, sends=4)
    assert len(found.states) == states
    assert (found.violated.get("CausalOrder"), found.violated.get("Delivery")) == (order, stuck)


def test_sequential_waits_are_equivalent_to_a_single_test() -> None:
    """SR never decreases, so an entry that was satisfied once stays satisfied."""
    found = explored(KSLookahead(wait="b"), processes=2, sends=4)
    assert (len(found.states), found.transitions, found.violated) == (480, 898, {})


@pytest.mark.slow
def test_ks_3c_violates_causal_order_with_two_processes() -> None:
    """Under KS-3c, P2 reports 1.1 and 1.2 to P1 as delivered while they are still waiting at P2."""
    found = explored(KSLookahead(ahead="c"), processes=2, sends=4)
    assert (len(found.states), found.violated["CausalOrder"]) == (706, 7)
    others = [explored(KSLookahead(ahead=ahead), processes=2, sends=4).violated for ahead in "abde"]
    assert [violated.get("CausalOrder") for violated in others] == [None] * 4


UNORDERED_SCRIPT = [
    send(1, 2),
    send(2, 1, 3),
    receive(1, 2, 1),
    send(1, 2, 3),
    receive(2, 1, 2),
    send(2, 3),
    receive(3, 2, 2),
]
"""Message 1.2 covers 2.1 at P3. While it waits at P2 for 1.1, the lookahead deletes 2.1 from P2's log. So 2.2 lists
neither 2.1 nor 1.2, and overtakes 2.1 at P3."""

COVERED_SCRIPT = [
    send(1, 2, 3),
    send(2, 1, 3),
    receive(2, 1, 1),
    send(2, 1, 3),
    receive(3, 2, 1),
    receive(3, 2, 2),
    send(3, 1),
    receive(1, 3, 1),
]
"""The same on FIFO channels: 2.2 covers 2.1 at P1, and waits at P3 for 1.1, which is on another channel."""

NOT_DELIVERED_SCRIPT = [
    send(1, 2, 3),
    receive(3, 1, 1),
    send(3, 2),
    receive(2, 3, 1),
    send(2, 3),
    receive(3, 2, 1),
    send(3, 2),
    receive(2, 3, 2),
]
"""Message 3.1 waits at P2 for 1.1. The lookahead removes P2 from its entry, so 2.1 tells P3 that 3.1 is delivered, and
3.2 overtakes it."""


@pytest.mark.parametrize(
    ("ahead", "channel", "script"),
    [
        ("b", "unordered", UNORDERED_SCRIPT),
        ("a", "fifo", COVERED_SCRIPT),
        ("b", "fifo", COVERED_SCRIPT),
        ("c", "fifo", NOT_DELIVERED_SCRIPT),
    ],
)
def test_the_lookahead_of_the_paper_is_not_causal_even_with_fifo_channels(
    ahead: str, channel: str, script: list[tuple[Any, ...]]
) -> None:
    """The scripts are shortest counterexamples for KS-3a, KS-3b and KS-3c with four multicasts. KS-3d has none on FIFO
    channels at that bound."""
    assert run_script(KSLookahead(ahead=ahead), *script, channel=channel).wrong == {"CausalOrder"}


@pytest.mark.parametrize("ahead", "de")
@pytest.mark.parametrize("script", [UNORDERED_SCRIPT, COVERED_SCRIPT, NOT_DELIVERED_SCRIPT])
def test_ks_3d_and_3e_keep_causal_order_on_the_same_scripts(script: list[tuple[Any, ...]], ahead: str) -> None:
    assert run_script(KSLookahead(ahead=ahead), *script, channel="unordered").wrong == set()
