"""A proof by induction for a lifted model, with an invariant that is found and not written.

`theorem.prove_model` is the entrance, and `approaches` chooses the theories to try. For a direct model, `clocks` is the
theory of causal pasts, `samples` runs the model and compares it with its formulas, `meanings` and `guesses` propose
facts, `conditions` says what must be shown, and `search` finds the facts that suffice. `group_counters`, `news` and
`event_clocks` extend this theory. Each of the others has its own samples, templates and conditions:

- `weak_*`: semantic order, and other orders weaker than causal order.
- `network*`: the whole system of a model that is not direct. `atoms`, `entry_atoms`, `clauses` and `difference_facts`
  propose its facts, `buffers` finds the copies in its state, and `loop_*` add loops whose turns are steps.
- `moment*` and `tokens`: signals that carry counters.
"""
