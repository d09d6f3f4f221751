"""Runs the model checker TLC on any TLA+ specification, or on that of a model to cross-check precede's result.

- `common`: starts TLC, and reads its configuration, its output and its values.
- `traces`: a counterexample of TLC, and the processes and messages in it.
- `specs`: checks any specification, and makes sure that TLC's answer supports the verdict.
- `cross_check`: compares TLC's result for a model with precede's.
- `codegen`: generates a specification from a model.
- `trial`: tries a new TLC before it is used.

Throughout, a record is a TLA+ record.
"""
