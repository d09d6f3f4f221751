"""Proofs for algorithms that delay messages at the sender."""
