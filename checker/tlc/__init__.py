"""Runs the model checker TLC on any TLA+ specification, or on that of a model to cross-check precede's result.

- `common`: starts TLC, and reads its configuration, its output and its values.
- `traces`: a counterexample of TLC, and the processes and messages in it.
- `specs`: checks any specification, and makes sure that TLC's answer supports the verdict.
- `cross_check`: compares TLC's result for a model with precede's.
- `codegen`: generates a specification from a model.

Throughout, a record is a TLA+ record.
"""

from typing import TYPE_CHECKING, Any

from precede.checker.core.tla_specs import require_expressible, require_symmetry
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


def __getattr__(name: str) -> Any:
    """Import the cross-check on first use. It needs precede's engines, which a user's specification does without."""
    if name not in __all__:
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    from .cross_check import comparison, configuration, replay, result, runner

    modules = (comparison, configuration, replay, result, runner)
    return next(getattr(module, name) for module in modules if hasattr(module, name))
