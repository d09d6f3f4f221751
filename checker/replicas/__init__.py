"""Replicas: programs that list their operations, exchange opaque updates, and report a view (docs/guides/libraries.md).

`source` says how to start one, from a command or a class; `protocol` has its inputs and replies; `histories` runs it
and caches the replies. `problem` and `invariants` say what to check, and `execution` records and replays one run.
`wrappers/` holds the runners that serve a class, and the wrappers of libraries, which `scripts` assembles.
"""
