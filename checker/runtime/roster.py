"""Who the members of a group are, and how the application's numbers relate to the model's.

In each epoch the model starts afresh, with processes 1 to n and messages from 1, while the application keeps its
numbers. So the members 1, 2 and 5 have the member ranks 1, 2 and 3.
"""

from collections.abc import Iterable
from typing import NamedTuple

from precede.models import Message
from .errors import SetupError

MAX_PROCESSES = 1000
MAX_NUMBER = 2**31 - 1
"""The highest number of a member or an epoch."""
_NUMBER_BYTES = 8


class Change(NamedTuple):
    """A request to begin `epoch` with these `members`, in rising order. Those in `replaced` come with a new state.

    `addresses` says how the transport reaches the members; the core only stores and compares it.
    """

    epoch: int
    members: tuple[int, ...]
    replaced: tuple[int, ...]
    addresses: str

    def keeps(self, member: int) -> bool:
        """Return whether a member of the epoch before goes on, with its state."""
        return member in self.members and member not in self.replaced

    def __str__(self) -> str:
        replaced = f", with a new {join_numbers(self.replaced)}" if self.replaced else ""
        return f"the members {self.addresses or join_numbers(self.members)}{replaced}"


class Roster:
    """The `members` of an epoch, and the numbers of this node's sends and events in earlier epochs.

    In the first epoch all numbers are the model's own. Later, a payload travels behind the number that its message has
    for the application, since a new member does not know how many messages the sender has sent before.
    """

    def __init__(self, epoch: int, members: tuple[int, ...], earlier_sends: int = 0, earlier_events: int = 0) -> None:
        self.epoch, self.members = epoch, members
        self.earlier_sends, self.earlier_events = earlier_sends, earlier_events
        self.ranks = {member: rank for rank, member in enumerate(members, 1)}

    def __str__(self) -> str:
        return join_numbers(self.members)

    def find_member(self, rank: int) -> int:
        """Return the member that is this process of the model."""
        return self.members[rank - 1]

    def wrap_payload(self, payload: bytes, number: int) -> bytes:
        """Return what travels for this node's message `number` of an epoch other than the first."""
        return (self.earlier_sends + number).to_bytes(_NUMBER_BYTES) + payload

    def translate(self, message: Message, payload: bytes) -> tuple[int, int, frozenset[int], bytes]:
        """Return the sender, number, destinations and payload that a message of the model has for the application."""
        if self.epoch == 1:
            return *message, payload
        number, to = int.from_bytes(payload[:_NUMBER_BYTES]), frozenset(map(self.find_member, message.dests))
        return self.find_member(message.sender), number, to, payload[_NUMBER_BYTES:]


def require_members(members: Iterable[int]) -> tuple[int, ...]:
    """Return the members of a group in rising order. Raises SetupError."""
    numbers = require_numbers(members, "the members")
    if not 2 <= len(numbers) <= MAX_PROCESSES:
        raise SetupError(f"a group has 2 to {MAX_PROCESSES} processes, not {len(numbers)}")
    return numbers


def require_numbers(numbers: int | Iterable[int], what: str) -> tuple[int, ...]:
    """Return one process or several in rising order. Raises SetupError."""
    listed = list(numbers) if isinstance(numbers, Iterable) else [numbers]
    if not all(type(number) is int and 1 <= number <= MAX_NUMBER for number in listed):
        raise SetupError(f"{what} must be numbers of processes, from 1, not {numbers!r:.100}")
    return tuple(sorted(set(listed)))


def require_epoch(epoch: int) -> None:
    """Raise SetupError unless this can be the number of an epoch."""
    if type(epoch) is not int or not 1 <= epoch <= MAX_NUMBER:
        raise SetupError(f"epoch={epoch!r}: give a whole number; a group begins in epoch 1")


def join_numbers(numbers: Iterable[int]) -> str:
    """Return a text such as "1, 2, 5"."""
    return ", ".join(map(str, numbers))
