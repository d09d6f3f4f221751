"""Hand-written Z3 proofs of the papers' theorems, for any number of processes and messages."""
