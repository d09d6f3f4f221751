"""Invariant inference for direct models: those without buffers, relays or control messages."""
