"""Renders results and traces as HTML in Jupyter notebooks.

The HTML viewer imports results and traces, so this module imports it lazily, by name, to avoid a cycle.
"""

from __future__ import annotations

from importlib import import_module

VIEWER_MODULE = "precede.checker.output.viewer.notebook"


def render_html(function: str, value: object) -> str:
    """Call the viewer's function named `function` on a result or a trace, and return the HTML."""
    return str(getattr(import_module(VIEWER_MODULE), function)(value))
