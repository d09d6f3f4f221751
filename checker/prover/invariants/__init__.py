"""Proves a model correct by induction, with an inductive invariant that is inferred automatically.

`theorem.prove_model` is the entry point, and `strategies` chooses the theories to try. A theory has axioms, invariant
templates, verification conditions, and a way to sample runs that filter the templates:

- `base`: causal pasts as counters, for direct models (no buffers, relays or signals); also the Houdini search.
- `weak_order`: semantic order, and other orders weaker than causal order.
- `network`: the global state of a model that is not direct.
- `ghost_counters`: models whose signals carry counters or a token.
"""
