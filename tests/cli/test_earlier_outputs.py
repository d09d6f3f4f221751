"""No file of an earlier command passes for the answer of a later one."""

import json
import logging
import shutil
import subprocess
import sys
from pathlib import Path

import click
import pytest

import precede
from precede.checker.cli import cli, run

SAMPLES = Path(__file__).parents[1] / "released" / "0.12-2b086250"
KEPT = "precede: kept from an earlier run, not written by this one: "
FAILING = """\
import os, signal, sys
from precede.models.null import Null

class Mine(Null):
    def send(self, *arguments):
        {}
        return super().send(*arguments)
"""


@pytest.fixture(autouse=True)
def earlier_files(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    shutil.copy(SAMPLES / "ks-result.json", "r.json")
    shutil.copy(SAMPLES / "trace.json", "t.json")


def list_json_commands(group):
    for name, command in group.commands.items():
        if isinstance(command, click.Group):
            yield from ([name, *words] for words in list_json_commands(command))
        elif any("--json" in parameter.opts for parameter in command.params):
            yield [name]


def list_stamps():
    return {file: (file.stat().st_ino, file.stat().st_ctime_ns) for file in Path().rglob("*")}


def test_a_misspelt_option_touches_no_file():
    commands, before = list(list_json_commands(cli)), list_stamps()
    assert len(commands) > 20
    for command in commands:
        assert run([*command, "--misspelt", "--json", "r.json"]) == 2 and list_stamps() == before, command


@pytest.mark.parametrize(
    ("line", "code"),
    [
        ("check nosuch --trace t.json", 2),
        ("check ks --property Nosuch", 2),
        ("prove nosuch --smt2 new/conditions", 2),
        ("check ks --groups 1,9", 151),
        ("trace replay missing.json", 153),
    ],
)
def test_a_command_that_its_job_refuses_touches_no_file(line, code):
    before = list_stamps()
    assert run([*line.split(), "--json", "r.json"]) == code and list_stamps() == before


@pytest.mark.parametrize(
    "words",
    [["trace", "replay", "./r.json"], ["check", "--known=r.json"], ["query", "x", "from 'r.json'"], ["list", "--help"]],
)
def test_a_result_stays_if_it_is_an_input_or_only_help_is_wanted(words):
    run([*words, "--json", "r.json"])
    assert Path("r.json").read_bytes() == (SAMPLES / "ks-result.json").read_bytes()


@pytest.mark.slow
@pytest.mark.parametrize(
    ("source", "code", "reports_trace"),
    [
        (FAILING.format("1 / 0"), 75, False),  # the run to the exception replaces the trace
        (FAILING.format("os._exit(0)"), 75, True),
        (FAILING.format("os.abort()"), 75, True),
        (FAILING.format("os.kill(os.getpid(), signal.SIGKILL)"), -9, True),
        ("import signal; signal.raise_signal(signal.SIGTERM)", 130, True),
        ("def", 150, True),
    ],
    ids=["raises", "exits", "crashes", "killed", "interrupted", "unloadable"],
)
def test_a_failed_check_leaves_no_result(source, code, reports_trace):
    """A model that cannot be loaded is refused before any check."""
    Path("mine.py").write_text(source)
    line = "-m precede check mine.py:Mine --sends 1 --workers 1 --json r.json --trace t.json"
    ended = subprocess.run([sys.executable, *line.split()], capture_output=True, text=True)
    assert (ended.returncode, ended.stderr.count(KEPT)) == (code, reports_trace)
    assert Path("r.json").exists() == (code == 150) and Path("t.json").exists()


@pytest.mark.slow
@pytest.mark.filterwarnings("error::UserWarning")
def test_a_check_that_holds_keeps_an_earlier_trace_and_says_so(capsys, caplog):
    assert run(["check", "rst", "--sends", "1", "--trace", "t.json", "--json", "-"]) == 0
    out, err = capsys.readouterr()
    assert (json.loads(out)["verdict"], err) == ("holds", f"{KEPT}t.json\n")
    assert precede.check("rst", sends=1, trace="t.json").holds
    with pytest.raises(precede.PrecedeError, match="nosuch"):
        precede.check("nosuch", trace="t.json")
    assert caplog.record_tuples == [("precede", logging.WARNING, f"{KEPT}t.json")] * 2
    assert Path("t.json").read_bytes() == (SAMPLES / "trace.json").read_bytes()


@pytest.mark.slow
def test_a_new_trace_leaves_only_the_further_ones_to_report(capsys, caplog):
    for name in ("t-2.json", "t-1.2.json", "t-mine.json"):
        shutil.copy("t.json", name)
    assert run(["check", "null", "--property", "CausalOrder", "--sends", "2", "--trace", "t.json"]) == 12
    precede.check("null", property="CausalOrder", sends=2, trace="t.json")
    assert capsys.readouterr().err.splitlines() == caplog.messages == [f"{KEPT}t-1.2.json, t-2.json"]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("line", "names"),
    [
        ("compare rst rst --sends 1 --trace t.json --html p.html", "t.json, p.html"),
        ("audit missing.log --html p.html", "p.html"),
        ("ablate rst --sends 1 --trace-dir .", "t.json"),
    ],
)
def test_other_earlier_outputs_are_reported(line, names, capsys):
    assert run(["trace", "html", "t.json", "-o", "p.html", "--max-states", "0"]) == 0
    run(line.split())
    assert capsys.readouterr().err.endswith(f"{KEPT}{names}\n")


@pytest.mark.slow
@pytest.mark.parametrize("words", ["log.ndjson", "sequence.ndjson --sequence offset --key key"])
def test_an_audit_replaces_no_table_of_the_user(words):
    log, *options = words.split()
    line = ["audit", str(SAMPLES.parent / "inputs" / log), *options, "--out", "au"]
    assert run(line) == run(line) != 2
    Path("au/violations.parquet").write_text("mine")
    before = list_stamps()
    assert run(line) == 2 and list_stamps() == before
