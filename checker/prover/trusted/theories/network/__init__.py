"""The theory of a model with buffers, relays or control messages. Its invariants may speak of the global state.

`axioms` defines that state and its transitions, and `conditions` collects what Z3 must prove. The `*_conditions`
modules each add the conditions for one topic, and `redundant_fields` eliminates variables beforehand.
"""
