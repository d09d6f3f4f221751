"""Tests of the promise to programs: what the manual of the last release shows keeps working."""

import re
import runpy
import subprocess
import sys
from pathlib import Path
from unittest.mock import patch

import pytest

ROOT = Path(__file__).parents[1]
SCRIPT = ROOT / ".ci" / "compare_answers.py"
COMPARISON = runpy.run_path(str(SCRIPT))
RELEASED = {"exit code": 12, "json": {"depth": 3, "kept": 0, "stopped": "why", "steps": [{"process": 1}]}}
"""An answer of the last release, whose manual shows each field but `kept`."""


def answer(exit_code=12, without=None, **fields):
    document = {name: value for name, value in (RELEASED["json"] | fields).items() if name != without}
    return {"exit code": exit_code, "json": document}


@pytest.mark.parametrize(
    ("now", "broken"),
    [
        (answer(depth=4, stopped=None, added=1, steps=[]), []),
        (answer(depth=None), []),
        (answer(without="kept"), []),
        (answer(exit_code=2), ["/exit code"]),
        (answer(without="stopped"), ["/json/stopped"]),
        (answer(steps=[{}, {"process": 1}]), ["/json/steps[]/process"]),
        ({"exit code": 12, "json": None}, ["/json"]),
    ],
)
def test_only_another_exit_code_or_a_lost_field_of_the_manual_breaks_the_promise(now, broken):
    assert [each.path for each in COMPARISON["find_breaks"](RELEASED, now)] == broken


@pytest.mark.slow
def test_an_intended_break_excuses_only_its_own_command_or_part():
    def exit_code(command):
        return COMPARISON["report_breaks"]({command: RELEASED}, {command: answer(exit_code=2)})

    intended = COMPARISON["INTENDED_BREAKS"]
    assert {key.partition(" /")[0] for key in intended} <= set(COMPARISON["list_promised_commands"]())
    with patch.dict(intended, {"whole": "why", "part /exit code": "why", "other /json/depth": "why"}):
        assert [exit_code(command) for command in ("whole", "part", "other", "list")] == [0, 0, 1, 1]


def test_the_last_release_is_the_one_below_the_current_version_in_the_changelog():
    file = f"{COMPARISON['LAST_RELEASE']}:checker/support/version.py"
    source = subprocess.check_output(["git", "show", file], cwd=ROOT, text=True)
    previous = re.findall(r"^## (\d+\.\d+)", (ROOT / "CHANGELOG.md").read_text(), re.MULTILINE)[1]
    assert f'VERSION = "{previous}.' in source


@pytest.mark.slow
def test_a_lost_flag_keyword_or_import_path_breaks_the_promise():
    worker = runpy.run_path(str(SCRIPT.with_name("answers.py")))
    for command, *path in [("flags trace", "export", "--to"), ("import precede", "check", "sends")]:
        before, after = worker["compute_answer"](command), worker["compute_answer"](command)
        del after["names"][path[0]][path[1]]
        assert [each.path for each in COMPARISON["find_breaks"](before, after)] == ["/".join(["/names", *path])]
        gone = worker["compute_answer"](f"{command}_gone")
        assert "/names" in [each.path for each in COMPARISON["find_breaks"](before, gone)]


def test_of_a_module_without_public_names_only_those_in_the_manual_must_stay():
    before = {"defined": {"export_claims": {}, "claim_queries": {}}}
    assert [each.path for each in COMPARISON["find_breaks"](before, {"defined": {}})] == ["/defined/export_claims"]


def test_a_python_program_must_print_the_same():
    before, after = ({"exit code": 0, "standard output": verdict} for verdict in ("violated", "holds"))
    assert [each.path for each in COMPARISON["find_breaks"](before, after)] == ["/standard output"]


@pytest.mark.slow
@pytest.mark.release_only
def test_the_commands_of_the_latest_release_keep_their_exit_codes_and_fields():
    done = subprocess.run([sys.executable, SCRIPT, "--promise"], capture_output=True, text=True)
    assert done.returncode == 0, done.stdout + done.stderr
