"""The table of export formats, and the function that exports a trace in any of them."""

from __future__ import annotations

from ..diagram import draw
from ..trace.data import Trace
from .dot import dot
from .itf import itf
from .mermaid import mermaid
from .python import python
from .shiviz import shiviz
from .tla import tla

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
        module, configuration = tla(trace, name)
        return {".tla": module} | ({} if configuration is None else {".cfg": configuration})
    if format == "python":
        return {".py": python(trace, model)}
    makers = {"itf": itf, "shiviz": shiviz, "mermaid": mermaid, "dot": dot, "svg": draw}
    return {FORMATS[format]: makers[format](trace)}
