"""Writes and finds the stored counterexample of each refuted claim or reading: a trace, a scenario and a diagram.

`precede claims --witnesses FOLDER` writes them, and the reports link to those that ship with precede.
"""

from pathlib import Path

from precede.checker.core.trace import Trace
from precede.checker.core.trace.file import serialize_trace
from precede.checker.render.renderer import draw_diagram
from precede.checker.search.directed.scenario_export import format_scenario
from precede.checker.support.output_kinds import DRAWING, SCENARIO, TRACE
from precede.checker.support.outputs import Output, write_outputs
from .session import DecidedRow

FOLDER = Path(__file__).parent / "counterexamples"
"""The folder of the counterexamples that ship with precede."""
KINDS = {".json": TRACE, ".txt": SCENARIO, ".svg": DRAWING}
"""The files of one counterexample, by their endings."""


def find_stored_trace(id: str) -> Path | None:
    """Return the path of the shipped trace for the row `id`; None if there is none."""
    file = FOLDER / f"{id}.json"
    return file if file.is_file() else None


def counterexample_trace(decided: DecidedRow) -> Trace | None:
    """Execute and record the counterexample of a row; return None if no run refutes it."""
    refutation = decided.refuting
    if decided.verdict != "refuted" or refutation is None or refutation.outcome.trace is None:
        return None
    return refutation.outcome.trace()


def write_counterexample(decided: DecidedRow, folder: Path) -> Path | None:
    """Write ID.json, ID.txt and ID.svg for a refuted row, and return the first; None if it has no counterexample."""
    trace = counterexample_trace(decided)
    if trace is None:
        return None
    texts = {".json": serialize_trace(trace), ".txt": format_scenario(trace), ".svg": draw_diagram(trace)}
    files = {end: folder / f"{decided.row.id}{end}" for end in KINDS}
    write_outputs(Output("--witnesses", files[end], kind, texts[end].encode()) for end, kind in KINDS.items())
    return files[".json"]
