"""The horizontal geometry of a text diagram, in character cells.

Each process has a column, and time runs downwards. An arrow runs across to a *lane*, a free column of characters beside
its receiver, down that lane, and into the receiver. So a packet that overtakes another crosses its lane. The bar of a
waiting message has a lane too.

    ●──a──╮ ┃
    ┃     │ ┃
    ┃     ╰►●
"""

from __future__ import annotations

from dataclasses import dataclass
from itertools import accumulate

from rich.cells import cell_len

from .abridge import OMITTED
from .chart import Chart

LEFT, RIGHT = -1, 1
MAX_LANES = 8
"""On one side of a column."""
MAX_LABEL = 16

Side = tuple[int, int]
"""(column, LEFT or RIGHT)."""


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
    for lanes in range(MAX_LANES, 0, -1):
        arrows, waits = _assign_lanes(chart, lanes)
        counts: dict[Side, int] = {}
        for side, lane in (*arrows.values(), *waits.values()):
            counts[side] = max(counts.get(side, 0), lane + 1)
        for spacing in (2, 1):
            extents = {side: 2 + (count - 1) * spacing for side, count in counts.items()}
            columns, width = _place_columns(chart, extents, room)
            if width <= room:
                break
        if width <= room:
            break

    def locate(assigned: dict[int, tuple[Side, int]]) -> dict[int, int]:
        return {i: columns[column] + sign * (2 + lane * spacing) for i, ((column, sign), lane) in assigned.items()}

    return Geometry(columns, locate(arrows), locate(waits), width)


def side_of(source: int, target: int) -> int:
    """Return the side of the column `target` on which an arrow from `source` arrives."""
    return LEFT if source < target else RIGHT


def _assign_lanes(chart: Chart, limit: int) -> tuple[dict[int, tuple[Side, int]], dict[int, tuple[Side, int]]]:
    """Give arrows and waits the innermost lane that is free in all their rows, the highlighted ones first.

    Return (side, lane) by the index of each arrow, and the same for the waits. Lanes count from 0 to below `limit`.
    """
    arrows: dict[int, tuple[Side, int]] = {}
    waits: dict[int, tuple[Side, int]] = {}
    # A request is (is highlighted, the dict for its answer, its index, side, first row, last row or None).
    requests = [(w.highlighted, waits, i, (w.column, RIGHT), w.start, w.end) for i, w in enumerate(chart.waits)]
    requests += [
        (a.highlighted, arrows, i, (a.target, side_of(a.source, a.target)), a.sent or 0, a.ended)
        for i, a in enumerate(chart.arrows)
        if a.sent is None or a.sent != a.ended or a.source == a.target
    ]
    occupied: dict[Side, list[int]] = {}  # for each lane, a bit for each row
    for _, assigned, i, side, start, end in sorted(requests, key=lambda request: not request[0]):
        if start == end and chart.rows[start].number == OMITTED:
            continue
        rows = (2 << (len(chart.rows) if end is None else end)) - (1 << start)  # the bits `start` to `end`
        lanes = occupied.setdefault(side, [0] * limit)
        lane = next((lane for lane, taken in enumerate(lanes) if not taken & rows), None)
        if lane is not None:
            lanes[lane] |= rows
            assigned[i] = (side, lane)
    return arrows, waits


def _place_columns(chart: Chart, extents: dict[Side, int], room: int) -> tuple[list[int], int]:
    """Return the x of each column and the total width. `extents` are the cells that the lanes take on each side.

    Spare room goes to the labels of arrows, and to the names.
    """
    last = len(chart.columns) - 1
    names = [cell_len(name) for name in chart.columns]
    lanes = [extents.get((c, RIGHT), 0) + extents.get((c + 1, LEFT), 0) for c in range(last)]
    label = min(max((cell_len(arrow.label) for arrow in chart.arrows), default=0), MAX_LABEL)
    wanted = [max(lanes[c] + label + 5, (names[c] + names[c + 1]) // 2 + 3, 12) for c in range(last)]
    first, tail = min(names[0] // 2, 4), extents.get((last, RIGHT), 0) + 1
    # Start with the least distance between neighbouring columns, and widen the narrowest one that wants more.
    gaps = [max(used + 1, 4) for used in lanes]
    for _ in range(room - first - tail - sum(gaps)):
        narrow = [c for c in range(last) if gaps[c] < wanted[c]]
        if not narrow:
            break
        gaps[min(narrow, key=gaps.__getitem__)] += 1
    columns = list(accumulate(gaps, initial=first))
    return columns, columns[-1] + tail
