"""The switch that gives every call of a model a full check, so that no verdict rests on `code_analysis` or a sample.

It is an environment variable, because worker processes inherit those.
"""

from __future__ import annotations

import os

from precede.checker.support.errors import UsageError

FULL_CHECKS_VARIABLE = "PRECEDE_FULL_CHECKS"


def checks_every_call() -> bool:
    """Return whether the switch is on. Raises UsageError for an unknown value, which must not pass for "off"."""
    value = os.environ.get(FULL_CHECKS_VARIABLE, "")
    if value not in ("", "0", "1"):
        raise UsageError(f"{FULL_CHECKS_VARIABLE} is {value!r}; set it to 1 to check every call in full, or to 0")
    return value == "1"
