"""Infer the Apalache type of each variable of an ITF file, adapting values of mixed shapes to it."""

from __future__ import annotations

from collections.abc import Hashable, Sequence
from itertools import islice
from typing import Any

TypedValues = tuple[str, list[Any]]


def infer_type(values: Sequence[Any]) -> TypedValues:
    """Return the common Apalache type of ITF values, and the values adapted to it (integers as `#bigint`)."""
    shapes = list(dict.fromkeys(map(_shape, values)))
    if len(shapes) > 1:
        return _type_mixed(values, shapes)
    shape = shapes[0] if shapes else "Int"
    if shape == "Int":
        return "Int", [{"#bigint": str(value)} if isinstance(value, int) else value for value in values]
    if shape == "Bool":
        return "Bool", list(values)
    if shape == "Str":
        return "Str", [value if isinstance(value, str) else value.get("#unserializable", "") for value in values]
    if shape == "#set":
        member, sets = _type_members([value["#set"] for value in values])
        return f"Set({member})", [{"#set": members} for members in sets]
    if shape == "#map":
        (key, keys), (item, items) = (_type_members([[pair[i] for pair in v["#map"]] for v in values]) for i in (0, 1))
        pairs = (zip(*both, strict=True) for both in zip(keys, items, strict=True))
        return f"({key} -> {item})", [{"#map": list(map(list, some))} for some in pairs]
    if shape == "#tup":
        return _type_tuples([value["#tup"] for value in values])
    return _type_records({name: infer_type([value[name] for value in values]) for name in values[0]})


def _shape(value: Any) -> Hashable:
    if isinstance(value, int):
        return "Bool" if isinstance(value, bool) else "Int"
    if isinstance(value, str) or not value or "#unserializable" in value:
        return "Str"
    if "#bigint" in value:
        return "Int"
    return next((tag for tag in ("#set", "#map", "#tup") if tag in value), tuple(sorted(value)))


def _type_members(collections: Sequence[Sequence[Any]]) -> TypedValues:
    """Return the common type of the collections' members, and each collection as a list."""
    member, found = infer_type([value for collection in collections for value in collection])
    rest = iter(found)
    return member, [list(islice(rest, len(collection))) for collection in collections]


def _type_sequences(collections: Sequence[Sequence[Any]]) -> TypedValues:
    member, found = _type_members(collections)
    return f"Seq({member})", found


def _type_tuples(tuples: Sequence[Sequence[Any]]) -> TypedValues:
    if len(set(map(len, tuples))) > 1 or not tuples[0]:
        return _type_sequences(tuples)
    types, columns = zip(*map(infer_type, zip(*tuples, strict=True)), strict=True)
    return f"<<{', '.join(types)}>>", [{"#tup": list(row)} for row in zip(*columns, strict=True)]


def _type_records(fields: dict[str, TypedValues]) -> TypedValues:
    """Type records in square-bracket notation, the only one that Apalache's ITF reader accepts."""
    rows = zip(*(values for _, values in fields.values()), strict=True)
    types = ", ".join(f"{name}: {type}" for name, (type, _) in fields.items())
    return f"[{types}]", [dict(zip(fields, row, strict=True)) for row in rows]


def _type_mixed(values: Sequence[Any], shapes: Sequence[Hashable]) -> TypedValues:
    if "none" in values:
        return _type_sequences([[] if value == "none" else [value] for value in values])
    cases = ([[value] if _shape(value) == shape else [] for value in values] for shape in shapes)
    return _type_records({f"case{number}": _type_sequences(case) for number, case in enumerate(cases, 1)})
