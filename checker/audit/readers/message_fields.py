"""Choose the fields that tell whether two log records with one position are the same message, for --sequence.

If version 2 occurs twice, it may be one message that came again, or two different ones. A message id settles that.
Without one, the *content* does: the fields of the message's payload. The consumer's own fields, such as the attempt or
the time of handling, are ignored. The remaining fields are *details*, which may be of either sort: a consumer also
writes an `id`, an `action` or a `balance`. So the audit checks whether its answer depends on them.

All of this is guessed from the names of the fields, and from `values[name][row]`, their values in the first records.
"""

import re
from collections.abc import Collection, Mapping, Sequence
from itertools import pairwise
from typing import Any

from .failure_fields import is_error_field, is_level_field, split_name

IDENTITY_MEANINGS = ("message", "content", "details")
MIN_COUNTER_VALUES = 5
"""So many values must rise to show that they count messages, and name no partitions or consumers."""
_ID = re.compile(r"(?:x|jms|amqp|sqs|kafka)?(?:message|msg|event|ce)(?:uu)?id|iddata")
"""Matches the last one or two parts of a name. `iddata` is `_id._data`, the resume token of a change in MongoDB."""
_PAYLOAD = re.compile(r"payload|value|body|data|content|after|before|fulldocument|updatedescription|documentkey")
_LIKELY_CONTENT = re.compile(
    r"id|uuid|key|op|(?:event|message|operation)?type|event(?:name)?|operation|action|state|name|title|email"
    r"|amount|balance|price|quantity|qty|total|(?:order|account|customer|user|entity|aggregate)id"
)
_OWN = re.compile(
    r".*(?:attempt|retry|retries|redeliver|receivecount|deliverycount|latency|duration|elapsed|thread|worker).*"
    r"|(?:.*(?:receive|process|handle|consume|appli|logg|ingest|deliver|finish|start)e?d?)(?:at|on|time|timestamp|ts)"
    r"(?:ms|utc)?|ts(?:ms|us|ns)?|time(?:stamp)?|tstype|timestamptype|took(?:ms)?|lag|try|tries|duplicate"
    r"|deliverytag|deliveryid|receipthandle|ackid|pendingwebhooks|offset|partition|leaderepoch|broker"
    r"|num(?:delivered|pending)|(?:consumer|delivery)seq(?:uence)?"
    r"|host(?:name)?|pod|pid|(?:trace|span|request)id|logger(?:name)?|caller"
)
"""Matches the names of the consumer's own fields, which may differ between two attempts at one message."""
_EVENT_PREFIX = re.compile(r"(?:evt|event|msg|message)[-_]", re.IGNORECASE)
_NUMBER = re.compile(r"[-+]?[0-9][0-9.,]*")
_OWN_OBJECTS = ("source", "schema", "headers")
"""A connector or a client writes these anew when it sends a message again."""
_LOGGER_FIELDS = ("msg", "message", "text", "event", "name", "m", "mt", "i")
"""In a record with a log level, these hold the text and the name of the logger."""


def _list_outer_names(name: str) -> list[str]:
    return [name[: dot.start()] for dot in re.finditer(r"\.", name[:1000])]


def find_message_id(names: Collection[str]) -> list[str]:
    """Return the outermost field that can only be the id of a message, in a list. A plain `id` may be an entity's."""
    ids = [name for name in names if _is_message_id(name)]
    return sorted(ids, key=lambda name: name.count("."))[:1]


def _is_message_id(name: str) -> bool:
    """Return whether the last part of a name says so, or the last two do together, as in `message.id`."""
    parts = split_name(name)
    return any(_ID.fullmatch("".join(ending)) for ending in (parts[-1:], parts[-2:]))


def is_likely_content(name: str) -> bool:
    """Return whether a detail has a name that is usual for a part of a message."""
    parts = split_name(name)
    is_named = _LIKELY_CONTENT.fullmatch(parts[0]) or _PAYLOAD.fullmatch(parts[0])
    return len(parts) == 1 and bool(is_named)


def is_consumers_own(name: str) -> bool:
    """Return whether a field, such as the thread or the attempt, may differ between two deliveries of one message."""
    parts = split_name(name)
    return name.startswith("(") or bool(_OWN.fullmatch(parts[-1])) or any(part in _OWN_OBJECTS for part in parts[:-1])


def is_in_payload(name: str) -> bool:
    """Return whether a field is the payload of a message, or a part of it."""
    return any(map(_PAYLOAD.fullmatch, split_name(name)))


def is_plain_message_id(name: str, values: Mapping[str, Mapping[int, Any]]) -> bool:
    """Return whether a field `id` is surely the producer's, and not one that the consumer gave to the row of its log.

    It is in a CloudEvent, and if its values say so, as Stripe's `evt_1Qa01` does.
    """
    if name.lower() != "id":
        return False
    return "specversion" in values or all(_EVENT_PREFIX.match(str(one)) for one in values[name].values())


def counts_rows(column: Mapping[int, Any]) -> bool:
    """Return whether a field is a whole number that rises with every row, as the id that a database gives a row."""
    texts = [str(value) for value in column.values()]
    is_whole = all(re.fullmatch(r"[0-9]{1,20}", text) for text in texts)
    return is_whole and all(int(first) < int(second) for first, second in pairwise(texts))


def counts_records(pairs: Sequence[tuple[str, str]]) -> bool:
    """Return whether a field is a counter, given the position and its value in each record.

    It must rise with every record, while the positions mostly rise too. Partitions that each report where they stand
    begin at 0, and numbered consumers that all get one message have one position.
    """
    steps = [(len(one), one) < (len(other), other) for (one, _), (other, _) in pairwise(pairs) if one != other]
    values = dict(enumerate(value for _, value in pairs))
    is_rising = len(pairs) >= MIN_COUNTER_VALUES and counts_rows(values) and int(values[0]) > 0
    return is_rising and 3 * sum(steps) > 2 * len(steps)


def _holds_numbers(column: Mapping[int, Any]) -> bool:
    return all(isinstance(one, int | float | str) and _NUMBER.fullmatch(str(one)) for one in column.values())


def sort_content(values: Mapping[str, Mapping[int, Any]], unassigned: Collection[str]) -> tuple[list[str], list[str]]:
    """Return the content and the details among the `unassigned` fields, given the `values` of all fields by row.

    An object counts by its inner fields, and a string with JSON as a whole.
    """
    objects = {name for name, column in values.items() if _holds_object(column)}
    # The objects whose inner fields are listed too, and so stand for them.
    opened = objects & {outer for name in values for outer in _list_outer_names(name)}
    has_logger = any(map(is_level_field, values)) or "@t" in values  # Serilog omits the usual level
    content: list[str] = []
    details: list[str] = []
    for name in sorted(set(unassigned) - opened):
        parts = split_name(name)
        is_in_string = any(outer in values and outer not in objects for outer in _list_outer_names(name))
        if name.startswith("(") or is_in_string or any(part in _OWN_OBJECTS for part in parts[:-1]):
            continue
        is_own = bool(_OWN.fullmatch(parts[-1])) or is_error_field(name)
        if is_in_payload(name):
            is_bare_number = len(parts) == 1 and _holds_numbers(values[name])  # `after` may be a running total
            (details if is_own or is_bare_number else content).append(name)
        elif has_logger and parts[-1] in _LOGGER_FIELDS:
            continue
        elif is_likely_content(name) or not is_own:
            details.append(name)
    return content, details


def _holds_object(column: Mapping[int, Any]) -> bool:
    return any(isinstance(value, dict) for value in column.values())
