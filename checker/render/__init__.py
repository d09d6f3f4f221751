"""Results and runs for people: `report` and `check_report` word a result, `run_report` a run, and the rest draws.

As text: `draw_text` draws a `Chart`, which knows nothing of models; `chart_of` makes one from a trace. `abridge`
shortens a chart, `lanes` positions it, and `painter` paints it.

As SVG: `elements` finds what to show, `layout` and `labels` position it, `marks` and `style` define the symbols, `svg`
builds the markup, and `renderer` assembles the picture, with its `legend` and `tooltips`.

As PDF, PNG or TikZ (`figures`): `shapes` reads that SVG, and `plotted` and `tikz` draw the shapes.

A *step mark* is the symbol of a step. A *bar* shows a packet that its receiver refuses for now (it waits), or a message
that is received but not delivered (it is held). Arrows and bars that would overlap run in different lanes. A
receipt or loss is *inferred* if it is only a guess, as in some runs of TLA+ specifications. Pictures are measured in
pixels, with y downwards.
"""

from types import ModuleType
from typing import TYPE_CHECKING

from precede.checker.support.lazy_exports import export_lazily

if TYPE_CHECKING:
    from .chart import Arrow, Chart, Row, Wait
    from .renderer import draw_diagram
    from .text import draw_text
    from .trace_chart import chart_of

__all__ = ["Arrow", "Chart", "Row", "Wait", "chart_of", "draw_diagram", "draw_text"]


def _import_diagrams() -> list[ModuleType]:
    """Import the diagrams on first use. Every check imports `report`, and most draw nothing."""
    from . import chart, renderer, text, trace_chart

    return [chart, renderer, text, trace_chart]


__getattr__ = export_lazily(__name__, __all__, _import_diagrams)
