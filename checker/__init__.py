"""The model checker, the prover and their tools. docs/internals/architecture.md describes the packages."""
