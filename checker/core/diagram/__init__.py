"""Draws a trace as a space-time diagram in SVG.

`renderer` assembles the picture. `step_marks` decides which marks a step gets, `layout` positions everything, and
`labels` places the names. `marks`, `style` and `legend` define the symbols, and `svg` builds the elements.
"""

from .renderer import draw_diagram

__all__ = ["draw_diagram"]
