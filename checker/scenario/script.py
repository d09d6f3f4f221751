"""A scenario as data: its messages, and the order in which they must arrive."""

from __future__ import annotations

from dataclasses import dataclass

from ..history import MessageId


@dataclass(frozen=True)
class ScriptedMessage:
    """One line of a script: message `number` of `sender`, sent only after `after` has been delivered at the sender."""

    name: str
    sender: int
    number: int
    dests: frozenset[int]
    after: tuple[MessageId, ...] = ()

    @property
    def id(self) -> MessageId:
        """(sender, number)."""
        return self.sender, self.number


@dataclass(frozen=True)
class Scenario:
    """A parsed script. `arrivals` holds, per `arrive` line, the process and its messages in their order of arrival."""

    name: str
    text: str
    processes: int
    messages: tuple[ScriptedMessage, ...]
    arrivals: tuple[tuple[int, tuple[MessageId, ...]], ...] = ()

    def find(self, process: int, number: int) -> ScriptedMessage | None:
        """Return message `number` of `process`; None if the script has no such message."""
        return next((m for m in self.messages if m.id == (process, number)), None)
