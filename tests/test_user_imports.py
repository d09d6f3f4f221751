"""precede checks the program that Python would run. Each test runs a user's project from `cases/imports`."""

import json
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

CASES = Path(__file__).parent / "cases/imports"
HABITS = {
    "version": "holds",
    "same-name": "holds",
    "model-named-as-package": "holds",
    "types": "holds",
    "logging": "holds",
    "resources": "holds",
    "shared-logger": "holds",
    "shared-random": "holds",
    "shared-memo": "holds",
    "shared-lru": "holds",
    "shared-flag": "holds",
    "shared-types": "holds",
    "collect": "holds | {0, 1}",
    "heavy": "holds | growth: False",
    "results-file": repr("1 holds\n2 holds\n"),
    "start-method": "holds | holds",
    "pickled-setting": "violated",
    "pickled-cache": "holds",
    "pool": "['holds', 'violated']",
    "threads": str(["h", "v"] * 6),
    "venv-inside": "library imported | holds | violated",
}


@pytest.fixture
def run(tmp_path):
    """A function that runs Python in a copy of a case, as after `pip install -e .`, and returns the printed lines."""

    def run_python(case, arguments, exit_code=0):
        folder = shutil.copytree(CASES / case, tmp_path / case)
        path = os.pathsep.join(filter(None, [str(folder / "src"), os.environ.get("PYTHONPATH")]))
        variables = {"PYTHONPATH": path, "IPYTHONDIR": str(tmp_path), "PYTHONDONTWRITEBYTECODE": "1"}
        command = [sys.executable, *arguments.split()]
        done = subprocess.run(command, cwd=folder, env=os.environ | variables, capture_output=True, text=True)
        assert done.returncode == exit_code, done.stdout + done.stderr
        return done.stdout.splitlines()

    return run_python


@pytest.mark.parametrize(
    "command",
    [
        pytest.param("check mine.py:Mine --property props.py:empty_header", id="check", marks=pytest.mark.quick),
        pytest.param("prove mine.py:Mine", id="prove", marks=pytest.mark.slow),
        pytest.param("explore mine.py --sends 2 --out ex", id="explore", marks=pytest.mark.slow),
    ],
)
def test_a_property_that_imports_the_models_file_gets_its_types(command, run):
    run("identity", f"-m precede {command} --property props.py:never_later", exit_code=12)


@pytest.mark.slow
def test_objects_and_named_files_share_their_types(run):
    assert [line.split()[-1] for line in run("identity", "four_ways.py")] == ["violated"] * 4


@pytest.mark.quick
def test_each_kind_of_setting_reaches_a_named_file_without_a_warning(run):
    assert [line.split()[-2:] for line in run("sweep", "sweep.py")] == [["holds", "[]"]] + [["violated", "[]"]] * 6


@pytest.mark.slow
def test_an_edit_under_autoreload_is_checked_and_stays(run):
    assert run("autoreload", "notebook.py") == [
        "before the edit: holds",
        "reloaded: any | verdict: violated | afterwards: any",
        "again: violated | as a file: violated",
    ]


@pytest.mark.slow
def test_a_long_check_does_not_look_like_an_edit(run):
    assert run("project", "twice.py") == ["holds", "the caller's function has its own code: True", "violated"]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("options", "passed"),
    [("", 15), ("-n 2", 15), ("-k not(setting)and(not(test_holds))and(not(of_file))", 12)],
    ids=["all", "parallel", "selected"],
)
def test_a_users_tests_pass_in_any_selection(options, passed, run):
    assert f"{passed} passed" in run("project", f"-m pytest {options}")[-1]


@pytest.mark.slow
@pytest.mark.parametrize("habit", HABITS)
def test_a_habit_works_as_in_plain_python(habit, run):
    assert run("habits", f"habits.py {habit}") == [f"{habit}: {HABITS[habit]}"]


@pytest.mark.slow
def test_coverage_measures_a_module_that_the_model_imports(run):
    (line,) = run("habits", "habits.py coverage")
    assert line.startswith("coverage: holds | ")
    assert line.endswith("('config', [])]")


@pytest.mark.parametrize("autoreload", ["off", "all"])
@pytest.mark.parametrize(
    "jobs",
    [
        pytest.param("check property", id="checks", marks=pytest.mark.slow),
        pytest.param(
            "check property explore audit replay prove tlc study",
            id="jobs",
            marks=[pytest.mark.external, pytest.mark.release_only],
        ),
    ],
)
def test_a_session_answers_as_a_new_process_after_each_edit(jobs, autoreload, run, tmp_path):
    run("project", f"edits.py {autoreload} {jobs}")
    text = (tmp_path / "project/rounds.json").read_text().replace(f"{tmp_path}/project/", "")
    rounds = dict(enumerate(json.loads(text), 1))
    # Where the files do not load, the session's reload fails too, and the refusal stays.
    broken = [number for number, one in rounds.items() if one["named"] != one["fresh"]]
    assert broken == [13, 15, 18]
    assert all(rounds[number]["fresh"]["check"].startswith("SpecificationError") for number in broken)
    assert all("importlib.reload(" in rounds[number]["named"]["check"] for number in broken)
    assert re.search(r"rules\.py, line 4\b.*SyntaxError", rounds[13]["fresh"]["check"])
    assert rounds[20]["named"]["check"] == "holds", "a relative import"
    # The false property is a lambda that uses the session's `Kind`, whose file is first edited in round 11.
    mixed = [one["mixed"] for one in rounds.values()]
    assert mixed[:10] == ["violated"] * 10
    assert "holds" not in mixed


COMPUTED_NAME = 'import os, pathlib\nSLACK = int(pathlib.Path(os.environ["EXTRA"]).read_text())'
EDIT_OF_DATA = """
import pathlib
import config, precede
print(precede.check("mine.py", sends=2, strict=False).verdict)
pathlib.Path("extra").write_text("1")
precede.check("mine.py", sends=2, strict=False)
"""


@pytest.mark.slow
def test_an_edit_of_a_file_with_a_computed_name_is_refused(tmp_path, monkeypatch):
    monkeypatch.setenv("EXTRA", "extra")
    folder = shutil.copytree(CASES / "sweep", tmp_path / "sweep")
    (folder / "config.py").write_text((folder / "config.py").read_text() + COMPUTED_NAME)
    (folder / "extra").write_text("0")
    done = subprocess.run([sys.executable, "-c", EDIT_OF_DATA], cwd=folder, text=True, capture_output=True)
    assert done.stdout == "holds\n" and "older than a change of extra: call importlib.reload(config)" in done.stderr
