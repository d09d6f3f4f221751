"""State mappings for the models whose TLA+ specification names or structures values differently from the Python
code."""

from __future__ import annotations

from ..value_mapping import StateMapping
from .baselines import STATE_MAPPINGS as BASELINES
from .ks_variants import STATE_MAPPINGS as VARIANTS
from .papers import STATE_MAPPINGS as PAPERS
from .special_cases import STATE_MAPPINGS as CASES

STATE_MAPPINGS: dict[str, StateMapping] = {**PAPERS, **VARIANTS, **CASES, **BASELINES}
"""The state mapping of each model; a model that is not listed uses the default mapping."""

__all__ = ["STATE_MAPPINGS"]
