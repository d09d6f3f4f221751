"""Cross-checks: precede explores a model, TLC checks its TLA+ specification, and the two results are compared."""
