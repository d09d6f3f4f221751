"""Writes the prover's formulas for people, in the names of the user's model. No proof depends on this package.

- `variables`: the model's variables, each with its notation and with the Python code that reads it.
- `vocabulary`: the names and definitions of all functions in a formula, those of the theories included.
- `abbreviations`: names such as "delivered" for recurring parts of formulas.
- `text`: a formula as mathematical text.
- `latex`: that text as LaTeX.
"""
