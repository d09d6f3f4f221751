"""Browser tests of the trace viewer's playback: narration, explanations of waits, branching off a run, two runs side by
side, and phone screens.

The fixtures are in conftest.py: `opened` loads a page of traces, and `rst_1b` is a four-step counterexample to causal
order. Message 3.1 is the first message of process 3. A packet waits while its receiver's delivery condition refuses it.
"""

import random
import sys
from dataclasses import replace
from pathlib import Path

import pytest

from precede import check
from precede.checker.cli import run
from precede.checker.core.bounds import Bounds
from precede.checker.core.result import ReceiveEvent, SendEvent
from precede.checker.core.semantics import Run
from precede.checker.core.semantics.event_text import DisplayNames
from precede.checker.core.trace import read_trace, record_trace, write_trace
from precede.checker.output.viewer import build_document
from precede.checker.output.viewer.comparison import build_view
from precede.checker.output.viewer.enabled import enabled_steps
from precede.checker.output.viewer.gallery import bundled_trace_files
from precede.checker.output.viewer.html_builder import bundle_script, embed_json
from precede.checker.papers.counterexample_files import FOLDER
from precede.checker.programs.model import build_program
from precede.checker.render.layout import compute_layout
from tests.common.fixtures.schedules import TRIANGLE, calls_of, random_trace, start_scenario
from tests.common.support.browser import (
    click,
    click_button,
    current_step,
    find,
    fragment,
    overflows,
    phone_screen,
    press,
    text,
    texts,
)


def triangle_run(model):
    """Return the trace in which P1 sends m1 to P3 and m2 to P2, and P2 delivers m2 and sends m3 to P3."""
    scenario, bounds, system = start_scenario("triangle", model)
    return record_trace(system.calls, bounds, TRIANGLE, scenario=scenario)


def test_the_page_opens_on_the_violation_and_plays_from_the_start(opened, rst_1b):
    from selenium.webdriver.support.ui import WebDriverWait

    browser = opened(rst_1b)
    assert current_step(browser) == 4
    for selector in (".canvas .event", ".canvas .ring"):
        assert {element.is_displayed() for element in find(browser, selector)} == {True}
    assert text(browser, ".outcome").startswith("violated: CausalOrder process 2 delivers 1.1 although 3.1")
    start = "document.querySelector('.play').click(); document.querySelector('.play').click()"
    browser.execute_script(start)
    assert current_step(browser) == 1
    click(browser, "[aria-label^='first state']")
    assert current_step(browser) == 0
    assert {element.is_displayed() for element in find(browser, ".packet, .event, .ring")} == {False}
    assert not [word for word in ("violated", "too early", "Selected") if word in browser.title + text(browser, "main")]
    press(browser, ">>> ")
    WebDriverWait(browser, 30, 0.05).until(lambda b: current_step(b) == 4 and text(b, ".play") == "Play")
    story = [
        "Process 3 sends 3.1 to processes 1 and 2. step 1",
        "Process 1 delivers 3.1. step 2",
        "Process 1 then sends 1.1 to process 2, so 3.1 can have influenced 1.1. step 3",
        "Process 2 delivers 1.1 too early: 3.1 has not been delivered there. step 4",
    ]
    assert texts(browser, ".story li") == story and " ".join(story) in texts(browser, "[aria-live]")[0]
    again = "const b = document.querySelector('.play'); return [1, 2].map(() => (b.click(), b.textContent))"
    assert browser.execute_script(again) == ["Pause", "Play"] and current_step(browser) == 1


@pytest.mark.parametrize(
    ("model", "carried", "lit", "test"),
    [
        ("rst", "1", ["[1][3] = 1", "DELIV[1] = 0"], "wait until DELIV[k] >= ST[k][j] for all k"),
        ("ks", "m1 → 3", ["m1 → 3", "SR[1] = 0"], "wait until t <= SR[m] for all (m, t, D) in O with j in D"),
    ],
    ids=["rst", "ks"],
)
def test_a_wait_is_explained_by_a_sentence_two_values_and_a_statement(opened, model, carried, lit, test):
    """`carried` is the value in the packet that blocks its delivery, `lit` has the highlighted texts, and `test` is the
    delivery condition in the paper's pseudo-code."""
    browser = opened(triangle_run(model), fragment="#step=end")
    assert text(browser, ".narration .reason") == (
        "m3 waits at process 3; m1, which came before a message that its sender had seen, has not arrived yet."
    )
    assert texts(browser, "mark") == lit and texts(browser, ".evidence .blocks") == [carried]
    assert texts(browser, ".state .blocks") == texts(browser, "[aria-label='process 3'] .blocks") == ["0"]
    assert text(browser, ".tested details") == test
    click(browser, ".tested summary")
    assert text(browser, ".tested code").startswith("if ")


def test_a_packet_does_not_overtake_on_a_fifo_channel(opened):
    bounds = Bounds(2, 2, channel="fifo")
    trace = record_trace(calls_of("rst", bounds), bounds, (SendEvent(1, frozenset({2})),) * 2)
    browser = opened(trace, fragment="#step=end")
    assert text(browser, ".reason").startswith("1.2 is on its way, and would have to wait at process 2; 1.1,")
    assert not find(browser, ".wait") and not compute_layout(trace).bars


def test_a_run_without_a_model_keeps_its_names_as_text_and_explains_its_waits(opened):
    names = DisplayNames(("shop", "<i>pay", "mail"), {(1, 1): "<img src=x>", (2, 1): "paid"})
    browser = opened(replace(triangle_run("rst"), model="elsewhere", names=names), fragment="#step=end")
    assert text(browser, ".narration .lead") == "<i>pay sends paid to mail."
    assert text(browser, ".reason").startswith("paid waits at mail; <img src=x>, ") and not find(browser, "img, i")


def test_a_dropped_message_is_not_said_to_wait(opened):
    dropping = Path(__file__).parents[2] / "cases" / "check" / "waiting_styles.py:Dropping"
    browser = opened(check(str(dropping), sends=2, property="Delivery").trace, fragment="#step=end")
    assert text(browser, ".narration .reason").startswith("3.1 is undelivered at process 2,")
    assert "waits at" not in text(browser, "main")
    assert "received, but not yet delivered" in text(browser, ".legend")
    assert find(browser, ".waits-card[aria-label='Why is it not delivered?']")


def test_a_selection_changes_no_colour_and_its_marks_are_in_the_legend(opened, rst_1b):
    browser = opened(rst_1b, fragment="#step=4")
    looks = "return [...document.querySelectorAll('.packet .shaft')].map((e) => getComputedStyle(e))"
    looks += ".map((s) => [s.stroke, s.strokeDasharray])"
    before = browser.execute_script(looks)
    press(browser, "n")
    assert find(browser, ".role-offender.in-future") and browser.execute_script(looks) == before
    assert "its causal future" in text(browser, ".legend") and len({colour for colour, _ in before}) == 2


@pytest.mark.slow
def test_choosing_another_step_branches_and_the_url_stores_the_branch(opened, rst_1b):
    document = build_document(replace(rst_1b, bounds=Bounds(3, 2)), ahead=40_000)
    browser = opened(document, fragment="#step=3")
    click_button(browser, "Show where")
    assert texts(browser, ".options .chip") == ["violated at once", "cannot be violated from here"]
    click_button(browser, "Process 2 delivers 3.1")
    click_button(browser, "Process 2 delivers 1.1")
    opened(document, fragment=fragment(browser))
    assert (
        current_step(browser) == 5 and not find(browser, ".verdict") and "Nothing more" in text(browser, ".others-card")
    )
    press(browser, "b")
    assert fragment(browser) == "#step=3"
    click(browser, "[aria-label^='first state']")
    for step in ("1 sends 1.1 to processes", "2 delivers 1.1", "2 sends 2.1 to process 3", "3 delivers 2.1"):
        click_button(browser, f"Process {step}")
    assert "process 3 delivers 2.1 although 1.1" in text(browser, ".verdict")


def test_the_page_says_where_its_states_end(opened, rst_1b):
    browser = opened(build_document(rst_1b, ahead=1), fragment="#step=4")
    click(browser, ".options button")
    assert "neighbourhood ends here" in text(browser, ".edge") and not find(browser, ".options")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("model", "bounds"),
    [
        ("ks", Bounds(2, 3)),
        ("bss", Bounds(2, 3, channel="fifo")),
        ("bss", Bounds(2, 1, duplicates=1, losses=1, crashes=1, restarts=1)),
        ("mattern-fuenfrocken", Bounds(2, 2, dests="unicast")),
        ("rst", Bounds(3, 2, channel="rendezvous")),
    ],
)
def test_a_branch_has_the_states_and_the_diagram_of_the_same_run_in_python(browser, model, bounds):
    document = build_document(random_trace(model, bounds, 2), ahead=40_000)
    script = bundle_script("run.js").removesuffix("})();\n") + "window.Run = module_run.Run; })();"
    browser.get("about:blank")
    browser.execute_script(f"{script}; window.source = {embed_json(document)}")
    calls, choice = calls_of(model, bounds), random.Random(1)
    for _ in range(10):
        system, path, schedule = Run(calls, bounds), [], []
        while steps := enabled_steps(system):
            event, label = choice.choice(steps)
            path.append(label)
            schedule.append(event)
            system.take(schedule[-1])
        trace = record_trace(calls, bounds, tuple(schedule))
        layout = compute_layout(trace)
        assert browser.execute_script(
            "let run = new Run(source, [0]);"
            "arguments[0].forEach((label, i) => {"
            "  run = new Run(source, [...run.branch, run.choices(i).findIndex((c) => c.step.label === label)]); });"
            "return [run.steps.map((s) => [s.label, s.taken ?? null, s.states.map(([, i]) => run.values[i])]),"
            " run.bars.map((b) => [b.process, b.since - 1, b.until && b.until - 1, b.lane]),"
            " run.happenings.map((h) => [h.process, h.shape, h.text])]",
            path,
        ) == [
            [[step.label, step.taken, [new.state for new in step.states]] for step in trace.steps],
            [[bar.process, bar.since, bar.until, bar.lane] for bar in layout.bars],
            [[one.process, one.shape, one.text] for one in layout.marks],
        ]


def test_the_fit_button_fits_the_diagram_on_a_phone(opened, browser):
    with phone_screen(browser):
        opened(random_trace("rst", Bounds(4, 30), 40), fragment="#step=end")
        assert overflows(browser, ".scroll")
        click(browser, ".menu summary")
        click_button(browser, "fit")
        assert not overflows(browser, ".scroll") and not overflows(browser, "html")


def test_a_run_and_its_repair_stand_side_by_side(opened, rst_1b):
    browser = opened(build_view(rst_1b, ahead=0), fragment="#step=0")
    click_button(browser, "Compare with the default reading")
    click_button(browser, "Go to the first difference")
    assert text(browser, ".difference") == "first difference: step 2 The two states of process 1 differ in SENT[3][2]."
    assert texts(browser, ".state .differs") == ["0", "1"] and len(find(browser, ".canvas .first-difference")) == 1
    click_button(browser, "Skip to the outcome")
    assert (
        text(browser, ".difference-card .reason")
        == "1.1 waits at process 2; 3.1, which its sender had seen, has not arrived yet."
    )


@pytest.mark.external
def test_three_commands_show_that_rst_waits_where_null_does_not(browser, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write_trace(triangle_run("null"), "null.json")
    assert (
        run(["compare", "rst", "null", "--processes", "2", "--sends", "2", "--trace", "both.json", "--html", "a.html"])
        == 0
    )
    assert (
        run(["trace", "html", "both.json", "-o", "b.html"])
        == run(["trace", "html", "null.json", "--beside", "rst", "-o", "c.html"])
        == 0
    )
    for name in "abc":
        browser.get(f"{(tmp_path / f'{name}.html').as_uri()}#step=end")
        first = text(browser, ".difference")
        assert "has to wait" in first and first.index("under rst") < first.index("but not under null")


def test_a_recorded_program_can_branch_only_if_the_user_names_it(opened, tmp_path):
    node, bounds = tmp_path / "node.py", Bounds(2, 2, dests="broadcast")
    assert run(["node", "python", "-o", str(node)]) == 0
    with build_program([sys.executable, node]) as program:
        trace = record_trace(calls_of(program, bounds), bounds, (SendEvent(1, frozenset({2})),) * 2)
        browser = opened(build_document(trace, model=program), fragment="#step=2")
    click_button(browser, "Process 2 receives 1.2")
    assert text(browser, ".reason").startswith("1.2 is undelivered at process 2; 1.1,") and '"receive"' in text(
        browser, ".step-card"
    )
    node.unlink()
    opened(trace, fragment="#step=1")
    assert text(browser, ".step-card code").startswith('{"type":"send","message":"1.1","to":[2]') and not find(
        browser, ".options"
    )


@pytest.mark.external
def test_a_branch_can_violate_total_order(opened):
    bounds = Bounds(4, 2)
    sends = tuple(SendEvent(p, frozenset({3, 4})) for p in (1, 2))
    receives = tuple(ReceiveEvent(p, (s, 1)) for p, s in ((3, 1), (3, 2), (4, 2), (4, 1)))
    document = build_document(
        record_trace(calls_of("null", bounds), bounds, sends + receives, property="TotalOrder"), ahead=400
    )
    for first, second, is_violated in (("1.1", "2.1", True), ("2.1", "1.1", False)):
        browser = opened(document, fragment="#step=2")
        for process, message in ((3, "2.1"), (3, "1.1"), (4, first), (4, second)):
            click_button(browser, f"Process {process} delivers {message}")
        assert bool(find(browser, ".verdict")) == is_violated


@pytest.mark.external
@pytest.mark.sample(12)
@pytest.mark.parametrize("file", bundled_trace_files(), ids=lambda file: file.stem)
def test_a_committed_run_plays_to_its_end_and_into_a_branch(file, opened, browser):
    walk = """const seen = [], key = (key) => document.dispatchEvent(new KeyboardEvent('keydown', {key}));
        const look = () => seen.push(document.body.innerText, document.querySelector('.canvas').innerHTML);
        for (let i = 0; i < arguments[0]; i += 1) { key('ArrowRight'); key('p'); look(); }
        const verdict = Boolean(document.querySelector('.verdict') && document.querySelector('.canvas .violated'));
        key('ArrowLeft');
        for (let i = 0; i < 4; i += 1) { document.querySelector('.options li:last-child button')?.click(); look(); }
        return [verdict, seen.join().match(/.{0,40}(undefined|NaN|\\[object).{0,40}/)];"""
    trace = read_trace(file)
    with phone_screen(browser):
        opened(build_view(trace, ahead=100), fragment="#step=0&beside=1")
        assert browser.execute_script(walk, len(trace.steps)) == [trace.violation is not None, None]
        assert not overflows(browser, "html")


def stored(name):
    return read_trace(FOLDER / f"{name}.json")


def test_signals_have_kinds_and_a_message_that_waits_at_its_sender_has_a_reason(opened):
    browser = opened(build_document(stored("IB-1a"), ahead=0, with_source=False), fragment="#step=8")
    assert text(browser, "h1") == "Patel-Kshemkalyani (reconstructed): isolated buffers"
    assert text(browser, ".reason") == (
        "2.1 has not left its sender, process 2. Every message before it has been delivered, and the permit(t=2) from "
        "process 3 to process 2 has not been received yet."
    )
    assert len(find(browser, ".canvas .wait")) == 1 and "signal" not in text(browser, "main")
    assert "Process 3 receives ack(t=2) from process 2, and sends permit(t=2) to process 2." in text(browser, ".steps")


def test_the_sentence_under_the_verdict_is_about_the_violation(opened):
    browser = opened(build_document(stored("C-KS-V2"), ahead=0), fragment="#step=end")
    assert not find(browser, ".narration .reason") and "m4 too early: m2" in text(browser, ".story")
    assert text(browser, ".waits-card .reason").startswith("m3 is undelivered at process 2; m1")
