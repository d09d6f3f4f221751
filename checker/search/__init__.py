"""Bounded model checking: the search engines, and `dispatch`, which chooses among them.

The engine "states" (`explicit/`) enumerates global states, and "reduced" is the same with partial-order reduction.
"histories" lists only the states of single processes; it is often faster, but does not always apply. A *small search*
checks the same problem with fewer sends (`series`). Coverage marks count the statements of the model that have run; a
search whose calls must not count runs within `marks_apart`. A search *keeps* "rows" (whole state vectors),
"fingerprints" (their hashes) or "orbits" (one state for all that differ by a renaming of the processes).
"""
