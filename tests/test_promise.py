"""Tests of the promise to programs: the exit codes of the last two releases stay, and so does each JSON field."""

import runpy
import subprocess
import sys
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[1]
SCRIPT = ROOT / ".ci" / "compare_answers.py"
COMPARISON = runpy.run_path(str(SCRIPT))
RELEASED = {"exit code": 12, "json": {"depth": 3, "seconds": 0.1, "orbits": None, "stopped": "why", "runs": [{"n": 1}]}}


def answer(exit_code=12, without=None, **fields):
    document = {name: value for name, value in (RELEASED["json"] | fields).items() if name != without}
    return {"exit code": exit_code, "json": document}


@pytest.mark.parametrize(
    ("now", "broken"),
    [
        (answer(depth=4, orbits=2, stopped=None, added=1, runs=[]), []),
        (answer(exit_code=2), ["/exit code"]),
        (answer(depth=None), ["/json/depth"]),
        (answer(seconds=None), ["/json/seconds"]),
        (answer(without="orbits"), ["/json/orbits"]),
        (answer(without="stopped"), ["/json/stopped"]),
        (answer(runs=[{}, {"n": 1}]), ["/json/runs[]/n"]),
        ({"exit code": 12, "json": None}, ["/json"]),
    ],
)
def test_only_another_exit_code_or_a_lost_field_breaks_the_promise(now, broken):
    assert [each.path for each in COMPARISON["find_breaks"](RELEASED, now)] == broken


def test_a_correction_excuses_only_its_own_command_and_release():
    def exit_code(release, command):
        return COMPARISON["report_breaks"](release, {command: RELEASED}, {command: answer(exit_code=2)})

    for release, command in COMPARISON["CORRECTED"]:
        assert command in COMPARISON["list_promised_commands"]()
        assert (exit_code(release, command), exit_code("other", command), exit_code(release, "list")) == (0, 1, 1)


def test_a_python_program_must_print_the_same():
    before, after = ({"exit code": 0, "standard output": verdict} for verdict in ("violated", "holds"))
    assert [each.path for each in COMPARISON["find_breaks"](before, after)] == ["/standard output"]


@pytest.mark.slow
@pytest.mark.release_only
def test_a_python_program_shows_that_0_13_ignored_a_setting(tmp_path, monkeypatch, capsys):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))
    collect_answers = runpy.run_path(str(SCRIPT))["collect_answers"]
    commands = ["python tests/cases/promise/run_setting.py"]
    before, after = (collect_answers(release, commands) for release in ("2b086250", "5302a803"))
    assert COMPARISON["report_breaks"]("2b086250", before, after) == 1
    assert "-1 violated\n    +1 holds" in capsys.readouterr().out


@pytest.mark.slow
@pytest.mark.release_only
def test_the_commands_of_the_latest_release_keep_their_exit_codes_and_fields():
    done = subprocess.run([sys.executable, SCRIPT, "--promise"], capture_output=True, text=True)
    assert done.returncode == 0, done.stdout + done.stderr
