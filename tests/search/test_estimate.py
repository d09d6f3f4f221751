"""Tests of the time and memory estimate that a long search prints. A short search must not compute one.

The estimate is extrapolated from small searches: the same problem with fewer sends.
"""

from __future__ import annotations

import json
import signal
import sys
from dataclasses import replace
from pathlib import Path

import pytest

from precede.checker import programs
from precede.checker.cli import run
from precede.checker.core.problem import build_problem
from precede.checker.search import estimate
from precede.checker.search.estimate import NO_ESTIMATE, Estimate, Forecast, extrapolate_count, format_estimate
from precede.checker.search.explicit import Limits
from precede.checker.search.series import SearchSeries
from precede.checker.support.portable import free_memory
from precede.checker.support.progress import Progress

GIB = 2**30
NODE = f"{sys.executable} {Path(programs.__file__).parent / 'examples' / 'node.py'}"
COUNTS = {
    "rst, global states": [25, 484, 8757, 156_000, 2_789_328, 50_456_316],
    "rst, pairs": [12, 192, 2040, 17_196, 123_492, 787_476],
    "ks, pairs": [12, 192, 2712, 38_820, 576_456, 8_903_436],
    "bss, pairs": [6, 48, 210, 672, 1764, 4032],
}
"""The sizes of searches with 1 to 6 sends: global states, or pairs of a process state and a packet."""


@pytest.fixture
def at_once(monkeypatch):
    """Make every search print an estimate at once, and give the small searches all the time they need."""
    for name, value in {"FIRST_DELAY": 1e-9, "MIN_REPORTED_SECONDS": 0, "MAX_PAUSE": 600}.items():
        monkeypatch.setattr(estimate, name, value)


@pytest.mark.parametrize("name", COUNTS)
def test_extrapolating_from_four_sends_to_six_errs_by_at_most_a_sixth(name):
    assert extrapolate_count(COUNTS[name][:4], 6) == pytest.approx(COUNTS[name][5], rel=1 / 6)


def test_time_and_memory_are_scaled_from_the_search_so_far(monkeypatch):
    """After 10 s and 1 GiB this search has a tenth of its 50,456,316 states and 130,509,756 transitions."""
    monkeypatch.setattr(estimate, "MAX_PAUSE", 600)
    monkeypatch.setattr(estimate, "TIME_SHARE", 0.02)
    monkeypatch.setattr(estimate, "free_memory", lambda: 100 * GIB)
    lines = []
    forecast = Forecast(build_problem("rst", sends=6), lines.append)
    forecast(Progress(1, 0, 1, 0, 0.0, 0, "states"))
    forecast(Progress(5_045_631, 13_050_975, 1, 9, 10.0, GIB, "states"))
    assert forecast.reported == pytest.approx((100, 10 * GIB, 2.42, 4), rel=0.1) and len(lines) == 1
    forecast(Progress(10_000_000, 26_000_000, 1, 9, 1000.0, 2 * GIB, ""))
    assert len(lines) == 1


def test_a_short_search_makes_no_small_searches(monkeypatch):
    monkeypatch.setattr(SearchSeries, "search", None)
    forecast = Forecast(build_problem("rst", sends=5), pytest.fail)
    for seconds in (0.0, 1.0, 4.9):
        forecast(Progress(1000, 1000, 1, 1, seconds, GIB, "states"))


@pytest.mark.parametrize(
    "arguments",
    [
        ["ks", "--sends", "3"],
        ["ks", "--sends", "3", "--engine", "states"],
        ["bss", "--sends", "3", "--dests", "multicast"],
        ["mattern-fuenfrocken", "--sends", "2", "--engine", "histories"],
        ["--program", NODE, "--sends", "2", "--engine", "states"],
    ],
    ids=["histories", "states", "both", "acknowledgements", "program"],
)
def test_the_estimate_is_on_standard_error_and_changes_no_result(arguments, at_once, capsys, monkeypatch):
    def checked():
        run(["check", *arguments, "--json", "-"])
        out, err = capsys.readouterr()
        return json.loads(out) | {"seconds": 0, "peak_memory_bytes": 0}, err

    result, said = checked()
    assert said.startswith("precede: estimate: about ")
    monkeypatch.setattr(estimate, "FIRST_DELAY", float("inf"))
    assert checked() == (result, "")


def test_ctrl_c_during_a_small_search_stops_the_real_one(at_once, capsys, monkeypatch):
    size_of, signals = estimate.measure_progress, [signal.SIGINT]
    monkeypatch.setattr(
        estimate,
        "measure_progress",
        lambda *given: (signals and signal.raise_signal(signals.pop())) or size_of(*given),
    )
    assert run(["check", "rst", "--engine", "states"]) == 3
    assert "interrupted" in capsys.readouterr().out


def test_without_a_smaller_search_there_is_no_estimate(at_once, capsys):
    assert run(["check", "rst", "--sends", "1", "--engine", "states"]) == 0
    assert capsys.readouterr().err == f"precede: {NO_ESTIMATE}\n"


@pytest.mark.parametrize(
    ("free_gib", "limits", "warning"),
    [
        (16, Limits(), None),
        (8, Limits(), "memory may not be enough, since 8.00 GiB are available; try fewer"),
        (6.125, Limits(), "memory may not be enough, since 6.12 GiB"),  # more than the printed "about 6 GiB"
        (4, Limits(), "memory will probably not be enough, since 4.00 GiB"),
        (16, Limits(memory_bytes=GIB), "memory will probably not be enough, since --memory-limit allows 1.00 GiB"),
        (16, Limits(seconds=60), "the time limit of 60 s will probably stop the search"),
    ],
)
def test_a_limit_that_may_be_reached_is_named(free_gib, limits, warning):
    problem = replace(build_problem("rst"), limits=limits)
    first, *rest = format_estimate(Estimate(251, 6.2 * GIB, 2.4, 4), problem, "states", free_gib * GIB)
    assert first.startswith("estimate: about 4 minutes and 6 GiB") and "a factor of 3" in first
    assert [line[: len(warning or "")] for line in rest] == ([warning] if warning else [])


def test_a_huge_estimate_reads_more_than_100_years():
    count = extrapolate_count([25, 484], 2000)
    assert (
        "more than 100 years" in format_estimate(Estimate(count, count, 9, 2), build_problem("rst"), "states", GIB)[0]
    )


def test_the_memory_limit_of_a_container_counts(tmp_path):
    (tmp_path / "memory.max").write_text("max\n")
    assert free_memory(tmp_path) > 0
    (tmp_path / "memory.max").write_text("1000\n")
    assert free_memory(tmp_path) == 0
