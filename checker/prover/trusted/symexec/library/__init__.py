"""The built-in and library functions that a model may call. Each has a *handler*, which works on symbolic values.

For example, the handler of `all` returns a formula with "for all". `builtin_table` maps most functions to their
handlers, and is the place to add one. `library_calls` chooses the handler for a call.
"""
