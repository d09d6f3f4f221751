"""A user's property of packets applies to signals, and the result says which of them it skipped."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

from precede import check, explore
from precede.checker.support.errors import PropertyError
from precede.models import Joint, Model, Packet, Signal, Step

CASES = Path(__file__).parents[1] / "cases" / "check"
SIGNALS = CASES / "signal_property.py"
ONLY_SIGNALS, MIXED = f"{SIGNALS}:Batches", f"{CASES / 'speculative.py'}:Announced"
"""The second model transmits a signal with the control information "next" before each packet, which has None."""
SEARCHES = [{"engine": "states"}, {"engine": "histories"}, {"search": "directed", "runs": 50}]


def outcome(model: Any, function: Any, **options: Any) -> dict[str, Any]:
    (found,) = check(model, processes=2, sends=1, property=function, **options).as_json()["properties"].values()
    return found


@pytest.mark.every_change
@pytest.mark.parametrize("search", SEARCHES, ids=["states", "histories", "directed"])
@pytest.mark.parametrize(("name", "steps"), [("never", 1), ("one_message_at_most", 2)])
def test_a_signal_can_violate_a_property_of_packets(name: str, steps: int, search: dict[str, Any]) -> None:
    result = check(ONLY_SIGNALS, sends=2, property=f"{SIGNALS}:{name}", **search)
    assert result.exit_code == 12 and len(result.trace.steps) == steps
    assert "it saw packet = a signal from" in result.trace.violation.explanation


@pytest.mark.every_change
def test_explore_checks_signals_too(tmp_path: Path) -> None:
    assert explore(ONLY_SIGNALS, sends=2, property=f"{SIGNALS}:one_message_at_most", out=tmp_path / "x").exit_code == 12


def reads_message(packet: Any) -> bool:
    return packet.message.number == 1


def returns_before_it_reads_message(packet: Any) -> bool:
    return packet.control is None and packet.message.number == 1


def expects_other_control(packet: Any) -> bool:
    return (packet.control or 0) + 1 == 1


@pytest.mark.every_change
@pytest.mark.parametrize("engine", ["states", "histories"])
@pytest.mark.parametrize(
    ("function", "why"),
    [
        (reads_message, "it reads packet.message"),
        (returns_before_it_reads_message, "it reads packet.message"),
        (expects_other_control, "on a signal, it raised TypeError"),
    ],
)
def test_a_property_that_was_written_for_messages_skips_signals(function: Any, why: str, engine: str) -> None:
    found = outcome(MIXED, function, engine=engine)
    assert (found["verdict"], found["evaluated"], found["skipped"]) == ("holds", 2, 2)
    assert found["note"].startswith(f"2 signals were skipped: {why}")
    found = outcome(ONLY_SIGNALS, function, engine=engine)
    assert (found["verdict"], found["evaluated"], found["skipped"]) == ("incomplete", 0, 2)
    assert why in found["note"] and "let the property handle a Signal" in found["note"]


def test_the_directed_search_counts_the_signals_that_it_skips() -> None:
    result = check(ONLY_SIGNALS, processes=2, sends=1, property=reads_message, search="directed", runs=5)
    found = result.as_json()["properties"]["reads_message"]
    assert (found["evaluated"], found["skipped"]) == (0, 5) and "could not be applied to 5 signals" in str(result)


@pytest.mark.every_change
def test_a_property_that_tells_signals_apart_is_applied_to_both() -> None:
    def both(packet: Any, expected: str = "next") -> bool:
        return packet.control == expected if isinstance(packet, Signal) else packet.message.number == 1

    def fails_on_signals(packet: Any) -> bool:
        return not isinstance(packet, Signal) and packet.message.number == 1

    assert [outcome(MIXED, both)[field] for field in ("verdict", "evaluated", "skipped")] == ["holds", 4, 0]
    assert outcome(MIXED, fails_on_signals)["verdict"] == "violated"


@pytest.mark.every_change
@pytest.mark.parametrize("search", SEARCHES, ids=["states", "histories", "directed"])
def test_the_past_of_a_signal_is_that_of_its_sender_after_the_step(search: dict[str, Any]) -> None:
    expected = "incomplete" if search.get("search") == "directed" else "holds"
    assert outcome(ONLY_SIGNALS, lambda packet, past: len(past.sent) == 1, **search)["verdict"] == expected
    assert outcome(ONLY_SIGNALS, lambda packet, past: not past.sent, **search)["verdict"] == "violated"


@pytest.mark.parametrize("search", SEARCHES, ids=["states", "histories", "directed"])
def test_an_exception_of_a_property_that_was_written_for_signals_is_an_error(search: dict[str, Any]) -> None:
    with pytest.raises(PropertyError, match="raised TypeError") as raised:
        outcome(MIXED, lambda packet: not isinstance(packet, Signal) or packet.control > 0, **search)
    assert len(raised.value.trace.steps) == 1


Announcement = Signal


def is_signal(packet: Any) -> bool:
    return isinstance(packet, Signal)


def asks_a_helper(packet: Any) -> bool:
    return not is_signal(packet) and packet.message.number == 1


class Wire:
    is_announcement = staticmethod(is_signal)


def asks_a_method(packet: Any) -> bool:
    return not Wire.is_announcement(packet) and packet.message.number == 1


def uses_another_name(packet: Any) -> bool:
    return not isinstance(packet, Announcement) and packet.message.number == 1


def uses_getattr_on_control(packet: Any) -> bool:
    return getattr(packet.control, "upper", None) is None and packet.message.number == 1


def asserts_the_type(packet: Any) -> bool:
    assert isinstance(packet, Packet)
    return packet.control is None


@pytest.mark.parametrize(
    ("function", "verdict", "skipped"),
    [
        (asks_a_helper, "violated", 0),
        (asks_a_method, "violated", 0),
        (uses_another_name, "violated", 0),
        (uses_getattr_on_control, "holds", 2),
        (asserts_the_type, "holds", 2),
    ],
)
def test_a_type_test_is_found_behind_other_names(function: Any, verdict: str, skipped: int) -> None:
    found = outcome(MIXED, function)
    assert (found["verdict"], found["skipped"]) == (verdict, skipped)


def asserts_no_control(packet: Any) -> bool:
    assert packet.control is None
    return True


@pytest.mark.parametrize(
    "function",
    [
        lambda packet: isinstance(packet, Packet) or packet.control > 0,
        lambda packet: hasattr(packet, "message") or packet.control > 0,
        asserts_no_control,
    ],
    ids=["isinstance", "hasattr", "assert"],
)
def test_a_mistake_in_the_branch_for_signals_or_a_failed_assertion_is_not_skipped(function: Any) -> None:
    with pytest.raises(PropertyError, match=r"raised (Type|Assertion)Error"):
        outcome(MIXED, function)


class Silent(Model):
    """Its sends transmit nothing."""

    direct = False

    def start(self, me: int, processes: int) -> int:
        return 0

    def send(self, state: int, message: Any) -> Step | None:
        return Step(state)

    def receive(self, state: int, packet: Any) -> None:
        return None


class OnlyJoint(Silent):
    def send(self, state: int, message: Any) -> None:
        return None

    def joint(self, states: tuple[int, ...]) -> list[Joint]:
        return [Joint("tick", (1,) * len(states))]


@pytest.mark.parametrize(
    ("model", "function", "reason"),
    [
        (Silent, lambda packet: False, "no packet was ever transmitted"),
        (OnlyJoint, lambda before, after: False, "no single process ever took a step"),
        (Silent, lambda deliveries: True, "no message was ever delivered"),
    ],
    ids=["packet", "step", "deliveries"],
)
def test_a_property_without_an_instance_does_not_hold(model: Any, function: Any, reason: str) -> None:
    found = outcome(model, function)
    assert (found["verdict"], found["evaluated"]) == ("incomplete", 0)
    assert found["note"].startswith(f"nothing was checked: {reason}; ")
