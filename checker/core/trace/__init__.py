"""Traces: one run, recorded so that it can be read, drawn, replayed and checked again years later.

- The data and how it is recorded: `data`, `explanation_data`, `recorder`, `lifetimes`, `signals`, `values`.
- The JSON file: `file`, `parser`, `explanation_parser`, `fields`, `consistency`; `version_1` and `legacy_text` for
  older files.
- Printing and replay: `text`, `phrase`, `value_changes`, `replay`, `step_differences`.

The same run always gives the same bytes. The package `explanation` finds what the model's source did in that run.
"""

__lazy_modules__ = ["precede.checker.core.trace.file", "precede.checker.core.trace.recorder"]

from .data import MAX_STEPS, Trace, TracePacket, TraceStep, Violation
from .file import read_trace, write_trace
from .recorder import record_step, record_trace

__all__ = [
    "MAX_STEPS",
    "Trace",
    "TracePacket",
    "TraceStep",
    "Violation",
    "read_trace",
    "record_step",
    "record_trace",
    "write_trace",
]
