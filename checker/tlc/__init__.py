"""Runs the model checker TLC on any TLA+ specification, or on that of a model to cross-check precede's result.

- `common`: starts TLC, and reads its configuration, its output and its values.
- `traces`: a counterexample of TLC, and the processes and messages in it.
- `specs`: checks any specification, and makes sure that TLC's answer supports the verdict.
- `cross_check`: compares TLC's result for a model with precede's.
- `codegen`: generates a specification from a model.

Throughout, a record is a TLA+ record.
"""

from types import ModuleType
from typing import TYPE_CHECKING

from precede.checker.core.tla_specs import require_expressible, require_symmetry
from precede.checker.support.lazy_exports import export_lazily
from .common.process import Simulation
from .common.values import format_value

if TYPE_CHECKING:
    from .cross_check.comparison import (
        ComparisonRow,
        StateSetComparison,
        align_vacuity,
        compare_orbits,
        compare_results,
        compare_states,
    )
    from .cross_check.configuration import require_specification
    from .cross_check.replay import trace_to_schedule
    from .cross_check.result import TlcResult
    from .cross_check.runner import list_temporal_formulas, run_tlc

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


def _import_cross_check() -> list[ModuleType]:
    """Import the cross-check on first use. It needs precede's engines, which a user's specification does without."""
    from .cross_check import comparison, configuration, replay, result, runner

    return [comparison, configuration, replay, result, runner]


__getattr__ = export_lazily(__name__, __all__, _import_cross_check)
