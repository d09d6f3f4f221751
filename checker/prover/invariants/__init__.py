"""Guesses an inductive invariant for a model. A wrong guess can only leave a property open: `prover.trusted` checks it.

`theorem.prove_model` drives a proof, and `outcome` and `report` present its result. `strategies` chooses what to try. A
*strategy* samples random runs, keeps the candidates from its *templates* that are true in them, and searches among
those with Z3. Each has a package or module, named after its theory in `trusted/theories`:

- `base`: models without buffers, relays or control messages; also the parts that all strategies share.
- `weak_order`: such models that keep a weaker order than causal order.
- `network`: models with buffers, relays or control messages.
- `ghost_counters`: models whose control messages carry counters or a token.
- `order_free`: a user's properties of a model that does not keep causal order.

`explanation` turns the `induction` of a finished attempt into formulas for a reader, or into advice.
"""
