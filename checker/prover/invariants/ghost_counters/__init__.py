"""Invariant inference with ghost counters, for token and permit algorithms."""
