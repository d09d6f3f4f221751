"""`precede tlc --drop-in` beside plain TLC: the same output, exit code and files. TLA2TOOLS_JAR chooses the TLC."""

import json
import os
import re
import shutil
import signal
import subprocess
import sys
import zipfile
from pathlib import Path
from typing import NamedTuple

import pytest

from precede.checker.cli import run
from precede.checker.support.java import find_java, select_jar
from precede.checker.tlc.specs import drop_in
from tests.common.support.platforms import needs_posix
from tests.common.support.tla_runs import needs_java

CASES = Path(__file__).parents[1] / "cases" / "tla" / "drop_in"
DROP_IN = [sys.executable, "-m", "precede", "tlc", "--drop-in"]
QUICK = "-XX:TieredStopAtLevel=1"
VARYING = re.compile(
    r"\d{4}-\d\d-\d\d \d\d:\d\d:\d\d|\d\d(?:-\d\d){5}(?:\.\d+)?|(?<=Finished in )\w+|(?<=properties in )\w+|pid: \d+"
    r"|tlc-\d+|(?<=_TTrace_)\d+|[\d,.]+ d?s/min|\d\d:\d\d:\d\d \w+ \d{4}|(?<=Version )\d{4}[\d.]+"
)
"""Times, and what is named after the time or the process."""


class Ending(NamedTuple):
    """The arguments and Dial.cfg; TLC's exit code, or those of the bundled and a current TLC; what precede adds."""

    arguments: str
    config: str
    code: int | tuple[int, int]
    added: str


TURN = "INIT Init NEXT Turn"
ENDINGS = {
    "holds": Ending("Dial", "INIT Init NEXT Printing INVARIANT Small", 0, "holds: Small and no deadlock"),
    "files": Ending("-dump dot graph.dot -userFile log -coverage 1 Dial.tla", "INIT Init NEXT Printing", 0, "holds"),
    "walks": Ending("-simulate num=100 -depth 50 -deadlock Outlet.tla", "", 0, "incomplete: all 100 random walks"),
    "invariant": Ending("-difftrace Dial", f"{TURN} INVARIANT Low", 12, "`n` is 2"),
    "initial state": Ending("Dial", f"{TURN} INVARIANT Moved", 12, "Moved is false in the initial state"),
    "tool": Ending("-tool Dial", f"{TURN} INVARIANT Low", 12, "`n` is 2"),
    "continue": Ending("-continue Dial", f"{TURN} INVARIANT Low", 12, "violated: invariant Low"),
    "deadlock": Ending("Dial", "INIT Init NEXT Climb", 11, "violated: deadlock"),
    "refinement": Ending("Store.tla", "", 13, "violated: property Refines"),
    "liveness": Ending("Dial", "SPECIFICATION Spec PROPERTIES Returns Rests", 13, "temporal property Rests"),
    "assertion": Ending("Dial", "INIT Init NEXT Asserting", (75, 14), "the assertion at Dial.tla:8 fails after step 2"),
    "error in a step": Ending("Dial", "INIT Init NEXT Dividing", (75, 255), "error: Dial.tla:9"),
    "error in an invariant": Ending("Dial", f"{TURN} INVARIANT Typed", 76, "error: Dial.tla:15"),
    "postcondition": Ending("Dial", f"{TURN} POSTCONDITION Never", (255, 10), ""),
    "assumption": Ending("Assuming", "", 10, "violated: assumption"),
    "syntax": Ending("Broken", "", 150, ""),
    "configuration": Ending("Dial", f"{TURN} INVARIANT Absent", 151, ""),
    "no configuration": Ending("Stock", "", 255, ""),
    "no module": Ending("Absent", "", 255, ""),
    "wrong option": Ending("-workers many Dial", TURN, 1, ""),
}


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    specs = shutil.copytree(CASES, tmp_path / "specs")
    for name, body in (("Assuming", "ASSUME FALSE"), ("Broken", "Init ==")):
        (specs / f"{name}.tla").write_text(f"---- MODULE {name} ----\n{body}\n====\n")
        (specs / f"{name}.cfg").write_text("")
    monkeypatch.chdir(specs)
    monkeypatch.delenv("CLASSPATH", raising=False)


def observe(command: list[str]) -> tuple[tuple[int, str, dict[str, str]], str]:
    """Return the exit code, the output and the new files, which are then removed; and standard error."""
    before = set(Path().rglob("*"))
    done = subprocess.run(command, capture_output=True, text=True, timeout=300)
    files = {}
    for path in sorted(set(Path().rglob("*")) - before, reverse=True):
        is_text = path.suffix in (".dot", ".json", ".tla") or path.name == "log"
        files[VARYING.sub("", str(path))] = VARYING.sub("", path.read_text()) if is_text else ""
        path.rmdir() if path.is_dir() else path.unlink()
    return (done.returncode, VARYING.sub("", done.stdout), files), done.stderr


@needs_java
@pytest.mark.external
@pytest.mark.parametrize("ending", ENDINGS.values(), ids=ENDINGS)
def test_output_exit_code_and_files_are_those_of_plain_tlc(ending):
    Path("Dial.cfg").write_text(ending.config)
    jar, arguments = select_jar(), ["-fp", "1", "-seed", "1", *ending.arguments.split()]
    plain, plain_errors = observe([find_java(), QUICK, "-cp", str(jar.path), "tlc2.TLC", *arguments])
    ours, added = observe([*DROP_IN, QUICK, *arguments])
    if "-continue" in arguments:  # TLC itself then ends with 0
        plain = plain[0] or 12, *plain[1:]
    assert ours == plain and added.startswith(plain_errors)
    added = added.removeprefix(plain_errors)
    assert ours[0] == (ending.code if isinstance(ending.code, int) else ending.code[not jar.is_old])
    assert ending.added in " ".join(added.split()) and "precede's own part failed" not in added
    assert ending.added or not added or "violated: postcondition Never" in added


@needs_java
@pytest.mark.external
def test_a_whole_java_command_line_gets_json_a_trace_and_a_page(monkeypatch):
    Path("Dial.cfg").write_text(f"{TURN} INVARIANT Low")
    Path("browser").write_text('#!/bin/sh\necho "the browser has $1"\n')
    Path("browser").chmod(0o755)
    monkeypatch.setenv("BROWSER", os.path.abspath("browser"))
    words = [QUICK, "-cp", str(select_jar().path), "tlc2.TLC", "-continue", "Dial"]
    outputs = ["--json", "result.json", "--trace=run.json", "--open"]
    done = subprocess.run([*DROP_IN, *words, *outputs], capture_output=True, text=True, timeout=300)
    assert "Invariant Low is violated" in done.stdout and done.stdout.splitlines()[-1].startswith(("Finished", "Trace"))
    assert "the browser has file:" in done.stderr
    result = json.loads(Path("result.json").read_text())
    assert (done.returncode, result["exit_code"], result["verdict"]) == (12, 12, "violated")
    assert (result["distinct_states"], result["trace_length"]) == (3, 2) and result["reason"]
    assert run(["trace", "show", "run.json"]) == 0


@needs_java
@pytest.mark.external
@pytest.mark.parametrize(("words", "code"), [
    ("-deadlock Totals", 12),
    pytest.param("Boss", 12, marks=pytest.mark.release_only),
    pytest.param("-fp 0 Dial", 13, marks=pytest.mark.release_only),
    pytest.param("-deadlock Stage", 13, marks=pytest.mark.release_only),
])  # fmt: skip
def test_a_violation_that_only_a_second_search_finds_has_tlcs_exit_code(words, code, tmp_path, monkeypatch, capfd):
    monkeypatch.chdir(shutil.copytree(CASES.with_name("misleading"), tmp_path / "misleading"))
    assert run(["tlc", "--drop-in", *words.split()]) == code
    assert "violated: " in capfd.readouterr().err


@needs_posix
@needs_java
@pytest.mark.external
@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_a_signal_reaches_tlc_and_gives_its_exit_code(number):
    Path("Dial.cfg").write_text("INIT Init NEXT Count")
    previous = signal.signal(signal.SIGINT, signal.default_int_handler)  # a job in the background ignores it
    child = subprocess.Popen([*DROP_IN, QUICK, "Dial"], stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
    signal.signal(signal.SIGINT, previous)
    with child:
        next(line for line in child.stdout if line.startswith("Finished computing initial states"))
        child.send_signal(number)
        added = child.communicate(timeout=120)[1]
    assert child.returncode == 128 + number and "incomplete: interrupted; no violation was found so far" in added


VIOLATION = """TLC2 Version 2.15
Starting... (now)
Computing initial states...
Error: Invariant Low is violated.
Error: The behavior up to this point is:
State 1: <Initial predicate>
/\\ n = 2
/\\ turns = 0

1 states generated, 1 distinct states found, 0 states left on queue.
Finished in 00s at (now)"""


@pytest.fixture
def violating(java):
    Path("Dial.cfg").write_text(f"{TURN} INVARIANT Low")
    java(VIOLATION, "exit 12")


def test_a_bug_in_precede_changes_neither_output_nor_exit_code(violating, monkeypatch, capfd):
    monkeypatch.setattr(drop_in, "run_session", lambda *_: 1 // 0)
    assert run(["tlc", "--drop-in", "Dial"]) == 12
    out, err = capfd.readouterr()
    assert out == VIOLATION and err.count("\n") == 1 and "TLC's answer stands, but precede's own part failed" in err


def test_a_file_that_cannot_be_written_changes_neither(violating, capfd):
    assert run(["tlc", "--drop-in", "Dial", "--json", "Dial.tla/result.json"]) == 12
    out, err = capfd.readouterr()
    assert out == VIOLATION and err.startswith("violated: invariant Low") and "result.json" in err.splitlines()[-1]


@pytest.mark.slow
@pytest.mark.parametrize("redirection", [">&-", "2>&-", ">/dev/full 2>&1"])
def test_an_output_that_is_closed_or_full_leaves_the_exit_code(violating, redirection):
    assert subprocess.run(["sh", "-c", f'"$@" {redirection}', "sh", *DROP_IN, "Dial"], timeout=120).returncode == 12


def test_a_module_that_tlc_found_elsewhere_is_not_explained(java, capfd):
    Path("Dial.cfg").write_text(f"{TURN} INVARIANT Low")
    java(f"Parsing file {CASES / 'Dial.tla'}\n{VIOLATION}", "exit 12")
    assert run(["tlc", "--drop-in", "Dial"]) == 12
    assert f"TLC has read {CASES / 'Dial.tla'}, and precede Dial.tla" in capfd.readouterr().err


@pytest.mark.parametrize("words", ["--invariant Low", "--time-limit=5", "--json -"])
def test_an_option_that_would_change_the_search_or_the_output_is_refused(words, violating, capfd):
    assert run(["tlc", "--drop-in", "Dial", *words.split()]) == 2
    out, err = capfd.readouterr()
    assert not out and "--drop-in" in err


@pytest.mark.parametrize(("typed", "started"), {
    "-Xmx1g -config A.cfg -Dx=1 A": "-Xmx1g -Dx=1 -cp USUAL tlc2.TLC -config A.cfg A",
    "-cp lib -Workers 2 A": "-cp lib:USUAL tlc2.TLC -Workers 2 A",
    "--add-opens x -cp lib:own.jar tlc2.TLC -Xmx1g": "--add-opens x -cp lib:own.jar tlc2.TLC -Xmx1g",
    "-classpath ./* tlc2.TLC A": "-cp ./* tlc2.TLC A",
    "-ea -jar own.jar -deadlock A": "-ea -jar own.jar -deadlock A",
}.items())  # fmt: skip
def test_the_words_reach_java_as_they_were_typed(typed, started, java):
    java()
    Path("lib").mkdir()
    with zipfile.ZipFile("own.jar", "w") as jar:
        jar.writestr("tlc2/TLC.class", "TLC")
    expected = started.replace("USUAL", str(select_jar().path)).split()
    assert drop_in.TlcCommandLine(typed.split()).command[1:] == expected


@pytest.mark.parametrize("typed", [
    "-cp tools/tla2tools.jar tlc2.TLC Dial",
    "-cp . tlc2.TLC Dial",
    "-cp lib/* tlc2.TLC Dial",
    "-jar tools/tla2tools.jar Dial",
    "-cp own.jar tla2sany.SANY Dial.tla",
    "-Xmx1g -cp own.jar pcal.trans -nocfg Dial.tla",
    "-cp own.jar tla2tex.TLA -shade Dial",
])  # fmt: skip
def test_what_is_no_run_of_tlc_goes_to_java_and_gets_no_addition(typed, java, capfd):
    java(then='echo "$@"; exit 1')
    with zipfile.ZipFile("own.jar", "w") as jar:
        jar.writestr("tlc2/TLC.class", "TLC")
    assert run(["tlc", "--drop-in", *typed.split()]) == 1
    assert capfd.readouterr() == (f"{typed}\n", "")


@pytest.mark.parametrize("words", [["Dial"], ["tlc2.TLC", "Dial"]])
def test_a_missing_jar_in_the_variable_is_not_replaced(words, java, monkeypatch):
    java()
    monkeypatch.setenv("CLASSPATH", "tools/tla2tools.jar")
    assert drop_in.TlcCommandLine(words).command[1:] == ["-cp", "tools/tla2tools.jar", "tlc2.TLC", "Dial"]


@needs_java
@pytest.mark.external
@pytest.mark.parametrize(("words", "code", "text"), [
    ("tools/tla2tools.jar tlc2.TLC Dial", 1, "Could not find or load main class"),
    ("USUAL tla2sany.SANY Dial.tla", 0, "Semantic processing of module Dial"),
    ("USUAL pcal.trans Dial.tla", 255, "pcal.trans Version"),
])  # fmt: skip
def test_a_missing_jar_and_other_programs_end_as_with_java(words, code, text):
    arguments = [QUICK, "-cp", *(str(select_jar().path) if word == "USUAL" else word for word in words.split())]
    (status, out, _), errors = ours = observe([*DROP_IN, *arguments])
    assert ours == observe([find_java(), *arguments]) and status == code and text in out + errors
