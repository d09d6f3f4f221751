"""Splits a reference to a user's code, such as "path/to/file.py:Name", for the checker and the runtime alike."""

from __future__ import annotations


def split_file_reference(spec: str) -> tuple[str, str] | None:
    """Return the path and the name in "path/to/file.py:Name", where the name is optional; None for another text.

    A colon that no name follows belongs to the path, like that of a drive letter.
    """
    if spec.endswith(".py"):
        return spec, ""
    path, colon, name = spec.rpartition(":")
    return (path, name) if colon and "/" not in name and "\\" not in name else None
