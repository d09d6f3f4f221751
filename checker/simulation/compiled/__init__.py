"""Compiled versions of seven algorithms, and the event loop that runs them. Start at `kernels`."""
