"""Describes the steps of a node's model, so that `precede audit --model` can take the same steps again.

Sends and deliveries do not determine what a model with signals, buffers or choices has done. The record of a step has
its cause and its effects, but no state, control information or payload: the replay computes what it needs of those.
All processes have the model's numbers, 1 to n. For example:

    {"step": "receive", "from": 2, "packet": 7, "delivers": ["2.5"]}
"""

from collections.abc import Iterable, Set
from pathlib import Path
from typing import Any
from zlib import crc32

from precede.models import Message
from precede.models.introspection import FROZEN_DICT
from .codec import ALIAS, FROZENSET
from .packets import Arrival
from .process import Outcome
from .shapes import STANDARD_SHAPES

STEPS_FORMAT, STEPS_VERSION = "precede-steps", 1

StepRecord = dict[str, Any]
Cause = tuple[Message, int | None] | Arrival | None
"""A message that is sent, with the event on which it depends; a packet that is taken; or None for an internal step."""

_SET_TAGS = {tag for tag, cls in enumerate(STANDARD_SHAPES, FROZENSET) if issubclass(cls, Set)}
_DICT_TAGS = {tag for tag, cls in enumerate(STANDARD_SHAPES, FROZENSET) if issubclass(cls, dict) or cls is FROZEN_DICT}
_all_integers = frozenset({int}).issuperset


def locate_steps(log: Path) -> Path:
    """Return the file of steps that belongs to a log.

    It is named like a hidden file of checksums, which Spark and released versions of the audit skip in a folder.
    """
    return log.with_name(f".{log.name}.steps.crc")


def describe_start(me: int, processes: int, algorithm: str) -> StepRecord:
    """Return the first record of a process whose model is in its initial state."""
    identity = {"process": me, "processes": processes, "algorithm": algorithm}
    return {"format": STEPS_FORMAT, "version": STEPS_VERSION} | identity


def describe_step(cause: Cause, outcome: Outcome) -> StepRecord:
    """Return the record of a step. A packet that is taken is named by its number on its link, from 1."""
    record: StepRecord
    if cause is None:
        record = {"step": "internal", "choice": outcome.choice}
    elif isinstance(cause, Arrival):
        record = {"step": "receive", "from": cause.packet.sender, "packet": cause.number}
    else:
        message, depends_on = cause
        record = {"step": "send", "to": sorted(message.dests)}
        if depends_on is not None:
            record["depends_on"] = depends_on
    return record | describe_effects(outcome)


def describe_handover(delivered: Iterable[Message]) -> StepRecord:
    """Return the last record of an epoch at whose end the runtime has delivered these messages without the model."""
    return {"step": "handover", "delivers": list(map(_name, delivered))}


def describe_effects(outcome: Outcome) -> StepRecord:
    """Return the messages that a step delivers, and its packets as [receiver, message or None, checksum of control]."""
    effects: StepRecord = {}
    if outcome.delivered:
        names = list(map(_name, outcome.delivered))
        effects["delivers"] = sorted(names) if outcome.is_atomic else names
    if outcome.transmissions:
        effects["transmits"] = [
            [sent.to, _name(sent.message) if sent.message else None, crc32(_write_canonically(sent.control).encode())]
            for sent in outcome.transmissions
        ]
    return effects


def _name(message: Message) -> str:
    return f"{message.sender}.{message.number}"


def _write_canonically(tree: Any) -> str:
    """Return a flattened value as a text without the names of classes, and without the order of sets and dicts, which
    differs between Python processes. In such a tree, an object is a dict `{tag of its class: parts}` (`codec`)."""
    kind = type(tree)
    if kind is dict:
        ((tag, parts),) = tree.items()
        if tag == ALIAS:
            return "alias"
        if tag in _DICT_TAGS:
            first = len(parts) % 2  # keys and values alternate, in a defaultdict after its factory
            parts = (*parts[:first], *zip(parts[first::2], parts[first + 1 :: 2], strict=True))
        is_unordered = tag in _SET_TAGS or tag in _DICT_TAGS
    elif kind is tuple or kind is list or kind is frozenset:
        parts, is_unordered = tree, kind is frozenset
    else:
        return hex(tree) if kind is int else ascii(tree)  # Python refuses to write a huge integer in decimal
    texts = map(hex if _all_integers(map(type, parts)) else _write_canonically, parts)
    return f"({','.join(sorted(texts) if is_unordered else texts)})"
