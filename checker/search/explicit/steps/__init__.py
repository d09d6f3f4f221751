"""Kernels that turn the model's reaction to an event into a local step, with its causal past."""
