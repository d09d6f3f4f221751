"""Encode the terminal's explanation for the page (app/violation.js), which lays it out and adds nothing.

A row has its `depth` of indentation, and either the `cells` of a table or `pieces`. A piece is [kind, text, target]:

    text   words or values           line   a place in the source; the target is the index of its mark in the pane
    code   quoted source             step   the mention of a step; the target is its number
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from precede.checker.core.explanation.failure_text import failure_place_lines
from precede.checker.core.explanation.reason_text import Explanation, Row, explanation_rows
from precede.checker.core.trace.data import Trace
from precede.checker.core.trace.phrase import LineTarget, Phrase, Piece
from .model_source import FAILURE_GROUP

Mark = Mapping[str, Any]
"""An encoded `PaneMark`."""


def encode_reason(
    trace: Trace, explanations: Sequence[Explanation], marks: Sequence[Mark], verbose: bool = False
) -> list[dict[str, Any]]:
    """Return the rows that the terminal prints about the cause of a violation, with or without `--verbose`."""
    failure = [trace.failure.exception, *failure_place_lines(trace)] if trace.failure else []
    rows = [*(Row(line, group=FAILURE_GROUP) for line in failure), *explanation_rows(trace, explanations, verbose)]
    return [_encode_row(row, marks) for row in rows if row.text]


def _encode_row(row: Row, marks: Sequence[Mark]) -> dict[str, Any]:
    if row.cells:
        return {"depth": 1, "cells": row.cells}

    def resolve(piece: Piece) -> Piece:
        """Point a place in the source at its mark. Without a pane there is none."""
        if piece.kind != "line":
            return piece
        for index, mark in enumerate(marks):
            target = LineTarget(mark["file"], mark["line"], mark["execution"])
            if (mark["group"], target) == (row.group, piece.target) and row.step in (None, mark["step"]):
                return piece._replace(target=index)
        return Piece("text", piece.text)

    first, *others = map(resolve, Phrase(row.text).pieces)
    text = first.text.lstrip(" ")
    return {"depth": (len(first.text) - len(text)) // 2, "pieces": [first._replace(text=text), *others]}
