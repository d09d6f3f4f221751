"""Kernels for global states: their vectors, their successors, and the sets of those that were visited."""
