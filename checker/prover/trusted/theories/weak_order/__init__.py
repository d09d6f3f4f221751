"""The theory of a model without buffers, relays or control messages that keeps a weaker order than causal order.

`axioms` tracks deliveries apart from knowledge, `conditions` has what Z3 must prove, and `user_properties` translates a
user's properties into the functions of this theory.

The *events* of a process are its sends, deliveries and internal steps, numbered from 1; (q, u) is mostly event u of q.
A *knowledge view* is what ME or the sender of a copy knows. `axioms` defines barriers and awaited messages.
"""
