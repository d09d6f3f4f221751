"""Tests that a run which fails beyond the bound reaches every output, and with --strict the verdict."""

import json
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
from precede.checker.api.beyond_bound import apply_strictly
from precede.checker.api.check_options import CheckOptions
from precede.checker.api.model_check import run_check
from precede.checker.core.trace.replay import replay
from precede.checker.search import early_sampling
from precede.checker.support.errors import ModelError, PropertyError, UsageError

pytestmark = pytest.mark.slow


@pytest.fixture(autouse=True)
def in_folder(tmp_path, monkeypatch):
    shutil.copytree(Path(__file__).parents[1] / "cases/strict", tmp_path, dirs_exist_ok=True)
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("precede.checker.api.beyond_bound.beyond_failure_handlers", [])


def write_subclass(base, body):
    Path("mine.py").write_text(f"import right\nclass Mine(right.{base}):\n    {body}\n")
    return "mine.py:Mine"


@pytest.mark.parametrize(
    ("model", "flags", "code"),
    [("Text", [], 0), ("Text", ["--strict"], 12), ("OneGap", [], 0), ("OneGap", ["--strict"], 75)],
)
def test_the_run_is_written_and_opened_and_replays(model, flags, code, monkeypatch, capsys):
    pages = []
    monkeypatch.setattr("webbrowser.open", lambda address: pages.append(Path(urlsplit(address).path).read_text()))
    assert cli.run(["check", f"slips.py:{model}", "--trace", "run.json", "--open", *flags]) == code
    assert replay(read_trace("run.json"), f"slips.py:{model}").violation == "there"
    assert '"isBeyondBound":true' in pages[0]
    assert ("--strict makes that the verdict" in capsys.readouterr().out) == (not flags)


def test_python_has_the_run_and_strict_changes_only_the_verdict():
    plain, strict = check("slips.py:Text"), check("slips.py:Text", strict=True)
    assert (plain.verdict, plain.exit_code, strict.verdict, strict.exit_code) == ("holds", 0, "violated", 12)
    assert plain.trace == strict.trace and plain.beyond == strict.beyond and strict.json["exit_code"] == 12
    assert strict.properties["CausalOrder"].trace_length == len(plain.trace.steps)
    assert strict.startswith("violated: CausalOrder; in a run beyond the bound")
    assert all("<iframe" in result._repr_html_() for result in (plain, strict))


def test_fixed_sends_are_exceeded_only_with_strict():
    assert check("slips.py:Text", sends=4).beyond is None
    assert cli.run(["check", "slips.py:Capped", "--sends", "2", "--strict", "--json", "out.json"]) == 11
    assert json.loads(Path("out.json").read_text())["beyond"]["failure"]["sends"] == 9


@pytest.mark.parametrize("options", [{"search": "random"}, {"search": "directed"}, {"program": "x"}, {"scenario": "x"}])
def test_strict_is_refused_where_nothing_is_sampled(options):
    with pytest.raises(UsageError, match="--strict"):
        check("rst", strict=True, **options)


def test_strict_does_not_pass_if_the_samples_were_stopped():
    outcome = run_check(CheckOptions(model="slips.py:Text", time_limit=1000))
    object.__setattr__(outcome.result, "seconds", 1000)
    strict = apply_strictly(outcome)
    assert (strict.exit_code, strict.json["verdict"]) == (3, "incomplete") and "time limit" in str(strict)


@pytest.mark.parametrize(
    ("model", "size", "line"), [("slips.py:OneGap", (4, 3, 5), 119), ("right.py:Slots", (2, 6, 5), 159)]
)
def test_the_run_to_an_exception_is_shrunk(model, size, line):
    result = check(model)
    failure = result.beyond["failure"]
    assert (failure["processes"], failure["sends"], failure["trace_length"]) == size and f"line {line}" in result


def test_an_exception_of_a_property_is_shrunk_and_keeps_its_exit_code():
    with pytest.raises(PropertyError, match="IndexError") as raised:
        check("right.py:Quota", property=lambda state: range(5)[max(state)] >= 0, strict=True)
    assert len(raised.value.trace.steps) == 5


def test_an_exception_in_start_is_a_failure_without_a_run():
    model = write_subclass("Quota", "def start(self, me, processes): return {3: [0, 0, 0]}[processes]")
    result = check(model)
    assert result.beyond["failure"]["property"] == "NoFailure" and "line 3" in result and "`processes = 3`" in result
    with pytest.raises(ModelError, match="KeyError"):
        check(model, strict=True)


@pytest.mark.parametrize(("base", "name", "limit"), [("ThreeCounter", "processes", 3), ("Slots", "sends", 4)])
def test_the_advice_to_declare_a_limit_works(base, name, limit):
    assert f"write `{name} = {limit}` in the class, or give {name}={limit}" in check(f"right.py:{base}")
    assert check(write_subclass(base, f"{name} = {limit}"), strict=True).holds
    assert check(f"right.py:{base}", **{name: limit}).trace is None


def test_strict_says_so_if_the_class_rules_out_all_samples():
    result = check(write_subclass("Slots", "processes, sends = 3, 2"), sends=2, strict=True)
    assert result.holds and "no run beyond the bound was sampled" in result


def test_a_property_for_four_sends_is_told_the_flag(capsys):
    assert cli.run(["check", "right.py:Held", "--property", "right.py:small_buffer", "--workers", "1"]) == 0
    assert "or give --sends 4" in " ".join(capsys.readouterr().out.split())


def test_pytest_reports_the_run_of_a_test_that_passes():
    Path("test_gate.py").write_text(
        "from precede import check\ndef test_it():\n    assert check('slips.py:Text').holds\n"
    )
    command = [
        sys.executable,
        "-m",
        "pytest",
        "-p",
        "precede.pytest_plugin",
        "-W",
        "error::UserWarning",
        "test_gate.py",
    ]
    environment = os.environ | {"PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1", "PYTEST_ADDOPTS": ""}
    out = subprocess.run(command, capture_output=True, text=True, check=True, env=environment).stdout
    assert "1 passed, 1 warning" in out and "test_gate.py:3" in out and "CausalOrder is violated" in out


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
