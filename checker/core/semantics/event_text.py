"""Formats events, messages and processes, in the same way for errors, traces and diagrams."""

import re
from collections.abc import Mapping
from dataclasses import dataclass, field

from precede.models import Message
from ..causal_past import MessageId, format_message_id, id_of
from ..result import Event, FaultEvent, InternalEvent, ReceiveEvent, SendEvent


def format_message_or_signal(message: MessageId | None) -> str:
    """Format a message id; return "signal" for None."""
    return "signal" if message is None else format_message_id(message)


@dataclass(frozen=True)
class DisplayNames:
    """The names that a log or a scenario gives to processes and messages. Unnamed ones are shown by number.

    `processes` is empty, or has a name for every process, process 1 first.
    """

    processes: tuple[str, ...] = ()
    messages: Mapping[MessageId, str] = field(default_factory=dict)

    def __bool__(self) -> bool:
        return bool(self.processes or self.messages)

    def process(self, number: int) -> str:
        """Name a process as the subject of a sentence: "billing", or "process 2"."""
        return self.processes[number - 1] if self.processes else f"process {number}"

    def place(self, number: int) -> str:
        """Name a process after "at", "to" or "from": "billing", or "2"."""
        return self.processes[number - 1] if self.processes else str(number)

    def message(self, message: MessageId | None) -> str:
        """Name a message: "order 17", or "1.2"; "signal" for None."""
        return "signal" if message is None else self.messages.get(message, format_message_id(message))

    def reworded(self, text: str) -> str:
        """Replace message ids such as "1.2" in `text` by the names of the messages."""
        by_id = {format_message_id(message): own for message, own in self.messages.items()}
        return re.sub(r"(?<![\w.])\d+\.\d+(?!\w|\.\d)", lambda found: by_id.get(found[0], found[0]), text)


NO_NAMES = DisplayNames()


def event_kind(event: Event) -> str:
    """Return "send", "receive", "internal", "joint", "duplicate", "lose", "crash" or "restart"."""
    if isinstance(event, FaultEvent):
        return event.kind
    if isinstance(event, SendEvent):
        return "send"
    if isinstance(event, ReceiveEvent):
        return "receive"
    return "internal" if isinstance(event, InternalEvent) else "joint"


def describe(
    event: Event,
    message: Message | None = None,
    called: str = "",
    names: DisplayNames = NO_NAMES,
    signal: str = "signal",
) -> str:
    """Describe an event: "send 1.1 to 2,3", "receive signal from 2 at 3", "process 2: pass the token".

    `message` is the message sent, or carried by the packet; `called` the model's name for an internal or joint step.
    `signal` is the word for a packet without a message, such as "ack".
    """
    if called and isinstance(event, SendEvent | ReceiveEvent):  # a program's clock jumps
        return f"{describe(event, message, '', names, signal)}, {called}"
    if isinstance(event, SendEvent):
        number = f" {names.message(id_of(message))}" if message else ""
        return f"send{number} to {','.join(map(names.place, sorted(event.dests)))}"
    if isinstance(event, ReceiveEvent):
        packet = _describe_packet(event.message, event.sender, names, signal)
        return f"receive {packet} at {names.place(event.process)}"
    if isinstance(event, InternalEvent):
        return f"{names.process(event.process)}: {called or 'internal step'}"
    if isinstance(event, FaultEvent):
        if event.kind in ("crash", "restart"):
            return f"{event.kind} {names.process(event.process)}{' while it transmits' if event.place else ''}"
        packet = _describe_packet(id_of(message) if message else None, event.sender, names, signal)
        return f"{event.kind} {packet} to {names.place(event.process)}"
    return f"all processes: {called or 'joint step'}"


def _describe_packet(message: MessageId | None, sender: int | None, names: DisplayNames, signal: str) -> str:
    """Name a packet, adding the transmitting process unless the message id implies it."""
    from_whom = "" if sender is None or (message and message[0] == sender) else f" from {names.place(sender)}"
    return (signal if message is None else names.message(message)) + from_whom
