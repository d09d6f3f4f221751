"""What a translation may assume about the runs of a model without proof, such as that NumPy's integers do not overflow.

Code that relies on one of these adds it to `Translation.hypotheses`, and the report of the proof lists it.
"""

from __future__ import annotations

NO_OVERFLOW = "no number in a NumPy array, or computed from one, leaves the range of int64"
SHALLOW_RECURSION = "no call handles so many buffered messages that it reaches Python's recursion limit"
SMALL_LENGTHS = "no __len__ returns more than sys.maxsize"
ALL = (NO_OVERFLOW, SHALLOW_RECURSION, SMALL_LENGTHS)
