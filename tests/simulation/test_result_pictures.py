"""Tests that the manual's plots of the papers' studies show the stored results.

The values are read back from the SVG, as a reader would: from the positions of the marks between the labelled ticks. So
the tests do not depend on the version of Matplotlib.
"""

import csv
from pathlib import Path
from xml.etree import ElementTree

import pytest

ROOT = Path(__file__).parents[2]
RESULTS = ROOT / "checker" / "simulation" / "results"
SVG = "{http://www.w3.org/2000/svg}"
REDRAW = "run python -m precede.checker.simulation.study.result_pictures"


def read_axis(groups, axis):
    """Return the function from a coordinate of the picture to a value on the axis "x" or "y"."""
    (start, low), *_, (end, high) = [
        (float(group.find(f".//{SVG}use").get(axis)), float(group.find(f".//{SVG}text").text.replace(",", "")))
        for name, group in groups.items()
        if name.startswith(f"{axis}tick_")
    ]
    return lambda at: low + (float(at) - start) * (high - low) / (end - start)


@pytest.fixture(scope="module", params=["committed", pytest.param("redrawn", marks=pytest.mark.slow)])
def folder(request, tmp_path_factory):
    if request.param == "committed":
        return RESULTS
    from precede.checker.simulation.study.result_pictures import draw_pictures

    return draw_pictures(tmp_path_factory.mktemp("pictures"))[0].parent


@pytest.mark.parametrize("load", ["unicast", "multicast"])
@pytest.mark.parametrize(("number", "unit"), [(2, "dependents"), (3, "bytes")])
def test_a_picture_shows_the_stored_means(folder, number, unit, load):
    name = f"jang-figure-{number}-{load}.svg"
    picture = ElementTree.parse(folder / name)
    groups = {group.get("id", ""): group for group in picture.iter(f"{SVG}g")}
    texts = {text.text for text in picture.iter(f"{SVG}text")}
    x, y, title = read_axis(groups, "x"), read_axis(groups, "y"), f"Figure {number}, {load}"
    with (RESULTS / f"jang-figure-{number}.csv").open(newline="") as file:
        rows = [row for row in csv.DictReader(file) if row["panel"] == load]
    lines = list(dict.fromkeys(row["line"] for row in rows))
    assert [text.text for text in groups["legend_1"].iter(f"{SVG}text")] == lines == ["RST", "PRS", "Jang", "PRS-2c"]
    for line in lines:
        marks = groups[f"{title}: {line}"].iter(f"{SVG}use")
        shown = [value for mark in marks for value in (x(mark.get("x")), y(mark.get("y")))]
        stored = [float(row[column]) for row in rows if row["line"] == line for column in ("x", "mean")]
        assert shown == pytest.approx(stored, abs=0.001), REDRAW
        assert f"{stored[-1]:,.0f}" in texts, REDRAW
    assert {title, "processes n", f"control information, {unit} per copy"} <= texts
    assert ("RST at n = 24" in texts) == (title == "Figure 3, unicast")
    assert "fill: #ffffff" in groups["patch_1"][0].get("style"), "a dark page must not show through"
    assert f"/{name})" in (ROOT / "docs/results/simulations.md").read_text("utf-8")


@pytest.mark.parametrize("name", ["ks-bytes-of-rst", "gk-wait-of-rst-delay-0-1-s", "sa-extra-messages-delay-0-1-s"])
def test_the_plot_of_another_paper_shows_the_stored_means(folder, name):
    groups = {group.get("id", ""): group for group in ElementTree.parse(folder / f"{name}.svg").iter(f"{SVG}g")}
    x, y, stored = read_axis(groups, "x"), read_axis(groups, "y"), {}
    with (RESULTS / f"{name}.csv").open(newline="") as file:
        for row in csv.DictReader(file):
            stored.setdefault(f"{row['panel']}: {row['line']}", []).extend([float(row["x"]), float(row["mean"])])
    drawn = stored.keys() & groups.keys()
    assert len(drawn) == len(list(groups["legend_1"].iter(f"{SVG}text"))) >= 2
    for line in drawn:
        shown = [value for mark in groups[line].iter(f"{SVG}use") for value in (x(mark.get("x")), y(mark.get("y")))]
        assert shown == pytest.approx(stored[line], abs=0.001), REDRAW
