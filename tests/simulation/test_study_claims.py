"""Tests of the statistical criteria for the simulation claims of Jang et al., and of the tables and plots.

Synthetic measurements that follow the paper must satisfy every claim; a changed measurement must refute its claim. The
claims (C-J-F1 and so on, see `CLAIMS`) compare the control information of Jang's algorithm with that of RST and PRS, in
bytes and in units (entries). A row holds the measurements of one simulation.
"""

import csv
from pathlib import Path
from typing import Any
from xml.etree import ElementTree

import pytest

from precede.checker.simulation.study import study_plots
from precede.checker.simulation.study.claims import CLAIMS, HOLDS, OPEN, UNDECIDED, UNKNOWN, VIOLATED, evaluate_claims
from precede.checker.simulation.study.points import run_point
from precede.checker.simulation.study.result_tables import build_tables, claim_groups
from precede.checker.simulation.study.statistics import (
    ResultRows,
    estimate_mean,
    estimate_paired,
    find_crossing,
    fit_exponent,
)
from precede.checker.simulation.study.studies import LOADS, PRS_VARIANTS, SIZES, StudySettings, sa_thresholds
from precede.checker.simulation.study.study_plots import draw_figures

NAMES = [claim.id for claim in CLAIMS]
RESULTS = Path(study_plots.__file__).parents[1] / "results"


def paper_row(algorithm: str, load: str, n: int, seed: int) -> dict[str, Any]:
    """Return measurements that agree with the paper, with a little noise that depends on the seed."""
    noise = 1 + 0.001 * (seed - 2)
    sends = 1.0 if load == "unicast" else n / 2
    units = {
        "rst": n**2,
        "prs": n**2 * (0.6067 + 0.004 * (n - 10)) * (1 if load == "unicast" else 1.01),
        "jang": 2 * n * (1 if load == "unicast" else 0.9),
    }
    size = {"rst": 4, "prs": 6, "jang": 8}[algorithm]
    return {
        "study": "jang", "group": "base", "algorithm": algorithm, "load": load, "processes": n, "seed": seed,
        "units": units[algorithm] * noise, "bytes": units[algorithm] * size * noise, "senders": float(n),
        "copies_per_send": sends,
    }  # fmt: skip


def paper_rows(**changes: Any) -> ResultRows:
    """Return the rows of a whole study. Each keyword multiplies that measurement in the rows of Jang's algorithm."""
    found = [
        paper_row(a, load, n, s) for a in ("rst", "prs", "jang") for load in LOADS for n in SIZES for s in (1, 2, 3)
    ]
    for r in found:
        for name, factor in changes.items():
            if r["algorithm"] == "jang":
                r[name] = r[name] * (factor(r) if callable(factor) else factor)
    return ResultRows(found)


def verdicts(found: ResultRows) -> dict[str, str]:
    return {j.claim: j.verdict for j in evaluate_claims(found)}


def test_measurements_that_follow_the_paper_satisfy_every_claim() -> None:
    assert verdicts(paper_rows()) == dict.fromkeys(NAMES, HOLDS)


@pytest.mark.parametrize(
    ("changes", "fail"),
    [
        ({"units": 10.0}, {"C-J-F1", "C-J-F3"}),
        ({"units": lambda r: 1.2 if r["load"] == "multicast" else 1}, {"C-J-F1 (advantage)"}),
        ({"senders": 0.9}, {"C-J-F2"}),
        ({"units": 0.03}, {"C-J-F2 (number)"}),
        ({"bytes": 0.45}, {"C-J-F3"}),
        ({"bytes": 12.0}, {"C-J-F5"}),
        ({"bytes": lambda r: r["processes"] / 60}, {"C-J-F3", "C-J-F7"}),
        ({"units": lambda r: r["processes"] / 60}, {"C-J-F2 (number)", "C-J-B3"}),
    ],
)
def test_a_deviating_measurement_refutes_its_claim(changes: dict[str, Any], fail: set[str]) -> None:
    """`changes` maps a measurement of Jang's algorithm to a factor, or to a function that computes the factor from the
    row. `fail` has the ids of claims that must then fail."""
    found = verdicts(paper_rows(**changes))
    assert {name for name, verdict in found.items() if verdict in (VIOLATED, OPEN)} >= fail
    assert {name for name in fail if found[name] == OPEN} == fail & {"C-J-F7", "C-J-B3"}, "their limit is ours"
    assert found["C-J-F4"] == found["C-J-F6"] == HOLDS, "these are about PRS alone"


def test_prs_that_is_always_cheaper_or_dearer_leaves_its_claims_open() -> None:
    for factor in (0.5, 3.0):
        found = paper_rows()
        for r in found.rows:
            if r["algorithm"] == "prs":
                r["units"], r["bytes"] = r["units"] * factor, r["bytes"] * factor
        assert verdicts(found)["C-J-F4"] == verdicts(found)["C-J-F6"] == OPEN


def scale_prs(factor: float, name: str) -> list[dict[str, Any]]:
    """Return the rows of PRS as those of the algorithm `name`, with `factor` times the paper's sizes."""
    found = paper_rows().where(algorithm="prs").rows
    return [r | {"algorithm": name, "units": r["units"] * factor, "bytes": r["bytes"] * factor} for r in found]


@pytest.mark.parametrize(
    ("default", "subtracting", "verdict", "names_reading"),
    [(0.5, 1, HOLDS, True), (1, 0.5, HOLDS, False), (0.5, 3, OPEN, False)],
)
def test_a_claim_gets_the_verdict_of_the_more_favourable_reading(default, subtracting, verdict, names_reading) -> None:
    others = [r for r in paper_rows().rows if r["algorithm"] != "prs"]
    found = evaluate_claims(ResultRows([*others, *scale_prs(default, "prs"), *scale_prs(subtracting, "prs-2c")]))
    about_prs = [result for result in found if result.claim in ("C-J-F4", "C-J-F6")]
    assert [(r.verdict, r.figures.startswith("with PRS-2c")) for r in about_prs] == [(verdict, names_reading)] * 2


@pytest.mark.parametrize("halved", LOADS)
def test_prs_must_approach_the_bound_under_both_loads(halved: str) -> None:
    rows = [r | {"units": r["units"] / 2} if r["load"] == halved else r for r in paper_rows().rows]
    assert verdicts(ResultRows(rows))["C-J-F4"] == OPEN


def test_the_subtracting_prs_has_the_sizes_that_an_independent_simulator_found() -> None:
    """That simulator shares no code with precede. It has 0.63 and 0.72 n^2 dependents, where RST's bytes equal 2/3."""
    points = [p for p in StudySettings("jang", 0.002, 1, base_only=True).points() if p.algorithm == "prs-2c"]
    rows = [run_point(p) for p in points if p.workload.load == "unicast" and p.workload.processes in (20, 30)]
    assert [row["units"] / row["processes"] ** 2 for row in rows] == pytest.approx([0.63, 0.72], abs=0.01)


def test_the_size_of_a_dependent_includes_its_sender() -> None:
    assert verdicts(paper_rows(bytes=5.32 / 8))["C-J-F3"] == HOLDS


def test_a_wide_interval_is_undecided_and_missing_points_give_no_data() -> None:
    noisy = paper_rows(bytes=lambda r: {1: 1.0, 2: 0.2, 3: 12.0}[r["seed"]])
    assert verdicts(noisy)["C-J-F5"] == UNDECIDED
    assert set(verdicts(paper_rows().where(algorithm="rst")).values()) == {UNKNOWN}


def test_confidence_intervals_use_the_t_distribution() -> None:
    e = estimate_mean([1.0, 2.0, 3.0, 4.0, 5.0])
    assert (e.mean, e.seeds) == (3.0, 5)
    assert e.high - e.mean == pytest.approx(2.776445 * (2.5**0.5) / 5**0.5, rel=1e-6)
    assert estimate_mean([7.0]).low == 7.0


def test_differences_are_paired_by_seed() -> None:
    one = ResultRows([{"seed": s, "x": 10.0 * s} for s in (1, 2, 3)])
    other = ResultRows([{"seed": s, "x": 10.0 * s - 1} for s in (3, 2, 1)])
    assert estimate_paired(one, other, "x", lambda a, b: a - b) == estimate_mean([1.0, 1.0, 1.0])


def test_exponents_are_fitted_and_crossings_are_interpolated() -> None:
    assert fit_exponent([10, 20, 40], [3 * n**1.5 for n in (10, 20, 40)]) == pytest.approx(1.5)
    assert find_crossing([10, 20, 30], [0.5, 0.9, 1.1]) == pytest.approx(25)
    assert find_crossing([10, 20, 30], [1.5, 1.9, 2.1]) is None


@pytest.mark.slow
def test_figures_are_drawn_with_their_data(tmp_path: Path) -> None:
    paths = draw_figures("jang", paper_rows(), tmp_path)
    assert {path.name for path in paths} == {f"figure-{k}.{e}" for k in (2, 3) for e in ("svg", "png", "csv")}
    text = "".join(t.text or "" for t in ElementTree.parse(tmp_path / "figure-2.svg").iter() if t.tag.endswith("text"))
    data = (tmp_path / "figure-3.csv").read_text().splitlines()
    assert data[0] == "panel,line,x,mean,low,high,seeds"
    assert len(data) == 1 + 2 * 3 * len(SIZES)
    assert "unicast,RST,10,400," in data[1]
    first = (tmp_path / "figure-2.svg").read_bytes()
    draw_figures("jang", paper_rows(), tmp_path)
    assert (tmp_path / "figure-2.svg").read_bytes() == first, "the same data give the same file"
    assert text == "" or "dependents" in text


def test_the_tables_have_a_row_for_each_size() -> None:
    table = build_tables("jang", paper_rows())[0]
    assert [r[0] for r in table.rows] == ["n", *map(str, SIZES)]
    assert table.rows[1][1] == "100.0 ± 0.2"


@pytest.mark.slow
def test_every_form_of_prs_is_compared_with_the_same_rst_and_jang(tmp_path: Path) -> None:
    found, forms = [], [" ".join(form) for form in PRS_VARIANTS]
    for r in paper_rows().rows:
        for at, form in enumerate(forms if r["algorithm"] == "prs" else ["base"]):
            factor = 1 + at / 10
            found.append(r | {"group": form, "units": r["units"] * factor, "bytes": r["bytes"] * factor})
    groups = claim_groups("prs", ResultRows(found))
    assert sorted(groups) == sorted(forms)
    assert verdicts(groups[forms[0]]) == dict.fromkeys(NAMES, HOLDS)
    assert {name for name, verdict in verdicts(groups[forms[5]]).items() if verdict != HOLDS} == {"C-J-F4", "C-J-F6"}
    table = build_tables("prs", ResultRows(found))[1]
    assert [r[0] for r in table.rows] == ["form", *sorted(forms)]
    assert {path.name for path in draw_figures("prs", ResultRows(found), tmp_path)} == {
        "prs-forms.svg", "prs-forms.png", "prs-forms.csv",
    }  # fmt: skip


def test_sa_thresholds_follow_their_formulas() -> None:
    assert sa_thresholds(4) == {"n+1": (5,), "2n": (8,), "n^2/2": (8,), "n^2": (16,), "mixed": (5, 16, 5, 16)}


@pytest.mark.parametrize("path", sorted(RESULTS.glob("*.csv")), ids=lambda path: path.stem)
def test_committed_results_have_intervals_over_seeds(path: Path) -> None:
    with path.open(newline="") as file:
        found = list(csv.DictReader(file))
    assert found and list(found[0]) == ["panel", "line", "x", "mean", "low", "high", "seeds"]
    assert all(float(r["low"]) <= float(r["mean"]) <= float(r["high"]) for r in found)
    assert all(int(r["seeds"]) >= 2 for r in found)
