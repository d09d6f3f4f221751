"""Describe the findings of the `checks` with the names of the log, for the JSON and the text of an audit.

A finding is two deliveries that are not in order. Its kind is "early" (one overtakes a causal predecessor), "race" (two
handlers of one key overlap) or "undecided" (the times do not tell).
"""

from collections.abc import Sequence
from typing import Any

import numpy as np

from ..tables import shorten
from .handler_order import Handlers, Pairs
from .ordered_pairs import combine

MAX_GROUPS = 100
MAX_KEYS = 100_000


def describe_finding(handlers: Handlers, pairs: Pairs, index: int, files: Sequence[str]) -> dict[str, Any]:
    """Return one of `pairs` with the names of the log."""
    execution, trace_ids = handlers.execution, handlers.table["trace"]
    event, other, other_message = (int(column[index]) for column in pairs)
    message = int(execution.message[event])
    key = handlers.key_of_message[message]
    return {
        "message": execution.message_name(message),
        "process": execution.process_name(int(execution.process[event])),
        "file": files[int(execution.file[event])],
        "line": int(execution.line[event]),
        "key": handlers.key_names[key].as_py() if key >= 0 else None,
        "trace": trace_ids[event].as_py() or trace_ids[int(handlers.paired.send[message])].as_py(),
        "other": execution.message_name(other_message) if other_message >= 0 else None,
        "other_process": execution.process_name(int(execution.process[other])) if other >= 0 else None,
        "other_line": int(execution.line[other]) if other >= 0 else None,
    }


def describe_groups(
    handlers: Handlers, kind: str, pairs: Pairs, files: Sequence[str], limit: int = MAX_GROUPS
) -> dict[int, dict[str, Any]]:
    """Count the pairs by consumer and topic. Return the largest groups, each under the event of its first example."""
    consumer, topic = handlers.consumer[pairs.event], handlers.topic[handlers.execution.message[pairs.event]]
    _, firsts, counts = np.unique(combine(consumer, topic), return_index=True, return_counts=True)
    largest_first = np.lexsort((firsts, -counts))[:limit]
    return {
        int(pairs.event[first]): {
            "kind": kind,
            "consumer": handlers.consumers[consumer[first]],
            "topic": handlers.topics[topic[first]].as_py() if topic[first] >= 0 else None,
            "count": int(count),
            "example": describe_finding(handlers, pairs, first, files),
        }
        for first, count in zip(firsts[largest_first], counts[largest_first], strict=True)
    }


def list_keys(handlers: Handlers, pairs: Pairs) -> list[str]:
    """Return the keys of the pairs, in the order of the log."""
    keys = np.unique(handlers.key_of_message[handlers.execution.message[pairs.event]])
    return list(handlers.key_names.take(keys[keys >= 0][:MAX_KEYS]).to_pylist())


def format_finding(kind: str, one: dict[str, Any]) -> str:
    """Return a sentence on a result of `describe_finding`. `kind` is early, race or undecided."""
    message, process = shorten(one["message"]), shorten(one["process"])
    other = shorten(one["other"]) if one["other"] else "a message"
    if one["other_process"] not in (None, one["process"]):
        other += f" at {shorten(one['other_process'])}"
    if kind == "race":
        text = f"the handlers of {message} at {process} and of {other} overlap"
    elif kind == "undecided":
        text = f"the order of {message} at {process} and {other} is undecided"
    elif one["other_line"]:
        text = f"{process} delivers {message} before {other}"
    else:
        text = f"{process} delivers {message} before {other} that it never delivers"
    details = [f"{name} {shorten(one[name])}" for name in ("key", "trace") if one[name]]
    return f"{text} ({', '.join(details)})" if details else text
