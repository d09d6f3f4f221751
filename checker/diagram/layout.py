"""Computes the geometry of a space-time diagram, in pixels: a column for each step, and a row for each process.

A packet is an arrow. A wait is a *bar* below its process's line; overlapping bars are stacked in *lanes*.
"""

from __future__ import annotations

import textwrap
from collections.abc import Sequence
from dataclasses import dataclass, replace

from ..history import MessageId
from ..trace.data import Trace
from ..trace.journeys import holds, journeys
from ..trace.values import printable
from .elements import average_width, shortened, text_width
from .happenings import Happening, happenings

MARGIN = 28
LEFT = 78
FIRST_ROW = 46
ROW = 92
LANE = 17
FIRST_LANE = 9
LABEL = 13
CAPTION = 10.5
CAPTION_LINE = 12
NAME_LINE = 14
MOST_CAPTION_LINES = 2
TOP = 20
"""The upper edge of the picture, below the step numbers."""
NARROWEST_COLUMN = 58
NARROWEST_WITH_CAPTIONS = 90
WIDEST_COLUMN = 96
SMALLEST_WIDTH = 760
SQUARES = 13
"""The width of each delivery square, when a step delivers several messages."""
MOST_SQUARES = 4
LOOP = 34
"""The height of the arrow that marks a loop, below the processes."""
LOST_AFTER = 0.6
"""The fraction of its arrow that is drawn for a lost packet."""
CURVE = 30
Point = tuple[float, float]


@dataclass(frozen=True)
class Flight:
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
    def is_left(self) -> bool:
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
    flights: tuple[Flight, ...]
    bars: tuple[Bar, ...]
    happenings: tuple[Happening, ...]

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
        return max(SMALLEST_WIDTH, self.right + MARGIN)

    @property
    def bottom(self) -> float:
        """The y coordinate at which the picture ends and the legend begins."""
        return self.below + (LOOP if self.loop is not None else 0)

    def start(self, flight: Flight) -> Point:
        """Return the start of an arrow: at its sender or, for a duplicate, on the arrow of the original."""
        if flight.copied_from is None:
            return self.x(flight.sent), self.y(flight.sender)
        return self.on_way(self.flight(flight.copied_from), flight.sent)

    def landing(self, flight: Flight) -> Point:
        """Return the end of an arrow: on the receiver's line where the packet first waits or is received; in mid-air if
        it is lost; or beyond the end of the run."""
        if flight.waits_after is not None:
            return self.x(flight.waits_after + 0.5), self.y(flight.to)
        if flight.received is not None:
            return self.x(flight.received), self.y(flight.to)
        if flight.lost is not None:
            y1, y2 = self.start(flight)[1], self.y(flight.to)
            return self.x(flight.lost), y1 - CURVE if y1 == y2 else y1 + LOST_AFTER * (y2 - y1)
        return self.end + (flight.slot + 0.6) * self.column * 0.75, self.y(flight.to)

    def on_way(self, flight: Flight, step: int) -> Point:
        """Return the position of a packet in transit at a step: on its arrow, or on its wait bar."""
        (x1, y1), (x2, y2), x = self.start(flight), self.landing(flight), self.x(step)
        if x > x2:
            bar = next(bar for bar in self.bars if bar.number == flight.number)
            return x, self.edges(bar)[2] + LANE / 2 - 1.5
        t = (x - x1) / (x2 - x1) if x2 > x1 else 1.0
        return x, y1 - 4 * t * (1 - t) * CURVE if y1 == y2 else y1 + t * (y2 - y1)

    def flight(self, number: int) -> Flight:
        """Return the arrow of the packet with this number."""
        return self.flights[number - 1]

    def edges(self, bar: Bar) -> tuple[float, float, float]:
        """Return the left x, the right x and the upper y of a bar."""
        stop = self.end if bar.until is None else self.x(bar.until)
        return self.x(bar.since), stop, self.y(bar.process) + FIRST_LANE + bar.lane * LANE


def lay_out(trace: Trace) -> Layout:
    """Compute the positions of everything in the diagram, from y = 0 down."""
    processes = range(1, trace.bounds.processes + 1)
    flights = tuple(_in_slots(find_flights(trace)))
    bars = tuple(_in_lanes(find_bars(trace)))
    found = happenings(trace)
    lanes = {p: max((bar.lane + 1 for bar in bars if bar.process == p), default=0) for p in processes}
    slots = max((f.slot + 1 for f in flights if f.is_left), default=0)
    left = max([LEFT, *(text_width(shortened(name), LABEL) + 12 for name in trace.names.processes)])
    room = (SMALLEST_WIDTH - 2 * MARGIN - left) / (len(trace.steps) + slots + 1)
    column = max(_narrowest_column(found), min(room, WIDEST_COLUMN))
    rows: list[float] = []
    y = FIRST_ROW + _room_above(found, column)
    for p in processes:
        rows.append(y)
        y += ROW + max(0, lanes[p] - 1) * LANE
    return Layout(
        column=column,
        left=MARGIN + left,
        steps=len(trace.steps),
        slots=slots,
        rows=tuple(rows),
        below=rows[-1] + FIRST_LANE + max(1, lanes[processes[-1]]) * LANE + 14,
        loop=trace.loop,
        flights=flights,
        bars=bars,
        happenings=found,
    )


def find_flights(trace: Trace) -> list[Flight]:
    """Return the arrows of all packets, in the order of the packets' numbers."""
    return [
        Flight(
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
        for j in journeys(trace)
    ]


def find_bars(trace: Trace) -> list[Bar]:
    """Return a bar for each waiting packet and each held message; lanes are assigned later."""
    waits = [
        Bar(j.packet.message, j.packet.to, j.waits_after + 0.5, j.ended, False, j.packet.number, j.is_lost)
        for j in journeys(trace)
        if j.waits_after is not None
    ]
    return waits + [Bar(hold.message, hold.process, hold.since, hold.until, True) for hold in holds(trace)]


def caption_lines(caption: str, column: float) -> list[str]:
    """Wrap the model's name for a step into lines that fit a column."""
    width = int((column - 4) / average_width(CAPTION))
    return textwrap.wrap(printable(caption), width, max_lines=MOST_CAPTION_LINES, placeholder=" ...")


def _room_above(found: Sequence[Happening], column: float) -> float:
    """Return the height that the captions of process 1 need above its line, in addition to that of a name."""
    heights = [
        (len(caption_lines(h.caption, column)) - 1) * CAPTION_LINE + (NAME_LINE if h.text else 0)
        for h in found
        if h.process == 1 and h.caption
    ]
    return max(heights, default=0)


def _narrowest_column(found: Sequence[Happening]) -> float:
    """Return the width that fits a name on either side of a mark, the delivery squares, and the captions."""
    longest = max((text_width(h.text, LABEL) for h in found), default=0)
    squares = max((min(len(h.delivered), MOST_SQUARES) for h in found), default=0)
    caption = NARROWEST_WITH_CAPTIONS if any(h.caption for h in found) else NARROWEST_COLUMN
    return max(caption, 2 * longest + 22, 2 * SQUARES * squares)


def _in_lanes(bars: list[Bar]) -> list[Bar]:
    """Assign lanes to the bars of each process, so that no two overlap."""
    free_from: dict[int, list[float]] = {}
    placed = []
    for bar in sorted(bars, key=lambda bar: (bar.process, bar.since, bar.number, bar.message or ())):
        free = free_from.setdefault(bar.process, [])
        lane = next((i for i, since in enumerate(free) if since < bar.since), len(free))
        free[lane : lane + 1] = [float("inf") if bar.until is None else bar.until]
        placed.append(replace(bar, lane=lane))
    return placed


def _in_slots(flights: list[Flight]) -> list[Flight]:
    """Assign adjacent slots to the packets that are still in transit to one process at the end."""
    taken: dict[int, int] = {}
    placed = []
    for flight in flights:
        slot = taken.get(flight.to, 0)
        placed.append(replace(flight, slot=slot))
        taken[flight.to] = slot + flight.is_left
    return placed
