"""Tests that a trace stores the names of processes and messages from its scenario or log, and shows them in text and
diagrams. Without a name, a message is shown by its id: 1.2 is the second message of process 1."""

from dataclasses import replace

import pytest

from precede.checker.core.semantics.event_text import DisplayNames
from precede.checker.core.trace.fields import TraceFormatError
from precede.checker.core.trace.file import trace_to_json
from precede.checker.core.trace.parser import parse_trace
from precede.checker.render.renderer import draw_diagram
from tests.common.fixtures.schedules import triangle_trace
from tests.common.support.trace_text import format_trace

SHOP = DisplayNames(("shop", "billing", "<mail>"), {(1, 1): "order 17", (1, 2): "charge", (2, 1): "invoice 18"})


def test_names_round_trip_and_appear_in_text_and_diagram(tmp_path):
    trace = replace(triangle_trace(tmp_path), names=SHOP, violation=None)
    assert parse_trace(trace_to_json(trace)) == trace
    assert "receive invoice 18 at <mail>" in format_trace(trace)
    svg = draw_diagram(trace)
    assert ">&lt;mail&gt;</text>" in svg and ">order 17</text>" in svg
    assert "process 1" not in svg and ">1.1<" not in svg


def test_only_complete_message_ids_are_replaced_by_names():
    assert SHOP.reworded("2.1 before 1.1. Not 1.10, 11.1, 1.1.2") == "invoice 18 before order 17. Not 1.10, 11.1, 1.1.2"


@pytest.mark.parametrize("processes", [("a",), ("a", "", "c"), ("a", "b", "c" * 201)])
def test_missing_empty_and_overlong_names_are_refused(tmp_path, processes):
    with pytest.raises(TraceFormatError, match=r"names\.processes"):
        parse_trace(trace_to_json(replace(triangle_trace(tmp_path), names=DisplayNames(processes))))
