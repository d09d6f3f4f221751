"""Checks any TLA+ specification with TLC, and makes sure that TLC's answer supports the verdict.

- The check: a `spec_session` leads from `workspace`, `pluscal` and `spec_setup` through `spec_tools` to `spec_failure`,
  `spec_errors`, `missing_constants` and `spec_result`. `spec_runner` decides the verdict, with `second_searches`.
  `spec_progress` shows how far it has come, and `tlc_options` reads the options of TLC itself. `side_effects` lets only
  the first search write files. With `drop_in`, that search is the user's own.
- Before a violation is reported, `spec_recheck` confirms it.
- Before "holds" is reported, `spec_evidence` and `property_parts` find out whether each formula was evaluated at all,
  and `nondeterminism`, `reductions` and `known_defects` (with `defect_triggers` and `cached_arguments`) look for
  states that TLC may have missed. They read the `syntax_tree` and its `checked_formulas`, some through the
  `value_flow`. `machine_closure` saves a search.
- `pluscal_names` and `candidates` find out whether TLC checks what the user means.
- `counterexamples` builds the run of a violation. `step_probes`, `action_calls` and `probe_module` find the action of
  each step, and the messages that it reads.

The programs of TLA+ work on a `Workspace`, a temporary copy of the user's modules. The analyses read the syntax tree
through `formulas`, a `CheckedFormulas`. In that tree, built-in operators have names such as "$IfThenElse", and a node's
*TLA+ level* says whether it is constant, or reads a state, a step (ACTION) or a whole run (TEMPORAL). A *register* is a
global variable of TLC outside the state, which `TLCSet(1, value)` writes and `TLCGet(1)` reads.
"""
