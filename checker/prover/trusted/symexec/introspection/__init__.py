"""Reads a user's model as Python has loaded it: the syntax trees of its functions, its classes and its loggers.

The prover executes the model's source on symbolic values, and must be sure that Python would run the same code. Each
module here answers a question about it, such as "which fields has this class?", and raises Unsupported for what the
symbolic evaluator could not follow. None of them executes code symbolically.
"""
