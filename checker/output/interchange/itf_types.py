"""Infers an Apalache type for the values that a variable of an ITF trace takes, and adapts the values to it.

ITF writes values as JSON: {"#set": [...]}, {"#map": [[key, value], ...]}, {"#tup": [...]}, a list for a sequence, and
an object for a struct. For example, {"#tup": [1]} and {"#tup": [1, 2]} together get the type Seq(Int).

Apalache needs one type per variable. So tuples of varying length become sequences, an optional value becomes a sequence
of at most one value, and any other mix of shapes becomes a struct of such sequences.
"""

from collections.abc import Hashable, Sequence
from itertools import islice
from typing import Any

TypedValues = tuple[str, list[Any]]
"""The name of a type, and values in the form that this type demands."""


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
    if shape == "Seq":
        return _type_sequences(values)
    if shape == "#set":
        member, sets = _type_members([value["#set"] for value in values])
        return f"Set({member})", [{"#set": members} for members in sets]
    if shape == "#map":
        return _type_maps([value["#map"] for value in values])
    if shape == "#tup":
        return _type_tuples([value["#tup"] for value in values])
    return _type_structs({name: infer_type([value[name] for value in values]) for name in values[0]})


def _shape(value: Any) -> Hashable:
    """Return the outermost type of an ITF value: a scalar type, a collection's tag, or a struct's field names."""
    if isinstance(value, int):
        return "Bool" if isinstance(value, bool) else "Int"
    if isinstance(value, list):
        return "Seq"
    if isinstance(value, str) or not value or "#unserializable" in value:
        return "Str"
    if "#bigint" in value:
        return "Int"
    return next((tag for tag in ("#set", "#map", "#tup") if tag in value), tuple(sorted(value)))


def _type_members(collections: Sequence[Sequence[Any]]) -> TypedValues:
    """Return the common type of the collections' members, and each collection as a list."""
    member, typed = infer_type([value for collection in collections for value in collection])
    rest = iter(typed)
    return member, [list(islice(rest, len(collection))) for collection in collections]


def _type_sequences(collections: Sequence[Sequence[Any]]) -> TypedValues:
    member, typed = _type_members(collections)
    return f"Seq({member})", typed


def _type_maps(maps: Sequence[Sequence[Any]]) -> TypedValues:
    """Type maps, each a list of [key, value] pairs."""
    key_type, keys = _type_members([[key for key, _ in pairs] for pairs in maps])
    value_type, values = _type_members([[value for _, value in pairs] for pairs in maps])
    typed = [{"#map": list(map(list, zip(*one_map, strict=True)))} for one_map in zip(keys, values, strict=True)]
    return f"({key_type} -> {value_type})", typed


def _type_tuples(tuples: Sequence[Sequence[Any]]) -> TypedValues:
    if len(set(map(len, tuples))) > 1 or not tuples[0]:
        return _type_sequences(tuples)
    by_position = [infer_type(column) for column in zip(*tuples, strict=True)]
    types, columns = zip(*by_position, strict=True)
    return f"<<{', '.join(types)}>>", [{"#tup": list(row)} for row in zip(*columns, strict=True)]


def _type_structs(fields: dict[str, TypedValues]) -> TypedValues:
    """Type structs in braces, the only notation that the ITF reader of Apalache accepts from 0.52 on."""
    rows = zip(*(values for _, values in fields.values()), strict=True)
    types = ", ".join(f"{name}: {type}" for name, (type, _) in fields.items())
    return f"{{{types}}}", [dict(zip(fields, row, strict=True)) for row in rows]


def _type_mixed(values: Sequence[Any], shapes: Sequence[Hashable]) -> TypedValues:
    """Give values of different shapes one type: an optional value, or a struct with one optional field per shape."""
    if "none" in values:
        return _type_sequences([[] if value == "none" else [value] for value in values])
    cases = []
    for shape in shapes:  # a sequence of at most one item stands for an optional value
        cases.append([[value] if _shape(value) == shape else [] for value in values])
    return _type_structs({f"case{number}": _type_sequences(case) for number, case in enumerate(cases, 1)})
