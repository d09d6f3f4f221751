"""Browser tests of the page's source pane: the lines that a step ran, the explanation's marks, and the way from a part
of a state or header to its last assignment. The expected lines are read from the models' files, in tests/cases/models.

The counterexample of barrier_bug.py: process 1 sends 1.1 and 1.2, and process 2 delivers 1.2, whose header is empty.
"""

from dataclasses import replace
from pathlib import Path

import pytest

from precede import check, read_trace
from precede.checker.core.bounds import Bounds
from precede.checker.core.explanation.reason_text import explain_messages
from precede.checker.core.result import FaultEvent, ReceiveEvent, SendEvent
from precede.checker.core.trace import record_trace, write_trace
from precede.checker.output.viewer import build_document
from precede.checker.output.viewer.source_pane import PaneLine, PaneMark, PaneSection, encode_pane
from precede.checker.output.viewer.tla_document import build_tla_document
from precede.checker.tlc.common.values import parse_state
from precede.checker.tlc.traces.tla_trace import Action, Failure, build_trace
from tests.common.fixtures.schedules import calls_of, random_trace
from tests.common.support.browser import (
    click,
    click_button,
    current_step,
    find,
    overflows,
    phone_screen,
    press,
    text,
    texts,
)

pytestmark = pytest.mark.slow

CASES = Path(__file__).parents[2] / "cases" / "models"
TAB, ENTER, LEFT, RIGHT = "\ue004", "\ue007", "\ue012", "\ue014"  # WebDriver's codes
MARKUP = "</script><img src=x onerror=alert(1)><!-- &amp;"


@pytest.fixture(scope="module")
def barrier():
    return check(f"{CASES / 'barrier_bug.py'}:Barrier").trace


def numbers(browser, selector):
    return [int(number) for number in texts(browser, f"{selector} .number")]


def position(browser):
    """The step, and the line that the pane has gone to. That line must be in sight."""
    is_in_sight = """const [line, code] = ['.line[aria-current]', '.code'].map((one) => document.querySelector(one));
        return line.offsetTop >= code.scrollTop && line.offsetTop < code.scrollTop + code.clientHeight;"""
    assert browser.execute_script(is_in_sight)
    return current_step(browser), *numbers(browser, ".line[aria-current]")


def select(browser, process, part):
    click(browser, f".state[aria-label='process {process}'] [data-part='{part}']")


def test_each_step_shows_its_lines_and_outcomes_without_the_models_file(opened, barrier, tmp_path):
    write_trace(barrier, tmp_path / "t.json")
    browser = opened(read_trace(tmp_path / "t.json"))
    assert texts(browser, ".line .text code") == (CASES / "barrier_bug.py").read_text().splitlines()
    assert numbers(browser, ".line.ran") == [17, 18, 19, 20] and position(browser) == (3, 17)
    assert " is true" in text(browser, ".line[aria-current] .did")
    press(browser, LEFT)
    assert numbers(browser, ".line.ran") == [11, 12, 13, 14] and "send at process 1" in text(browser, ".source-card h2")


def test_a_part_of_a_state_leads_to_its_last_assignment_and_to_earlier_ones(opened, barrier):
    browser = opened(barrier)
    select(browser, 1, "barrier")
    assert position(browser) == (2, 13)  # although the value stayed the same
    click_button(browser, "Earlier assignment")
    assert position(browser) == (1, 13)
    click_button(browser, "Back to step 3")
    select(browser, 1, "delivered[1]")
    assert position(browser) == (2, 12)
    select(browser, 1, "delivered[2]")
    assert position(browser) == (0, 8) and "Earlier" not in text(browser, ".origin")


def test_a_key_with_a_new_value_is_not_called_removed(opened, barrier):
    browser = opened(barrier, fragment="#step=2")
    assert texts(browser, ".state .new") == ["2"] and not find(browser, ".gone")


def test_a_header_leads_to_the_line_that_made_it(opened, barrier):
    browser = opened(barrier)
    click(browser, ".sent-card .part")
    assert position(browser) == (2, 11) and "header of 1.2" in text(browser, ".origin")


def test_the_keyboard_reaches_a_part(opened, barrier):
    browser = opened(barrier)
    browser.execute_script("document.querySelector('.scroll').focus()")  # the states follow the diagram
    for _ in range(10):
        press(browser, TAB)
        if browser.switch_to.active_element.get_attribute("data-part"):
            break
    press(browser, RIGHT)
    assert browser.switch_to.active_element.get_attribute("data-part") == "delivered[1]" and current_step(browser) == 3
    press(browser, ENTER)
    assert position(browser) == (2, 12) and "was last assigned in step 2" in texts(browser, ".said")[0]
    assert browser.switch_to.active_element.get_attribute("data-part") == "delivered[1]"


def test_each_line_of_the_chain_is_marked_and_leads_to_its_step(opened, barrier):
    (why,) = explain_messages(barrier)
    quoted = [line for part in why.chain for line in part.lines]
    chain = [(writer.step, line.line) for writer in quoted for line in (writer, *writer.callers)]
    assert (1, 13) in chain
    browser = opened(barrier)
    assert numbers(browser, ".line.quoted") == sorted({17, *(line for _, line in chain)})
    for index, expected in enumerate([(3, 17), *chain]):
        find(browser, ".why .to-line")[index].click()
        assert position(browser) == expected and find(browser, ".line.ran[aria-current]")
    click(browser, "[data-line='17'] .to-line")
    assert position(browser) == (3, 17)


def test_a_stuck_message_opens_on_the_call_that_refuses_it(opened, tmp_path):
    source = (CASES / "barrier_bug.py").read_text().replace('frozenset(s["barrier"])', "frozenset({(1, 5)})")
    (tmp_path / "stuck.py").write_text(source)
    browser = opened(check(f"{tmp_path / 'stuck.py'}:Barrier", processes=2, sends=1).trace)
    own, refusal = texts(browser, ".calls button")
    assert own.startswith("send at") and " refuses " in refusal and numbers(browser, ".line.ran") == [17]
    assert " is false" in text(browser, ".line[aria-current] .did")
    assert texts(browser, "[data-line='17'] .to-line") == ["after step 1"] * 2  # the test, and an experiment
    click_button(browser, own)
    assert numbers(browser, ".line.ran") == [11, 12, 13, 14]


def test_a_run_without_a_violation_has_the_pane_if_the_model_is_named(opened):
    model = f"{CASES / 'barrier_bug.py'}:Barrier"
    trace = random_trace(model, Bounds(2, 1, dests="broadcast"), 2)
    assert build_document(trace)["pane"] is None
    assert numbers(opened(build_document(trace, model=model), fragment="#step=1"), ".line.ran") == [11, 12, 13, 14]


def test_a_built_in_model_shows_all_its_files(opened):
    bounds = Bounds(2, 2)
    schedule = (SendEvent(1, frozenset({2})),) * 2
    browser = opened(record_trace(calls_of("rst", bounds), bounds, schedule), fragment="#step=2")
    select(browser, 1, "SENT[1][2]")
    assert current_step(browser) == 2 and "SENT" in text(browser, ".line[aria-current]")
    opened(random_trace("ks-lookahead", Bounds(3, 2), 3), fragment="#step=1")
    assert {"ks.py", "ks_lookahead.py"} <= {name.split()[0] for name in texts(browser, ".files button")}
    click_button(browser, "ks.py")
    assert "class KSAlgorithm" in text(browser, ".code")


def test_no_line_from_before_a_crash_is_named(opened):
    bounds = Bounds(2, 1, crashes=1, restarts=1)
    schedule = SendEvent(1, frozenset({2})), ReceiveEvent(2, (1, 1)), FaultEvent("crash", 1), FaultEvent("restart", 1)
    browser = opened(record_trace(calls_of("rst", bounds), bounds, schedule), fragment="#step=4")
    select(browser, 1, "SENT[1][2]")
    assert current_step(browser) == 4 and "step 1" not in text(browser, ".origin")


def test_source_stays_text_and_fits_a_phone(opened, tmp_path):
    source = (CASES / "barrier_bug.py").read_text().replace("set()\n", f"set()  # {MARKUP}\u202e\x0c\n")
    (tmp_path / "evil.py").write_text(source, encoding="utf-8")
    with phone_screen(browser := opened(trace := check(f"{tmp_path / 'evil.py'}:Barrier").trace)):
        opened(trace)
        assert texts(browser, "[data-line='13'] code")[0].endswith(f"{MARKUP}��") and not find(browser, "img")
        assert numbers(browser, ".line.ran") == [17, 18, 19, 20]
        assert not overflows(browser, "html") and not overflows(browser, ".code")


def test_a_trace_without_a_listing_has_no_pane(opened, barrier):
    browser = opened(replace(barrier, listing=None))
    assert not find(browser, ".line, .part, .to-line") and "barrier_bug.py:17" in text(browser, ".why")
    assert build_document(barrier, with_source=False)["pane"] is None


def test_a_large_run_says_that_it_has_no_pane(opened):
    browser = opened(random_trace("ks", Bounds(4, 20), 40))
    assert not find(browser, ".line") and "too large to record its lines" in texts(browser, ".heading")[0]


def test_the_pane_can_show_a_specification(opened):
    states = [parse_state(f"x = {value}") for value in (0, 1)]
    trace = build_trace("Count", "TLC", states, [Action("Next")], Failure("invariant", "Inv"))
    sections = [PaneSection(1, "Next", (PaneLine("Count.tla", 2),))]
    marks = [PaneMark(0, 0, None, "Count.tla", 1, "x = 0")]
    pane = encode_pane([("Count.tla", "Init == x = 0\r\nNext == x' = x + 1\r\n")], sections, marks)
    browser = opened(build_tla_document(trace) | {"pane": pane})
    assert texts(browser, ".line.ran .text") == ["Next == x' = x + 1"]
    assert texts(browser, ".definition") == [
        "Init",
        "Next",
    ]
    assert texts(browser, ".quote") == ["◆ start"] and not find(browser, ".line-controls")[0].is_displayed()
    click(browser, ".quote button")
    assert position(browser) == (0, 1) and texts(browser, ".quote") == ["◆ start x = 0"]


def test_a_message_that_follows_in_the_same_step_is_not_called_undelivered(opened):
    trace = check(f"{CASES / 'no_wait_bug.py'}:NoWait").trace
    early, first = trace.violation.message, trace.violation.before
    delivered = [message for message, _ in trace.steps[-1].delivered]
    assert delivered.index(early) < delivered.index(first)
    browser = opened(trace)
    assert texts(browser, ".story li")[-1].endswith(f"is delivered there only after it. step {len(trace.steps)}")
