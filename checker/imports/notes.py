"""Notes for the two cases in which the caller's import may not be the program that a user expects."""

from __future__ import annotations

import logging
import sys
from types import ModuleType

from . import syntax
from .fingerprints import take_fingerprints
from .records import RECORDS

_warn = logging.getLogger("precede").warning


def note_unknown_data(module: ModuleType) -> None:
    """Say if a module that was imported before precede reads files. Its source need not name them all."""
    record = RECORDS[module]
    is_program = module.__name__ == "__main__" or "@pytest_ar" in vars(module)
    if not record.is_observed and not is_program and syntax.list_reading_calls(syntax.parse(record.source)):
        _warn("note: precede may miss edits of the files that %s has read: import precede first", module.__name__)


def note_missed_settings(module: ModuleType) -> None:
    """Say where the caller has set `a.b` only after this module ran `from a import b`."""
    for name in RECORDS[module].imports:
        owner, _, member = name.rpartition(".")
        origin, first = sys.modules.get(owner, sys), RECORDS[module].values.get(member)
        if origin not in RECORDS or first is None or vars(origin).get(member) is vars(module).get(member):
            continue
        values = RECORDS[origin].values, take_fingerprints(module), take_fingerprints(origin)
        had, has, is_set_to = (table.get(member, first).data for table in values)
        if had == has != is_set_to:
            message = "note: %s was set after %s imported it, and does not reach that module: set %s.%s too"
            _warn(message, name, module.__name__, module.__name__, member)
