"""Draws the small SVG diagram on a run's card in the gallery: a line for each process, with time to the right."""

import html
from collections.abc import Iterator

from precede.checker.core.trace.data import Trace
from precede.checker.core.trace.lifetimes import hold_intervals
from precede.checker.core.trace.values import printable
from precede.checker.render.elements import Arrow, find_arrows
from precede.checker.render.style import role_of, violation_position

WIDTH, HEIGHT, LEFT, TOP = 320, 140, 24, 24
MAX_STEPS_SHOWN = 40
MAX_LABELLED, MAX_LABELLED_STEPS = 8, 10
"""With more arrows or more steps, only the messages of the violation are named."""
COLOUR_CLASSES = {"plain": "plain", "signal": "signal", "earlier": "0", "offender": "1"}
"""For each role of a message in the violation (`role_of`), the end of its class in the style sheet."""


def render_thumbnail(trace: Trace) -> str:
    """Return a small SVG diagram of a run's last steps, styled by app/gallery.css."""
    picture = _Thumbnail(trace)
    parts = [*picture.render_lines(), *map(picture.render_arrow, picture.arrows), *picture.render_deliveries()]
    if ring := violation_position(trace):
        ringed_step, ringed_process = ring
        parts.append(f'<circle cx="{picture.x(ringed_step)}" cy="{picture.y(ringed_process)}" r="11" class="ring"/>')
    label = f"Diagram of {len(trace.steps)} steps"
    return f'<svg viewBox="0 0 {WIDTH} {HEIGHT}" role="img" aria-label="{label}">{"".join(parts)}</svg>'


class _Thumbnail:
    """The coordinates, colours and arrows of one thumbnail."""

    def __init__(self, trace: Trace) -> None:
        self.trace = trace
        self.first = max(0, len(trace.steps) - MAX_STEPS_SHOWN)
        """The first step that is shown, from 0."""
        self.arrows = [arrow for arrow in find_arrows(trace) if arrow.sent >= self.first]

    def x(self, step: float) -> int:
        """Return the position of a step, from 0. The first is 0.4 of a step's width from the left margin."""
        return round(LEFT + (step - self.first + 0.4) * (WIDTH - LEFT - 6) / (len(self.trace.steps) - self.first + 0.4))

    def y(self, process: int) -> int:
        return round(TOP + (process - 1) * (HEIGHT - 2 * TOP) / max(1, self.trace.bounds.processes - 1))

    def colour(self, message: tuple[int, int] | None, to: int) -> str:
        return f"ink-{COLOUR_CLASSES[role_of(self.trace, message, to).id]}"

    def render_lines(self) -> Iterator[str]:
        """Draw the lines of the processes, with their held messages and their crashes."""
        trace = self.trace
        for process in range(1, trace.bounds.processes + 1):
            yield f'<text x="4" y="{self.y(process) + 4}" class="process">{process}</text>'
            yield f'<path d="M{LEFT - 6} {self.y(process)}H{WIDTH}" class="line"/>'
        for hold in hold_intervals(trace):
            bar = f"M{self.x(hold.since)} {self.y(hold.process)}H{self.x(hold.until or len(trace.steps))}"
            yield f'<g class="{self.colour(hold.message, hold.process)}"><path d="{bar}" class="waits"/></g>'
        for i, step in enumerate(trace.steps):
            if step.kind == "crash" and step.process:
                x, y = self.x(i), self.y(step.process) + 5
                yield f'<text x="{x}" y="{y}" text-anchor="middle" class="process">crash</text>'

    def render_deliveries(self) -> Iterator[str]:
        for i, step in enumerate(self.trace.steps[self.first :], self.first):
            for message, at in step.delivered:
                x, y = self.x(i) - 4, self.y(at) - 4
                yield f'<rect x="{x}" y="{y}" width="8" height="8" class="{self.colour(message, at)}"/>'

    def render_arrow(self, arrow: Arrow) -> str:
        """Draw a packet up to its receiver, and from there its wait. One to the sender itself is an arc."""
        end = next(step for step in (arrow.received, arrow.lost, len(self.trace.steps)) if step is not None)
        x1, y1, y2 = self.x(arrow.sent), self.y(arrow.sender), self.y(arrow.to)
        x2 = self.x(end if arrow.waits_after is None else arrow.waits_after + 0.5)
        curve = f"Q{(x1 + x2) // 2} {y1 - 36} " if y1 == y2 else "L"
        style_class = "left" if arrow.is_in_transit or arrow.lost is not None else "way"  # dashed or solid
        parts = f'<path d="M{x1} {y1}{curve}{x2} {y2}" class="{style_class}"/><circle cx="{x1}" cy="{y1}" r="4"/>'
        if arrow.waits:
            parts += f'<path d="M{x2} {y2}H{self.x(end)}" class="waits"/>'
        ink, step = self.colour(arrow.message, arrow.to), self.trace.steps[arrow.sent]
        has_room = len(self.arrows) <= MAX_LABELLED and len(self.trace.steps) <= MAX_LABELLED_STEPS
        if step.is_send and step.id == arrow.message and (has_room or ink != "ink-plain"):
            name = html.escape(printable(self.trace.names.message(arrow.message))[:12])
            y = y1 + 19 if arrow.sender == self.trace.bounds.processes else y1 - 9
            parts += f'<text x="{x1}" y="{y}" text-anchor="middle">{name}</text>'
        return f'<g class="{ink}">{parts}</g>'
