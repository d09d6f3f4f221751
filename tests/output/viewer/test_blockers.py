"""Tests that `find_blockers` leaves no instrumented values in a model's caches.

To explain why a packet waits, the trace viewer runs the model's delivery condition on instrumented numbers. A blocker
names the part of the packet and the part of the state that prevent the delivery.
"""

from functools import cache

import pytest

from precede.checker.output.viewer.blockers import Blocker, find_blockers
from precede.models import Message, Model, Packet, Step, gk_vectors
from precede.models.gk import GK

TABLE = {}


@cache
def successor_by_functools(number):
    return number + 1


def successor_by_dict(number):
    return TABLE.setdefault(number, number + 1)


@pytest.mark.parametrize("successor", [successor_by_functools, successor_by_dict])
def test_a_memoised_function_returns_plain_numbers_afterwards(successor):
    class Counting(Model):
        title = "counting"

        def start(self, me, processes):
            return (0,)

        def send(self, state, message):
            return Step(state)

        def receive(self, state, packet):
            return Step(state) if packet.control == (successor(state[0]),) else None

    packet = Packet(1, 2, Message(1, 2, frozenset({2})), (2,))
    assert find_blockers(Counting(), (0,), packet) == [Blocker((0,), (0,))]
    assert type(successor(0)) is int


def test_the_cache_of_a_built_in_model_holds_plain_numbers_afterwards():
    model = GK()
    gk_vectors.cellwise.cache_clear()
    first = model.send(model.start(1, 2), Message(1, 1, frozenset({2})))[-1]
    second = model.send(first.state, Message(1, 2, frozenset({2})))[-1]
    assert find_blockers(model, model.start(2, 2), second.packets[0])
    assert gk_vectors.cellwise.cache_info().currsize == 0
