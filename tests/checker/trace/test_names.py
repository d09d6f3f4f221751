"""Tests that a trace stores the names of processes and messages from its scenario or log, and shows them in text and
diagrams."""

from dataclasses import replace

import pytest

from precede.checker.diagram import draw
from precede.checker.event_text import Names
from precede.checker.trace.document import as_json
from precede.checker.trace.fields import Wrong
from precede.checker.trace.reading import parse_trace
from precede.checker.trace.text import show
from schedules import triangle_trace

SHOP = Names(("shop", "billing", "<mail>"), {(1, 1): "order 17", (1, 2): "charge", (2, 1): "invoice 18"})


def test_names_survive_the_file_and_stand_in_text_and_diagram(tmp_path):
    trace = replace(triangle_trace(tmp_path), names=SHOP, violation=None)
    assert parse_trace(as_json(trace)) == trace
    assert "receive invoice 18 at <mail>" in show(trace)
    svg = draw(trace)
    assert ">&lt;mail&gt;</text>" in svg and ">order 17</text>" in svg
    assert "process 1" not in svg and ">1.1<" not in svg


def test_only_whole_numbers_of_messages_are_reworded():
    assert SHOP.reworded("2.1 before 1.1. Not 1.10, 11.1, 1.1.2") == "invoice 18 before order 17. Not 1.10, 11.1, 1.1.2"


@pytest.mark.parametrize("processes", [("a",), ("a", "", "c"), ("a", "b", "c" * 201)])
def test_missing_empty_and_endless_names_are_refused(tmp_path, processes):
    with pytest.raises(Wrong, match=r"names\.processes"):
        parse_trace(as_json(replace(triangle_trace(tmp_path), names=Names(processes))))
