"""Tests of the algorithms that delay messages at the sender (hybrid buffering, Cykas, isolated buffers), beyond their
entries in the claims registry: starvation, retransmission and larger bounds.

In these algorithms a message that is sent while earlier ones are unacknowledged is a secret: its receiver may not
transmit until the sender follows it with a permit. SB is the send buffer of hybrid buffering, and c1 and c2 are the two
steps of its retransmission timer.
"""

import json
from itertools import product

import pytest

from precede import check
from precede.checker.cli import run
from precede.checker.support.errors import ModelError
from precede.models import Message, Packet
from precede.models.cykas import Cykas
from precede.models.hybrid_buffering import HybridBuffering
from precede.models.null import Null
from precede.models.permits import PERMIT, Notice


class Network:
    """Three processes of a model on FIFO channels, without the checker."""

    def __init__(self, model):
        self.model, self.transit, self.sent = model, [], dict.fromkeys((1, 2, 3), 0)
        self.states = {p: model.start(p, 3) for p in self.sent}

    def take(self, p, step):
        """Apply `step` at process p, and put its packets in transit."""
        self.states[p] = step.state
        self.transit += step.packets

    def send(self, p, to):
        if step := self.model.send(self.states[p], Message(p, self.sent[p] + 1, frozenset({to}))):
            self.sent[p] += 1
            self.take(p, step)

    def receive(self, sender, to):
        packet = next(packet for packet in self.transit if packet[:2] == (sender, to))
        self.transit.remove(packet)
        call = self.model.receive if isinstance(packet, Packet) else self.model.signal
        self.take(to, call(self.states[to], packet))

    def tell_a_secret(self, teller, other, old_permit):
        """Let `teller` give P2 a new secret before the permit for the secret of `other` arrives, if `old_permit` says
        that there is one. Yields after each receipt."""
        self.send(teller, other)
        self.send(teller, 2)
        for channel in [(teller, 2), (teller, other), *[(other, 2)] * old_permit, (other, teller), (2, teller)]:
            self.receive(*channel)
            yield


def test_two_senders_starve_a_cykas_process_under_every_reading():
    """P1 and P3 take turns to give P2 a new secret, so P2 may never transmit. Each turn receives all older packets and
    ends in the same state up to message numbers, so the schedule can repeat for ever."""
    wanted = Message(2, 1, frozenset({1}))
    for letters in product("abc", "abc", "abc", "ab"):
        net = Network(Cykas(*letters))
        list(net.tell_a_secret(3, 1, old_permit=False))
        net.send(2, 1)
        for teller, other in [(1, 3), (3, 1)] * 3:
            for _ in net.tell_a_secret(teller, other, old_permit=True):
                assert not net.model.may_transmit(net.states[2], wanted)
            assert net.transit == [(teller, 2, Notice(PERMIT, net.sent[teller]))]
            assert [state.secrets for state in net.states.values()] == [set(), {(teller, net.sent[teller])}, set()]
            assert not any(state.U or state.E or state.early for state in net.states.values())


def test_hybrid_buffering_transmits_in_the_first_turn_of_the_same_schedule():
    net = Network(HybridBuffering())
    list(net.tell_a_secret(3, 1, old_permit=False))
    net.send(2, 1)
    assert [len(net.states[2].SB) for _ in net.tell_a_secret(1, 3, old_permit=True)] == [1, 1, 0, 0, 0]


def test_retransmission_makes_up_for_two_losses_unless_it_is_switched_off():
    bound = {"processes": 2, "sends": 1, "lose": 2}
    assert check("hybrid-buffering", **bound).holds
    assert check("hybrid-buffering", set={"retransmission": 0}, **bound).properties["Delivery"].trace_length == 2


def test_for_losses_must_return_the_model():
    class Forgetful(Null):
        def for_losses(self, losses):
            pass

    with pytest.raises(ModelError, match="for_losses must return an instance of Forgetful"):
        check(Forgetful, sends=1, lose=1)


@pytest.mark.slow
def test_on_reliable_channels_delivery_needs_c2_and_not_c1(capsys):
    run(["ablate", "hybrid-buffering", "--sends", "3", "--json", "-"])
    needed = {entry["label"]: entry["needed_for"] for entry in json.loads(capsys.readouterr().out)["labels"]}
    assert (needed["c1"], needed["c2"]) == ([], ["liveness"])


@pytest.mark.slow
@pytest.mark.parametrize(
    ("model", "options"),
    [
        ("hybrid-buffering", {"sends": 3, "lose": 1}),
        ("hybrid-buffering", {"sends": 3, "dests": "multicast", "reading": ["HB-1b", "HB-2b"]}),
        ("cykas", {"sends": 3, "dests": "multicast"}),
        ("cykas", {"sends": 4, "reading": ["CY-1c", "CY-2c", "CY-3c", "CY-4b"]}),
        ("isolated-buffers", {"sends": 5}),
    ],
)
def test_the_claims_hold_at_a_larger_bound(model, options):
    result = check(model, **options)
    assert result.holds, result
