"""Collects what a job has assumed about the caller's imports. Its result states that, in text and as restrictions."""

from __future__ import annotations

import logging
from contextvars import ContextVar

MAX_NAMES = 5

Notes = dict[str, list[str]]
"""Clauses such as "taking your import of {}, which ...", each with the names of the modules that it is about."""
job_notes: ContextVar[Notes | None] = ContextVar("job_notes", default=None)


def add_note(clause: str, module: str) -> None:
    """Add a clause about a module to the result of the running job, if there is one."""
    if (notes := job_notes.get()) is not None and module not in notes.setdefault(clause, []):
        notes[clause].append(module)


def format_notes(notes: Notes | None) -> list[str]:
    """Return the clauses, with their modules."""
    notes, clauses = notes or {}, []
    for clause, names in notes.items():
        if any(other.startswith(f"{clause} ") and set(names) <= set(notes[other]) for other in notes):
            continue  # another clause says more
        more = f" and {len(names) - MAX_NAMES} more" if len(names) > MAX_NAMES else ""
        clauses.append(clause.replace("{}", ", ".join(names[:MAX_NAMES]) + more, 1))
    return clauses


def warn(text: str) -> None:
    """Log a difference that the caller should know of even if it reads only the verdict."""
    logging.getLogger("precede").warning("note: %s", text)
