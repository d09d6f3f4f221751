"""Tests of the time and memory estimate that a long search prints. A short search must not compute one.

The estimate is extrapolated from small searches: the same problem with fewer sends.
"""

import json
import re
import shlex
import signal
import subprocess
import sys
from dataclasses import replace
from itertools import count
from pathlib import Path

import pytest

from precede.checker import programs
from precede.checker.api.model_check import PROVE_HINT
from precede.checker.cli import run
from precede.checker.core.limits import Limits
from precede.checker.core.problem_options import build_problem
from precede.checker.search import early_sampling, estimate, speed_meter
from precede.checker.search.estimate import (
    COSTS,
    IRREGULAR_GROWTH,
    NO_ESTIMATE,
    Estimate,
    Forecast,
    SearchSize,
    extrapolate_count,
    format_estimate,
    grows_regularly,
)
from precede.checker.search.series import SearchSeries
from precede.checker.support.portable import free_memory, processor_seconds
from precede.checker.support.progress import Progress

GIB = 2**30
NODE = shlex.join([sys.executable, str(Path(programs.__file__).parent / "examples" / "node.py")])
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
    for name, value in {"FIRST_DELAY": 1e-9, "MIN_INTERVALS": 1, "MIN_REPORTED_SECONDS": 0, "MAX_PAUSE": 600}.items():
        monkeypatch.setattr(estimate, name, value)
    ticks = count(step=1e-3)
    clocks = {"processor_seconds": lambda: next(ticks), "paused_seconds": lambda: 0.0}
    for name, value in {"WARM_UP_SECONDS": 0, "SAMPLE_SECONDS": 0, **clocks}.items():
        monkeypatch.setattr(speed_meter, name, value)


class SimulatedSearch:
    """A search of rst's global states on simulated clocks, at a speed at which 6 sends take 100 s and 10 GiB.

    `load` is the wall-clock time for each second of processor time. The small searches are real, unless
    `give_sizes` replaces them.
    """

    def __init__(self, monkeypatch, sends=6, load=1):
        self.lines, self.load = [], load
        self.searched = self.compiled = 0.0
        monkeypatch.setattr(speed_meter, "processor_seconds", lambda: self.searched + self.compiled)
        monkeypatch.setattr(speed_meter, "paused_seconds", lambda: self.compiled)
        monkeypatch.setattr(estimate, "free_memory", lambda: 100 * GIB)
        monkeypatch.setattr(estimate, "PAUSE_MARGIN", 1000)  # the real clock must not matter
        self.forecast = Forecast(build_problem("rst", sends=sends), self.lines.append)
        self.forecast(Progress(1, 0, 1, 0, 0.0, 0, "states"))

    def run(self, seconds, step=0.5):
        """Search for so many seconds of processor time, and report progress after each `step`."""
        for _ in range(round(seconds / step)):
            self.searched += step
            states, transitions, memory = (int(n * self.searched / 100) for n in (50_456_316, 130_509_756, 10 * GIB))
            self.forecast(Progress(states, transitions, 1, 9, self.searched * self.load, memory, "states"))
        return self


def give_sizes(monkeypatch, counts):
    """Replace the small searches by ones with these numbers of states, and 2.6 transitions for each as in rst."""
    monkeypatch.setattr(SearchSeries, "extend", lambda *_: None)
    monkeypatch.setattr(Forecast, "_list_sizes", lambda *_: [SearchSize(n, 2.6 * n, 0) for n in counts])


@pytest.mark.parametrize("name", COUNTS)
def test_extrapolating_from_four_sends_to_six_errs_by_at_most_a_sixth(name):
    assert extrapolate_count(COUNTS[name][:4], 6) == pytest.approx(COUNTS[name][5], rel=1 / 6)


def test_time_and_memory_are_scaled_from_the_search_so_far(monkeypatch):
    give_sizes(monkeypatch, COUNTS["rst, global states"][:4])
    search = SimulatedSearch(monkeypatch).run(30)
    assert search.forecast.reported[:2] == pytest.approx((100, 10 * GIB), rel=0.15) and len(search.lines) == 1
    search.forecast(Progress(40_000_000, 100_000_000, 1, 9, 1000.0, 20 * GIB, ""))  # another search, not of the bound
    assert len(search.lines) == 1


@pytest.mark.slow
def test_load_changes_no_estimate(monkeypatch):
    idle, loaded = (SimulatedSearch(monkeypatch, load=load).run(8).lines for load in (1, 40))
    assert idle == loaded and idle[0].startswith("estimate: about 2 minutes of processor time and 9 GiB")


def test_compiling_does_not_count_as_searching(monkeypatch):
    give_sizes(monkeypatch, COUNTS["rst, global states"][:4])
    search = SimulatedSearch(monkeypatch).run(2)
    search.compiled += 50
    assert not search.run(1).lines
    assert search.run(5).forecast.reported.seconds == pytest.approx(100, rel=0.15)


def test_the_speed_is_not_judged_from_two_intervals(monkeypatch):
    give_sizes(monkeypatch, COUNTS["rst, global states"][:4])
    search = SimulatedSearch(monkeypatch)
    assert not search.run(30, step=10).lines and search.run(10, step=10).lines


@pytest.mark.parametrize(
    ("counts", "reason"),
    [
        ([], NO_ESTIMATE),
        ([900], NO_ESTIMATE),
        ([25, 484], NO_ESTIMATE),
        ([25, 484, 8757, 8757], IRREGULAR_GROWTH),
        ([25, 484, 8757, 900_000], IRREGULAR_GROWTH),
        ([25, 484, 8757, 20_000], IRREGULAR_GROWTH),
        ([10, 40, 160, 640, 2560], IRREGULAR_GROWTH),
    ],
    ids=["none", "one", "too far", "stagnant", "jump", "bend", "outgrown"],
)
def test_small_searches_that_support_no_estimate_give_none(counts, reason, monkeypatch):
    give_sizes(monkeypatch, counts)
    search = SimulatedSearch(monkeypatch)
    assert search.run(10).lines == [] and search.run(60).lines == [reason]


@pytest.mark.parametrize("name", COUNTS)
def test_real_searches_grow_regularly(name):
    sizes = [SearchSize(n, n, 0) for n in COUNTS[name]]
    assert all(grows_regularly(sizes[:known], COSTS["states"]) for known in range(2, 7))


def test_a_distant_bound_gets_a_lower_bound_that_does_not_depend_on_it(monkeypatch):
    give_sizes(monkeypatch, COUNTS["rst, global states"][:4])
    near, far = (SimulatedSearch(monkeypatch, sends).run(8).lines for sends in (12, 40))
    assert near == far and near[0].startswith("estimate: at least ") and "will probably not be enough" in near[1]


def test_processor_time_includes_a_running_child_and_one_that_has_ended():
    script = "import time\nwhile time.process_time() < 0.3: pass\nprint(flush=True)\ninput()"
    before = processor_seconds()
    with subprocess.Popen([sys.executable, "-c", script], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as child:
        child.stdout.readline()
        assert processor_seconds() - before > 0.25
        child.communicate(b"\n")
    assert processor_seconds() - before > 0.25 or sys.platform != "linux"


@pytest.mark.parametrize("load", [1, 100])
def test_a_short_search_makes_no_small_searches(load, monkeypatch):
    monkeypatch.setattr(SearchSeries, "search", None)
    assert not SimulatedSearch(monkeypatch, load=load).run(5).lines


@pytest.mark.slow
@pytest.mark.parametrize(
    "arguments",
    [
        ["ks", "--sends", "3"],
        ["ks", "--sends", "3", "--engine", "states"],
        ["bss", "--sends", "3", "--dests", "multicast"],
        ["mattern-fuenfrocken", "--sends", "3", "--engine", "histories"],
        ["--program", NODE, "--sends", "3", "--processes", "2", "--engine", "states"],
    ],
    ids=["histories", "states", "both", "acknowledgements", "program"],
)
def test_the_estimate_is_on_standard_error_and_changes_no_result(arguments, at_once, capsys, monkeypatch):
    def checked():
        run(["check", *arguments, "--json", "-"])
        out, err = capsys.readouterr()
        return json.loads(out) | {"seconds": 0, "peak_memory_bytes": 0}, err

    # On a slow machine the check would also print the violations that it has found so far, and why it is slow.
    monkeypatch.setattr(early_sampling, "QUIET_SECONDS", float("inf"))
    monkeypatch.setattr("precede.checker.api.model_check.SLOW_SECONDS", float("inf"))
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


@pytest.mark.slow
def test_a_long_check_names_the_directed_search_which_finds_the_bug(at_once, monkeypatch, capsys):
    command = ["check", str(Path(__file__).parents[1] / "cases/speed/recent.py"), "--sends", "7"]
    report, signals = estimate.Forecast._report, [signal.SIGINT]

    def report_and_stop(forecast, *given):
        report(forecast, *given)
        if forecast.is_long and signals:
            signal.raise_signal(signals.pop())

    monkeypatch.setattr(estimate.Forecast, "_report", report_and_stop)
    monkeypatch.setattr(estimate, "HUGE_BOUND_DELAY", 1e-9)
    monkeypatch.setattr(estimate.Forecast, "_run_small_searches", lambda *_: None)
    assert run(command) == 3
    (advice,) = re.findall("`(--search .*?)`", capsys.readouterr().err)
    assert run([*command, *advice.split()]) == 12


def test_one_smaller_search_gives_no_estimate(at_once, capsys):
    assert run(["check", "rst", "--sends", "2", "--engine", "states"]) == 0
    assert capsys.readouterr().err == f"precede: {NO_ESTIMATE}\nprecede: {PROVE_HINT}\n"


@pytest.mark.parametrize(
    ("free_gib", "limits", "warning"),
    [
        (16, Limits(), None),
        (8, Limits(), "memory may not be enough, since 8.00 GiB are available; try fewer"),
        (6.125, Limits(), "memory may not be enough, since 6.12 GiB"),  # more than the printed "about 6 GiB"
        (4, Limits(), "memory will probably not be enough, since 4.00 GiB"),
        (16, Limits(memory_bytes=GIB), "memory will probably not be enough, since --memory-limit allows 1.00 GiB"),
        (16, Limits(seconds=60, workers=2), "the time limit of 60 s will probably stop the search"),
        (16, Limits(seconds=60, workers=8), "the time limit of 60 s may stop the search"),
    ],
)
def test_a_limit_that_may_be_reached_is_named(free_gib, limits, warning):
    problem = replace(build_problem("rst"), limits=limits)
    first, *rest = format_estimate(Estimate(251, 6.2 * GIB, 2.4, 4), problem, "states", free_gib * GIB)
    assert first.startswith("estimate: about 4 minutes of processor time and 6 GiB") and "a factor of 3" in first
    assert [line[: len(warning or "")] for line in rest] == ([warning] if warning else [])


def test_memory_that_is_seven_times_the_estimate_gets_no_warning():
    assert len(format_estimate(Estimate(180, 3.4 * GIB, 6.5, 2), build_problem("rst"), "states", 21.77 * GIB)) == 1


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
