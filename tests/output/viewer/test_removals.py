"""Tests of the lines and reasons that a page gives for a removed entry."""

import re
from collections import defaultdict

import pytest

from precede.checker.core.bounds import Bounds
from precede.checker.output.viewer import build_document
from tests.common.fixtures.schedules import random_trace

pytestmark = pytest.mark.slow
MODEL = """
from typing import NamedTuple
from precede.models import Model, Packet, Step

class State(NamedTuple):
    log: object

class Forgetful(Model):
    def start(self, me, processes):
        return State({initial})
    def send(self, state, message):
        unrelated = ()
        {lines}
        return Step(state, [Packet(message.sender, d, message, None) for d in message.dests])
    def receive(self, state, packet):
        return Step(state, delivered=[packet.message])
"""


def list_removals(trace, model=None):
    document = build_document(trace, model=model, ahead=0, with_source=False)
    values = document["values"]
    found = [values[index] for indices in document["removals"].values() for index in indices]
    return [removal | {"lines": [values[index] for index in removal["lines"]]} for removal in found]


@pytest.mark.parametrize(
    ("initial", "lines"),
    [
        ("{7, 8}", "state.log.discard(7)  # here; state.log.add(9)"),
        ("{7: 1, 8: 1}", "alias = state.log; del alias[7]  # here; alias[9] = 1"),
        ("{1: [7, 8]}", "state.log[1].pop(0)  # here; state.log[2] = []"),
        ("(7, 8)", "copy = list(state.log); copy.remove(7)  # here; state = State(tuple(copy))"),
        ("frozenset({7, 8})", "rest = state.log - {7}  # here; state = State(rest)"),
        ("(7,)", "state = State(state.log[1:])  # here"),
        ("[[0, 7], [0, 0]]", "state.log[0][1] = 0  # here; state.log[1][1] = 1"),
        ("{7, 8}", "for _ in range(500): import math; state.log.discard(7)  # here"),
    ],
)
def test_the_line_that_removes_an_entry_is_found_in_any_style(tmp_path, initial, lines):
    file = tmp_path / "forgetful.py"
    file.write_text(MODEL.format(initial=initial, lines=lines.replace("; ", "\n        ")))
    (removal,) = list_removals(random_trace(str(file), Bounds(2, 1), 1), str(file))
    assert [text.endswith("# here") for *_, text in removal["lines"]] == [True] and removal["reasons"] == []


@pytest.mark.parametrize(
    ("model", "steps"),
    [("ks", "SND(3) SND(5) RCV(4) RCV(5)"), ("jang", "S2 S3 R5 R6 R8 R9"), ("gk", "E5 R7"), ("sa", "u2 x2")],
)
def test_a_paper_removes_only_in_its_steps_for_that_and_never_what_is_required(model, steps):
    traces = [random_trace(model, Bounds(3, 16, channel="fifo"), 40, seed) for seed in range(3)]
    removals = [removal for trace in traces for removal in list_removals(trace)]
    assert removals and all(removal["lines"] for removal in removals)
    assert {str(label).split()[0] for removal in removals for _, _, label, _ in removal["lines"]} <= set(steps.split())
    beginnings = {reason.split()[0] for removal in removals for reason in removal["reasons"]}
    assert beginnings == (set() if model == "gk" else {"because"})


@pytest.mark.parametrize("model", ["ks", "jang"])
def test_each_reason_for_a_removal_lies_in_the_causal_past_of_its_process(model):
    trace = random_trace(model, Bounds(4, 12), 40, 1)
    document = build_document(trace, ahead=0, with_source=False)
    pasts, sends, kinds = defaultdict(set), {}, set()  # a past has messages, and (message, process) for deliveries
    for number, step in enumerate(trace.steps, 1):
        past = pasts[step.process]
        if step.is_send:
            sends[step.id] = set(past), step.message.dests
            past.add(step.id)
        for message, at in step.delivered:
            past |= sends[message][0] | {message, (message, at)}
        for removal in (document["values"][index] for index in document["removals"].get(number, ())):
            message = tuple(removal["item"][0] if model == "ks" else removal["item"][:2])
            for reason in removal["reasons"]:
                *later, at = map(int, re.findall(r"\d+", reason))
                kinds.add(re.sub(r"[\d.]+", "N", reason))
                if later := tuple(later):
                    assert later in past and message in sends[later][0] and at in sends[later][1]
                else:
                    assert (message, at) in past
    assert kinds == {"because its delivery at N is known", "because N stands for it at N"}
