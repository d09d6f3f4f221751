"""Tests of the explanation of a user's property: its false test, the values, and their last writers."""

import json
from pathlib import Path
from typing import NamedTuple

import pytest

from precede import check
from precede.checker import cli
from precede.checker.core.trace import read_trace
from precede.models import Model, Packet, Step

CASES = Path(__file__).parents[2] / "cases" / "beyond"
pytestmark = pytest.mark.slow


class Counts(NamedTuple):
    sent: int
    got: int


class Immutable(Model):
    def start(self, me, processes):
        return Counts(0, 0)

    def send(self, state, message):
        sent = state.sent + 1
        return Step(Counts(sent, state.got), [Packet(message.sender, d, message, sent) for d in message.dests])

    def receive(self, state, packet):
        return Step(state._replace(got=packet.control), delivered=[packet.message])


class Node:
    def __init__(self):
        self.sent = self.got = 0


class Mutable(Model):
    def start(self, me, processes):
        return Node()

    def send(self, state, message):
        state.sent = state.sent + 1
        return Step(state, [Packet(message.sender, d, message, state.sent) for d in message.dests])

    def receive(self, state, packet):
        state.got = packet.control
        return Step(state, delivered=[packet.message])


def is_small(count):
    return count < 2


def of_state(state):
    return is_small(state.sent)


def of_step(before, after):
    return after.got >= before.got


def of_all(states):
    return states[0].sent + states[1].got < 2


def of_each(states):
    return all(state.sent < 2 for state in states)


def of_packet(packet):
    return packet.control < 2


def at_start(state):
    return state.got > 0


@pytest.mark.parametrize("model", [Mutable, Immutable])
@pytest.mark.parametrize(
    ("function", "test", "writers"),
    [
        (of_state, "count < 2", {"sent = 2": 2}),
        (of_step, "after.got >= before.got", {"after.got = 1": 4, "before.got = 2": 3}),
        (of_all, "states[0].sent + states[1].got < 2", {"states[0].sent = 1": 1, "states[1].got = 1": 2}),
        (of_each, "state.sent < 2", {"states[0].sent = 0": 0, "states[1].sent = 2": 2}),
        (of_packet, "packet.control < 2", {"sent = 1": 1}),
        (at_start, "state.got > 0", {"got = 0": 0}),
    ],
)
def test_each_kind_of_property_has_its_test_and_last_writers(model, function, test, writers, tmp_path):
    result = check(model, property=function, processes=2, sends=2, engine="states", trace=tmp_path / "run.json")
    (reason,) = result.trace.reasons
    assert (reason.conditions[-1].test, reason.conditions[-1].outcome) == (test, "is false")
    assert {part: line.step for line in reason.chain for part in line.parts} == writers
    assert read_trace(tmp_path / "run.json").reasons == (reason,) and f"`{test}` is false" in result


def test_the_terminal_and_the_page_name_the_line_that_made_a_message_stable(tmp_path):
    model, trace, page = CASES / "tcb_b.py", tmp_path / "run.json", tmp_path / "run.html"
    result = check(model, property=f"{model}:stable_everywhere", trace=trace)
    assert "tcb_b.py:62: `before.phase = Phase.STABLE`" in result and "it saw" not in result
    assert [line["line"] for line in json.loads(trace.read_text())["reasons"][0]["chain"]] == [62, 35]
    assert cli.run(["trace", "html", str(trace), "-o", str(page)]) == 0
    assert 'stable_everywhere is false ",null],["text","after ",null],["step","step 2",2]' in page.read_text()


def test_a_property_of_a_built_in_model_is_explained_too():
    def quiet(state):
        return state.V[1] == 0

    (reason,) = check("bss", property=quiet, sends=1).trace.reasons
    assert reason.conditions[0].values == ("state.V[1] = 1",) and [line.step for line in reason.chain] == [1]


def test_the_items_of_a_sorted_dict_are_not_said_to_be_read():
    assert "This test may have read" in check(CASES / "gate_plain_b.py", sends=2)
