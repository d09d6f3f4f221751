"""Guesses invariants for a model that keeps a weaker order than causal order. Start reading at `strategy`.

`sampling` guesses for which messages a packet waits. `event_graph` and `interpretations` turn runs into tables, and
`templates` lists what a variable may mean.

Under a *weak order*, a message waits for only a part of its causal past. A *wait plan* is a guess at the messages for
which the model makes a copy wait. trusted/theories/weak_order/axioms.py explains the functions, barriers and awaited
messages.
"""
