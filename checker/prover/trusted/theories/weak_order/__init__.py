"""The theory of a model without buffers, relays or control messages that keeps a weaker order than causal order.

`axioms` tracks deliveries apart from knowledge, `conditions` has what Z3 must prove, and `user_properties` translates a
user's properties into the functions of this theory.
"""
