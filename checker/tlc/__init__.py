"""Runs the model checker TLC on a model's TLA+ specification, and cross-checks its result with precede's.

- Running TLC: `configuration`, `runner`, `process`; `custom_specs` for a user's or a generated specification.
- Reading its output: `output`, `coverage`, `values`, `result`, `report`.
- Mapping precede's states to TLA+ values: `mapping`, `value_mapping`, and a package of per-model mappings.
- Cross-checks: `comparison`, `symmetry`, `transitions`, `replay`, `trace_validation`, `trace_encoding`.
"""

from .comparing import Row, StateSets, compare, compare_states, judging_alike
from .configuration import require_specification
from .declared import require_counterpart, require_symmetry
from .result import Simulation, TlcResult
from .running import run_tlc, temporal_of
from .schedule import schedule_of
from .symmetry import compare_orbits
from .values import show

__all__ = [
    "Row",
    "Simulation",
    "StateSets",
    "TlcResult",
    "compare",
    "compare_orbits",
    "compare_states",
    "judging_alike",
    "require_counterpart",
    "require_specification",
    "require_symmetry",
    "run_tlc",
    "schedule_of",
    "show",
    "temporal_of",
]
