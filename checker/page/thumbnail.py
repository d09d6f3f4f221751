"""Render a small SVG diagram of a run for the gallery, with only lines, arrows and names."""

from __future__ import annotations

import html

from ..diagram.layout import Arrow, find_arrows
from ..diagram.style import role_of, violation_position
from ..trace.data import Trace
from ..trace.journeys import hold_intervals
from ..trace.values import printable

WIDTH, HEIGHT, LEFT, TOP = 320, 140, 24, 24
MAX_STEPS_SHOWN, MAX_LABELLED = 40, 8
COLOUR_CLASSES = {"plain": "plain", "signal": "signal", "earlier": "0", "offender": "1"}


def render_thumbnail(trace: Trace) -> str:
    """Return a small SVG diagram of a run's last steps, styled by app/gallery.css."""
    picture = _Thumbnail(trace)
    parts = [
        f'<text x="4" y="{y + 4}" class="process">{p}</text><path d="M{LEFT - 6} {y}H{WIDTH}" class="line"/>'
        for p in range(1, trace.bounds.processes + 1)
        for y in [picture.y(p)]
    ]
    for hold in hold_intervals(trace):
        way = f"M{picture.x(hold.since)} {picture.y(hold.process)}H{picture.x(hold.until or len(trace.steps))}"
        parts.append(
            f'<g class="{picture.colour_class(hold.message, hold.process)}"><path d="{way}" class="waits"/></g>'
        )
    parts += [
        f'<text x="{picture.x(i)}" y="{picture.y(step.process) + 5}" text-anchor="middle" class="process">crash</text>'
        for i, step in enumerate(trace.steps)
        if step.kind == "crash" and step.process
    ]
    parts += map(picture.render_arrow, picture.flights)
    parts += [
        f'<rect x="{picture.x(i) - 4}" y="{picture.y(at) - 4}" width="8" height="8" class="{picture.colour_class(m, at)}"/>'
        for i, step in enumerate(trace.steps[picture.first :], picture.first)
        for m, at in step.delivered
    ]
    if ring := violation_position(trace):
        parts.append(f'<circle cx="{picture.x(ring[0])}" cy="{picture.y(ring[1])}" r="11" class="ring"/>')
    label = f"Diagram of {len(trace.steps)} steps"
    return f'<svg viewBox="0 0 {WIDTH} {HEIGHT}" role="img" aria-label="{label}">{"".join(parts)}</svg>'


class _Thumbnail:
    def __init__(self, trace: Trace) -> None:
        self.trace = trace
        self.first = max(0, len(trace.steps) - MAX_STEPS_SHOWN)
        self.flights = [flight for flight in find_arrows(trace) if flight.sent >= self.first]

    def x(self, step: float) -> int:
        return round(LEFT + (step - self.first + 0.4) * (WIDTH - LEFT - 6) / (len(self.trace.steps) - self.first + 0.4))

    def y(self, process: int) -> int:
        return round(TOP + (process - 1) * (HEIGHT - 2 * TOP) / max(1, self.trace.bounds.processes - 1))

    def colour_class(self, message: tuple[int, int] | None, to: int) -> str:
        return f"ink-{COLOUR_CLASSES[role_of(self.trace, message, to).id]}"

    def render_arrow(self, flight: Arrow) -> str:
        end = next(step for step in (flight.received, flight.lost, len(self.trace.steps)) if step is not None)
        x1, y1, y2 = self.x(flight.sent), self.y(flight.sender), self.y(flight.to)
        x2 = self.x(end if flight.waits_after is None else flight.waits_after + 0.5)
        way = f"Q{(x1 + x2) // 2} {y1 - 36} " if y1 == y2 else "L"
        kind = "left" if flight.is_in_transit or flight.lost is not None else "way"
        parts = f'<path d="M{x1} {y1}{way}{x2} {y2}" class="{kind}"/><circle cx="{x1}" cy="{y1}" r="4"/>'
        if flight.waits:
            parts += f'<path d="M{x2} {y2}H{self.x(end)}" class="waits"/>'
        ink, step = self.colour_class(flight.message, flight.to), self.trace.steps[flight.sent]
        if step.is_send and step.id == flight.message and (len(self.flights) <= MAX_LABELLED or ink != "ink-plain"):
            name = html.escape(printable(self.trace.names.message(flight.message))[:12])
            y = y1 + 19 if flight.sender == self.trace.bounds.processes else y1 - 9
            parts += f'<text x="{x1}" y="{y}" text-anchor="middle">{name}</text>'
        return f'<g class="{ink}">{parts}</g>'
