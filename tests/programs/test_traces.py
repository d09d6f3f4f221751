"""Tests of traces and simulations of external programs. A trace records the program's replies, and no command runs the
program unless the user names it."""

import json
import subprocess
from pathlib import Path

import pytest

from precede import check
from precede.checker.cli import run
from precede.checker.core.trace import read_trace
from precede.checker.core.trace.replay import replay
from precede.checker.programs import RecordedProgram
from tests.common.fixtures.example_nodes import BUGS, node
from tests.common.support.platforms import split_command


@pytest.fixture
def command():
    """The command of a buggy example program, whose counterexample has been saved as run.json."""
    command = node(BUGS["drained once"])
    assert check(program=command, sends=2, trace="run.json").trace == read_trace(Path("run.json"))
    return command


def test_looking_at_a_trace_runs_nothing(command, capsys):
    Path("node.py").write_text("open('ran', 'w')")
    for words in ("show -v", "draw -o x.svg", "html -o x.html", "scenario -o x.txt", "export --to itf -o x.itf.json"):
        assert run(["trace", *words.split(), "run.json"]) == 0
    assert "received  = (" in capsys.readouterr().out
    for words in ("replay", "shrink -o small.json"):
        assert run(["trace", *words.split(), "run.json"]) == 2
        assert "give --program COMMAND" in capsys.readouterr().err
    trace = read_trace(Path("run.json"))
    assert replay(trace, RecordedProgram.of(trace.program)).exit_code == 0
    assert not Path("ran").exists()


def test_replay_reports_when_the_bug_is_fixed(command, capsys):
    assert run(["trace", "replay", "run.json", "--program", command]) == 0
    assert run(["trace", "replay", "run.json", "--program", node()]) == 12
    assert "the program was changed since the run was recorded; Delivery is not violated" in capsys.readouterr().out


def test_the_inputs_of_a_trace_reproduce_its_replies(command, capsys):
    assert run(["trace", "inputs", "run.json"]) == 0
    done = subprocess.run(split_command(command), input=capsys.readouterr().out, capture_output=True, text=True)
    trace = read_trace(Path("run.json"))
    recorded = [each.answer for each in trace.program.exchanges if each.process == trace.violation.process]
    assert done.stdout.splitlines() == recorded and len(recorded) == 3


def test_shrink_seek_and_scenario_accept_a_program(command, capsys):
    assert run(["trace", "shrink", "run.json", "-o", "small.json", "--program", command]) == 0
    assert "left: 2 processes, 2 sends, 4 steps" in capsys.readouterr().out
    assert (
        run(["check", "--search", "directed", "--program", command, "--processes", "5", "--property", "Delivery"]) == 11
    )
    assert run(["trace", "scenario", "run.json", "-o", "run.txt"]) == 0
    assert run(split_command(Path("run.txt").read_text().splitlines()[1])[2:]) == 11


def run_simulation(capsys, *words, code=0):
    assert run(["study", "simulate", *words, "--processes", "3", "--measured", "20", "--json", "-"]) == code
    return json.loads(capsys.readouterr().out)["figures"]


def test_a_simulated_program_waits_as_its_model_does(capsys):
    program, model = run_simulation(capsys, "--program", node()), run_simulation(capsys, "bss", "--load", "broadcast")
    same = ("causal_order_violations", "duplicates", "never_delivered", "deliveries", "buffered", "wait", "false_wait")
    assert [program[name] for name in same] == [model[name] for name in same]
    assert program["wait"] > 0 and program["units"] is None and program["bytes"] > 0


def test_a_simulation_counts_duplicates_and_missing_messages(capsys):
    twice = run_simulation(
        capsys, "--program", node(('.append(body["text"])', '.extend([body["text"]] * 2)')), "--runs", "2", code=12
    )
    assert twice["duplicates"] == twice["deliveries"] > 0 == twice["never_delivered"]
    none = run_simulation(capsys, "--program", node(BUGS["own message not counted"]), "--runs", "2", code=11)
    assert (none["never_delivered"], none["deliveries"], none["wait"]) == (twice["deliveries"], 0, None)


def test_a_simulated_program_may_use_randomness_and_timers(capsys):
    lossy = ('"packets": packets,', '"packets": [p for p in packets if __import__("os").urandom(1)[0] > 99],')
    figures = run_simulation(capsys, "--program", node(lossy, example="resending.py"))
    assert (figures["never_delivered"], figures["duplicates"], figures["signal_units_per_send"]) == (0, 0, None)
