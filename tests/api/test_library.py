"""precede as a library: it neither prints nor exits, does not load Click, needs no home, and works from threads."""

import ast
import os
import re
import subprocess
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from inspect import signature
from pathlib import Path

import pytest

from precede import check, prove
from precede.checker.cli import cli
from precede.checker.core.loading.prints import redirect_stdout_to_stderr
from precede.checker.support.files import write_text

CHECKER = Path(__file__).parents[2] / "checker"
PROGRAMS = (
    "replicas/wrappers/", "cli/", "entrance/__main__.py", "programs/examples/", "/readers/regex_process.py",
    "live/member.py",
)  # fmt: skip
"""Path fragments of the files that are programs, and so may print. The last two are child processes that reply on their
standard output."""
FORBIDDEN = {"print", "exit", "quit", "SystemExit", "sys.exit", "sys.stdout.write", "sys.stderr.write", "make_console"}


def find_offences(tree):
    """Yield imports of Click and calls that print or exit, except in the entry point of a script."""
    for statement in tree.body:
        is_entry = isinstance(statement, ast.If) and ast.unparse(statement.test) == "__name__ == '__main__'"
        if is_entry or getattr(statement, "name", "") == "main":
            continue
        for node in ast.walk(statement):
            if isinstance(node, ast.Import | ast.ImportFrom):
                modules = [node.module or ""] if isinstance(node, ast.ImportFrom) else [a.name for a in node.names]
                yield from (module for module in modules if module.partition(".")[0] == "click")
            elif isinstance(node, ast.Call) and ast.unparse(node.func) in FORBIDDEN:
                yield ast.unparse(node.func)


def test_no_library_function_prints_exits_or_imports_click():
    assert len(list(find_offences(ast.parse("import click\ndef f(): print(); raise SystemExit(1)")))) == 3
    sources = {path.relative_to(CHECKER).as_posix(): path.read_text() for path in CHECKER.rglob("*.py")}
    library = {name: text for name, text in sources.items() if not any(part in name for part in PROGRAMS)}
    suspect = re.compile(r"click|sys\.std|(\bprint|[eE]xit|quit|console)\(")  # parsing all would take seconds
    trees = {name: ast.parse(text) for name, text in library.items() if suspect.search(text)}
    assert [(name, what) for name, tree in trees.items() for what in find_offences(tree)] == []


HOMELESS = """
import pwd, sys
def no_entry(uid): raise KeyError(uid)
pwd.getpwuid = no_entry
from precede import check, prove, read_trace
assert check("rst", sends=2, reading="RST-1b", trace="run.json").exit_code == 12 and read_trace("run.json").steps
assert "click" not in sys.modules
"""
"""A program that calls `check` as a user without a home folder."""


@pytest.mark.slow
def test_check_is_silent_and_needs_neither_a_home_nor_click(tmp_path):
    environment = {name: value for name, value in os.environ.items() if name not in ("HOME", "XDG_CACHE_HOME")}
    done = subprocess.run([sys.executable, "-c", HOMELESS], env=environment, cwd=tmp_path, capture_output=True)
    assert (done.returncode, done.stdout, done.stderr) == (0, b"", b"")
    assert [path.name for path in tmp_path.iterdir()] == ["run.json"]


def test_prove_has_every_option_of_the_command_for_models():
    flags = {each.opts[-1].lstrip("-").replace("-", "_") for each in cli.commands["prove"].params if each.expose_value}
    assert flags - {"ids", "json", "condition_limit", "traces"} == set(signature(prove).parameters) - {"model"}


def summarise(result):
    fields = ("verdict", "exit_code", "stopped", "distinct_states", "labels", "rounds", "packets", "invariant")
    return [result.json.get(name) for name in fields], result.trace and len(result.trace.steps)


@pytest.mark.parametrize(
    ("function", "options"),
    [
        (check, {"engine": "histories"}),
        (check, {"engine": "states", "time_limit": 1000}),
        (check, {"engine": "z3", "steps": 4, "time_limit": 1000}),
        (check, {"search": "directed", "runs": 50}),
        (check, {"search": "random", "walks": 50}),
        (check, {"fingerprints": True}),
        (check, {"symmetry": True}),
        (check, {"sizes": True}),
        (check, {"silence": 1}),
        pytest.param(prove, {"seeds": 1, "time_limit": 1000}, marks=pytest.mark.slow),
    ],
    ids=lambda value: getattr(value, "__name__", str(value)),
)
def test_concurrent_calls_give_the_same_results_as_sequential_calls(function, options):
    def call(reading):
        return summarise(function("rst", sends=2, reading=reading, **options))

    readings, stdout = [(), "RST-1b"], sys.stdout
    with ThreadPoolExecutor(2) as threads:
        concurrent_results = list(threads.map(call, readings))
    assert concurrent_results == list(map(call, readings)) and sys.stdout is stdout


def test_only_the_thread_that_calls_a_model_prints_to_standard_error(capsys):
    other = threading.Thread(target=print, args=["caller"])
    with redirect_stdout_to_stderr(), redirect_stdout_to_stderr():
        print("model")
        other.start()
        other.join()
    assert capsys.readouterr() == ("caller\n", "model\n")


def test_a_file_gets_the_permissions_of_the_umask_without_a_change_of_it(tmp_path, monkeypatch):
    (tmp_path / "plain").touch()
    monkeypatch.delattr(os, "umask")  # it belongs to all threads
    write_text(tmp_path / "ours", "")
    assert (tmp_path / "ours").stat().st_mode == (tmp_path / "plain").stat().st_mode
