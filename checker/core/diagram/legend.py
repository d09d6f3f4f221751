"""Draws the legend below a diagram, listing only the symbols that the diagram uses."""

from __future__ import annotations

from ..trace.data import Trace
from ..trace.values import printable
from .layout import MARGIN, Bar, Layout
from .marks import MARKS, arrival_mark, deliver_mark, duplicate_mark, lost_mark, send_mark, violation_mark, wait_bar
from .style import OFFENDER, ORDINARY, OVERTAKEN, SIGNAL, TEXT_COLOUR, Role, arrow_head, violation_position
from .svg import average_char_width, element, line, text

ROW_HEIGHT = 28
SYMBOL_WIDTH = 46
FONT_SIZE = 12

_OFFENDER_CAPTIONS = {
    "CausalOrder": "delivered too early",
    "Delivery": "can never be delivered",
    "NoNeedlessDelay": "held back although it could be delivered",
    "Minimality": "the message that the wrong fact is about",
    "Synchronous": "cannot be drawn as an instant",
    "Integrity": "delivered twice",
}
_STEP_CAPTIONS = {
    "internal": "step of a process by itself",
    "joint": "step of all processes together",
    "crash": "crash",
    "restart": "restart in the initial state",
}


def draw_legend(trace: Trace, layout: Layout) -> tuple[list[str], float]:
    """Return the legend's SVG elements, from y = 0 down, and its height."""
    width = layout.width
    found: list[str] = [line(MARGIN, 0, width - MARGIN, 0, stroke="#e4e7eb")]
    x, y = float(MARGIN), float(ROW_HEIGHT)
    for mark, words in _legend_entries(trace, layout):
        needed = SYMBOL_WIDTH + average_char_width(FONT_SIZE) * len(words) + 24
        if x > MARGIN and x + needed > width - MARGIN:
            x, y = float(MARGIN), y + ROW_HEIGHT
        found.append(element("g", *mark, transform=f"translate({round(x, 1):g} {y:g})"))
        found.append(text(x + SYMBOL_WIDTH, y + 4, words, font_size=FONT_SIZE, fill=TEXT_COLOUR))
        x += needed
    return found, y + ROW_HEIGHT / 2


def _legend_entries(trace: Trace, layout: Layout) -> list[tuple[list[str], str]]:
    shapes = {mark.shape for mark in layout.marks}
    kinds = {step.kind for step in trace.steps}
    arrows = layout.arrows
    entries = [(send_mark(18, 0, ORDINARY), "send"), (deliver_mark(18, 0, ORDINARY), "delivery")]
    if "arrival" in shapes:
        entries.append((arrival_mark(18, 0, ORDINARY), "arrival without a delivery"))
    if any(f.message is None for f in arrows):
        entries.append((_sample_arrow(SIGNAL, SIGNAL.dashes, hollow=True), "signal: a packet of the protocol itself"))
    entries += [(MARKS[shape](18, 0, ORDINARY), words) for shape, words in _STEP_CAPTIONS.items() if shape in shapes]
    if any(not bar.is_held for bar in layout.bars):
        entries.append((_sample_bar(is_held=False), "has arrived and waits for its delivery condition"))
    if any(bar.is_held for bar in layout.bars):
        entries.append((_sample_bar(is_held=True), "has been taken and is kept until its delivery"))
    if "duplicate" in kinds:
        entries.append((duplicate_mark(18, 0), "a packet is duplicated"))
    if "lose" in kinds:
        entries.append((lost_mark(18, 0), "a packet is lost"))
    if any(f.is_in_transit and f.message is not None for f in arrows):
        entries.append((_sample_arrow(ORDINARY, dashes="3 4", hollow=True), "still in transit when the run ends"))
    return entries + _violation_entries(trace)


def _violation_entries(trace: Trace) -> list[tuple[list[str], str]]:
    violation = trace.violation
    if violation is None:
        return []
    entries: list[tuple[list[str], str]] = []
    property = printable(violation.property)
    if violation.message:
        what = _OFFENDER_CAPTIONS.get(violation.property, f"the message that {property} is about")
        entries.append((_sample_arrow(OFFENDER), f"{trace.names.message(violation.message)}: {what}"))
    if violation.before and violation.property == "Synchronous":
        entries.append(
            (_sample_arrow(OVERTAKEN, OVERTAKEN.dashes), f"{trace.names.message(violation.before)}: crosses it")
        )
    elif violation.before:
        entries.append(
            (
                _sample_arrow(OVERTAKEN, OVERTAKEN.dashes),
                f"{trace.names.message(violation.before)}: should have been delivered before",
            )
        )
    if violation_position(trace) is not None:
        entries.append(([violation_mark(18, 0, "violated")], f"here {property} is violated"))
    return entries


def _sample_bar(is_held: bool) -> list[str]:
    return wait_bar(2, 38, -7, -7, Bar(None, 0, 0, None, is_held), ORDINARY, "")[-2:-1]


def _sample_arrow(role: Role, dashes: str = "", hollow: bool = False) -> list[str]:
    dashed: dict[str, str | float] = {"stroke_dasharray": dashes} if dashes else {}
    shaft = line(0, 0, 34, 0, stroke=role.colour, stroke_width=role.width, **dashed)
    return [shaft, arrow_head(0, 0, 38, 0, role, 0, hollow)]
