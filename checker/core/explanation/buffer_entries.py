"""Guesses whether a value of a user's model is a *buffer entry*: the form in which it keeps one message in a buffer.

That is a message, a packet, or a tuple, struct or dict with one of these, such as (sender, stamp, message).
"""

from collections import deque
from collections.abc import Iterable
from typing import Any

from precede.models import Message, Packet
from ..causal_past import MessageId
from ..model_calls.values import named_fields

MAX_ENTRY_FIELDS = 12
"""A tuple or struct with more fields is not taken for an entry."""
COLLECTIONS = (tuple, list, deque, set, frozenset, dict)
SCALARS = (type(None), bool, int, float, str)
CONTROL_PACKAGES = ("_asyncio", "asyncio", "concurrent", "contextlib", "threading")
"""Their objects, such as a task, run the model's code. Their fields are none of its data."""


def read_fields(value: Any) -> dict[str, Any]:
    """Return the fields of a struct by name; none for another value."""
    if type(value) in COLLECTIONS:  # most values are, and `named_fields` takes long to tell
        return {}
    is_control = type(value).__module__.partition(".")[0] in CONTROL_PACKAGES
    return {} if is_control else named_fields(value) or {}


def find_entry(value: Any, depth: int = 2) -> MessageId | None:
    """Return the message of which a value is an entry, or None. A buffer with one message is no entry.

    This is a guess: an entry has at least two fields, and exactly one message within `depth` levels of nesting.
    """
    if isinstance(value, Packet):
        value = value.message
    if isinstance(value, Message):
        return value.sender, value.number
    if isinstance(value, SCALARS) or not depth:
        return None
    if isinstance(value, dict):
        parts = list(value.values()) if all(isinstance(key, str) for key in value) else []
    else:
        parts = list(value) if isinstance(value, tuple | list) else list(read_fields(value).values())
    if not 2 <= len(parts) <= MAX_ENTRY_FIELDS:
        return None
    direct = [part for part in parts if isinstance(part, Message | Packet)]
    # A message that is itself a field wins over any that lie deeper, such as those in a timestamp.
    entries = [find_entry(part, depth - 1) for part in direct or parts]
    found = [message for message in entries if message is not None]
    return found[0] if len(found) == 1 else None


def list_items(value: Any) -> Iterable[Any]:
    """Return the items of a collection, with both the keys and the values of a dict; none for another value."""
    if isinstance(value, dict):
        return [*value, *value.values()]
    return value if isinstance(value, COLLECTIONS) else ()
