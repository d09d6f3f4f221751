"""Browser tests of the reason on a page: it is the terminal's, fits a laptop's screen, and marks only what is known."""

import re

import pytest

from precede import check
from precede.checker.output.viewer import build_document
from precede.checker.render.run_report import counterexample_lines
from tests.common.fixtures.planted_posts import CASES, MUTATIONS, find_counterexample
from tests.common.support.accessibility import find_barriers
from tests.common.support.browser import (
    click_button,
    current_step,
    drag_slider,
    emulate_screen,
    find,
    fragment,
    list_out_of_sight,
    overflows,
    phone_screen,
    press,
    text,
    texts,
)
from tests.common.support.violating_mutants import MODELS, find_violating_mutants

pytestmark = pytest.mark.external
SLIPS = CASES / "slips.py"
LEFT = "\ue012"  # WebDriver's code


@pytest.fixture(autouse=True)
def laptop(browser):
    with emulate_screen(browser, 1366, 768):
        yield


def page_of(trace):
    return build_document(trace, ahead=0)


def squeeze(words):
    return re.sub(r"[\s`]", "", words)


def assert_reason_is_the_terminals(browser, trace):
    """The page has the terminal's explanation whole, in its order, and with nothing in between."""
    printed = "\n".join(map(str, counterexample_lines(trace)))
    shown = squeeze(text(browser, ".why"))
    assert shown.startswith("Why") and shown in squeeze(printed)
    assert squeeze(printed[printed.index("\nWhy ") :].split("\n\n")[0]) in shown


@pytest.mark.parametrize("name", MUTATIONS)
def test_the_first_screen_has_the_terminals_reason(opened, tmp_path, name):
    trace = find_counterexample(name, tmp_path)
    browser = opened(page_of(trace))
    assert_reason_is_the_terminals(browser, trace)
    assert list_out_of_sight(browser, ".scroll", ".why", ".acted .matrix") == []
    assert texts(browser, ".state dt") == ["owed", "got", "tray"] * 3
    assert not find(browser, ".offends")


@pytest.mark.sample(4)
@pytest.mark.parametrize("name", MODELS)
def test_the_page_of_a_model_in_any_style_has_the_terminals_reason(opened, tmp_path, name):
    trace = next(trace for _, _, trace in find_violating_mutants(name, tmp_path) if trace.reasons)
    assert_reason_is_the_terminals(opened(page_of(trace)), trace)


def test_a_right_counter_is_not_blamed_and_only_the_value_that_was_read_is_marked(opened):
    trace = check(CASES / "chain.py", processes=2, sends=6, property="CausalOrder").trace
    browser = opened(page_of(trace))
    assert "chain.py:9: before = {k: n % 5" in text(browser, ".why") and not find(browser, ".offends")
    assert texts(browser, ".state .tested-part") == ["0"]
    click_button(browser, "step 6")
    assert texts(browser, ".state .tested-part") == ["0", "0"] and find(browser, ".why")


def test_the_bar_of_a_dropped_message_ends(opened, tmp_path):
    trace = find_counterexample("drop", tmp_path)
    browser = opened(page_of(trace))
    bar, ring = (find(browser, f".canvas {one}")[0].rect for one in (".bar", ".ring"))
    assert bar["x"] + bar["width"] < ring["x"] + ring["width"]


def test_a_long_run_shows_its_chain_and_one_switch_shows_everything(opened):
    options = {"search": "directed", "processes": 5, "sends": 30, "runs": 12, "property": "CausalOrder"}
    trace = check(CASES / "epoch.py", **options).trace
    early, overtaken = (trace.names.message(one) for one in (trace.violation.message, trace.violation.before))
    browser = opened(page_of(trace))
    assert {"epoch.py:9", "epoch.py:10"} <= set(texts(browser, ".why .to-line")) and not find(browser, ".offends")
    assert list_out_of_sight(browser, ".process-name", ".why") == [] and not find(browser, ".canvas .wait")
    assert {title.split()[0] for title in texts(browser, ".canvas .packet:not(.aside) > title")} == {early, overtaken}
    assert {early, overtaken} <= set(texts(browser, ".canvas .event .name")) and find_barriers(browser) == []
    click_button(browser, "Show everything")
    assert len(find(browser, ".canvas .wait")) > 10 and not find(browser, ".canvas .aside")


def test_the_source_opens_beside_the_diagram_and_a_phone_has_the_reason_below_it(opened, browser, tmp_path):
    page = page_of(find_counterexample("one pass", tmp_path))
    click_button(opened(page), "Source")
    assert list_out_of_sight(browser, ".scroll", ".line[aria-current]") == []
    with phone_screen(browser):
        opened(page)
        tops = [find(browser, one)[0].rect["y"] for one in (".scroll", ".why", ".states-card")]
        assert tops == sorted(tops) and not overflows(browser, "html")


def test_a_property_of_the_end_has_a_table_in_which_markup_stays_text(opened):
    trace = check(CASES / "board.py", sends=2, property=f"{CASES}/board.py:same_title").trace
    browser = opened(page_of(trace))
    assert_reason_is_the_terminals(browser, trace)
    assert texts(browser, ".why th") == ["title", "process 1", "process 2", "process 3"]
    assert set(texts(browser, ".why th + td")) == {"<b>by 2</b>", "<b>by 3</b>"}
    assert not find(browser, ".why b") and find_barriers(browser) == []


def test_a_stuck_message_is_marked_in_no_field(opened):
    browser = opened(page_of(check(f"{SLIPS}:Head", processes=2, sends=2).trace))
    assert len(find(browser, ".acted .entries li")) == 3 and not find(browser, ".offends")  # two seen, one pending
    assert "stored there" not in text(browser, "main")


def test_a_caption_names_a_message_that_its_step_releases(opened):
    browser = opened(page_of(check(f"{SLIPS}:Acks", processes=2, sends=3).trace), fragment="#step=5")
    sender, receiver = (text(browser, one)[len("process ")] for one in (".acted h3", ".state:not(.acted) h3"))
    assert text(browser, ".narration .lead") == (
        f"Process {sender} receives ack from process {receiver}, and transmits {sender}.3 to process {receiver}."
    )


def test_an_example_has_its_reason_where_a_counterexample_has(opened):
    trace = check(f"{SLIPS}:Acks", processes=2, sends=1, possible=f"{SLIPS}:is_signal", strict=False).trace
    browser = opened(build_document(trace, model=f"{SLIPS}:Acks", ahead=50))
    assert "is_signal is true after step 2" in text(browser, ".why") and list_out_of_sight(browser, ".why") == []
    assert texts(browser, ".why code")[0] == "isinstance(packet, Signal)" and find_barriers(browser) == []
    click_button(browser, "Process")  # a step beyond the example
    assert not find(browser, ".why")


@pytest.mark.slow
def test_back_from_a_link_returns_to_the_step_at_which_a_long_drag_ended(opened, tmp_path):
    browser = opened(page_of(find_counterexample("overwrite", tmp_path)))
    last = current_step(browser)
    drag_slider(browser, [1, 2] * 60 + [last], then='document.querySelector(".why .to-line").click()')
    browser.back()
    assert fragment(browser) == f"#step={last}"


def test_a_link_keeps_the_reason_beside_the_source_and_back_returns(opened, tmp_path):
    browser = opened(page_of(find_counterexample("overwrite", tmp_path)))
    last = current_step(browser)
    find(browser, ".why .to-line")[-1].click()
    assert list_out_of_sight(browser, ".reason-card", ".line[aria-current]", ".scroll") == []
    assert browser.execute_script("return scrollY") < 100 and find_barriers(browser) == []
    linked = current_step(browser)
    press(browser, LEFT)
    assert current_step(browser) == linked - 1 < last - 1 and find(browser, ".why")
    browser.back()
    assert current_step(browser) == last and list_out_of_sight(browser, ".verdict", ".why") == []
