"""Computes the geometry of a space-time diagram, in pixels: a column for each step, and a row for each process.

A packet is an arrow. A wait is a *bar* below its process's line; overlapping bars are stacked in *lanes*.
"""

from __future__ import annotations

import textwrap
from collections.abc import Sequence
from dataclasses import dataclass, replace

from ..causal_past import MessageId
from ..trace.data import Trace
from ..trace.lifetimes import hold_intervals, packet_lifetimes
from ..trace.values import printable
from .step_marks import StepMark, find_marks
from .svg import average_char_width, shorten_name, text_width

MARGIN = 28
MIN_NAME_COLUMN_WIDTH = 78
FIRST_ROW_Y = 46
ROW_HEIGHT = 92
LANE_HEIGHT = 17
FIRST_LANE_OFFSET = 9
LABEL_FONT_SIZE = 13
CAPTION_FONT_SIZE = 10.5
CAPTION_LINE_HEIGHT = 12
NAME_LINE_HEIGHT = 14
MAX_CAPTION_LINES = 2
TOP_Y = 20
"""The upper edge of the picture, below the step numbers."""
MIN_COLUMN_WIDTH = 58
MIN_CAPTION_COLUMN_WIDTH = 90
MAX_COLUMN_WIDTH = 96
MIN_WIDTH = 760
SQUARE_SPACING = 13
"""The width of each delivery square, when a step delivers several messages."""
MAX_SQUARES = 4
LOOP_HEIGHT = 34
"""The height of the arrow that marks a loop, below the processes."""
LOST_ARROW_FRACTION = 0.6
"""The fraction of its arrow that is drawn for a lost packet."""
SELF_ARROW_HEIGHT = 30
Point = tuple[float, float]


@dataclass(frozen=True)
class Arrow:
    """The arrow of one packet. Steps count from 0, and None means never: the packet first had to wait after step
    `waits_after`, and was received in step `received` or lost in step `lost`. `slot` is its position among the packets
    that are still in transit to its receiver at the end."""

    number: int
    message: MessageId | None
    sender: int
    to: int
    sent: int
    waits_after: int | None = None
    received: int | None = None
    lost: int | None = None
    copied_from: int | None = None
    slot: int = 0

    @property
    def waits(self) -> bool:
        """Whether the packet ever had to wait."""
        return self.waits_after is not None

    @property
    def is_in_transit(self) -> bool:
        """Whether the packet is still on its way at the end, so that its arrow runs beyond the last step."""
        return not self.waits and self.received is None and self.lost is None


@dataclass(frozen=True)
class Bar:
    """An interval in which a packet waits, or a message is held, at one process. Its ends may lie halfway between
    steps."""

    message: MessageId | None
    process: int
    since: float
    until: int | None
    is_held: bool
    number: int = 0
    """The number of the waiting packet."""
    is_lost: bool = False
    lane: int = 0


@dataclass(frozen=True)
class Layout:
    """The geometry of one diagram, in pixels. `rows` holds the y of each process's line, process 1 first."""

    column: float
    left: float
    steps: int
    slots: int
    rows: tuple[float, ...]
    below: float
    """The y coordinate below the last process and its bars."""
    loop: int | None
    arrows: tuple[Arrow, ...]
    bars: tuple[Bar, ...]
    marks: tuple[StepMark, ...]

    def x(self, step: float) -> float:
        """Return the x coordinate of a step, counted from 0."""
        return self.left + (step + 0.6) * self.column

    def y(self, process: int) -> float:
        """Return the y coordinate of a process's line."""
        return self.rows[process - 1]

    @property
    def end(self) -> float:
        """The x coordinate of the end of the run. Only packets in transit are drawn beyond it."""
        return self.x(self.steps)

    @property
    def right(self) -> float:
        """The x coordinate at which the process lines end."""
        return self.end + (self.slots * self.column * 0.75 if self.slots else 0) + 18

    @property
    def width(self) -> float:
        """The width of the whole picture."""
        return max(MIN_WIDTH, self.right + MARGIN)

    @property
    def bottom(self) -> float:
        """The y coordinate at which the picture ends and the legend begins."""
        return self.below + (LOOP_HEIGHT if self.loop is not None else 0)

    def arrow_start(self, arrow: Arrow) -> Point:
        """Return the start of an arrow: at its sender or, for a duplicate, on the arrow of the original."""
        if arrow.copied_from is None:
            return self.x(arrow.sent), self.y(arrow.sender)
        return self.position_at(self.arrow_of(arrow.copied_from), arrow.sent)

    def arrow_end(self, arrow: Arrow) -> Point:
        """Return the end of an arrow: on the receiver's line where the packet first waits or is received; in mid-air if
        it is lost; or beyond the end of the run."""
        if arrow.waits_after is not None:
            return self.x(arrow.waits_after + 0.5), self.y(arrow.to)
        if arrow.received is not None:
            return self.x(arrow.received), self.y(arrow.to)
        if arrow.lost is not None:
            y1, y2 = self.arrow_start(arrow)[1], self.y(arrow.to)
            return self.x(arrow.lost), y1 - SELF_ARROW_HEIGHT if y1 == y2 else y1 + LOST_ARROW_FRACTION * (y2 - y1)
        return self.end + (arrow.slot + 0.6) * self.column * 0.75, self.y(arrow.to)

    def position_at(self, arrow: Arrow, step: int) -> Point:
        """Return the position of a packet in transit at a step: on its arrow, or on its wait bar."""
        (x1, y1), (x2, y2), x = self.arrow_start(arrow), self.arrow_end(arrow), self.x(step)
        if x > x2:
            bar = next(bar for bar in self.bars if bar.number == arrow.number)
            return x, self.bar_edges(bar)[2] + LANE_HEIGHT / 2 - 1.5
        t = (x - x1) / (x2 - x1) if x2 > x1 else 1.0
        return x, y1 - 4 * t * (1 - t) * SELF_ARROW_HEIGHT if y1 == y2 else y1 + t * (y2 - y1)

    def arrow_of(self, number: int) -> Arrow:
        """Return the arrow of the packet with this number."""
        return self.arrows[number - 1]

    def bar_edges(self, bar: Bar) -> tuple[float, float, float]:
        """Return the left x, the right x and the upper y of a bar."""
        stop = self.end if bar.until is None else self.x(bar.until)
        return self.x(bar.since), stop, self.y(bar.process) + FIRST_LANE_OFFSET + bar.lane * LANE_HEIGHT


def compute_layout(trace: Trace) -> Layout:
    """Compute the positions of everything in the diagram, from y = 0 down."""
    processes = range(1, trace.bounds.processes + 1)
    arrows = tuple(_assign_slots(find_arrows(trace)))
    bars = tuple(_assign_lanes(find_bars(trace)))
    marks = find_marks(trace)
    lanes = {p: max((bar.lane + 1 for bar in bars if bar.process == p), default=0) for p in processes}
    slots = max((f.slot + 1 for f in arrows if f.is_in_transit), default=0)
    left = max(
        [
            MIN_NAME_COLUMN_WIDTH,
            *(text_width(shorten_name(name), LABEL_FONT_SIZE) + 12 for name in trace.names.processes),
        ]
    )
    available = (MIN_WIDTH - 2 * MARGIN - left) / (len(trace.steps) + slots + 1)
    column = max(_min_column_width(marks), min(available, MAX_COLUMN_WIDTH))
    rows: list[float] = []
    y = FIRST_ROW_Y + _caption_height(marks, column)
    for p in processes:
        rows.append(y)
        y += ROW_HEIGHT + max(0, lanes[p] - 1) * LANE_HEIGHT
    return Layout(
        column=column,
        left=MARGIN + left,
        steps=len(trace.steps),
        slots=slots,
        rows=tuple(rows),
        below=rows[-1] + FIRST_LANE_OFFSET + max(1, lanes[processes[-1]]) * LANE_HEIGHT + 14,
        loop=trace.loop,
        arrows=arrows,
        bars=bars,
        marks=marks,
    )


def find_arrows(trace: Trace) -> list[Arrow]:
    """Return the arrows of all packets, in the order of the packets' numbers."""
    return [
        Arrow(
            number=j.packet.number,
            message=j.packet.message,
            sender=j.packet.sender,
            to=j.packet.to,
            sent=j.sent,
            waits_after=j.waits_after,
            received=None if j.is_lost else j.ended,
            lost=j.ended if j.is_lost else None,
            copied_from=j.copied_from,
        )
        for j in packet_lifetimes(trace)
    ]


def find_bars(trace: Trace) -> list[Bar]:
    """Return a bar for each waiting packet and each held message; lanes are assigned later."""
    waits = [
        Bar(j.packet.message, j.packet.to, j.waits_after + 0.5, j.ended, False, j.packet.number, j.is_lost)
        for j in packet_lifetimes(trace)
        if j.waits_after is not None
    ]
    return waits + [Bar(hold.message, hold.process, hold.since, hold.until, True) for hold in hold_intervals(trace)]


def wrap_caption(caption: str, column: float) -> list[str]:
    """Wrap the model's name for a step into lines that fit a column."""
    width = int((column - 4) / average_char_width(CAPTION_FONT_SIZE))
    return textwrap.wrap(printable(caption), width, max_lines=MAX_CAPTION_LINES, placeholder=" ...")


def _caption_height(marks: Sequence[StepMark], column: float) -> float:
    """Return the height that the captions of process 1 need above its line, in addition to that of a name."""
    heights = [
        (len(wrap_caption(h.caption, column)) - 1) * CAPTION_LINE_HEIGHT + (NAME_LINE_HEIGHT if h.text else 0)
        for h in marks
        if h.process == 1 and h.caption
    ]
    return max(heights, default=0)


def _min_column_width(marks: Sequence[StepMark]) -> float:
    """Return the width that fits a name on either side of a mark, the delivery squares, and the captions."""
    longest = max((text_width(h.text, LABEL_FONT_SIZE) for h in marks), default=0)
    squares = max((min(len(h.delivered), MAX_SQUARES) for h in marks), default=0)
    caption = MIN_CAPTION_COLUMN_WIDTH if any(h.caption for h in marks) else MIN_COLUMN_WIDTH
    return max(caption, 2 * longest + 22, 2 * SQUARE_SPACING * squares)


def _assign_lanes(bars: list[Bar]) -> list[Bar]:
    """Assign lanes to the bars of each process, so that no two overlap."""
    free_from: dict[int, list[float]] = {}
    placed = []
    for bar in sorted(bars, key=lambda bar: (bar.process, bar.since, bar.number, bar.message or ())):
        free = free_from.setdefault(bar.process, [])
        lane = next((i for i, since in enumerate(free) if since < bar.since), len(free))
        free[lane : lane + 1] = [float("inf") if bar.until is None else bar.until]
        placed.append(replace(bar, lane=lane))
    return placed


def _assign_slots(arrows: list[Arrow]) -> list[Arrow]:
    """Assign adjacent slots to the packets that are still in transit to one process at the end."""
    taken: dict[int, int] = {}
    placed = []
    for arrow in arrows:
        slot = taken.get(arrow.to, 0)
        placed.append(replace(arrow, slot=slot))
        taken[arrow.to] = slot + arrow.is_in_transit
    return placed
