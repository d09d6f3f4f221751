"""Detects the format of another tool's trace file, and converts it into a trace of precede."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path

from ..files import read_text
from ..question import Question
from ..tlc.configuration import property_of
from ..trace import Trace
from .from_dump import dumped_states, trace_of_dump
from .from_itf import from_ours, images, is_ours, read_itf, read_json
from .from_tlc import read_tlc
from .specified import trace_of


def import_trace(file: Path, model: str | None, build_problem: Callable[[], Question]) -> Trace:
    """Read an ITF file, TLC's output or TLC's JSON dump, and replay it with the Python model.

    `build_problem` gives the model and the bounds; it is not called for an ITF file that precede exported.
    """
    if read_text(file, "trace", 64 * 2**20).lstrip()[:1] not in ("{", "["):
        output = read_tlc(file)
        states, loop, source, violated = output.images, output.loop, "TLC", output.violated
    elif (dumped := dumped_states(read_json(file))) is not None:
        problem = build_problem()
        return trace_of_dump(problem.calls, problem.bounds, dumped)
    elif is_ours(document := read_itf(file)):
        return from_ours(document, model)
    else:
        (states, loop), source, violated = images(document), "ITF", None
    problem = build_problem()
    name = None if violated is None else property_of(violated)
    return trace_of(problem.calls, problem.bounds, states, loop=loop, property=name, source=source)
