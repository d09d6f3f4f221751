"""The horizontal geometry of a text diagram, in character cells.

Each process has a column, and time runs downwards. An arrow runs across to a *lane*, a free column of characters beside
its receiver, down that lane, and into the receiver. So a packet that overtakes another crosses its lane. The bar of a
waiting message has a lane too.

    ●──a──╮ ┃
    ┃     │ ┃
    ┃     ╰►●
"""

from collections.abc import Iterator
from dataclasses import dataclass
from itertools import accumulate, product
from typing import NamedTuple

from rich.cells import cell_len

from .abridge import OMITTED
from .chart import Chart

LEFT, RIGHT = -1, 1
MAX_LANES = 8
"""On one side of a column."""
MAX_LABEL = 16

Side = tuple[int, int]
"""(column, LEFT or RIGHT)."""


class _Request(NamedTuple):
    """An arrow or a wait that needs a lane from row `start` to row `end` (None: beyond the last)."""

    is_wait: bool
    number: int  # its index in the chart
    side: Side
    start: int
    end: int | None
    highlighted: bool


@dataclass(frozen=True)
class Geometry:
    """The x of each column, and of the lanes of arrows and waits by their index. Those without room have no lane."""

    columns: list[int]
    arrows: dict[int, int]
    waits: dict[int, int]
    width: int


def fit_geometry(chart: Chart, room: int) -> Geometry:
    """Return the most spacious geometry that is at most `room` cells wide, or else the narrowest.

    To save room it first moves the lanes together, and then allows fewer of them.
    """
    for max_lanes, spacing in product(range(MAX_LANES, 0, -1), (2, 1)):
        lanes = _assign_lanes(chart, max_lanes)
        distances = {request: 2 + lane * spacing for request, lane in lanes.items()}  # from the request's column
        extents: dict[Side, int] = {}
        for request, distance in distances.items():
            extents[request.side] = max(extents.get(request.side, 0), distance)
        columns, width = _place_columns(chart, extents, room)
        if width <= room:
            break
    geometry = Geometry(columns, arrows={}, waits={}, width=width)
    for request, distance in distances.items():
        column, direction = request.side
        positions = geometry.waits if request.is_wait else geometry.arrows
        positions[request.number] = columns[column] + direction * distance
    return geometry


def side_of(source: int, target: int) -> int:
    """Return the side of the column `target` on which an arrow from `source` arrives."""
    return LEFT if source < target else RIGHT


def _assign_lanes(chart: Chart, limit: int) -> dict[_Request, int]:
    """Give each request the innermost of `limit` lanes that is free in all its rows, the highlighted ones first."""
    assigned = {}
    occupied: dict[Side, list[int]] = {}  # for each lane, its rows as a bit set
    for request in sorted(_list_requests(chart), key=lambda request: not request.highlighted):
        if request.start == request.end and chart.rows[request.start].number == OMITTED:
            continue
        last_row = len(chart.rows) if request.end is None else request.end
        rows = (1 << (last_row + 1)) - (1 << request.start)
        lanes = occupied.setdefault(request.side, [0] * limit)
        lane = next((lane for lane, taken in enumerate(lanes) if not taken & rows), None)
        if lane is not None:
            lanes[lane] |= rows
            assigned[request] = lane
    return assigned


def _list_requests(chart: Chart) -> Iterator[_Request]:
    for number, wait in enumerate(chart.waits):
        yield _Request(True, number, (wait.column, RIGHT), wait.start, wait.end, wait.highlighted)
    for number, arrow in enumerate(chart.arrows):
        runs_straight_across = arrow.sent is not None and arrow.sent == arrow.ended and arrow.source != arrow.target
        if not runs_straight_across:
            side = arrow.target, side_of(arrow.source, arrow.target)
            yield _Request(False, number, side, arrow.sent or 0, arrow.ended, arrow.highlighted)


def _place_columns(chart: Chart, extents: dict[Side, int], room: int) -> tuple[list[int], int]:
    """Return the x of each column and the total width. `extents` are the cells that the lanes take on each side.

    Spare room goes to the labels of arrows, and to the names.
    """
    last = len(chart.columns) - 1
    name_widths = [cell_len(name) for name in chart.columns]
    lane_widths = [extents.get((c, RIGHT), 0) + extents.get((c + 1, LEFT), 0) for c in range(last)]
    label_width = min(max((cell_len(arrow.label) for arrow in chart.arrows), default=0), MAX_LABEL)
    # Gap c lies between the columns c and c + 1. Ideally it fits their lanes and a label, and half of both names.
    wanted = [
        max(lane_widths[c] + label_width + 5, (name_widths[c] + name_widths[c + 1]) // 2 + 3, 12) for c in range(last)
    ]
    left_edge, right_edge = min(name_widths[0] // 2, 4), extents.get((last, RIGHT), 0) + 1
    # Start with the least distance between neighbouring columns, and widen the narrowest one that wants more.
    gaps = [max(used + 1, 4) for used in lane_widths]
    for _ in range(room - left_edge - right_edge - sum(gaps)):
        narrow = [c for c in range(last) if gaps[c] < wanted[c]]
        if not narrow:
            break
        gaps[min(narrow, key=gaps.__getitem__)] += 1
    columns = list(accumulate(gaps, initial=left_edge))
    return columns, columns[-1] + right_edge
