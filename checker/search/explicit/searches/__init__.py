"""The orders in which global states are explored, and the search for fair cycles. `search` has their base class.

- The breadth-first searches keep states in two stores, the *halves*, which the top bit of a state's hash selects.
  State number 2 i + h is entry i of half h.
- A *fairness obligation* (`duty`) is something that a fair run must do in the end if it stays enabled (`obligations`).
  A *progress step* fulfils one: it is any step but a fault, an optional step or a send that no scenario prescribes.
"""
