"""A cross-check compares a small bound first, says how far TLC has come, and keeps what it has after a stop."""

import io
import json
import signal

import pytest

from precede.checker.cli import run
from precede.checker.support.progress import Progress, ProgressLine
from precede.checker.tlc.cross_check import job
from precede.checker.tlc.specs import spec_progress
from tests.common.support.java import needs_java
from tests.tla.test_spec_mutants import mutate_specification


@pytest.fixture
def interrupt_the_whole_bound(monkeypatch):
    """Let 1 send be the small bound, and press Ctrl-C as soon as TLC begins to check the invariants."""
    run_tlc = job.run_tlc

    def run_and_interrupt(*arguments, **options):
        if options["judge"]:
            options["on_progress"] = lambda _: signal.raise_signal(signal.SIGINT)
        return run_tlc(*arguments, **options)

    monkeypatch.setattr(job, "run_tlc", run_and_interrupt)
    monkeypatch.setattr(job, "COMPARED_SENDS", 1)


@needs_java
@pytest.mark.external
class TestOrder:
    def test_a_preview_is_logged_and_the_result_has_the_regular_bound(self, monkeypatch, capsys):
        monkeypatch.setattr(job, "QUICK_STATES", 100)
        assert run(["tlc", "rst", "--sends", "2", "--json", "-"]) == 0
        printed = capsys.readouterr()
        first, second = (
            line for line in printed.err.splitlines() if line.startswith(("precede: with", "precede: TLC now"))
        )
        # The initial state, and for each of 3 senders 2 states with either unicast and 4 with the multicast.
        assert first.startswith("precede: with 1 send, the same states, one by one: 25 in both")
        assert second.startswith("precede: TLC now checks the 484 states")
        assert json.loads(printed.out)["state_sets"]["sends"] == 2

    def test_an_interrupted_run_is_incomplete_and_has_the_small_comparison(self, interrupt_the_whole_bound, capsys):
        assert run(["tlc", "rst", "--sends", "2"]) == 3
        assert capsys.readouterr().out.startswith("incomplete: interrupted; with 1 send, the same states")

    def test_an_interrupt_between_two_phases_loses_nothing(self, monkeypatch, capsys):
        monkeypatch.setattr(job, "COMPARED_SENDS", 1)
        monkeypatch.setattr(job, "_check_whole_bound", lambda *_: signal.default_int_handler(signal.SIGINT, None))
        assert run(["tlc", "rst", "--sends", "2", "--json", "-"]) == 3
        assert json.loads(capsys.readouterr().out)["state_sets"]["common"] == 25

    def test_a_difference_survives_an_interrupt(self, interrupt_the_whole_bound, monkeypatch, capsys):
        mutate_specification(monkeypatch, "RST", "[DELIV EXCEPT ![j][i] = @ + 1]", "[DELIV EXCEPT ![j][i] = @ + 2]")
        assert run(["tlc", "rst", "--sends", "2"]) == 1
        assert capsys.readouterr().out.startswith("disagree at step 2,")


@pytest.mark.parametrize(
    ("total", "states", "expected"),
    [
        (4000, 100, "100 of 4,000 states, about 13 min left, hurry"),
        (4000, 0, "4,000 states to go, hurry"),
        (None, 100, "100 states, hurry"),
    ],
)
def test_a_pipe_gets_the_phase_and_only_the_figures_that_are_known(total, states, expected, capsys):
    display = spec_progress.SpecProgress(ProgressLine(stream := io.StringIO()))
    display.begin("TLC, 4 sends", total, "hurry")
    for count, seconds in ((states // 2, 10), (states, 20)):
        display._next_log = 0
        display.show_counts(Progress(count, transitions=0, frontier=0, depth=0, seconds=seconds, memory_bytes=0))
    assert stream.getvalue().splitlines()[-1] == f"precede: TLC, 4 sends: 0 s, {expected}"
