"""Exhaustive checks of RST, KS and Jang at small bounds with the reference explorer: state counts and counterexample
lengths under each reading (interpretation of an ambiguous step), and coverage of the labelled steps.

RST is the matrix algorithm of Raynal, Schiper and Toueg; KS (Kshemkalyani and Singhal) and Jang keep logs of
undelivered messages. A label such as RCV(1) or R8 names a step of a paper's pseudo-code.
"""

from functools import cache
from typing import NamedTuple

import pytest

from precede.checker.core.bounds import Bounds
from precede.checker.core.loading import load_model
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.result import LabelCount
from precede.checker.search.explicit.explore import explore
from tests.common.oracles.reference_explorer import ReferenceExplorer
from tests.common.support.slow_cases import sweep_except

DEFAULT_BOUNDS = Bounds(processes=3, sends=3)
Shortest = dict[str, int]
"""Property -> the number of steps of a shortest run that violates it."""


class Summary(NamedTuple):
    states: int
    transitions: int
    depth: int
    violated: Shortest


@cache
def explore_summary(model: str, readings: str = "", bounds: Bounds = DEFAULT_BOUNDS) -> Summary:
    found = ReferenceExplorer(load_model(model, readings.split()).model, bounds).explore()
    return Summary(len(found.states), found.transitions, found.depth, found.violated)


@cache
def count_labels(model: str) -> dict[str, LabelCount]:
    """Return how often each labelled step runs in the engine's search."""
    result = explore(ModelCalls(load_model(model), DEFAULT_BOUNDS), DEFAULT_BOUNDS, ())
    return {count.label: count for count in result.labels or ()}


MORE_THAN_REQUIRED = {"Minimality": 4, "RedundantInState": 4, "RedundantInPacket": 5}


REDUNDANT_AT_ONCE = {"Minimality": 2, "RedundantInState": 2, "RedundantInPacket": 2}
REDUNDANT_STATE_FIRST = {"Minimality": 2, "RedundantInState": 2, "RedundantInPacket": 3}

READINGS = [
    ("rst", "", 8757, {}),
    # A receiver records only its own copy of a multicast (b), or no copy (c).
    ("rst", "RST-1b", 9738, {"CausalOrder": 4}),
    ("rst", "RST-1c", 9738, {"CausalOrder": 4}),
    # A receiver counts the message in its own matrix instead of the packet's.
    ("rst", "RST-2b", 8829, {"CausalOrder": 6}),
    ("rst", "RST-2c", 8757, {}),
    ("ks", "", 8757, {}),
    # A receipt lets an entry that the log has deleted back in, as the paper's text prints it.
    ("ks", "KS-2a", 8757, {"Minimality": 5, "RedundantInState": 5}),
    # All empty entries are deleted (b), none is (c), or the log starts without any (d).
    ("ks", "KS-10b", 8775, MORE_THAN_REQUIRED),
    ("ks", "KS-10c", 8757, {}),
    ("ks", "KS-10d", 8757, {}),
    # Obsolete entries are deleted during the loop that finds them.
    ("ks", "KS-16b", 8757, {}),
    ("jang", "", 8757, {}),
    # A send removes the sender from the logged tuples, instead of the destination.
    ("jang", "J-1b", 8757, REDUNDANT_AT_ONCE),
    # A packet carries its own message's tuple; the receiver replaces it (b), keeps it (c) or intersects it (d).
    ("jang", "J-2b", 8757, {}),
    ("jang", "J-2c", 8775, REDUNDANT_STATE_FIRST),
    ("jang", "J-2d", 8757, {}),
    # Obsolete tuples are deleted during the loop that finds them.
    ("jang", "J-3a", 8757, {}),
    # Step R8, which removes a destination from the older of two tuples, is left out.
    ("jang", "J-4b", 8757, {}),
    # All empty tuples are deleted (b), none is (c), or only those that have just become empty (d).
    ("jang", "J-7b", 8757, MORE_THAN_REQUIRED),
    ("jang", "J-7c", 8757, {}),
    ("jang", "J-7d", 8829, {}),
]
"""Rows of (model, reading, number of states, violations). An empty reading means the default."""


@pytest.mark.sample(3)
@pytest.mark.parametrize(
    ("model", "readings", "states", "violated"), sweep_except(READINGS, lambda row: row[:2] == ("rst", ""))
)
def test_each_reading_has_the_expected_states_and_violations(
    model: str, readings: str, states: int, violated: Shortest
) -> None:
    found = explore_summary(model, readings)
    assert (found.states, found.violated) == (states, violated)


@pytest.mark.sample(3)
@pytest.mark.parametrize(
    "bounds",
    [
        pytest.param(Bounds(processes=2, sends=4), marks=pytest.mark.slow),
        pytest.param(Bounds(processes=4, sends=2), marks=pytest.mark.slow),
        pytest.param(Bounds(processes=4, sends=3, dests="unicast"), marks=pytest.mark.slow),
        Bounds(processes=2, sends=4, channel="fifo"),
        pytest.param(Bounds(processes=3, sends=3, dests="unicast", channel="fifo-delivery"), marks=pytest.mark.slow),
        pytest.param(Bounds(processes=2, sends=3, self_addressed="network"), marks=pytest.mark.slow),
        pytest.param(Bounds(processes=2, sends=3, self_addressed="at-send"), marks=pytest.mark.slow),
    ],
    ids=str,
)
def test_all_three_deliver_exactly_when_causal_order_allows(bounds: Bounds) -> None:
    own = "RST-3b" if bounds.self_addressed != "forbidden" else ""
    results = [
        explore_summary("rst", own, bounds),
        explore_summary("ks", "", bounds),
        explore_summary("jang", "", bounds),
    ]
    assert [found.violated for found in results] == [{}, {}, {}]
    assert len({(found.states, found.transitions, found.depth) for found in results}) == 1


@pytest.mark.slow(
    "RST-3b-False-network",
    "RST-3d-False-network",
    "RST-3c-True-network",
    "RST-3b RST-2c-True-network",
    "RST-3d RST-2c-False-network",
)
@pytest.mark.parametrize("self_addressed", ["network", "at-send"])
@pytest.mark.parametrize(
    ("readings", "twice"),
    [("RST-3b", False), ("RST-3d", False), ("RST-3c", True), ("RST-3b RST-2c", True), ("RST-3d RST-2c", False)],
)
def test_rst_is_stuck_when_it_counts_its_own_copy_twice(self_addressed: str, readings: str, twice: bool) -> None:
    """The send already counts the own copy. The readings with `twice` count it again on receipt."""
    found = explore_summary("rst", readings, Bounds(processes=2, sends=3, self_addressed=self_addressed))
    steps = 2 if self_addressed == "at-send" else 3
    assert found.violated == ({"Delivery": steps, "NoNeedlessDelay": steps} if twice else {})


@pytest.mark.slow
@pytest.mark.parametrize("model", ["rst", "ks", "jang"])
def test_every_step_of_the_paper_runs_and_every_wait_is_entered(model: str) -> None:
    labels = count_labels(model)
    assert [label for label, count in labels.items() if not count.fired] == []
    assert [bool(count.waited) for label, count in labels.items() if label in ("d1", "RCV(1)", "R1")] == [True]


@pytest.mark.slow
def test_every_pruning_step_prunes_except_r8() -> None:
    ks, jang = count_labels("ks"), count_labels("jang")
    pruning = "SND(2) purge,SND(3),SND(5),RCV(3) delete,RCV(4) loop 1 O_M,RCV(4) loop 1 LOG,RCV(4) loop 2,RCV(5)"
    assert [label for label in pruning.split(",") if not ks[label].changed] == []
    pruning = "S2 strike,S3,R5 CI,R5 CI_m,R6 CI,R6 CI_m,R8,R9"
    assert [label for label in pruning.split(",") if not jang[label].changed] == ["R8"]
