"""Finds violating runs by guided random search, shrinks them, and writes them as scenarios.

- Search: `driver` (entry point and report), `search`, `walks`, `biases`, `mutations`, `call_cache`.
- Shrinking: `shrinking`, `intents`; `minimization` also checks whether a smaller run exists.
- A run as a scenario: `scenario_export`, `scenario_check`.
"""
