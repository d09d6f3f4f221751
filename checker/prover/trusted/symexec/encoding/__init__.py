"""Encodes the values that a model stores and transmits as SMT functions: a vector clock becomes `state.clock(p)`.

Proofs hold for any number of processes, so a list or a set has no fixed size, and cannot be a few SMT variables. A
value is therefore encoded by one uninterpreted function (`Symbol`) for each of its parts. The function is named by a
*symbol path* such as "state.M", and its parameters are its *axes*. A *symbol cell* defines such a function by a term,
and `smt.expand` puts definitions into a formula. An argument `at` has the axes that the enclosing vectors and entries
contribute.

The *shape* of a value is its inferred type, and says which functions there are. To *widen* it is to cover more values.

- `Fixed`, a constant: none.
- `Scalar`: one function. The number of a process is stored as a term of the sort PROCESS, less a fixed `offset`.
- `Fields`, a tuple or a struct: those of each part. In place of a class, its `kind` may be `Maybe` (a flag and an
  optional value), `Words` (a string with a few possible values) or `Padded` (a first item and a vector).
- `Vector`: those of an item, with one more axis for the process.
- `Entries`, a collection of varying size, whose entries are identified by the numbers in them, their entry key: a
  predicate "this key is present", and functions of the key for the other parts. For a sequence, the `kind` is QUEUE if
  it is a queue, which also has the predicate `ahead` on two keys; SORTED if it is sorted; and else `AnyOrder`. Its
  `variant` is list or deque if that is the real class.

`sender_queues` says how a queue for each sender is encoded.

`shapes` has these classes, and `shape_inference` finds the shapes. `cells` defines the functions after a step in terms
of those before it. To test the formulas against Python, `tabulation` turns real Python values into tables of the
functions, and back into the comparable form that `concrete` defines.
"""
