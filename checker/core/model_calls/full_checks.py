"""The switch that gives every call of a model a full check.

To save time, most calls usually go without one, because a sample has passed, or because an analysis of the model's code
shows it to be needless. With PRECEDE_FULL_CHECKS=1, no verdict rests on either. The switch is an environment variable,
because worker processes inherit those.
"""

import os

from precede.checker.support.errors import UsageError

FULL_CHECKS_VARIABLE = "PRECEDE_FULL_CHECKS"


def checks_every_call() -> bool:
    """Return whether the switch is on. Raises UsageError for an unknown value, which must not pass for "off"."""
    value = os.environ.get(FULL_CHECKS_VARIABLE, "")
    if value not in ("", "0", "1"):
        raise UsageError(f"{FULL_CHECKS_VARIABLE} is {value!r}; set it to 1 to check every call in full, or to 0")
    return value == "1"
