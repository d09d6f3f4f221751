"""Encodes the values that a model stores and transmits as SMT functions: a vector clock becomes `state.clock(p)`.

Proofs hold for any number of processes, so a list or a set has no fixed size, and cannot be a few SMT variables.
`shapes` describes the types of such values, and `shape_inference` finds them. `cells` defines the functions after a
step in terms of those before it. `concrete` converts between real Python values and tables of the functions, to test
the formulas against Python.
"""
