"""`StateMapping`, which converts a model's states and packets to TLA+ values, and the default conversions."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field, fields, is_dataclass
from enum import Enum
from typing import Any

from precede.models import Message
from .values import Function, Value, record

TlaState = dict[str, Value]
"""A TLA+ state: the value of each variable, by name."""


def get_fields(value: Any) -> dict[str, Any]:
    """Return the fields of a named tuple or a dataclass by name; an empty dict for any other value."""
    names = [one.name for one in fields(value)] if is_dataclass(value) else getattr(value, "_fields", ())
    return {name: getattr(value, name) for name in names}


def map_value(value: Any) -> Value:
    """Convert a Python value to a TLA+ value: named tuples become records, and None becomes "none"."""
    if value is None:
        return "none"
    if isinstance(value, Enum) and not isinstance(value, int | str):
        return value.name
    if isinstance(value, frozenset):
        return frozenset(map(map_value, value))
    if isinstance(value, tuple):
        if hasattr(value, "_fields"):
            return record(**{name: map_value(part) for name, part in zip(value._fields, value, strict=True)})
        return tuple(map(map_value, value))
    if not isinstance(value, int) and is_dataclass(value):
        return record(**{name: map_value(part) for name, part in get_fields(value).items()})
    return value


def map_fields(state: Any) -> TlaState:
    """Convert the fields of a model state, except the first, which is the process's own id."""
    return {name: map_value(part) for name, part in zip(state._fields[1:], state[1:], strict=True)}


def map_control(control: Any, processes: int) -> Value:
    """Convert control information with the default rules of `map_value`."""
    return map_value(control)


@dataclass(frozen=True)
class StateMapping:
    """The correspondence between a Python model and its TLA+ specification.

    `variables` maps a model state to the variables of one process. `control` and `signal` map the control information
    of a packet and of a signal, given the number of processes. `actions` has the specification's names for actions that
    it does not call Send, Receive, ReceiveSignal, Internal and Joint.
    """

    variables: Callable[[Any], TlaState] = map_fields
    control: Callable[[Any, int], Value] = map_control
    signal: Callable[[Any, int], Value] = map_control
    actions: dict[str, str] = field(default_factory=dict)


def map_message(message: Message) -> Function:
    """Convert a message to its TLA+ record."""
    return record(sender=message.sender, number=message.number, dests=message.dests)
