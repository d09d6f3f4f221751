"""Browser tests of stepping from line to line inside a step. The expected lines are read from tests/cases/models.

In the last step of wrong_name.py, process 2 delivers 3.1 and then, from its buffer, 1.1 and 3.3. Line 47 counts each of
these for the sender of 3.1. In two_phase.py, a message waits in a queue until a signal commits it.
"""

import re
import subprocess
import sys
from pathlib import Path

import pytest

from precede import check, read_trace
from precede.checker.output.viewer import build_document
from precede.checker.output.viewer.highlighting import highlight_lines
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

pytestmark = pytest.mark.slow

CASES = Path(__file__).parents[2] / "cases" / "models"
RELEASED = Path(__file__).parents[2] / "released" / "0.10-af6c6dc9"
TWO_PHASE = f"{CASES / 'two_phase.py'}:TwoPhase"


@pytest.fixture(scope="module")
def rescan():
    return check(f"{CASES / 'wrong_name.py'}:Rescan").trace


@pytest.fixture(scope="module")
def two_phase():
    return check(TWO_PHASE, processes=2).trace


def failing_trace(model, folder, *options):
    """Return the trace that `precede check` writes for a model that fails."""
    command = [sys.executable, "-m", "precede", "check", model, "--trace", folder / "failure.json", *options]
    assert subprocess.run(command, capture_output=True, timeout=120, check=False).returncode == 75
    return read_trace(folder / "failure.json")


def position(browser):
    (line,) = texts(browser, ".line[aria-current] .number")
    return current_step(browser), int(line)


def walk(browser, keys):
    """Press each key, and return the positions to which they lead."""
    positions = []
    for key in keys:
        press(browser, key)
        positions.append(position(browser))
    return positions


def variables(browser):
    return dict(zip(texts(browser, ".variable dt"), texts(browser, ".variable dd"), strict=True))


def test_keys_go_through_each_line_into_the_next_step_and_back(opened, rescan):
    browser = opened(rescan, fragment="#step=1")
    # Each function ends with its return, and the calling line then has its result.
    path = [(1, 31), (1, 32), (1, 8), (1, 9), (1, 9), (1, 32), (1, 33), (1, 33), (2, 35)]
    assert [position(browser), *walk(browser, "." * 8)] == path
    assert walk(browser, "," * 8) == path[-2::-1]
    assert walk(browser, ".o,uo") == [(1, 32), (1, 32), (1, 9), (1, 32), (1, 33)]


@pytest.mark.usefixtures("own_imports")
def test_a_call_comes_before_the_result_of_its_line(opened):
    trace = check(str(CASES.parent / "listed" / "ses_alias" / "ses.py"), sends=3).trace
    section = next(index for index, call in enumerate(trace.listing.calls) if call.step == 3)
    browser, seen = opened(trace, fragment=f"#step=3&moment={section}.5"), []
    for key in ".u.":
        seen.append((text(browser, ".callers b"), re.search(r"time=\[(\d)", variables(browser)["self"])[1]))
        press(browser, key)
    assert seen == [("wrap", "1"), ("tick", "1"), ("wrap", "2")]


def test_the_buttons_move_too_and_the_address_keeps_the_moment(opened, rescan):
    browser = opened(rescan, fragment="#step=1")
    for move in ("into", "into", "into", "back", "into"):
        click(browser, f"[data-move={move}]")
    assert position(browser) == (1, 9)
    assert position(opened(rescan, fragment=fragment(browser))) == (1, 9)
    assert position(opened(rescan, fragment="#step=1&moment=99.x")) == (1, 31)


def test_a_part_leads_to_the_iteration_that_wrote_it_with_its_variables_and_callers(opened, rescan):
    browser = opened(rescan)
    click(browser, ".state[aria-label='process 2'] [data-part='clock.values[2]']")
    assert position(browser) == (8, 9) and texts(browser, ".caller") == ["receive, line 47"]
    assert variables(browser) == {"self": "Clock(values=[0,0,3])", "pid": "3"}
    assert texts(browser, ".variable.changed dt") == ["self"]
    click(browser, ".caller")
    assert position(browser) == (8, 47) and variables(browser)["out"] == "[3.1, 1.1, 3.3]"
    assert text(browser, "[data-line='42'] .did") == "iteration 2; again is true"
    assert not find(browser, "[data-line='48'] .did")  # so far, it has run only in the first iteration


def test_the_page_opens_on_the_execution_of_the_test_that_admits_the_message(opened, rescan):
    browser = opened(rescan)
    assert position(browser) == (8, 13) and "message=3.3" in variables(browser)["packet"]
    assert "×" not in text(browser, ".code")
    noted = [quote for quote in texts(browser, ".quote") if not re.fullmatch(r"◆ (start|step \d)", quote)]
    assert noted == ["◆ step 8 node.clock.increment(packet.sender) is skipped every time"]  # only an experiment


def test_the_caller_of_a_writer_leads_to_the_iteration_whose_write_the_test_read(opened, rescan):
    browser = opened(rescan)
    click_button(browser, "wrong_name.py:47")
    assert position(browser) == (8, 47) and variables(browser)["out"] == "[3.1, 1.1]"


def test_a_very_long_call_can_be_stepped_across_its_cut(opened, tmp_path):
    loop = "        for count in range(1000):\n            last = count\n        out = [packet"
    (tmp_path / "long.py").write_text((CASES / "wrong_name.py").read_text().replace("        out = [packet", loop))
    trace = check(f"{tmp_path / 'long.py'}:Rescan").trace
    pane = build_document(trace, ahead=0)["pane"]
    section = next(index for index, section in enumerate(pane["sections"]) if section["step"] == 2)
    cut = [pane["moments"][index][0] for index in pane["sections"][section]["moments"]].index("cut")
    browser = opened(trace, fragment=f"#step=2&moment={section}.{cut}")
    assert "lines are left out" in text(browser, ".frame") and not find(browser, ".variable, .did")
    press(browser, ".")
    assert int(variables(browser)["last"]) >= 749 and "packet" in variables(browser)  # 250 iterations follow at most
    for _ in range(8):
        if "repeats" not in text(browser, ".callers"):
            press(browser, ".")
    assert "more iterations with the same lines" in text(browser, ".line[aria-current] .did")
    assert variables(browser)["last"] == "998"


def test_a_step_shows_no_values_of_another_step(opened, two_phase):
    browser = opened(two_phase, fragment="#step=11")
    press(browser, *"...")
    assert texts(browser, ".did")[:2] == ["node.clock = 2", "stamp = (2,1)"]
    assert "(2,2)" not in text(browser, ".source-card") and not find(browser, ".why")


def test_messages_objects_and_signals_are_shown_by_their_contents(opened, two_phase):
    browser = opened(two_phase, fragment="#step=11")
    assert set(texts(browser, ".state dt")) == {"me", "clock", "queue", "proposals", "stamp", "message", "final"}
    assert texts(browser, "[aria-label='process 1'] .leaf [data-part='queue[0].message']") == ["1.1"]
    assert texts(browser, "[aria-label='process 1'] .entries li:not(:has(.record))") == ["1.1: [(1,2)]"]
    assert texts(browser, ".narration .lead") == [
        "Process 1 receives 1.1 from process 1, and sends propose(1.1, (2,1)) to process 1."
    ]


@pytest.mark.parametrize("model", [None, TWO_PHASE], ids=["alone", "replayed"])
def test_a_message_that_waits_for_its_commit_gets_no_reason_of_causal_order(opened, two_phase, model):
    browser = opened(build_document(two_phase, model=model, ahead=0), fragment="#step=13")
    assert texts(browser, ".reason") == [
        "1.1 is undelivered at process 2. Not received yet: commit(1.1, (2,1)) from process 1 to process 2.",
        "2.1 is undelivered at process 2.",
    ]


def test_the_source_is_coloured_and_wraps_between_names_on_a_phone(opened, rescan):
    broken_names = """return [...document.querySelectorAll(".text span")].flatMap((span) => [...span.childNodes])
        .flatMap((node) => [...(node.data ?? "").matchAll(/\\w+/g)].filter((name) => {
            const range = document.createRange();
            range.setStart(node, name.index);
            range.setEnd(node, name.index + name[0].length);
            return new Set([...range.getClientRects()].map(({ top }) => top)).size > 1;
        }).map(([name]) => name));"""
    with phone_screen(browser := opened(rescan)):
        opened(rescan)
        assert browser.execute_script(broken_names) == [] and not overflows(browser, "html")
        assert texts(browser, "[data-line='44'] .keyword") == ["for", "in"]
        keyword, plain = (find(browser, f"[data-line='44'] {part}")[0] for part in (".keyword", "code"))
        assert keyword.value_of_css_property("color") != plain.value_of_css_property("color")


@pytest.mark.parametrize("name", ["any.py", "Any.tla"])
@pytest.mark.parametrize("source", ["", '"""open\n\n  é😀 $', "(* a (* b *)\n*) x == 1 \\* c\n\nf'{x!r", "a \\\n b"])
def test_colouring_keeps_every_character(name, source):
    lines = source.split("\n")
    assert ["".join(pieces[1::2]) for pieces in highlight_lines(name, lines)] == lines


def test_a_trace_without_moments_shows_the_lines_that_ran(opened):
    trace = read_trace(RELEASED / "thrifty-trace.json")
    browser = opened(trace)
    press(browser, ".")
    assert find(browser, ".line.ran") and not find(browser, ".variable, .did")
    assert not find(browser, ".line-controls")[0].is_displayed()
    assert any(re.match(r"◆ step \d+ \S.* is (true|false)", quote) for quote in texts(browser, ".quote"))


@pytest.mark.parametrize("is_replayed", [False, True])
def test_the_page_of_an_exception_opens_at_its_line_in_the_failing_step(opened, tmp_path, is_replayed):
    model = f"{CASES / 'leader.py'}:Leader"
    trace = failing_trace(model, tmp_path)
    browser = opened(build_document(trace, model=model if is_replayed else None, ahead=20))
    assert position(browser) == (14, 37) and text(browser, ".counter") == "step 14 of 14"
    assert "IndexError: pop from an empty deque" in text(browser, ".line[aria-current] .error")
    assert variables(browser)["packets"] == "[]" and "packets = []" in texts(browser, ".why .rows-of-reason > div")
    click(browser, ".state[aria-label='process 1'] [data-part='acks']")
    assert position(browser) == (13, 32)
    click_button(browser, "Back to step 14")
    assert position(browser) == (14, 37)


def test_each_frame_of_an_exception_has_its_own_values(opened, tmp_path):
    (tmp_path / "beyond.py").write_text((CASES / "wrong_name.py").read_text().replace("[pid - 1] +=", "[pid] +="))
    browser = opened(failing_trace(f"{tmp_path / 'beyond.py'}:Rescan", tmp_path))
    assert position(browser) == (1, 9) and variables(browser)["pid"] == "3"
    click(browser, ".caller")
    assert position(browser) == (1, 32) and variables(browser)["message"] == "3.1"
    find(browser, ".why .to-line")[-1].click()
    assert position(browser) == (1, 9)


def test_the_page_of_a_stopped_call_opens_in_its_loop(opened, tmp_path):
    trace = failing_trace(str(CASES / "to_keep.py"), tmp_path, "--answer-limit", "1")
    browser = opened(trace)
    step, line = position(browser)
    assert step == len(trace.steps) + 1 and 15 <= line <= 25  # the timer can stop it anywhere in the `while`
    assert [line] == [frame.line for frame in trace.failure.frames if frame.function == "deliver_pending"]
    assert "is stopped" in text(browser, ".calls [aria-pressed=true]") and variables(browser)
