"""The theory of a model with buffers, relays or control messages. Its invariants may speak of the global state.

`axioms` defines that state, `transitions` its steps, and `conditions` collects what Z3 must prove. The `*_conditions`
modules each add those of one topic, with the builder of `hypotheses`. `redundant_fields` first eliminates variables.

- THIS_COPY = (SENDER, NUMBER, ME) is the copy that ME receives or delivers. It is HELD if it has arrived but is not
  delivered.
- TRANSMITTED(k, t, d) and ARRIVED(k, t, d) say that k.t has left for d, and that d has received it. KNOWN(q, k) counts
  the messages of k in the causal past of q. A *link* is the channel from one transmitter to one receiver.
- A model has *second copies* if one message may reach a process in several packets, and batches if a packet brings
  earlier messages along.
- A condition `at_call` assumes only that a step handler is called. One `at_step` is about a *network step*
  (`Transition`): a move in the `case` that it delivers a message, or in the case that it delivers none.
"""
