"""Places the name of each message beside its mark, where it crosses the fewest arrows and bars.

Two names cannot overlap: every step has a column of its own, wide enough for a name on either side.
"""

from __future__ import annotations

from dataclasses import dataclass

from ..trace.data import Trace
from .layout import LABEL_FONT_SIZE, LANE_HEIGHT, Layout
from .step_marks import StepMark
from .style import RING_RADIUS, violation_position
from .svg import shorten_name, text_width

Box = tuple[float, float, float, float]
"""Left, upper, right and lower edge."""
Segment = tuple[float, float, float, float]
"""From (x1, y1) to (x2, y2)."""


@dataclass(frozen=True)
class Label:
    """A positioned name: `x` is its left end, and `y` its baseline."""

    text: str
    x: float
    y: float

    @property
    def box(self) -> Box:
        """The bounding box."""
        return self.x, self.y - LABEL_FONT_SIZE + 2, self.x + text_width(self.text, LABEL_FONT_SIZE), self.y + 2


@dataclass(frozen=True)
class PlacedLabels:
    """The label of each step mark, and the label of each packet still in transit at the end, by packet number."""

    marks: tuple[Label, ...]
    in_transit: dict[int, Label]


def place_labels(trace: Trace, layout: Layout) -> PlacedLabels:
    """Place every name where it crosses the fewest arrows and bars."""
    arrows = [(*layout.arrow_start(f), *layout.arrow_end(f)) for f in layout.arrows]
    bars = [(x1, y, x2, y + LANE_HEIGHT) for x1, x2, y in map(layout.bar_edges, layout.bars)]
    marks = tuple(_least_obstructed(_mark_candidates(mark, trace, layout), arrows, bars) for mark in layout.marks)
    in_transit: dict[int, Label] = {}
    for f in layout.arrows:
        if f.is_in_transit and f.message is not None:
            right = _candidate_positions(
                shorten_name(trace.names.message(f.message)), *layout.arrow_end(f), 4, to_the_left=False
            )[:2]
            in_transit[f.number] = _least_obstructed(right, arrows, bars)
    return PlacedLabels(marks, in_transit)


def _mark_candidates(mark: StepMark, trace: Trace, layout: Layout) -> list[Label]:
    at = (mark.step, mark.process)
    distance = RING_RADIUS + 2 if at == violation_position(trace) else 7
    spots = _candidate_positions(
        mark.text, layout.x(at[0]), layout.y(at[1]), distance, to_the_left=mark.shape == "send"
    )
    return spots[:1] if mark.caption else spots


def _candidate_positions(text: str, x: float, y: float, distance: float, to_the_left: bool) -> list[Label]:
    """Return the four positions around a mark, the preferred one first: above, and away from the mark's arrow."""
    width = text_width(text, LABEL_FONT_SIZE)
    above, below = y - distance - 2, y + distance + LABEL_FONT_SIZE - 3
    left, right = x - distance - width, x + distance
    sides = (left, right) if to_the_left else (right, left)
    return [Label(text, side, height) for side in sides for height in (above, below)]


def _least_obstructed(candidates: list[Label], arrows: list[Segment], bars: list[Box]) -> Label:
    def cost(label: Label) -> int:
        crossed_bars = sum(_boxes_overlap(label.box, bar) for bar in bars)
        return 5 * crossed_bars + sum(_crosses_box(arrow, label.box) for arrow in arrows)

    return min(candidates, key=cost)


def _boxes_overlap(a: Box, b: Box) -> bool:
    return a[0] < b[2] and b[0] < a[2] and a[1] < b[3] and b[1] < a[3]


def _crosses_box(segment: Segment, box: Box) -> bool:
    """Return whether a segment meets a box: clip it to the box's x range, then compare the y ranges."""
    x1, y1, x2, y2 = segment if segment[0] <= segment[2] else (*segment[2:], *segment[:2])
    left, right = max(x1, box[0]), min(x2, box[2])
    if left > right:
        return False
    if x1 == x2:
        return min(y1, y2) <= box[3] and max(y1, y2) >= box[1]
    slope = (y2 - y1) / (x2 - x1)
    heights = (y1 + (left - x1) * slope, y1 + (right - x1) * slope)
    return min(heights) <= box[3] and max(heights) >= box[1]
