"""The background of a diagram: process lines, step numbers, and the loop of a run that repeats for ever."""

from __future__ import annotations

from ..trace.data import Trace
from ..trace.text import describe_loop
from .elements import element, line, shorten_name, text
from .layout import LABEL_FONT_SIZE, LOOP_HEIGHT, MARGIN, TOP_Y, Layout
from .style import MUTED_COLOUR, ORDINARY, TEXT_COLOUR, arrow_head

PROCESS_LINE_COLOUR = "#8896a4"


def _draw_background(trace: Trace, layout: Layout) -> list[str]:
    """Draw the process lines, a numbered grid line for each step, a lasso's loop, and the end of the run."""
    first, last = TOP_Y, layout.below - 16
    found = [text(layout.end + 4, first - 7, "end", font_size=10.5, fill=MUTED_COLOUR)]
    found.append(
        element("rect", x=layout.end, y=first, width=layout.right - layout.end, height=last - first, fill="#f5f7fa")
    )
    found += _draw_loop(trace, layout, first, last)
    for i in range(len(trace.steps)):
        found.append(line(layout.x(i), first, layout.x(i), last, stroke="#eef1f4"))
        found.append(text(layout.x(i), first - 7, str(i + 1), font_size=10.5, fill=MUTED_COLOUR, text_anchor="middle"))
    for p, y in enumerate(layout.rows, 1):
        for x1, x2, is_down in _process_line_segments(trace, layout, p):
            dashes: dict[str, str | float] = {"stroke_dasharray": "1 7"} if is_down else {}
            found.append(line(x1, y, x2, y, stroke=PROCESS_LINE_COLOUR, stroke_width=1.6, **dashes))
        found.append(
            line(layout.end, y, layout.right, y, stroke=PROCESS_LINE_COLOUR, stroke_width=1.6, stroke_dasharray="2 4")
        )
        name = shorten_name(trace.names.process(p))
        found.append(text(MARGIN, y + 4.5, name, font_size=LABEL_FONT_SIZE, font_weight="600", fill=TEXT_COLOUR))
    for i, step in enumerate(trace.steps):
        if step.kind == "joint":
            ends = (layout.y(step.processes[0]), layout.y(step.processes[-1]))
            found += [line(layout.x(i) + d, ends[0], layout.x(i) + d, ends[1], stroke=MUTED_COLOUR) for d in (-2, 2)]
    found.append(text(MARGIN, first - 7, "step", font_size=10.5, fill=MUTED_COLOUR))
    return found


def _process_line_segments(trace: Trace, layout: Layout, process: int) -> list[tuple[float, float, bool]]:
    """Split a process's line at crashes and restarts, into (start x, end x, whether it is down)."""
    parts, since, is_down = [], layout.left, False
    for i, step in enumerate(trace.steps):
        if step.kind in ("crash", "restart") and step.process == process:
            parts.append((since, layout.x(i), is_down))
            since, is_down = layout.x(i), step.kind == "crash"
    return [*parts, (since, layout.end, is_down)]


def _draw_loop(trace: Trace, layout: Layout, first: float, last: float) -> list[str]:
    """Shade the steps that repeat for ever, and draw an arrow from the end back to the first of them."""
    if trace.loop is None:
        return []
    x1, x2, y = layout.x(trace.loop - 0.5), layout.end, layout.below + LOOP_HEIGHT / 2
    style: dict[str, str | float] = {"stroke": TEXT_COLOUR, "stroke_width": 1.6}
    return [
        element("rect", x=x1, y=first, width=x2 - x1, height=last - first, fill="#fdf3d7"),
        line(x2, last, x2, y, **style),
        line(x2, y, x1, y, **style),
        line(x1, y, x1, last, **style),
        arrow_head(x1, y, x1, last, ORDINARY, 0, hollow=False),
        text(
            x2 - 6, y - 5, f"{describe_loop(trace).lower()} for ever", font_size=12, font_weight="600", fill=TEXT_COLOUR,
            text_anchor="end", stroke="#ffffff", stroke_width=3.5, stroke_linejoin="round", paint_order="stroke",
        ),
    ]  # fmt: skip
