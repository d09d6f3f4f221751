"""Tests of the text output: verdicts with their bounds, the progress line, TLC tables, and atomic file writes."""

import io
import json
from types import SimpleNamespace

import pytest

from precede.checker.cli import run
from precede.checker.core.bounds import Bounds
from precede.checker.core.result import Counterexample, LabelCount, PropertyResult, Result, SendEvent
from precede.checker.render.check_report import result_lines
from precede.checker.render.report import (
    describe_bounds,
    format_table,
    format_verdict,
    shortest_violation,
)
from precede.checker.support.errors import EnvironmentProblem
from precede.checker.support.files import write_text
from precede.checker.support.progress import LoggedProgress, ProgressLine, format_bytes, format_progress
from precede.checker.tlc.cross_check.report import format_comparison
from precede.checker.tlc.cross_check.result import TlcResult


def make_result(*properties, complete=True, stopped=None, **others):
    counts = {"distinct_states": 10, "transitions": 12, "depth": 3, "local_states": 5, "packets": None}
    fields = {
        "engine": "states", "search": "bfs", "model": "ks", "readings": {"KS-2": "b"}, "bounds": Bounds(3, 4),
        "complete": complete, "stopped": stopped, "properties": properties, "seconds": 1.0, "peak_memory_bytes": 2**27,
    }  # fmt: skip
    return Result(**fields | counts | others)


def violated(name, steps):
    return PropertyResult(name, "violated", Counterexample((SendEvent(1, frozenset({2})),) * steps, "because"))


def render_result(shown):
    return "\n".join(line.plain for line in result_lines(shown, "Title"))


HOLDS = PropertyResult("CausalOrder", "holds")
STOPPED = PropertyResult("Delivery", "incomplete")


def test_each_verdict_names_its_bound_and_its_assumptions():
    runs = "3 processes with at most 4 multicasts, unordered channels, no self-addressed messages"
    assert format_verdict(make_result(HOLDS)).split("; ") == [
        f"holds for all runs of {runs}", "Delivery and Integrity were not checked"
    ]  # fmt: skip
    assert format_verdict(make_result(HOLDS, violated("Delivery", 2))) == f"violated: Delivery; in runs of {runs}"
    incomplete = make_result(HOLDS, STOPPED, complete=False, stopped="the time limit of 3 s was reached")
    assert format_verdict(incomplete).startswith("incomplete: the time limit of 3 s was reached; no violation")


@pytest.mark.parametrize(
    ("bounds", "expected"),
    [
        (Bounds(2, 1, dests="unicast"), "2 processes with at most 1 unicast, unordered channels"),
        (
            Bounds(4, 3, 2, "broadcast", "fifo"),
            "at most 3 broadcasts (2 per process), FIFO channels, no self-addressed",
        ),
        (
            Bounds(3, 4, channel="fifo-delivery", self_addressed="at-send"),
            "FIFO delivery, self-addressed messages deliv",
        ),
    ],
)
def test_every_assumption_of_the_bounds_is_printed(bounds, expected):
    assert expected in describe_bounds(bounds)


def test_a_scenario_with_one_message_uses_the_singular():
    assert describe_bounds(Bounds(3, 1), "s").startswith("scenario s: 3 processes, 1 message, unordered")


def test_the_shortest_counterexample_is_the_one_shown():
    assert shortest_violation(make_result(violated("Delivery", 3), violated("CausalOrder", 2))).name == "CausalOrder"
    assert shortest_violation(make_result(violated("Delivery", 2), violated("CausalOrder", 2))).name == "Delivery"
    assert shortest_violation(make_result(HOLDS)) is None


def test_a_counterexample_is_called_shortest_only_where_that_is_known():
    assert "shortest" in render_result(make_result(violated("Delivery", 3), shortest=True))
    assert "shortest" not in render_result(make_result(violated("Delivery", 3), shortest=False))


def test_counts_that_were_not_computed_say_so():
    assert "not counted   distinct packets in transit" in render_result(make_result(HOLDS))


def test_steps_that_never_ran_are_named():
    labels = (LabelCount("d1", 3, waited=0), LabelCount("d4", 0, changed=0))
    assert "never executed: d4" in render_result(make_result(HOLDS, labels=labels))
    assert "never executed so far: d4" in render_result(make_result(STOPPED, labels=labels, complete=False))
    assert "every labelled step was executed" in render_result(make_result(HOLDS, labels=labels[:1]))
    assert "labels none of its steps" in render_result(make_result(HOLDS, labels=()))


def test_columns_are_aligned_and_lines_end_where_their_text_ends():
    lines = [line.plain for line in format_table([("a", "1", "x"), ("bbb", "22", "")], right=[1])]
    assert lines == ["  a      1   x", "  bbb   22"]


def make_progress(**figures):
    usual = {"states": 1000, "transitions": 2000, "frontier": 30, "depth": 4, "seconds": 2.0, "memory_bytes": 2**28}
    return SimpleNamespace(**usual | figures)


def test_the_progress_line_holds_all_figures():
    line = format_progress(make_progress())
    for figure in ("1,000 states", "2,000 transitions", "frontier 30", "depth 4", "500/s", "256 MiB"):
        assert figure in line
    assert "1,000 transitions/s" in format_progress(make_progress(states=0))


class Terminal(io.StringIO):
    def isatty(self):
        return True


def test_progress_is_one_line_on_a_terminal_and_leaves_nothing_behind(monkeypatch):
    monkeypatch.setenv("TERM", "xterm")
    monkeypatch.setenv("COLUMNS", "40")
    terminal = Terminal()
    with ProgressLine(terminal) as line:
        line(make_progress())
    shown = terminal.getvalue()
    assert "1,000 states" in shown and "\n" not in shown and shown.endswith("\r\x1b[K")
    assert max(len(part) for part in shown.split("\r\x1b[K")) < 40


@pytest.mark.parametrize(("stream", "term"), [(io.StringIO(), "xterm"), (Terminal(), "dumb")])
def test_there_is_no_progress_in_a_pipe_or_on_a_dumb_terminal(stream, term, monkeypatch):
    monkeypatch.setenv("TERM", term)
    with ProgressLine(stream) as line:
        line(make_progress())
    assert stream.getvalue() == ""


def test_logged_progress_reaches_a_pipe_after_a_quiet_start_and_then_ever_more_rarely(monkeypatch, capsys):
    now = 0
    monkeypatch.setattr("precede.checker.support.progress.time", SimpleNamespace(monotonic=lambda: now))
    line = LoggedProgress(quiet_seconds=3)
    for now in range(100):
        line.update(str(now))
    assert capsys.readouterr().err.split() == ["3", "5", "9", "17", "33", "63", "93"]


@pytest.mark.slow
@pytest.mark.parametrize(
    "words", ["claims KS-2a --quick", "minimal ks --sends 1", "ablate bss --sends 2", "prove null --dests unicast"]
)
def test_a_long_command_is_not_silent_in_a_pipe(words, monkeypatch, capsys):
    monkeypatch.setattr("precede.checker.support.progress.QUIET_SECONDS", 0)
    run(words.split())
    assert capsys.readouterr().err.strip()


@pytest.mark.parametrize("options", [[], ["--sequence", "id"]], ids=["causal", "sequence"])
def test_a_long_audit_tells_a_pipe_what_it_reads_and_keeps_its_json_clean(options, monkeypatch, tmp_path, capsys):
    monkeypatch.setattr("precede.checker.support.progress.QUIET_SECONDS", 0)
    (tmp_path / "app.log").write_text("node=a event=send id=1\nnode=b event=deliver id=1\n")
    run(["audit", str(tmp_path / "app.log"), "--json", "-", *options])
    printed = capsys.readouterr()
    assert printed.err.startswith("reading app.log") and "outcome" in json.loads(printed.out)


def render_comparison(ours, verdict="holds", **others):
    figures = {"distinct_states": 10, "transitions": 12, "depth": 3, "queue": 0, "stopped": None, "violated": None}
    tlc_result = TlcResult(
        model="ks", readings={}, bounds=ours.bounds, invariants=(), workers=1, verdict=verdict,
        seconds=1.0, **{"version": "TLC2"} | figures | others,
    )  # fmt: skip
    return "\n".join(line.plain for line in format_comparison(ours, tlc_result))


def test_equal_different_and_not_comparable_figures_are_told_apart():
    same = render_comparison(make_result(HOLDS))
    assert same.count("   equal") == 4 and "different" not in same and "not comparable" not in same
    assert render_comparison(make_result(HOLDS), depth=4).count("   different") == 1
    stopped = render_comparison(make_result(HOLDS), verdict="incomplete", stopped="the time limit of 3 s was reached")
    assert stopped.count("   not comparable") == 4 and "TLC is incomplete: the time limit" in stopped
    assert "precede and TLC, with 1 worker" in render_comparison(make_result(HOLDS), verdict="incomplete", version=None)


@pytest.mark.parametrize(("size", "text"), [(1024, "1 KiB"), (2**27, "128 MiB"), (3 * 2**29, "1.50 GiB")])
def test_sizes_are_formatted_with_binary_units(size, text):
    assert format_bytes(size) == text


def test_a_file_is_replaced_atomically(tmp_path, monkeypatch):
    file = tmp_path / "x.json"
    file.write_text("old")
    write_text(file, "new")
    assert file.read_text() == "new"

    def full(*_):
        raise OSError(28, "No space left on device")

    monkeypatch.setattr("os.replace", full)
    with pytest.raises(EnvironmentProblem, match="No space left"):
        write_text(file, "newer")
    assert file.read_text() == "new" and list(tmp_path.iterdir()) == [file]
