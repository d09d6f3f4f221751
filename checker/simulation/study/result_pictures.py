"""Draw stored results of the papers' studies for the manual: Figures 2 and 3 of Jang et al., and a plot of each other.

`python -m precede.checker.simulation.study.result_pictures` redraws them beside their CSV files in ../results/. A
picture is narrow enough for a phone, and has its own white background, so that it is also readable on a dark page.

This is a tool for maintainers; no command calls it.
"""

from pathlib import Path
from typing import Any

import matplotlib as mpl
from matplotlib.axes import Axes
from matplotlib.figure import Figure

from .plotting import Panel, draw_lines, parse_csv, style_of
from .statistics import find_crossing
from .study_plots import JANG_FIGURES, PROCESSES_LABEL, WAIT_RATIO_LABEL

RESULTS = Path(__file__).parents[1] / "results"
SIZE = 3.7, 3.5
"""Width and height of a picture, in inches."""
STYLE: Any = {"svg.hashsalt": "precede", "svg.fonttype": "none", "font.size": 9, "axes.grid": True, "grid.alpha": 0.3}
OTHER_PLOTS = {
    "ks-bytes-of-rst": ("KS", PROCESSES_LABEL, "bytes per copy / 4n² (RST = 1)"),
    "gk-wait-of-rst-delay-0-1-s": ("", "share of sends that depend on an event", WAIT_RATIO_LABEL),
    "sa-extra-messages-delay-0-1-s": ("SA", PROCESSES_LABEL, "extra messages per send"),
}
"""For the first panel of a CSV file: the text in the names of the lines to draw, and the labels of both axes."""


def draw_pictures(out: Path = RESULTS) -> list[Path]:
    """Write the pictures into the folder `out`, and return their paths."""
    paths = []
    for number, (_, label) in JANG_FIGURES.items():
        name = f"jang-figure-{number}"
        for load, lines in parse_csv((RESULTS / f"{name}.csv").read_text("utf-8")).items():
            paths.append(out / f"{name}-{load}.svg")
            _draw_panel(Panel(f"Figure {number}, {load}", PROCESSES_LABEL, label, lines), paths[-1], has_numbers=True)
    for name, (selected, *labels) in OTHER_PLOTS.items():
        title, lines = next(iter(parse_csv((RESULTS / f"{name}.csv").read_text("utf-8")).items()))
        paths.append(out / f"{name}.svg")
        _draw_panel(Panel(title, labels[0], labels[1], [line for line in lines if selected in line.name]), paths[-1])
    return paths


def _draw_panel(panel: Panel, path: Path, has_numbers: bool = False) -> None:
    """Draw a panel with a legend. If it `has_numbers`, the last value of each line is beside it, as a whole number."""
    names = [line.name for line in panel.lines]
    with mpl.rc_context(STYLE):
        canvas = Figure(figsize=SIZE, layout="constrained")
        axes = canvas.subplots()
        draw_lines(panel, names, axes)
        for name, points in panel.lines if has_numbers else ():
            x, last = points[-1]
            colour = style_of(name, names)["color"]
            axes.annotate(f"{last.mean:,.0f}", (x, last.mean), (7, 0), textcoords="offset points", color=colour)
        _mark_crossover(panel, axes)
        axes.spines[["top", "right"]].set_visible(False)
        axes.yaxis.set_major_formatter("{x:,.0f}" if has_numbers else "{x:g}")
        axes.legend(loc="upper left" if has_numbers else "best")
        canvas.savefig(path, metadata={"Date": None, "Creator": None})


def _mark_crossover(panel: Panel, axes: Axes) -> None:
    """Mark the number of processes at which PRS-2c passes RST (the claim C-J-F6), if it does so in this panel."""
    lines = {line.name: dict(line.points) for line in panel.lines}
    if "PRS-2c" not in lines:
        return
    sizes = [int(n) for n in lines["RST"]]
    crossing = find_crossing(sizes, [lines["PRS-2c"][n].mean / lines["RST"][n].mean for n in sizes])
    if crossing is not None:
        axes.axvline(crossing, ymax=0.5, color="black", linewidth=0.8)
        text = f"PRS-2c passes\nRST at n = {crossing:.0f}"
        axes.text(crossing, 0.51, text, ha="center", va="bottom", transform=axes.get_xaxis_transform())


if __name__ == "__main__":
    print(*draw_pictures(), sep="\n")
