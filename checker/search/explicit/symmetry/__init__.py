"""Symmetry reduction: a search that stores one of all states that differ only in the numbering of processes."""
