"""Reads the code of a user's model, to call it once where a full check would repeat the call.

A full check is several times as slow. This package shows from the code that the repetition would find nothing. "Holds"
trusts this analysis, and it replaces the `__code__` of the user's functions while they run. It is therefore frozen: it
gets corrections, but learns no further construct. What it cannot judge raises `NotAnalysable`, and all calls of that
model then get full checks. So do all calls with PRECEDE_FULL_CHECKS=1, which leaves this package unused.

- `reachable` finds the code and the data that the model can reach, and refuses what may be nondeterministic.
- `effects` decides what that code may change, and `order_free_loops` which loops hide the order of their items.
- `probe_insertion` compiles the code again with `order_probes`.
- `layouts` generates code that copies the model's states, and computes their forms, the keys that `freeze` gives.
  `key_layouts` does the same for a search, which stores only the value keys of its states.
- `single_calls` uses all of these to make a call.

An *order probe* returns its argument, and records in `seen.bits` if that is a set whose order is about to be used. A
*loose* value is a dict, generator or `LooseList` that was filled from a set, such as `{d: 0 for d in pending}`. It
inherits the order of the set, which is harmless until that order is used in turn or the value is returned. *Label code*
is not the model's own: precede has inserted it to count which labelled statements run.
"""
