"""Finds header fields that only repeat what the receiver knows anyway, such as a counter that equals `clock[sender]`.

It tries a table of common expressions on all samples. A match is only a remark in the report, and removes nothing.
"""

import re
from collections.abc import Callable, Sequence
from contextlib import suppress
from numbers import Real
from typing import Any

from .shapes import DICTS, SEQUENCES, Roles, Sample

Expressions = dict[str, Callable[[Sample], Any]]
"""Functions of a sample, by their text for the report."""

ENVELOPE: Expressions = {
    "packet.sender": lambda s: s.packet.sender,
    "packet.to": lambda s: s.packet.to,
    "packet.message": lambda s: s.packet.message,
    "packet.message.sender": lambda s: s.packet.message.sender,
    "packet.message.number": lambda s: s.packet.message.number,
    "packet.message.number - 1": lambda s: s.packet.message.number - 1,
    "packet.message[:2]": lambda s: s.packet.message[:2],
    "packet.message.dests": lambda s: s.packet.message.dests,
    "sorted(packet.message.dests)": lambda s: sorted(s.packet.message.dests),
    "tuple(sorted(packet.message.dests))": lambda s: tuple(sorted(s.packet.message.dests)),
    "len(packet.message.dests)": lambda s: len(s.packet.message.dests),
    "the number of processes": lambda s: s.processes,
}
"""The values that a receiver knows without any header."""

DERIVATIONS: Expressions = {
    "{}": lambda s: s.value,
    "{}[sender]": lambda s: _look_up(s, s.packet.sender),
    "{}[receiver]": lambda s: _look_up(s, s.packet.to),
    "{}[author]": lambda s: _look_up(s, s.packet.message.sender),
    "{}[sender][receiver]": lambda s: _look_up(s, s.packet.sender, s.packet.to),
    "{}[sender][receiver] + 1": lambda s: _look_up(s, s.packet.sender, s.packet.to) + 1,
    "the length of {}": lambda s: len(s.value),
    "the sum of {}": lambda s: sum(_list_numbers(s.value)),
    "the maximum of {}": lambda s: max(_list_numbers(s.value), default=0),
}
"""How one field is commonly computed from another, whose path goes into the braces."""


def find_equal(samples: Sequence[Sample], expressions: Expressions, sources: Sequence[Sample]) -> str | None:
    """Return the first expression that computes the value of each sample from the corresponding source."""
    for text, evaluate in expressions.items():
        with suppress(AttributeError, LookupError, TypeError, ValueError):  # it does not apply to such values
            if all(sample.value == evaluate(source) for sample, source in zip(samples, sources, strict=True)):
                return text
    return None


def list_subscripts(derivation: str) -> Roles:
    """Return the index roles at which a derivation reads the other field: ("sender",) for `{}[sender]`."""
    return tuple(re.findall(r"\[(\w+)\]", derivation))


def _list_numbers(value: Any) -> list[Any]:
    """Return the numbers of a vector or a matrix. Raises TypeError for anything else."""
    if not isinstance(value, (*DICTS, *SEQUENCES)):
        raise TypeError
    items: Any = value.values() if isinstance(value, DICTS) else value
    numbers: list[Any] = []
    for item in items:
        numbers += [item] if isinstance(item, Real) else _list_numbers(item)
    return numbers


def _look_up(sample: Sample, *processes: int) -> Any:
    """Return the item of a vector or a matrix for these processes."""
    value = sample.value
    if isinstance(value, DICTS) and processes in value:
        return value[processes]
    for process in processes:
        from_end = process - 1 - sample.processes  # works for n items, and for n + 1 with an unused first one
        value = value.get(process, 0) if isinstance(value, DICTS) else value[from_end]
    return value
