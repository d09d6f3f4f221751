"""Reads the sender and the receivers of a message in a TLA+ state, from its fields or from the indices of its queue.

TLA+ has no notion of a message, so the diagram of a counterexample must guess its two *ends*. They may be fields with
customary names, as in `[from |-> a, to |-> b, val |-> 1]`, or indices, as for a member of `queue[a][b]`. Either way the
result is `Envelope("a", "b", content)`. The hints --sender and --receiver each name a field, or an index as "index1" or
"index2".
"""

import re
from collections.abc import Iterator
from enum import Enum, auto
from functools import lru_cache
from typing import NamedTuple

from ..common.values import Function, Value, format_value, is_record, list_pairs
from .tla_trace import MessageHints

SENDER_FIELDS = ("from", "src", "source", "sender", "snd", "sndr", "frm", "origin", "orig")
RECEIVER_FIELDS = ("to", "dst", "dest", "destination", "receiver", "rcv", "rcvr", "recv", "recipient", "target")
DECORATED = "(?:m|msg)?(?:{})(?:s|id|node|proc|process|pid|addr)?"
"""A pattern for the field name {} with a common prefix or suffix."""
EVERYONE = frozenset(["*", "all", "any", "everyone", "broadcast", "bcast", "none", "nil", "null"])
"""In a receiver field, these make the message a broadcast."""
MAX_NESTING = 3

FieldPath = tuple[str, ...]
"""The names that lead to a field of nested records, such as ("header", "from")."""


class Indexing(Enum):
    """What the indices of a container mean."""

    RECEIVER_LAST = auto()
    """inbox[receiver], or queue[sender][receiver]."""
    SENDER_LAST = auto()
    """outbox[sender], or queue[receiver][sender]."""
    UNRELATED = auto()
    """They are no processes, as in msgs[round]."""


class Envelope(NamedTuple):
    """A message in a channel. The sender is None if only the step that adds the message tells, and the receiver is None
    if only the steps that read it tell, as for a broadcast."""

    sender: str | None
    receiver: str | None
    content: Value


class Addressed(NamedTuple):
    """An envelope for each receiver of a message, and which ends the message's own fields name."""

    envelopes: tuple[Envelope, ...]
    names_sender: bool
    names_receiver: bool


def address_message(
    member: Value, indices: tuple[Value, ...], indexing: Indexing, hints: MessageHints
) -> Addressed | None:
    """Return the envelopes of the message `member`, which lies in the queue at `indices`.

    Return None if it lacks a field that the hints name.
    """
    by_index = {f"index{number}": index for number, index in enumerate(indices, 1)}
    ends, is_field, paths = [], [], []  # each gets an entry for the sender, and then one for the receiver
    for hint, guess in zip((hints.sender, hints.receiver), _guess_fields(member), strict=True):
        paths.append(path := tuple(hint.split(".")) if hint else guess)
        end = _select_field(member, path) if path else None
        is_field.append(end is not None)
        if end is None and hint and hint not in by_index:
            return None
        ends.append(by_index.get(hint or "") if end is None else end)
    content = _remove_fields(member, [path for path in paths if path])
    sender, receiver = ends
    if isinstance(sender, frozenset):  # such as the set of all who have signed
        sender = None
    is_for_all = receiver is not None and name_of(receiver).lower() in EVERYONE
    sender, receiver = _complete_ends(sender, None if is_for_all else receiver, indices, indexing)
    receivers = receiver if isinstance(receiver, frozenset) else [receiver]
    envelopes = tuple(Envelope(_name_end(sender), _name_end(each), content) for each in receivers)
    return Addressed(envelopes, *is_field)


def address_hop(member: Value, indices: tuple[Value, ...], indexing: Indexing) -> Addressed:
    """Like `address_message`, for a message whose receiver field means something else, such as the end of a route.

    The indices of its queue give the receiver of this hop, and that field stays in the content.
    """
    path, _ = _guess_fields(member)
    named = _select_field(member, path) if path and len(indices) == 1 else None
    sender, receiver = _complete_ends(None if isinstance(named, frozenset) else named, None, indices, indexing)
    content = _remove_fields(member, [path] if path else [])
    return Addressed((Envelope(_name_end(sender), _name_end(receiver), content),), named is not None, False)


def _name_end(end: Value | None) -> str | None:
    return None if end is None else name_of(end)


def _guess_fields(member: Value) -> tuple[FieldPath | None, FieldPath | None]:
    """Return the paths of the sender and the receiver, from the outermost record that has either.

    A packet that names only its receiver may have the sender in its message, as in `[dst |-> b, msg |-> [src |-> a]]`.
    A nested record counts only if it is the sole one with an address, so that the payload is not taken for a header.
    """
    level: list[tuple[FieldPath, Value]] = [((), member)]
    outer_receiver = None
    for _ in range(MAX_NESTING):
        found = []
        for path, record in level:
            names = tuple(name for name, _ in list_pairs(record)) if is_record(record) else ()
            sender, receiver = find_field(names, SENDER_FIELDS), find_field(names, RECEIVER_FIELDS)
            if sender or receiver:
                found.append(((*path, sender) if sender else None, (*path, receiver) if receiver else None))
        if len(found) > 1:
            break
        for sender_path, receiver_path in found:
            outer_receiver = outer_receiver or receiver_path
            if sender_path:
                return sender_path, outer_receiver
        level = [
            ((*path, str(key)), part) for path, value in level for key, part in list_pairs(value) if is_record(part)
        ]
    return None, outer_receiver


def _select_field(value: Value, path: FieldPath) -> Value | None:
    for name in path:
        value = next((part for key, part in list_pairs(value) if str(key) == name), None)
    return value


def _remove_fields(value: Value, paths: list[FieldPath]) -> Value:
    """Return the content of a message: what is left of a record or tuple without the fields at these paths."""
    if not paths or not isinstance(value, tuple | Function):
        return value
    pairs = []
    for key, part in list_pairs(value):
        if (str(key),) not in paths:
            inner_paths = [path[1:] for path in paths if path[0] == str(key)]  # such as `from` of `header.from`
            pairs.append((key, _remove_fields(part, inner_paths)))
    return tuple(part for _, part in pairs) if isinstance(value, tuple) else Function(frozenset(pairs))


def _complete_ends(
    sender: Value | None, receiver: Value | None, indices: tuple[Value, ...], indexing: Indexing
) -> tuple[Value | None, Value | None]:
    """Return the sender and the receiver, taking one that the message does not name from the indices of its queue."""
    if len(indices) not in (1, 2) or indexing is Indexing.UNRELATED:
        return sender, receiver
    if len(indices) == 1 and indexing is Indexing.SENDER_LAST and receiver is None:
        return indices[0] if sender is None else sender, None
    # If the sender field is neither index, it names where the message began, and the indices are the ends of this hop.
    if len(indices) == 2 and receiver is None and sender not in indices:
        first, second = indices
        return (second, first) if indexing is Indexing.SENDER_LAST else (first, second)
    if receiver is None:
        others = [index for index in indices if index != sender]
        return sender, (others or indices)[-1]  # without another index, the sender writes to itself
    if sender is None:
        return next((index for index in indices if index != receiver), None), receiver
    return sender, receiver


@lru_cache(maxsize=256)
def find_field(fields: tuple[str, ...], names: tuple[str, ...]) -> str | None:
    """Return the field with the first of these names, which may be decorated as in mdest, from_id or srcNode."""
    plain = {name.lower().replace("_", ""): name for name in fields}
    return next((plain[key] for name in names for key in plain if re.fullmatch(DECORATED.format(name), key)), None)


def name_of(value: Value) -> str:
    """Return a value as a name in a diagram: a string without its quotes."""
    return value if isinstance(value, str) and value else format_value(value)


def iter_mentions(content: Value) -> Iterator[str]:
    """Yield the names in a message's fields that may be processes. A number could mean anything, and is left out."""
    return (name_of(part) for _, part in list_pairs(content) if not isinstance(part, int))
