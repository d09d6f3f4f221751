"""Tells apart messages that have equal fields because their sender restarted (docs/reference/model-interface.md).

A process that restarts without stable storage numbers its messages from 1 again. So two different sends can both be
`Message(sender=1, number=1, dests={2})`. The model must not see a difference, but when it delivers one of them, the
checker must know which.

An *incarnation* is the life of a process between two restarts, identified by the number of messages sent before it. A
message is *tagged* with it by a subclass of `Message`: a model's `==` ignores the class, and state identity does not.
"""

from dataclasses import fields, is_dataclass
from functools import cache
from typing import Any, ClassVar

from precede.models import Message, Model
from .causal_past import Sent

UNTAGGED = -1
"""The tag of a plain `Message`, which matches any message with the same fields."""
NAME_ONLY = -2
"""The tag of a delivery by an external program; it matches any message with the same sender and number."""

_CLASS_PREFIX = "Message_"


class _TaggedMessage(Message):
    """The base of the classes for each tag. `_replace` keeps the tag, unless it changes the sender."""

    __slots__ = ()
    tag: ClassVar[int]

    def _replace(self, /, **fields: Any) -> Any:
        changed = Message(*self)._replace(**fields)
        return type(self)(*changed) if changed.sender == self.sender else changed


@cache
def _tagged_class(tag: int) -> type[Message]:
    members = {"__slots__": (), "__module__": __name__, "__qualname__": f"{_CLASS_PREFIX}{tag}", "tag": tag}
    return type("Message", (_TaggedMessage,), members)


def __getattr__(name: str) -> type[Message]:
    """Find a tagged class by its qualified name, so that messages can be passed to another process."""
    if not name.startswith(_CLASS_PREFIX):
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    return _tagged_class(int(name.removeprefix(_CLASS_PREFIX)))


def tag_message(message: Message, tag: int) -> Message:
    """Return an equal message that carries `tag`: an incarnation, or NAME_ONLY."""
    return _tagged_class(tag)(*message)


def tag_of(message: Message) -> int:
    """Return the incarnation of a message, UNTAGGED or NAME_ONLY."""
    return message.tag if isinstance(message, _TaggedMessage) else UNTAGGED


def holds_tagged_message(value: Any) -> bool:
    """Return whether nested tuples, frozensets and dataclasses hold a tagged message."""
    if is_dataclass(value) and not isinstance(value, type | Model):
        value = tuple(getattr(value, field.name, None) for field in fields(value))
    is_container = isinstance(value, tuple | frozenset)
    return isinstance(value, _TaggedMessage) or (is_container and any(map(holds_tagged_message, value)))


def can_refer_to(message: Message, sent: Sent, process: int) -> bool:
    """Return whether `message`, in a step that the model returns at `process`, can refer to the send `sent`.

    The checker numbers the message in `sent` across restarts; `sent.earlier` is the incarnation that sent it.
    """
    sender, number, dests = sent.message
    if message[:2] != (sender, number - sent.earlier):
        return False
    tag = tag_of(message)
    return process in dests if tag == NAME_ONLY else message.dests == dests and tag in (UNTAGGED, sent.earlier)
