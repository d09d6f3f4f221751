"""Tests of programs as people write them: with clocks, random numbers, batches and crashes, and nodes for Maelstrom.

The programs are in tests/cases/programs; the first lines of each say what its modes do.
"""

import json
import os
import runpy
import select
import shlex
import shutil
import subprocess
import sys
from contextlib import closing
from pathlib import Path
from unittest.mock import patch

import pytest

from precede import check
from precede.checker.cli import run
from precede.checker.core.trace import read_trace
from precede.checker.core.trace.replay import replay
from precede.checker.programs import ProgramError, RecordedProgram
from precede.checker.programs.control import build_environment
from tests.common.fixtures.example_nodes import EXAMPLES, node, on_receive
from tests.common.support.platforms import needs_posix

CASES = Path(__file__).parents[1] / "cases" / "programs"
PYTHON = shlex.quote(sys.executable)
ADAPTER = f"{PYTHON} maelstrom.py"
sweep = pytest.mark.slow


@pytest.fixture(autouse=True)
def cases(own_folder):
    for file in (*CASES.glob("*.*"), EXAMPLES / "maelstrom.py"):
        shutil.copy(file, ".")


def command_of(words):
    """Return the command for a case; a leading "A" stands for the adapter."""
    name = words.removeprefix("A ")
    if name != words and os.name != "posix":
        pytest.skip("the adapter needs POSIX pipes")
    if ".py" not in name and not shutil.which("node"):
        pytest.skip("node is not installed")
    return f"{ADAPTER if name != words else ''} {PYTHON if '.py' in name else 'node'} {name}".strip()


def violations(result):
    return {name: found.trace_length for name, found in result.properties.items() if found.verdict == "violated"}


def expect_failure(command, **options):
    with pytest.raises(ProgramError) as caught:
        check(program=command, **options)
    return caught.value


SMALL = {"processes": 2, "sends": 2}
LOSSY = {"processes": 2, "lose": 1}
VERDICTS = [
    pytest.param("plain.py base", {"sends": 3}, {}, marks=sweep),
    pytest.param("plain.py giveup", {"sends": 3}, {"CausalOrder": 4}, marks=sweep),
    *(pytest.param(f"plain.py {mode}", {"sends": 3}, {}, marks=sweep) for mode in ("uuid", "time", "set")),
    ("plain.py giveup", SMALL, {"CausalOrder": 4}),
    *((f"plain.py {mode}", SMALL, {}) for mode in ("uuid", "time")),
    ("plain.py atomic", {"sends": 2}, {"CausalOrder": 5}),
    ("plain.py atomic", {"sends": 2, "atomic": True}, {}),
    ("plain.js random", SMALL, {}),
    ("plain.js timeout", SMALL, {"CausalOrder": 4}),
    pytest.param("plain.js date", SMALL, {"CausalOrder": 4}, marks=sweep),
    *(pytest.param(f"plain.js {mode}", SMALL, {}, marks=sweep) for mode in ("async", "sync")),
    ("log.py batch", {"sends": 2}, {}),
    *(
        pytest.param(f"log.py {mode}", {"sends": 2}, {}, marks=sweep)
        for mode in ("gossip", "batch last", "batch split", "gossip last")
    ),
    *(
        pytest.param(f"A mael.py {mode}", {"sends": 2, "property": ["Delivery", "Integrity"]}, {}, marks=sweep)
        for mode in ("once", "sorted")
    ),
    ("A mael.py once", {}, {}),
    pytest.param("A mael.py list", {"sends": 2}, {}, marks=sweep),
    pytest.param("A mael.py list", {"sends": 2, "property": "CausalOrder"}, {"CausalOrder": 3}, marks=sweep),
    ("A retry.py threads", LOSSY, {}),
    *(pytest.param(f"A retry.py {style}", LOSSY, {}, marks=sweep) for style in ("asyncio", "timer")),
    pytest.param("A retry.py threads once", LOSSY, {"Delivery": 4}, marks=sweep),
    ("A gossip.js", {"processes": 2}, {}),
    pytest.param("A gossip.js", {"sends": 2}, {}, marks=sweep),
    pytest.param("A gossip.js packed", {}, {}, marks=sweep),
]


@pytest.mark.parametrize(("words", "options", "shortest"), VERDICTS, ids=str)
def test_each_case_gets_its_verdict(words, options, shortest):
    result = check(program=command_of(words), **options)
    assert violations(result) == shortest and result.holds == (not shortest), result
    assert "not controlled" not in result


def test_a_jump_of_the_clock_is_in_the_trace_and_can_be_replayed(capsys):
    command = command_of("plain.py giveup")
    result = check(program=command, trace="t.json", **SMALL)
    assert "a year later" in result.trace.steps[-1].label
    assert replay(result.trace, RecordedProgram.of(read_trace(Path("t.json")).program)).exit_code == 0
    assert run(["trace", "replay", "t.json", "--program", command]) == 0
    assert check(program=command, timers=0, **SMALL).holds


def test_the_step_in_which_a_program_fails_is_not_shown_as_a_wait(capsys):
    command = node(on_receive("assert False, 'broken'"))
    assert run(["check", "--program", command, "--processes", "2", "--sends", "1"]) == 75
    shown = capsys.readouterr().out
    assert "┃  the program fails" in shown or "|  the program fails" in shown
    assert not any(words in shown for words in ("it waits", "still waiting", "not delivered"))


def test_a_crash_gives_the_shortest_run_as_a_trace(capsys):
    command = node(on_receive("assert not waiting, 'full'"))
    words = ["--program", command, "--processes", "2", "--sends", "3", "--trace", "t.json", "--json", "r.json"]
    assert run(["check", *words]) == 75 == json.loads(Path("r.json").read_text())["exit_code"]
    assert "AssertionError: full" in capsys.readouterr().err
    trace = read_trace(Path("t.json"))
    assert (trace.violation.property, len(trace.steps)) == ("NoFailure", 3)
    assert run(["trace", "replay", "t.json", "--program", command]) == 0
    assert run(["trace", "html", "t.json", "-o", "t.html"]) == 0
    assert run(["trace", "replay", "t.json", "--program", node()]) == 12
    assert "NoFailure is not violated" in capsys.readouterr().out


def test_a_crash_that_the_channels_rule_out_is_no_failure():
    assert check(program=node(on_receive("assert not waiting")), channel="fifo", **SMALL).holds


@sweep
def test_a_full_buffer_needs_six_steps():
    error = expect_failure(command_of("plain.py crash"), sends=3, trace="t.json")
    assert len(error.trace.steps) == 6 and error.trace == read_trace(Path("t.json"))


@pytest.mark.parametrize(
    ("words", "options", "said"),
    [
        ("A mael.py forgets", {"sends": 1}, "has disappeared from the node's `read`"),
        pytest.param("A mael.py forgets", {"sends": 1, "self": "at-send"}, "has disappeared", marks=sweep),
        pytest.param("A gossip.js overwrites", SMALL, "has disappeared", marks=sweep),
        pytest.param("A retry.py asyncio raises", SMALL, "OverflowError: no room", marks=sweep),
        pytest.param("A retry.py threads raises", SMALL, "OverflowError: no room", marks=sweep),
    ],
    ids=str,
)
def test_a_maelstrom_node_fails_with_its_own_error_and_a_trace(words, options, said):
    error = expect_failure(command_of(words), **options)
    assert said in str(error) and said in error.trace.violation.explanation
    again = subprocess.run(str(error).partition("To see it: ")[2], shell=True, capture_output=True, text=True)
    assert said in again.stdout.splitlines()[-1]


RAISING_NODE = """import sys, threading
def fail(error):
    raise error
for line in sys.stdin:
    for error in (ValueError("first"), KeyError("last")):
        threading.Thread(target=fail, args=[error]).start()
"""


@sweep
def test_a_silent_maelstrom_node_is_told_its_last_exception():
    Path("raising.py").write_text(RAISING_NODE)
    adapter = runpy.run_path("maelstrom.py")
    node = adapter["HostedNode"]([sys.executable, "raising.py"])
    with patch.dict(os.environ, build_environment("off")), closing(node):
        assert node.restart(1)
        with pytest.raises(adapter["Failure"], match="did not answer `init`; it raised KeyError: 'last'"):
            adapter["Run"](node, 1, 2).start("grid")


@sweep
def test_a_maelstrom_node_may_poll_its_input_and_read_it_through_a_buffer():
    shutil.copy(CASES.parent / "replicas" / "polling_node.py", ".")
    result = check(program=command_of("A polling_node.py"))
    assert result.holds and "paused between inputs" in result.warnings[0]


@sweep
@pytest.mark.parametrize(("times", "lose", "code"), [("", 0, 0), ("0.01 0.2", 0, 0), ("0 1", 0, 0), ("0.01 1", 1, 11)])
def test_a_maelstrom_node_that_polls_and_watches_the_clock_gets_its_time(times, lose, code):
    assert (
        check(program=command_of(f"A batching.py {times}"), processes=2, lose=lose, timers=1 + lose).exit_code == code
    )


@sweep
def test_a_maelstrom_node_that_polls_may_wait_for_the_timer_of_another_thread():
    text = Path("batching.py").read_text().replace("time.time() + PERIOD", "[]").replace("time.time() > due", "due")
    timer = "__import__('threading').Timer(PERIOD, due.append, [1]).start()"
    Path("timed.py").write_text(text.replace("new.append(", f"{timer}; new.append("))
    assert check(program=command_of("A timed.py"), processes=2).holds


@sweep
@pytest.mark.parametrize(("kind", "timeout"), [("poll", 0), ("poll", 100), ("epoll", 0.1)])
def test_a_maelstrom_node_may_wait_with_an_object_that_polls(kind, timeout):
    if not hasattr(select, kind):
        pytest.skip(f"this system has no {kind}")
    text = (CASES.parent / "replicas" / "polling_node.py").read_text()
    text = text.replace("while True:", f"poller = select.{kind}()\npoller.register(0, select.POLLIN)\nwhile True:")
    Path("poller.py").write_text(text.replace("select.select([sys.stdin], [], [], 0)[0]", f"poller.poll({timeout})"))
    assert check(program=command_of("A poller.py"), processes=2).holds


@sweep
@pytest.mark.parametrize("mode", ["silent", "refuses", "raises", "counter", "topology"])
def test_a_maelstrom_node_of_another_workload_is_told_so(mode):
    assert "only Maelstrom's broadcast workload" in str(expect_failure(command_of(f"A echo.py {mode}")))


@sweep
def test_a_maelstrom_node_may_be_a_javascript_module():
    shutil.copy("gossip.js", "gossip.mjs")
    assert check(program=command_of("A gossip.mjs"), processes=2).holds


@sweep
def test_an_adapter_that_would_hide_repeats_is_refused_and_a_new_copy_works(capsys):
    adapter = Path("maelstrom.py")
    adapter.write_text(adapter.read_text().replace('{"watches-repeats"}', "set()"))
    command = ["check", "--program", command_of("A mael.py once"), "--processes", "2"]
    assert run(command) == 2 and "is outdated" in capsys.readouterr().err
    assert run(["node", "maelstrom"]) == 0
    adapter.write_text(capsys.readouterr().out)
    assert run(command) == 0


@sweep
def test_a_maelstrom_node_without_control_never_holds():
    result = check(program=f"{ADAPTER} {PYTHON} -S mael.py once", processes=2)
    assert result.exit_code == 3 and "threads and timers could not be controlled" in result


@needs_posix
@pytest.mark.parametrize(
    "change",
    [
        on_receive("import threading; threading.Timer(60, list).start()"),
        ("import sys\n", "import sys, select; select.select([0], [], [], 1e-3)\n"),
        pytest.param(("import sys\n", "import sys, threading; threading.Event().wait(1e-3)\n"), marks=sweep),
    ],
)
def test_real_timers_rule_out_holds(change):
    command = node(change).replace(" -S", "")
    result = check(program=command, processes=2, sends=1)
    assert result.exit_code == 3 and "sets real timers" in result


def test_a_bug_between_two_timeouts_is_found_and_replays():
    drops = 'import time; answer["delivered"] *= not 30 < time.time() - 1_800_000_000 < 3600'
    result = check(program=node(on_receive(drops)).replace(" -S", ""), processes=2, sends=1)
    assert violations(result) == {"Delivery": 2} and "90 seconds later" in result.trace.steps[-1].label
    assert replay(result.trace, RecordedProgram.of(result.trace.program)).same


def test_an_interval_ticks_many_times_in_a_jump_of_the_clock():
    Path("ticks.js").write_text("""let ticks, timer;
    require("readline").createInterface({ input: process.stdin }).on("line", (line) => {
      const { type, message, to = [], body } = JSON.parse(line);
      if (type === "init") [ticks, timer] = [0, (clearInterval(timer), setInterval(() => ticks++, 1000))];
      const packets = type === "send" ? to.map((to) => ({ to, body: message })) : [];
      console.log(JSON.stringify({ packets, delivered: body && ticks < 20 ? [body] : [] }));
    });""")
    assert violations(check(program=command_of("ticks.js"), processes=2, sends=1)) == {"Delivery": 2}


def test_an_uncontrolled_program_is_warned_about_and_may_use_the_time_in_its_inputs():
    assert "clock and random numbers were not controlled" in check(program=node(), sends=1).warnings[0]
    late = 'answer["clock"] = True; answer["delivered"] *= event["time"] < 1_800_000_002_000'
    result = check(program=node(on_receive(late)), processes=2, sends=1)
    assert violations(result) == {"Delivery": 2}


@pytest.mark.parametrize("field", ["seed", "from"])
def test_a_program_that_refuses_new_fields_still_works(field):
    strict = (
        "for line in sys.stdin:\n",
        f"for line in sys.stdin:\n    assert not ('time' in line and '{field}' in line)\n",
    )
    for command in (node(strict), node(strict).replace(" -S", "")):
        assert check(program=command, processes=2, sends=1).holds


@needs_posix
def test_control_keeps_the_users_own_customisation_modules_wrappers_and_subprocesses(monkeypatch):
    Path("lib").mkdir()
    Path("lib/sitecustomize.py").write_text("import builtins; builtins.customised = True")
    Path("uuid.py").write_text("mine = True")
    monkeypatch.setenv("PYTHONPATH", os.path.abspath("lib"))
    start = """import sys, subprocess, time, uuid, datetime
assert customised and uuid.mine and type(datetime.datetime.now()) is datetime.datetime
child = [sys.executable, "-c", "import os; print(os.urandom(9))"]
assert subprocess.check_output(child) != subprocess.check_output(child)
assert datetime.datetime.now().timestamp() // 1000 == time.time() // 1000 == 1_800_000
"""
    node(("import sys\n", start))
    result = check(program=["sh", "-c", f"{PYTHON} node.py; true"], processes=2, sends=1)
    assert result.holds and "starts other processes" in result.warnings[0]


def test_control_keeps_node_options(monkeypatch):
    Path("mine.js").write_text("globalThis.customised = true")
    Path("checked.js").write_text("customised; require('./plain.js')")
    monkeypatch.setenv("NODE_OPTIONS", "--require ./mine.js")
    assert check(program=command_of("checked.js random"), processes=2, sends=1).holds


DEDUPLICATING_NODE = """
import json, sys, time, uuid

for event in map(json.loads, sys.stdin):
    packets, delivered = [], []
    if event["type"] == "init":
        me, seen, count = event["me"], set(), 0
        life = {"uuid": lambda: uuid.uuid4().hex, "time": time.time, "none": lambda: uuid.uuid4() and 0}[sys.argv[1]]()
    elif event["type"] == "send":
        count += 1
        packets = [{"to": to, "body": [f"{me} {life} {count}", event["message"]]} for to in event["to"]]
    elif event["body"][0] not in seen:
        seen.add(event["body"][0])
        delivered = [event["body"][1]]
    print(json.dumps({"packets": packets, "delivered": delivered}), flush=True)
"""


@sweep
@pytest.mark.parametrize(("life", "code"), [("uuid", 3), ("time", 3), ("none", 11)])
def test_ids_that_repeat_only_because_a_restart_repeats_the_seed_and_the_time_are_no_violation(life, code):
    Path("dedup.py").write_text(DEDUPLICATING_NODE)
    bounds = {"processes": 2, "sends": 2, "crash": 1, "restart": 1, "timers": 0}
    result = check(program=f"{PYTHON} dedup.py {life}", property="Delivery", **bounds)
    assert result.exit_code == code, result
    assert ("a restarted process gets new random numbers" in " ".join(str(result).split())) == (code == 3)
