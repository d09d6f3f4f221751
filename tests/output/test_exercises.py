"""Each exercise of the course fails as given, holds with its solution, and is not solved by the easy ways out."""

import json

import pytest

from precede.checker.cli import run
from precede.checker.output.course.exercises import read_exercises

pytestmark = pytest.mark.slow

EXERCISES = {exercise.name: exercise for exercise in read_exercises()}
SOLUTIONS = {
    "fifo": {
        "        state.delivered[packet.sender] += 1\n": """\
        if packet.control != state.delivered[packet.sender] + 1:
            return None
        state.delivered[packet.sender] += 1
"""
    },
    "history": {"earlier = set(state.sent)": "earlier = state.sent | state.delivered"},
    "vector": {"clock[k] > state[k]:": "clock[k] > state[k] + (k == packet.sender):"},
    "holdback": {
        "for waiting in list(state.buffer):\n": "while ready := [p for p in state.buffer if is_ready(state, p)]:\n",
        "if is_ready(state, waiting):": "for waiting in ready:",
    },
    "private": {"sent=0": "sent={d: 0 for d in everybody}", "state.sent": "state.sent[to]"},
    "matrix": {"table[sender, me] += 1": "for d in packet.message.dests:\n            table[sender, d] += 1"},
}
COUNTEREXAMPLES = {
    "fifo": ("CausalOrder", 3),
    "history": ("CausalOrder", 4),
    "vector": ("Delivery", 1),
    "holdback": ("Delivery", 6),
    "private": ("Delivery", 3),
    "matrix": ("CausalOrder", 4),
}
"""The violated property, and the steps of a shortest run that violates it."""
WRONG_SOLUTIONS = {
    "fifo-by-channel": {'load = "broadcast"': 'load, channel = "broadcast", "fifo"'},
    "history-only-delivered": {"set(state.sent)": "set(state.delivered)"},
    "vector-all-one-ahead": {"clock[k] > state[k]:": "clock[k] > state[k] + 1:"},
    "vector-without-sender": {"clock[k] > state[k]:": "k != packet.sender and clock[k] > state[k]:"},
    "holdback-append": {"insert(0, packet)": "append(packet)"},
    "private-no-waiting": {"packet.control != state": "packet.control < state"},
    "matrix-only-unicast": {"(Model):\n": '(Model):\n    load = "unicast"\n'},
}


@pytest.fixture
def check(tmp_path, monkeypatch):
    def check_edited(name, edits):
        exercise = EXERCISES[name]
        source = exercise.source
        for old, new in edits.items():
            assert old in source
            source = source.replace(old, new)
        (tmp_path / exercise.file).write_text(source)
        return run(["check", *exercise.arguments, "--trace", "run.json"])

    monkeypatch.chdir(tmp_path)
    return check_edited


@pytest.mark.parametrize("name", EXERCISES)
def test_an_exercise_fails_as_given(name, check, tmp_path):
    assert check(name, {}) in (11, 12)
    trace = json.loads((tmp_path / "run.json").read_text())
    assert (trace["violation"]["property"], len(trace["steps"])) == COUNTEREXAMPLES[name]


@pytest.mark.parametrize("name", EXERCISES)
def test_the_solution_holds(name, check):
    assert check(name, SOLUTIONS[name]) == 0


@pytest.mark.parametrize("case", WRONG_SOLUTIONS)
def test_a_wrong_solution_is_violated(case, check):
    assert check(case.partition("-")[0], WRONG_SOLUTIONS[case]) in (11, 12)
