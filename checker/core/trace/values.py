"""Encodes a model's states and control information as JSON values, and formats the encoded values.

A value from the environment becomes `$NAME`. Apart from that:

Integers, strings, Booleans and None stay as they are. A named tuple, dataclass or plain object becomes an object with
its field names, and so does an outermost dict of names. A tuple, list or deque becomes a list, a set {"set": [...]}
(sorted), a mapping {"map": [[key, value], ...]} (a dict in its own order), and an enum member its name. An integer
beyond 2^53 becomes {"int": "0x..."}, so that any JSON reader keeps it exact. Mutable objects, lists, deques, and
classes that would look alike in one trace, become {"class": name, ...fields} or {"class": name, "value": ...}.

For example, the named tuple `State(clock=(1, 0), log=frozenset({3}))` becomes {"clock": [1, 0], "log": {"set": [3]}}.
An object with field names is a struct, and one such as {"set": ...} or {"map": ...} is a *tagged value*.
"""

import json
from collections import deque
from collections.abc import Callable, Iterable, Mapping, Set
from enum import Enum
from math import copysign, isfinite
from typing import Any

from precede.checker.support.environment import hide_environment
from precede.checker.support.errors import ModelError
from precede.models import Message
from ..external import Body, ProgramState, escape_invisible
from ..model_calls.values import MAX_DEPTH, named_fields, stable_repr

Value = Any
"""An encoded value: None, bool, int, float, str, list of values, or dict from str to values."""

MAX_EXACT_INT = 2**53
SECRET_NUMBERS = range(10**7, 10**1000)
"""Integers that are hidden if they are in the environment. A smaller one may well be a parameter or a counter."""
CLASS = "class"
"""The key of a class name. It is a keyword of Python, so no field has this name."""
EVERY_STRUCT = "*"
"""Among the class names to encode, it stands for each class with fields, apart from `Message`."""


def encode(value: object, depth: int = 0, classes: Set[str] = frozenset()) -> Value:
    """Encode a value of a model, with the class names in `classes`.

    Raises ModelError for a value that is nested deeper than `MAX_DEPTH`.
    """
    if depth > MAX_DEPTH:
        raise ModelError(f"a state or packet is nested deeper than {MAX_DEPTH} levels and cannot be written to a trace")
    encoded = _encode_content(value, depth, classes)
    if not classes:
        return encoded
    name = class_name(type(value))
    may_be_named = EVERY_STRUCT in classes and isinstance(encoded, dict | list) and not isinstance(value, Message)
    if name not in classes and not (may_be_named and named_fields(value) is not None):
        return encoded
    return {CLASS: name, **({"value": encoded} if named_fields(value) is None else encoded or {})}


def _encode_content(value: object, depth: int, classes: Set[str]) -> Value:
    if isinstance(value, Enum):
        return value.name
    if value is None or isinstance(value, bool | float):
        return value if value is None or isfinite(value) else {"text": str(value)}
    if isinstance(value, int):
        return _encode_integer(int(value))
    if isinstance(value, str):
        return hide_environment(str(value))
    if isinstance(value, ProgramState | Body):
        return encode_program_json(value.shown())
    if isinstance(value, Set):
        return {"set": _encode_sorted(value, depth + 1, classes)}
    if isinstance(value, dict) and type(value).__hash__ is None:
        if depth == 0 and is_struct_dict(value):
            return {name: encode(v, 1, classes) for name, v in value.items()}
        return {"map": [[encode(key, depth + 1, classes), encode(v, depth + 1, classes)] for key, v in value.items()]}
    if isinstance(value, Mapping):
        return {"map": _encode_sorted(value.items(), depth, classes)}
    if (named := named_fields(value)) is not None and (named or not isinstance(value, tuple)):
        return {name: encode(v, depth + 1, classes) for name, v in named.items()}
    if isinstance(value, tuple | list | deque):
        return [encode(v, depth + 1, classes) for v in value]
    return {"text": stable_repr(value)}


def _encode_integer(value: int) -> Value:
    if value in SECRET_NUMBERS and (text := hide_environment(str(value))).startswith("$"):
        return {"text": text}
    return value if abs(value) <= MAX_EXACT_INT else {"int": hex(value)}


def is_struct_dict(value: dict[Any, Any]) -> bool:
    """Return whether a dict is encoded as a struct if it is outermost: no reader may take it for a tagged value."""
    is_tag = len(value) == 1 and next(iter(value)) in ("set", "map", "int", "text")
    are_names = all(type(key) is str and key.isidentifier() and key != CLASS for key in value)
    are_names = are_names and all(hide_environment(key) == key for key in value)
    return bool(value) and are_names and not is_tag


def _encode_sorted(items: Iterable[object], depth: int, classes: Set[str]) -> list[Value]:
    """Encode the items of a set. Class names only break ties, so that they do not move an item."""
    if not classes:
        return sorted((encode(item, depth) for item in items), key=sort_key)
    pairs = ([encode(item, depth), encode(item, depth, classes)] for item in items)
    return [named for _, named in sorted(pairs, key=sort_key)]


def class_name(kind: type) -> str:
    """Return the name under which a trace stores a class."""
    return kind.__qualname__.rpartition("<locals>.")[2]


def stored_classes(value: Value) -> frozenset[str]:
    """Return the class names in an encoded value."""
    return frozenset([value[CLASS]] if _has_class(value) else ()).union(*map(stored_classes, list_parts(value)))


def list_parts(value: Value) -> Iterable[Value]:
    """Return the values directly inside a JSON object or list; none for another value."""
    if isinstance(value, dict):
        return value.values()
    return value if isinstance(value, list) else ()


def _has_class(value: Value) -> bool:
    return isinstance(value, dict) and next(iter(value), None) == CLASS and isinstance(value[CLASS], str)


def unwrap_list(value: Value) -> Value:
    """Return the items of an encoded list or deque, as a tuple is encoded; any other value as it is."""
    is_list = _has_class(value) and value[CLASS] in ("list", "deque") and isinstance(value.get("value"), list)
    return value["value"] if is_list and len(value) == 2 else value


def _format_sequence(value: Value, format: Callable[[Value], str]) -> str | None:
    """Format a tuple as (1,2), a list as [1,2] and a deque as deque[1,2]; return None for any other value."""
    if not isinstance(items := unwrap_list(value), list):
        return None
    text = join_values(items, format)
    return f"({text})" if items is value else f"{value[CLASS].removeprefix('list')}[{text}]"


def encode_program_json(value: Any, depth: int = 0) -> Value:
    """Encode a program's JSON. The outermost object is a struct; inner ones are mappings, which show their keys."""
    if depth == MAX_DEPTH // 2:
        return hide_environment(json.dumps(value))
    if isinstance(value, list):
        return [encode_program_json(part, depth + 1) for part in value]
    if not isinstance(value, dict):
        return encode(value)
    struct = {hide_environment(name): encode_program_json(part, depth + 1) for name, part in value.items()}
    if depth == 0 and struct and _format_tagged(struct) is None:
        return struct
    return {"map": [[name, struct[name]] for name in sorted(struct)]}


def format_value(value: Value) -> str:
    """Format an encoded value on one line, in the papers' notation: (1,2,{3,4}). The result is safe to print."""
    if text := _format_sequence(value, format_value):
        return text
    if _has_class(value):
        name, *parts = value.values()
        return f"{printable(name)}({join_values(parts)})"
    if isinstance(value, dict):
        tagged = _format_tagged(value)
        return f"({join_values(list(value.values()))})" if tagged is None else tagged
    if value is None:
        return "-"
    return (printable(escape_invisible(value).replace("\n", r"\n")) or '""') if isinstance(value, str) else str(value)


def format_record(value: Value) -> str:
    """Format an encoded value on one line, with field names if it is a struct: CI = {(1,1,{2})}, DC = {}."""
    if is_struct(value) and not (_has_class(value) or is_message(value)):
        return ", ".join(f"{printable(name)} = {text}" for name, text in format_fields(value))
    return format_named(value)


def format_named(value: Value) -> str:
    """Like `format_value`, but structs at any depth show their field names, and a message is shown by its id."""
    if is_struct(value):
        if is_message(value):
            return f"{format_value(value['sender'])}.{format_value(value['number'])}"
        kind = printable(value[CLASS]) if _has_class(value) else ""
        named = list(value.items())[1 if kind else 0 :]  # without the class name, which comes first
        if _is_marked_string(value):
            return printable(repr(value["value"]))
        if kind and [name for name, _ in named] == ["value"]:
            return f"{kind}({format_named(value['value'])})"
        return f"{kind}({', '.join(f'{printable(name)}={format_named(part)}' for name, part in named)})"
    if text := _format_sequence(value, format_named):
        return text
    if is_map(value):  # a key that is a name stands as that of a field does
        keys = (k["value"] if _is_marked_string(k) and k["value"].isidentifier() else k for k, _ in value["map"])
        value = {"map": [[key, part] for key, (_, part) in zip(keys, value["map"], strict=True)]}
    return _format_tagged(value, format_named) or format_value(value)


def _is_marked_string(value: Value) -> bool:
    """Return whether a string was encoded with its class, which tells it from the name of an enum's member."""
    return _has_class(value) and value[CLASS] == "str" and isinstance(value.get("value"), str)


def format_key(key: Value) -> str:
    """Format the key in `state[key]`. A string that would pass for an integer is quoted."""
    return repr(key) if isinstance(key, str) and key.removeprefix("-").isdecimal() else format_named(key)


def format_fields(value: Value, keep: Callable[[Value], bool] = lambda _: True) -> list[tuple[str, str]]:
    """Return (name, formatted value) for each field of a state; those of a nested state are named as in "ks.LOG".

    A state without fields is one field, "state", and a class is none. `keep` selects fields by their values.
    """
    found = []
    for name, part in (_list_fields(value) or {"state": value}).items():
        if _list_fields(part):
            found += [(f"{name}.{inner}", text) for inner, text in format_fields(part, keep)]
        elif keep(part):
            found.append((name, format_named(part)))
    return found


def _list_fields(value: Value) -> dict[str, Value]:
    """Return the fields of a struct, without its class; none for a message, or for another value."""
    if not is_struct(value) or is_message(value):
        return {}
    return dict(list(value.items())[1:]) if _has_class(value) else value


def holds_message(value: Value, message: tuple[int, int]) -> bool:
    """Return whether the message (sender, number) occurs in an encoded value."""
    if isinstance(value, dict) and "dests" in value and (value.get("sender"), value.get("number")) == message:
        return True
    return any(holds_message(part, message) for part in list_parts(value))


def shorten(text: str, max_length: int) -> str:
    """Cut a text to `max_length` characters, of which the last are "..."."""
    return text if len(text) <= max_length else f"{text[: max_length - 3]}..."


def printable(text: str) -> str:
    """Replace line breaks and other control characters, which could drive a terminal or break an XML file."""
    return "".join(c if c.isprintable() else "�" for c in text)


def is_same_value(a: Value, b: Value) -> bool:
    """Return whether two encoded values are equal, treating 1, 1.0 and true as different."""
    return sort_key(a) == sort_key(b)


def is_set(value: Value) -> bool:
    """Return whether an encoded value is a set."""
    return isinstance(value, dict) and set(value) == {"set"} and isinstance(value["set"], list)


def is_map(value: Value) -> bool:
    """Return whether an encoded value is a mapping."""
    pairs = value.get("map") if isinstance(value, dict) and len(value) == 1 else None
    return isinstance(pairs, list) and all(isinstance(pair, list) and len(pair) == 2 for pair in pairs)


def _is_opaque(value: dict[str, Value]) -> bool:
    """Return whether an object is a large integer, or the text of a value that has no encoding."""
    return len(value) == 1 and isinstance(value.get("int", value.get("text")), str)


def is_struct(value: Value) -> bool:
    """Return whether an encoded value has field names."""
    if not isinstance(unwrap_list(value), dict):
        return False
    return bool(value) and not (is_set(value) or is_map(value) or _is_opaque(value))


def is_message(struct: dict[str, Value]) -> bool:
    """Return whether a struct is an encoded `Message`."""
    return list(struct) == list(Message._fields)


def as_struct(value: Value) -> dict[str, Value]:
    """Return a struct as it is, and any other value as the one field "state"."""
    return value if is_struct(value) else {"state": value}


def _format_tagged(value: Value, format: Callable[[Value], str] = format_value) -> str | None:
    """Format a set, a mapping, a large integer or an opaque value; return None for any other value."""
    if is_set(value):
        return f"{{{join_values(value['set'], format)}}}"
    if is_map(value):
        return f"{{{', '.join(f'{format(k)}: {format(v)}' for k, v in value['map'])}}}"
    if not (isinstance(value, dict) and _is_opaque(value)):
        return None
    lines = next(iter(value.values())).split("\n")  # the text of a NumPy array has several
    return printable(" ".join(line.strip() for line in lines))


def join_values(values: list[Value], format: Callable[[Value], str] = format_value) -> str:
    """Join values with ", " if all are lists or all are objects, such as the rows of a matrix; else with ","."""
    is_nested = any(all(isinstance(v, kind) for v in values) for kind in (list, dict))
    return (", " if is_nested else ",").join(map(format, values))


def sort_key(value: Value) -> tuple[Any, ...]:
    """Return a key that orders all encoded values: by type, then by value."""
    if value is None:
        return (0,)
    if isinstance(value, bool):
        return (1, value)
    if isinstance(value, int):
        return (2, value)
    if isinstance(value, float):
        return (3, value, copysign(1, value))
    if isinstance(value, str):
        return (4, value)
    if isinstance(value, list):
        return (5, tuple(map(sort_key, value)))
    return (6, tuple((name, sort_key(v)) for name, v in value.items()))
