"""Shortens a chart that is too wide or too long, and keeps the part that shows the violation.

Arrows and waits refer to rows and columns by index, so both functions renumber them.
"""

from collections import Counter
from collections.abc import Sequence
from dataclasses import replace
from itertools import groupby

from .chart import Chart, Row

OMITTED = "⋮"
"""The number of a row that stands for omitted rows."""


def limit_columns(chart: Chart, limit: int) -> tuple[Chart, int]:
    """Return a chart of at most `limit` columns, and the number of idle ones that it omits.

    If that is not enough, the least involved columns share the last one.
    """
    if len(chart.columns) <= limit:
        return chart, 0
    uses = Counter(column for row in chart.rows for column in row.columns)
    uses.update(column for arrow in chart.arrows for column in (arrow.source, arrow.target))
    uses.update(wait.column for wait in chart.waits)
    wrong = {column for row in chart.rows if row.mark == "wrong" for column in row.columns}
    involved = {column for arrow in chart.arrows if arrow.highlighted for column in (arrow.source, arrow.target)}
    by_importance = sorted(
        uses, key=lambda column: (column not in wrong, column not in involved, -uses[column], column)
    )
    needs_shared_column = len(uses) > limit
    kept = sorted(by_importance[: limit - 1] if needs_shared_column else by_importance) or [0]
    names = [chart.columns[column] for column in kept]
    if needs_shared_column:
        names.append(f"{len(uses) - len(kept)} others")
    shared_column = len(kept)
    index = dict.fromkeys(uses, shared_column) | {column: new for new, column in enumerate(kept)}

    def move(row: Row) -> Row:
        moved = replace(row, columns=tuple(sorted({index[column] for column in row.columns})))
        if moved.columns != (shared_column,):
            return moved
        mark = "event" if row.mark in ("crash", "restart") else row.mark  # a crash would end the shared line
        return replace(moved, text=f"{', '.join(chart.columns[c] for c in row.columns)}: {row.text}", mark=mark)

    arrows = [replace(arrow, source=index[arrow.source], target=index[arrow.target]) for arrow in chart.arrows]
    waits = [replace(wait, column=index[wait.column]) for wait in chart.waits]
    idle = len(chart.columns) - max(len(uses), 1)
    return Chart(names, [move(row) for row in chart.rows], arrows, waits, chart.loop), idle


def limit_rows(chart: Chart, limit: int, folds: Sequence[tuple[int, int, str]] = ()) -> Chart:
    """Return a chart with about `limit` of the rows, and one row for each omitted stretch. Rows must be numbered.

    It keeps the rows of the violation, crashes and restarts, the first rows, and those just before the violation.
    The `folds` are omitted in any case. Each has its first and its last row, counted from 1, and a text for them.
    """
    count = len(chart.rows)
    if count <= limit and not folds:
        return chart
    texts = {(first - 1, last - 1): f"steps {first} to {last}: {text}" for first, last, text in folds}
    folded = {row for first, last in texts for row in range(first, last + 1)}
    kept = set([row for row in _rank_rows(chart, opening=limit // 8) if row not in folded][:limit])
    rows: list[Row] = []
    index: dict[int, int] = {}  # the new index of each row
    for is_kept, group in groupby(range(count), kept.__contains__):
        stretch = list(group)
        if is_kept or len(stretch) == 1:
            index.update({old: len(rows) + i for i, old in enumerate(stretch)})
            rows += [chart.rows[old] for old in stretch]
        else:
            index.update(dict.fromkeys(stretch, len(rows)))
            text = texts.get((stretch[0], stretch[-1]), f"{len(stretch):,} steps not shown")
            rows.append(Row((), text, "minor", number=OMITTED))

    def move(row: int | None) -> int | None:
        return None if row is None else index.get(row)

    arrows = [
        replace(a, sent=move(a.sent), ended=move(a.ended), waits_from=move(a.waits_from), released=move(a.released))
        for a in chart.arrows
    ]
    waits = [replace(wait, start=index[wait.start], end=move(wait.end)) for wait in chart.waits]
    return Chart(chart.columns, rows, arrows, waits, move(chart.loop))


def _rank_rows(chart: Chart, opening: int) -> list[int]:
    """Return all rows, the most important first. The first `opening` rows rank before those near the violation."""
    count = len(chart.rows)
    wrong = [i for i, row in enumerate(chart.rows) if row.mark == "wrong" or row.note]
    ends = [i for arrow in chart.arrows if arrow.highlighted for i in (arrow.sent, arrow.ended)]
    ends += [i for wait in chart.waits if wait.highlighted for i in (wait.start, wait.end)]
    faults = [i for i, row in enumerate(chart.rows) if row.mark in ("crash", "restart")]
    focus = wrong[0] if wrong else count - 1
    ranked = [
        focus,
        chart.loop,
        count - 1,
        *wrong,
        *ends,
        *faults,
        *range(opening),
        *range(focus, -1, -1),
        *range(count),
    ]
    return [i for i in dict.fromkeys(ranked) if i is not None and i < count]
