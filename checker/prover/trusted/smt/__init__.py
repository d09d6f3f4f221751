"""First-order terms, their translation to Z3, and their evaluation in a concrete state."""
