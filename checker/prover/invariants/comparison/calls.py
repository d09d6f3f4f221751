"""A call of a model's method with concrete arguments, and the counts of the comparisons made."""

from collections.abc import Iterator
from dataclasses import dataclass, field
from enum import Enum
from typing import Any, NamedTuple

from precede.models import Message, Packet, Signal
from ...trusted.symexec.encoding.concrete import field_values
from ...trusted.symexec.translation.algorithm import SymbolicAlgorithm
from ...trusted.symexec.translation.handlers import SymbolicProtocol
from ...trusted.symexec.values import Opaque

Encoding = SymbolicAlgorithm | SymbolicProtocol
"""A model as formulas."""


class Call(NamedTuple):
    """A call of a `method` at one of so many `processes`. `start` has no state, and `internal` no argument."""

    method: str
    process: int
    processes: int
    state: Any = None
    argument: Message | Packet | Signal | None = None

    @classmethod
    def receiving(cls, packet: Packet | Signal, processes: int, state: Any) -> Call:
        """Return the call that offers a packet to its receiver."""
        return cls("receive" if isinstance(packet, Packet) else "signal", packet.to, processes, state, packet)

    @property
    def arguments(self) -> tuple[Any, ...]:
        """The values that the method gets."""
        if self.method == "start":
            return self.process, self.processes
        return (self.state,) if self.argument is None else (self.state, self.argument)

    @property
    def message(self) -> Message | None:
        """The message that is sent or received."""
        if isinstance(self.argument, Packet):
            return self.argument.message
        return self.argument if isinstance(self.argument, Message) else None


@dataclass(kw_only=True)
class Tally:
    """The calls on which the formulas have agreed with Python, and the number of values compared in them."""

    compared: list[Call] = field(default_factory=list)
    values: int = 0

    @property
    def calls(self) -> int:
        """The number of those calls."""
        return len(self.compared)


class OutOfWork(BaseException):
    """A call or its comparison is too long. It is no `Exception`, so that a model's `except` does not catch it."""


@dataclass
class Allowance:
    """The work that one attempt may take, and has `spent`."""

    limit: float = float("inf")
    spent: int = 0

    def spend(self, work: int) -> None:
        """Count work that is about to be done. Raises OutOfWork, and counts nothing, if it is too much."""
        if self.spent + work > self.limit:
            raise OutOfWork
        self.spent += work


def find_messages(value: Any) -> Iterator[Message]:
    """Yield the messages in a value that `to_immutable` has returned."""
    if isinstance(value, Message):
        yield value
    elif not (value is None or isinstance(value, int | str | Enum | Opaque)):
        for part in value if isinstance(value, frozenset) else field_values(value):
            if type(part) is not int:
                yield from find_messages(part)
