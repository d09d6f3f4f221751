"""Draw the stored results of the study of Jang et al. for the manual: one SVG for each panel of Figures 2 and 3.

`python -m precede.checker.simulation.study.result_pictures` redraws them beside their CSV files in ../results/. A
picture is narrow enough for a phone, and has its own white background, so that it is also readable on a dark page.

The figures compare the size of what three algorithms attach to a message, against the number of processes. Each has a
panel for unicasts and one for multicasts. This is a tool for maintainers; no command calls it.
"""

from __future__ import annotations

from pathlib import Path
from typing import Any

import matplotlib as mpl
from matplotlib.figure import Figure

from .plotting import Panel, draw_lines, parse_csv, style_of
from .study_plots import JANG_FIGURES, PROCESSES_LABEL

RESULTS = Path(__file__).parents[1] / "results"
SIZE = 3.7, 3.5
"""Width and height of a picture, in inches."""
STYLE: Any = {"svg.hashsalt": "precede", "svg.fonttype": "none", "font.size": 9, "axes.grid": True, "grid.alpha": 0.3}


def draw_pictures(out: Path = RESULTS) -> list[Path]:
    """Write the pictures into the folder `out`, and return their paths."""
    paths = []
    for number, (_, label) in JANG_FIGURES.items():
        name = f"jang-figure-{number}"
        for load, lines in parse_csv((RESULTS / f"{name}.csv").read_text("utf-8")).items():
            paths.append(out / f"{name}-{load}.svg")
            _draw_panel(Panel(f"Figure {number}, {load}", PROCESSES_LABEL, label, lines), paths[-1])
    return paths


def _draw_panel(panel: Panel, path: Path) -> None:
    """Draw a panel with a legend, and write the last value of each line beside it."""
    names = [line.name for line in panel.lines]
    with mpl.rc_context(STYLE):
        canvas = Figure(figsize=SIZE, layout="constrained")
        axes = canvas.subplots()
        draw_lines(panel, names, axes)
        for name, points in panel.lines:
            x, last = points[-1]
            colour = style_of(name, names)["color"]
            axes.annotate(f"{last.mean:,.0f}", (x, last.mean), (7, 0), textcoords="offset points", color=colour)
        axes.spines[["top", "right"]].set_visible(False)
        axes.yaxis.set_major_formatter("{x:,.0f}")
        axes.legend(loc="upper left")
        canvas.savefig(path, metadata={"Date": None, "Creator": None})


if __name__ == "__main__":
    print(*draw_pictures(), sep="\n")
