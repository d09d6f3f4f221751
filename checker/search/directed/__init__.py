"""Finds violating runs by guided random search, shrinks them, and writes them as scenarios.

- Search: `driver` (entry point and report), `search`, `walks`, `call_cache`; `blocked_senders` tests one long run.
- Shrinking: `shrinking`, `intents`; `minimization` also checks whether a smaller run exists.
- A run as a scenario: `scenario_export`.
"""
