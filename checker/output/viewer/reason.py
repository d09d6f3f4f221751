"""Encode the terminal's explanation for the page (app/violation.js), which lays it out and adds nothing.

A row has its `depth` of indentation, and either the `cells` of a table or `pieces`. A piece is [kind, text, target]:

    text   words or values           line   a place in the source; the target is the index of its mark in the pane
    code   quoted source             step   the mention of a step; the target is its number
"""

from collections.abc import Mapping, Sequence
from typing import Any

from precede.checker.core.causal_past import format_message_id
from precede.checker.core.explanation.failure_text import failure_place_lines
from precede.checker.core.explanation.reason_text import Explanation, Row, explanation_rows
from precede.checker.core.trace.data import Trace
from precede.checker.core.trace.phrase import LineTarget, Phrase, Piece
from .model_source import FAILURE_GROUP

Mark = Mapping[str, Any]
"""An encoded `PaneMark`."""


def encode_reason(trace: Trace, explanations: Sequence[Explanation], marks: Sequence[Mark]) -> dict[str, Any] | None:
    """Return the field "diagnosis" of a document; None if the terminal gives none.

    why, whole   the rows without and with `--verbose`; the latter are empty if they are the same
    step         the step after which the explained thing is so
    steps        the steps that it names
    explained    [message, process] for each explanation
    read         the `parts` that the first deciding test read at a `process` in a `step`, such as "clock[2] = 1"
    """
    why, whole = (_encode_rows(trace, explanations, marks, verbose) for verbose in (False, True))
    if not why:
        return None
    steps = {piece.target for row in why for piece in row.get("pieces", ()) if piece.kind == "step"}
    # An explanation counts indices from 0, so its names are those of the page only if that does too.
    read = _encode_reads(explanations[0]) if explanations and not trace.first_index else None
    return {
        "why": why,
        "whole": [] if whole == why else whole,
        "step": trace.violated_after,
        "steps": sorted(steps),
        "explained": [[format_message_id(one.message), one.process] for one in explanations],
        "read": read,
    }


def _encode_reads(explanation: Explanation) -> dict[str, Any]:
    lines = (line for section in explanation.chain for line in section.lines)
    parts = [part for line in lines if line.role == "test" and not line.is_uncertain for part in line.parts]
    return {"process": explanation.process, "step": explanation.tested, "parts": parts}


def _encode_rows(
    trace: Trace, explanations: Sequence[Explanation], marks: Sequence[Mark], verbose: bool
) -> list[dict[str, Any]]:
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
