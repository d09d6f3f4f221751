"""Generates a TLA+ module from the formulas of a symbolically executed model, so that TLC can check the model too.

`modules` assembles the module from `fixed_text` and from definitions that `expressions` writes. `accesses` formats
reads of stored values, and `layout` has the syntax and the line breaks. No proof depends on this package.
"""
