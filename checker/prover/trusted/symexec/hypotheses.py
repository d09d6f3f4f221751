"""What the prover may assume without proof when it translates a model's Python code into formulas.

The formulas have unbounded integers and no call stack, whereas Python and NumPy have limits. Code whose formulas are
exact only within such a limit adds the matching sentence below to `Translation.hypotheses`. The report of the proof
lists these sentences, so that the user sees under which conditions the theorem holds.
"""

from __future__ import annotations

NO_OVERFLOW = "no number in a NumPy array, or computed from one, leaves the range of int64"
"""Assumed of a model that calls NumPy."""
SHALLOW_RECURSION = "no call handles so many buffered messages that it reaches Python's recursion limit"
"""Assumed where a function that empties a buffer by calling itself is translated as a loop."""
SMALL_LENGTHS = "no __len__ returns more than sys.maxsize"
"""Assumed where `len` is applied to a range, or to an object with its own `__len__`."""
ALL = (NO_OVERFLOW, SHALLOW_RECURSION, SMALL_LENGTHS)
