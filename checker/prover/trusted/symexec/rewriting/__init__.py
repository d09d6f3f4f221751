"""Functions from syntax tree to syntax tree, which bring a model's code into forms that the evaluator knows.

For example, `match` becomes `if`, and a `while` loop that counts becomes a `for` loop over a range. `desugaring` is
applied to every function, and `while_rewriting` to loops whose iterations become steps.
"""
