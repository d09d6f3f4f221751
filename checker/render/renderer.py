"""Renders a trace as a space-time diagram: a line per process, time to the right, packets as arrows, waits as bars.

The result is SVG. `layout` has computed all positions. The `Role` of a message (ordinary, a signal, or a part of the
violation) gives the colour and the width of its arrows and step marks. A `halo` is a white outline around a text.
"""

import textwrap
from collections.abc import Iterable

from precede.checker.core.trace.data import Trace
from precede.checker.core.trace.text import describe_loop, heading_lines, mark_readings, violation_heading
from precede.checker.support.errors import UsageError
from . import marks
from .elements import Arrow, Bar, StepMark
from .labels import Label, PlacedLabels, fit_layout, place_labels
from .layout import (
    CAPTION_FONT_SIZE,
    CAPTION_LINE_HEIGHT,
    LABEL_FONT_SIZE,
    LOOP_HEIGHT,
    MARGIN,
    NAME_LINE_HEIGHT,
    SELF_ARROW_HEIGHT,
    TOP_Y,
    Layout,
    Point,
    wrap_caption,
)
from .legend import draw_legend
from .style import (
    MUTED_COLOUR,
    OFFENDER,
    ORDINARY,
    RING_RADIUS,
    SIGNAL,
    TEXT_COLOUR,
    Role,
    arrow_head,
    hatch_patterns,
    role_of,
    violation_position,
)
from .svg import FONT, Attributes, average_char_width, element, escape_text, group, line, text
from .tooltips import arrow_tooltip, held_tooltip, step_tooltip

PROCESS_LINE_COLOUR = "#8896a4"
HEADING_LINE_HEIGHT = 19
BOLD_WIDTH = 1.15
"""How much wider bold text is, in the widest of the fonts."""
MAX_STEPS_DRAWN = 300
MAX_HEADING_LENGTH = 500


def draw_diagram(trace: Trace, heading: bool = True) -> str:
    """Return the diagram as a deterministic, self-contained SVG document, with all text from the trace escaped.

    Raises UsageError for a run of more than `MAX_STEPS_DRAWN` steps, which would be illegible.
    """
    if len(trace.steps) > MAX_STEPS_DRAWN:
        raise UsageError(
            f"a diagram of {len(trace.steps)} steps would not be legible, at most {MAX_STEPS_DRAWN} are drawn; "
            "`precede trace show FILE` prints longer runs"
        )
    trace = trace.without_waits_of_failure()
    layout = fit_layout(trace)
    head, top = _draw_heading(trace, layout.width, heading)
    legend, legend_height = draw_legend(trace, layout)
    height = top + layout.bottom + legend_height + MARGIN
    svg = element(
        "svg",
        element("title", escape_text("; ".join(heading_lines(trace)))),
        element("defs", *hatch_patterns()),
        element("rect", width=layout.width, height=height, fill="#ffffff"),
        *head,
        element("g", *_draw_body(trace, layout), transform=f"translate(0 {top:g})"),
        element("g", *legend, transform=f"translate(0 {top + layout.bottom:g})"),
        xmlns="http://www.w3.org/2000/svg",
        role="img",
        viewBox=f"0 0 {layout.width:g} {height:g}",
        width=layout.width,
        height=height,
        font_family=FONT,
    )
    return svg + "\n"


def _draw_heading(trace: Trace, width: float, is_whole: bool) -> tuple[list[str], float]:
    """Return the heading's elements, wrapped to the width of the picture, and their height.

    A chosen reading is always named, or the picture would pass for a refutation of the algorithm.
    """
    lines, mark = heading_lines(trace, default_readings=False) if is_whole else [], mark_readings(trace)
    bold_sizes = {0: 17}  # the font sizes of the bold lines, by index: the title, the readings, and the violation
    if mark:
        lines[1:2] = [mark]
        bold_sizes[lines.index(mark)] = 14
    if trace.violation and is_whole:
        bold_sizes.setdefault(lines.index(violation_heading(trace)), 14)
    elements: list[str] = []
    y = 14.0
    for i, content in enumerate(lines):
        is_bold = i in bold_sizes
        size = bold_sizes.get(i, 12.5)
        fill, weight = (TEXT_COLOUR, "600") if is_bold else (MUTED_COLOUR, "400")
        content = textwrap.shorten(content, MAX_HEADING_LENGTH, placeholder=" ...")
        char_width = average_char_width(size) * (BOLD_WIDTH if is_bold else 1)
        for part in textwrap.wrap(content, int((width - 2 * MARGIN) / char_width)) or [""]:
            y += HEADING_LINE_HEIGHT + (3 if is_bold else 0)
            elements.append(text(MARGIN, y, part, font_size=size, fill=fill, font_weight=weight))
    return elements, round(y + 14) if lines else 0


def _draw_body(trace: Trace, layout: Layout) -> list[str]:
    """Return all elements between heading and legend, from the background to the foreground."""
    layers = {SIGNAL: 0, ORDINARY: 1}  # the arrows of the violation lie on top
    order = sorted(layout.arrows, key=lambda a: (layers.get(role_of(trace, a.message, a.to), 2), a.sent, a.to))
    labels = place_labels(trace, layout)
    return [
        *_draw_background(trace, layout),
        *(_draw_bar(trace, layout, bar) for bar in layout.bars),
        *(_draw_arrow(trace, layout, a, labels) for a in order),
        *(_draw_step(trace, layout, i, labels) for i in range(len(trace.steps))),
        *_draw_violation(trace, layout),
    ]


def _draw_background(trace: Trace, layout: Layout) -> list[str]:
    """Draw the process lines, a numbered grid line for each step, a lasso's loop, and the end of the run."""
    top, bottom, end = TOP_Y, layout.below - 16, layout.end
    parts = [text(end + 4, top - 7, "" if trace.failing_next_step else "end", font_size=10.5, fill=MUTED_COLOUR)]
    parts.append(element("rect", x=end, y=top, width=layout.right - end, height=bottom - top, fill="#f5f7fa"))
    parts += _draw_loop(trace, layout, top, bottom)
    for i in range(len(trace.steps)):
        parts.append(line(layout.x(i), top, layout.x(i), bottom, stroke="#eef1f4"))
        parts.append(text(layout.x(i), top - 7, str(i + 1), font_size=10.5, fill=MUTED_COLOUR, text_anchor="middle"))
    for p, y in enumerate(layout.rows, 1):
        for x1, x2, is_down in _process_line_segments(trace, layout, p):
            dashes: Attributes = {"stroke_dasharray": "1 7"} if is_down else {}
            parts.append(line(x1, y, x2, y, stroke=PROCESS_LINE_COLOUR, stroke_width=1.6, **dashes))
        after_end = line(end, y, layout.right, y, stroke=PROCESS_LINE_COLOUR, stroke_width=1.6, stroke_dasharray="2 4")
        parts.append(after_end)
        name = layout.names.process(p)
        parts.append(text(MARGIN, y + 4.5, name, font_size=LABEL_FONT_SIZE, font_weight="600", fill=TEXT_COLOUR))
    for i, step in enumerate(trace.steps):
        if step.kind == "joint":
            x, y1, y2 = layout.x(i), layout.y(step.processes[0]), layout.y(step.processes[-1])
            parts += [line(x + shift, y1, x + shift, y2, stroke=MUTED_COLOUR) for shift in (-2, 2)]  # a double line
    parts.append(text(MARGIN, top - 7, "step", font_size=10.5, fill=MUTED_COLOUR))
    return parts


def _process_line_segments(trace: Trace, layout: Layout, process: int) -> list[tuple[float, float, bool]]:
    """Split a process's line at crashes and restarts, into (start x, end x, whether it is down)."""
    parts, since, is_down = [], layout.left, False
    for i, step in enumerate(trace.steps):
        if step.kind in ("crash", "restart") and step.process == process:
            parts.append((since, layout.x(i), is_down))
            since, is_down = layout.x(i), step.kind == "crash"
    return [*parts, (since, layout.end, is_down)]


def _draw_loop(trace: Trace, layout: Layout, top: float, bottom: float) -> list[str]:
    """Shade the steps that repeat for ever, and draw an arrow from the end back to the first of them."""
    if trace.loop is None:
        return []
    x1, x2, y = layout.x(trace.loop - 0.5), layout.end, layout.below + LOOP_HEIGHT / 2
    style: Attributes = {"stroke": TEXT_COLOUR, "stroke_width": 1.6}
    caption = f"{describe_loop(trace).lower()} for ever"
    return [
        element("rect", x=x1, y=top, width=x2 - x1, height=bottom - top, fill="#fdf3d7"),
        line(x2, bottom, x2, y, **style),
        line(x2, y, x1, y, **style),
        line(x1, y, x1, bottom, **style),
        arrow_head(x1, y, x1, bottom, ORDINARY, gap=0, hollow=False),
        text(x2 - 6, y - 5, caption, font_size=12, font_weight="600", fill=TEXT_COLOUR, text_anchor="end", halo=3.5),
    ]


def _draw_arrow(trace: Trace, layout: Layout, arrow: Arrow, labels: PlacedLabels) -> str:
    """Draw a packet, with its name if it is still in transit, and a dot where it begins to wait."""
    role = role_of(trace, arrow.message, arrow.to)
    (x1, y1), (x2, y2) = layout.arrow_start(arrow), layout.arrow_end(arrow)
    style: Attributes = {"stroke": role.colour, "stroke_width": role.width}
    if arrow.inferred:
        style["stroke_dasharray"] = marks.INFERRED_DASHES
    elif role.dashes or arrow.is_in_transit:
        style["stroke_dasharray"] = role.dashes or "3 4"
    hollow = arrow.is_in_transit or role is SIGNAL
    control = _control_point(layout, arrow)
    if control is None:
        shaft = line(x1, y1, x2, y2, **style)
    else:
        control_x, control_y = control
        shaft = element("path", d=f"M{x1:g} {y1:g} Q{control_x:g} {control_y:g} {x2:g} {y2:g}", fill="none", **style)
    parts = [shaft, arrow_head(*(control or (x1, y1)), x2, y2, role, _tip_gap(arrow), hollow)]
    if arrow.number in labels.in_transit:
        parts.append(_draw_label(labels.in_transit[arrow.number], role))
    if arrow.waits:
        parts.append(element("circle", cx=x2, cy=y2, r=3.2, fill="#ffffff", stroke=role.colour, stroke_width=1.6))
    return group(arrow_tooltip(trace, arrow), *parts, class_="message" if arrow.message else "signal")


def _control_point(layout: Layout, arrow: Arrow) -> Point | None:
    """Return the control point of a curved arrow, or None for a straight one. The curve gets half of the way to it."""
    (x1, y1), (x2, y2) = layout.arrow_start(arrow), layout.arrow_end(arrow)
    if y1 == layout.y(arrow.to) and not arrow.copied_from:  # to the sender itself: an arc above its line
        ends_in_mid_air = arrow.lost is not None and not arrow.waits
        return (x1 + x2) / 2, y1 - (1 if ends_in_mid_air else 2) * SELF_ARROW_HEIGHT
    bend = layout.bend(arrow)
    return ((x1 + x2) / 2, (y1 + y2) / 2 + 2 * bend) if bend else None


def _draw_bar(trace: Trace, layout: Layout, bar: Bar) -> str:
    role = role_of(trace, bar.message, bar.process)
    title = arrow_tooltip(trace, layout.arrow_of(bar.number)) if bar.number else held_tooltip(trace, bar)
    name = layout.names.message(bar.message)
    x1, x2, y = layout.bar_edges(bar)
    ready_from = None
    if bar.released is not None:
        ready_from = layout.x(bar.released)
        title += f"\nno longer has to wait after step {bar.released + 1}"
    parts = marks.wait_bar(x1, x2, y, layout.y(bar.process), bar, role, name, ready_from)
    return group(title, *parts, class_="held" if bar.is_held else "wait")


def _draw_step(trace: Trace, layout: Layout, i: int, labels: PlacedLabels) -> str:
    parts: list[str] = []
    for mark, label in zip(layout.marks, labels.marks, strict=True):
        if mark.step == i:
            parts += _draw_mark(trace, layout, mark, label)
    step = trace.steps[i]
    if step.taken is not None and step.kind in ("duplicate", "lose"):
        arrow = layout.arrow_of(step.taken)
        if step.kind == "duplicate":
            parts += marks.duplicate_mark(*layout.position_at(arrow, i))
        elif not arrow.waits:
            parts += (marks.gone_mark if arrow.inferred else marks.lost_mark)(*layout.arrow_end(arrow))
    return group(step_tooltip(trace, i), *parts, class_="event")


def _draw_mark(trace: Trace, layout: Layout, mark: StepMark, label: Label) -> list[str]:
    """Draw a step's symbol at one process, a square for each delivery, the message's name, and the step's caption."""
    p, x, y = mark.process, layout.x(mark.step), layout.y(mark.process)
    step = trace.steps[mark.step]
    if mark.shape == "send":
        role = _first_highlighted(role_of(trace, c.message, c.to) for c in step.packets if c.message == step.id)
    else:
        role = role_of(trace, step.id, p) if step.id else ORDINARY
    roles = [role_of(trace, message, p) for message in mark.delivered]
    is_delivery = mark.shape == "delivery"
    parts = [] if is_delivery else marks.step_mark(mark.shape, x, y, role)
    parts += marks.delivery_squares(x, y, roles, is_delivery)
    if mark.text:
        label_roles = [role, *roles] if mark.shape in ("send", "arrival") else roles
        parts.append(_draw_label(label, _first_highlighted(label_roles)))
    clearance = RING_RADIUS + 3 if violation_position(trace) == (mark.step, p) else 11
    baseline = y - clearance - (NAME_LINE_HEIGHT if mark.text else 0)
    style: Attributes = {"font_size": CAPTION_FONT_SIZE, "fill": MUTED_COLOUR, "text_anchor": "middle"}
    for number, words in enumerate(reversed(wrap_caption(mark.caption, layout.column))):
        parts.append(text(x, baseline - CAPTION_LINE_HEIGHT * number, words, halo=3, **style))
    return parts


def _draw_violation(trace: Trace, layout: Layout) -> list[str]:
    """Draw the ring of the violation. If the model fails after the last step, mark that column and its process."""
    if where := violation_position(trace):
        step, ringed = where
        return [marks.violation_mark(layout.x(step), layout.y(ringed), marks.describe_violation_mark(trace))]
    if trace.failing_next_step is None:
        return []
    message, process = trace.failing_place
    ends = [layout.arrow_end(a) for a in layout.arrows if a.is_in_transit and (a.message, a.to) == (message, process)]
    x = next((end_x for end_x, _ in ends), layout.end + 0.45 * layout.column)  # where the failing receipt's arrow ends
    style: Attributes = {"font_size": 10.5, "font_weight": "700", "fill": OFFENDER.colour, "text_anchor": "middle"}
    return [
        marks.failure_line(x, TOP_Y, layout.below - 16),
        text(x, TOP_Y - 7, f"{len(trace.steps) + 1} fails", halo=0, **style),
        *([marks.violation_mark(x, layout.y(process), marks.describe_violation_mark(trace))] if process else []),
    ]


def _first_highlighted(roles: Iterable[Role]) -> Role:
    return next((role for role in roles if role is not ORDINARY), ORDINARY)


def _draw_label(label: Label, role: Role) -> str:
    weight, ink = "400" if role is ORDINARY else "700", marks.ink_colour(role)
    return text(label.x, label.y, label.text, font_size=LABEL_FONT_SIZE, font_weight=weight, fill=ink, halo=3.5)


def _tip_gap(arrow: Arrow) -> float:
    """Return the distance between the tip of an arrow and the centre of the step mark that it points at."""
    if arrow.waits or arrow.message is None:
        return 4.5
    return 6.5 if arrow.received is not None or arrow.lost is not None else 1
