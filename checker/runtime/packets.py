"""Encodes a model's packets together with the application's payloads, of which the model knows nothing.

A packet is the MessagePack array `[message, control, contents]`. The message is `[sender, number, destinations]`, or
nil for a signal.

For a direct model the contents are just the payload. For any other model they list `[message, clock, payload]` for each
message that the packet carries.

The stamps of these messages (`stamps`) come first, in a map that has its key twice:
`{1: stamps, 1: [message, control, contents]}`. `stamps` is binary data: the stamp of the one message, or an array if
there are several contents. Packets in the stores of releases up to 0.9 are the bare array.
"""

from collections.abc import Callable
from dataclasses import dataclass
from functools import lru_cache
from itertools import chain
from struct import Struct
from typing import Any, NamedTuple

import msgpack

from precede.models import Message, Packet, Signal
from .codec import MAX_LEVELS, Codec, require_shallow, unpack
from .errors import AlgorithmError, FrameError
from .events import make_tuple
from .frames import MAX_PACKET_BYTES
from .process import Transmission

HANDOVER = b"\xc1"
"""MessagePack never uses this byte. Here it starts a packet that is not for the model, when an epoch ends: `Skips`,
an `OrderReport`, or the `[message, clock, payload, stamp]` of a message that may not have reached its destination."""
_STAMPED, _STAMP_HEADER, _AFTER_STAMP = b"\x82\x01\xc6", Struct(">3sI"), b"\x01"
"""The start of the map up to the length of its stamps; that with the length; and its second key."""

Addressed = tuple[int, bytes]
"""An encoded packet with the process that it goes to."""


@dataclass(slots=True)
class Content:
    """A message with its payload. `clock` is the Lamport time of its send, by which an atomic delivery is sorted."""

    message: Message
    clock: int
    payload: bytes
    stamp: bytes = b""  # empty if it has come from or through an earlier release


class Skips(NamedTuple):
    """For each of the `pairs` (last, number): `sender` sent the receiver nothing after `last`, up to `number`."""

    sender: int
    pairs: tuple[tuple[int, int], ...]


class OrderReport(NamedTuple):
    """What `member` tells the other `survivors` of a change, so that all find one order (`total_order`).

    It travels as `[0, [{0: fields, 1: nil}]]`. A peer of 0.16 reads that as the skips of no process, and ignores it.
    """

    member: int
    survivors: tuple[int, ...]
    forgotten: tuple[int, ...]
    """By sender, the highest number that the member may have delivered before those in `delivered`."""
    delivered: tuple[tuple[int, int], ...]
    """The sender and the number of its latest deliveries, in their order."""
    open_messages: tuple[Content, ...]
    """Without their payloads."""


Handed = Content | Skips | OrderReport


@dataclass(slots=True)
class Arrival:
    """A decoded packet with its number on its link. `data` is decoded again if the model may have changed `packet`."""

    number: int
    data: bytes
    packet: Packet | Signal
    contents: tuple[Content, ...]
    is_mutable: bool


class PacketCodec:
    """Encodes the packets of process `me`, and decodes those to it."""

    def __init__(self, codec: Codec, me: int, processes: int, is_direct: bool) -> None:
        self._codec, self._me, self._is_direct = codec, me, is_direct
        self._members = frozenset(range(1, processes + 1))
        self._read_destinations = lru_cache(maxsize=1024)(self._check_destinations)

    def encode_direct(self, transmissions: list[Transmission], content: Content) -> list[Addressed]:
        """Return the packets with which a direct model sends one message. Raises AlgorithmError if one is too long."""
        start, header = _enclose_stamps(content.stamp), _flatten_message(content.message)
        encoded, control, data = [], None, b""
        for sent in transmissions:
            if not data or sent.control is not control:  # many models give all destinations the same
                control, data = sent.control, self._pack(start, (header, sent.control, content.payload))
            encoded.append((sent.to, data))
        return encoded

    def encode(self, sent: Transmission, find_content: Callable[[Message], Content | None]) -> bytes:
        """Return any other model's packet. A message without content is only named. Raises AlgorithmError."""
        own = [sent.message] if sent.message else []
        messages = dict.fromkeys(own + sent.carried) if sent.carried else own
        contents = list(filter(None, map(find_content, messages)))
        stamps = [content.stamp for content in contents]
        start = _enclose_stamps(stamps[0] if len(stamps) == 1 else self._codec.pack(stamps)) if stamps else b""
        header = _flatten_message(sent.message) if sent.message else None
        return self._pack(start, (header, sent.control, list(map(flatten_content, contents))))

    def _pack(self, start: bytes, parts: tuple[Any, ...]) -> bytes:
        data = start + self._codec.pack(parts)
        if len(data) > MAX_PACKET_BYTES:
            raise AlgorithmError(f"the model makes a packet of {len(data):,} bytes; the limit is {MAX_PACKET_BYTES:,}")
        return data

    def decode(self, sender: int, number: int, data: bytes) -> Arrival:
        """Return packet `number` of the link from `sender`. Raises FrameError."""
        stamps, rest = b"", data
        if len(data) > 7 and (start := _STAMP_HEADER.unpack_from(data))[0] == _STAMPED:
            end = 7 + start[1]
            stamps, rest = data[7:end], data[end + 1 :]
        if len(rest) > MAX_LEVELS:  # this saves a call
            require_shallow(rest)
        parts = self._codec.decode(rest)
        is_mutable = bool(self._codec.mutables)
        try:
            header, control, contents = parts
            if self._is_direct:
                message = self._read_message(header)
                if type(contents) is not bytes or message.sender != sender or self._me not in message.dests:
                    raise ValueError("not a copy of the sender's own message to this process")
                packet = make_tuple(Packet, (sender, self._me, message, control))
                return Arrival(number, data, packet, (Content(message, 0, contents, stamps),), is_mutable)
            carried = tuple(map(self.read_content, tuple.__iter__(contents)))  # this raises for any other type
            if len(carried) == 1:
                carried[0].stamp = stamps
            elif stamps:
                require_shallow(stamps)
                for content, stamp in zip(carried, unpack(stamps), strict=True):
                    content.stamp = bytes.__bytes__(stamp)  # and so does this
            if header is None:
                return Arrival(number, data, Signal(sender, self._me, control), carried, is_mutable)
            return Arrival(
                number, data, Packet(sender, self._me, self._read_message(header), control), carried, is_mutable
            )
        except (TypeError, ValueError) as error:
            raise FrameError(f"a packet of process {sender} has the wrong fields") from error

    def decode_handover(self, data: bytes) -> Handed:
        """Undo `encode_handover`. Raises FrameError."""
        require_shallow(data[1:])
        try:
            if len(fields := unpack(data[1:])) != len(Skips._fields):
                return self.read_content(fields)
            sender, pairs = fields
            if sender == 0 and len(pairs) == 1 and type(pairs[0]) is dict:
                return self._read_order_report(*pairs[0].get(0, ()))
            if type(sender) is not int or any(tuple(map(type, pair)) != (int, int) for pair in pairs):
                raise TypeError("not skips")
            return Skips(sender, tuple(map(tuple, pairs)))
        except (TypeError, ValueError) as error:
            raise FrameError("a packet has the wrong fields") from error

    def _read_order_report(
        self, member: Any, survivors: Any, forgotten: Any, delivered: Any, headers: Any
    ) -> OrderReport:
        numbers = (member, *survivors, *forgotten, *chain.from_iterable(delivered))
        if {*map(type, numbers)} != {int} or len(forgotten) != len(self._members) + 1:
            raise TypeError("not a report")
        contents = tuple(map(self.read_content, headers))
        return OrderReport(member, tuple(survivors), tuple(forgotten), tuple(map(tuple, delivered)), contents)

    def read_content(self, fields: Any) -> Content:
        """Undo `flatten_content` or `flatten_stamped`. Raises TypeError or ValueError."""
        header, clock, payload, stamp = fields if len(fields) == 4 else (*fields, b"")
        if type(clock) is not int or type(payload) is not bytes or type(stamp) is not bytes:
            raise TypeError("not the content of a message")
        return Content(self._read_message(header), clock, payload, stamp)

    def _read_message(self, header: Any) -> Message:
        sender, number, dests = header
        is_typed = type(sender) is int and type(number) is int and type(dests) is tuple
        if not is_typed or sender not in self._members or number < 1:
            raise ValueError("not a message")
        return make_tuple(Message, (sender, number, self._read_destinations(dests)))

    def _check_destinations(self, dests: tuple[Any, ...]) -> frozenset[int]:
        if not 0 < len(dests) <= len(self._members) or not self._members.issuperset(dests):
            raise ValueError("not a set of processes")
        return frozenset(map(int, dests))


def flatten_content(content: Content) -> tuple[Any, ...]:
    """Return a content without its stamp as a tree for MessagePack."""
    return _flatten_message(content.message), content.clock, content.payload


def flatten_stamped(content: Content) -> tuple[Any, ...]:
    """Return a whole content as a tree for MessagePack."""
    return _flatten_message(content.message), content.clock, content.payload, content.stamp


def encode_handover(item: Handed) -> bytes:
    """Return a packet that starts with `HANDOVER`."""
    tree: tuple[Any, ...]
    if isinstance(item, OrderReport):
        tree = 0, [{0: (*item[:-1], list(map(flatten_stamped, item.open_messages))), 1: None}]
    else:
        tree = item if isinstance(item, Skips) else flatten_stamped(item) if item.stamp else flatten_content(item)
    packed: bytes = msgpack.packb(tree, buf_size=1024)
    return HANDOVER + packed


def _enclose_stamps(stamps: bytes) -> bytes:
    return _STAMP_HEADER.pack(_STAMPED, len(stamps)) + stamps + _AFTER_STAMP


def _flatten_message(message: Message) -> tuple[Any, ...]:
    return message.sender, message.number, sorted(message.dests)
