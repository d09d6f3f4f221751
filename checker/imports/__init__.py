"""Imports the user's files for a job or a node, so that precede runs the program that Python would run.

The *caller* is the Python program that uses precede. A job takes the caller's modules as they are. Only an *outdated*
module, whose files or imports were edited, is imported again, as a *copy* that the caller never sees. A setting is a
value that was changed in a module after its import.
"""
