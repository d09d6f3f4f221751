"""Tests that a run which fails beyond the bound reaches every output, and of the advice that comes with it."""

import os
import shutil
import subprocess
import sys
from contextlib import redirect_stderr, redirect_stdout
from pathlib import Path
from urllib.parse import urlsplit

import pytest

from precede import check, read_trace
from precede.checker import cli
from precede.checker.core.trace.replay import replay
from precede.checker.search import early_sampling
from precede.checker.support.errors import ModelError, PropertyError, UsageError

pytestmark = pytest.mark.slow


@pytest.fixture(autouse=True)
def in_folder(tmp_path, monkeypatch):
    shutil.copytree(Path(__file__).parents[1] / "cases/strict", tmp_path, dirs_exist_ok=True)
    monkeypatch.chdir(tmp_path)


def write_subclass(base, body):
    Path("mine.py").write_text(f"import right\nclass Mine(right.{base}):\n    {body}\n")
    return "mine.py:Mine"


@pytest.mark.samples
@pytest.mark.parametrize(("model", "code"), [("Text", 12), ("OneGap", 75)])
def test_the_run_is_written_and_opened_and_replays(model, code, monkeypatch):
    pages = []
    monkeypatch.setattr("webbrowser.open", lambda address: pages.append(Path(urlsplit(address).path).read_text()))
    assert cli.run(["check", f"slips.py:{model}", "--sends", "2", "--trace", "run.json", "--open"]) == code
    assert replay(read_trace("run.json"), f"slips.py:{model}").violation == "there"
    assert '"isBeyondBound":true' in pages[0]


@pytest.mark.samples
def test_python_has_the_run():
    result = check("slips.py:Text", sends=2)
    assert result.properties["CausalOrder"].trace_length == len(result.trace.steps) and result.json["exit_code"] == 12
    assert result.startswith("violated: CausalOrder; in a run beyond the bound") and "<iframe" in result._repr_html_()


@pytest.mark.parametrize("search", ["random", "directed"])
def test_no_strict_is_refused_where_there_are_only_samples(search):
    with pytest.raises(UsageError, match="--no-strict cannot"):
        check("rst", strict=False, search=search)


@pytest.mark.samples
@pytest.mark.parametrize(("model", "size", "line"), [("slips.py:OneGap", (4, 5), 119), ("right.py:Slots", (2, 5), 159)])
def test_the_run_to_an_exception_is_shrunk(model, size, line):
    with pytest.raises(ModelError, match=f"line {line}") as raised:
        check(model, sends=2)
    assert (raised.value.trace.bounds.processes, len(raised.value.trace.steps)) == size


@pytest.mark.samples
def test_an_exception_of_a_property_is_shrunk_and_its_advice_works():
    options = {"processes": 2, "property": lambda state: range(5)[max(state)] >= 0}
    with pytest.raises(PropertyError, match=r"IndexError.*or give strict=False") as raised:
        check("right.py:Quota", **options)
    assert len(raised.value.trace.steps) == 5 and check("right.py:Quota", strict=False, **options).holds


@pytest.mark.samples
def test_the_advice_to_declare_the_processes_works():
    assert "write `processes = 3` in the class, or give processes=3" in check("right.py:ThreeCounter", sends=2)
    assert check(write_subclass("ThreeCounter", "processes = 3"), sends=2, runs=20).holds
    assert check("right.py:ThreeCounter", processes=3, sends=2, runs=20).holds


@pytest.mark.samples
def test_a_property_for_four_sends_is_told_the_flag(capsys):
    assert cli.run(["check", "right.py:Held", "--property", "right.py:small_buffer", "--workers", "1"]) == 12
    assert "or give --no-strict" in " ".join(capsys.readouterr().out.split())


def test_under_pytest_the_run_fails_the_test():
    Path("test_gate.py").write_text(
        "from precede import check\ndef test_it():\n    assert check('slips.py:Text', sends=2)\n"
    )
    command = [sys.executable, "-m", "pytest", "-p", "precede.pytest_plugin", "test_gate.py"]
    environment = os.environ | {"PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1", "PYTEST_ADDOPTS": ""}
    out = subprocess.run(command, capture_output=True, text=True, check=False, env=environment).stdout
    assert "1 failed in" in out and "violated: CausalOrder; in a run beyond the bound" in out


@pytest.mark.parametrize(
    ("model", "is_shared"),
    [("slips.py:OneSlot", False), ("slips.py:OneSlot", True), ("slips.py:Reversed", True),
     ("slips.py:SkipsLast", True), ("ports.py:OnePass", True)],
)  # fmt: skip
def test_a_counterexample_is_printed_once_and_where_the_result_goes(model, is_shared, monkeypatch):
    monkeypatch.setattr(early_sampling, "QUIET_SECONDS", 0)
    with (
        open("out", "w", encoding="utf-8") as out,
        open("log", "w", encoding="utf-8") as log,
        redirect_stdout(out),
        redirect_stderr(out if is_shared else log),
    ):
        cli.run(["check", model, "--workers", "1"])
    out, log = Path("out").read_text("utf-8"), Path("log").read_text("utf-8")
    assert "found so far" in out + log and (out.count("  process 1  "), log.count("  process 1  ")) == (1, 0)


@pytest.mark.parametrize(
    ("name", "remedy", "edits", "verdict"),
    [
        (
            "Ranked",
            "heapq.heappush",
            {
                "queue.PriorityQueue()": "[]",
                'state["waiting"].put(': 'heappush(state["waiting"], ',
                'state["waiting"].get()': 'heappop(state["waiting"])',
                'not state["waiting"].empty()': 'state["waiting"]',
            },
            "violated",
        ),
        (
            "Polled",
            "collections.deque",
            {
                "queue.Queue()": "deque()",
                ".put(": ".append(",
                ".get()": ".popleft()",
                ".qsize()": ".__len__()",
                ".empty()": " == deque()",
            },
            "violated",
        ),
        (
            "Chat",
            "own copy goes through `receive`",
            {
                " if d != me], [message]": "]",
                'state["vv"][me - 1] += 1': "",
                'list(state["vv"])': '[n + (k == me) for k, n in enumerate(state["vv"], 1)]',
            },
            "holds",
        ),
        ("Chat", '"forbidden"', {"at-send": "forbidden", "], [message])": "])"}, "holds"),
        ("Sensors", "line 158 draws a random value", {'["own"]))': '["own"]), message[:2], None)'}, "violated"),
    ],
)
def test_a_refused_port_gets_a_remedy_that_works(name, remedy, edits, verdict):
    with pytest.raises(ModelError, match=remedy):
        check(f"ports.py:{name}", sends=2)
    text = Path("ports.py").read_text().replace("int(time.time() * 1000)", "message[:2]")
    for old, new in edits.items():
        text = text.replace(old, new)
    Path("repaired.py").write_text(f"from collections import deque\nfrom heapq import heappop, heappush\n{text}")
    assert check(f"repaired.py:{name}", sends=2).verdict == verdict
