"""Tests the translation of a model: on the same call, its formulas must give the same steps as CPython.

`agreement` and `protocol_agreement` compare one call. The *short runs*, each strategy's random runs, use them before
the proof. A fault behind `if number > 5000` lies where no run gets, so after a proof `search` looks for calls
that take every bytecode branch of the model, and compares those too. One behind `control[:256]` has no branch, so
`lowering` repeats short runs with small constants.

- Trying a call: `trials` runs the model through `execution`, and measures its branches with `branches`.
- Making calls: `fuzzer`, `mutators` and `concolic`. They never read the formulas, so a branch that the translation has
  lost is still found.

Such a call need not be reachable. The translation claims to be exact on every value of the inferred shapes (types)
that meets its *obligations*, such as "this index is in range". So a difference counts unless one of those is false.

*Bytecode work* stands in for time, so that a result does not depend on the machine. A unit is about one bytecode
instruction.
"""
