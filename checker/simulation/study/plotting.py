"""Render a study's plot as SVG and PNG with Matplotlib, and write its data beside it as CSV.

Each panel shows its lines above a table of their values, whose first column is the legend. The colours are Okabe and
Ito's, which colour-blind readers can distinguish; markers and dashes differ too. A line's name determines its style in
every panel.
"""

import csv
import io
from textwrap import wrap
from typing import TYPE_CHECKING, Any, NamedTuple

from precede.checker.spark.storage import StoragePath, atomic_write, write_text
from precede.checker.support.errors import EnvironmentProblem
from precede.checker.support.files import escape_csv_formula
from .statistics import Estimate, ResultRows

if TYPE_CHECKING:
    from matplotlib.axes import Axes
    from matplotlib.figure import Figure

SVG_METADATA = {"Date": None, "Creator": "precede"}
PNG_METADATA = {"Software": "precede"}
"""These two mark a plot as precede's own, so that a later run may replace it."""
COLOURS = ("#0072B2", "#D55E00", "#009E73", "#CC79A7", "#E69F00", "#56B4E9", "#000000", "#999999")
MARKERS = ("o", "s", "^", "D", "v", "P", "X", "*")
DASHES = ("-", "--", "-.", ":", (0, (5, 1)), (0, (1, 1)), (0, (3, 1, 1, 1)), "-")
PANEL_WIDTH, PANEL_HEIGHT, ROW_HEIGHT = 6.4, 3.6, 0.19
"""The size of a panel without its table, and the height of a table row, in inches."""
LEGEND_WIDTH = 0.24
"""The fraction of a table's width that the line names take."""
CAPTION_WIDTH = 100
"""The number of caption characters that fit under each panel."""
TABLE_FONT_SIZE = 7.5
"""The font size of the tables, in points."""
SENDER_BYTES_NOTE = "KS pays 2 bytes an entry for its sender; Jang pays none, as a tuple's position gives the sender."


class Line(NamedTuple):
    """A named line of (x, estimate) points."""

    name: str
    points: list[tuple[float, Estimate]]


class Panel(NamedTuple):
    """One pair of axes. `x` and `y` are the axis labels, including units."""

    title: str
    x: str
    y: str
    lines: list[Line]


class Plot(NamedTuple):
    """One plot: its file name without suffix, its panels side by side, and the group of points shown (None: all).

    `note` is a further sentence for the caption.
    """

    name: str
    panels: list[Panel]
    group: str | None = None
    note: str = ""


def write_plot(plot: Plot, rows: ResultRows, missing: int, out: StoragePath) -> list[StoragePath]:
    """Write the SVG, PNG and CSV of a plot into `out`, and return their paths. Raises EnvironmentProblem.

    `rows` are the finished points behind the plot, and `missing` counts the unfinished ones.
    """
    import matplotlib as mpl

    mpl.use("Agg")
    from matplotlib import pyplot as plt

    names = list(dict.fromkeys(line.name for panel in plot.panels for line in panel.lines))
    # The table below a panel has a row for each line with points, and all tables get the same height.
    max_rows = 0
    for panel in plot.panels:
        drawn = [line for line in panel.lines if line.points]
        max_rows = max(max_rows, len(drawn))
    heights = [PANEL_HEIGHT, ROW_HEIGHT * (max_rows + 1)]
    size = PANEL_WIDTH * len(plot.panels), sum(heights) + 0.9
    with mpl.rc_context({"svg.hashsalt": "precede", "font.size": 10, "axes.grid": True, "grid.alpha": 0.3}):
        canvas, (graphs, tables) = plt.subplots(
            2, len(plot.panels), figsize=size, squeeze=False, layout="constrained", height_ratios=heights
        )
        for column, panel in enumerate(plot.panels):
            draw_lines(panel, names, graphs[column])
            draw_value_table(panel, names, max_rows, tables[column])
        draw_caption(canvas, rows, missing, CAPTION_WIDTH * len(plot.panels), plot.note)
        try:
            out.mkdir(parents=True, exist_ok=True)
            svg_path, png_path, csv_path = (out / f"{plot.name}.{ending}" for ending in ("svg", "png", "csv"))
            with atomic_write(svg_path) as svg, atomic_write(png_path) as png:
                canvas.savefig(svg, format="svg", metadata=SVG_METADATA)
                canvas.savefig(png, format="png", dpi=120, metadata=PNG_METADATA)
        except OSError as error:
            raise EnvironmentProblem(f"{out}: cannot be written: {error.strerror}") from None
        finally:
            plt.close(canvas)
    write_text(csv_path, format_csv(plot))
    return [svg_path, png_path, csv_path]


def style_of(name: str, names: list[str]) -> dict[str, Any]:
    """Return the colour, marker and dash of the line `name`, given the names of all lines in the plot."""
    at = names.index(name) % len(COLOURS)
    return {"color": COLOURS[at], "marker": MARKERS[at], "linestyle": DASHES[at]}


def draw_lines(panel: Panel, names: list[str], axes: Axes) -> None:
    """Draw the lines, with their confidence intervals as bars."""
    for line in panel.lines:
        x = [point for point, _ in line.points]
        y = [estimate.mean for _, estimate in line.points]
        bars = [estimate.high - estimate.mean for _, estimate in line.points] if has_interval(line) else None
        if x:
            style = style_of(line.name, names)
            drawn = axes.errorbar(x, y, yerr=bars, label=line.name, markersize=5, capsize=3, linewidth=1.5, **style)
            drawn.lines[0].set_gid(f"{panel.title}: {line.name}")
    axes.set_xticks(sorted({x for line in panel.lines for x, _ in line.points}))
    axes.set(title=panel.title, xlabel=panel.x, ylabel=panel.y)
    axes.set_ylim(bottom=0)


def has_interval(line: Line) -> bool:
    """Return whether any point of the line is a mean over several seeds."""
    return any(estimate.seeds > 1 for _, estimate in line.points)


def draw_value_table(panel: Panel, names: list[str], max_rows: int, axes: Axes) -> None:
    """Draw the table of values, with space for `max_rows` lines. Each row starts with a sample of its line's style."""
    axes.set_axis_off()
    axes.set_xlim(0, 1)
    lines = [line for line in panel.lines if line.points]
    columns = sorted({x for line in lines for x, _ in line.points})
    axes.set_ylim(max_rows + 0.5, -0.5)
    width = (1 - LEGEND_WIDTH) / len(columns)
    middle = {x: LEGEND_WIDTH + width * (position + 0.5) for position, x in enumerate(columns)}
    *_, last_word = panel.x.split(" ")
    symbol = last_word if len(last_word) == 1 else ""  # an axis label may end in its variable, such as n
    for x, position in middle.items():
        heading = f"{symbol} = {x:g}" if symbol else f"{x:g}"
        axes.text(position, 0, heading, ha="center", va="center", fontsize=TABLE_FONT_SIZE)
    for row, line in enumerate(lines, 1):
        style = style_of(line.name, names)
        axes.plot([0.0, 0.025, 0.05], [row] * 3, markevery=[1], markersize=4, linewidth=1.2, **style)
        axes.text(0.06, row, line.name, va="center", fontsize=TABLE_FONT_SIZE)
        for x, estimate in line.points:
            axes.text(middle[x], row, format_estimate(estimate), ha="center", va="center", fontsize=TABLE_FONT_SIZE)


def format_estimate(estimate: Estimate) -> str:
    """Format a mean with three digits (or all before the decimal point), and half its interval."""
    size = abs(estimate.mean)
    for least, decimals in ((100, 0), (10, 1), (1, 2)):
        if size >= least:
            return estimate.format(decimals)
    return estimate.format(3 if size else 2)


def draw_caption(canvas: Figure, rows: ResultRows, missing: int, width: int, note: str = "") -> None:
    """Add a caption, wrapped at `width`, on the marks, bars and workload; add a warning if points are missing."""
    if missing:
        canvas.suptitle(f"unfinished: {missing:,} of {missing + len(rows):,} points are missing", color="#B00000")
    lines = [line for text in (describe_marks(rows), describe_workload(rows), note) for line in wrap(text, width)]
    canvas.supxlabel("\n".join(lines), fontsize=8)


def describe_marks(rows: ResultRows) -> str:
    """Return a sentence that explains the marks and error bars."""
    seeds = len(rows.values("seed"))
    if seeds < 2:
        return "Marks: one run each (one seed), so there are no intervals."
    return f"Marks: means of {seeds} runs (seeds). Bars and ±: their 95 % confidence intervals (Student's t)."


def describe_workload(rows: ResultRows) -> str:
    """Describe the send interval, delay and run length, as far as all points share them."""

    def shared_value(column: str) -> Any:
        found = {row.get(column) for row in rows.rows}
        return found.pop() if len(found) == 1 else None

    parts = []
    for name, what in (("interval", "between two sends of a process"), ("delay", "until a copy arrives")):
        mean, shape = shared_value(name), shared_value(f"{name}_shape")
        if mean is not None and shape is not None:
            parts.append(f"{mean:g} s {what} ({shape if shape == 'constant' else f'mean, {shape}'})")
    copies = shared_value("measured")
    if copies is not None:
        parts.append(f"{copies:,} copies measured at every process")
    return "; ".join(parts)


def format_csv(plot: Plot) -> str:
    """Return the data of a plot as CSV, with one row per point."""
    text = io.StringIO()
    writer = csv.writer(text, lineterminator="\n")
    writer.writerow(["panel", "line", "x", "mean", "low", "high", "seeds"])
    for panel in plot.panels:
        for line in panel.lines:
            for x, e in line.points:
                values = (f"{value:.6g}" for value in (e.mean, e.low, e.high))
                writer.writerow([*map(escape_csv_formula, (panel.title, line.name)), f"{x:g}", *values, e.seeds])
    return text.getvalue()


def parse_csv(text: str) -> dict[str, list[Line]]:
    """Return the lines of each panel, by its title, from the text that `format_csv` wrote."""
    panels: dict[str, dict[str, Line]] = {}
    for row in csv.DictReader(io.StringIO(text)):
        line = panels.setdefault(row["panel"], {}).setdefault(row["line"], Line(row["line"], []))
        estimate = Estimate(float(row["mean"]), float(row["low"]), float(row["high"]), int(row["seeds"]))
        line.points.append((float(row["x"]), estimate))
    return {title: list(lines.values()) for title, lines in panels.items()}
