"""Browser tests of `precede step`, the interactive stepper: taking, undoing and branching steps, saving the run, and
restoring it from the URL.

The model is "rst" under the reading (interpretation of the paper) RST-1b, which violates causal order. Message 2.1 is
the first message of process 2.
"""

import threading
from contextlib import contextmanager

import pytest

from precede.checker.core.bounds import Bounds
from precede.checker.core.scenario import parse_scenario
from precede.checker.output.stepper import Stepper
from precede.checker.output.stepper.server import StepServer
from tests.common.fixtures.schedules import calls_of
from tests.common.support.browser import (
    console_messages,
    current_step,
    emulate_screen,
    find,
    fragment,
    list_out_of_sight,
    press,
    requested_urls,
    text,
)

BOUNDS = Bounds(3, 3)


@contextmanager
def serve(stepper):
    with StepServer(stepper) as server:
        thread = threading.Thread(target=server.serve_forever, daemon=True)
        thread.start()
        yield server
        server.shutdown()
        thread.join()


@pytest.fixture(scope="module")
def server():
    with serve(Stepper(calls_of("rst", BOUNDS, ("RST-1b",)), BOUNDS)) as server:
        yield server


@pytest.fixture
def opened(browser, server):
    """The browser, showing the stepper's page. The page must not write to the console."""
    browser.get("about:blank")
    browser.get(server.address)
    yield browser
    assert console_messages(browser) == []


def wait_for(browser, steps):
    from selenium.webdriver.support.ui import WebDriverWait

    WebDriverWait(browser, 30).until(lambda b: len(find(b, ".steps li")) == steps + 1)


def take_steps(browser, *labels):
    for label in labels:
        steps = len(find(browser, ".steps li")) - 1
        next(button for button in find(browser, ".choices button") if button.text == label).click()
        wait_for(browser, steps + 1)


def press_button(browser, words):
    next(button for button in find(browser, ".others-card button, .actions button") if button.text == words).click()


def test_stepping_by_hand_reaches_a_violation(opened):
    take_steps(opened, "send 1.1 to 2,3", "receive 1.1 at 2", "send 2.1 to 3", "receive 2.1 at 3")
    assert current_step(opened) == 4 and "process 3 delivers 2.1 although 1.1" in text(opened, ".verdict")
    assert "has not been delivered there" in text(opened, ".story-card")


@pytest.mark.slow
def test_an_undone_step_is_kept_as_a_branch(opened):
    take_steps(opened, "send 1.1 to 2", "receive 1.1 at 2")
    press_button(opened, "undo the last step")
    wait_for(opened, 1)
    assert "2 steps, to: receive 1.1 at 2" in text(opened, ".others-card")
    take_steps(opened, "send 2.1 to 1")
    press_button(opened, "undo the last step")
    wait_for(opened, 1)
    take_steps(opened, "receive 1.1 at 2")
    assert "receive 1.1 at 2" not in text(opened, ".others-card details")


@pytest.mark.slow
def test_from_an_earlier_state_the_run_branches(opened):
    take_steps(opened, "send 1.1 to 2", "receive 1.1 at 2")
    opened.execute_script("document.querySelectorAll('.steps button')[1].click()")
    assert current_step(opened) == 1
    next(button for button in find(opened, ".choices button") if button.text == "send 3.1 to 1").click()
    from selenium.webdriver.support.ui import WebDriverWait

    WebDriverWait(opened, 30).until(lambda b: "2 steps, to: receive 1.1 at 2" in text(b, ".others-card"))
    assert text(opened, ".steps li:last-child").endswith("Process 3 sends 3.1 to process 1.")
    press_button(opened, "2 steps, to: receive 1.1 at 2")
    WebDriverWait(opened, 30).until(lambda b: text(b, ".steps li:last-child").endswith("Process 2 delivers 1.1."))


@pytest.mark.slow
def test_the_address_reopens_the_run(opened):
    take_steps(opened, "send 2.1 to 1,3", "receive 2.1 at 3")
    where = opened.current_url
    assert "path=" in fragment(opened)
    opened.get("about:blank")
    opened.get(where)
    wait_for(opened, 2)
    assert text(opened, ".narration .lead") == "Process 3 delivers 2.1."


def test_the_run_is_saved_as_a_trace_and_as_a_scenario(opened):
    take_steps(opened, "send 1.1 to 2", "receive 1.1 at 2")
    beginnings = {"save as trace": '{\n "format": "precede-trace"', "save as scenario": "# A run of rst."}
    for words, beginning in beginnings.items():
        saved = opened.execute_async_script(
            "const [words, done] = arguments;"
            "URL.createObjectURL = (blob) => { blob.text().then(done); return 'data:,'; };"
            "[...document.querySelectorAll('.others-card button')].find((b) => b.textContent === words).click();",
            words,
        )
        assert saved.startswith(beginning)


def test_the_page_contacts_only_its_own_server(opened, server):
    requested_urls(opened)
    take_steps(opened, "send 1.1 to 2")
    assert {address.split("/")[2] for address in requested_urls(opened) if address.startswith("http")} == {
        f"127.0.0.1:{server.port}"
    }


@pytest.mark.slow
def test_a_choice_says_what_it_depends_on_and_has_the_scenarios_names(browser):
    scenario = parse_scenario("processes 2\nhello: 1 -> 2\nbye: 1 -> 2", "two")
    bounds = Bounds(2, 2, channel="fifo")
    with serve(Stepper(calls_of("gk", bounds), bounds, scenario)) as server:
        browser.get(server.address)
        take_steps(browser, "send hello to 2")
    choices = [button.text for button in find(browser, ".choices button")]
    assert choices == ["receive hello at 2", "send bye to 2", "send bye to 2 (depends on hello)"]
    assert console_messages(browser) == []


def test_a_click_after_the_end_of_the_server_says_so_and_keeps_the_run(browser):
    from selenium.webdriver.support.ui import WebDriverWait

    with serve(Stepper(calls_of("rst", BOUNDS), BOUNDS)) as server:
        browser.get(server.address)
        take_steps(browser, "send 1.1 to 2")
    find(browser, ".choices button")[0].click()
    (alert,) = WebDriverWait(browser, 30).until(lambda page: find(page, "[role=alert]"))
    assert alert.text.startswith("precede step is no longer running") and current_step(browser) == 1
    press(browser, "\ue012")  # the left arrow
    assert current_step(browser) == 0
    assert [message for message in console_messages(browser) if "ERR_" not in message] == []


@pytest.mark.slow
def test_a_violation_has_its_reason_and_undo_on_the_first_screen_and_keeps_its_step(opened):
    with emulate_screen(opened, 1366, 768):
        take_steps(opened, "send 1.1 to 2,3", "receive 1.1 at 2", "send 2.1 to 3", "receive 2.1 at 3")
        opened.execute_script("scrollTo(0, 0)")
        assert list_out_of_sight(opened, ".deciding", ".actions") == []
        take_steps(opened, "receive 1.1 at 3")
        assert text(opened, ".verdict") == "CausalOrder was violated in step 4"


@pytest.mark.slow
def test_another_path_in_the_address_is_followed(opened):
    take_steps(opened, "send 1.1 to 2")
    opened.execute_script("location.hash = '#path=0.0.0'")
    wait_for(opened, 3)
    assert current_step(opened) == 3
