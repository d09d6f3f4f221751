"""Runs the model checker TLC on a model's TLA+ specification, and cross-checks its result with precede's.

- Running TLC: `configuration`, `runner`, `process`; `custom_specs` for a user's or a generated specification.
- Reading its output: `output`, `values`, `result`, `report`.
- Mapping precede's states to TLA+ values: `mapping` for global states, `state_mappings` for those of one process.
- Cross-checks: `comparison`, `transitions`, `replay`, `trace_validation`, `trace_encoding`; `unmatched_fields` and
  `supplied_checks` for what limits them.
- Any specification: `spec_runner` leads from `workspace`, `pluscal`, `config_file` and `spec_setup` through
  `spec_tools` to `spec_errors`, `missing_constants` and `spec_result`.
- Guarding its verdict: `spec_recheck` for a violation; `spec_evidence`, `property_parts` and `syntax_tree` for "holds";
  `nondeterminism`, `reductions` and `known_defects` examine the `checked_formulas`.
- Its counterexample: `tla_trace`, `changes`, `trace_text`.
- The action of each step, and the messages that it needs: `step_probes`, `action_calls`, `probe_module`.
- Its diagram: `messages` leads from `message_containers` through `message_channels` to `message_transit`, with
  `message_addresses`, `message_labels`, `step_actors` and `action_names`.
- The runs that ship with the specifications: `manifest`, `manifest_runs`.
"""

from precede.checker.core.tla_specs import require_expressible, require_symmetry
from .comparison import (
    ComparisonRow,
    StateSetComparison,
    align_vacuity,
    compare_orbits,
    compare_results,
    compare_states,
)
from .configuration import require_specification
from .replay import trace_to_schedule
from .result import Simulation, TlcResult
from .runner import list_temporal_formulas, run_tlc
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
