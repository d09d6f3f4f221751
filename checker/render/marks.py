"""Draws the SVG symbols ("marks") for sends, deliveries, faults and waits.

The functions for single marks take the centre (x, y) and the message's `Role` in the violation, which gives the colour.
They return SVG elements.
"""

from precede.checker.core.trace.data import Trace
from precede.checker.core.trace.values import printable
from .elements import Bar
from .layout import LANE_HEIGHT, MAX_SQUARES, SQUARE_SPACING
from .style import MUTED_COLOUR, OFFENDER, ORDINARY, RING_RADIUS, SIGNAL, TEXT_COLOUR, Role
from .svg import Attributes, element, format_points, group, line, text

BAR_HEIGHT = LANE_HEIGHT - 3
FAULT_COLOUR = "#8f1d1d"
INFERRED_DASHES = "8 3"


def step_mark(shape: str, x: float, y: float, role: Role = ORDINARY) -> list[str]:
    """Draw the symbol of a step at one process. `StepMark` lists the shapes."""
    ink = ink_colour(role)
    match shape:
        case "send":
            return [element("circle", cx=x, cy=y, r=5, fill=ink, stroke="#ffffff", stroke_width=1.2)]
        case "delivery":
            return [element("rect", x=x - 5, y=y - 5, width=10, height=10, fill="#ffffff", stroke=ink, stroke_width=2)]
        case "arrival":
            return [element("circle", cx=x, cy=y, r=4, fill="#ffffff", stroke=ink, stroke_width=1.6)]
        case "signal":
            return [element("circle", cx=x, cy=y, r=3, fill="#ffffff", stroke=SIGNAL.colour, stroke_width=1.4)]
        case "internal":
            diamond = format_points((x, y - 6), (x + 6, y), (x, y + 6), (x - 6, y))
            return [element("polygon", points=diamond, fill=MUTED_COLOUR)]
        case "joint":  # it lies on a double line
            diamond = format_points((x, y - 7), (x + 7, y), (x, y + 7), (x - 7, y))
            return [element("polygon", points=diamond, fill="#ffffff", stroke=MUTED_COLOUR, stroke_width=1.8)]
        case "crash":
            return cross_mark(x, y, size=6, width=3)
        case "restart":
            triangle = format_points((x - 4, y - 7), (x + 8, y), (x - 4, y + 7))
            return [element("polygon", points=triangle, fill="#ffffff", stroke=FAULT_COLOUR, stroke_width=2)]
    return []


def lost_mark(x: float, y: float) -> list[str]:
    """Draw the loss of a packet: a cross at the end of its arrow."""
    return cross_mark(x, y, size=4.5, width=2.2)


def gone_mark(x: float, y: float) -> list[str]:
    """Draw the end of a packet that was either received or lost: a question mark."""
    return [text(x + 2, y + 5, "?", font_size=15, font_weight="700", fill=FAULT_COLOUR, text_anchor="middle")]


def duplicate_mark(x: float, y: float) -> list[str]:
    """Draw the duplication of a packet: a circled 2."""
    disc = element("circle", cx=x, cy=y, r=7, fill="#ffffff", stroke=FAULT_COLOUR, stroke_width=1.4)
    return [disc, text(x, y + 3.5, "2", font_size=10, font_weight="700", fill=FAULT_COLOUR, text_anchor="middle")]


def cross_mark(x: float, y: float, size: float, width: float) -> list[str]:
    """Draw a diagonal cross."""
    style: Attributes = {"stroke": FAULT_COLOUR, "stroke_width": width, "stroke_linecap": "round"}
    return [
        line(x - size, y - size, x + size, y + size, **style),
        line(x - size, y + size, x + size, y - size, **style),
    ]


def delivery_squares(x: float, y: float, roles: list[Role], is_delivery: bool) -> list[str]:
    """Draw a square for each delivery of a step: right of the step's mark, or at it if that is a delivery."""
    first = 0 if is_delivery else 1
    squares = enumerate(roles[:MAX_SQUARES], first)
    return [part for i, role in squares for part in step_mark("delivery", x + SQUARE_SPACING * i, y, role)]


def violation_mark(x: float, y: float, title: str) -> str:
    """Draw a double ring where the property is violated."""
    rings = [
        element("circle", cx=x, cy=y, r=r, fill="none", stroke=OFFENDER.colour, stroke_width=1.8)
        for r in (RING_RADIUS - 4, RING_RADIUS)
    ]
    return group(title, *rings, class_="violation")


def describe_violation_mark(trace: Trace) -> str:
    """Say what happens at the ring of a trace with a violation."""
    assert trace.violation is not None
    if trace.failing_next_step:
        return f"the model fails in {printable(trace.failing_next_step)}"
    if trace.ends_in_program_failure:
        return "here the program fails"
    return f"here {printable(trace.property_label)} is violated"


def failure_line(x: float, top: float, bottom: float) -> str:
    """Draw the column of a step in which the model raises an exception."""
    return line(x, top, x, bottom, stroke=OFFENDER.colour, stroke_width=1.4, stroke_dasharray="4 3")


def wait_bar(
    x1: float, x2: float, y: float, process_y: float, bar: Bar, role: Role, name: str, ready_from: float | None = None
) -> list[str]:
    """Draw a hatched bar for a waiting packet or a held message, below the process's line and joined to it at both
    ends. It is plain from x = `ready_from` on. A cross at its end shows that the waiting packet is lost."""
    body = bar_body(x1, x2, y, role, "held" if bar.is_held else "wait")
    ties = [line(x1 + 0.5, process_y, x1 + 0.5, y + 3, stroke=role.colour, stroke_width=1.2)]
    if bar.until is not None and not bar.is_lost:
        ties.append(line(x2 - 0.5, process_y, x2 - 0.5, y + 3, stroke=role.colour, stroke_width=1.2))
    ink = ink_colour(role)
    label = text(x1 + 5, y + BAR_HEIGHT - 3.5, name, font_size=10.5, font_weight="600", fill=ink, halo=4)
    ready = [] if ready_from is None else [bar_body(ready_from, x2, y, role)]
    return [*ties, body, *ready, *(lost_mark(x2, y + BAR_HEIGHT / 2) if bar.is_lost else ()), label]


def bar_body(x1: float, x2: float, y: float, role: Role, hatching: str = "") -> str:
    """Draw a bar with the hatching "wait" or "held"; without one, the part in which a packet no longer has to wait."""
    return element(
        "rect", x=x1, y=y, width=x2 - x1, height=BAR_HEIGHT, rx=3,
        fill=f"url(#{hatching}-{role.id})" if hatching else "#ffffff", stroke=role.colour, stroke_width=1,
    )  # fmt: skip


def ink_colour(role: Role) -> str:
    """Return the colour of a step mark or a name."""
    return TEXT_COLOUR if role is ORDINARY else role.colour
