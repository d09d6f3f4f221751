"""Puts the states of all processes side by side, to explain a property of `states`, `final_states` or `deliveries`."""

import re
from collections.abc import Sequence
from typing import NamedTuple

from rich.cells import cell_len

from ..trace.data import Trace
from ..trace.explanation_data import ChainLine, Reason
from ..trace.text import name_messages
from ..trace.values import format_fields, shorten

MAX_CELL_LENGTH = 400
MAX_TABLE_WIDTH = 76
"""In cells of a terminal. Further fields get a table of their own."""
WHOLE_STATE = "state"
"""The only field of a state that has none, as `format_fields` calls it."""
_PART = re.compile(r"(?:final_)?states\[\d+\](?:\.(\w+))?")
"""How `false_property` names a part of one of several states. The group is its field."""

Cells = tuple[str, ...]


class StateTable(NamedTuple):
    """A row for each process, below one with the names of the fields, and the lines that last wrote these fields."""

    title: str
    rows: tuple[Cells, ...]
    writers: tuple[ChainLine, ...]


def build_state_table(trace: Trace, reason: Reason) -> StateTable | None:
    """Return a row for each process; None unless the property is one of all states, or of all deliveries."""
    table = _tabulate_states(trace, reason)
    if "deliveries" not in reason.parameters:
        return table and table._replace(title=f"{table.title}:")
    processes = range(1, trace.bounds.processes + 1)
    delivered = [copy for step in trace.steps[: reason.step] for copy in step.delivered]
    column = ["deliveries"]
    for process in processes:
        names = name_messages(trace.names, (message for message, at in delivered if at == process))
        column.append(shorten(", ".join(names), MAX_CELL_LENGTH) or "none")
    if table is None:
        rows = zip(["", *map(trace.names.process, processes)], column, strict=True)
        return StateTable("The processes have delivered these messages, in this order:", tuple(rows), ())
    wider = tuple((*row, cell) for row, cell in zip(table.rows, column, strict=True))
    return StateTable(f"{table.title}, shown with the deliveries:", wider, table.writers)


def _tabulate_states(trace: Trace, reason: Reason) -> StateTable | None:
    """Return the fields that a property has read or, if that is unknown, those that differ.

    Returns None unless it is a property of all states.
    """
    reads = [
        (line, found[1] or WHOLE_STATE) for line in reason.chain for found in map(_PART.match, line.parts) if found
    ]
    if not reads:
        return None
    states = {process: trace.state_before(reason.step, process) for process in range(1, trace.bounds.processes + 1)}
    fields = {process: dict(format_fields(state)) for process, state in states.items() if state is not None}
    names = list(dict.fromkeys(name for own in fields.values() for name in own))
    read = {field for _, field in reads}
    title, columns = "It read these fields", [name for name in names if _find_outer_field(name) in read]
    if not columns or reason.unrecorded or any(line.is_uncertain for line, _ in reads):
        title = "These fields differ between the processes"
        columns = [name for name in names if len({own.get(name) for own in fields.values()}) > 1]
    if not columns:
        title, columns = "The processes that are up have the same state", names
    rows = [("", *columns)]
    for process in states:
        cells = [fields[process].get(name, "absent") if process in fields else "crashed" for name in columns]
        rows.append((trace.names.process(process), *(shorten(cell, MAX_CELL_LENGTH) for cell in cells)))
    return StateTable(title, tuple(rows), _select_writers(trace, reads, set(map(_find_outer_field, columns))))


def _find_outer_field(name: str) -> str:
    return name.partition(".")[0]


def _select_writers(trace: Trace, reads: Sequence[tuple[ChainLine, str]], shown: set[str]) -> tuple[ChainLine, ...]:
    """Return the latest writer of each shown field of each process. A chain has the latest line of a process first."""
    latest: dict[tuple[int, str], ChainLine] = {}
    for line, field in reads:
        if field in shown and line.step:
            latest.setdefault((line.process, field), line)
    parts: dict[ChainLine, list[str]] = {}
    for (process, field), line in latest.items():
        parts.setdefault(line, []).append(f"{field} of {trace.names.process(process)}")
    return tuple(line._replace(parts=tuple(names)) for line, names in parts.items())


def align_table(rows: Sequence[Cells]) -> list[tuple[str, Cells]]:
    """Return each row as a line of text, with its cells. A wide table becomes several, one below the other."""
    widths = [max(map(cell_len, column)) + 2 for column in zip(*rows, strict=True)]
    tables: list[list[int]] = []  # the indices of their columns
    for index in range(1, len(widths)):
        if not tables or sum(widths[column] for column in [*tables[-1], index]) > MAX_TABLE_WIDTH:
            tables.append([0])
        tables[-1].append(index)
    lines = []
    for columns in tables:
        for row in rows:
            text = "".join(row[column] + " " * (widths[column] - cell_len(row[column])) for column in columns)
            lines.append((f"  {text}".rstrip(), tuple(row[column] for column in columns)))
    return lines
