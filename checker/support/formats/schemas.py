"""Guards the compatibility of the JSON formats, using a snapshot of their names, versions and fields.

The snapshot is tests/released/schemas.json in a checkout of the sources. Running this module with `python -m` updates
it, but drops a field only if the format's version was raised, because readers of that version may rely on the field.
"""

from __future__ import annotations

import json
import sys
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

from ..errors import ConfigurationError
from . import list_formats

FILE = Path(__file__).resolve().parents[3] / "tests" / "released" / "schemas.json"
VERSION = 1
"""The version of the layout of schemas.json itself."""


def current_schemas() -> dict[str, Any]:
    """Return the formats that the code defines now, by name."""
    return {
        "schemas": VERSION,
        "formats": {
            name: {"version": declared.version, "fields": dict(sorted(declared.fields.items()))}
            for name, declared in list_formats().items()
        },
    }


def load_snapshot() -> dict[str, Any]:
    """Read the snapshot. An installed release has no such file; its own formats are the frozen ones."""
    if not FILE.exists():
        return current_schemas()
    return dict(json.loads(FILE.read_text(encoding="utf-8")))


def find_breaking_changes(before: Mapping[str, Any], after: Mapping[str, Any]) -> Iterator[str]:
    """Yield the incompatible changes: removed formats, fields removed without a new version, and lowered versions."""
    for name, old in before["formats"].items():
        new = after["formats"].get(name)
        if new is None:
            yield f"{name} is gone"
        elif new["version"] < old["version"]:
            yield f"{name}: version {new['version']} after {old['version']}"
        elif new["version"] == old["version"]:
            yield from (f"{name}: {field} is gone" for field in old["fields"] if field not in new["fields"])


def format_snapshot(schemas: Mapping[str, Any]) -> str:
    """Return the content of schemas.json for these formats."""
    return json.dumps(schemas, indent=1) + "\n"


def update_snapshot() -> None:
    """Write the current formats to schemas.json. Raises ConfigurationError if a change is incompatible."""
    if not FILE.parent.is_dir():
        raise ConfigurationError("the snapshot is kept with the tests: run this in a checkout of precede's sources")
    changes = list(find_breaking_changes(load_snapshot(), current_schemas()))
    if changes:
        raise ConfigurationError(f"raise the version of the format first: {'; '.join(changes)}")
    FILE.write_text(format_snapshot(current_schemas()), encoding="utf-8")


if __name__ == "__main__":
    try:
        update_snapshot()
    except ConfigurationError as error:
        sys.exit(str(error))
