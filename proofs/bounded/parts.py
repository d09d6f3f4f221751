"""The bounds of a run, and its symbolic steps and packets."""

from __future__ import annotations

from dataclasses import dataclass, field

from .booleans import Bit, Bits, and_not, either


@dataclass(frozen=True)
class Bounds:
    """The number of processes, the maximum number of sends (None: one per step), the addressing mode (unicast,
    multicast or broadcast), and the channel type (unordered, fifo or fifo-delivery)."""

    processes: int = 3
    sends: int | None = None
    dests: str = "multicast"
    channel: str = "unordered"


@dataclass
class Copy:
    """A symbolic packet from step `slot` to process `to`. `exists` says whether the step transmits it."""

    slot: int
    to: int
    is_signal: bool
    exists: Bit
    contents: Bits
    received: Bit = False

    @property
    def in_transit(self) -> Bit:
        """Whether the packet is transmitted and not yet received."""
        return and_not(self.exists, self.received)


@dataclass
class SymbolicStep:
    """The variables of one step: its process, whether it sends and to whom, and the slot that it receives from."""

    at: dict[int, Bit]
    sends: Bit
    dests: dict[int, Bit]
    receives: dict[int, Bit]
    takes_signal: dict[int, Bit]
    depends_on: dict[int, Bit] = field(default_factory=dict)

    def receives_from(self, slot: int) -> Bit:
        """Return whether this step receives a packet that step `slot` transmitted."""
        return either(self.receives.get(slot, False), self.takes_signal.get(slot, False))
