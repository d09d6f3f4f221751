"""Tests of `precede trace replay --pdb`, which drive pdb through a pipe or a terminal."""

import os
import re
import shutil
import signal
import subprocess
import sys
from pathlib import Path

import pytest

from precede.checker.cli import run
from tests.common.support.platforms import needs_posix

CASES = Path(__file__).parents[1] / "cases" / "failures"
REPLAY = [sys.executable, "-m", "precede", "trace", "replay"]
LEADER = ["l.json", "--model", "leader.py", "--pdb"]
HOOKS = '''\
from precede.models import Model, Packet, Step

def passed_on(method):
    import functools
    return functools.wraps(method)(lambda *arguments: method(*arguments))

class Mine(Model):
    direct = False

    def start(self, me, processes):
        return 0

    @passed_on
    def send(self, state, message):
        """Never sends."""
        print("in send")
        yield from ()

    def receive(self, state, packet):
        return None

    def internal(self, state):
        return None

    def optional(self, state):
        return Step(1) if state == 0 else None

    def recover(self, state):
        return 1 // (1 - state)
'''

pytestmark = pytest.mark.slow
stops = []


def note_stop():
    """Stands in for a debugger."""
    frame = sys._getframe(1)
    stops.append((frame.f_code.co_name, dict(frame.f_locals)))


@pytest.fixture(scope="module")
def traces(tmp_path_factory):
    folder = tmp_path_factory.mktemp("traces")
    shutil.copytree(CASES, folder, dirs_exist_ok=True)
    (folder / "hooks.py").write_text(HOOKS)
    with pytest.MonkeyPatch.context() as patch:
        patch.chdir(folder)
        assert run(["check", "leader.py", "--trace", "l.json"]) == 75
        assert run(["check", "to_keep.py", "--answer-limit", "0.2", "--trace", "k.json"]) == 75
        assert run(["check", "hooks.py", "--sends=1", "--crash=1", "--restart=1", "--trace", "h.json"]) == 75
        assert run(["check", "rst", "--sends=2", "--lose=1", "--trace", "lost.json"]) == 11
    return folder


@pytest.fixture(autouse=True)
def folder(traces, monkeypatch):
    monkeypatch.chdir(traces)
    monkeypatch.delenv("PYTHONBREAKPOINT", raising=False)
    monkeypatch.setattr(sys, "breakpointhook", note_stop)
    stops.clear()


def debug(arguments, commands):
    return subprocess.run([*REPLAY, *arguments], input=commands, capture_output=True, text=True, timeout=120)


def test_pdb_stops_once_at_the_first_line_of_the_failing_step():
    done = debug(LEADER, "p sorted(state['acks']), ack.sender\nc\n")
    assert re.findall(r"leader.py\((\d+)\)(\w+)", done.stdout) == [("32", "signal")]
    assert "(Pdb) ([1, 2], 3)\n" in done.stdout
    assert done.returncode == 75 and 'File "leader.py", line 37, in signal' in done.stdout


@pytest.mark.parametrize("commands", ["q\n", "", "restart\nq\n"], ids=["quit", "end of input", "restart"])
def test_pdb_can_be_left(commands):
    done = debug([*LEADER, "--step", "1"], commands)
    assert done.returncode == 0 and "leader.py(21)send()" in done.stdout
    assert done.stdout.endswith("you have left the debugger\n") and "Traceback" not in done.stderr


@pytest.mark.parametrize("command", ["n", "s", "r"])
def test_stepping_past_the_return_ends_the_command(command):
    done = debug([*LEADER, "--step", "1"], f"{command}\n" * 300)
    assert done.returncode == 0 and done.stdout.endswith("the call has returned\n")
    assert not re.search(r"^> .*checker.core", done.stdout, re.MULTILINE)


def test_time_in_the_debugger_does_not_count_but_an_endless_loop_does():
    commands = "p sum(1 for _ in range(8_000_000))\nn\np len(node.pending)\nc\n"
    done = debug(["k.json", "--model", "to_keep.py", "--pdb", "--answer-limit", "0.1"], commands)
    assert "(Pdb) 8000000\n" in done.stdout and "(Pdb) 2\n" in done.stdout
    assert done.returncode == 75 and "does not return" in done.stderr


@needs_posix
def test_ctrl_c_at_the_prompt_of_a_terminal_ends_the_command():
    pty = pytest.importorskip("pty")
    ours, theirs = pty.openpty()
    with subprocess.Popen(
        [*REPLAY, *LEADER], stdin=theirs, stdout=theirs, stderr=subprocess.PIPE, text=True,
        preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL),  # a background job ignores it
    ) as child:  # fmt: skip
        os.close(theirs)
        shown = b""
        while b"(Pdb)" not in shown:
            shown += os.read(ours, 1000)
        child.send_signal(signal.SIGINT)
        os.write(ours, b"\n")  # if the signal comes just before Python waits for input, Python sees it after the line
        errors = child.communicate(timeout=60)[1]
    os.close(ours)
    assert child.returncode == 130 and errors.endswith("precede: interrupted\n") and "Traceback" not in errors


@pytest.mark.parametrize(
    ("arguments", "code", "method"),
    [
        ([*LEADER, "--step", "0"], 0, "start"),
        ([*LEADER, "--step", "2"], 0, "receive"),
        (["lost.json", "--pdb", "--step", "1"], 0, "send"),
        (["h.json", "--model", "hooks.py", "--pdb", "--step", "1"], 0, "optional"),
        (["h.json", "--model", "hooks.py", "--pdb"], 75, "recover"),
    ],
)
def test_any_debugger_stops_in_the_method_of_the_step(arguments, code, method):
    assert run(["trace", "replay", *arguments]) == code
    assert [name for name, _ in stops] == [method]


def test_a_decorated_generator_stops_after_its_docstring_and_prints():
    Path("sends.py").write_text(HOOKS.replace("direct = False", 'direct, self_messages = False, "network"'))
    done = debug(["l.json", "--model", "sends.py", "--pdb", "--step", "1"], "c\n")
    assert '-> print("in send")\n(Pdb) in send\n' in done.stdout and "the model was changed" in done.stderr


@pytest.mark.parametrize(
    ("arguments", "line"),
    [
        (["lost.json", "--pdb"], "calls no method of the model"),
        ([*LEADER, "--step", "15"], "the trace has the steps 0 (the start) to 14"),
        (["l.json", "--pdb"], "give --model"),
        (["l.json", "--step", "1"], "--step says where --pdb stops"),
        ([*LEADER, "--expect-fixed"], "goes with none of"),
    ],
)
def test_a_step_without_a_call_or_a_mistake_gets_one_line(arguments, line, capsys):
    assert run(["trace", "replay", *arguments]) == 2
    [error] = capsys.readouterr().err.splitlines()
    assert line in error and not stops
