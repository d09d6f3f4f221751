"""What the translation of a model assumes about its runs without proof. The report of a proof lists it."""

NO_OVERFLOW = "no number in a NumPy array, or computed from one, leaves the range of int64"
SHALLOW_RECURSION = "no call handles so many buffered messages that it reaches Python's recursion limit"
SMALL_LENGTHS = "no __len__ returns more than sys.maxsize"
ALL = (NO_OVERFLOW, SHALLOW_RECURSION, SMALL_LENGTHS)

assumed: set[str] = set()
"""Those on which the latest translation relies."""
