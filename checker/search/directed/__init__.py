"""Finds violating runs by guided random search, shrinks them, and writes them as scenarios.

Guided search serves bounds that are too large to explore in full. Like a fuzzer, it can find bugs but prove nothing.

- Search: `driver` is the entry point and reports; `search` chooses and mutates runs; `walks` executes one; `call_cache`
  saves repeated calls of the model; `blocked_senders` tests one long run.
- Shrinking: `shrinking` removes parts of a run, described by `intents`; `minimization` also checks whether any smaller
  run exists.
- `scenario_export` writes a run as a scenario: a script of sends and arrivals that `precede check` can explore.
"""
