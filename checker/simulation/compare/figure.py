"""Plot a comparison: panels for bytes, latency and memory, with one row of panels for each mean delay."""

import io
from collections.abc import Sequence
from typing import Any

import matplotlib as mpl
from matplotlib.axes import Axes
from matplotlib.figure import Figure
from matplotlib.lines import Line2D
from matplotlib.ticker import LogLocator, NullLocator

from ..study.plotting import PNG_METADATA, SVG_METADATA, style_of
from .summary import Point, choose_measure

PANELS = {"bytes": "bytes on the wire, per copy", "latency": "send to delivery, ms", "memory": "bytes in a process"}
STYLE: Any = {
    "svg.hashsalt": "precede",
    "font.size": 10,
    "axes.grid": True,
    "grid.alpha": 0.3,
    "text.parse_math": False,
}


def render_figure(points: Sequence[Point], caption: Sequence[str]) -> dict[str, bytes]:
    """Render the plot, and return the file contents under the keys "svg" and "png".

    The horizontal axis shows the number of processes, or the delay if only that varies.
    """
    models = list(dict.fromkeys(point.model for point in points))
    delays = sorted({point.delay for point in points})
    if len({point.processes for point in points}) == 1 and len(delays) > 1:
        x_field = "delay"
        points_by_title = {f"{points[0].processes} processes": list(points)}
    else:
        x_field = "processes"
        points_by_title = {}
        for delay in delays:
            points_by_title[f"mean delay {delay:g} s"] = [point for point in points if point.delay == delay]
    if any(point.is_growing for point in points):
        caption = [*caption, "Hollow marks: bytes or latency were still growing when the measurement ended."]
    with mpl.rc_context(STYLE):
        canvas = Figure(figsize=(10.5, 1.6 + 2.6 * len(points_by_title)), layout="constrained")
        grid = canvas.subplots(len(points_by_title), len(PANELS), squeeze=False)
        for panels, (title, row_points) in zip(grid, points_by_title.items(), strict=True):
            panels[0].set_ylabel(title, fontweight="bold")
            for axes, metric in zip(panels, PANELS, strict=True):
                measure = choose_measure(points, metric)
                axes.set_title(PANELS[metric] if measure == metric else f"estimated {PANELS[metric]}", fontsize=10)
                _draw_panel(axes, [point for point in row_points if measure in point.means], measure, x_field, models)
        violators = {point.model for point in points if point.has_violations}
        # Matplotlib omits labels that begin with an underscore, so each begins with a space.
        labels = [f" {model} (violated)" if model in violators else f" {model}" for model in models]
        lines = [Line2D([], [], **style_of(model, models)) for model in models]
        canvas.legend(lines, labels, loc="outside upper center", ncols=3, frameon=False)
        canvas.supxlabel("\n".join(caption), fontsize=8)
        svg, png = io.BytesIO(), io.BytesIO()
        canvas.savefig(svg, format="svg", metadata=SVG_METADATA)
        canvas.savefig(png, format="png", dpi=120, metadata=PNG_METADATA)
    return {"svg": svg.getvalue(), "png": png.getvalue()}


def _draw_panel(axes: Axes, points: Sequence[Point], metric: str, x_field: str, models: list[str]) -> None:
    """Plot the metric `metric` against `x_field`, with a line per model. Hollow marks are points still growing."""
    if not points:
        axes.text(0.5, 0.5, "not measured", ha="center")
        axes.set(xticks=[], yticks=[])
        return
    for index, model in enumerate(models):
        of_model = [point for point in points if point.model == model]
        style: Any = style_of(model, models) | {"markersize": 8 - 0.6 * index}  # equal values stay visible
        axes.plot(
            [getattr(p, x_field) for p in of_model],
            [p.means[metric].mean for p in of_model],
            **(style | {"marker": ""}),
        )
        for point in of_model:
            mean, fill = point.means[metric], "white" if point.is_growing else None
            axes.errorbar(getattr(point, x_field), mean.mean, mean.high - mean.mean, capsize=2, mfc=fill, **style)
    ticks = sorted({getattr(point, x_field) for point in points})
    if ticks[0] > 0:
        axes.set_xscale("log")
    axes.set_xticks(ticks, [f"{x:g}" for x in ticks])
    axes.set_xlabel("processes" if x_field == "processes" else "mean delay, s")
    means = [point.means[metric].mean for point in points]
    least, most = min(means), max(means)
    if least > 0 and most > 10 * least:
        axes.set_yscale("log")
        axes.set_ylim(least / 2, most * 2)
        axes.yaxis.set_major_locator(LogLocator(subs=(1,) if most > 300 * least else (1, 3), numticks=20))
    else:
        axes.set_ylim(0, 1.1 * max(point.means[metric].high for point in points) or 1)
    axes.yaxis.set_major_formatter("{x:,.10g}")
    for axis in (axes.xaxis, axes.yaxis):
        axis.set_minor_locator(NullLocator())
