"""Tests that a study reports an unmeasured value as missing, not as 0, and decides no claim from one seed or from only
some of its points.

A point is one simulation of a study, and the base is the set of points of the paper itself. `paper_rows` returns
synthetic measurements that satisfy every claim of Jang et al.
"""

import json
import re
import shutil
from pathlib import Path
from typing import Any

import pytest

from precede.checker.cli import run
from precede.checker.simulation.outcome import FALSE_WAIT_METRICS, PER_SEND_METRICS
from precede.checker.simulation.study import job, study_plots
from precede.checker.simulation.study.claims import UNDECIDED, UNKNOWN, evaluate_claims
from precede.checker.simulation.study.plotting import style_of
from precede.checker.simulation.study.points import Point, run_point
from precede.checker.simulation.study.report import StudyReport
from precede.checker.simulation.study.result_tables import build_tables
from precede.checker.simulation.study.statistics import ResultRows
from precede.checker.simulation.study.studies import StudySettings
from precede.checker.simulation.study.study_folder import load_rows, load_settings, open_study
from precede.checker.simulation.study.tables import points_folder, read_points, write_point
from tests.simulation.test_study_claims import paper_rows

STORED = Path(__file__).parents[1] / "data" / "study"
"""Two points of a study, written by the version of commit 880c8fd (`tests/data/README.md`)."""

RUN_WITHOUT_SENDS = [
    "study",
    "simulate",
    "sa",
    "--processes",
    "20",
    "--load",
    "unicast",
    "--warmup",
    "200",
    "--measured",
    "25",
]


def test_a_run_without_measured_sends_has_no_per_send_metrics(capsys: pytest.CaptureFixture[str]) -> None:
    assert run([*RUN_WITHOUT_SENDS, "--engine", "kernel", "--json", "-"]) == 0
    found = json.loads(capsys.readouterr().out)["figures"]
    assert found["sends"] == 0 and found["units"] > 0
    assert {name: found[name] for name in PER_SEND_METRICS} == dict.fromkeys(PER_SEND_METRICS)
    assert run([*RUN_WITHOUT_SENDS, "--engine", "kernel"]) == 0
    assert "No send fell into the time" in capsys.readouterr().out


def test_an_unmeasured_value_is_stored_as_null(tmp_path: Path) -> None:
    point = next(p for p in StudySettings("jang", 0.0002, 1).points() if p.algorithm == "prs")
    points_folder(tmp_path).mkdir()
    write_point(tmp_path, run_point(point))
    (row,) = read_points(tmp_path, [point.key])
    assert row["sends"] == 0 and row["bytes"] > 0
    assert {row[name] for name in (*PER_SEND_METRICS, *FALSE_WAIT_METRICS, "senders")} == {None}


def test_placeholder_zeros_of_an_earlier_version_are_read_as_null() -> None:
    settings, found, missing = load_rows(STORED)
    assert (settings, len(found), missing) == (StudySettings("jang", 0.0002, 1, subtracting_prs=False), 2, 283)
    assert {row[name] for row in found.rows for name in (*PER_SEND_METRICS, *FALSE_WAIT_METRICS)} == {None}
    assert {row["senders"] for row in found.rows} == {10.0}


def test_a_claim_whose_metric_no_run_has_measured_says_so() -> None:
    found = paper_rows()
    for row in found.rows:
        row["copies_per_send"] = None
    (number,) = (j for j in evaluate_claims(found) if j.claim == "C-J-F2 (number)")
    assert number.verdict == UNKNOWN and number.figures.startswith("nothing was measured")


def test_a_table_distinguishes_unmeasured_zero_and_missing_points() -> None:
    found = paper_rows()
    for row in found.rows:
        row["units"] = None if row["algorithm"] == "prs" else 0.0
    first = build_tables("jang", found.where(load="unicast"))[0].rows[1]
    assert first == ["10", "0.0 ± 0.0", "not measured", "0.0 ± 0.0", "", "", ""]


@pytest.mark.slow
def test_study_sa_says_once_why_figures_are_not_measured_and_its_advice_measures_them(tmp_path: Path) -> None:
    def report(scale: str) -> str:
        points = open_study(tmp_path / scale, StudySettings("sa", float(scale)))
        points_folder(tmp_path / scale).mkdir()
        for point in points:
            if point.algorithm == "rst":  # the others have the same sends and arrivals, and take longer
                write_point(tmp_path / scale, run_point(point))
        return " ".join(str(StudyReport(tmp_path / scale)).split())

    (advised,) = re.findall(r'"not measured" is a figure per send .*? with --scale (\S+) or more', report("0.0002"))
    assert "not measured" not in report(advised)


def test_one_seed_decides_no_claim() -> None:
    found = evaluate_claims(paper_rows().where(seed=1))
    assert {j.verdict for j in found} == {UNDECIDED}
    assert all("one seed has no interval" in j.figures for j in found)


def test_a_claim_is_not_decided_on_a_part_of_its_points() -> None:
    found = paper_rows()
    part = ResultRows([row for row in found.rows if row["processes"] <= 20])
    assert "undecided" not in {j.verdict for j in evaluate_claims(found)}
    assert {j.verdict for j in evaluate_claims(part, missing=54)} == {UNDECIDED}


def write_dummy_points(out: Path, points: list[Point]) -> None:
    """Mark these points as finished, with arbitrary measurements."""
    points_folder(out).mkdir(exist_ok=True)
    (template,) = read_points(STORED, [next(iter(points_folder(STORED).glob("*unicast*"))).stem])
    for point in points:
        write_point(out, template | {"key": point.key, **point.as_dict()})


def test_a_study_of_the_base_only_is_complete_when_the_base_is(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    out = tmp_path / "out"

    def finish(points: list[Point], out: Path, *rest: Any) -> int:
        write_dummy_points(out, points)
        return len(points)

    monkeypatch.setattr(job, "run_points", finish)
    monkeypatch.setattr(study_plots, "draw_figures", lambda *all: [])
    command = ["study", "jang", "--out", str(out), "--scale", "0.0002", "--seeds", "1"]
    assert run([*command, "--base-only"]) == 0
    assert "only the paper's own points" in capsys.readouterr().out
    assert run(["study", "claims", str(out)]) == 0
    monkeypatch.setattr(job, "run_points", lambda *all: 0)
    assert run(command) == 3, "the rest was asked for, and is missing"
    assert run(["study", "claims", str(out)]) == 3
    assert run([*command, "--base-only"]) == 0


def test_an_old_folder_is_resumed_without_the_reading_that_it_lacks(tmp_path: Path) -> None:
    settings = StudySettings("jang", 0.0002, 1)
    old, new = shutil.copytree(STORED, tmp_path / "old"), tmp_path / "new"
    for _ in range(2):  # the second time, the folder has today's file of settings
        assert {point.algorithm for point in open_study(old, settings)} == {"rst", "prs", "jang"}
        assert {point.algorithm for point in open_study(new, settings)} == {"rst", "prs", "jang", "prs-2c"}
    assert "without the reading PRS-2c" in load_settings(old).limits()[-1] and not load_settings(new).limits()


def test_an_old_folder_becomes_base_only_if_it_has_only_base_points(tmp_path: Path) -> None:
    out = shutil.copytree(STORED, tmp_path / "out")
    assert len(open_study(out, StudySettings("jang", 0.0002, 1, base_only=True))) == 30
    assert load_settings(out).base_only
    write_dummy_points(out, [p for p in StudySettings("jang", 0.0002, 1).points() if p.group != "base"][:1])
    open_study(out, StudySettings("jang", 0.0002, 1, base_only=True))
    assert not load_settings(out).base_only


@pytest.mark.parametrize("study", ["prs", "sa", "gk", "ks"])
def test_a_study_says_that_it_is_smaller_than_asked_for(study: str) -> None:
    full, largest = StudySettings(study, 1.0, 5), StudySettings(study, 0.05, 5)
    assert full.points() == largest.points()
    assert any("scale 0.05 at most" in limit for limit in full.limits())
    assert not any("scale" in limit for limit in largest.limits())


@pytest.mark.slow
def test_plots_state_the_missing_points_and_the_number_of_seeds(tmp_path: Path) -> None:
    found = paper_rows()
    study_plots.draw_figures("jang", found, tmp_path / "whole")
    study_plots.draw_figures("jang", found.where(seed=1), tmp_path / "part", {"base": 60})
    whole, part = ((tmp_path / name / "figure-2.svg").read_text() for name in ("whole", "part"))
    assert "unfinished" not in whole and "means of 3 runs" in whole and "2,500 ± 6" in whole
    assert "unfinished: 60 of 90 points are missing" in part and "one seed" in part


@pytest.mark.slow
def test_a_line_looks_the_same_in_every_panel(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """An algorithm keeps its colour even in a panel where an earlier algorithm has no points."""
    seen: list[dict[str, Any]] = []
    monkeypatch.setattr("precede.checker.simulation.study.plotting.style_of", lambda name, names: seen.append(
        {name: style_of(name, names)["color"]}) or style_of(name, names))  # fmt: skip
    found = paper_rows().rows
    partial_rows = ResultRows([row for row in found if (row["algorithm"], row["load"]) != ("rst", "unicast")])
    study_plots.draw_figures("jang", partial_rows, tmp_path)
    colours = {name: {style[name] for style in seen if name in style} for name in ("RST", "PRS", "Jang")}
    assert all(len(used) == 1 for used in colours.values()) and len(set.union(*colours.values())) == 3
