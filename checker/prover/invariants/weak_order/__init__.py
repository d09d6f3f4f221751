"""Invariant inference for orders weaker than causal order, such as semantic order."""
