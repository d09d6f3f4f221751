"""The base theory, for a model without buffers, relays or control messages that keeps causal order.

`axioms` describes causal pasts by counters, and the other theories build on it. `conditions` has what Z3 must prove,
and `event_clocks` a variant for clocks that also tick at deliveries.
"""
