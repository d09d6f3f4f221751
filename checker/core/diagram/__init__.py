"""Draws a trace as a space-time diagram in SVG.

`layout` positions everything, `marks` and `style` define the symbols, `svg` builds the elements, and `renderer`
assembles the picture.
"""

from .renderer import draw_diagram

__all__ = ["draw_diagram"]
