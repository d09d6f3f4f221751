"""Tests of the page that `check --open` writes if the check holds, or if a call of the model does not return."""

import webbrowser
from itertools import pairwise
from pathlib import Path

import pytest

from precede import read_trace
from precede.checker.cli import run
from precede.checker.core.bounds import Bounds
from precede.checker.core.loading import load_model
from precede.checker.core.model_calls import ModelCalls
from precede.checker.output.viewer import build_document
from precede.checker.output.viewer.example_run import NONE_WAITS, WAITS, choose_example
from precede.checker.render.layout import compute_layout

pytestmark = pytest.mark.slow
CASES = Path(__file__).parents[2] / "cases" / "pages"


@pytest.mark.parametrize("name", ["ks", "jang", "gk", "sa", "mattern-fuenfrocken"])
def test_an_example_is_repeatable_has_a_wait_and_delivers_everything(name):
    model, bounds = load_model(name), Bounds(3, 3, dests="unicast", channel="fifo")
    trace, remark = choose_example(model, bounds)
    assert remark == WAITS and compute_layout(trace).bars
    assert sum(len(step.delivered) for step in trace.steps) == 3
    assert choose_example(model, bounds).trace.schedule == trace.schedule


def test_in_the_example_of_sa_a_message_waits_for_an_extra_one():
    trace, remark = choose_example(load_model("sa", settings=["K=3"]), Bounds(3, 4))
    extras = [(last, step) for last, step in pairwise(trace.steps) if step.kind == "receive" and not step.message]
    assert remark == WAITS and any(len(step.waiting) < len(last.waiting) for last, step in extras)


def test_a_message_waits_while_its_sender_asks_for_permission():
    trace, remark = choose_example(load_model(str(CASES / "asking.py")), Bounds(2, 1))
    assert remark == WAITS and compute_layout(trace).bars


def test_between_two_processes_on_fifo_channels_no_message_waits():
    trace, remark = choose_example(load_model("ks"), Bounds(2, 3, channel="fifo"))
    assert remark == NONE_WAITS and len(trace.steps) == 6


def test_a_check_that_holds_opens_an_example_and_writes_no_trace(tmp_path, monkeypatch, capsys):
    addresses = []
    monkeypatch.setattr(webbrowser, "open", addresses.append)
    assert run(["check", "ks", "--sends", "2", "--open", "--trace", str(tmp_path / "run.json")]) == 0
    assert len(addresses) == 1 and "an example run: " in capsys.readouterr().out and not list(tmp_path.glob("*.json"))


def test_a_stopped_model_is_not_called_for_its_page(tmp_path, monkeypatch):
    model, file = str(CASES / "e4_while_buffer.py"), str(tmp_path / "run.json")
    assert run(["check", model, "--sends", "2", "--answer-limit", "0.2", "--trace", file]) == 75
    monkeypatch.setattr(ModelCalls, "_call", lambda *_: pytest.fail("the model was called"))
    document = build_document(read_trace(file), model=model)
    assert document["pane"]["sections"][-1]["title"].endswith("is stopped")
    trace = read_trace(file)
    in_first_column = [(one.message, one.to) for one in compute_layout(trace).arrows if one.end_column == 0]
    assert in_first_column == [trace.failing_place]
