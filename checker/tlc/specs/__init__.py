"""Checks any TLA+ specification with TLC, and guards the verdict.

- The check: `spec_runner` leads from `workspace`, `pluscal` and `spec_setup` through `spec_tools` to `spec_errors`,
  `missing_constants` and `spec_result`.
- Guarding a violation: `spec_recheck`.
- Guarding "holds": `spec_evidence` and `property_parts` for what was evaluated; `nondeterminism`, `reductions` and
  `known_defects` for states that TLC may have missed. They read the `syntax_tree` and its `checked_formulas`.
- The action of each step, and the messages that it needs: `step_probes`, `action_calls`, `probe_module`.
"""
