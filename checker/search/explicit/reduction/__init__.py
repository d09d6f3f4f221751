"""Partial-order reduction (docs/internals/reduction.md). Start at `reduced_search`."""
