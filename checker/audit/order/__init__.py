"""Decide whether an execution is synchronous, causally ordered or FIFO, and find the smallest counterexample.

Start at `execution_analysis`. Events `e`, messages `m`, copies `c` and processes `p` are indices into the arrays of an
`Execution`, and of the `Pairing` (`paired`) and `EventOrder` (`order`) of `matching.message_pairs`. `causal_chains`
shows an early delivery and its late message.
"""
