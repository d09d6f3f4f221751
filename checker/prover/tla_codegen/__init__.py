"""Generates a TLA+ module from a model, so that TLC can check the model too.

`source` translates the model's code. Where it cannot, the formulas of the symbolic execution are printed instead:
`modules` assembles the module from `fixed_text` and from definitions that `expressions` writes. `accesses` formats
reads of stored values, and `layout` has the syntax and the line breaks. No proof depends on this package.
"""
