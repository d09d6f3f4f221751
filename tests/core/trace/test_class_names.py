"""Tests that a trace stores the class name of a value only if values of different classes would otherwise look alike,
such as `Ack(1)` and `Nack(1)`."""

import json
from collections import namedtuple
from dataclasses import make_dataclass
from enum import Enum
from pathlib import Path

import pytest

from precede.checker.cli import run
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.trace import read_trace, record_trace, write_trace
from precede.checker.core.trace.recorder import find_ambiguous_classes
from precede.checker.core.trace.replay import load_trace_model, replay
from precede.checker.core.trace.value_changes import diff_values
from precede.checker.core.trace.values import encode, format_value, is_same_value
from precede.checker.output.viewer.replay import Replay, replay_trace
from precede.models import Message

CASES = Path(__file__).parents[2] / "cases" / "check" / "equal_values.py"
Ack, Nack, Reject = namedtuple("Ack", "n"), namedtuple("Nack", "n"), namedtuple("Reject", "number")
Ping, Pong = make_dataclass("Ping", [], frozen=True), make_dataclass("Pong", [], frozen=True)


@pytest.mark.parametrize(
    ("before", "after", "change"),
    [
        (Ack(1), Nack(2), "Ack(n=1) -> Nack(n=2)"),
        (Ack(1), Reject(1), "Ack(n=1) -> Reject(number=1)"),
        ((1,), Ack(1), "(1) -> Ack(n=1)"),
        (Ping(), Pong(), "Ping() -> Pong()"),
        (frozenset({Ack(1)}), frozenset({Nack(1)}), "- Ack(n=1)  + Nack(n=1)"),
        (Enum("Phase", "ON").ON, "ON", "Phase(ON) -> ON"),
        (1, True, "1 -> True"),
        (1, 1.0, "1 -> float(1.0)"),
        (1, "1", "1 -> '1'"),
        (0.0, -0.0, "0.0 -> -0.0"),
    ],
)
def test_a_change_of_class_is_visible(before, after, change):
    classes = find_ambiguous_classes([(before,), (after,)])
    old, new = (json.loads(json.dumps(encode((value,), classes=classes))) for value in (before, after))
    assert diff_values(old, new) == [("state[1]", change)]
    assert not is_same_value(old, new) and format_value(old) != format_value(new)


def test_classes_that_look_different_are_not_named():
    message = Message(1, 1, frozenset({2}))
    assert not find_ambiguous_classes([(Ack(1), Reject(2), (3,), 0.5, "a"), Ack(3), (message, tuple(message))])


def test_a_trace_stores_shows_and_replays_the_names(tmp_path, capsys):
    model, file = f"{CASES}:AckNack", tmp_path / "trace.json"
    assert run(["check", model, "--sends", "3", "--verbose", "--trace", str(file)]) == 12
    assert run(["trace", "show", str(file)]) == 0
    # Each command shows the signal sent and received, and twice in the reason for the release.
    assert capsys.readouterr().out.count("Nack(number=1)") == 8
    trace = read_trace(file)
    assert trace.stored_classes() == {"Ack", "Nack"}
    assert replay(trace, model).same and isinstance(replay_trace(trace, model), Replay)

    file.write_text(file.read_text().replace('"Ack"', '"Nack"'))
    assert not replay(read_trace(file), model).same

    calls = ModelCalls(load_trace_model(trace, model), trace.bounds)
    write_trace(
        record_trace(calls, trace.bounds, trace.schedule, classes=frozenset()), file
    )  # as the releases wrote it
    assert '"class"' not in file.read_text() and replay(read_trace(file), model).same
