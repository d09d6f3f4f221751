"""Reads the model as Python has loaded it: the syntax trees of its functions, its classes and its loggers.

Each module answers a question about code, such as "which fields has this class?", and refuses what the evaluator could
not follow. None of them executes code symbolically.
"""
