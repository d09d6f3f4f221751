"""Writes and finds the stored counterexample of each refuted claim or reading: a trace, a scenario and a diagram."""

from __future__ import annotations

from pathlib import Path

from ..diagram import draw
from ..files import write_text
from ..seeking.scenario_text import scenario_of
from ..trace import Trace, write_trace
from .deciding import Decided

FOLDER = Path(__file__).parent / "witnesses"
"""The folder of the counterexamples that ship with precede."""


def committed(id: str) -> Path | None:
    """Return the path of the shipped trace for the row `id`; None if there is none."""
    file = FOLDER / f"{id}.json"
    return file if file.is_file() else None


def witness_of(found: Decided) -> Trace | None:
    """Execute and record the counterexample of a row; return None if no run refutes it."""
    shown = found.refuting
    if found.verdict != "refuted" or shown is None or shown[2].trace is None:
        return None
    return shown[2].trace()


def write_witness(found: Decided, folder: Path) -> Path | None:
    """Write ID.json, ID.txt and ID.svg for a refuted row, and return the first; None if it has no counterexample."""
    trace = witness_of(found)
    if trace is None:
        return None
    file = folder / f"{found.row.id}.json"
    write_trace(trace, file)
    write_text(file.with_suffix(".txt"), scenario_of(trace))
    write_text(file.with_suffix(".svg"), draw(trace))
    return file
