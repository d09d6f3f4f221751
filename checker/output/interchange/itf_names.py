"""The field names of an ITF export.

`itf-py` reads a struct as a named tuple, in which Python forbids some names, such as the `class` of a model's lists.
Apalache takes only ASCII identifiers that are no keywords of its types.
"""

import keyword
from collections.abc import Callable, Collection
from typing import Any

ITF_TAGS = {"#meta", "#bigint", "#unserializable", "#tup", "#set", "#map"}
"""An object with one of these keys is a state or a tagged value, and no struct."""
APALACHE_KEYWORDS = {"Int", "Real", "Bool", "Str", "Set", "Seq", "Rec", "Variant"}
ORIGINAL_NAMES = "precedeFields"
"""The field of `#meta` that gives, for a run of a TLA+ specification, its own name for each renamed field."""

Naming = Callable[[Collection[str]], list[str]]
"""Returns new names for the fields of one struct, in their order."""


def choose_names(fields: Collection[str]) -> list[str]:
    """Return a distinct name for each field of a struct: `class` becomes `class_`, and `_seen` becomes `field_seen`."""
    is_like_variant = set(fields) == {"tag", "value"}  # `itf-py` would take the tag's value for the name of a class
    names: list[str] = []
    for field in fields:
        name = "".join(letter if f"_{letter}".isidentifier() else "_" for letter in field)
        if not name[:1].isalpha():
            name = f"field{name}"
        name = "".join(letter if letter.isascii() else f"u{ord(letter):04x}" for letter in name)
        if keyword.iskeyword(name) or name in APALACHE_KEYWORDS or (is_like_variant and name == "tag"):
            name += "_"
        while name in names or (name != field and name in fields):
            name += "_"
        names.append(name)
    return names


def rename_fields(value: Any, choose: Naming = choose_names) -> Any:
    """Return an ITF value, or a state, in which every struct has the names that `choose` gives to its fields."""
    if isinstance(value, list):
        return [rename_fields(part, choose) for part in value]
    if not isinstance(value, dict):
        return value
    names = value if value.keys() & ITF_TAGS else choose(value)
    return {name: rename_fields(part, choose) for name, part in zip(names, value.values(), strict=True)}
