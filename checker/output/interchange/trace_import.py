"""Detects the format of another tool's trace file, and converts it into a trace of precede."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path

from precede.checker.core.problem import Problem
from precede.checker.core.trace import Trace
from precede.checker.support.files import read_text
from precede.checker.tlc.configuration import formula_to_property
from .from_dump import parse_dump, trace_from_dump
from .from_itf import is_precede_itf, parse_spec_states, read_itf, read_json, trace_from_precede_itf
from .from_spec import trace_from_states
from .from_tlc import read_tlc


def import_trace(file: Path, model: str | None, build_problem: Callable[[], Problem]) -> Trace:
    """Read an ITF file, TLC's output or TLC's JSON dump, and replay it with the Python model.

    `build_problem` gives the model and the bounds; it is not called for an ITF file that precede exported.
    """
    if read_text(file, "trace", 64 * 2**20).lstrip()[:1] not in ("{", "["):
        output = read_tlc(file)
        states, loop, source, violated = output.states, output.loop, "TLC", output.violated
    elif (dumped := parse_dump(read_json(file))) is not None:
        problem = build_problem()
        return trace_from_dump(problem.calls, problem.bounds, dumped)
    elif is_precede_itf(document := read_itf(file)):
        return trace_from_precede_itf(document, model)
    else:
        (states, loop), source, violated = parse_spec_states(document), "ITF", None
    problem = build_problem()
    name = None if violated is None else formula_to_property(violated)
    return trace_from_states(problem.calls, problem.bounds, states, loop=loop, property=name, source=source)
