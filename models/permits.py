"""Acknowledgements and permits: the signals that hybrid buffering, Cykas and isolated buffers have in common."""

from __future__ import annotations

from dataclasses import dataclass
from typing import NamedTuple

from precede.models.interface import Model, Signal

ACK, PERMIT = "ack", "permit"


class Notice(NamedTuple):
    """The content of a signal about the message with number `t`.

    An "ack" tells the message's sender that it is delivered. A "permit" tells its receiver that everything which the
    sender had sent before it is delivered.
    """

    kind: str
    t: int


def with_entry(vector: tuple[int, ...], process: int, value: int) -> tuple[int, ...]:
    """A copy of `vector` in which the entry of `process` (from 1) is `value`."""
    return (*vector[: process - 1], value, *vector[process:])


@dataclass(frozen=True)
class PermitModel(Model):
    """Base of the algorithms that hold a message back at its sender until permits arrive."""

    status = "reconstructed"
    load = "unicast"
    direct = False

    @property
    def self_addressed(self) -> bool:
        """Our sources describe only messages to other processes."""
        return False

    def signal_units(self, signal: Signal) -> int:
        """Two fields: the kind and a message number."""
        return 2

    def signal_bytes(self, signal: Signal) -> int:
        """1 byte for the kind and 4 for the number."""
        return 5
