"""Executes Python syntax trees on symbolic values, in one module for each kind of expression or statement.

This is how the prover turns the code of a model into SMT formulas. `expressions` gives a node its value: `t + 1`
becomes an SMT term. `statements` changes the variables, and `control_flow` runs both sides of an `if` and merges their
variables. `calls` inlines functions, and `exceptions` turns `try` into `if`. `for` loops are in the package `loops`.
"""
