"""Tests of KS with processes that join and leave (reading KS-5). The reference explorer shows that the properties hold
only if a joining process gets a new id.

KS is Kshemkalyani and Singhal's algorithm. LOG holds entries ((sender, clock), destinations that may still lack the
message), and SR the last clock delivered from each sender. A view is the membership that a process believes in.

`identity` selects the id of the joining process: the leaver's id, while the others keep their data (a) or reset it (b);
a new id (c); or the leaver's id with a clock that starts at `INCARNATION` (d). With `announced`, the others add an
empty entry for the new process.
"""

from typing import Any

import pytest

from precede.models import Message, Step, ks_dynamic
from precede.models.ks import FrozenEntries
from precede.models.ks_dynamic import INCARNATION, KSDynamic
from tests.common.oracles.reference_explorer import explored

EMPTY = frozenset[int]()
LOG: FrozenEntries = frozenset({((1, 1), frozenset({2, 3})), ((3, 2), frozenset({2})), ((2, 0), EMPTY)})


def state_after_join(identity: str, process: int, **parameters: int) -> Any:
    """Return the state of `process` after P4 has replaced P3. Before that, P1 to P3 have `LOG` and two deliveries from
    P3."""
    model = KSDynamic(identity=identity, **parameters)
    state = model.start(process, 4)
    state = state._replace(ks=state.ks._replace(SR=(0, 0, 2, 0), LOG=LOG)) if process < 4 else state
    return model.changed(state, 4)


@pytest.mark.parametrize(
    ("identity", "SR", "log"),
    [
        ("a", (0, 0, 2, 0), set(LOG)),
        ("b", (0, 0, 0, 0), {((1, 1), frozenset({2})), ((2, 0), EMPTY), ((3, 0), EMPTY)}),
        ("c", (0, 0, 2, 0), {*LOG, ((4, 0), EMPTY)}),
        ("d", (0, 0, 2, 0), {*LOG, ((3, INCARNATION), EMPTY)}),
    ],
)
def test_a_join_updates_sr_and_log_as_the_reading_says(identity: str, SR: tuple[int, ...], log: set[Any]) -> None:
    state = state_after_join(identity, 1)
    assert (state.ks.SR, set(state.ks.LOG), state.view) == (SR, log, 1)
    new = {"a": set(), "b": {((3, 0), EMPTY)}, "c": {((4, 0), EMPTY)}, "d": {((3, INCARNATION), EMPTY)}}[identity]
    assert set(state_after_join(identity, 1, announced=0).ks.LOG) == log - new


def test_only_members_of_a_view_may_send_and_only_to_members() -> None:
    model = KSDynamic()
    old, new = model.start(1, 4), state_after_join("c", 1)
    may_send = {
        (view, d): model.send(state, Message(1, 1, frozenset({d}))) is not None
        for view, state in (("old", old), ("new", new))
        for d in (2, 3, 4)
    }
    assert [d for (view, d), may in may_send.items() if may and view == "old"] == [2, 3]
    assert [d for (view, d), may in may_send.items() if may and view == "new"] == [2, 4]
    assert model.send(model.start(4, 4), Message(4, 1, frozenset({1}))) is None
    assert model.send(state_after_join("c", 3), Message(3, 1, frozenset({1}))) is None
    assert model.send(state_after_join("c", 4), Message(4, 1, frozenset({1}))) is not None


@pytest.mark.parametrize(
    ("identity", "name"), [("a", (3, 1)), ("b", (3, 1)), ("c", (4, 1)), ("d", (3, INCARNATION + 1))]
)
def test_the_reading_decides_the_id_and_clock_of_the_first_message_after_a_join(
    identity: str, name: tuple[int, int]
) -> None:
    model = KSDynamic(identity=identity)
    step = model.send(state_after_join(identity, 4), Message(4, 1, frozenset({1})))
    assert isinstance(step, Step)
    (copy,) = step.packets
    assert (copy.sender, copy.to, copy.message) == (4, 1, Message(4, 1, frozenset({1})))
    after: Any = step.state
    assert (name, frozenset({1})) in after.ks.LOG
    (received,) = list(model.receive(state_after_join(identity, 1), copy) or ())  # type: ignore[call-overload]
    assert received.state.ks.SR[name[0] - 1] == name[1]


def test_views_change_together_or_one_by_one_the_new_process_first() -> None:
    for together, names in ((1, ["3 joins"]), (0, ["3 joins in the view of 3"])):
        model = KSDynamic(together=together)
        states = tuple(model.start(p, 3) for p in (1, 2, 3))
        (joint,) = model.joint(states)
        assert [joint.name] == names
        assert [state.view for state in joint.states] == ([1, 1, 1] if together else [0, 0, 1])  # type: ignore[attr-defined]
        later = [after.name for after in model.joint(joint.states)]
        assert later == ([] if together else [f"3 joins in the view of {p}" for p in (1, 2)])


STALE_ENTRY_VIOLATIONS = {"NoNeedlessDelay": 3, "Delivery": 4, "CausalOrder": 6}


@pytest.mark.parametrize(
    ("identity", "together", "states", "violated"),
    [
        ("a", 1, 331, STALE_ENTRY_VIOLATIONS),
        ("a", 0, 943, {"NoNeedlessDelay": 4, "Delivery": 6, "CausalOrder": 6}),
        ("b", 1, 424, {"Delivery": 4, "NoNeedlessDelay": 4, "CausalOrder": 6}),
        ("b", 0, 1271, {"CausalOrder": 6, "NoNeedlessDelay": 5, "Delivery": 6}),
        ("c", 1, 356, {}),
        ("c", 0, 1087, {}),
        ("d", 1, 406, STALE_ENTRY_VIOLATIONS),
        pytest.param("d", 0, 1232, {"NoNeedlessDelay": 4, "Delivery": 6, "CausalOrder": 6}, marks=pytest.mark.slow),
    ],
)
def test_the_properties_hold_only_if_the_joining_process_gets_a_new_id(
    identity: str, together: int, states: int, violated: dict[str, int]
) -> None:
    """Explore two processes and one that joins, with three multicasts."""
    found = explored(KSDynamic(identity=identity, together=together))
    assert (len(found.states), found.violated) == (states, violated)


@pytest.mark.parametrize("jump", [4, 5, 1000])
def test_how_far_the_clock_of_a_reused_id_jumps_does_not_matter(monkeypatch: pytest.MonkeyPatch, jump: int) -> None:
    """KS only compares the timestamps of one id, so all starting values above the earlier timestamps behave alike
    (X-10c). Three multicasts use timestamps up to 3."""
    monkeypatch.setattr(ks_dynamic, "INCARNATION", jump)
    found = explored(KSDynamic(identity="d"))
    assert (len(found.states), found.transitions, found.violated) == (406, 567, STALE_ENTRY_VIOLATIONS)


def test_a_clock_that_starts_below_the_earlier_timestamps_is_not_the_same(monkeypatch: pytest.MonkeyPatch) -> None:
    """A clock that restarts at 0 is like KS-5a, apart from the announced entry, and gives another state space."""
    monkeypatch.setattr(ks_dynamic, "INCARNATION", 0)
    assert len(explored(KSDynamic(identity="d")).states) != 406


@pytest.mark.sample(1)
@pytest.mark.slow("{}-a-5715")
@pytest.mark.parametrize(
    ("parameters", "null_entries", "states"),
    [
        ({}, "a", 5715),
        pytest.param({"announced": 0}, "a", 4932, marks=pytest.mark.slow),
        pytest.param({"announced": 0}, "d", 4932, marks=pytest.mark.slow),
    ],
    ids=str,
)
def test_with_a_new_id_the_empty_entries_do_not_matter(
    parameters: dict[str, int], null_entries: str, states: int
) -> None:
    """Explore three processes and one that joins, with three unicasts."""
    found = explored(KSDynamic(null_entries=null_entries, **parameters), processes=4, dests="unicast")
    assert (len(found.states), found.transitions, found.violated) == (states, {5715: 10921, 4932: 9297}[states], {})
