"""Tests of the table that explains a property of all states. The values come from a replay, without the explanation."""

import re

import pytest

from precede import check
from precede.checker.core.explanation.state_table import align_table
from tests.common.fixtures.planted_posts import CASES
from tests.common.support.report_claims import report_lines

pytestmark = pytest.mark.slow


def by_get(states):
    return len({state.get("best") for state in states}) == 1


def as_a_whole(final_states):
    return final_states[0]["held"] == [] and final_states[0] == final_states[1]


def not_empty(final_states):
    return not any(state["unacked"] for state in final_states if state is not None)


@pytest.mark.parametrize(
    ("property", "options", "title", "fields"),
    [
        (f"{CASES}/ends.py:same_value", {"sends": 2}, "It read these fields:", ["value"]),
        (by_get, {"sends": 1}, "It read these fields:", ["best"]),
        (not_empty, {"sends": 1, "crash": 1}, "It read these fields:", ["unacked"]),
        (as_a_whole, {"sends": 2}, "These fields differ between the processes:", ["value"]),
    ],
    ids=["helper", "get", "crash", "whole"],
)
def test_each_process_has_a_row_with_the_fields_that_matter(property, options, title, fields):
    trace = check(f"{CASES}/ends.py:Register", property=property, **options).trace
    lines = report_lines(trace)
    head, *rows = (re.split(r"  +", line.strip()) for line in lines[lines.index(title) + 1 :][:4])
    states = dict(enumerate(trace.initial, 1)) | {new.process: new.state for one in trace.steps for new in one.states}
    assert head == fields and [row[0] for row in rows] == ["process 1", "process 2", "process 3"]
    for (_, cell), state in zip(rows, states.values(), strict=True):
        assert cell == "crashed" if state is None else re.findall(r"\d", cell) == re.findall(r"\d", str(state[head[0]]))
    assert not any("may have read" in line or "states[0]." in line for line in lines)


def test_fields_that_do_not_fit_a_line_get_another_table():
    lines = align_table([("", "a", "b"), ("process 1", "x" * 50, "y" * 50)])
    assert [cells for _, cells in lines] == [("", "a"), ("process 1", "x" * 50), ("", "b"), ("process 1", "y" * 50)]
