"""Tests of the words for events, with numbers and with the names that a log or a scenario gives."""

import pytest

from precede.checker.core.result import FaultEvent, InternalEvent, JointEvent, ReceiveEvent
from precede.checker.core.semantics.event_text import (
    DisplayNames,
    describe,
    event_kind,
    format_message_or_signal,
)
from precede.models import Message
from tests.common.fixtures.toy_models import send

NAMES = DisplayNames(("shop", "billing", "stock", "mail"), {(2, 1): "order 17"})
ORDER = Message(2, 1, frozenset({1, 3}))


@pytest.mark.parametrize(
    ("event", "message", "called", "numbered", "named"),
    [
        (send(2, 3, 1), ORDER, "", "send 2.1 to 1,3", "send order 17 to shop,stock"),
        (send(2, 3), None, "", "send to 3", "send to stock"),
        (send(2, 3), ORDER, "5 s later", "send 2.1 to 3, 5 s later", "send order 17 to stock, 5 s later"),
        (ReceiveEvent(3, (2, 1)), None, "", "receive 2.1 at 3", "receive order 17 at stock"),
        (ReceiveEvent(3, (2, 1), 0, 2), None, "", "receive 2.1 at 3", "receive order 17 at stock"),
        (ReceiveEvent(3, (2, 1), 0, 1), None, "", "receive 2.1 from 1 at 3", "receive order 17 from shop at stock"),
        (ReceiveEvent(3, (2, 4), 0, 4), None, "", "receive 2.4 from 4 at 3", "receive 2.4 from mail at stock"),
        (ReceiveEvent(1, None, 0, 4), None, "", "receive signal from 4 at 1", "receive ack from mail at shop"),
        (ReceiveEvent(1, None), None, "late", "receive signal at 1, late", "receive ack at shop, late"),
        (InternalEvent(2), None, "", "process 2: internal step", "billing: internal step"),
        (InternalEvent(3), None, "flush", "process 3: flush", "stock: flush"),
        (JointEvent(), None, "", "all processes: joint step", "all processes: joint step"),
        (JointEvent(), None, "new view", "all processes: new view", "all processes: new view"),
        (FaultEvent("crash", 4), None, "", "crash process 4", "crash mail"),
        (
            FaultEvent("crash", 1, None, 2),
            None,
            "",
            "crash process 1 while it transmits",
            "crash shop while it transmits",
        ),
        (FaultEvent("restart", 2), None, "recover", "restart process 2", "restart billing"),
        (FaultEvent("lose", 3, 2), ORDER, "", "lose 2.1 to 3", "lose order 17 to stock"),
        (
            FaultEvent("duplicate", 3, 2),
            None,
            "",
            "duplicate signal from 2 to 3",
            "duplicate ack from billing to stock",
        ),
    ],
)
def test_an_event_is_described_by_numbers_or_by_names(event, message, called, numbered, named):
    assert describe(event, message, called) == numbered
    assert describe(event, message, called, NAMES, "ack") == named


def test_each_event_has_its_kind():
    events = send(1, 2), ReceiveEvent(2, None), InternalEvent(1), JointEvent(), FaultEvent("lose", 2, 1)
    assert list(map(event_kind, events)) == ["send", "receive", "internal", "joint", "lose"]


def test_a_packet_without_a_message_is_called_a_signal():
    assert list(map(format_message_or_signal, [None, (2, 1)])) == ["signal", "2.1"]
    assert list(map(NAMES.message, [None, (2, 1), (1, 2)])) == ["signal", "order 17", "1.2"]


def test_names_are_true_if_they_name_a_process_or_a_message():
    assert DisplayNames(("shop",)) and DisplayNames(messages={(1, 1): "order"}) and not DisplayNames()


def test_only_whole_ids_of_named_messages_are_reworded():
    others = "12.1, 2.10, v2.1, 2.1a, 2.1.3, 3.2.1 and 1.2"
    assert NAMES.reworded(f"2.1 is not {others}, but 2.1.") == f"order 17 is not {others}, but order 17."
