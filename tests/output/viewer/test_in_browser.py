"""Browser tests of the trace viewer: stepping, keys, URL fragments, highlighting of the causal past, escaping, export
and long runs.

The fixtures are in conftest.py: `opened` loads a page of traces, and `rst_1b` is a four-step counterexample to causal
order. Message 3.1 is the first message of process 3.
"""

import xml.etree.ElementTree as ElementTree
from pathlib import Path

import pytest

from precede.checker.core.bounds import Bounds
from precede.checker.core.semantics import Run
from precede.checker.core.trace import read_trace
from tests.common.fixtures.schedules import calls_of, hostile_trace, random_trace
from tests.common.support.browser import click, current_step, drag_slider, find, fragment, press, requested_urls, text

REFUTATIONS = Path(__file__).parents[3] / "proofs" / "refutations"
EVIL = '</script><script>window.hit=1</script><img src=x onerror="window.hit=2"><b>bold</b>'


def test_the_page_makes_no_network_request(opened, rst_1b):
    browser = opened(rst_1b)
    requested_urls(browser)
    opened(rst_1b)
    assert {address.partition(":")[0] for address in requested_urls(browser)} - {"about", "data"} == {"file"}


def test_buttons_keys_and_the_slider_move_through_the_run(opened, rst_1b):
    from selenium.webdriver.common.keys import Keys

    browser = opened(rst_1b, fragment="#step=0")
    assert "Nothing has happened yet" in text(browser, ".narration")
    click(browser, "[aria-label^='next step']")
    assert current_step(browser) == 1
    press(browser, Keys.ARROW_RIGHT, Keys.ARROW_RIGHT, Keys.ARROW_LEFT)
    assert current_step(browser) == 2 and fragment(browser) == "#step=2"
    slider = find(browser, "input[type=range]")[0]
    slider.send_keys(Keys.ARROW_RIGHT)
    assert current_step(browser) == 3
    assert slider.get_attribute("aria-valuetext") == "step 3 of 4: Process 1 sends 1.1 to process 2."
    slider.send_keys(Keys.END)
    faulty_step = find(browser, ".why .to-step")[-1]  # the step that the experiments single out
    assert faulty_step.text == "step 2"
    faulty_step.click()
    assert current_step(browser) == 2


@pytest.mark.slow
def test_the_address_has_the_step_at_which_a_long_drag_of_the_slider_ends(opened, rst_1b):
    from selenium.webdriver.support.ui import WebDriverWait

    browser = opened(rst_1b, fragment="#step=0")
    drag_slider(browser, [1, 2] * 150 + [3])
    WebDriverWait(browser, 5).until(lambda page: fragment(page) == "#step=3")
    assert (current_step(browser), fragment(browser)) == (3, "#step=3")


@pytest.mark.slow
def test_an_address_that_is_opened_right_after_a_long_drag_stays(opened, rst_1b):
    browser = opened(rst_1b, fragment="#step=0")
    drag_slider(browser, [1, 2] * 60 + [3], then='location.hash = "#step=4"')
    browser.execute_async_script("setTimeout(arguments[0], 500)")
    assert (current_step(browser), fragment(browser)) == (4, "#step=4")


def test_a_step_marks_what_it_changes(opened, rst_1b):
    browser = opened(rst_1b, fragment="#step=4")
    assert text(browser, ".state.acted h3").startswith("process 2")
    cells = [cell.get_attribute("title") for cell in find(browser, ".state.acted .new")]
    assert cells == ["was 0", "was 0", "was 0"]
    assert [row.text for row in find(browser, ".statements .label")] == ["d1", "d2", "d3", "d4", "d5"]


def test_the_url_fragment_restores_the_view(opened, rst_1b):
    browser = opened(rst_1b, fragment="#step=2&select=p1&zoom=1.5&hide=2&theme=dark")
    assert current_step(browser) == 2 and text(browser, ".selection-card .lead").startswith(
        "3.1 from process 3 to process 1"
    )
    assert find(browser, "[aria-pressed=true]")[0].text == "process 2"
    assert browser.execute_script("return document.documentElement.dataset.theme") == "dark"
    before = fragment(browser)
    click(browser, "[aria-label^='next step']")
    assert fragment(browser) == before.replace("step=2", "step=3")
    browser.execute_async_script("addEventListener('hashchange', () => arguments[0]()); location.hash = '#step=1'")
    assert current_step(browser) == 1 and find(browser, "[aria-pressed=true]") == []


@pytest.mark.parametrize(
    "bad",
    [
        "#step=99",
        "#step=x&select=p99",
        "#select=e9.9&zoom=nan&hide=7,a&trace=5",
        "#%E0%A4%A",
        "#select=<b>&branch=1.99.x",
    ],
)
def test_an_invalid_url_fragment_opens_on_the_violation(opened, rst_1b, bad):
    browser = opened(rst_1b, fragment=bad)
    assert current_step(browser) == 4 and find(browser, ".selected") == []


def test_a_packet_shows_what_it_carries_and_why(opened):
    trace = read_trace(REFUTATIONS / "KS-2a.json")
    browser = opened(trace, fragment="#step=end")
    click(browser, ".canvas .packet[aria-label^='1.2']")
    assert "Control information" in text(browser, ".selection-card")
    assert find(browser, ".selection-card .items tr")
    click(browser, ".selection-card .clear")
    assert find(browser, ".selected") == []


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(3))
def test_selecting_a_packet_highlights_its_causal_past(opened, seed):
    trace = random_trace("ks", Bounds(4, 8), 24, seed)
    run = Run(calls_of("ks", trace.bounds), trace.bounds)
    number = len([step for step in trace.steps if step.is_send]) // 2
    sends = [i for i, step in enumerate(trace.steps) if step.is_send]
    for event in trace.schedule[: sends[number]]:
        run.apply(event)
    step = trace.steps[sends[number]]
    past = run.locals[step.process].past
    browser = opened(trace, fragment=f"#step=end&select=p{step.packets[0].number}")
    highlighted_labels = {e.get_attribute("aria-label").split(",")[0] for e in find(browser, ".packet.in-past")}
    assert {
        label.split(" from")[0] + " " + label.split("to process ")[1].split(":")[0] for label in highlighted_labels
    } == {f"{s}.{n} {d}" for (s, n), d in past.delivered if (s, n) != step.id}
    outstanding = {(s.id, d) for s in past.sent for d in s.message.dests} - past.delivered
    assert len(find(browser, ".packet.in-past-open")) == len(outstanding)
    assert highlighted_labels or outstanding, "the past of this packet is empty"


@pytest.mark.slow
@pytest.mark.parametrize("focus", [".menu summary", "input", ".options button"])
def test_all_keys_work_wherever_the_focus_is(opened, rst_1b, focus):
    from selenium.webdriver.common.keys import Keys

    browser = opened(rst_1b)
    browser.execute_script("document.querySelector(arguments[0]).focus()", focus)
    press(browser, Keys.END)
    press(browser, "n")
    assert (
        find(browser, ".packet.selected")[0].get_attribute("aria-label").startswith("3.1 from process 3 to process 1")
    )
    press(browser, "nn")
    assert fragment(browser) == "#step=4&select=p3"
    press(browser, Keys.HOME)
    assert current_step(browser) == 0
    press(browser, Keys.ESCAPE, "+", "t", "?")
    assert find(browser, "dialog[open]")
    # Tab reaches one part of each value, and the arrow keys the others.
    unreachable = browser.execute_script("""return [...document.querySelectorAll('a, button, input, select')].filter(
        (e) => e.tabIndex < 0 && !e.closest('.value')?.querySelector('.part[tabindex="0"]')).length""")
    assert unreachable == 0


def test_every_control_and_every_mark_has_a_name(opened, rst_1b):
    browser = opened(rst_1b)
    assert find(browser, "button") and len(find(browser, ".canvas .packet")) == 3
    nameless = browser.execute_script(
        "return [...document.querySelectorAll('button, input, select, .canvas .packet, .event, section, svg[role]')]"
        ".filter((e) => !(e.getAttribute('aria-label') || e.textContent.trim())).map((e) => e.outerHTML.slice(0, 80))"
    )
    assert nameless == []


def test_a_hostile_trace_shows_as_text(opened, tmp_path):
    browser = opened(hostile_trace(tmp_path, EVIL, {"set": [EVIL]}), fragment="#step=end")
    assert browser.execute_script("return window.hit") is None
    assert text(browser, "h1") == EVIL
    assert find(browser, "img, b:not(.facts b):not(.card b)") == []
    assert browser.execute_script("return document.scripts.length") == 2
    assert EVIL in text(browser, ".states-card") and EVIL in browser.execute_script(
        "return document.querySelector('.canvas').textContent"
    )
    click(browser, ".packet")
    assert EVIL in text(browser, ".selection-card") and browser.execute_script("return window.hit") is None


def count_layouts(browser):
    """How often the browser has computed the layout of the page."""
    found = browser.execute_cdp_cmd("Performance.getMetrics", {})["metrics"]
    return next(metric["value"] for metric in found if metric["name"] == "LayoutCount")


@pytest.mark.external
def test_735_steps_are_drawn_once_and_a_step_changes_little_of_the_diagram(opened, browser):
    trace = random_trace("bss", Bounds(5, 200, dests="broadcast"), 735)
    assert len(trace.steps) == 735
    browser.execute_cdp_cmd("Performance.enable", {})
    before = count_layouts(browser)
    opened(trace, fragment="#step=end")
    assert len(find(browser, ".canvas .event")) == 735
    drawn = count_layouts(browser)
    assert drawn - before < 50  # not one for each event
    changes, is_kept = browser.execute_script(
        "const seen = new MutationObserver(() => {}), first = document.querySelector('.canvas .event');"
        "seen.observe(document.querySelector('.canvas'), {subtree: true, childList: true, attributes: true});"
        "for (let i = 0; i < 20; i += 1) {"
        "  document.dispatchEvent(new KeyboardEvent('keydown', {key: 'ArrowLeft'})); document.body.offsetTop; }"
        "return [seen.takeRecords().length, first.isConnected];"
    )
    assert current_step(browser) == 715 and is_kept
    assert 0 < changes < 20 * 100 and count_layouts(browser) - drawn < 20 * 10


def test_the_saved_picture_is_an_svg_with_its_styles(opened, rst_1b):
    browser = opened(rst_1b)
    source = browser.execute_async_script(
        "const done = arguments[0]; URL.createObjectURL = (blob) => { blob.text().then(done); return 'data:,'; };"
        "document.querySelector(\"[aria-label='save the diagram as SVG']\").click();"
    )
    root = ElementTree.fromstring(source)
    texts = ["".join(t.itertext()) for t in root.iter("{http://www.w3.org/2000/svg}text")]
    assert {"process 1", "3.1", "1.1"} <= set(texts)
    assert "var(" not in source and "rgb(" in source


def test_the_saved_png_is_a_picture_of_twice_the_size(opened, rst_1b):
    browser = opened(rst_1b)
    width, size = browser.execute_async_script(
        "const done = arguments[0]; const original = URL.createObjectURL;"
        "URL.createObjectURL = (blob) => {"
        "  if (blob.type === 'image/png') createImageBitmap(blob).then((image) => done([image.width, blob.size]));"
        "  return blob.type === 'image/png' ? 'data:,' : original(blob); };"
        "document.querySelector(\"[aria-label='save the diagram as PNG']\").click();"
    )
    svg_width = int(find(browser, ".canvas svg")[0].get_attribute("width"))
    assert width == 2 * (svg_width + 92) and size > 10_000


def test_the_highlighted_past_of_an_event_includes_its_delivery(opened, rst_1b):
    browser = opened(rst_1b, fragment="#step=4&select=e4.2")
    highlighted_labels = {e.get_attribute("aria-label").split(":")[0] for e in find(browser, ".packet.in-past")}
    assert highlighted_labels == {"3.1 from process 3 to process 1", "1.1 from process 1 to process 2"}
    assert [e.get_attribute("aria-label").split(":")[0] for e in find(browser, ".packet.in-past-open")] == [
        "3.1 from process 3 to process 2"
    ]


def test_light_and_dark_follow_the_system_and_the_key(opened, rst_1b):
    browser = opened(rst_1b)
    ground = "return getComputedStyle(document.body).backgroundColor"
    seen = []
    for scheme in ("light", "dark"):
        browser.execute_cdp_cmd(
            "Emulation.setEmulatedMedia", {"features": [{"name": "prefers-color-scheme", "value": scheme}]}
        )
        seen.append(browser.execute_script(ground))
    press(browser, "t")
    seen.append(browser.execute_script(ground))
    browser.execute_cdp_cmd("Emulation.setEmulatedMedia", {"features": []})
    assert seen[0] != seen[1] and seen[2] == seen[0]


def test_several_runs_are_chosen_from_a_list(opened, rst_1b):
    browser = opened(rst_1b, read_trace(REFUTATIONS / "KS-6c.json"))
    from selenium.webdriver.support.ui import Select

    Select(find(browser, ".choice select")[0]).select_by_index(1)
    assert text(browser, "h1").startswith("Kshemkalyani") and fragment(browser) == "#trace=2&step=3"


def test_the_page_prints_to_pdf_from_the_dark_theme(opened, rst_1b):
    import base64

    printed = base64.b64decode(opened(rst_1b, fragment="#theme=dark").print_page())
    assert printed.startswith(b"%PDF") and len(printed) > 10_000
