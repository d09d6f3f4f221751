"""A reason to doubt that a module of the caller is what a new import would give."""

from __future__ import annotations

from enum import IntEnum
from typing import NamedTuple


class Doubt(IntEnum):
    """How much is known against an import, and so what a job does about it."""

    UNKNOWN = 1
    """Nothing shows a change, but nothing rules it out. The job takes the module, and its result says so."""
    INPUT_CHANGED = 2
    """The job imports the module anew, unless that would drop a visible setting or could harm the caller."""
    EDITED_OR_SET = 3
    """The job imports the module anew, unless the caller has passed objects of it."""
    EDITED = 4
    """The job imports the module anew."""


class Finding(NamedTuple):
    """`reason` continues "your import of config, which ...". `warning` is logged too, for a difference that is seen."""

    doubt: Doubt
    reason: str
    warning: str | None = None
