"""Writes the space-time diagram of a trace in each format for figures."""

from precede.checker.core.trace.data import Trace
from .renderer import draw_diagram
from .shapes import read_picture
from .tikz import to_tikz


def draw_figure(trace: Trace, format: str, heading: bool = True) -> bytes:
    """Return the content of a file in the format "svg", "pdf", "png" or "tikz". Raises UsageError for a long run."""
    svg = draw_diagram(trace, heading)
    if format == "svg":
        return svg.encode()
    if format == "tikz":
        return to_tikz(read_picture(svg)).encode()
    from .plotted import plot_picture  # Matplotlib takes half a second to load

    return plot_picture(read_picture(svg), format)
