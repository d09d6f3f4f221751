"""Guesses an inductive invariant for a model. A wrong guess can only leave a property open: `prover.trusted` checks it.

`theorem.prove_model` drives a proof, and `outcome` and `report` present its result. `strategies` chooses what to try,
and `trial` tries it. A *strategy* samples random runs, keeps the candidates from its *templates* that are true in them,
and searches among those with Z3. Each has a package or module, named after its theory in `trusted/theories`:

- `base`: models without buffers, relays or control messages; also the parts that all strategies share.
- `weak_order`: such models that keep a weaker order than causal order.
- `network`: models with buffers, relays or control messages.
- `ghost_counters`: models whose control messages carry counters or a token.
- `order_free`: a user's properties of a model that does not keep causal order.

`explanation` turns the `induction` of a finished attempt into formulas for a reader, or into advice.
`rule` proves the delivery rule of a model whose buffer stands in the way of a proof.
`fixed_size` repeats an attempt for the one number of processes that a model is made for.

`trusted/theories/__init__.py` has the notation (k.t, component, holder, conjunct), and each theory's `axioms.py`
explains its functions, such as CLOCK and DEST. These terms are used throughout:

- The *encoding* is the model as formulas: an `algorithm` if the model is direct, and otherwise a `protocol`.
- A *candidate conjunct* is a guess. The search *drops* one that some step does not preserve.
- A *sample*, or `Interpretation`, is a state or a packet of a run, as tables on which formulas can be evaluated.
- An `Outcome` has the problem as `question`, and as `outside` the `Unsupported` error if the model was refused.
- In a pair such as `k, k_name`, the first is an SMT variable and the second its printed name.
"""
