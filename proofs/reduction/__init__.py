"""Proofs that the histories engine (thread-modular reachability with causal pasts) is sound and exact."""
