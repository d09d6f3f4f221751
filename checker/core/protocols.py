"""The types by which the semantics recognises special steps and packets (docs/guides/checking.md).

These are atomic deliveries, optional steps, the failure detector's notices, and *batches*: packets with whole messages
inside their control information.
"""

from collections.abc import Iterable
from typing import Any, NamedTuple

from precede.models import Message, Packet, Signal, Step
from .identity import deduplicate, freeze_snapshot, thaw
from .incarnations import tag_of
from .shapes import Shape

MAX_CUT_PACKETS = 10
"""With --partial-sends, the most packets of one step: a crash can cut off any subset of them."""


class AtomicDelivery(tuple[Message, ...]):
    """Messages that one step delivers at once. They are checked as a set, so their order here means nothing."""

    __slots__ = ()


def atomic(messages: Iterable[Message]) -> tuple[Message, ...]:
    """Return the value of `Step.delivered` that delivers `messages` atomically."""
    ordered = sorted(messages, key=lambda m: (m.sender, m.number, tag_of(m), sorted(m.dests)))
    return AtomicDelivery(ordered) if len(ordered) > 1 else tuple(ordered)


class OptionalStep(Step):
    """An internal step that fairness does not force."""

    __slots__ = ()


class Crashed(NamedTuple):
    """The control information of a *crash notice*: the signal by which the failure detector reports a crash."""

    process: int
    kind: str = "crash notice"


def is_crash_notice(packet: Packet | Signal) -> bool:
    """Return whether a packet comes from the failure detector. It is then neither lost, duplicated nor queued."""
    return type(packet.control) is Crashed


def messages_in(control: Any) -> tuple[Message, ...]:
    """Return the distinct messages inside a packet's control information."""
    # The search goes through the value's canonical form, in which every object of any class is nested tuples and
    # frozensets. `thaw` turns a part of that form into a value again.
    found, stack = [], [freeze_snapshot(control)]
    while stack:
        form = stack.pop()
        if isinstance(form, Message):
            found.append(form)
        elif _is_frozen_message(form):
            found.append(thaw(form))
        elif isinstance(form, tuple | frozenset):
            stack += form
    return deduplicate(filter(is_well_formed, found))


def _is_frozen_message(form: Any) -> bool:
    """Return whether a frozen value stands for an instance of a subclass of Message: its `Shape`, then its fields."""
    return type(form) is tuple and bool(form) and type(form[0]) is Shape and issubclass(form[0].kind, Message)


def is_well_formed(message: Any) -> bool:
    """Return whether a value is a `Message` with fields of the right types."""
    if not isinstance(message, Message) or not isinstance(message.dests, frozenset):
        return False
    return all(isinstance(number, int) and 0 <= number < 2**31 for number in (message.sender, message.number))
