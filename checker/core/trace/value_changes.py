"""Compares two states of a trace, and lists their differences, such as ("clock[2]", "0 -> 1").

The states are JSON data, as `values` encodes them: a set is {"set": [...]}, a mapping {"map": [[key, value], ...]}, and
a struct an object with field names.
"""

from .values import (
    CLASS,
    Value,
    as_struct,
    format_key,
    format_named,
    is_map,
    is_message,
    is_same_value,
    is_set,
    is_struct,
    join_values,
    sort_key,
    unwrap_list,
)


def diff_values(before: Value, after: Value, first_index: int = 1) -> list[tuple[str, str]]:
    """Return the changes from one encoded value to another, as (field or element, description) pairs.

    Nested structs are compared by field, mappings by key, and sets by their elements. Vectors and matrices are compared
    element by element, counted from `first_index`; a queue that grows or shrinks shows what it gains and loses.
    """
    return _diff_parts(as_struct(before), as_struct(after), first_index)


def diff_views(before: Value, after: Value) -> list[tuple[str, str]]:
    """Like `diff_values`, for the JSON that a replica shows. A list is written whole, so that positions show."""
    return diff_values(_format_lists(before), _format_lists(after))


def _format_lists(value: Value) -> Value:
    """Replace each list in a program's encoded JSON by its text, such as [a,b]."""
    if isinstance(value, list):
        return {"text": f"[{join_values(value, lambda item: format_named(_format_lists(item)))}]"}
    if is_map(value):
        return {"map": [[key, _format_lists(part)] for key, part in value["map"]]}
    return {name: _format_lists(part) for name, part in value.items()} if is_struct(value) else value


def _diff_parts(
    old: dict[str, Value], new: dict[str, Value], first_index: int, prefix: str = ""
) -> list[tuple[str, str]]:
    """Compare two structs, or two mappings, by name. `prefix` is the path that leads to them."""
    changes: list[tuple[str, str]] = []
    for name in [*old, *(n for n in new if n not in old)]:
        if name not in old:
            changes.append((prefix + name, f"new: {format_named(new[name])}"))
        elif name not in new:
            changes.append((prefix + name, f"{format_named(old[name])} -> gone"))
        else:
            changes += _diff_field(prefix + name, old[name], new[name], first_index)
    return changes


def _diff_field(name: str, old: Value, new: Value, first_index: int) -> list[tuple[str, str]]:
    """Return the changes within the field `name`, as finely as its type allows; else "old -> new"."""
    if is_same_value(old, new):
        return []
    before, after = unwrap_list(old), unwrap_list(new)
    if isinstance(before, list) and isinstance(after, list):
        if len(before) == len(after):
            found: list[tuple[str, str]] = []
            for index, (old_item, new_item) in enumerate(zip(before, after, strict=True), first_index):
                found += _diff_field(f"{name}[{index}]", old_item, new_item, first_index)
            if found:  # else only the class of the list has changed, which the last line shows
                return found
        elif (changes := _diff_queue(before, after)) is not None:
            return [(name, changes)]
    elif is_set(old) and is_set(new):
        return [(name, _format_changes(_without(old["set"], new["set"]), _without(new["set"], old["set"])))]
    elif is_map(old) and is_map(new):
        before, after = ({f"[{format_key(key)}]": part for key, part in value["map"]} for value in (old, new))
        # Two keys that are printed alike would hide one entry.
        are_keys_distinct = len(before) == len(old["map"]) and len(after) == len(new["map"])
        if are_keys_distinct and (found := _diff_parts(before, after, first_index, name)):
            return found
    elif is_struct(old) and is_struct(new) and not is_message(old) and old.get(CLASS) == new.get(CLASS):
        return _diff_parts(old, new, first_index, f"{name}.")
    return [(name, f"{format_named(old)} -> {format_named(new)}")]


def _diff_queue(old: list[Value], new: list[Value]) -> str | None:
    """Describe the elements that a sequence lost and gained; None if that would not determine the new sequence well."""
    removed, added = _without(old, new), _without(new, old)
    is_in_order = is_same_value(_without(old, removed) + added, new)
    return _format_changes(removed, added) if is_in_order and (removed or added) else None


def _format_changes(removed: list[Value], added: list[Value]) -> str:
    return "  ".join([*(f"- {format_named(v)}" for v in removed), *(f"+ {format_named(v)}" for v in added)])


def _without(values: list[Value], others: list[Value]) -> list[Value]:
    excluded = set(map(sort_key, others))
    return [value for value in values if sort_key(value) not in excluded]
