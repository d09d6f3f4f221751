"""Runs the model checker TLC on a model's TLA+ specification, and cross-checks its result with precede's.

- Running TLC: `configuration`, `runner`, `process`; `custom_specs` for a user's or a generated specification.
- Reading its output: `output`, `coverage`, `values`, `result`, `report`.
- Mapping precede's states to TLA+ values: `mapping`, `value_mapping`, and a package of per-model mappings.
- Cross-checks: `comparison`, `symmetry`, `transitions`, `replay`, `trace_validation`, `trace_encoding`.
"""

from precede.checker.core.tla_specs import require_expressible, require_symmetry
from .comparison import ComparisonRow, StateSetComparison, align_vacuity, compare_results, compare_states
from .configuration import require_specification
from .replay import trace_to_schedule
from .result import Simulation, TlcResult
from .runner import list_temporal_formulas, run_tlc
from .symmetry import compare_orbits
from .values import format_value

__all__ = [
    "ComparisonRow",
    "Simulation",
    "StateSetComparison",
    "TlcResult",
    "align_vacuity",
    "compare_orbits",
    "compare_results",
    "compare_states",
    "format_value",
    "list_temporal_formulas",
    "require_expressible",
    "require_specification",
    "require_symmetry",
    "run_tlc",
    "trace_to_schedule",
]
