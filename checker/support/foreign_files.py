"""Reads a user's data files in a child process.

When a process closes a file, POSIX drops all its locks on that file, such as those of an open SQLite database. The
program that has called precede would then lose data.
"""

import json
import sys
from collections.abc import Iterable

from .subprocesses import run_process

_PRINT_HASHES = """
import hashlib, json, os, sys

def hash_file(path):
    try:
        if os.path.isfile(path):  # reading a pipe would take its data away
            with open(path, "rb") as file:
                return hashlib.file_digest(file, "sha256").hexdigest()
    except OSError:
        return None

print(json.dumps({path: hash_file(path) for path in json.load(sys.stdin)}))
"""


def hash_files(paths: Iterable[str]) -> dict[str, str | None]:
    """Return the SHA-256 of each file, in hexadecimal; None if it cannot be read. Raises OSError without a child."""
    if not (paths := list(paths)):
        return {}
    command = [sys.executable, "-I", "-S", "-c", _PRINT_HASHES]
    child = run_process(command, None, json.dumps(paths), text=True)
    if child.returncode:
        raise OSError(f"a child process has failed to read {paths[0]}")
    hashes: dict[str, str | None] = json.loads(child.stdout)
    return hashes
