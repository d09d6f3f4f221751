"""Encodes the values that a model stores and transmits as SMT functions: a vector clock becomes `state.clock(p)`.

`shapes` has the types of such values, and `shape_inference` finds them. `cells` defines the functions after a step.
`concrete` converts between real Python values and tables of the functions, to test the formulas against Python.
"""
