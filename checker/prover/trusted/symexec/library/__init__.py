"""The built-in and library functions that a model may call and still be proved.

The prover runs a model's code on unknown values, so it cannot call the real functions. Each has a *handler* instead,
which works on symbolic values: that of `all` returns an SMT formula with "for all". `builtin_table` maps most functions
to their handlers, and is the place to add one. `library_calls` chooses the handler for a call.
"""
