"""Symbolic execution: translates a model's Python code into formulas, for an unknown number of processes.

The entry points are `algorithm.translate_direct` for a direct model (no buffers, relays or signals) and
`protocol.translate_protocol` for any other. The interpreter is a chain of subclasses, from `operators` through
`library`, `expressions` and `statements` to `interpreter`, over the symbolic `values`. Z3, Python and TLC
can all read the resulting terms. Code that cannot be translated exactly raises `Unsupported`.

Throughout the prover, `smt` is the module `smt.terms` (formulas), and `sym` is `symexec.values` (symbolic values).
"""
