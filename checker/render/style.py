"""The colours and line styles of a diagram. Each colour has its own line style, for colour-blind readers."""

from dataclasses import dataclass

from precede.checker.core.causal_past import MessageId
from precede.checker.core.property_records import RECORDS
from precede.checker.core.trace.data import Trace
from .svg import element, format_points

TEXT_COLOUR = "#1f2933"
MUTED_COLOUR = "#5b6875"
RING_RADIUS = 13
"""The radius of the ring around the step mark where a property is violated."""


@dataclass(frozen=True)
class Role:
    """A packet's role in the violation, with its drawing style: the *offender* is the message that violates the
    property, an overtaken one should have been delivered before it, and a signal is a control message."""

    id: str
    colour: str
    width: float
    dashes: str
    head: float = 8
    """The length of the arrowhead, minus the line width."""


ORDINARY = Role("plain", MUTED_COLOUR, 1.5, "")
OFFENDER = Role("offender", "#c2410c", 3.2, "")
OVERTAKEN = Role("earlier", "#0369a1", 3.2, "9 4")
SIGNAL = Role("signal", "#6d4fa3", 1.0, "5 3", 5)
SINGLE_COPY_PROPERTIES = tuple(name for name, record in RECORDS.items() if record.culprit.is_one_copy)
"""For these properties only the copies to the violating process are highlighted; for others, all copies."""
ROLES = (ORDINARY, OFFENDER, OVERTAKEN, SIGNAL)


def role_of(trace: Trace, message: MessageId | None, to: int) -> Role:
    """Return the role of the copy of `message` to process `to`. `message` is None for a signal."""
    violation = trace.violation
    if message is None:
        return SIGNAL
    if violation is None or (violation.property in SINGLE_COPY_PROPERTIES and violation.process not in (None, to)):
        return ORDINARY
    if message == violation.message:
        return OFFENDER
    return OVERTAKEN if message == violation.before else ORDINARY


def violation_position(trace: Trace) -> tuple[int, int] | None:
    """Return the step, from 0, and the process at which to mark the violation. Return None for a lasso, if the
    process took no part in the violating step, or if the model fails only in the next step."""
    if trace.violation is None or not trace.steps or trace.loop is not None or trace.failing_next_step:
        return None
    last, process = trace.violated_after - 1, trace.violation.process
    processes = trace.steps[last].processes
    if process is None:
        return last, trace.steps[last].process or processes[0]
    return (last, process) if process in processes else None


def hatch_patterns() -> list[str]:
    """Return the SVG patterns of bars for each role: slanted for waiting packets, horizontal for held messages."""
    return [
        element(
            "pattern",
            element("rect", width=size, height=size, fill="#ffffff"),
            element("rect", width=width, height=size, fill=role.colour, fill_opacity=opacity),
            id=f"{kind}-{role.id}",
            width=size,
            height=size,
            patternUnits="userSpaceOnUse",
            patternTransform=f"rotate({angle})",
        )
        for kind, size, width, angle, opacity in (("wait", 7, 2.2, 45, 0.45), ("held", 4, 1, 90, 0.4))
        for role in ROLES
    ]


def arrow_head(x1: float, y1: float, x2: float, y2: float, role: Role, gap: float, hollow: bool) -> str:
    """Draw the head of an arrow from (x1, y1) to (x2, y2), with its tip `gap` short of the end."""
    length = ((x2 - x1) ** 2 + (y2 - y1) ** 2) ** 0.5 or 1
    ux, uy = (x2 - x1) / length, (y2 - y1) / length
    size = role.head + role.width
    tip = (x2 - gap * ux, y2 - gap * uy)
    base = (tip[0] - size * ux, tip[1] - size * uy)
    half = size * 0.42
    corners = [tip, (base[0] - half * uy, base[1] + half * ux), (base[0] + half * uy, base[1] - half * ux)]
    fill = "#ffffff" if hollow else role.colour
    return element("polygon", points=format_points(*corners), fill=fill, stroke=role.colour, stroke_width=1.2)
