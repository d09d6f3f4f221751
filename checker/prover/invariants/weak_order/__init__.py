"""Guesses invariants for a model that keeps a weaker order than causal order. Start reading at `strategy`.

`sampling` and `barriers` guess for which messages a packet waits. `event_graph` and `interpretations` turn runs into
tables, `templates` lists what a variable may mean, and `houdini` searches for an inductive invariant.
"""
