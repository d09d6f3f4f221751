"""Symmetry reduction: a search that stores one of all states that differ only in the numbering of processes."""

MAX_PROCESSES = 5
"""The maximum number of processes for which all permutations are tried."""
