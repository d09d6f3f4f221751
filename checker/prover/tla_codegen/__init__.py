"""Generation of a TLA+ module from a symbolically executed model."""
