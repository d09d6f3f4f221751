"""Establishes from a model's source that it treats all processes alike (../histories/README.md).

As with Murphi's *scalarsets*, process numbers may only be compared for equality, used as keys or indices, and iterated
over in ways whose order does not matter. A model declares no types, so an abstract interpreter infers them. It knows a
fixed list of constructs, and answers "not established" for all others.

The interpreter runs on sorts, abstract values that say how renaming the processes changes the real ones, such as "a
process" or "a set of numbers". Whatever may depend on the numbering of the processes raises NotEstablished.
A `Struct` has fixed parts, a `Collection` any number of items, and a `Stream` is an iterator. A `Reference` points to a
mutable object. `Trait`s say what is known of the items: that they are ORDERED (in the same order after any renaming),
BY_PROCESS (one for each, in their order), DISTINCT, COMPLETE (all processes) or ASCENDING (all, in ascending order).

- `analysis` is the entry point. It runs the model's methods on abstract values until these no longer change.
- `sorts` defines the abstract values, and `heap` joins them and tracks mutable objects.
- `loops` decides whether the iterations of a loop commute. `patterns` recognises the idioms that this needs.
- `operators`, `library`, `expressions`, `statements` and `calls` are the layers of the interpreter, from the bottom.
- `frames` and `classes` say which functions and classes behave as the interpreter assumes.
"""
