"""The data of the page's source pane (app/source.js), which knows nothing of the language that it shows.

A pane has files, *sections* and *line marks*. A section lists the lines that ran in one call or action of a step, and
has the moments of the call, if they are known. A mark is a line that the explanation of a violation quotes.
"""

import re
from collections.abc import Iterable
from typing import Any, NamedTuple

from precede.checker.core.trace.explanation_data import Execution, Moment
from precede.checker.core.trace.values import printable
from .highlighting import highlight_lines


class PaneLine(NamedTuple):
    """A line of a file, from 1."""

    file: str
    line: int


class PaneSection(NamedTuple):
    """The lines that ran in a step, or in one part of it. Step 0 is the initial state."""

    step: int
    title: str
    lines: tuple[PaneLine, ...]
    moments: tuple[Moment, ...] = ()


class PaneMark(NamedTuple):
    """A line that explanation number `group`, from 0, quotes from a step. `section` is the index of the section in
    which it ran, if any. `is_after`: it was evaluated in the state after that step, as a guard that is false.
    `moment` is the index, in that section, of the execution that is meant. The `note` is shown in its step only.
    `execution` is that by which the explanation names the line or, for a caller, the line that it called."""

    group: int
    step: int
    section: int | None
    file: str
    line: int
    note: str = ""
    is_after: bool = False
    moment: int | None = None
    execution: Execution | None = None


def encode_pane(
    files: Iterable[tuple[str, str]], sections: Iterable[PaneSection], marks: Iterable[PaneMark] = ()
) -> dict[str, Any]:
    """Return the field "pane" of a document. `files` has the name and the text of each. Sections are in run order.

    Loops and processes repeat many moments, so "moments" has each once, and a section has their indices.
    """
    indices: dict[Moment, int] = {}
    encoded = [
        section._asdict() | {"moments": [indices.setdefault(moment, len(indices)) for moment in section.moments]}
        for section in sections
    ]
    return {
        "files": [{"name": name, "lines": highlight_lines(name, _split_lines(text))} for name, text in files],
        "sections": encoded,
        "moments": list(indices),
        "marks": [mark._asdict() for mark in marks],
    }


def _split_lines(text: str) -> list[str]:
    """Split as a compiler does, not at a form feed. Characters that would hide or reorder text are replaced."""
    return [printable(line.expandtabs()) for line in re.split(r"\r\n?|\n", text.rstrip("\r\n"))]
