"""Name the fields by which an audit with --sequence has grouped the records."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from ..readers.fields import FieldLayout
from ..tables import shorten

CONSUMER_MEANINGS = ("group", "service", "process")
"""The first of these that a log has names the consumer."""
STREAM_MEANINGS = ("channel", "partition", "sender")
KEY_MEANINGS = ("key", "subkey")


def list_grouping_fields(layouts: Sequence[FieldLayout], has_key: bool) -> dict[str, str]:
    """Return the meaning of each field whose values set ordering groups apart, the widest groups first."""
    fields: dict[str, str] = {}
    for layout in layouts:
        for meaning in _list_meanings(layout, has_key):
            for name in layout.sampled_fields(meaning):
                fields.setdefault(name, meaning)
    return fields


def _list_meanings(layout: FieldLayout, has_key: bool) -> Iterator[str]:
    yield from ("execution", "namespace")
    yield from [meaning for meaning in CONSUMER_MEANINGS if layout.sampled_fields(meaning)][:1]
    yield from STREAM_MEANINGS
    yield from KEY_MEANINGS if has_key else ()


def describe_grouping(names: Sequence[str]) -> str:
    """Return a phrase such as "for each `topic` and `partition`", or "in the whole log" without names."""
    if not names:
        return "in the whole log"
    *others, last = (f"`{shorten(name)}`" for name in names)
    return f"for each {', '.join(others)} and {last}" if others else f"for each {last}"
