"""The page of a long run: its cost follows the run's length, and its like steps are folded."""

import subprocess
import sys

import pytest

from precede.checker.core.bounds import Bounds
from precede.checker.core.loading import load_model
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.result import ReceiveEvent, SendEvent
from precede.checker.core.semantics import Run
from precede.checker.core.semantics.explanations import find_first_violation
from precede.checker.core.trace import record_trace, write_trace
from precede.checker.output.viewer import build_document, replay
from precede.checker.output.viewer.statements import TracedCalls
from tests.common.fixtures.planted_posts import CASES
from tests.common.support.accessibility import find_barriers
from tests.common.support.browser import (
    click,
    click_button,
    current_step,
    emulate_screen,
    find,
    list_out_of_sight,
    overflows,
    press,
    texts,
)

pytestmark = pytest.mark.slow
WRAP = f"{CASES / 'slips.py'}:Wrap"
END = "\ue010"  # WebDriver's code


def record_wrap(modulus, in_transit):
    """Return the model and a run in which its counter wraps, with so many packets in transit for most of the time."""
    model, bounds = load_model(WRAP, settings=[f"modulus={modulus}"]), Bounds(2, modulus + 1, channel="fifo")
    calls, send = ModelCalls(model, bounds), SendEvent(1, frozenset({2}))
    schedule = (send,) * in_transit
    for number in range(1, modulus + 1):
        schedule += (ReceiveEvent(2, (1, number)), *([send] if number + in_transit <= modulus + 1 else []))
    witness = find_first_violation(Run(calls, bounds), schedule, "Delivery")
    return model, record_trace(calls, bounds, schedule, property="Delivery", witness=witness)


def list_waiting(document):
    """Return the messages that wait after each step."""
    values = document["values"]
    return [[values[values[wait][0]][0] for wait in values[step["pending"]][0]] for step in document["steps"]]


def test_the_page_of_a_counter_that_wraps_is_written(tmp_path):
    """Its branches meet again. Comparing their pasts recursively would take 2 ** 40 steps, which no signal ends."""
    write_trace(record_wrap(40, 1)[1], tmp_path / "w.json")
    command = [sys.executable, "-m", "precede", "trace", "html", "w.json", "--model", WRAP, "-o", "w.html"]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, timeout=120, check=True)
    assert not done.stderr and '"graph":' in (tmp_path / "w.html").read_text("utf-8")


def test_a_crowded_state_has_the_same_waits_and_costs_no_call_of_the_model(monkeypatch):
    model, trace = record_wrap(30, 31)
    methods, call = [], TracedCalls._call
    monkeypatch.setattr(TracedCalls, "_call", lambda *arguments: methods.append(arguments[1]) or call(*arguments))
    whole = build_document(trace, model=model, ahead=0)
    calls_for_whole = len(methods)
    monkeypatch.setattr(replay, "MAX_OFFERS", 0)
    crowded = build_document(trace, model=model, ahead=0)
    assert len(methods) - calls_for_whole < calls_for_whole / 4
    assert list_waiting(crowded) == list_waiting(whole) and list_waiting(whole)[2] == ["1.2", "1.3"]
    delivery = [one["name"] for one in crowded["properties"]].index("Delivery")
    assert [crowded["steps"][index]["truths"][delivery] for index in (0, 30, -1)] == [True, None, False]


def test_a_longer_run_gets_no_more_work_for_its_branches():
    def count_edges(modulus):
        model, trace = record_wrap(modulus, 1)
        return sum(len(node[3]) for node in build_document(trace, model=model)["graph"]["nodes"] if node[3:])

    assert 100 < count_edges(120) < count_edges(40)


@pytest.mark.external
def test_like_steps_are_folded_until_the_reader_steps_into_them(opened, browser):
    model, trace = record_wrap(60, 1)
    with emulate_screen(browser, 1366, 768):
        opened(build_document(trace, model=model, ahead=0))
        fold = "1 sends 1.1 to 1.59, and 2 delivers them"
        assert texts(browser, ".canvas .fold > title") == [f"steps 1 to 118: {fold}"]
        assert texts(browser, ".steps .number") == ["0", "1–118", "119", "120", "121"]
        assert len(find(browser, ".canvas .packet")) == 2 and len(find(browser, ".canvas .event")) == 3
        assert list_out_of_sight(browser, ".why", ".scroll", ".state") == [] and not overflows(browser, ".scroll")
        assert find_barriers(browser) == []
        click(browser, ".canvas .fold")
        assert current_step(browser) == 1 and len(find(browser, ".canvas .packet")) == 61
        press(browser, END)
        assert len(find(browser, ".canvas .fold")) == 1
        click_button(browser, "Show everything")
        assert not find(browser, ".canvas .fold") and len(find(browser, ".steps li")) == 122
