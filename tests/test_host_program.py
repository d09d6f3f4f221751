"""precede does no harm to the program around it. The oracle is the same program without precede."""

import ast
import json
import os
import re
import shutil
import subprocess
import sys
from collections import Counter
from pathlib import Path

import pytest

from tests.common.support.platforms import needs_posix

CASES = Path(__file__).parent / "cases/host"
IMPORTS = "import precede, precede.runtime, precede.models.ks; from precede import check, prove"
PROGRAMS = {  # with the number of their right answers: 119 of 122
    **{"01": 6, "02": 8, "03": 6, "04": 6, "05": 8, "06": 8, "07": 8, "08": 6, "09": 5, "10": 11},
    **{"11": 4, "12": 2, "13": 7, "14": 3, "15": 6, "16": 6, "17": 8, "18": 3, "19": 4, "20": 4},
}
RARER_PROGRAMS = {"a1": 0, "a2": 0, "a3": 3, "a4": 3, "a5": 2, "a6": 6, "a7": 3, "a8": 0}
REFUSALS = {"09": 2, "12": 1, "a1": 1, "a2": 1, "a8": 2}
"""These programs change an input of a module that they have imported."""


@pytest.fixture
def run(tmp_path):
    """A function that runs Python in a new copy of a case, and returns what it has printed."""

    def run_python(case, *arguments, writes_bytecode=False):
        shutil.rmtree(tmp_path / "host", ignore_errors=True)
        folder = shutil.copytree(CASES, tmp_path / "host")
        libraries = os.pathsep.join(filter(None, [str(folder / "site-packages"), os.environ.get("PYTHONPATH")]))
        variables = {"PYTHONPATH": libraries, "EXTRA": libraries, "TMPDIR": str(tmp_path), "PYTEST_ADDOPTS": ""}
        variables["PYTHONDONTWRITEBYTECODE"] = "" if writes_bytecode else "1"
        command = [sys.executable, *arguments]
        done = subprocess.run(command, cwd=folder / case, env=os.environ | variables, capture_output=True, text=True)
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout + done.stderr

    return run_python


@needs_posix
@pytest.mark.quick
def test_a_program_observes_the_same_with_and_without_precede(run):
    plain = json.loads(run("watched", "program.py", "", ""))
    assert plain["has lock"] and {"shop.py", "app.lock", "prices.json"} <= set(plain["opened"])
    assert json.loads(run("watched", "program.py", IMPORTS, "")) == plain


@needs_posix
@pytest.mark.every_change
@pytest.mark.slow
@pytest.mark.parametrize(
    "job",
    [
        "assert check('mine.py', sends=2, strict=False).holds",
        "import mine; assert check(mine.Mine, sends=2, strict=False).holds",
        "import mine; shop.SLACK = 1; assert check('mine.py').verdict == 'violated'",
        "assert check('../env/mine.py', sends=2, strict=False).holds",
        "assert prove('mine.py', property='CausalOrder').exit_code == 0",
        "precede.runtime.Core('mine.py:Mine', me=1, processes=3)",
    ],
    ids=["file", "class", "setting", "unrelated", "proof", "node"],
)
def test_a_job_opens_only_sources_and_touches_no_proxy(job, run):
    plain, beside = (json.loads(run("watched", "program.py", *code)) for code in (("", ""), (IMPORTS, job)))
    for observed in (plain, beside):
        observed["opened"] = [name for name in observed["opened"] if not name.endswith((".py", ".pyc"))]
    assert beside == plain


@pytest.mark.every_change
@pytest.mark.slow
def test_a_job_reads_no_module_that_the_model_does_not_import(run):
    job = "opened.clear(); check('../env/mine.py', sends=2, strict=False)"
    assert json.loads(run("watched", "program.py", IMPORTS, job))["opened"] == []


@needs_posix
@pytest.mark.slow
@pytest.mark.parametrize(
    "job",
    [
        "precede.explore('reader.py', sends=1, out='../explored')",
        "from precede.checker.core.loading import load_model; from precede.checker.spark import model_sources; "
        "packed = model_sources.pack_model('m', 'reader.py', load_model('reader.py'), ((), ()), is_remote=True); "
        "assert b'tea' in __import__('zlib').decompress(packed.archive)",
    ],
    ids=["explore", "spark"],
)
def test_a_child_process_reads_the_data_files_that_a_job_needs(job, run):
    write = "open('reader.py', 'w').write(open('../env/mine.py').read() + 'import prices')"
    write += "; open('prices.py', 'w').write('TEXT = open(\"prices.json\").read()'); import prices, precede"
    assert "prices.json" not in json.loads(run("watched", "program.py", write, f"opened.clear(); {job}"))["opened"]


@needs_posix
@pytest.mark.every_change
@pytest.mark.slow
@pytest.mark.parametrize(
    ("command", "counts"),
    [("app.py precede killed", "1 100"), ("app.py precede.runtime", "1 100 100"), ("job.py", "1 2")],
)
def test_a_database_keeps_its_committed_rows(command, counts, run):
    assert run("sqlite", *command.split()).split() == counts.split()


@pytest.mark.slow
@pytest.mark.parametrize(("case", "passed"), [("sqlite", 1), ("mock", 1), ("env", 2)])
def test_a_users_tests_pass_beside_the_plugin(case, passed, run):
    assert re.search(rf"^{passed} passed in", run(case, "-m", "pytest", "-q"), re.MULTILINE)


@pytest.mark.slow
def test_python_still_replaces_old_bytecode(run):
    program = """
import pathlib, subprocess, sys
for text in ("A = 1", "A = 22"):
    pathlib.Path("m.py").write_text(text)
    subprocess.run([sys.executable, "-c", "import precede, m"])
    print(hash(next(pathlib.Path("__pycache__").glob("m.*")).read_bytes()))
"""
    assert len(set(run("mock", "-c", program, writes_bytecode=True).split())) == 2


@pytest.mark.slow
def test_a_new_file_of_variables_counts(run):
    assert run("optional", "main.py").split() == ["holds", "violated"]


@pytest.mark.slow
@pytest.mark.parametrize("writes_bytecode", [False, True], ids=["source", "bytecode"])
@pytest.mark.parametrize("name", PROGRAMS | RARER_PROGRAMS)
def test_an_ordinary_program_gets_right_answers(name, writes_bytecode, run):
    script, count = ("programs.py", PROGRAMS[name]) if name in PROGRAMS else ("more_programs.py", RARER_PROGRAMS[name])
    output = run(".", script, sys.executable, name, writes_bytecode=writes_bytecode)
    total = Counter(ast.literal_eval(re.search(r"total (\{.*\})", output)[1]))
    assert total == Counter(right=count, refused=REFUSALS.get(name, 0))
    assert output.count("call importlib.reload(") == total["refused"]
