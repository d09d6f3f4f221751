"""Marks the plots that precede writes, and tells them from those that a user has made with Matplotlib."""

from pathlib import Path

from precede.checker.support.output_kinds import PLOT, PLOTTED_VALUES, UNMARKED_PLOT, Kind
from precede.checker.support.outputs import has_signature

SVG_METADATA = {"Date": None, "Creator": "precede"}
PNG_METADATA = {"Software": "precede"}
_AFTER_0_15 = Kind("a document", rb'.*"tool": "precede (?!0\.(\d|1[0-5])\.)')


def choose_plot_kind(table: Path, description: Path) -> Kind:
    """Return the kind of the plot of `table`. The JSON document `description` names the release that wrote both."""
    is_unmarked = has_signature(table, PLOTTED_VALUES) and not has_signature(description, _AFTER_0_15)
    return UNMARKED_PLOT if is_unmarked else PLOT
