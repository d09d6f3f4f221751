"""The field names of an ITF export for `itf-py`, which reads a struct as a named tuple.

Python forbids some names there, such as the `class` of a model's lists. Programs read that field of the plain export,
so only the format `itf-py` renames it.
"""

from __future__ import annotations

import json
import keyword
from collections.abc import Collection
from typing import Any

ITF_TAGS = {"#meta", "#bigint", "#unserializable", "#tup", "#set", "#map"}
"""An object with one of these keys is a state or a tagged value, and no struct."""


def loads_in_itf_py(text: str) -> bool:
    """Return whether `itf-py` reads every struct of an exported ITF file as a struct."""
    states = json.loads(text)["states"]
    return bool(rename_fields(states) == states)


def rename_fields(value: Any) -> Any:
    """Return an ITF value, or a state, in which every struct has names that `itf-py` accepts."""
    if isinstance(value, list):
        return list(map(rename_fields, value))
    if not isinstance(value, dict):
        return value
    names = value if value.keys() & ITF_TAGS else choose_names(value)
    return dict(zip(names, map(rename_fields, value.values()), strict=True))


def choose_names(fields: Collection[str]) -> list[str]:
    """Return a distinct name for each field of a struct: `class` becomes `class_`, and `_seen` becomes `field_seen`."""
    is_like_variant = set(fields) == {"tag", "value"}  # `itf-py` would take the tag's value for the name of a class
    names: list[str] = []
    for field in fields:
        name = "".join(letter if f"_{letter}".isidentifier() else "_" for letter in field)
        if not name[:1].isalpha():
            name = f"field{name}"
        if keyword.iskeyword(name) or (is_like_variant and name == "tag"):
            name += "_"
        while name in names or (name != field and name in fields):
            name += "_"
        names.append(name)
    return names
