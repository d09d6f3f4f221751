"""Hand-written proofs of the theorems of the papers, one package for each family of algorithms."""
