"""Guesses invariants for a model with buffers, relays or control messages. Start reading at `strategy`.

- Running the model: `sampling`, `observer`, `loop_observer`, and `exploration` for all states within a bound.
- Guessing clauses: `atoms`, `relations`, `mentions`, the `*templates` modules, `clauses`, and `flow_control`.
- Choosing among them: `houdini`, with the help of `small_scope` and `circuit`.

The invariant consists of short *clauses* about the whole system, such as "if k.t was sent to d and is delivered at d,
then k.t has arrived at d". Each part of a clause is an `Atom`, and a `Family` is a template for clauses:
`Family(variables, context, atoms, size)` gives all with that premise and at most `size` of the atoms. Z3 must prove
each clause that is used, so families and costs (the cheapest is tried first) decide only which proofs are found. k, q,
d and e are SMT variables for processes, t and u for numbers, and k.t is message t of k.

The package trusted/theories/network defines second copies and batches. trusted/theories/network/axioms.py explains the
functions, such as ARRIVED and OLDER.
"""
