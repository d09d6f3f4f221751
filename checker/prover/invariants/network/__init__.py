"""Invariant inference for models with buffers, relays or control messages."""
