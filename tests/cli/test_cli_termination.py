"""Tests of how a command ends when a user's model raises, exits or never returns.

The command must print a one-line error and exit with a nonzero code, and a single signal must stop it.
"""

import os
import signal
import subprocess
import sys
import time

import pytest

from precede.checker.cli import run
from tests.common.support.platforms import needs_posix

MODEL = """
import os
from dataclasses import dataclass
from precede.models import Model, Packet, Step

WHERE, HOW = os.environ["WHERE"], os.environ["HOW"]

def end(where):
    if where == WHERE:
        exec(HOW)

end("the file")

@dataclass(frozen=True)
class Mine(Model):
    load = "unicast"
    def start(self, me, processes):
        end("start")
        return me, 0
    def send(self, state, message):
        end("send")
        return Step(state, tuple(Packet(message.sender, d, message, 0) for d in message.dests))
    def receive(self, state, packet):
        end("receive")
        return Step((state[0], state[1] + 1), delivered=(packet.message,))
    def control_units(self, packet):
        end("control_units")
        return 1

def fine(state):
    end("fine")
    return True
"""
INFINITE_LOOP = "while True: pass"


@pytest.fixture
def ending(tmp_path, monkeypatch):
    """A factory of models that run the statement `how` at the location `where`."""

    def make(where, how):
        monkeypatch.setenv("WHERE", where)
        monkeypatch.setenv("HOW", how)
        path = tmp_path / f"{where}.py"
        path.write_text(f"{MODEL}\nHOW = {how!r}\n")
        return f"{path}:Mine"

    return make


def start_command(*arguments):
    command = [sys.executable, "-m", "precede", *arguments]
    return subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)


@pytest.mark.parametrize("engine", ["histories", "states"])
@pytest.mark.parametrize("where", ["start", "send", "receive"])
@pytest.mark.parametrize("error", ["GeneratorExit", "SystemExit(0)", "KeyboardInterrupt", "BaseException('own')"])
def test_any_exception_of_a_model_is_a_one_line_error(ending, capsys, engine, where, error):
    model = ending(where, f"raise {error}")
    before = signal.signal(signal.SIGINT, lambda *_: None)  # as at the command line
    try:
        assert run(["check", model, "--sends", "1", "--engine", engine]) == 75
    finally:
        signal.signal(signal.SIGINT, before)
    out, err = capsys.readouterr()
    assert out.startswith(f"Mine.{where} raised ") and f", in {where}\n" in out
    assert ("\nthe model fails" in out) == (where != "start")  # the run that leads to the call
    assert err.count("\n") == 1
    assert f"Mine.{where} raised {error.split('(')[0]}" in err


@pytest.mark.parametrize(("where", "code"), [("the file", 150), ("fine", 76), ("control_units", 75)])
def test_a_generator_exit_anywhere_else_is_one_line(ending, capsys, where, code):
    model = ending(where, "raise GeneratorExit")
    given = ["--property", model.replace("Mine", "fine")] if where == "fine" else []
    mode = ["--sizes"] if where == "control_units" else []
    assert run(["check", model, "--sends", "1", *mode, *given]) == code
    assert capsys.readouterr().err.count("\n") == 1


@pytest.mark.parametrize("method", ["__hash__", "__eq__", "__repr__"])
def test_an_exception_in_hash_eq_or_repr_is_harmless(tmp_path, capsys, method):
    """States need not be hashable, the checker never calls a user's `__eq__`, and it tolerates a failing `__repr__`.
    The models get the verdict of their base class `Null`, which violates causal order (exit code 12)."""
    path = tmp_path / f"{method}.py"
    path.write_text(
        "from precede.models.null import Null\n"
        "class Value:\n"
        "    j = 1\n"
        "    def __eq__(self, other): return isinstance(other, Value)\n"
        "    def __hash__(self): return 1\n"
        "    def __repr__(self): return 'Value()'\n"
        f"    def {method}(self, *_): raise GeneratorExit\n"
        "class Mine(Null):\n"
        "    def start(self, me, processes): return Value()\n"
        "    def send(self, state, message):\n"
        "        step = super().send(state, message)\n"
        "        return step._replace(packets=tuple(p._replace(sender=message.sender) for p in step.packets))\n"
    )
    assert run(["check", f"{path}:Mine", "--sends", "2", "--property", "CausalOrder"]) == 12
    assert capsys.readouterr().err == ""


def test_compare_blames_an_error_on_the_model_that_raised_it(ending, capsys):
    assert run(["compare", ending("receive", "1 / 0"), "rst", "--sends", "1"]) == 75
    err = capsys.readouterr().err
    assert err.startswith("precede: Mine.receive raised ZeroDivisionError") and err.count("raised") == 1


@pytest.mark.slow
@pytest.mark.parametrize(
    ("where", "how", "says"),
    [
        ("receive", "os._exit(0)", "exit status 0"),
        ("the file", "os._exit(12)", "exit status 12"),
        ("start", "os.execv('/bin/true', ['true'])", "exit status 0"),
        ("fine", "os.abort()", "signal SIGABRT"),
    ],
)
def test_a_model_that_ends_python_does_not_decide_the_exit_code(ending, where, how, says):
    model = ending(where, how)
    command = start_command("check", model, "--sends", "1", "--property", model.replace("Mine", "fine"))
    out, err = command.communicate(timeout=60)
    assert (command.returncode, out) == (75, "")
    assert err.count("\n") == 1 and f"Python ended with {says} before the command was done" in err


def test_a_model_that_returns_gets_the_normal_exit_code(ending):
    command = start_command("check", ending("nowhere", ""), "--sends", "1", "--no-strict")
    assert "holds" in command.communicate(timeout=60)[0]
    assert command.returncode == 0


@needs_posix
@pytest.mark.slow
@pytest.mark.parametrize(("where", "number"), [("start", signal.SIGTERM), ("receive", signal.SIGINT)])
def test_one_signal_ends_a_model_that_never_returns(ending, tmp_path, where, number):
    marker_file = tmp_path / "there"
    model = ending(where, f"open({str(marker_file)!r}, 'w').close()\n{INFINITE_LOOP}")
    command = start_command("check", model, "--sends", "1", "--no-strict")  # else a sample may touch the marker first
    _wait_for(marker_file)
    command.send_signal(number)
    out, err = command.communicate(timeout=60)
    if where == "start":
        assert (command.returncode, out) == (75, "") and err.endswith(":Mine: start does not return\n")
    else:
        assert command.returncode == 3 and "the last call of the model was broken off" in out


@pytest.mark.slow
@pytest.mark.parametrize("engine", ["histories", "states"])
def test_the_time_limit_ends_a_model_that_never_starts(ending, capsys, engine):
    assert run(["check", ending("start", INFINITE_LOOP), "--engine", engine, "--time-limit", "0.1"]) == 75
    assert capsys.readouterr().err.endswith(":Mine: start does not return\n")


SHORT_GRACE_SCRIPT = """
from precede.checker.cli import main, supervisor
supervisor.PING_TIMEOUT = supervisor.PING_TIMEOUT_AFTER_LIMIT = 0.5
main()
"""


@pytest.mark.slow
@pytest.mark.parametrize("way", ["signal", "time limit"])
def test_native_code_that_never_returns_is_ended_with_the_command(ending, tmp_path, way):
    marker_file = tmp_path / "there"
    model = ending("receive", f"import itertools; open({str(marker_file)!r}, 'w').close(); max(itertools.repeat(0))")
    limit = ["--time-limit", "5"] if way == "time limit" else []
    command = [sys.executable, "-c", SHORT_GRACE_SCRIPT, "check", model, "--sends", "1", "--no-strict", *limit]
    process = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
    _wait_for(marker_file)
    if way == "signal":
        process.terminate()
    assert process.communicate(timeout=60)[1].endswith("could only be ended together with the command\n")
    assert process.returncode == 75


@needs_posix
def test_no_child_process_survives_a_killed_command(ending, tmp_path):
    pid_file = tmp_path / "there"
    command = start_command(
        "check", ending("start", f"open({str(pid_file)!r}, 'w').write(str(os.getpid()))\n{INFINITE_LOOP}")
    )
    _wait_for(pid_file)
    command.kill()
    assert command.wait(timeout=20) == -signal.SIGKILL
    deadline = time.monotonic() + 10
    while _is_running(int(pid_file.read_text())) and time.monotonic() < deadline:
        time.sleep(0.05)
    assert not _is_running(int(pid_file.read_text()))
    command.communicate(timeout=20)  # closes the pipes


def _wait_for(path):
    deadline = time.monotonic() + 60
    while not path.exists() and time.monotonic() < deadline:
        time.sleep(0.05)
    time.sleep(0.1)


def _is_running(process):
    try:
        os.kill(process, 0)
    except ProcessLookupError:
        return False
    with open(f"/proc/{process}/stat") as stat:
        return stat.read().rsplit(")", 1)[1].split()[0] != "Z"
