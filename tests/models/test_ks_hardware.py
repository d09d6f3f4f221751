"""Tests of KS on hardware multicast (reading KS-9), where all destinations get the same packet. Deliveries and logs
equal those of plain KS; only the packets carry redundant facts.

KS is Kshemkalyani and Singhal's algorithm. LOG holds entries ((sender, clock), destinations that may still lack the
message). In plain KS, step SND(2) reduces the log for each destination. Here the receiver does that: on delivery
(KS-9a), on arrival (b), or on delivery without deleting empty entries (c).
"""

from typing import Any

import pytest

from precede.models import Message, Step
from precede.models.ks import KS, KSState
from precede.models.ks_hardware import KSHardware
from tests.common.oracles.reference_explorer import explored

LOG = {(4, 5): frozenset({1, 2, 3}), (4, 6): frozenset({1}), (4, 7): frozenset({2, 5})}
SENT = Message(1, 1, frozenset({2, 3}))


def send_step(model: KS) -> Step:
    step = model.send(KSState(1, 0, (0,) * 5, frozenset(LOG.items())), SENT)
    assert isinstance(step, Step)
    return step


def test_all_copies_are_the_sender_s_log() -> None:
    step = send_step(KSHardware())
    assert [(packet.to, dict(packet.control)) for packet in step.packets] == [(2, LOG), (3, LOG)]
    assert step.state == send_step(KS()).state
    assert KSHardware().control_units(step.packets[0]) == 4
    assert [KS().control_units(packet) for packet in send_step(KS()).packets] == [3, 3]


@pytest.mark.parametrize("letter", "abc")
def test_the_receiver_waits_and_stores_as_if_snd_2_had_been_carried_out(letter: str) -> None:
    model = KSHardware(reduction=letter)
    before = KSState(2, 0, (0,) * 5, frozenset({((3, 1), frozenset({4}))}))
    hardware, software = send_step(model).packets[0], send_step(KS()).packets[0]
    assert model.receive(before, hardware) is None
    delivered = before._replace(SR=(0, 0, 0, 7, 0))
    after: Any = model.receive(delivered, hardware)
    assert after == KS().receive(delivered, software)


def test_the_copy_is_reduced_to_what_its_destination_would_have_got() -> None:
    hardware, software = send_step(KSHardware()).packets, send_step(KS()).packets
    assert tuple(map(KSHardware().reduced_copy, hardware)) == software
    kept = KSHardware(reduction="c").reduced_copy(hardware[1])
    assert kept.control == {((4, 5), frozenset({1, 3})), ((4, 6), frozenset({1})), ((4, 7), frozenset({5}))}


def test_empty_entries_are_deleted_unless_ks_9c() -> None:
    log = {(4, 5): frozenset({3}), (4, 7): frozenset({5})}
    step = KSHardware().send(KSState(1, 0, (0,) * 5, frozenset(log.items())), SENT)
    assert isinstance(step, Step)
    kept = {letter: KSHardware(reduction=letter).reduced_copy(step.packets[0]).control for letter in "ac"}
    assert {letter: {st for st, _ in entries} for letter, entries in kept.items()} == {
        "a": {(4, 7)},
        "c": {(4, 5), (4, 7)},
    }


@pytest.mark.sample(1)
@pytest.mark.slow
@pytest.mark.parametrize(
    ("letter", "channel"),
    [
        ("a", "unordered"),
        ("b", "unordered"),
        ("c", "unordered"),
        ("a", "fifo"),
    ],
)
def test_only_the_copies_hold_more_than_required(letter: str, channel: str) -> None:
    """With three multicasts no required fact is missing, and the redundant facts on packets never reach LOG
    (C-KS-V1)."""
    found = explored(KSHardware(reduction=letter), channel=channel)
    assert (len(found.states), found.transitions) == (8757, 17634)
    assert found.violated == {"Minimality": 2, "RedundantInPacket": 2}
