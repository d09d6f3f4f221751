"""Puts the moments of a call into the order of time, as the terminal and the page show them.

A trace stores all notes of a line with that line, before the moments of the functions that it calls. Here the line is
split at these calls, and each later piece becomes a moment of the kind "result".
"""

from dataclasses import dataclass

from ..trace.explanation_data import ModelCall, Moment


@dataclass
class _OpenLine:
    """A line whose calls are under way. `index` is that of its stored moment, and `shown` counts its listed notes."""

    index: int
    moment: Moment
    shown: int


def order_by_time(call: ModelCall) -> ModelCall:
    """Return a call in which each note follows the calls that ran before it. The variables follow all of them."""
    ordered, positions = order_moments(call)
    assigned = (part if part.moment is None else part._replace(moment=positions[part.moment]) for part in call.assigned)
    return call._replace(moments=tuple(ordered), assigned=tuple(assigned))


def order_moments(call: ModelCall) -> tuple[list[Moment], dict[int, int]]:
    """Return the moments in the order of time, and the new index of each: that of the piece with its last note."""
    ordered: list[Moment] = []
    positions: dict[int, int] = {}  # by the index of a stored moment
    open_lines: list[_OpenLine] = []

    def continue_line(line: _OpenLine, until: int, variables: tuple[tuple[str, str], ...] = ()) -> None:
        notes = line.moment.notes[line.shown : until]
        line.shown += len(notes)
        if notes:
            positions[line.index] = len(ordered)
        if notes or variables:
            ordered.append(line.moment._replace(kind="result", iteration=0, notes=notes, variables=variables))

    def end_lines(depth: int) -> None:
        while open_lines and open_lines[-1].moment.depth >= depth:
            line = open_lines.pop()
            continue_line(line, len(line.moment.notes), line.moment.variables)

    for index, moment in enumerate(call.moments):
        following = call.moments[index + 1] if index + 1 < len(call.moments) else None
        end_lines(moment.depth if following else 0)
        if moment.kind == "call" and open_lines and open_lines[-1].moment.depth == moment.depth - 1:
            continue_line(open_lines[-1], moment.notes_before)
        positions[index] = len(ordered)
        if moment.kind == "line" and following and following.depth > moment.depth:
            open_lines.append(_OpenLine(index, moment, following.notes_before))
            ordered.append(moment._replace(notes=moment.notes[: following.notes_before], variables=()))
        else:
            ordered.append(moment)
    end_lines(0)
    return ordered, positions
