"""Browser tests of what a laptop's screen shows of a run: the layout, the notation, the waits and the keyboard."""

from dataclasses import replace
from pathlib import Path

import pytest

from precede import check, read_trace
from precede.checker.cli import run
from precede.checker.core.bounds import Bounds
from precede.checker.core.loading import load_model
from precede.checker.core.scenario import parse_scenario
from precede.checker.core.trace.data import BEYOND_SOURCE
from precede.checker.output.viewer import build_document
from precede.checker.output.viewer.comparison import build_view
from precede.checker.output.viewer.example_run import build_example_document
from precede.checker.output.viewer.html_builder import bundle_script, embed_json
from precede.checker.papers.counterexample_files import FOLDER
from precede.checker.render.trace_chart import chart_of
from tests.common.fixtures.schedules import random_trace
from tests.common.support.browser import (
    click,
    click_button,
    emulate_screen,
    find,
    list_out_of_sight,
    phone_screen,
    press,
    text,
    texts,
)

pytestmark = pytest.mark.external
ROOT = Path(__file__).parents[3]
CASES = ROOT / "tests/cases/pages"
MAILROOM = ROOT / "tests/cases/strict/mailroom.py"
TAB, ENTER, PAGE_DOWN, DOWN = "\ue004", "\ue007", "\ue00f", "\ue015"  # WebDriver's codes


@pytest.fixture(autouse=True)
def laptop(browser):
    with emulate_screen(browser, 1366, 768):
        yield


@pytest.fixture(scope="module")
def ks():
    return build_view(read_trace(ROOT / "proofs/refutations/KS-2a.json"), ahead=20)


@pytest.fixture(scope="module")
def sa(tmp_path_factory):
    """SA on one page, in which a delivery overwrites the matrix."""
    file = tmp_path_factory.mktemp("sa") / "overwriting.py"
    file.write_text((ROOT / "models/one_page/sa.py").read_text().replace("max(M_m[x, y], M[x, y])", "M_m[x, y]"))
    return build_document(check(str(file), sends=3).trace, model=str(file), ahead=0)


@pytest.mark.parametrize("name", ["KS-3a", "J-1b", "GK-3a", "SA-9b"])
def test_the_first_screen_has_the_verdict_once_the_run_and_the_data(opened, name):
    document = build_view(read_trace(FOLDER / f"{name}.json"), ahead=0)
    browser = opened(document)
    assert list_out_of_sight(browser, ".verdict", ".scroll", ".carried .value", ".state", ".acted") == []
    assert text(browser, "body").count(document["violation"]["explanation"]) == 1
    assert find(browser, ".toolbar")[0].rect["height"] < 40


def test_the_redundant_entry_is_marked_and_a_removed_one_says_why(opened, ks):
    browser = opened(ks)
    assert texts(browser, ".state .offends") == texts(browser, ".acted .offends") == ["1.1 → 2"]
    assert list_out_of_sight(browser, ".acted .offends") == [] and len(find(browser, ".canvas .ready")) == 1
    assert not find(browser, ".state .blocks") and text(browser, ".waits-card h2") == "Meanwhile"
    assert "First difference from the default reading, in step 5: " in text(browser, ".story-card")
    opened(ks, fragment="#step=2")
    click(browser, ".state .gone button")
    assert browser.switch_to.active_element.text == (
        "1.1 → 2, 3 leaves LOG by SND(3) and SND(5), because 1.2 stands for it at 2 and 3. "
        "The newer 1.2 implies the empty entry."
    )
    click_button(browser, "SND(3)")
    assert text(browser, ".line[aria-current] code").endswith("# SND(3)")


def test_a_run_beyond_the_bound_says_so_and_shows_the_dropped_entry(opened):
    model = f"{MAILROOM}:SmallTray"
    trace = replace(check(model, search="directed", sends=12, runs=50).trace, source=BEYOND_SOURCE)
    browser = opened(build_document(trace, model=model, ahead=0))
    assert "lies outside the bound" in text(browser, "body") and texts(browser, ".state .gone") == ["1.2"]
    assert "mailroom.py:68" in text(browser, ".deciding") and "mailroom.py:4" not in text(browser, ".deciding")
    assert texts(browser, ".state .new") == ["1"] and not find(browser, ".state .tested-part")


@pytest.mark.parametrize(
    ("name", "options", "said"),
    [
        ("OnePass", {"sends": 3}, "mailroom.py:33"),
        ("FourOnly", {"processes": 5, "sends": 2}, "mailroom.py:62"),
        ("Right", {"sends": 3, "property": f"{MAILROOM}:short_queue"}, "len(state.pending) = 2"),
    ],
)
def test_the_first_screen_has_the_cause_in_a_model_with_objects(opened, name, options, said):
    model = f"{MAILROOM}:{name}"
    browser = opened(build_document(check(model, **options).trace, model=model, ahead=0))
    assert said in text(browser, ".why") and len(find(browser, ".state")) == options.get("processes", 3)
    assert list_out_of_sight(browser, ".verdict", ".deciding:first-of-type", ".state") == []


def test_markup_in_states_headers_and_source_stays_text(opened):
    model = str(CASES / "markup.py")
    browser = opened(build_document(check(model, sends=2).trace, model=model, ahead=0))
    assert "</script><h1>big</h1>" in text(browser, ".states-card") and "<u>head</u>" in text(browser, ".carried")
    assert "<b>markup</b>" in text(browser, ".code") and len(find(browser, "h1, u, .value i")) == 1


def test_a_removal_that_is_not_explained_says_so(opened, monkeypatch):
    trace = random_trace("gk", Bounds(3, 16, channel="fifo"), 20, 0)
    steps = sorted(build_document(trace, ahead=0, with_source=False)["removals"])
    monkeypatch.setattr("precede.checker.output.viewer.removals.MAX_REMOVALS", 1)
    document = build_document(trace, ahead=0, with_source=False)
    assert sorted(document["removals"]) == steps
    assert "only the later steps" in text(opened(document, fragment=f"#step={steps[0]}"), ".removals-card")
    assert text(opened(document, fragment=f"#step={steps[-1]}"), ".removals li").endswith(("by E5.", "by R7."))
    assert text(opened(document, fragment="#step=1"), ".removals-card") == ""


@pytest.mark.external
def test_a_message_that_waits_is_not_also_in_transit(opened):
    browser = opened(check("sa", sends=3, reading="SA-6c", set={"K": 2}).trace)
    waiting, verb, *_ = text(browser, ".reason").split()
    assert verb == "waits" and not any(waiting in line for line in texts(browser, ".story li") if "in transit" in line)


def test_a_removal_outside_the_recorded_run_says_so(opened, ks):
    browser = opened(ks)
    click(browser, ".options button")
    assert find(browser, ".state .gone") and "not in the recorded run" in text(browser, ".removals-card")


def test_the_key_explains_a_mark_that_only_a_header_has(opened):
    browser = opened(build_view(read_trace(FOLDER / "SA-9b.json"), ahead=0))
    assert not find(browser, ".state .differs") and "differs under the default reading" in text(browser, ".signs")


def test_a_dict_is_a_grid_and_only_the_reason_names_the_lost_cell(opened, sa):
    browser = opened(sa)
    assert len(find(browser, ".state .matrix tbody td")) == 27
    assert "M[(1,3)]: 1 -> 0" in text(browser, ".why") and "M[x, y] = M_m[x, y]" in text(browser, ".why")
    assert list_out_of_sight(browser, ".sent-card .matrix", ".deciding") == [] and not find(browser, ".offends")


def test_a_users_property_shows_the_line_that_wrote_what_it_read(opened):
    model = str(ROOT / "tests/cases/beyond/tcb_b.py")
    trace = check(model, sends=2, property=f"{model}:stable_everywhere").trace
    browser = opened(build_document(trace, model=model, ahead=0))
    assert "Vertex" not in text(browser, ".verdict") and "before.phase = Phase.STABLE" in text(browser, ".why")


def test_a_stopped_call_shows_its_loop(opened, tmp_path):
    model, file = str(CASES / "e4_while_buffer.py"), str(tmp_path / "run.json")
    run(["check", model, "--sends", "2", "--answer-limit", "0.2", "--trace", file])
    browser = opened(build_document(read_trace(file), model=model))
    assert "It was stopped within:" in text(browser, ".why")
    assert texts(browser, ".why code")[-1].startswith("while state.buffer:")


def test_stepping_through_the_source_keeps_the_acting_state_in_sight(opened, browser, sa):
    for screen in (emulate_screen(browser, 1366, 768), phone_screen(browser)):
        with screen:
            click_button(opened(sa), "Source")
            press(browser, "..")
            assert list_out_of_sight(browser, ".acted .matrix", ".line[aria-current]") == []


def test_a_buffer_shows_a_message_with_its_header(opened):
    model = str(CASES / "e4_wrong_two_sorted.py")
    trace = check(model, search="directed", sends=12, runs=100).trace
    browser = opened(build_document(trace, model=model, ahead=0))
    assert texts(browser, ".stored-packet > :first-child") == [trace.names.message(trace.violation.message)]
    assert list_out_of_sight(browser, ".stored-packet .vector", ".deciding:first-of-type") == []
    assert set(texts(browser, ".removals .operands")) == {"state.buffer.remove(waiting)"}
    assert "more" not in text(browser, ".narration .lead")
    assert "cannot say why" in text(opened(build_document(trace)), ".removals-card")  # without the model


def test_a_users_tuple_gets_no_meaning(opened, ks):
    assert "((1,1),{2})" in texts(opened(ks | {"notation": None}), ".acted .entries li")


def test_a_short_example_opens_with_its_whole_run_in_view(opened):
    model = load_model(f"{MAILROOM}:Right")
    browser = opened(build_example_document(model, Bounds(3, 4, dests="broadcast"), None))
    assert browser.execute_script("return document.querySelector('.scroll').scrollLeft") == 0


def test_an_example_of_five_processes_has_one_name_for_a_message_and_the_acting_state_in_sight(opened):
    scenario = parse_scenario((CASES / "long.txt").read_text(), "long.txt")
    browser = opened(build_example_document(load_model("ks"), Bounds(5, 15), scenario))
    assert text(browser, ".outcome .chip") == "an example" and text(browser, ".counter") == "step 45 of 45"
    assert "m14 → " in text(browser, ".states-card") and "(4,5)" not in text(browser, "main")
    acting = set()
    for _ in range(15):
        assert list_out_of_sight(browser, ".acted") == []
        acting.add(find(browser, ".acted")[0].get_attribute("aria-label"))
        click(browser, "[aria-label^='step back']")
    assert len(acting) == 5


def test_a_wait_ends_in_the_same_step_as_in_the_terminal(browser):
    browser.get("about:blank")
    browser.execute_script(bundle_script("run.js").removesuffix("})();\n") + "window.Run = module_run.Run; })();")
    released = 0
    for seed, (model, channel) in enumerate([("ks", "unordered"), ("rst", "fifo"), ("sa", "unordered")] * 2):
        trace = random_trace(model, Bounds(3, 8, channel=channel), 20, seed)
        document = embed_json(build_document(trace, ahead=0, with_source=False))
        on_page = browser.execute_script(
            f"return new Run({document}).bars.sort((a, b) => a.packet - b.packet)"
            ".map(({ since, ready }) => [since - 1.5, ready.length ? ready.at(-1)[0] - 1 : null])"
        )
        assert on_page == [
            [one.waits_from, one.released] for one in chart_of(trace).arrows if one.waits_from is not None
        ]
        released += sum(step is not None for _, step in on_page)
    assert released > 5


def test_only_the_signal_that_a_failing_step_receives_is_drawn_to_that_step(browser):
    browser.get("about:blank")
    browser.execute_script(bundle_script("parts.js").removesuffix("})();\n") + "window.parts = module_parts; })();")
    script = """const inTransit = { waitsAfter: null, received: null, lost: null };
        const packets = [1, 2].map((sender) => ({ message: null, sender, to: 3, ...inTransit }));
        parts.placeInSlots(packets, { isNext: true, message: null, process: 3, ...arguments[0] });
        return packets.map(({ slot }) => slot);"""
    assert browser.execute_script(script, {"isReceipt": True, "sender": 2}) == [1, 0]
    assert browser.execute_script(script, {"isReceipt": False, "sender": None}) == [1, 2]


def test_the_usual_keys_scroll_and_one_tab_leads_to_the_choices(opened, ks):
    from selenium.webdriver.support.wait import WebDriverWait

    for key in (DOWN, PAGE_DOWN):
        press(browser := opened(ks), key)
        WebDriverWait(browser, 30, 0.05).until(lambda page: page.execute_script("return scrollY"))
    press(opened(ks), TAB, ENTER)
    assert browser.switch_to.active_element == find(browser, ".options button")[0]
