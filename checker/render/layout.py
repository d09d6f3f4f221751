"""Computes the geometry of a space-time diagram, in pixels: a column for each step, and a row for each process.

A packet that never arrives points to a column after the last step.
"""

import re
import textwrap
from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass, replace

from precede.checker.core.semantics.event_text import DisplayNames
from precede.checker.core.trace.data import Trace
from precede.checker.core.trace.values import printable
from .elements import Arrow, Bar, StepMark, find_arrows, find_bars, find_marks, shorten_display_names
from .svg import average_char_width, text_width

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
END_COLUMN_SCALE = 0.75
"""The width of a column after the last step, relative to that of a step."""
LOOP_HEIGHT = 34
"""The height of the arrow that marks a loop, below the processes."""
LOST_ARROW_FRACTION = 0.6
"""The fraction of its arrow that is drawn for a lost packet."""
SELF_ARROW_HEIGHT = 30
BEND = 22
MIN_CLEARANCE = 8
"""An arrow that would come nearer than this to the step mark of a third process bends away by `BEND`."""
Point = tuple[float, float]


@dataclass(frozen=True)
class Layout:
    """The geometry of one diagram, in pixels. `rows` holds the y of each process's line, process 1 first.

    `column` is the width of one step, and `left` the x at which the lines begin.
    """

    column: float
    left: float
    steps: int
    end_columns: int
    """The number of columns after the last step, for the packets that are still in transit."""
    rows: tuple[float, ...]
    below: float
    """The y coordinate below the last process and its bars."""
    loop: int | None
    arrows: tuple[Arrow, ...]
    bars: tuple[Bar, ...]
    marks: tuple[StepMark, ...]
    names: DisplayNames
    """The names of the processes and messages, shortened to fit."""
    overhang: float
    """The room for labels to the right of the process lines, besides the margin."""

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
        return self.end + self.end_columns * self.column * END_COLUMN_SCALE + 18

    @property
    def width(self) -> float:
        """The width of the whole picture."""
        return max(MIN_WIDTH, self.right + self.overhang + MARGIN)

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
            (_, y1), y2 = self.arrow_start(arrow), self.y(arrow.to)
            rise = -SELF_ARROW_HEIGHT if y1 == y2 else LOST_ARROW_FRACTION * (y2 - y1)
            return self.x(arrow.lost), y1 + rise
        return self.end + (arrow.end_column + 0.6) * self.column * END_COLUMN_SCALE, self.y(arrow.to)

    def position_at(self, arrow: Arrow, step: int) -> Point:
        """Return the position of a packet in transit at a step: on its arrow, or on its wait bar."""
        (x1, y1), (x2, y2), x = self.arrow_start(arrow), self.arrow_end(arrow), self.x(step)
        if x > x2:
            *_, top = self.bar_edges(next(bar for bar in self.bars if bar.number == arrow.number))
            return x, top + LANE_HEIGHT / 2 - 1.5
        fraction = (x - x1) / (x2 - x1) if x2 > x1 else 1.0
        if y1 == y2:  # an arrow to the sender itself is a parabola above its line
            return x, y1 - 4 * fraction * (1 - fraction) * SELF_ARROW_HEIGHT
        return x, y1 + fraction * (y2 - y1)

    def arrow_of(self, number: int) -> Arrow:
        """Return the arrow of the packet with this number."""
        return self.arrows[number - 1]

    def bend(self, arrow: Arrow) -> float:
        """Return how far the middle of an arrow lies below the straight line.

        An arrow bends around the step mark of a third process, which would otherwise seem to receive it.
        """
        (x1, y1), (x2, y2) = self.arrow_start(arrow), self.arrow_end(arrow)
        passed = [m for m in self.marks if m.shape != "none" and m.process not in (arrow.sender, arrow.to)]
        points = [(self.x(mark.step), self.y(mark.process)) for mark in passed if x1 < self.x(mark.step) < x2]
        is_hit = any(abs(y1 + (x - x1) / (x2 - x1) * (y2 - y1) - y) < MIN_CLEARANCE for x, y in points)
        is_copied = any(other.copied_from == arrow.number for other in self.arrows)  # copies branch off a straight line
        if is_copied or not is_hit:
            return 0
        return -BEND if y2 > y1 else BEND

    def bar_edges(self, bar: Bar) -> tuple[float, float, float]:
        """Return the left x, the right x and the upper y of a bar."""
        stop = self.end if bar.until is None else self.x(bar.until)
        return self.x(bar.since), stop, self.y(bar.process) + FIRST_LANE_OFFSET + bar.lane * LANE_HEIGHT


def compute_layout(trace: Trace, column: float | None = None) -> Layout:
    """Compute the positions of everything in the diagram, from y = 0 down.

    By default a `column` is wide enough for a name on either side of its step mark.
    """
    processes = range(1, trace.bounds.processes + 1)
    arrows = tuple(_assign_end_columns(trace, find_arrows(trace)))
    bars = tuple(_assign_lanes(find_bars(trace)))
    marks = find_marks(trace)
    names = shorten_display_names(trace.names)
    lanes = dict.fromkeys(processes, 0)  # how many each process needs for its bars
    for bar in bars:
        if bar.process in lanes:
            lanes[bar.process] = max(lanes[bar.process], bar.lane + 1)
    failure_columns = 1 if trace.failing_next_step else 0  # a step in which the model fails is drawn after the end
    end_columns = max((a.end_column + 1 for a in arrows if a.is_in_transit), default=failure_columns)
    name_widths = (text_width(name, LABEL_FONT_SIZE) + 12 for name in names.processes)
    left = max([MIN_NAME_COLUMN_WIDTH, *name_widths])
    available = (MIN_WIDTH - 2 * MARGIN - left) / (len(trace.steps) + end_columns + 1)
    column = column or max(_min_column_width(marks), min(available, MAX_COLUMN_WIDTH))
    rows: list[float] = []
    y = FIRST_ROW_Y + _caption_height(marks, column)
    for p in processes:
        rows.append(y)
        y += ROW_HEIGHT + max(0, lanes[p] - 1) * LANE_HEIGHT
    below = rows[-1] + FIRST_LANE_OFFSET + max(1, lanes[processes[-1]]) * LANE_HEIGHT + 14
    overhang = _overhang(arrows, names, end_columns, column)
    return Layout(
        column=column,
        left=MARGIN + left,
        steps=len(trace.steps),
        end_columns=end_columns,
        rows=tuple(rows),
        below=below,
        loop=trace.loop,
        arrows=arrows,
        bars=bars,
        marks=marks,
        names=names,
        overhang=overhang,
    )


def _overhang(arrows: Sequence[Arrow], names: DisplayNames, end_columns: int, column: float) -> float:
    """Return how far the labels of the packets in transit reach beyond the last end column."""
    lengths = [(a.end_column, text_width(names.message(a.message), LABEL_FONT_SIZE)) for a in arrows if a.is_in_transit]
    excess = [length - (end_columns - index - 0.6) * column * END_COLUMN_SCALE - MARGIN for index, length in lengths]
    return max([0, *excess])


def wrap_caption(caption: str, column: float) -> list[str]:
    """Wrap the model's name for a step into lines that fit a column."""
    width = int((column - 4) / average_char_width(CAPTION_FONT_SIZE))
    # In a word that is longer than a line: as much as fits, up to a capital letter.
    long_word_start = rf"(?<!\S)(?=\S{{{width + 1}}})\S{{1,{width - 1}}}[a-z_](?=[A-Z])"
    caption = re.sub(long_word_start, r"\g<0> ", printable(caption))  # break a name in camel case between its words
    return textwrap.wrap(caption, width, max_lines=MAX_CAPTION_LINES, placeholder=" ...")


def _caption_height(marks: Sequence[StepMark], column: float) -> float:
    """Return the height that the captions of process 1 need above its line, in addition to that of a name."""
    heights = []
    for mark in marks:
        if mark.process == 1 and mark.caption:
            further_lines = len(wrap_caption(mark.caption, column)) - 1
            name_height = NAME_LINE_HEIGHT if mark.text else 0
            heights.append(further_lines * CAPTION_LINE_HEIGHT + name_height)
    return max(heights, default=0)


def _min_column_width(marks: Sequence[StepMark]) -> float:
    """Return the width that fits a name on either side of a step mark, the delivery squares, and the captions."""
    longest = max((text_width(m.text, LABEL_FONT_SIZE) for m in marks), default=0)
    squares = max((min(len(m.delivered), MAX_SQUARES) for m in marks), default=0)
    caption = MIN_CAPTION_COLUMN_WIDTH if any(m.caption for m in marks) else MIN_COLUMN_WIDTH
    return max(caption, 2 * longest + 22, 2 * SQUARE_SPACING * squares)


def _assign_lanes(bars: list[Bar]) -> list[Bar]:
    """Assign lanes to the bars of each process, so that no two overlap."""
    by_process: dict[int, dict[int, float]] = {}
    placed = []
    for bar in sorted(bars, key=lambda bar: (bar.process, bar.since, bar.number, bar.message or ())):
        # For each lane of this process, the step at which its last bar ends. Take the first free one, or add one.
        lane_ends = by_process.setdefault(bar.process, {})
        lane = next((i for i, end in lane_ends.items() if end < bar.since), len(lane_ends))
        lane_ends[lane] = float("inf") if bar.until is None else bar.until
        placed.append(replace(bar, lane=lane))
    return placed


def _assign_end_columns(trace: Trace, arrows: list[Arrow]) -> list[Arrow]:
    """Assign adjacent end columns to the packets that are still in transit to one process at the end.

    If the model fails in the next step, the first column is that step's, so that nothing seems to arrive before it.
    """
    first, failing = 0, None
    if trace.failing_next_step:
        first = 1
        failing = next((a for a in arrows if a.is_in_transit and (a.message, a.to) == trace.failing_place), None)
    in_transit = Counter[int]()  # so far, by receiver
    placed = []
    for arrow in arrows:
        placed.append(replace(arrow, end_column=0 if arrow is failing else first + in_transit[arrow.to]))
        in_transit[arrow.to] += arrow.is_in_transit and arrow is not failing
    return placed
