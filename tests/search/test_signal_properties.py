"""A user's property of packets applies to signals too, and is an error if it raises on one."""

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


def expects_other_control(packet: Any) -> bool:
    return (packet.control or 0) + 1 == 1


def asserts_the_type(packet: Any) -> bool:
    assert isinstance(packet, Packet)
    return packet.control is None


@pytest.mark.every_change
@pytest.mark.parametrize("search", SEARCHES, ids=["states", "histories", "directed"])
@pytest.mark.parametrize("function", [reads_message, expects_other_control, asserts_the_type])
def test_a_property_that_was_written_for_messages_is_an_error(function: Any, search: dict[str, Any]) -> None:
    with pytest.raises(PropertyError, match=r"was a signal, which `isinstance\(packet, Signal\)` tells"):
        outcome(MIXED, function, **search)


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
