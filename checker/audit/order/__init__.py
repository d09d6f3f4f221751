"""Decide whether an execution is synchronous, causally ordered or FIFO, and find the smallest counterexample."""
