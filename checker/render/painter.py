"""Paints a chart as lines of text: a column for each process, time downwards, and each row's description in the margin.

Each process has a vertical *lifeline*. An arrow runs from its sender across to a lane, a free column of characters
beside its receiver, then down that lane, and through the *door*, the cell next to the receiver's lifeline:

    1  ●──1.1──╮ ┃   send 1.1 to 2
    2  ┃       ╰►●   receive 1.1 at 2

The row numbers on the left are in the gutter, and the descriptions on the right in the margin. The `Geometry` has
the x of each lifeline and lane; an arrow has no lane if there is no room. Here `i` is always the index of an arrow or a
wait in the chart, and `index` that of a row. An arrow's `sent` and `ended` are rows, and its `source` and `target`
columns. It is `control` if it is a signal, and `copy_of` another if it is a duplicate.
"""

from collections import defaultdict
from collections.abc import Iterable
from itertools import zip_longest

from rich.cells import cell_len, set_cell_size
from rich.text import Text

from .abridge import OMITTED
from .chart import Arrow, Chart, Row
from .lanes import LEFT, Geometry, side_of
from .report import wrap_text

MAX_LABELS = 6

MARKS = {"event": "●", "minor": "○", "wrong": "✗", "crash": "■", "restart": "□"}
BAR = "▒"

WRONG, HIGHLIGHT, WAITING, FAINT = "bold red", "red", "yellow", "dim"

Cell = tuple[str, str]
"""(character, style)."""
EMPTY, LIFELINE = (" ", ""), ("┃", FAINT)


class Painter:
    """Paints a chart from top to bottom. A row takes a line for each arrow that ends in it, and for each send."""

    def __init__(self, chart: Chart, geometry: Geometry, gutter: int, margin: int) -> None:
        self.chart, self.geometry, self.gutter, self.margin = chart, geometry, gutter, margin
        self.verticals: dict[int, Cell] = dict.fromkeys(geometry.columns, LIFELINE)
        """The lifelines and the occupied lanes at the current line, by x."""
        self.lines: list[Text] = []
        # By row: the arrows that are sent there, that end there, and so on. None stands for outside the chart.
        self.sent = _group(arrow.sent for arrow in chart.arrows)
        self.ended = _group(arrow.ended for arrow in chart.arrows)
        self.refused = _group(arrow.waits_from for arrow in chart.arrows)
        self.released = _group(arrow.released for arrow in chart.arrows)
        self.wait_starts = _group(wait.start for wait in chart.waits)
        self.wait_ends = _group(wait.end for wait in chart.waits)

    def paint(self) -> list[Text]:
        """Return all lines."""
        self._paint_names()
        for i in self.sent[None]:
            self._occupy_lane(i)
        if self.sent[None]:
            self._remark("sent earlier", FAINT)
        for index, row in enumerate(self.chart.rows):
            if index == self.chart.loop:
                self._remark("the loop begins", WAITING)
            self._paint_row(index, row)
        if self.chart.loop is not None:
            looped = self.chart.rows[self.chart.loop :]
            text = f"back to step {looped[0].number}, for ever" if looped else "nothing more happens, for ever"
            self._remark(text, WAITING)
        self._paint_unfinished()
        return self.lines

    def _paint_names(self) -> None:
        """Centre the names over their columns, or, if they would touch, give each a line of its own."""
        indent, total = self.gutter + 2, self.gutter + self.geometry.width + self.margin + 4
        names = list(zip(self.chart.columns, self.geometry.columns, strict=True))
        line = Text(style="bold")
        for name, x in names:
            start = max(indent + x - cell_len(name) // 2, 0)
            if (line and start <= line.cell_len) or start + cell_len(name) > total:
                break
            line.append(" " * (start - line.cell_len) + name)
        else:
            self.lines.append(line)
            return
        for name, x in names:
            lifelines = "".join("┃" if left in self.verticals else " " for left in range(x))
            label = shorten(name, total - indent - x)
            self.lines.append(Text.assemble(" " * indent, (lifelines, FAINT), (label, "bold")))

    def _paint_row(self, index: int, row: Row) -> None:
        columns = self.geometry.columns
        if row.mark == "restart":
            self.verticals.update({columns[column]: LIFELINE for column in row.columns})
        for i in self.wait_starts[index]:
            if i in self.geometry.waits:
                style = HIGHLIGHT if self.chart.waits[i].highlighted else WAITING
                self.verticals[self.geometry.waits[i]] = (BAR, style)
        grid = self._draw_arrows(index, row)
        for column in row.columns:
            grid[0][columns[column]] = (MARKS[row.mark], WRONG if row.mark == "wrong" else "")
            if row.mark == "crash":
                self._free(columns[column])
        for i in self.wait_ends[index]:
            self._free(self.geometry.waits.get(i))
        texts = [(row.text, {"wrong": WRONG, "minor": FAINT}.get(row.mark, ""))]
        if row.note and row.mark == "wrong":
            texts.append((row.note, WRONG))
        self._emit(grid, row.number or "", texts)
        self._paint_waiting(index, row)
        if row.note and row.mark != "wrong":  # it is about the state after the row, with its waits
            self._remark(row.note, WRONG)

    def _draw_arrows(self, index: int, row: Row) -> list[list[Cell]]:
        """Return the lines of a row, at least one, with the arrows that end or begin in it."""
        arrows = self.chart.arrows
        if row.number == OMITTED:
            for i in self.sent[index]:
                self._occupy_lane(i)
            grid = [[("⋮", FAINT) if x in self.verticals else EMPTY for x in range(self.geometry.width)]]
            for i in self.ended[index]:
                self._free(self.geometry.arrows.get(i))
        else:
            grid = [self._arrival(i) for i in self.ended[index] if arrows[i].sent != index]
            grid += self._departures(index)
        return grid or [self._blank()]

    def _paint_waiting(self, index: int, row: Row) -> None:
        """Turn the lanes of the messages that begin to wait in this row into bars, and those of released ones back."""
        arrows = self.chart.arrows
        labels: dict[int, list[str]] = defaultdict(list)  # by column
        for i in self.refused[index]:
            if i in self.geometry.arrows and arrows[i].ended != index:
                self.verticals[self.geometry.arrows[i]] = (BAR, _style(arrows[i]) or WAITING)
            if row.number != OMITTED:
                labels[arrows[i].target].append(arrows[i].label)
        for column, waiting in labels.items():
            verb = "waits" if len(set(waiting)) == 1 else "wait"
            self._remark(f"{_join_labels(waiting)} {verb} at {self.chart.columns[column]}", WAITING)
        for i in self.released[index]:
            if arrows[i].ended != index:
                self._occupy_lane(i)

    def _departures(self, index: int) -> list[list[Cell]]:
        """Return a line for each send of a row. The copies of a multicast share one."""
        sends: dict[object, list[int]] = defaultdict(list)
        for i in self.sent[index]:
            arrow = self.chart.arrows[i]
            multicast = (arrow.source, arrow.label, arrow.control, arrow.copy_of)
            sends[i if arrow.ended == index else multicast].append(i)  # one that ends in this row has its own line
        grid = []
        for copies in sends.values():
            grid.append(self._departure(copies))
            if self.chart.arrows[copies[0]].ended == index and copies[0] in self.geometry.arrows:
                grid.append(self._arrival(copies[0]))
        return grid

    def _departure(self, copies: list[int]) -> list[Cell]:
        """Return the line on which the arrows `copies` leave their sender together, each to its lane or door."""
        cells, first = self._blank(), self.chart.arrows[copies[0]]
        column = self.geometry.columns[first.source]
        origin = column if first.copy_of is None else self.geometry.arrows.get(first.copy_of, column)
        ends = {self._lane_or_door(i): i for i in copies}
        # Highlighted arrows are drawn last, so that their colour stays on top.
        for x, i in sorted(ends.items(), key=lambda end: self.chart.arrows[end[1]].highlighted):
            self._draw_horizontal(cells, origin, x, self.chart.arrows[i])
        leftmost, rightmost = min(origin, *ends), max(origin, *ends)
        for x, i in ends.items():
            arrow = self.chart.arrows[i]
            if i in self.geometry.arrows:
                glyph = {leftmost: "╭", rightmost: "╮"}.get(x, "┬")
            elif arrow.sent != arrow.ended:  # there is no room for its lane
                glyph = "…"
            elif arrow.lost:
                glyph = _loss_glyph(arrow)
            else:
                glyph = "►" if x > origin else "◄"
            cells[x] = (glyph, _style(arrow))
            self._occupy_lane(i)
        # The junction is heavy on a lifeline, and light where a duplicate branches off a lane.
        to_right, to_left, both_ways = ("┠", "┨", "╂") if origin == column else ("├", "┤", "┬")
        cells[origin] = ({rightmost: to_left, leftmost: to_right}.get(origin, both_ways), "")
        if origin == column:
            self._write_label(cells, first, origin, leftmost, rightmost)
        return cells

    def _arrival(self, i: int) -> list[Cell]:
        """Return the line on which an arrow turns from its lane into its receiver, or is lost; and free the lane."""
        arrow, x = self.chart.arrows[i], self._lane_or_door(i)
        has_lane, side = i in self.geometry.arrows, side_of(arrow.source, arrow.target)
        self._free(self.geometry.arrows.get(i))
        cells, door = self._blank(), self.geometry.columns[arrow.target] + side
        if arrow.lost:
            cells[x] = (_loss_glyph(arrow), WRONG)
            return cells
        if has_lane:
            self._draw_horizontal(cells, x, door, arrow)
            cells[x] = ("╰" if side == LEFT else "╯", _style(arrow))
        cells[door] = ("►" if side == LEFT else "◄", _style(arrow))
        return cells

    def _lane_or_door(self, i: int) -> int:
        """Return the x of an arrow's lane or, if it has none, of the cell beside its receiver."""
        arrow = self.chart.arrows[i]
        return self.geometry.arrows.get(i, self.geometry.columns[arrow.target] + side_of(arrow.source, arrow.target))

    def _occupy_lane(self, i: int) -> None:
        arrow = self.chart.arrows[i]
        if i in self.geometry.arrows:
            self.verticals[self.geometry.arrows[i]] = ("╎" if arrow.control or arrow.inferred else "│", _style(arrow))

    def _free(self, x: int | None) -> None:
        """End the vertical line at x, if there is one."""
        if x is not None:
            self.verticals.pop(x, None)

    def _draw_horizontal(self, cells: list[Cell], start: int, end: int, arrow: Arrow) -> None:
        """Draw a horizontal line between two cells, in front of lifelines and behind lanes."""
        for x in range(min(start, end) + 1, max(start, end)):
            if x not in self.verticals or x in self.geometry.columns:
                cells[x] = ("╌" if arrow.control or arrow.inferred else "─", _style(arrow))

    def _write_label(self, cells: list[Cell], arrow: Arrow, origin: int, low: int, high: int) -> None:
        """Write the label on the free stretch of the line that is nearest to the sender, if there is one."""
        if not arrow.label:
            return
        free = {x for x in range(low, high) if cells[x][0] in "─╌" and x not in self.geometry.columns}
        # Try it with spaces around it, then without, and last without a piece of line on either side.
        for text, border in ((f" {arrow.label} ", 1), (arrow.label, 1), (arrow.label, 0)):
            size = cell_len(text)
            starts = [x for x in free if free.issuperset(range(x - border, x + size + border))]
            if starts:
                # The middle of the text should be nearest to the origin. The text takes one cell, and empties the rest.
                x = min(starts, key=lambda x: (abs(2 * x + size - 1 - 2 * origin), -x))
                cells[x : x + size] = [(text, cells[x][1]), *[("", "")] * (size - 1)]
                return

    def _paint_unfinished(self) -> None:
        """End the arrows and waits that outlast the run, and name them; the highlighted ones first."""
        # By (is not highlighted, description): the label and the lane, if any, of each arrow or wait.
        groups: dict[tuple[bool, str], list[tuple[str, int | None]]] = defaultdict(list)
        for i in self.ended[None]:
            arrow = self.chart.arrows[i]
            state = "still in transit" if arrow.waits_from is None or arrow.released is not None else "still waiting"
            groups[not arrow.highlighted, state].append((arrow.label, self.geometry.arrows.get(i)))
        for i in self.wait_ends[None]:
            wait = self.chart.waits[i]
            state = "undelivered" if wait.is_gone else "still waiting"
            groups[not wait.highlighted, state].append((wait.label, self.geometry.waits.get(i)))
        for (is_ordinary, state), members in sorted(groups.items()):
            cells = self._blank()
            for x in (lane for _, lane in members if lane is not None):
                glyph, style = self.verticals.pop(x)
                cells[x] = (BAR if glyph == BAR else "▼", style)
            labels = _join_labels(label for label, _ in members)
            follows_highlighted = is_ordinary and (False, state) in groups
            state = state.replace("still", "also") if follows_highlighted else state
            self._emit([cells], "", [(f"{state}: {labels}", FAINT if is_ordinary else HIGHLIGHT)])

    def _blank(self) -> list[Cell]:
        """Return a line with nothing but the lifelines and the occupied lanes."""
        return [self.verticals.get(x, EMPTY) for x in range(self.geometry.width)]

    def _remark(self, text: str, style: str) -> None:
        """Append a line that has only a text in the margin."""
        self._emit([self._blank()], "", [(text, style)])

    def _emit(self, grid: list[list[Cell]], number: str, texts: list[tuple[str, str]]) -> None:
        """Append the lines of `grid`, with the wrapped (text, style) pairs beside them and below."""
        margin = [(part, style) for text, style in texts for part in wrap_text(text, self.margin)]
        for cells, text in zip_longest(grid, margin):
            number = shorten(number, self.gutter)
            line = Text.assemble((" " * (self.gutter - cell_len(number)) + number, FAINT), "  ")
            line.append_tokens(cells or self._blank()).append("  ").append(*text or ("", ""))
            line.rstrip()
            self.lines.append(line)
            number = ""


def _join_labels(labels: Iterable[str]) -> str:
    """List each message once, and of many only the first ones."""
    distinct = list(dict.fromkeys(label or "a message" for label in labels))
    if len(distinct) > MAX_LABELS + 1:
        distinct[MAX_LABELS:] = [f"and {len(distinct) - MAX_LABELS:,} more"]
    return ", ".join(distinct)


def _group(rows: Iterable[int | None]) -> defaultdict[int | None, list[int]]:
    """Return for each row the positions at which it occurs in `rows`."""
    groups: defaultdict[int | None, list[int]] = defaultdict(list)
    for i, row in enumerate(rows):
        groups[row].append(i)
    return groups


def shorten(text: str, width: int) -> str:
    """Cut a text to `width` cells."""
    return text if cell_len(text) <= width else set_cell_size(text, width - 1) + "…"


def _style(arrow: Arrow) -> str:
    if arrow.highlighted:
        return HIGHLIGHT
    return "cyan" if arrow.control else ""


def _loss_glyph(arrow: Arrow) -> str:
    return "?" if arrow.inferred else "×"
