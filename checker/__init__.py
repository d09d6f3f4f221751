"""The model checker, the prover and their tools. docs/architecture.md describes the packages and their layers."""
