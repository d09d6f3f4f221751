"""Draws a chart as a space-time diagram in text, fitted to the width of the terminal.

From left to right, a line has the *gutter* with the row's number, the picture, and the *margin* with its description.
This module shares out the width. `abridge` shortens the chart, `lanes` positions it, and `painter` paints it.
"""

import os
import sys
from collections.abc import Sequence
from dataclasses import replace

from rich.cells import cell_len
from rich.text import Text

from precede.checker.core.trace.values import printable
from .abridge import OMITTED, limit_columns, limit_rows
from .chart import Chart
from .lanes import fit_geometry
from .painter import FAINT, Painter, shorten
from .report import output_width

MAX_ROWS = 60
MIN_MARGIN = 24
MAX_MARGIN = 34
"""A longer description is wrapped rather than taking room from the arrows."""
MAX_TEXT = 240
MIN_COLUMN = 6

TO_ASCII = str.maketrans("●○✗■□▒┃┠┨╂│╎─╌╮╭╰╯┬├┤►◄▼×⋮…", "*oX=^#||||::-~..''.++><vx:~")


def draw_text(
    chart: Chart,
    width: int | None = None,
    max_rows: int | None = MAX_ROWS,
    ascii_only: bool | None = None,
    folds: Sequence[tuple[int, int, str]] = (),
) -> list[Text]:
    """Draw a chart in lines of at most `width` cells (at least 40). `str(line)` is a line without colour.

    By default the width and the characters suit standard output. A chart of more than `max_rows` rows, or with too
    many columns, is abridged around its violation, and says what it leaves out. `folds` are as in `limit_rows`.
    """
    if not chart.columns:
        return []
    width = max(width or output_width(), 40)
    rows = [replace(row, number=str(i) if row.number is None else row.number) for i, row in enumerate(chart.rows, 1)]
    chart = limit_rows(replace(chart, rows=rows), max_rows or len(rows), folds)
    gutter = min(max([3, *(cell_len(row.number or "") for row in chart.rows)]), width // 6)
    room = width - gutter - 4
    chart, idle = limit_columns(chart, max((room - MIN_MARGIN) // MIN_COLUMN, 2))
    chart = _sanitize(chart)
    shown = [row for row in chart.rows if row.number != OMITTED]
    longest = max((cell_len(text) for row in shown for text in (row.text, row.note)), default=0)
    geometry = fit_geometry(chart, room - min(max(longest, MIN_MARGIN), MAX_MARGIN))
    # With many columns, or an arrow that has no lane, the picture gets all room but the narrowest margin.
    if len(geometry.arrows) < len(chart.arrows) or len(chart.columns) > 4:
        geometry = fit_geometry(chart, room - MIN_MARGIN)
    lines = Painter(chart, geometry, gutter, room - geometry.width).paint()
    if idle:
        lines.append(Text(f"     idle processes not shown: {idle:,}", style=FAINT))
    if prefers_ascii() if ascii_only is None else ascii_only:
        for line in lines:
            line.plain = line.plain.translate(TO_ASCII)
    return lines


def prefers_ascii() -> bool:
    """Return whether PRECEDE_ASCII is set, or standard output is not meant for Unicode."""
    is_unicode = (getattr(sys.stdout, "encoding", None) or "utf").lower().startswith("utf")
    is_asked = os.environ.get("PRECEDE_ASCII", "") not in ("", "0")
    return is_asked or not is_unicode or os.environ.get("LC_ALL") in ("C", "POSIX")


def _sanitize(chart: Chart) -> Chart:
    def clean(text: str) -> str:
        return shorten(printable(text[: 2 * MAX_TEXT]), MAX_TEXT)

    return Chart(
        [clean(name) for name in chart.columns],
        [replace(r, text=clean(r.text), note=clean(r.note), number=clean(r.number or "")) for r in chart.rows],
        [replace(arrow, label=clean(arrow.label)) for arrow in chart.arrows],
        [replace(wait, label=clean(wait.label)) for wait in chart.waits],
        chart.loop,
    )
