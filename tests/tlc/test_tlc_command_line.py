"""`precede tlc` takes the command line of TLC. The oracle is TLC itself, started by hand."""

import json
import os
import re
import shlex
import subprocess
from pathlib import Path

import pytest

import precede
from precede.checker.api.tlc_check import translate_command_line
from precede.checker.cli import run
from precede.checker.support.java import find_jar, find_java
from precede.checker.tlc.common import process
from precede.checker.tlc.common.output import TlcOutput
from precede.checker.tlc.common.plain_output import parse_saved_output
from precede.checker.tlc.specs.tlc_options import PassedOptions
from tests.common.support.fake_tlc import PROGRESS, STARTED, format_messages
from tests.common.support.tla_cases import CASES
from tests.common.support.tla_runs import needs_java

COUNTER = "Init == x \\in {0, 1}\nNext == x < 4 /\\ x' = x + 1\nFine == x < 9\n"
BASE = "INIT Init NEXT Next "
LIVE = "Spec == Init /\\ [][Next]_x /\\ WF_x(Next)\n"


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def write_module(body: str, config: str) -> None:
    Path("M.tla").write_text(f"---- MODULE M ----\nEXTENDS Integers, Sequences, TLC\nVARIABLE x\n{body}\n====\n")
    Path("M.cfg").write_text(config)


def run_plain_tlc(line: str) -> str:
    command = [
        find_java(),
        "-XX:+UseParallelGC",
        "-XX:TieredStopAtLevel=1",
        "-Djava.io.tmpdir=.",
        "-cp",
        find_jar(),
        "tlc2.TLC",
    ]
    return subprocess.run([*command, *shlex.split(line)], capture_output=True, text=True, check=False).stdout


def run_precede(line: str) -> dict:
    run(["tlc", *shlex.split(line), "--json", "result.json"])
    return json.loads(Path("result.json").read_text())


@pytest.mark.parametrize(
    ("line", "expected"),
    [
        ("-config MC.cfg -workers auto -deadlock MC", "MC.tla --config=MC.cfg --workers=auto --no-deadlock"),
        ("M.tla --deadlock --invariant -x<0 -coverage 5", "M.tla --deadlock --invariant -x<0 --coverage"),
        ("--continue M --checkpoint=30", "M.tla +-continue +-checkpoint +30"),
        ("-simulate M", "M.tla +-simulate"),
        ("-simulate num=5 -seed -7 M", "M.tla +-simulate +num=5 +-seed +-7"),
        ("-dump dot,colorize g M -dump d", "M.tla +-dump +dot,colorize +g +-dump +d"),
        (f"-Xmx1g -DTLA-Library=.{os.pathsep}missing tlc2.TLC -new 1 2 M", "M.tla +-Xmx1g --library=. +-new +1 +2"),
        ("rst -workers 2 --sends 2", "rst --workers=2 --sends 2"),
    ],
)
def test_each_word_goes_to_its_option(line, expected):
    Path("M.tla").touch()
    translated = translate_command_line(line.split(), {"--deadlock": 0, "--invariant": 1, "--sends": 1})
    assert translated == expected.replace("+", "--tlc-options=").split()


@pytest.mark.parametrize(
    ("line", "words"),
    [
        ("M -config", "-config needs a value"),
        ("-debugger M", "start TLC itself"),
        ("-recover gone M", "no such folder"),
        ("-simulate -depth many M", "give an integer"),
        ("rst -continue", "-continue is for a specification"),
        ("M --contineu", "No such option"),
    ],
)
def test_a_wrong_option_gets_one_line(line, words, capsys):
    write_module(COUNTER, BASE)
    assert run(["tlc", *line.split()]) == 2 and words in capsys.readouterr().err


@pytest.mark.parametrize(
    "line",
    [
        "-loadTrace tlc t",
        "-lncheck off",
        "-dfid 9",
        "-Dtlc2.TLC.stopAfter=5",
        "-Dtlc2.tool.impl.Tool.probabilistic=true",
    ],
)
def test_a_partial_search_is_known_as_one(line):
    assert line.split()[0].partition("=")[0] in PassedOptions(line.split()).explain_partial_search(6, True)
    assert PassedOptions(["-lncheck", "final", "-Dtlc2.TLC.stopAfter=7"]).explain_partial_search(6, True) is None


@pytest.mark.external
@needs_java
@pytest.mark.parametrize(
    ("line", "verdict"),
    [
        ("-config M -workers 1 -deadlock -cleanup -difftrace -fp 3 -dump dot,actionlabels graph M", "holds"),
        ("-dfid 3 M", "incomplete"),
        ("-dfid 9 -deadlock M.tla", "holds"),
    ],
)
def test_a_command_line_gives_the_counts_and_files_of_tlc(line, verdict):
    write_module(COUNTER, BASE + "INVARIANT Fine")
    result = run_precede(line)
    graphs = [file.read_text() for file in Path().glob("*.dot")]
    counts = re.findall(r"^(\d+) states generated, (\d+) distinct", run_plain_tlc(line), re.MULTILINE)[-1]
    assert (result["verdict"], result["generated_states"], result["distinct_states"]) == (verdict, *map(int, counts))
    assert graphs == [file.read_text() for file in Path().glob("*.dot")]


@pytest.mark.external
@needs_java
def test_continue_lists_each_violation_and_explains_the_first():
    write_module(COUNTER + 'A == x # 2\nB == x < 3\nASSUME PrintT("hello")', BASE + "INVARIANT A B")
    result = run_precede("-continue -deadlock -userFile out.txt M")
    assert Path("out.txt").read_text().split() == ['"hello"']
    listed = [(one["name"], one["steps"], one["state"]) for one in result["violations"]]
    assert listed == [("A", 1, "x = 2"), ("B", 2, "x = 3"), ("B", 3, "x = 4")]
    assert (result["exit_code"], result["trace_length"], result["why"][0]["expression"]) == (12, 1, "x # 2")
    assert not any("printed only" in warning for warning in result["warnings"])


@pytest.mark.external
@needs_java
def test_random_walks_are_no_proof():
    write_module(COUNTER, BASE + "INVARIANT Fine")
    result = run_precede("-simulate num=3 -depth 4 -seed 5 -deadlock -XX:+UseSerialGC M")
    assert (result["verdict"], result["simulation"]) == ("incomplete", {"walks": 3, "depth": 4, "seed": 5})


@pytest.mark.external
@needs_java
def test_a_search_goes_on_from_its_checkpoint():
    """TLC also makes a checkpoint when its own timer stops it, so the test need not wait for a minute."""
    slow = 'x < 60 /\\ x\' = x + 1 /\\ (x = 20 => \\E i, j \\in 1..99999 : TLCGet("duration") > 2) = TRUE'
    write_module(f"Init == x = 0\nNext == {slow}\nSmall == x < 50", BASE + "INVARIANT Small")
    first = run_precede("-checkpoint 1 -Dtlc2.TLC.stopAfter=2 M")
    advice = next(note for note in first["warnings"] if "-recover" in note).partition(" with ")[2]
    assert first["verdict"] == "incomplete" and advice.startswith(f"-recover {os.getcwd()}")
    second = run_precede(f"-checkpoint 1 {advice} M")
    assert (second["verdict"], second["trace_length"], second["distinct_states"]) == ("violated", 50, 51)


@pytest.mark.external
@needs_java
@pytest.mark.parametrize(
    ("first", "second", "is_checked"),
    [("", "", True), ("", "--invariant x#2", False), ("-continue --invariant x#2",) * 2 + (False,)],
)
def test_a_recovered_search_knows_whether_the_earlier_states_were_checked(first, second, is_checked):
    """The clock makes the first search stop midway. It is also the only objection to a checked checkpoint."""
    slow = 'x < 60 /\\ x\' = x + 1 /\\ (x = 20 => \\E i, j \\in 1..99999 : TLCGet("duration") > 2) = TRUE'
    write_module(f"Init == x = 0\nNext == {slow}\nFine == x < 99", BASE + "INVARIANT Fine")
    run_precede(f"{first} -deadlock -checkpoint 1 -Dtlc2.TLC.stopAfter=2 M")
    (checkpoint,) = Path("states").iterdir()
    result = run_precede(f"{second} -deadlock -recover {checkpoint} M")
    reason = "reads the clock" if is_checked else "before the checkpoint were not checked"
    assert result["verdict"] == "incomplete" and reason in json.dumps(result)


def test_a_depth_first_search_checks_no_postcondition():
    assert "postconditions" in PassedOptions(["-dfid", "9"]).explain_partial_search(0, False, has_postcondition=True)
    assert "postconditions" in PassedOptions(["-dfid", "9", "-postCondition", "M!P"]).explain_partial_search(0, False)
    assert PassedOptions().explain_partial_search(0, False, has_postcondition=True) is None


@pytest.mark.parametrize("code", [2195, 2200])
def test_a_counterexample_is_whole_once_a_checkpoint_or_progress_follows(code):
    output, whole = TlcOutput(), []
    for message in [(2110, 1, "Invariant I is violated."), (code, 0, ""), (2217, 4, "1: <Init>\nx = 0"), (code, 0, "")]:
        output.parse_message(*message)
        whole.append(output.is_trace_whole)
    assert whole == [False, False, False, True]


@pytest.mark.external
@needs_java
def test_only_the_traced_steps_are_said_to_keep_a_variable(capsys):
    actions = "Set == x = 0 /\\ x' = 1 /\\ on' = 1\nCount == x \\in 1..119 /\\ x' = x + 1 /\\ UNCHANGED on\n"
    actions += "Stop == x = 120 /\\ on = 0 /\\ x' = 0 /\\ UNCHANGED on\nNext == Set \\/ Count \\/ Stop"
    write_module(f"VARIABLE on\nInit == x = 0 /\\ on = 0\n{actions}", BASE)
    assert run(["tlc", "M.tla"]) == 11 and "the last 100 steps kept `on`" in capsys.readouterr().out


@pytest.mark.parametrize(("name", "cause"), [("Rota", "apply Head to the empty"), ("Oven", "of the variable door")])
def test_the_cause_comes_before_the_call_stack_of_a_current_tlc(name, cause):
    output = parse_saved_output((CASES / "running" / f"{name}-2026.out").read_text())
    assert cause in output.errors[0] and f"in {name}" in output.call_stack


MISTAKES = {
    "initial predicate": ("Init == x = 1 \\div 0\nNext == x' = x", BASE),
    "action": ("Init == x = 0\nNext == x' = <<1>>[x]", BASE),
    "incomplete step": ("VARIABLE y\nInit == x = 0 /\\ y = 0\nNext == x' = 1", BASE),
    "infinite set": ("Init == x = 0\nNext == x' \\in Nat", BASE),
    "recursion": ("RECURSIVE F(_)\nF(n) == F(n + 1) + 1\nInit == x = 0\nNext == x' = F(0)", BASE),
    "invariant": (COUNTER + 'Bad == x < 2 \\/ x = "a"', BASE + "INVARIANT Bad"),
    "constraint": (COUNTER + "Bad == x < 2 \\/ x.field", BASE + "CONSTRAINT Bad"),
    "action property": (COUNTER + "Bad == [][CASE x = 0 -> TRUE]_x", BASE + "PROPERTY Bad"),
    "liveness": (COUNTER + LIVE + "Bad == <>(Head(SubSeq(<<1>>, 1, 1 - x)) = 2)", "SPECIFICATION Spec PROPERTY Bad"),
    "temporal formula": (COUNTER + LIVE + "Bad == \\EE y : <>(x = y)", "SPECIFICATION Spec PROPERTY Bad"),
    "assumption": (COUNTER + 'ASSUME PrintT("seen before") /\\ CHOOSE b \\in {} : TRUE', BASE),
    "false assumption": (COUNTER + 'ASSUME PrintT("seen before") /\\ FALSE', BASE),
    "configuration": (COUNTER, BASE + "INVARIANT Nothing"),
    "two unknown names": ("Init == x = first\nNext == x' = second", BASE),
    "warning of the parser": (COUNTER + "Len(s) == 0", BASE),
    "two warnings": ("Init == x = <<0>>\nNext == x' = [x EXCEPT ![2] = 1, ![3] = 1]", BASE),
}
MESSAGE = re.compile(
    r"^(?:Error: |Warning: |(?=Unknown operator|Multiple decl|\"seen))(?!The (?:behavior|error occ)|Parsing or)"
    r"(.+(?:\n(?!Error|Warning|Finished|Progress|Computing|Model checking|\d+ states|State \d|/\\ |x = |Starting).+)*)",
    re.MULTILINE,
)
REWORDED = re.compile(
    r"(?s:TLC threw an unexpected.*?exception was a \S+)|(?s:Attempted to apply the operator overridden.*?error:)"
    r"|line \d+, col \d+ to line \d+, col \d+ of module \w+|\(Use the -nowarning.*|Assumption.*is false"
    r"|\tat .*|(?<=cannot handle )the|util\.Assert\$TLCRuntimeException|TLC was unable to fingerprint"
    r"|Successor state is not completely specified.*not (?:assigned|defined):"
)


@pytest.mark.external
@needs_java
@pytest.mark.parametrize("mistake", MISTAKES)
def test_each_error_and_warning_of_plain_tlc_reaches_the_user(mistake, capsys):
    write_module(*MISTAKES[mistake])
    plain = run_plain_tlc("-deadlock M")
    messages = MESSAGE.findall(plain)
    run(["tlc", "-deadlock", "M", "--messages", "none"])
    shown = set(re.findall(r"\w+", "".join(capsys.readouterr())))
    assert messages and set(re.findall(r"\w+", REWORDED.sub("", "\n".join(messages)))) - shown == set(), messages


def test_a_stopped_search_counts_the_stored_states_and_gives_the_age_of_the_rest(java, monkeypatch):
    monkeypatch.setattr(process, "FRESH_SECONDS", 0)
    store = "mkdir -p states/now; head -c 65000 /dev/zero > states/now/M-0.st; exec sleep 60"
    java(format_messages(STARTED, PROGRESS), store)
    tlc = process.TlcProcess(None, stop_when_stored)
    tlc.run([find_java()], Path())
    assert (tlc.output.distinct, tlc.output.generated) == (5000, 1000)
    assert re.search(r"counts other than the distinct states are \d+ s old", process.diagnose_incomplete(tlc))


def stop_when_stored(progress) -> None:
    if progress.states == 5000:
        raise KeyboardInterrupt


def test_python_passes_options_on_and_refuses_those_with_a_keyword():
    write_module(COUNTER, BASE)
    with pytest.raises(precede.PrecedeError, match="keyword of its own"):
        precede.tlc("M.tla", tlc_options=["-deadlock"])
