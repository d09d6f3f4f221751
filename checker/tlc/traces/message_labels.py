"""Gives a message of a TLA+ run a short label: its kind, then its other short values in brackets.

The label stands on the message's arrow in a diagram: `[type |-> "Vote", term |-> 2, ok |-> TRUE]` becomes Vote(TRUE,2).
A *variant record* is `[tag |-> ..., value |-> ...]`, as the tools Quint and Apalache write it.
"""

from collections.abc import Iterator

from ..common.values import Function, Value, is_record, list_pairs
from .message_addresses import find_field, name_of

KIND_FIELDS = ("type", "typ", "kind", "tag", "method", "op", "cmd", "action", "text", "name")
MAX_LABEL = 36
MAX_PART = 24
MAX_INNER_FIELDS = 3
UNITS = ((), Function(frozenset()), Function(frozenset([("tag", "UNIT")])))
"""What a variant without a value carries, in the files of Quint and Apalache."""


def format_label(content: Value, default_kind: str = "") -> str:
    """Return the label of a message without its addresses; "" if nothing in it is short enough."""
    kind, parts = split_kind(content)
    texts = [text for part in parts for text in _format_part(part) if len(text) <= MAX_PART]
    kind = kind or default_kind
    if not kind and len(texts) == 1:
        kind = texts.pop()
    label = kind + (f"({','.join(texts)})" if texts else "")
    while len(label) > MAX_LABEL and texts:
        texts.pop()
        label = f"{kind}({','.join([*texts, '...'])})"
    return label if len(label) <= MAX_LABEL else f"{label[: MAX_LABEL - 3]}..."


def split_kind(content: Value) -> tuple[str, list[Value]]:
    """Return the kind of a message, or "", and its other values. The kind may be in a nested record or a variant."""
    if isinstance(content, tuple):
        has_kind = bool(content) and isinstance(content[0], str)
        return (content[0], list(content[1:])) if has_kind else ("", list(content))
    if not is_record(content):
        return "", [content]
    fields = dict(list_pairs(content))
    if _is_variant(content):
        return name_of(fields["tag"]), list(_unpack(fields["value"]))
    name = find_field(tuple(fields), KIND_FIELDS)
    if name and not is_record(fields[name]) and len(name_of(fields[name])) <= MAX_LABEL:
        return name_of(fields.pop(name)), list(fields.values())
    for nested in sorted(fields, key=lambda other: other != name):
        kind, inner = split_kind(fields[nested]) if is_record(fields[nested]) else ("", [])
        if kind:
            return kind, inner + [part for other, part in fields.items() if other != nested]
    return "", list(fields.values())


def _is_variant(value: Value) -> bool:
    return is_record(value) and {name for name, _ in value.pairs} == {"tag", "value"}


def _unpack(payload: Value) -> Iterator[Value]:
    if payload not in UNITS:
        yield from (part for _, part in list_pairs(payload)) if isinstance(payload, tuple | Function) else [payload]


def _format_part(part: Value) -> list[str]:
    """Return the text of a value; for a small record, those of its fields."""
    if _is_variant(part):
        return [format_label(part)]
    if part in UNITS[1:]:
        return []
    is_small = is_record(part) and len(part.pairs) <= MAX_INNER_FIELDS
    return [name_of(inner) for _, inner in list_pairs(part)] if is_small else [name_of(part)]
