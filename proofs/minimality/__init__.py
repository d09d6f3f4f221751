"""Z3 encodings of the minimal control information that causal delivery needs."""
