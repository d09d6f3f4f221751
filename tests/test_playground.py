"""Tests of the playground (docs/playground/): its Python under Node, and its page in Chromium.

They are in one file because they share one build.
"""

import json
import os
import re
import runpy
import shlex
import shutil
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from random import Random

import pytest

from precede.checker.cli import run
from precede.checker.core.bounds import Bounds
from precede.checker.core.trace import read_trace
from precede.checker.output.stepper import Stepper
from precede.checker.output.viewer import build_document, render_page
from precede.checker.support.progress import ProgressLine
from tests.common.fixtures.schedules import calls_of
from tests.common.support.accessibility import find_barriers
from tests.common.support.browser import click, click_button, console_messages, find, overflows, phone_screen, text
from tests.common.support.manuals import read_files
from tests.common.support.playground import buttons, terminal
from tests.common.support.playground import press_button as press_in_python

ROOT = Path(__file__).parents[1]
BUILD = runpy.run_path(str(ROOT / "docs/playground/build.py"))
EXAMPLES = {example["id"]: example for example in BUILD["list_examples"]()}
THRIFTY = EXAMPLES["thrifty"]["files"]
CIRCLE = """
from precede.models import Model, Packet, Step

class Circle(Model):
    direct, load = False, "unicast"
    def start(self, me, processes):
        return me
    def send(self, state, message):
        return Step(state, [Packet(state, d, message, None) for d in message.dests])
    def receive(self, state, packet):
        return Step(state, [Packet(state, packet.sender, packet.message, None)])
"""
ENDLESS = CIRCLE.replace("        return me\n", "        while True:\n            pass\n")
SMALL_CHECKS = """
check thrifty.py --sends 2
check clocks.py:Clocks --sends 2
check rst --reading RST-1b --sends 2
check loopback.py:Loopback --sends 2
check retrying.py:Retrying --sends 1 --lose 2
check reliable.py:Reliable --sends 2 --crash 1 --partial-sends --set bug=1
check broker.py:Broker --sends 2
check broker.py:Broker --sends 2 --set bug=1
check gossip.py:Gossip --sends 2 --set bug=1
check durable.py:Clocks --sends 2 --crash 1 --restart 1 --set bug=1
check bss --self at-send --sends 2 --property register.py:converges
check ks --sends 2
check jang --sends 2
check gk --sends 2
check sa --sends 2
check circle.py --sends 1
check missing.py
check clocks.py --sendz 2
"""


@pytest.fixture(scope="module")
def built():
    if not shutil.which("npm"):
        pytest.skip("npm is not installed")
    return BUILD["build_playground"]()


def run_under_node(built, *commands):
    """Each command is a pair of files and the line after `precede`."""
    answers = BUILD["run_headless"](built, [{"files": files, "line": f"precede {line}"} for files, line in commands])
    return [{"code": each["code"], "text": each["reports"][0]["text"], "page": each["page"]} for each in answers]


@pytest.fixture
def run_installed(tmp_path, monkeypatch, capsys):
    def run_line(files, line):
        for name, source in files.items():
            (tmp_path / name).write_text(source, "utf-8")
        code, printed = run(shlex.split(line)), capsys.readouterr()
        return {"code": code, "text": printed.out + printed.err}

    monkeypatch.setattr(ProgressLine, "log", lambda *_: None)  # these notices appear only if a check takes long
    monkeypatch.chdir(tmp_path)
    monkeypatch.syspath_prepend(tmp_path)  # other tests have a clocks.py too
    sys.modules.pop("clocks", None)
    yield run_line
    sys.modules.pop("clocks", None)


def without_times(result):
    """Leave out the seconds, and the number of sampled runs, which can differ by a few in the playground."""
    text = re.sub(r"also sampled [\d,]+ runs", "also sampled ... runs", result["text"])
    return result["code"], re.sub(r"\d[\d.,]* s\b", "... s", text).splitlines()


@pytest.mark.external
@pytest.mark.samples
def test_under_node_the_manuals_small_checks_print_what_the_installed_command_prints(built, run_installed):
    files = {"circle.py": CIRCLE} | read_files(ROOT / "docs/guides/checking.md") | THRIFTY
    lines = SMALL_CHECKS.strip().splitlines()
    results = run_under_node(built, *((files, line) for line in lines))
    expected = {line: without_times(run_installed(files, line)) for line in lines}
    assert dict(zip(lines, map(without_times, results), strict=True)) == expected
    assert [result["code"] for result in results[-2:]] == [2, 2]
    assert {result["code"] for result in results[:-2]} == {0, 11, 12, 13}


@pytest.mark.external
@pytest.mark.samples
def test_under_node_random_models_get_the_same_verdicts_and_counts(built, run_installed):
    files = {"random_models.py": (ROOT / "tests/common/fixtures/random_models.py").read_text("utf-8")}
    random, lines = Random(int(os.environ.get("PRECEDE_TEST_SEED", 0))), []
    for _ in range(20 * int(os.environ.get("PRECEDE_TEST_EFFORT", 1))):
        model = random.choice(("Direct", "Direct", "Semantic", "Protocol", "Protocol"))
        bounds = random.choice(("--processes 2 --sends 3", "--dests unicast --sends 2", "--dests broadcast --sends 2"))
        if random.random() < 0.3:
            bounds = f"--processes 2 --sends 2 {random.choice(('--lose', '--duplicate', '--crash'))} 1"
        channel = random.choice(("unordered", "fifo"))
        seed = random.randrange(10**6)
        lines.append(f"check random_models.py:{model} --set seed={seed} {bounds} --channel {channel} --max-states 3000")
    results = run_under_node(built, *((files, f"{line} --json -") for line in lines))

    def summarise(result):
        document = json.loads(re.sub(r"(?m)^precede: .*\n", "", result["text"]))
        verdicts = {name: item["verdict"] for name, item in document["properties"].items()}
        return result["code"], verdicts, document["local_states"] if result["code"] == 0 else None

    expected = {line: summarise(run_installed(files, f"{line} --json -")) for line in lines}
    assert dict(zip(lines, map(summarise, results), strict=True)) == expected
    assert {result["code"] for result in results} >= {0, 11, 12}


@pytest.mark.external
def test_under_node_an_edit_counts_and_what_cannot_work_gets_one_line(built):
    never = THRIFTY | {"clocks.py": THRIFTY["clocks.py"].replace("<=", "<")}
    specification = {"Purse.tla": "---- MODULE Purse ----\nVARIABLE x\nInit == x = 0\nNext == x' = x\n===="}
    talkative = {"talk.py": "import sys\nprint('x' * 500_000, file=sys.stderr)\nfrom clocks import Clocks"}
    before, after, endless, cut, unquoted, *refused = run_under_node(
        built,
        (THRIFTY, "check thrifty.py --sends 2 --open"),
        (never, "check thrifty.py --sends 2 --open"),  # only the imported file has changed
        ({"endless.py": ENDLESS}, "check endless.py --answer-limit 1"),
        (THRIFTY | talkative, "check talk.py:Clocks --sends 2"),
        ({}, "check 'ks"),
        (specification, "tlc Purse.tla"),
        ({}, "tlc ks"),
        ({}, "tlc --install"),
        ({}, "check --program 'node node.js'"),
        ({}, "run ks"),
        ({}, "step ks"),
        ({}, "explore ks --out states"),
    )
    assert (before["code"], after["code"]) == (12, 11) and "<=" in before["text"] and "<=" not in after["text"]
    assert before["page"].startswith("<!DOCTYPE html>") and not re.search("opened|precede trace", before["text"])
    assert endless["code"] == 75 and re.search(r"endless\.py(:|, line )[78]", endless["text"])
    assert len(cut["text"]) < 300_000 and re.search(r"middle is left out\]\nx+\ntalk.py:Clocks\nholds ", cut["text"])
    assert unquoted == {"code": 2, "text": "precede: the command cannot be read: No closing quotation\n", "page": ""}
    for result in refused:
        assert re.fullmatch(r"precede: .*which a browser does not have: install precede.*\n", result["text"]), result


@pytest.mark.external
def test_under_node_ks_gets_an_example_and_an_endless_loop_its_page(built):
    endless = {"loop.py": (ROOT / "tests/cases/pages/e4_while_buffer.py").read_text("utf-8")}
    example, stopped = run_under_node(
        built,
        (EXAMPLES["ks"]["files"], "check ks.py --sends 2 --open"),
        (endless, "check loop.py --sends 2 --answer-limit 1 --open"),
    )
    assert example["code"] == 0 and "In this run a message has to wait" in example["page"]
    assert stopped["code"] == 75 and "HoldBack.receive does not return" in stopped["page"]


@pytest.mark.external
def test_under_node_a_loop_at_the_top_level_is_stopped_with_its_line(built):
    files = {"top.py": "import networkx\n\nwhile True: pass\n"}
    (stopped,) = run_under_node(built, (files, "check top.py --sends 2 --answer-limit 1"))
    assert stopped["text"].endswith("top.py, line 3: the file does not finish loading, and was stopped after 1 s\n")


def test_two_builds_at_once_fill_a_folder_once_and_both_see_it_whole(tmp_path, monkeypatch):
    monkeypatch.setitem(BUILD["_refresh"].__globals__, "CACHE", tmp_path / "cache")
    folder, fills, started = tmp_path / "cache/site", [], threading.Event()

    def fill(target):
        fills.append(target)
        (target / "first").touch()
        started.set()
        time.sleep(0.05)
        (target / "last").touch()

    def build():
        BUILD["_refresh"](folder, [], fill)
        return sorted(path.name for path in folder.iterdir())

    with ThreadPoolExecutor() as pool:
        other = pool.submit(build)
        assert started.wait(30)
        assert build() == other.result() == ["first", "last"]
    assert fills == [folder]


@pytest.mark.external
def test_the_download_is_at_most_20_megabytes_without_z3_and_has_its_licences(built):
    assert sum(path.stat().st_size for path in built.iterdir() if path.name not in ("z3.pack", "licences.txt")) <= 20e6
    licences = (built / "licences.txt").read_text("utf-8")
    for name in ("@codemirror/view", "pyodide", "numpy", "networkx", "z3-solver", "click", "rich"):
        assert f"\n==== {name}, " in licences


def test_advice_repeats_the_command_as_it_was_typed():
    with closing(terminal.Terminal({"circle.py": CIRCLE})) as opened:
        output = opened.run(["check", "circle.py", "--sends", "1"])
    assert "\n  precede check circle.py --sends 1 --trace run.json\n" in output.text
    assert output.result["verdict"] == "violated"


@pytest.mark.parametrize("rest", ["", "\n\na diagram", "; Ctrl-C ends it"])
def test_an_estimate_is_progress_and_no_part_of_the_report(monkeypatch, rest):
    notice = f"estimate: an hour{rest}"
    monkeypatch.setattr(terminal.cli, "run", lambda _: ProgressLine().log(notice) or print("holds"))
    shown = []
    with closing(terminal.Terminal({})) as opened:
        opened.show_progress = shown.append
        assert opened.run(["check"]).text == "holds\n" and shown == ["estimate: an hour"]


def test_the_pins_name_no_address():
    assert not any("://" in (ROOT / "docs/playground" / name).read_text("utf-8") for name in BUILD["PINS"])


def test_check_completes_two_sends_however_slow_the_machine_is(monkeypatch):
    monkeypatch.setattr(buttons, "DEEPENING_SECONDS", 0.0001)
    answer = press_in_python("check", EXAMPLES["clocks"]["files"])
    assert answer.verdict == "Holds within the bound" and "at most 2 broadcasts" in answer.outputs[0].text


@pytest.mark.slow
def test_check_goes_on_to_a_bug_that_needs_three_sends_and_its_text_loses_only_the_diagram(monkeypatch):
    monkeypatch.setattr(buttons, "DEEPENING_SECONDS", 300)  # a busy machine may need more than the usual time
    (output,) = press_in_python("check", EXAMPLES["holdback"]["files"], "--processes 2").outputs
    assert output.code == 11 and output.command.endswith("--sends auto --time-limit 300 --open")
    kept = terminal.remove_diagram(output).split("\n\n")
    (removed,) = (paragraph for paragraph in output.text.split("\n\n") if paragraph not in kept)
    assert removed.split()[:4] == ["process", "1", "process", "2"] and not any("┃" in each for each in kept)


@pytest.mark.slow
@pytest.mark.parametrize("name", [name for name, example in EXAMPLES.items() if "exercise" not in example])
def test_prove_refutes_no_example_but_the_one_with_a_bug(name):
    limit = "--time-limit 20" if name == "gk" else ""  # its proof stays open for long
    answer = press_in_python("prove", EXAMPLES[name]["files"], limit)
    assert answer.verdict in (["Violated"] if name == "thrifty" else ["Proved", "Not proved"])
    assert bool(answer.sentence) == (answer.verdict != "Proved")


def test_the_sentence_on_a_partial_proof_names_both_parts():
    properties = {"CausalOrder": {"verdict": "proved"}, "Delivery": {"verdict": "open"}}
    assert buttons.describe_unproved({"properties": properties, "outside": None, "stopped": None}) == (
        "CausalOrder is proved for any number of processes; Delivery is neither proved nor refuted, because the prover "
        "found no invariant that suffices."
    )
    rule = {"proved": ["CausalOrder"], "difference": None}
    assert buttons.describe_unproved({"properties": properties, "rule": rule}) == (
        "The delivery rule is proved to keep CausalOrder, but the code for the buffer is not proved."
    )


@contextmanager
def serve(folder):
    """Provide the address of a server for the folder, and the list of the paths that were requested from it."""
    requested = []

    class Handler(SimpleHTTPRequestHandler):
        def log_message(self, *_):
            requested.append(self.path)

    with ThreadingHTTPServer(("127.0.0.1", 0), partial(Handler, directory=folder)) as server:
        thread = threading.Thread(target=server.serve_forever)
        thread.start()
        try:
            yield f"http://127.0.0.1:{server.server_port}", requested
        finally:
            server.shutdown()
            thread.join()


@pytest.fixture
def page(browser, built):
    """Each test has another port, and so an empty storage."""
    with serve(built) as (address, requested):
        browser.get(address)
        yield address, requested
        browser.get("about:blank")


def wait_for(browser, condition):
    from selenium.webdriver.support.wait import WebDriverWait

    return WebDriverWait(browser, 400, 0.3).until(lambda _: condition())


def wait_for_verdict(browser):
    wait_for(browser, lambda: find(browser, "#stop[aria-disabled=true]"))
    return text(browser, "#status > span")


def press_button(browser, name):
    click_button(browser, name)
    return wait_for_verdict(browser)


def write_source(browser, source):
    from selenium.webdriver import Keys

    find(browser, ".cm-content")[0].send_keys(Keys.CONTROL, "a")
    browser.execute_cdp_cmd("Input.insertText", {"text": source})
    wait_for(browser, lambda: source.strip().splitlines()[-1] in text(browser, ".cm-content"))


def write_arguments(browser, arguments):
    find(browser, "#arguments")[0].clear()
    find(browser, "#arguments")[0].send_keys(arguments)


@pytest.mark.external
def test_the_diagram_is_beside_the_editor_and_above_the_text_and_nothing_is_cut_off_on_a_phone(browser, page):
    assert press_button(browser, "Check") == "Violated"
    (frame,) = find(browser, "iframe")
    assert "allow-same-origin" not in frame.get_attribute("sandbox")
    diagram, editor, report = (find(browser, name)[0].rect for name in ("iframe", "#editor", "#report"))
    assert editor["x"] + editor["width"] < diagram["x"] and diagram["y"] < 200
    assert diagram["y"] + diagram["height"] <= report["y"] < 700 and "┃" not in text(browser, "#report")
    browser.switch_to.frame(frame)
    assert wait_for(browser, lambda: find(browser, ".canvas svg"))[0].is_displayed()
    assert "clocks.py" not in text(browser, "body")  # the explanation is only in the report
    browser.switch_to.default_content()
    with phone_screen(browser):
        assert not any(overflows(browser, name) for name in ("html", "#model", "#result", "#report pre"))

    click_button(browser, "Show source and states")
    browser.switch_to.frame(find(browser, "#viewer iframe")[0])
    assert wait_for(browser, lambda: find(browser, ".verdict .chip"))[0].text == "violated: CausalOrder"
    browser.switch_to.default_content()
    click_button(browser, "Back to the editor")
    assert not find(browser, "#viewer[open]") and console_messages(browser) == []
    assert find(browser, 'nav a[href="../contents.html"]')


@pytest.mark.external
def test_check_mend_prove_and_stop(browser, page):
    from selenium.webdriver import Keys

    _, requested = page
    assert press_button(browser, "Check") == "Violated"
    assert text(browser, ".command") == "precede check thrifty.py --sends 2 --open"
    click_button(browser, "clocks.py:")
    assert text(browser, "#tabs [aria-pressed=true]") == "clocks.py" and "<=" in text(browser, ".cm-activeLine")
    click(browser, "#tabs button")
    write_source(browser, THRIFTY["thrifty.py"].replace(" * (k == message.sender)", ""))
    browser.refresh()
    assert "k == message.sender" not in wait_for(browser, lambda: text(browser, ".cm-content").strip())
    write_arguments(browser, "--sends 2")
    find(browser, ".cm-content")[0].send_keys(Keys.CONTROL, Keys.ENTER)
    assert wait_for_verdict(browser) == "Holds within the bound" and find(browser, "#diagram iframe")
    assert find(browser, "#caption")[0].text.startswith("An example")
    assert "at most 2 broadcasts" in text(browser, "#report") and "/z3.pack" not in requested
    assert press_button(browser, "Prove") == "Proved" and requested.count("/z3.pack") == 1
    assert "proved for any number of processes" in text(browser, "#report")

    write_arguments(browser, "ks --sends 6")
    click_button(browser, "Check")
    wait_for(browser, lambda: "states" in text(browser, "#progress"))
    assert press_button(browser, "Stop") == "Incomplete"
    click_button(browser, "Reset")
    assert press_button(browser, "Check") == "Violated" and console_messages(browser) == []

    write_arguments(browser, "ks --sends 6 --time-limit 3")
    click_button(browser, "Check")
    write_arguments(browser, "ks")
    wait_for(browser, lambda: text(browser, "#report"))
    assert text(browser, "#status") == "Changed since this report"


@contextmanager
def second_tab(browser):
    """Open the page in a second tab too, and provide the handles of both."""
    first, address = browser.current_window_handle, browser.current_url
    browser.switch_to.new_window("tab")
    second = browser.current_window_handle
    try:
        browser.get(address)
        wait_for(browser, lambda: find(browser, ".cm-content"))
        yield first, second
    finally:
        browser.switch_to.window(second)
        browser.close()
        browser.switch_to.window(first)


def type_at_top(browser, typed):
    from selenium.webdriver import Keys

    find(browser, ".cm-content")[0].send_keys(Keys.CONTROL, Keys.HOME, Keys.NULL, typed)


def read_first_line(browser):
    return wait_for(browser, lambda: find(browser, ".cm-line"))[0].text


@pytest.mark.external
@pytest.mark.parametrize("example", ["thrifty", "history"], ids=["example", "exercise"])
def test_two_tabs_with_the_same_example_lose_no_edit(browser, page, example):
    from selenium.webdriver import Keys

    browser.get(f"{page[0]}/#example={example}")
    browser.refresh()
    original = read_first_line(browser)
    with second_tab(browser) as (first, second):
        for tab, typed in ((first, "#a "), (second, "#b "), (first, "#c ")):
            browser.switch_to.window(tab)
            type_at_top(browser, typed)
        browser.switch_to.window(second)
        write_arguments(browser, "--sends 1")
        browser.switch_to.window(first)
        browser.refresh()
        assert read_first_line(browser) == f"#c #b #a {original}"
        assert find(browser, "#arguments")[0].get_property("value") == "--sends 1"

        browser.switch_to.window(second)
        click_button(browser, "Reset")
        browser.switch_to.window(first)
        assert read_first_line(browser) == original
        find(browser, ".cm-content")[0].send_keys(Keys.CONTROL, "z")
        assert read_first_line(browser) == f"#c #b #a {original}"


@pytest.mark.external
def test_a_tab_gets_no_edit_of_another_example_and_catches_up_after_the_back_button(browser, page):
    original = read_first_line(browser)
    with second_tab(browser) as (first, second):
        browser.switch_to.window(first)
        browser.get(f"{page[0]}/licences.txt")
        browser.switch_to.window(second)
        type_at_top(browser, "#a ")
        browser.get(f"{page[0]}/#example=history")
        wait_for(browser, lambda: "Exercise 2" in text(browser, "#about"))
        browser.switch_to.window(first)
        browser.back()
        assert read_first_line(browser) == f"#a {original}"
        browser.switch_to.window(second)
        type_at_top(browser, "#b ")
        browser.switch_to.window(first)
        assert read_first_line(browser) == f"#a {original}"


@pytest.mark.external
def test_stop_keeps_a_violation_that_was_found(browser, page):
    write_arguments(browser, "rst --sends 6 --lose 1 --property CausalOrder --property Delivery")
    # The line that names the violation is soon replaced, so the page itself presses Stop at the next one.
    browser.execute_script("""const line = document.getElementById("progress");
        new MutationObserver(() => line.textContent.includes("goes on") && document.getElementById("stop").click())
            .observe(line, { childList: true });""")
    assert press_button(browser, "Check") == "Violated" and text(browser, "#sentence").startswith("Stopped")
    assert text(browser, "#report").startswith("found so far: Delivery is violated") and "┃" in text(browser, "#report")


@pytest.mark.external
@pytest.mark.parametrize(
    ("example", "number", "file", "model"),
    [("vector", 3, "busy_wait.py", "Vector"), ("holdback", 4, "e4_while_buffer.py", "HoldBack")],
)
def test_an_endless_answer_to_an_exercise_gets_its_report_and_diagram(browser, page, example, number, file, model):
    browser.get(f"{page[0]}/#example={example}")
    wait_for(browser, lambda: f"Exercise {number}" in text(browser, "#about"))
    write_source(browser, (ROOT / "tests/cases/pages" / file).read_text("utf-8"))
    assert press_button(browser, "Check") == "Error" and find(browser, "#diagram iframe")
    assert text(browser, "#report").startswith(f"{model}.receive does not return")


@pytest.mark.external
def test_a_shared_model_runs_only_after_a_click_stays_text_and_reaches_no_other_server(browser, page, tmp_path):
    address, requested = page
    with serve(tmp_path) as (other, requested_from_other):
        write_source(
            browser,
            f"""import js
def fetch(address):
    request = js.XMLHttpRequest.new()
    request.open("GET", address, False)
    request.send()
fetch("{address}/style.css?ran")
print("<img src=x>", hasattr(js, "document"), hasattr(js, "localStorage"))
fetch("{other}/")
""",
        )
        click_button(browser, "Share")
        link = wait_for(browser, lambda: find(browser, "#link")[0].get_property("value"))
        browser.execute_script("localStorage.clear()")
        browser.get("about:blank")
        browser.get(link)
        wait_for(browser, lambda: "came with a link" in text(browser, "#about") and find(browser, "#activity[hidden]"))
        assert "import js" in text(browser, ".cm-content") and "/style.css?ran" not in requested
        assert press_button(browser, "Check") == "Error" and "/style.css?ran" in requested
        assert "<img src=x> False False" in text(browser, "#report") and not find(browser, "#report img")
        assert "line 5" in text(browser, "#report") and requested_from_other == []
    browser.get(link[:-20])
    wait_for(browser, lambda: "cannot be read" in text(browser, "#about"))


@pytest.mark.external
def test_an_exercise_is_solved_by_its_own_check_and_a_model_stuck_in_native_code_is_stopped(browser, page):
    browser.get(f"{page[0]}/#example=history")
    wait_for(browser, lambda: "Exercise 2" in text(browser, "#about"))
    source = EXAMPLES["history"]["files"]["history.py"]
    write_arguments(browser, "history.py --processes 2 --sends 2")
    assert press_button(browser, "Check") == "Holds within the bound"
    click_button(browser, "Reset")
    assert press_button(browser, "Check") == "Violated"
    write_source(browser, source.replace("set(state.sent)", "state.sent | state.delivered"))
    click_button(browser, "Share")
    browser.get(wait_for(browser, lambda: find(browser, "#link")[0].get_property("value")))
    wait_for(browser, lambda: "came with a link" in text(browser, "#about") and "Exercise 2" in text(browser, "#about"))
    assert press_button(browser, "Check") == "Solved"
    click_button(browser, "Next exercise")
    wait_for(browser, lambda: "Exercise 3" in text(browser, "#about"))
    write_source(browser, "import itertools\nmax(itertools.repeat(0))")
    assert press_button(browser, "Check") == "Incomplete" and "has not returned for 20 s" in text(browser, "#report")


@pytest.mark.external
def test_axe_finds_no_barrier_in_the_narrow_playground_a_counterexample_or_the_stepper(browser, page, tmp_path):
    with phone_screen(browser):
        wait_for(browser, lambda: find(browser, ".cm-content"))
        assert find_barriers(browser) == []
    document = build_document(read_trace(ROOT / "proofs/refutations/C-B-1-RST-1b.json"), ahead=10)
    bounds = Bounds(5, 2, dests="unicast")
    for name, html in (("run", render_page([document])), ("step", Stepper(calls_of("gk", bounds), bounds).page())):
        (tmp_path / f"{name}.html").write_text(html, "utf-8")
        for theme in ("light", "dark"):
            browser.get(f"{(tmp_path / f'{name}.html').as_uri()}#theme={theme}")
            assert find_barriers(browser) == []
