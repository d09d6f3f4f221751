"""Tests of what differs on macOS and Windows, on imitations of these (`tests/common/imitations`).

tests/test_emulators.py has the tests under Wine. No test runs on the real systems.
"""

import os
import subprocess
import sys
import tempfile
from pathlib import Path
from types import SimpleNamespace

import pytest

from precede.checker.cli import run
from precede.checker.core.loading import load_model
from precede.checker.core.loading.digest import model_digest
from precede.checker.programs.model import Program
from precede.checker.spark import session
from precede.checker.support import portable, shell
from precede.checker.support.clock import paused_for
from precede.checker.support.errors import EnvironmentProblem
from precede.checker.support.files import temporary_folder
from precede.checker.support.native import kernels
from precede.models.references import split_file_reference
from tests.common.support.platforms import needs_linux

ROOT = Path(__file__).parents[2]
LOG = ROOT / "tests/data/telemetry/harmless-redelivery.json"
COMMANDS = [
    (["check", "ks", "--time-limit", "600"], "holds for all runs"),
    (["check", "rst", "--sends", "2", "--fingerprints"], "484 distinct global states"),
    (["check", "mine.py:Mine", "--trace", "run.json"], "violated: CausalOrder"),
    (["audit", LOG], "holds: "),
]
"""Pairs of a command's arguments and a text that its output must contain."""
SLOW_COMMANDS = [
    (["demo"], "precede-demo.html"),
    (["claims", "RST", "--quick", "--check"], " 0 differences"),
    (["bench", "rst", "--sends", "2..2", "--engine", "states"], "484"),
    (["prove", "C-KS-T4"], "proved"),
]
SYSTEMS = ("macOS", "Windows")
MODEL = """\
import os
from precede.models.null import Null
class Mine(Null):
    claims = ('CausalOrder',)
    def send(self, state, message):
        {}
        return super().send(state, message)
"""


def run_python(system, folder, *arguments):
    environment = os.environ | {"PYTHONPATH": str(ROOT / "tests/common/imitations" / system.lower())}
    command = [sys.executable, *arguments]
    return subprocess.run(command, cwd=folder, env=environment, capture_output=True, text=True, timeout=600)


@pytest.fixture
def windows_shell(monkeypatch, tmp_path):
    monkeypatch.setattr(shell, "sys", SimpleNamespace(platform="win32"))
    monkeypatch.chdir(tmp_path)


@needs_linux
@pytest.mark.slow("macOS-quick")
@pytest.mark.parametrize(
    "commands", [COMMANDS, pytest.param(SLOW_COMMANDS, marks=pytest.mark.slow)], ids=["quick", "more"]
)
@pytest.mark.parametrize("system", SYSTEMS)
def test_the_main_commands_run(system, commands, tmp_path):
    (tmp_path / "mine.py").write_text(MODEL.format("pass"))
    for words, expected in commands:
        ended = run_python(system, tmp_path, "-m", "precede", *words)
        assert expected in ended.stdout and "Error" not in ended.stderr, (words, ended.stdout, ended.stderr)


@needs_linux
def test_precede_takes_the_imitation_for_macos(tmp_path):
    program = "from precede.checker.support.portable import *; print(can_fork(), max_rss_to_bytes(1))"
    assert run_python("macOS", tmp_path, "-c", program).stdout == "False 1\n"


@needs_linux
def test_the_runtime_is_imported_without_the_modules_that_windows_lacks(tmp_path):
    ended = run_python("Windows", tmp_path, "-c", "from precede.runtime import connect")
    assert (ended.returncode, ended.stderr) == (0, "")


@needs_linux
@pytest.mark.slow
@pytest.mark.parametrize("statement", ["os._exit(0)", "os.execlp('true', 'true')"])
@pytest.mark.parametrize("system", SYSTEMS)
def test_a_model_that_ends_python_does_not_get_exit_code_0(system, statement, tmp_path):
    (tmp_path / "mine.py").write_text(MODEL.format(statement))
    ended = run_python(system, tmp_path, "-m", "precede", "check", "mine.py:Mine")
    assert (ended.returncode, ended.stdout, ended.stderr.count("\n")) == (75, "", 1)
    assert "before the command was done" in ended.stderr


@needs_linux
@pytest.mark.slow
@pytest.mark.parametrize(
    ("limits", "code", "text"),
    [("--answer-limit 0.3", 75, "0.3 s"), ("--answer-limit 900 --time-limit 0.5", 3, "0.5 s was reached")],
    ids=["answer limit", "time limit"],
)
def test_without_timers_a_model_that_never_returns_is_stopped(limits, code, text, tmp_path):
    (tmp_path / "mine.py").write_text(MODEL.format("while message: pass"))
    ended = run_python("Windows", tmp_path, "-m", "precede", "check", "mine.py:Mine", *limits.split())
    assert ended.returncode == code and text in " ".join((ended.stdout + ended.stderr).split())


@needs_linux
def test_without_timers_short_blocks_do_not_put_off_an_enclosing_poll(tmp_path):
    program = """
import time
from precede.checker.support.signals import deadline, every_cpu_seconds
polls, alarms = [], []
with deadline(alarms.append) as limit:
    limit.set(0.02)
with deadline(alarms.append), every_cpu_seconds(0.02, polls.append):
    while len(polls) < 3 and time.process_time() < 5:
        with every_cpu_seconds(100, print):
            pass
        sum(range(10_000))
print(len(polls), len(alarms))
"""
    assert run_python("Windows", tmp_path, "-c", program).stdout.splitlines()[-1] == "3 0"


@needs_linux
@pytest.mark.slow
def test_without_llvmlite_the_commands_work_and_say_what_is_slower(tmp_path):
    program = """
import importlib.metadata, sys
sys.modules["llvmlite"] = None
installed = importlib.metadata.version
importlib.metadata.version = lambda name: installed(name.replace("llvmlite", "no-such-package"))
from precede.__main__ import main
main()
"""
    for words in ("claims RST --quick --check", "bench rst --sends 2..2", "check rst --sends 2 --engine states"):
        ended = run_python("macOS", tmp_path, "-c", program, *words.split())
        assert ended.returncode == 0, ended.stderr
    assert ended.stderr.count("\n") == 1 and "plain Python: the same results, but slower" in ended.stderr


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        (r"C:\My Work\clocks.py", (r"C:\My Work\clocks.py", "")),
        (r"C:\My Work\clocks.py:Clocks", (r"C:\My Work\clocks.py", "Clocks")),
        ("C:/code/clocks.py:Clocks", ("C:/code/clocks.py", "Clocks")),
        ("C:clocks.py", ("C:clocks.py", "")),
        (r"C:\My Work\Purse.tla", None),
        ("clocks.py:", ("clocks.py", "")),
        ("ks", None),
    ],
)
def test_a_drive_letter_belongs_to_the_path(text, expected):
    assert split_file_reference(text) == expected


@pytest.mark.parametrize(
    ("word", "quoted"),
    [
        (r"C:\code\clocks.py:Clocks", r"C:\code\clocks.py:Clocks"),
        (r"C:\My Work\it's.py", '"C:\\My Work\\it\'s.py"'),
        ("1,2;2,3", '"1,2;2,3"'),
        ("", '""'),
        ("C:\\My Work\\", r'"C:\My Work\\"'),
        ('node "a & b.js"', '"node ""a & b.js"""'),
    ],
)
def test_windows_gets_double_quotes(windows_shell, word, quoted):
    assert shell.format_command(word) == quoted


def test_on_windows_advice_and_commands_need_no_posix_shell(windows_shell, capsys):
    assert shell.format_redirection("node a.js", "my inputs") == 'type "my inputs" | node a.js'
    assert run(["check", "bss", "--dests", "groups"]) == 2
    assert '--groups "1,2;2,3"' in capsys.readouterr().err
    trace = "a trace file with so long a name that the commands below the run would not fit into a line.json"
    assert run(["check", "null", "--sends", "2", "--trace", trace]) == 12
    assert f'  precede trace html "{trace}" --open' in capsys.readouterr().out.splitlines()


def test_line_ends_change_no_digest(tmp_path):
    file, digests = tmp_path / "mine.py", []
    for line_end in ("\n", "\r\n"):
        file.write_text(MODEL.format("pass"), newline=line_end)
        model = load_model(str(file)).model
        digests.append((model_digest(model), Program(f'python "{file}"').digest))
    assert digests[0] == digests[1]


def test_a_folder_that_cannot_be_deleted_loses_no_result(monkeypatch, tmp_path):
    def refuse(*arguments, **options):
        raise PermissionError(13, "The process cannot access the file because it is being used by another process")

    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))
    with monkeypatch.context() as patches, temporary_folder() as folder:
        patches.setattr(os, "rmdir", refuse)
    assert [Path(folder)] == [*tmp_path.iterdir()]


def test_every_temporary_folder_is_of_that_kind():
    sources = (ROOT / "checker").rglob("*.py")
    assert [path.name for path in sources if b"TemporaryDirectory" in path.read_bytes()] == ["files.py"]


def test_on_windows_spark_is_refused_before_java_starts(monkeypatch):
    monkeypatch.setattr(session, "sys", SimpleNamespace(platform="win32"))
    monkeypatch.delenv("HADOOP_HOME", raising=False)
    with pytest.raises(EnvironmentProblem, match="run precede in WSL"):
        session._launch_java({}, 2)


@needs_linux
def test_memory_is_measured_without_the_proc_folder(monkeypatch, tmp_path):
    with_it = portable.current_memory()
    monkeypatch.setattr(portable, "Path", lambda name: tmp_path / "missing")
    assert portable.current_memory() == pytest.approx(with_it, rel=0.25)


@needs_linux
@pytest.mark.slow
def test_elsewhere_a_test_is_skipped_only_for_what_the_system_lacks(tmp_path):
    bodies = ("os.sched_getaffinity(0)", "open('/proc/self/stat')", "open('missing')", "portable.no_such_function()")
    tests = "".join(f"def test_{number}():\n    {body}\n" for number, body in enumerate(bodies))
    (tmp_path / "test_some.py").write_text(f"import os\nfrom precede.checker.support import portable\n{tests}")
    program = (
        f"import sys, pytest; sys.path.append({str(ROOT)!r}); pytest.main(['-p', 'tests.common.support.platforms'])"
    )
    assert "2 failed, 2 skipped" in run_python("macOS", tmp_path, "-c", program).stdout


def test_a_slow_start_of_llvm_is_not_taken_for_a_stuck_model(monkeypatch):
    def start_llvm():
        pauses.append(paused_for())
        raise TimeoutError

    pauses = []
    monkeypatch.setattr(kernels, "MODE", "native")
    monkeypatch.setattr(kernels, "_llvm_failure", None)
    monkeypatch.setattr(kernels, "start_llvm", start_llvm)
    with pytest.raises(TimeoutError):
        kernels._provide_entry(None, (), ())
    assert pauses == ["the start of LLVM"]
