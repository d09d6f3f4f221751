"""Places the names of messages beside the step marks of a diagram, and chooses columns that leave room for them.

Placement is greedy: each name takes the best of up to four positions around its mark.
"""

from dataclasses import dataclass
from itertools import combinations
from typing import NamedTuple

from precede.checker.core.trace.data import Trace
from .elements import StepMark
from .layout import LABEL_FONT_SIZE, LANE_HEIGHT, Layout, Point, compute_layout
from .style import RING_RADIUS, violation_position
from .svg import text_width

MIN_MARK_DISTANCE = 20
NARROW_COLUMNS = (100, 130, 170, 220)
"""The widths to try if long names ask for wider columns, which would make the figure too wide for a page."""

Segment = tuple[Point, Point]


class Box(NamedTuple):
    """A rectangle, by its edges. `y` grows downwards."""

    left: float
    top: float
    right: float
    bottom: float

    def overlaps(self, other: Box) -> bool:
        """Return whether the two share some area."""
        return (
            self.left < other.right and other.left < self.right and self.top < other.bottom and other.top < self.bottom
        )


@dataclass(frozen=True)
class Label:
    """A positioned name: `x` is its left end, and `y` its baseline."""

    text: str
    x: float
    y: float

    @property
    def box(self) -> Box:
        """The bounding box."""
        return Box(self.x, self.y - LABEL_FONT_SIZE + 2, self.x + text_width(self.text, LABEL_FONT_SIZE), self.y + 2)


@dataclass(frozen=True)
class PlacedLabels:
    """The label of each step mark, and the label of each packet still in transit at the end, by packet number."""

    marks: tuple[Label, ...]
    in_transit: dict[int, Label]


def fit_layout(trace: Trace) -> Layout:
    """Return the layout with the narrowest columns in which no name covers another, or leaves the picture."""
    widest = compute_layout(trace)
    for column in (column for column in NARROW_COLUMNS if column < widest.column):
        layout = compute_layout(trace, column)
        placed = place_labels(trace, layout)
        boxes = [label.box for label in (*placed.marks, *placed.in_transit.values()) if label.text]
        is_inside = all(box.left >= 0 and box.right <= layout.width for box in boxes)
        is_ambiguous = any(_reaches_other_mark(*pair, layout) for pair in zip(placed.marks, layout.marks, strict=True))
        if is_inside and not is_ambiguous and not any(a.overlaps(b) for a, b in combinations(boxes, 2)):
            return layout
    return widest


def place_labels(trace: Trace, layout: Layout) -> PlacedLabels:
    """Place every name where it covers no earlier one, and crosses the fewest arrows and bars."""
    arrows = [(layout.arrow_start(a), layout.arrow_end(a)) for a in layout.arrows]
    bars = [Box(x1, y, x2, y + LANE_HEIGHT) for x1, x2, y in map(layout.bar_edges, layout.bars)]
    occupied: list[Box] = []

    def is_free(label: Label) -> bool:
        return not any(label.box.overlaps(box) for box in occupied)

    def place(candidates: list[Label]) -> Label:
        inside = [label for label in candidates if label.x >= 0 and label.box.right <= layout.width]
        free = list(filter(is_free, inside))
        label = _least_obstructed(free or candidates, arrows, bars)
        if label.text:
            occupied.append(label.box)
        return label

    marks = tuple(place(_mark_candidates(mark, trace, layout)) for mark in layout.marks)
    in_transit: dict[int, Label] = {}
    for a in layout.arrows:
        if a.is_in_transit and a.message is not None:
            distance = RING_RADIUS + 2 if (a.message, a.to) == trace.failing_place else 4
            spots = _positions_around(
                layout.names.message(a.message), *layout.arrow_end(a), distance, to_the_left=False
            )
            in_transit[a.number] = place(spots[:2])  # only those on the right
    return PlacedLabels(marks, in_transit)


def _mark_candidates(mark: StepMark, trace: Trace, layout: Layout) -> list[Label]:
    at = (mark.step, mark.process)
    distance = RING_RADIUS + 2 if at == violation_position(trace) else 7
    spots = _positions_around(
        mark.text, layout.x(mark.step), layout.y(mark.process), distance, to_the_left=mark.shape == "send"
    )
    clear = [spot for spot in spots if not _reaches_other_mark(spot, mark, layout)]
    return spots[:1] if mark.caption else clear or spots  # a caption is laid out for the first position


def _reaches_other_mark(label: Label, own: StepMark, layout: Layout) -> bool:
    """Return whether a name comes so near another mark of its process that it could be taken for that one's."""
    left, _, right, _ = label.box
    others = (layout.x(mark.step) for mark in layout.marks if mark.process == own.process and mark.step != own.step)
    return any(left - MIN_MARK_DISTANCE < x < right + MIN_MARK_DISTANCE for x in others)


def _positions_around(text: str, x: float, y: float, distance: float, to_the_left: bool) -> list[Label]:
    """Return the four positions around a step mark, the preferred one first: above, and away from the mark's arrow."""
    width = text_width(text, LABEL_FONT_SIZE)
    above, below = y - distance - 2, y + distance + LABEL_FONT_SIZE - 3
    left, right = x - distance - width, x + distance
    sides = (left, right) if to_the_left else (right, left)
    return [Label(text, side, height) for side in sides for height in (above, below)]


def _least_obstructed(candidates: list[Label], arrows: list[Segment], bars: list[Box]) -> Label:
    def cost(label: Label) -> int:
        crossed_bars = sum(label.box.overlaps(bar) for bar in bars)
        # A bar hides far more of a name than a thin arrow does.
        return 5 * crossed_bars + sum(_crosses_box(arrow, label.box) for arrow in arrows)

    return min(candidates, key=cost)


def _crosses_box(segment: Segment, box: Box) -> bool:
    """Return whether a segment meets a box: clip it to the box's x range, then compare the y ranges."""
    (x1, y1), (x2, y2) = sorted(segment)
    left, right = max(x1, box.left), min(x2, box.right)
    if left > right:
        return False
    if x1 == x2:
        return min(y1, y2) <= box.bottom and max(y1, y2) >= box.top
    slope = (y2 - y1) / (x2 - x1)
    heights = (y1 + (left - x1) * slope, y1 + (right - x1) * slope)
    return min(heights) <= box.bottom and max(heights) >= box.top
