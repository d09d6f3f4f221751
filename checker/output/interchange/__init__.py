"""Export traces to the formats of other tools, and import their counterexamples.

A trace is a recorded run: a `Trace` of a Python model or a program, or a `TlaTrace` of a TLA+ specification alone.
`export` picks the module for a format:

- `itf`: the Informal Trace Format of Apalache and Quint;
- `shiviz`, `mermaid` and `dot`: diagrams;
- `python` and `tla`: a test, or a module for the model checker TLC, that replays the run;
- `bug_report`: a test for a run of *replicas*, the instances of a CRDT library;
- `tla_traces`: converts a `TlaTrace` for these.

`trace_import` goes the other way, with `from_itf` and `from_tlc`.
"""

from precede.checker.core.trace.data import Trace
from precede.checker.render.renderer import draw_diagram
from precede.checker.replicas.bug_report import convert_test, write_full_test
from precede.checker.support.errors import UsageError
from precede.checker.tlc.traces.tla_trace import TlaTrace
from .dot import to_dot
from .itf import to_itf
from .mermaid import to_mermaid
from .python import to_python
from .shiviz import to_shiviz
from .tla import explain_missing_invariant, to_tla
from .tla_traces import states_to_itf, to_message_trace

__all__ = ["FORMATS", "export"]

FORMATS = {
    "itf": ".itf.json",
    "shiviz": ".log",
    "mermaid": ".mmd",
    "dot": ".dot",
    "svg": ".svg",
    "python": ".py",
    "javascript": ".js",
    "tla": ".tla",
}
"""The file suffix of each export format."""


def export(
    trace: Trace | TlaTrace, format: str, name: str = "Trace", model: str | None = None, property: str | None = None
) -> dict[str, str]:
    """Return the exported files' contents by suffix: one file, or for TLA+ also a TLC configuration.

    `name` is the TLA+ module's name, and `model` and `property` name the user's own. Raises UsageError.
    """
    if format == "itf":
        text = states_to_itf(trace) if isinstance(trace, TlaTrace) else to_itf(trace)
        return {FORMATS[format]: text}
    if isinstance(trace, TlaTrace):
        if format in ("python", "javascript", "tla"):
            raise UsageError(f"--to {format} needs a Python model, and this is a run of the TLA+ module {trace.module}")
        trace = to_message_trace(trace, global_steps=format != "shiviz")  # ShiViz needs a process for each event
    if format == "tla" and trace.is_of_replicas:
        raise UsageError("--to tla: replicas have no TLA+ specification; --to python writes a script for this run")
    if format == "tla":
        module, configuration = to_tla(trace, name)
        return {".tla": module} | ({} if configuration is None else {".cfg": configuration})
    if format in ("python", "javascript") and trace.is_of_replicas:
        return {FORMATS[format]: convert_test(write_full_test(trace, model), format)}
    if format == "javascript":
        raise UsageError("--to javascript is for replicas; --to python writes a program that replays this run")
    if format == "python":
        return {".py": to_python(trace, model, property)}
    exporters = {"shiviz": to_shiviz, "mermaid": to_mermaid, "dot": to_dot, "svg": draw_diagram}
    return {FORMATS[format]: exporters[format](trace)}


def explain_lost_violation(trace: Trace | TlaTrace, files: dict[str, str]) -> str | None:
    """Return why TLC will not show the violation in the exported `files`; None if it will, or they are not for TLC."""
    if isinstance(trace, TlaTrace) or trace.violation is None or ".tla" not in files:
        return None
    return explain_missing_invariant(trace, has_specification=".cfg" in files)
