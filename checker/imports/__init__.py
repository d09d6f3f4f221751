"""Imports the user's files for a job or a node, so that precede runs the program that Python would run.

The *caller* is the Python program that uses precede. Nothing here observes the caller: a job looks at the caller's
modules only when the model or a property imports them, and takes them as they are. If one is *outdated*, because its
file or its inputs have changed, the job refuses. A setting is a value that was changed in a module after its import.

No file is opened here but Python's sources and their bytecode. Closing any other could drop the caller's lock on it.
"""
