"""Tests that the commands and options which precede prints mean in a shell what they say. Each goes through `sh`."""

import json
import os
import re
import shlex
import subprocess
import sys
from pathlib import Path

import pytest

from precede.checker.cli import run
from precede.checker.cli.help.examples import EXAMPLES
from precede.checker.papers.loader import load_registry
from precede.checker.render.report import fit_lines
from precede.checker.support.shell import format_command

ROOT = Path(__file__).parents[2]
CLOCKS = re.search(r"```python\n(# clocks.py\n.*?)```", (ROOT / "README.md").read_text("utf-8"), re.DOTALL)[1]
AWKWARD = "it's $HOME; (a) *"

pytestmark = pytest.mark.skipif(os.name != "posix", reason="needs a POSIX shell")


@pytest.fixture(autouse=True)
def _in_empty_folder(tmp_path: Path, monkeypatch) -> None:
    monkeypatch.chdir(tmp_path)


def paste(text: str) -> list[list[str]]:
    """Return the arguments of each `precede` that a shell starts for this text. It must start nothing else."""
    script = f"precede() {{ printf '%s\\0' \"$@\"; echo; }}\n{text}"
    done = subprocess.run(["sh", "-e"], input=script, capture_output=True, text=True, check=True)
    return [line.split("\0")[:-1] for line in done.stdout.splitlines()]


def printed(capsys, *arguments: str) -> str:
    run(list(arguments))
    return "".join(capsys.readouterr())


def test_the_advice_on_groups_checks_both_groups_and_the_verdict_names_them(capsys) -> None:
    Path("clocks.py").write_text(CLOCKS)
    advice = re.search(r"together: (.*) names", printed(capsys, "check", "bss", "--dests", "groups"))[1]
    (arguments,) = paste(f"precede check clocks.py --sends 2 --dests groups {advice}")
    verdict = " ".join(printed(capsys, *arguments).split())
    assert verdict.startswith("violated: Delivery; in runs of 3 processes with at most 2 multicasts to the groups")
    assert " groups {1,2} and {2,3}, unordered" in verdict
    assert "at most 2 multicasts to the group {1,2}," in printed(capsys, *arguments[:-1], "1,2")


def test_the_example_of_sets_is_one_word(capsys) -> None:
    example = printed(capsys, "check", "bss-groups", "--set", "groups=x").partition("such as ")[2]
    assert paste(f"precede --set groups={example}") == [["--set", "groups=1,2;2,3"]]


@pytest.mark.parametrize("trace", [(), ("--trace", f"{AWKWARD}.json")], ids=["again", "trace"])
def test_the_command_for_the_page_keeps_paths_and_groups(trace: tuple[str, ...], capsys) -> None:
    Path(model := f"{AWKWARD}.py").write_text(CLOCKS)
    arguments = ["check", model, "--sends", "2", "--groups", "1,2;2,3", *trace]
    expected = ["trace", "html", trace[1], "--model", model] if trace else arguments
    page, _, listing = printed(capsys, *arguments).partition("in the browser:\n")[2].partition("to list step ")
    assert paste(page) == [[*expected, "--open"]]
    step, _, commands = listing.partition(" line by line:\n")
    writing = [] if trace else [[*arguments, "--trace", "run.json"]]
    assert paste(commands) == [*writing, ["trace", "show", trace[1] if trace else "run.json", "--step", step]]


def test_the_advice_on_a_specification_keeps_its_path(capsys) -> None:
    Path(spec := f"{AWKWARD}.tla").touch()
    assert paste(printed(capsys, "check", spec).split("`")[1]) == [["tlc", spec]]


@pytest.mark.slow
def test_the_advice_of_an_audit_keeps_the_name_of_a_field(capsys) -> None:
    field = f"{AWKWARD} {'long ' * 12}name"
    events = [
        {"process": "a", "kind": "send", "message": 1, field: ["b"]},
        {"process": "b", "kind": "deliver", "message": 1},
    ]
    Path("log.ndjson").write_text("".join(f"{json.dumps(event)}\n" for event in events))
    advice = re.search(r"give\s+(--field .*), or\s", printed(capsys, "audit", "log.ndjson"))[1]
    (arguments,) = paste(f"precede audit log.ndjson {advice}")
    assert arguments[2:] == ["--field", f"destinations={field}"]
    assert "was ignored" not in printed(capsys, *arguments)


def test_the_command_that_shows_the_failure_of_a_program_runs_it_as_precede_did(capsys) -> None:
    Path("node.py").write_text("import sys\ninput()\nprint('no JSON', sys.argv[1:], flush=True)\n")
    report = printed(capsys, "check", "--program", f"{shlex.quote(sys.executable)} node.py a;b $NOT_SET")
    command = report.partition("To see it: ")[2]
    assert "no JSON ['a;b', '$NOT_SET']" in subprocess.run(["sh", "-c", command], capture_output=True, text=True).stdout
    os.unlink(shlex.split(command)[-1])


def test_the_commands_of_the_help_and_of_the_claims_are_what_precede_runs() -> None:
    commands = [f"precede {line}" for lines in EXAMPLES.values() for line in lines if not re.search(r" [|>] ", line)]
    commands += [each.command for row in load_registry() for each in row.evidence if each.command]
    assert any(";" in command for command in commands)
    assert paste("\n".join(commands)) == [shlex.split(command)[1:] for command in commands]


@pytest.mark.parametrize(
    "form", ["{prose} give {option} instead", "{prose} try `precede {option}`.", "{prose}: precede tlc {option}"]
)
def test_a_line_is_never_broken_inside_what_is_to_be_pasted(form: str) -> None:
    for value in ("seq", r"(?<host>\w+) said: (?<event>.*), " * 3, AWKWARD):
        option = format_command("--parser", value)
        for length in range(12, 20):
            lines = fit_lines([form.format(prose="word " * length, option=option)])
            assert any(option in line.plain for line in lines)
        assert paste(f"precede {option}") == [["--parser", value]]
