"""The theories: for each kind of algorithm, axioms about its runs, and the conditions that prove a property.

A proof is an induction over the steps of a run. A theory turns a translated model into *verification conditions*:
formulas about one step, which Z3 can prove without knowing the number of processes. theory.py has the interface.

- `base/`: models that deliver each packet as they receive it, in causal order, such as vector clocks.
- `weak_order/`: such models that keep a weaker order.
- `network/`: models with buffers, relays or control messages.
- `ghost_counters/`: models whose control messages carry counters or a token.
- `order_free`: a user's properties of a model that does not keep causal order.
- `components`, `user_properties`: shared helpers, which list a model's variables and translate a user's properties.

All theories use the notation of `symexec.translation` (ME, SENDER, NUMBER, TO, DEST, handler, move), and these terms:

- k.t is message number t of process k. The variables k, q and d are processes; t and u are numbers of messages.
- A *conjunct* is one statement of the invariant.
- A *component* is one stored variable as an SMT function of its indices, such as V[k].
- The `holder` of a conjunct, a component or a causal past is its subject: each process (STATE), the control
  information on each copy (CONTROL), each signal (SIGNAL), or the global state (SYSTEM).
- A `Condition` asks Z3 to derive its `goal` from `assumed`, the invariant and the axioms. The *goals* of a property are
  the conditions that make it true. The *side conditions* are the obligations of the translation.
- CLOCK(k, t, q) counts the messages of q that precede k.t. DELIVERABLE says that causal order allows ME to deliver its
  copy, and `within(t, n)` that 1 <= t <= n.
"""
