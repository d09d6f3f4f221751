"""Tests of the text form of traces with signals (control messages), buffered messages, faults, settings and lassos.

A lasso is a run that ends in a loop. Message 1.2 is the second message of process P1, and `send(1, 2)` is a send from
P1 to P2. The arguments of `ReceiveEvent` are the receiver, the message (None for a signal), the model's alternative,
the sender, and the index in the channel.
"""

from dataclasses import replace
from typing import NamedTuple

import pytest

from precede.checker.core.result import FaultEvent, InternalEvent, JointEvent, ReceiveEvent
from precede.checker.core.trace import Violation
from precede.checker.core.trace.signals import classes_as_kinds, stated_kind
from precede.checker.core.trace.values import encode
from tests.common.fixtures import toy_models as toys
from tests.common.fixtures.toy_models import send, trace_of
from tests.common.support.trace_text import format_trace


def format_run(model, *events, violation=None, process=None, **bounds):
    trace = replace(trace_of(model, *events, **bounds), violation=violation)
    return format_trace(trace, differences=True, process=process)


def step_lines(text, number):
    """The lines of one step, stripped."""
    lines = text.split("Initial states")[1].splitlines()
    first = next(i for i, line in enumerate(lines) if line.startswith(f"{number:>3}  "))
    end = next((i for i in range(first + 1, len(lines)) if not lines[i].startswith(" " * 7)), len(lines))
    return [line.strip() for line in lines[first:end]]


def test_signals_are_shown_as_signals_and_unchanged_states_are_omitted():
    text = format_run(toys.Ack(), send(1, 2), ReceiveEvent(2, (1, 1), 0, 1, 0), ReceiveEvent(1, None, 0, 2, 0))
    assert step_lines(text, 2) == ["2  receive 1.1 at 2", "signal to 1: ack"]
    assert step_lines(text, 3) == ["3  receive ack from 2 at 1", "awaited: - 2"]


def test_buffered_messages_and_their_later_delivery_are_shown():
    arrive = (ReceiveEvent(2, (1, 2), 0, 1, 1), ReceiveEvent(2, (1, 1), 0, 1, 0))
    text = format_run(toys.Buffer(eager=0), send(1, 2), send(1, 2), *arrive, InternalEvent(2))
    assert "settings eager = 0" in text
    assert step_lines(text, 3) == [
        "3  receive 1.2 at 2",
        "delivers nothing",
        "arrived and not delivered: 1.2 at 2",
        "buffer: + 1.2",
    ]
    assert step_lines(text, 5)[:2] == ["5  process 2: deliver from 1", "delivers 1.1, 1.2"]


def test_a_relayed_packet_names_its_relay():
    text = format_run(toys.Relay(), send(2, 3), ReceiveEvent(1, (2, 1), 0, 2, 0), ReceiveEvent(3, (2, 1), 0, 1, 0))
    assert step_lines(text, 2) == [
        "2  receive 2.1 at 1",
        "packet to 3: down",
        "delivers nothing",
        "state[1]: - -> 2.1",
    ]
    assert step_lines(text, 3) == ["3  receive 2.1 from 1 at 3"]


def test_a_step_of_several_processes_names_each():
    text = format_run(toys.Meeting(), send(1, 2, 3))
    assert step_lines(text, 1) == [
        "1  send 1.1 to 2,3",
        "packet to 2,3, received at once: ()",
        "signal to 1 from 2: seen",
        "signal to 1 from 3: seen",
        "delivers 1.1 at 2, 1.1 at 3",
        "process 2",
        "state[1]: 0 -> 1",
        "process 3",
        "state[1]: 0 -> 1",
    ]
    assert step_lines(format_run(toys.Views(), JointEvent()), 1)[:3] == [
        "1  all processes: go to view 2",
        "process 1",
        "state[1]: 1 -> 2",
    ]


def test_faults_are_steps_and_a_restart_shows_the_whole_state():
    faults = (FaultEvent("duplicate", 2, 1, 0), FaultEvent("lose", 2, 1, 1), FaultEvent("crash", 2))
    bounds = {"duplicates": 1, "losses": 1, "crashes": 2, "restarts": 1}
    events = (send(1, 2), *faults, FaultEvent("restart", 2))
    text = format_run(toys.Ack(), *events, **bounds)
    assert "self-addressed messages forbidden, at most 1 duplicate, 1 loss, 2 crashes, 1 restart" in text
    assert [step_lines(text, number) for number in (2, 3, 4, 5)] == [
        ["2  duplicate 1.1 to 2"],
        ["3  lose 1.1 to 2"],
        ["4  crash process 2", "its state is lost"],
        ["5  restart process 2", "me      = 2", "awaited = {}"],
    ]
    p1_text = format_run(toys.Ack(), *events, process=1, **bounds).split("Initial states")[1]
    assert "send 1.1" in p1_text and "crash" not in p1_text and "lose" not in p1_text
    assert "lose 1.1 to 2" in format_run(toys.Ack(), *events, process=2, **bounds)


def test_the_groups_are_named():
    groups = (frozenset({1, 2}), frozenset({2, 3}))
    assert ", groups {1,2} {2,3}, channels" in format_run(toys.Counting(), dests="groups", groups=groups)


def test_the_steps_that_repeat_for_ever_are_marked():
    events = (send(1, 2), InternalEvent(1), ReceiveEvent(2, None, 0, 1, 1))
    text = format_run(toys.Deaf(), *events, violation=Violation("Delivery", "x", loop=1))
    before, after = text.split("Steps 2 to 3 repeat, for ever:\n")
    assert "  1  send 1.1" in before and after.lstrip().startswith("2  process 1: pass the token to 2")
    assert text.rstrip().endswith("Steps 2 to 3 repeat, for ever\nStill in transit: 1.1 at 2")
    assert "Step 3 repeats, for ever" in format_run(toys.Deaf(), *events, violation=Violation("Delivery", "x", loop=2))


class Receipt(NamedTuple):
    number: int


@pytest.mark.parametrize(
    ("control", "kind"),
    [("ack", "ack"), (("permit", 3), "permit"), ({"n": 1, "type": "ping"}, "ping"), (Receipt(1), "Receipt"), (7, None)],
)
def test_a_signal_states_its_kind(control, kind):
    assert stated_kind(encode(control, classes=classes_as_kinds([control]))) == kind
