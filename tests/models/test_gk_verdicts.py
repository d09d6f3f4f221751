"""Exhaustive checks of Gambhire and Kshemkalyani's algorithm (their Figure 3) and its readings at small bounds, with
the reference explorer. One test maps its states to those of RST, the matrix algorithm, and compares the graphs.

GK orders only messages that semantically depend on each other. Its matrix PREV counts the messages that a new one must
wait for, and travels as SP; CONC counts the other known messages. Step E1 of a send tests whether to move CONC into
PREV. The keyword arguments of `GK` select readings.
"""

from functools import cache
from typing import Any, NamedTuple

import pytest

from precede.checker.core.causal_past import Past, Sent
from precede.models.gk import GK
from precede.models.gk_vectors import added
from precede.models.rst import RST, RSTState
from tests.common.oracles.reference_explorer import ReferenceState, explored

MULTICAST = (("sends", 2),)
UNICAST = (("sends", 3), ("dests", "unicast"))
BROADCAST = (("sends", 3), ("dests", "broadcast"))
UNORDERED = (("channel", "unordered"),)
DELAYED = {"NoNeedlessDelay": 3}
"""GK's needless delay: P1 sends x, then y that depends on x, then an independent z, which still waits for x."""

Bounds = tuple[tuple[str, Any], ...]


class Summary(NamedTuple):
    """The counts and the counterexample lengths of one exploration."""

    states: int
    transitions: int
    depth: int
    violated: dict[str, int]


@cache
def explore_summary(model: GK, bounds: Bounds) -> Summary:
    found = explored(model, **dict(bounds))
    return Summary(len(found.states), found.transitions, found.depth, found.violated)


@pytest.mark.parametrize(
    ("bounds", "states", "transitions", "depth"),
    [
        (MULTICAST, 814, 1263, 6),
        pytest.param(UNICAST, 3824, 6036, 6, marks=pytest.mark.slow),
        pytest.param(BROADCAST, 5430, 10605, 9, marks=pytest.mark.slow),
    ],
)
def test_figure_3_orders_semantically_dependent_messages(
    bounds: Bounds, states: int, transitions: int, depth: int
) -> None:
    violated = {} if bounds == MULTICAST else DELAYED
    assert explore_summary(GK(), bounds) == Summary(states, transitions, depth, violated)


@pytest.mark.sample(6)
@pytest.mark.parametrize(
    ("readings", "bounds", "violated"),
    [
        # A dependent send stays outside the awaited prefix (b), or is counted in PREV by the sender (c) or by both
        # sides (d).
        pytest.param({"own_message": "b"}, UNICAST, DELAYED, marks=pytest.mark.slow),
        pytest.param({"own_message": "c"}, UNICAST, DELAYED, marks=pytest.mark.slow),
        pytest.param({"own_message": "d", "vectors": "c"}, UNICAST, DELAYED, marks=pytest.mark.slow),
        # Each sender's messages are delivered in order (b); the matrices hold message ids, not counts (c).
        pytest.param({"tested": "b"}, UNICAST, {"NoNeedlessDelay": 2}, marks=pytest.mark.slow),
        pytest.param({"tested": "c"}, UNICAST, DELAYED, marks=pytest.mark.slow),
        # A receiver counts only its own copy (a); each copy is a send of its own (c).
        pytest.param({"multicast": "a"}, UNICAST, DELAYED, marks=pytest.mark.slow),
        pytest.param({"multicast": "a"}, BROADCAST, DELAYED | {"CausalOrder": 4}, marks=pytest.mark.slow),
        pytest.param({"multicast": "c"}, BROADCAST, DELAYED | {"CausalOrder": 4}, marks=pytest.mark.slow),
        pytest.param(
            {"multicast": "c", "decision": "b"}, BROADCAST, DELAYED | {"CausalOrder": 4}, marks=pytest.mark.slow
        ),
        # Whether CONC moves to PREV is decided for each copy.
        pytest.param({"decision": "b"}, BROADCAST, DELAYED, marks=pytest.mark.slow),
        # Packets also carry the vector time of the awaited prefix (b), and that of the send (c).
        pytest.param({"vectors": "b"}, UNICAST, DELAYED, marks=pytest.mark.slow),
        pytest.param({"vectors": "c"}, BROADCAST, DELAYED, marks=pytest.mark.slow),
        # A receipt merges PREV before CONC (b); a packet counts itself (c); a receipt counts in the local CONC (d).
        pytest.param({"order": "b"}, UNICAST, DELAYED | {"Delivery": 5}, marks=pytest.mark.slow),
        ({"order": "c"}, MULTICAST, {"Delivery": 4, "NoNeedlessDelay": 4}),
        pytest.param({"order": "d"}, UNICAST, DELAYED, marks=pytest.mark.slow),
        pytest.param({"order": "d"}, BROADCAST, DELAYED | {"Delivery": 8}, marks=pytest.mark.slow),
        # A delivery may depend on any earlier local event (b), or depends on the previous one (c).
        ({"deliveries": "b"}, MULTICAST, {}),
        pytest.param({"deliveries": "c"}, UNICAST, DELAYED, marks=pytest.mark.slow),
        # CONC moves to PREV at every send.
        pytest.param({"precedence": "b"}, BROADCAST, {"NoNeedlessDelay": 2}, marks=pytest.mark.slow),
        pytest.param(
            # A packet waits for the receiver's PREV instead of its own SP.
            {"matrix": "a"},
            BROADCAST,
            {"CausalOrder": 4, "NoNeedlessDelay": 4, "Delivery": 5},
            marks=pytest.mark.slow,
        ),
    ],
)
def test_each_reading_violates_the_expected_properties(
    readings: dict[str, str], bounds: Bounds, violated: dict[str, int]
) -> None:
    assert explore_summary(GK(**readings), bounds).violated == violated


@pytest.mark.slow
def test_deciding_e1_for_each_copy_changes_nothing_unless_copies_are_sends() -> None:
    assert explore_summary(GK(decision="b"), BROADCAST) == explore_summary(GK(), BROADCAST)
    assert explore_summary(GK(multicast="c"), BROADCAST).states == 6293
    assert explore_summary(GK(multicast="c", decision="b"), BROADCAST).states == 6233


@pytest.mark.sample(4)
@pytest.mark.slow("readings3-bounds3-None")
@pytest.mark.parametrize(
    ("readings", "bounds", "shortest"),
    [
        pytest.param({}, UNICAST, 4, marks=pytest.mark.slow),
        pytest.param({"tested": "c"}, UNICAST, 4, marks=pytest.mark.slow),
        pytest.param({"own_message": "b"}, UNICAST, None, marks=pytest.mark.slow),
        ({"own_message": "c"}, UNICAST, None),
        pytest.param({"own_message": "b"}, BROADCAST, 6, marks=pytest.mark.slow),
        pytest.param({"own_message": "c"}, BROADCAST, 6, marks=pytest.mark.slow),
        pytest.param({"own_message": "b", "tested": "c"}, BROADCAST, None, marks=pytest.mark.slow),
        pytest.param({"own_message": "c", "tested": "c"}, BROADCAST, None, marks=pytest.mark.slow),
        pytest.param({"tested": "b"}, BROADCAST, None, marks=pytest.mark.slow),
        pytest.param({"precedence": "b"}, BROADCAST, None, marks=pytest.mark.slow),
    ],
)
def test_only_some_readings_keep_the_order_without_fifo(
    readings: dict[str, str], bounds: Bounds, shortest: int | None
) -> None:
    """Two choices need FIFO channels: counting a dependent send in CONC (GK-1a), and, with multicasts, comparing counts
    instead of identities (GK-2a). `shortest` is the length of the counterexample, if any."""
    violated = explore_summary(GK(**readings), bounds + UNORDERED).violated
    assert (violated.get("CausalOrder"), "Delivery" in violated) == (shortest, False)


@pytest.mark.sample(1)
@pytest.mark.slow("a")
@pytest.mark.parametrize(
    "letter", ["a", pytest.param("b", marks=pytest.mark.slow), pytest.param("c", marks=pytest.mark.slow)]
)
def test_internal_events_violate_no_property(letter: str) -> None:
    model = GK(internal_step=letter, internal_events=1, chained=1)
    assert explore_summary(model, (("sends", 2), ("dests", "unicast"))) == Summary(3272, 6666, 7, {})


@pytest.mark.slow
def test_a_total_dependency_chain_gives_ordinary_causal_order() -> None:
    """If every event depends on its predecessor, GK behaves as if E1 were always true, and so like RST."""
    chained, always = GK(chained=1, deliveries="c"), GK(chained=1, deliveries="c", precedence="b")
    assert explore_summary(chained, UNICAST).violated == {}
    assert explore_summary(chained, UNICAST) == explore_summary(always, UNICAST)
    assert explore_summary(chained, BROADCAST) == explore_summary(always, BROADCAST)
    assert explore_summary(chained, UNICAST + UNORDERED).violated == {"CausalOrder": 4}


@pytest.mark.slow("fifo-unicast", "unordered-unicast", "unordered-multicast", "fifo-multicast")
@pytest.mark.parametrize("bounds", [MULTICAST, UNICAST], ids=["multicast", "unicast"])
@pytest.mark.parametrize("channel", ["fifo", "unordered"])
def test_gk_equals_rst_when_e1_is_always_true(bounds: Bounds, channel: str) -> None:
    """Under GK-12b the state graphs are equal, if PREV + CONC is taken as RST's matrix SENT."""
    within = dict(bounds) | {"channel": channel}
    gk, rst = explored(GK(precedence="b"), **within), explored(RST(), **within)
    assert {as_rst(state) for state in gk.states} == rst.states
    steps = {(as_rst(state), as_rst(after)) for state, edges in gk.edges.items() for _, after in edges}
    assert steps == {(state, after) for state, edges in rst.edges.items() for _, after in edges}


def as_rst(state: ReferenceState) -> ReferenceState:
    """Convert a global state of GK to one of RST: add up the matrices and drop the semantic dependencies."""
    locals_ = tuple(local._replace(state=rst_state(local.state), past=strip_past(local.past)) for local in state.locals)
    return ReferenceState(
        locals_, frozenset((strip_key(key), strip_content(content)) for key, content in state.network)
    )


def rst_state(state: Any) -> RSTState:
    return RSTState(state.i, added(state.PREV, state.CONC), state.DELIV)  # type: ignore[arg-type]


def strip_key(key: Any) -> Any:
    return strip_transit(key) if hasattr(key, "packet") else key


def strip_content(content: Any) -> Any:
    return tuple(map(strip_transit, content)) if isinstance(content, tuple) else content


def strip_transit(transit: Any) -> Any:
    return transit._replace(
        packet=transit.packet._replace(control=transit.packet.control.SP), sent=strip_sent(transit.sent)
    )


@cache
def strip_sent(sent: Sent) -> Sent:
    return Sent(sent.message, strip_past(sent.past))


def strip_past(past: Past) -> Past:
    return Past(frozenset(map(strip_sent, past.sent)), past.delivered)


@pytest.mark.slow
def test_self_addressed_messages_are_ordered_unless_counted_twice() -> None:
    assert [GK(own_copy=letter).self_addressed for letter in "abcd"] == [False, True, True, True]
    network = (("processes", 2), ("sends", 2), ("self_addressed", "network"))
    at_send = (("processes", 2), ("sends", 3), ("self_addressed", "at-send"))
    assert explore_summary(GK(own_copy="b"), network).violated == {}
    assert explore_summary(GK(own_copy="b", order="d"), network).violated == {"Delivery": 3, "NoNeedlessDelay": 3}
    for letter in "cd":
        summary = explore_summary(GK(own_copy=letter), at_send)
        assert (summary.states, summary.violated) == (3268, DELAYED)
