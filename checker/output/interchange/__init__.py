"""Export traces to the formats of other tools, and import their counterexamples.

Exporters: `itf` (the Informal Trace Format of Apalache and Quint), `shiviz`, `mermaid`, `dot`, `python` (a replay
script) and `tla` (a module for TLC). `trace_import` detects and imports a file of ITF (with `from_itf`) or of TLC.
"""

from precede.checker.core.diagram import draw_diagram
from precede.checker.core.trace.data import Trace
from .dot import to_dot
from .itf import to_itf
from .mermaid import to_mermaid
from .python import to_python
from .shiviz import to_shiviz
from .tla import to_tla

__all__ = ["FORMATS", "export"]

FORMATS = {
    "itf": ".itf.json",
    "shiviz": ".log",
    "mermaid": ".mmd",
    "dot": ".dot",
    "svg": ".svg",
    "python": ".py",
    "tla": ".tla",
}
"""The file suffix of each export format."""


def export(trace: Trace, format: str, name: str = "Trace", model: str | None = None) -> dict[str, str]:
    """Return the exported files' contents by suffix: one file, or for TLA+ also a TLC configuration.

    `name` is the TLA+ module's name, and `model` names the user's own model. Raises UsageError.
    """
    if format == "tla":
        module, configuration = to_tla(trace, name)
        return {".tla": module} | ({} if configuration is None else {".cfg": configuration})
    if format == "python":
        return {".py": to_python(trace, model)}
    exporters = {"itf": to_itf, "shiviz": to_shiviz, "mermaid": to_mermaid, "dot": to_dot, "svg": draw_diagram}
    return {FORMATS[format]: exporters[format](trace)}
