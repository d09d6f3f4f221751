"""The explicit-state model checker: a compiled search of global states (see README.md).

The Python model is slow, so it is called once for each distinct model state and event. Kernels, which cannot call it,
combine the cached reactions into global states. They know everything by number: equal values are *interned*, that is,
get the same index in a table (`storage.tables` describes each field). Processes count from 0.

Terms of this package, of `histories` and of `spark.explore`, beyond those of the glossary:

- A *model state* (`model`) and a `copy` are a state and a packet as the model sees them. A *local state* (`local`) and
  a `packet` add the causal past, which the model never sees. A local state also has the messages that it *holds*:
  those received and not yet delivered. A send `event` stands for a message with its past; 0 means none.
- A call of the model gives an `answer`: one or more alternatives, or a refusal. A *local step* is an alternative
  applied to a local state. A step that the search needs and has not computed yet is *missing*. Such steps are listed as
  receipts (`pairs` of a local state and a packet), `senders`, and `others`, whose internal steps and faults are needed.
- A *state vector* (`row`) is a global state as integers (`states.state_vectors`), and an action is the number of one
  of its transitions: `place * MAX_ALTERNATIVES + alternative`, where the place says what happens, such as the receipt
  of the second packet (`states.actions`). To *expand* a state is to compute its successors.
- A vector's packets begin at index `system.head`. `system.width` is the number of destination sets that a sender can
  choose from, and `system.queued` says that channels keep their order. `script` is a scenario as arrays.
- A *level* has the states at one depth of a breadth-first search. The state graph is *graded* if all runs to a state
  have the same length.
- A *mask* is a set of messages, as 64-bit words with one bit for each possible message. `flags` has one or more bits
  for each violated property (`checks`). Minimality checks a model's facts.
- An *orbit* is a set of objects that differ only by a *renaming*, a permutation of the processes.
- `space` is the `StateSpace` or, in a kernel, its tables. `monitor` evaluates properties that are written in Python,
  and `watch` enforces the limits. A module that sets `NEGATIVE_INDICES = False` promises the compiler of kernels that
  none of its indices is negative, and gets faster code.
"""
