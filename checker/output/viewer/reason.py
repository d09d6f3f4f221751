"""Encode the terminal's explanation for the page (app/violation.js), which lays it out and adds nothing.

A row has its `depth` of indentation, and either the `cells` of a table or `pieces`. A piece is [kind, text, target]:

    text   words or values           line   a place in the source; the target is the index of its mark in the pane
    code   quoted source             step   the mention of a step; the target is its number
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from precede.checker.core.explanation.failure_text import failure_place_lines
from precede.checker.core.explanation.reason_text import Explanation, Row, explanation_rows
from precede.checker.core.trace.data import Trace
from precede.checker.core.trace.values import printable
from .model_source import FAILURE_GROUP

Mark = Mapping[str, Any]
"""An encoded `PaneMark`."""
Piece = tuple[str, str, int | None]
_CODE = r"(?:^|(?<=\d: ))`(?P<code>.*?)`(?= |$)"
_STEP = r"\b[Ss]tep (?P<step>\d{1,9})\b"


def encode_reason(
    trace: Trace, explanations: Sequence[Explanation], marks: Sequence[Mark], verbose: bool = False
) -> list[dict[str, Any]]:
    """Return the rows that the terminal prints about the cause of a violation, with or without `--verbose`."""
    failure = [printable(trace.failure.exception), *failure_place_lines(trace)] if trace.failure else []
    rows = [*(Row(line, group=FAILURE_GROUP) for line in failure), *explanation_rows(trace, explanations, verbose)]
    return [_encode_row(row, marks, len(trace.steps)) for row in rows if row.text]


def _encode_row(row: Row, marks: Sequence[Mark], steps: int) -> dict[str, Any]:
    if row.cells:
        return {"depth": 1, "cells": row.cells}
    text = row.text.lstrip(" ")
    places: dict[str, int] = {}
    for index, mark in enumerate(marks):
        if mark["group"] == row.group and row.step in (None, mark["step"]):
            places.setdefault(f"{mark['file']}:{mark['line']}", index)
            places.setdefault(f'File "{mark["file"]}", line {mark["line"]}', index)
    return {"depth": (len(row.text) - len(text)) // 2, "pieces": list(_split_row(text, places, steps))}


def _split_row(text: str, places: Mapping[str, int], steps: int) -> Iterator[Piece]:
    place = "|".join(map(re.escape, places)) or "(?!)"
    end = 0
    for found in re.finditer(rf"{_CODE}|{_STEP}|(?<!\S)(?:{place})(?!\d)", text):
        yield "text", text[end : found.start()], None
        end = found.end()
        if found["code"] is not None:
            yield "code", found["code"], None
        elif found["step"] is None:
            yield "line", found[0], places[found[0]]
        else:
            yield "step" if int(found["step"]) <= steps else "text", found[0], int(found["step"])
    yield "text", text[end:], None
