"""Tests of `precede tlc --all` with a fake Java: each result is printed at once, and a signal stops the command without
leaving a Java process behind.

The command runs the entries of the manifest, tla/manifest.toml, which lists TLC runs with their expected counts. Exit
code 3 means incomplete, and 1 a disagreement.
"""

import json
import os
import signal
import subprocess
import sys
import time
from dataclasses import replace
from pathlib import Path

import pytest

from precede.checker.cli import run
from precede.checker.core.limits import Limits
from precede.checker.search.dispatch import model_check
from precede.checker.support.progress import Progress, ProgressLine
from precede.checker.tlc.cross_check import manifest_runs
from precede.checker.tlc.cross_check.manifest import read_manifest
from precede.checker.tlc.cross_check.manifest_runs import decide_verdict, run_entry
from tests.common.support.fake_tlc import DEPTH, PROGRESS, STARTED, SUCCESS, TOTALS, format_messages
from tests.common.support.platforms import needs_posix

SMALL, LARGE, *_ = (run for run in read_manifest() if run.model == "ses")
"""Two runs that hold."""


def expected_tlc_output(listed_run):
    """Return TLC output with the counts that the manifest lists for this run."""
    generated, distinct = listed_run.transitions + 1, listed_run.states
    counts = f"{generated} states generated, {distinct} distinct states found, 0 states left on queue."
    depth = f"The depth of the complete state graph search is {listed_run.depth + 1}."
    return format_messages(STARTED, SUCCESS, (2199, 0, counts), (2194, 0, depth))


@pytest.fixture
def running_command(java, tmp_path):
    """`precede tlc --all` as a process. The fake Java finishes the first run, and hangs in the second."""
    again = f"test -e '{tmp_path}/again' && echo $$ > '{tmp_path}/pid' && exec sleep 60; touch '{tmp_path}/again'"
    java("", f"{again}; cat <<'END'\n{expected_tlc_output(SMALL)}END")
    command = [sys.executable, "-m", "precede", "tlc", "--all", SMALL.model]
    ours = subprocess.Popen([*command, "--json", str(tmp_path / "runs.json")], stdout=subprocess.PIPE, text=True,
                            preexec_fn=lambda: signal.signal(signal.SIGINT, signal.default_int_handler))  # fmt: skip
    yield ours
    ours.kill()
    ours.communicate()


@needs_posix
@pytest.mark.parametrize("asked", [signal.SIGINT, pytest.param(signal.SIGTERM, marks=pytest.mark.external)])
def test_results_are_printed_at_once_and_a_signal_stops_all_processes(running_command, tmp_path, asked):
    assert running_command.stdout.readline().split()[:2] == ["run", "readings"]
    assert running_command.stdout.readline().split()[:2] == [SMALL.name, "holds"]
    pid = tmp_path / "pid"
    while not (pid.exists() and pid.read_text().strip()):
        assert running_command.poll() is None, "the command has ended without a second run"
        time.sleep(0.02)
    running_command.send_signal(asked)
    assert f"runs done, 1 as expected; interrupted in {LARGE.name}" in running_command.communicate(timeout=50)[0]
    assert running_command.returncode == 3
    assert [run["name"] for run in json.loads((tmp_path / "runs.json").read_text())["runs"]] == [SMALL.name]
    assert not Path(f"/proc/{pid.read_text().strip()}").exists()


def test_a_run_that_precede_did_not_finish_is_incomplete(java, monkeypatch):
    java(expected_tlc_output(SMALL))
    monkeypatch.setattr(
        manifest_runs, "model_check", lambda asked, _: model_check(replace(asked, limits=Limits(states=10)))
    )
    outcome = run_entry(SMALL)
    assert outcome.differences == ("precede is incomplete: the limit of 10 states was reached",)
    assert (outcome.disagrees, decide_verdict([outcome], 1)) == (False, "incomplete")


def test_counts_that_differ_are_a_disagreement(java):
    java(format_messages(STARTED, SUCCESS, TOTALS, DEPTH))
    outcome = run_entry(SMALL)
    assert f"states: the manifest {SMALL.states}, TLC 7" in outcome.differences
    assert decide_verdict([outcome], 1) == "disagree"


@needs_posix
def test_ctrl_c_in_the_search_of_precede_ends_the_rest_as_well(java):
    java(expected_tlc_output(SMALL))

    def interrupt(progress: Progress) -> None:
        os.kill(os.getpid(), signal.SIGINT)

    before = signal.signal(signal.SIGINT, signal.default_int_handler)
    try:
        with pytest.raises(KeyboardInterrupt):
            run_entry(SMALL, on_progress=interrupt)
    finally:
        signal.signal(signal.SIGINT, before)


def test_ctrl_c_in_tlc_ends_the_comparison_of_one_model_too(java, capsys, monkeypatch):
    """After TLC is interrupted, it must not be started again to compare the states."""
    java(format_messages(STARTED, PROGRESS), "exec sleep 60")
    monkeypatch.setattr("precede.checker.tlc.cross_check.job._compare_state_sets", None)
    before = signal.signal(signal.SIGINT, signal.default_int_handler)
    monkeypatch.setattr(
        ProgressLine, "update", lambda _, text: "900 states" in text and signal.raise_signal(signal.SIGINT)
    )
    try:
        assert run(["tlc", "rst", "--sends", "2", "--states"]) == 3
    finally:
        signal.signal(signal.SIGINT, before)
    printed = capsys.readouterr().out
    assert printed.startswith("incomplete: interrupted; no states were compared\n")
    assert "distinct states 484 900 not comparable" in " ".join(printed.split())


def test_a_model_selects_all_its_runs_in_any_case_as_released():
    """RST is also the name of one of these runs."""
    runs = read_manifest()
    for word in ("rst", "RST"):
        assert manifest_runs.select_runs(runs, [word]) == [entry for entry in runs if entry.model == "rst"]
    assert [entry.name for entry in manifest_runs.select_runs(runs, ["kssequence"])] == ["KSSequence"]
