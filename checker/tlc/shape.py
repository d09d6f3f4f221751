"""How a specification names and shapes the values of its model."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field, fields, is_dataclass
from enum import Enum
from typing import Any

from precede.models import Message

from .values import Function, Value, record

Image = dict[str, Value]
"""The variables of the specification, name -> value."""


def named_parts(value: Any) -> dict[str, Any]:
    """The fields of a named tuple or of a dataclass by name; none of anything else."""
    names = [one.name for one in fields(value)] if is_dataclass(value) else getattr(value, "_fields", ())
    return {name: getattr(value, name) for name in names}


def value_of(value: Any) -> Value:
    """A value of a model as TLA+ has it: named tuples are records, None is "none"."""
    if value is None:
        return "none"
    if isinstance(value, Enum) and not isinstance(value, int | str):
        return value.name
    if isinstance(value, frozenset):
        return frozenset(map(value_of, value))
    if isinstance(value, tuple):
        if hasattr(value, "_fields"):
            return record(**{name: value_of(part) for name, part in zip(value._fields, value, strict=True)})
        return tuple(map(value_of, value))
    if not isinstance(value, int) and is_dataclass(value):
        return record(**{name: value_of(part) for name, part in named_parts(value).items()})
    return value


def fields_of(state: Any) -> Image:
    """The fields of a model state but the first, which is the process's own id."""
    return {name: value_of(part) for name, part in zip(state._fields[1:], state[1:], strict=True)}


def as_it_is(control: Any, processes: int) -> Value:
    """Control information as it is."""
    return value_of(control)


@dataclass(frozen=True)
class Shape:
    """How the specification of a model says what the model says.

    `variables` gives the variables of one process from its model state; `control` and `signal` the control information
    of a packet of a message and of a signal, from it and the number of processes. `actions` names what the
    specification calls its actions, where not Send, Receive, ReceiveSignal, Internal and Joint.
    """

    variables: Callable[[Any], Image] = fields_of
    control: Callable[[Any, int], Value] = as_it_is
    signal: Callable[[Any, int], Value] = as_it_is
    actions: dict[str, str] = field(default_factory=dict)


def message_value(message: Message) -> Function:
    """A message as the specification has it."""
    return record(sender=message.sender, number=message.number, dests=message.dests)
