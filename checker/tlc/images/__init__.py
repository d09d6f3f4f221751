"""State mappings for the models whose TLA+ specification names or structures values differently from the Python
code."""

from __future__ import annotations

from ..shape import Shape
from .baselines import SHAPES as BASELINES
from .cases import SHAPES as CASES
from .papers import SHAPES as PAPERS
from .variants import SHAPES as VARIANTS

SHAPES: dict[str, Shape] = {**PAPERS, **VARIANTS, **CASES, **BASELINES}
"""The state mapping of each model; a model that is not listed uses the default mapping."""

__all__ = ["SHAPES"]
