"""Checks of properties during a search: the built-in ones in kernels, and those written in Python."""
