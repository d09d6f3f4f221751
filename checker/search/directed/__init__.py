"""Finds violating runs by guided random search, shrinks them, and writes them as scenarios.

Guided search serves bounds that are too large to explore in full. Like a fuzzer, it can find bugs but prove nothing.
Shrinking edits a *script*: a run as a sequence of *intents*, events that stay valid when others are removed
(`intents`).

- Search: `driver` and `sampling` are the entry points and report; `search` takes the runs; `walks` schedules one;
  `quick_run` and `call_cache` make its steps cheap.
- Shrinking: `shrinking` applies `reductions` to a run; `minimization` also checks whether any smaller run exists.
- `scenario_export` writes a run as a scenario, which `precede check` can explore.
"""
