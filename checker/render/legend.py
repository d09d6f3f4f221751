"""Draws the legend of a space-time diagram as SVG: a sample of each symbol that the diagram uses, with its meaning."""

from precede.checker.core.property_records import RECORDS
from precede.checker.core.trace.data import TLA_SOURCE, Trace
from precede.checker.core.trace.values import printable
from . import marks
from .layout import MARGIN, Layout
from .style import OFFENDER, ORDINARY, OVERTAKEN, SIGNAL, TEXT_COLOUR, Role, arrow_head, violation_position
from .svg import Attributes, average_char_width, element, line, text

LEGEND_ROW_HEIGHT = 28
SYMBOL_WIDTH = 46
LEGEND_FONT_SIZE = 12
SYMBOL_X = 18
"""The centre of a symbol, relative to its entry."""

Entry = tuple[list[str], str]
"""The SVG elements of a symbol, and its meaning."""

_OFFENDER_CAPTIONS = {name: record.caption for name, record in RECORDS.items()} | {
    "Synchronous": "cannot be drawn as an instant"
}
_STEP_CAPTIONS = {
    "internal": "step of a process by itself",
    "joint": "step of all processes together",
    "crash": "crash",
    "restart": "restart in the initial state",
}


def draw_legend(trace: Trace, layout: Layout) -> tuple[list[str], float]:
    """Return the legend's SVG elements, from y = 0 down, and its height. It lists only the symbols in use."""
    width = layout.width
    elements: list[str] = [line(MARGIN, 0, width - MARGIN, 0, stroke="#e4e7eb")]
    x, y = float(MARGIN), float(LEGEND_ROW_HEIGHT)
    for mark, words in _legend_entries(trace, layout):
        entry_width = SYMBOL_WIDTH + average_char_width(LEGEND_FONT_SIZE) * len(words) + 24
        if x > MARGIN and x + entry_width > width - MARGIN:
            x, y = float(MARGIN), y + LEGEND_ROW_HEIGHT
        elements.append(element("g", *mark, transform=f"translate({round(x, 1):g} {y:g})"))
        elements.append(text(x + SYMBOL_WIDTH, y + 4, words, font_size=LEGEND_FONT_SIZE, fill=TEXT_COLOUR))
        x += entry_width
    return elements, y + LEGEND_ROW_HEIGHT / 2


def _legend_entries(trace: Trace, layout: Layout) -> list[Entry]:
    shapes = {mark.shape for mark in layout.marks}
    kinds = {step.kind for step in trace.steps}
    arrows = layout.arrows
    entries = _event_entries(trace, has_arrivals="arrival" in shapes)
    if any(a.message is None for a in arrows):
        entries.append((_sample_arrow(SIGNAL, SIGNAL.dashes, hollow=True), "signal: a packet of the protocol itself"))
    entries += [
        (marks.step_mark(shape, SYMBOL_X, 0), words) for shape, words in _STEP_CAPTIONS.items() if shape in shapes
    ]
    if any(not bar.is_held for bar in layout.bars):
        entries.append((_sample_bar("wait"), "has arrived and waits for its delivery condition"))
    if any(bar.released is not None for bar in layout.bars):
        entries.append((_sample_bar(), "no longer has to wait"))
    if any(bar.is_held for bar in layout.bars):
        entries.append((_sample_bar("held"), "has been taken, but is not yet delivered"))
    if "duplicate" in kinds:
        entries.append((marks.duplicate_mark(SYMBOL_X, 0), "a packet is duplicated"))
    if any(a.lost is not None and not a.inferred for a in arrows) and "lose" in kinds:
        entries.append((marks.lost_mark(SYMBOL_X, 0), "a packet is lost"))
    if any(a.is_in_transit and a.message is not None for a in arrows):
        entries.append((_sample_arrow(ORDINARY, dashes="3 4", hollow=True), "still in transit when the run ends"))
    return entries + _inference_entries(layout) + _violation_entries(trace)


def _event_entries(trace: Trace, has_arrivals: bool) -> list[Entry]:
    send, delivery, arrival = (marks.step_mark(shape, SYMBOL_X, 0) for shape in ("send", "delivery", "arrival"))
    if trace.is_of_replicas:
        return [(send, "operation"), (arrival, "receipt of an update")]
    entries = [(send, "send"), (delivery, "receipt" if trace.source == TLA_SOURCE else "delivery")]
    return [*entries, (arrival, "arrival without a delivery")] if has_arrivals else entries


def _inference_entries(layout: Layout) -> list[Entry]:
    entries = []
    if any(a.inferred and a.received is not None for a in layout.arrows):
        entries.append((_sample_arrow(ORDINARY, marks.INFERRED_DASHES), "inferred receipt"))
    if any(a.inferred and a.lost is not None for a in layout.arrows):
        entries.append((marks.gone_mark(SYMBOL_X, 0), "gone: received or dropped"))
    return entries


def _violation_entries(trace: Trace) -> list[Entry]:
    violation = trace.violation
    if violation is None:
        return []
    entries: list[Entry] = []
    property = printable(trace.property_label)
    if violation.message:
        meaning = _OFFENDER_CAPTIONS.get(violation.property, f"the message that {property} is about")
        meaning = "overtakes" if trace.source == TLA_SOURCE else meaning
        entries.append((_sample_arrow(OFFENDER), f"{trace.names.message(violation.message)}: {meaning}"))
    if violation.before:
        meaning = "crosses it" if violation.property == "Synchronous" else "should have been delivered before"
        meaning = "is overtaken" if trace.source == TLA_SOURCE else meaning
        entries.append(
            (_sample_arrow(OVERTAKEN, OVERTAKEN.dashes), f"{trace.names.message(violation.before)}: {meaning}")
        )
    if violation_position(trace) is not None:
        entries.append(([marks.violation_mark(SYMBOL_X, 0, "violated")], marks.describe_violation_mark(trace)))
    elif trace.failing_next_step:
        entries.append(([marks.failure_line(SYMBOL_X, -9, 9)], marks.describe_violation_mark(trace)))
    return entries


def _sample_bar(hatching: str = "") -> list[str]:
    return [marks.bar_body(2, 38, -7, ORDINARY, hatching)]


def _sample_arrow(role: Role, dashes: str = "", hollow: bool = False) -> list[str]:
    dashed: Attributes = {"stroke_dasharray": dashes} if dashes else {}
    shaft = line(0, 0, 34, 0, stroke=role.colour, stroke_width=role.width, **dashed)
    return [shaft, arrow_head(0, 0, 38, 0, role, 0, hollow)]
