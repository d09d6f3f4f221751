"""Calls of the Python model: each is made once, in batches, here or in worker processes."""
