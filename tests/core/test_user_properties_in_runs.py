"""Tests that a user's property is evaluated on what a step of a run changes, and explained with its arguments."""

from collections import deque
from dataclasses import dataclass, replace
from typing import NamedTuple

import pytest

from precede.checker.core.causal_past import Past
from precede.checker.core.external import Body
from precede.checker.core.properties import select_properties
from precede.checker.core.result import Counterexample, FaultEvent, JointEvent
from precede.checker.core.semantics.explanations import (
    explain_user_violation,
    replay_and_explain,
)
from precede.checker.core.semantics.monitor import Monitor
from precede.models import Message, Packet, Signal
from tests.common.fixtures.toy_models import Ack, Anywhere, Views, send
from tests.common.fixtures.toy_runs import (
    Facts,
    Reported,
    SendsTwice,
    as_read,
    crash,
    monitor_step,
    receive,
    receive_signal,
    run_of,
)


def property_of(function):
    (item,) = select_properties([function], Anywhere())
    return replace(item, kind=as_read(item.kind))


def quiet_state(process, state, past):
    """Nobody sends."""
    return not past.sent


def quiet_step(process, before, event, after):
    return not isinstance(event, Message)


def quiet_system(states, deliveries):
    return not any(deliveries)


def plain_packet(packet):
    return packet.control != "ack"


def first_message(packet, past):
    return not hasattr(packet, "message") or packet.message.number == 1


def test_each_kind_of_property_is_evaluated_on_what_a_step_has_changed():
    functions = quiet_state, quiet_step, quiet_system, plain_packet, first_message
    monitor, run = Monitor(("CausalOrder", *map(property_of, functions))), run_of(Ack(), restarts=1)
    assert monitor.wrong_at_start(run) == set()
    assert monitor.evaluated == {"quiet_state": 3, "quiet_system": 1}
    # Each event has the properties that it violates, and the number of evaluations of each of the functions.
    for event, wrong, counts in [
        (send(2, 1, 3), {quiet_state, quiet_step}, [1, 1, 1, 2, 2]),
        (receive(3, 2), {quiet_state, quiet_system, plain_packet}, [1, 1, 1, 1, 1]),
        (FaultEvent("duplicate", 2, 3), {quiet_system}, [0, 0, 1, 0, 0]),
        (receive_signal(2, 3), {quiet_state, quiet_system}, [1, 1, 1, 0, 0]),
        (crash(2), {quiet_system}, [0, 0, 1, 0, 0]),
        (FaultEvent("restart", 2), {quiet_state, quiet_system}, [1, 0, 1, 0, 0]),
    ]:
        monitor.evaluated.clear()
        assert monitor_step(monitor, run, event) == {function.__name__ for function in wrong}
        assert [monitor.evaluated[function.__name__] for function in functions] == counts
    assert monitor.refused.keys() == {"quiet_state", "quiet_step", "quiet_system", "plain_packet"}
    assert monitor.refused["plain_packet"]["past"] == run.pasts[3]


def test_a_signal_is_checked_by_the_properties_of_the_user_alone():
    item = property_of(plain_packet)
    monitor = Monitor((replace(item, name="claim", covers_signals=False), item))
    assert monitor_step(monitor, run_of(Facts()), send(2, 3)) == set()
    assert monitor.evaluated == {"claim": 1, "plain_packet": 2}


@pytest.mark.parametrize(
    ("model", "event", "bounds"),
    [
        (Views(), JointEvent(), {}),
        (Anywhere(), send(1, 2), {"channel": "rendezvous", "duplicates": 0, "losses": 0, "crashes": 0}),
    ],
)
def test_a_joint_step_or_a_rendezvous_is_no_local_step(model, event, bounds):
    monitor = Monitor((property_of(quiet_step),))
    assert monitor_step(monitor, run_of(model, **bounds), event) == set()
    assert not monitor.evaluated


def only_process_1(process):
    return process == 1


def no_receipt(before, event, after):
    return not isinstance(event, Packet)


@pytest.mark.parametrize(
    ("function", "events", "text", "blamed"),
    [
        (only_process_1, (), " at process 2", 2),
        (
            quiet_state,
            (send(3, 1),),
            ' at process 3 ("Nobody sends."); it saw state = 1; past = (sent {3.1}, delivered {})',
            3,
        ),
        (quiet_step, (send(2, 1),), " at process 2; it saw before = 0; event = 2.1; after = 1", 2),
        (
            no_receipt,
            (send(2, 1), receive(1, 2)),
            " at process 1; it saw before = 0; event = 2.1 from 2 to 1 with (); after = 0",
            1,
        ),
        (
            first_message,
            (send(2, 1), send(2, 1)),
            "; it saw packet = 2.2 from 2 to 1 with (); past = (sent {2.1}, delivered {})",
            2,
        ),
        (
            quiet_system,
            (send(2, 1), receive(1, 2)),
            "; it saw states = 0 at process 1, 1 at process 2, 0 at process 3; "
            "deliveries = (2.1) at process 1, () at process 2, () at process 3",
            1,
        ),
    ],
)
def test_a_violated_property_of_the_user_is_explained_with_its_arguments(function, events, text, blamed):
    expected = Counterexample(events, f"{function.__name__} does not hold{text}", blamed)
    assert replay_and_explain(run_of(SendsTwice()), property_of(function), events) == expected


def test_the_claim_of_a_paper_is_explained_without_its_arguments():
    claim, events = replace(property_of(quiet_state), words=None), (send(2, 1),)
    expected = Counterexample(events, "quiet_state does not hold", 2)
    assert replay_and_explain(run_of(Anywhere()), claim, events) == expected


class Pair(NamedTuple):
    left: object
    right: object


@dataclass
class Box:
    content: object


MESSAGE = Message(2, 1, frozenset({3}))
(SENT,) = Past().after_send(MESSAGE).sent


@pytest.mark.parametrize(
    ("value", "text"),
    [
        (Signal(1, 2, "ack"), "a signal from 1 to 2 with 'ack'"),
        (Packet(1, 3, MESSAGE, Body('{"n": 1}')), "2.1 from 1 to 3 with {'n': 1}"),
        (Past().after_delivery(SENT, 3), "(sent {2.1}, delivered {2.1 at 3})"),
        (({MESSAGE, 1}, frozenset({MESSAGE})), "({1, 2.1}, {2.1})"),
        (Pair([MESSAGE, None], deque([MESSAGE])), "(left=[2.1, None], right=[2.1])"),
        ({MESSAGE: Box(MESSAGE)}, "{2.1: Box(content=2.1)}"),
        (Reported(), "{'seen': [1]}"),
        ("x" * 400, f"'{'x' * 296}..."),
    ],
)
def test_an_argument_is_shown_with_short_names_for_messages(value, text):
    item = property_of(lambda model, state: False)
    assert explain_user_violation(item, {"state": value}) == f"<lambda> does not hold; it saw state = {text}"
