"""The search beyond the bound: sampled runs with more sends and processes, for every command that judges a model.

A counter that wraps, or a buffer that overflows, needs more sends than an exhaustive search can have. So these runs
follow plans (`core.trace.plan`), whose sizes come from the numbers of the model. All limits are counts and the seed is
fixed, so the answer repeats.

- Where to look: `numbers` finds the model's limits, `sizes` shares out the `work`, and `random_plans` draws the plans.
- Running: `player` plays a plan on a `fast_run` with its `ledger`, or on a `reference_run`. Both use `calls`, and
  `subject` sets them up. `livelock` judges a cycle with a refused send.
  `sample` takes the runs of one size, and `sampling` all sizes, on two processors.
- The verdict: `counterexample` confirms a failure, after `plan_shrinking`, and records it whole or as an `excerpt`.
  `replay` plays a stored one again. `result` says what was covered.
"""
