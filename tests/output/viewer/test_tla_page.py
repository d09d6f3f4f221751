"""Tests of the page for the run of a TLA+ specification, in a browser."""

from __future__ import annotations

from pathlib import Path

from precede import read_tla_trace
from precede.checker.output.viewer.tla_document import build_tla_document
from precede.checker.tlc.common.values import parse_state
from precede.checker.tlc.traces.tla_trace import Action, Failure, build_trace

CHAT = Path(__file__).parents[2] / "released" / "tla-trace.json"


def texts(browser, selector):
    return [element.text for element in browser.find_elements("css selector", selector)]


def test_the_page_opens_at_the_violation_with_the_overtaken_message(opened):
    browser = opened(build_tla_document(read_tla_trace(CHAT)))
    assert texts(browser, ".process-name") == ["ann", "bob", "carol"]
    assert "answer overtakes question at carol" in texts(browser, ".verdict")[0]
    overtaken = browser.find_element("css selector", ".canvas .packet.role-earlier:not(.later)")
    assert overtaken.get_attribute("aria-label").startswith("question from ann to carol")
    browser.find_element("css selector", ".changes button").click()
    assert texts(browser, ".narration") == ["Say: ann sends question to bob, carol"]


def test_a_run_without_messages_shows_its_states_as_text_and_no_diagram(opened, rst_1b):
    states = [parse_state('x = "<b>a</b>"'), parse_state("x = {1}")]
    trace = build_trace("M", "TLC", states, [Action("<i>Up</i>")], Failure("liveness"), stutters=True)
    browser = opened(build_tla_document(trace), rst_1b)
    assert not browser.find_element("css selector", ".scroll").is_displayed()
    assert texts(browser, ".changes td") == ['x "<b>a</b>" → {1}']
    assert texts(browser, ".narration") == ["<i>Up</i>; then the run stutters for ever"]
    assert (
        opened(build_tla_document(trace), rst_1b, fragment="#trace=2")
        .find_element("css selector", ".scroll")
        .is_displayed()
    )
