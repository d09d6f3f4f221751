"""Executes syntax trees symbolically, in one module for each kind of expression or statement.

`expressions` gives a node its value: `t + 1` becomes an SMT term. `statements` changes the variables, and
`control_flow` merges them after an `if`. `for` loops are in the package `loops`.
"""
