"""The wire format: what one node tells another.

A frame is one byte with `WIRE_VERSION`, four bytes with the CRC-32 of the rest, and a MessagePack array with the fields
of `Frame`. Every frame stands alone, so a transport may lose, repeat and reorder frames.

Version 2 is such a frame inside an `Envelope`, which says to which epoch it belongs. Envelopes appear with the first
request to change the members. The envelope has the members' numbers, and the frame inside it their member ranks.

An array without the last field, `report`, has the long form of the header. Releases up to 0.9 wrote the short one.
"""

from typing import Any, NamedTuple
from zlib import crc32

import msgpack

from .codec import require_shallow, unpack
from .errors import OLD_RELEASE, FrameError, PeerRefused
from .roster import MAX_NUMBER, Change

WIRE_VERSION, ENVELOPE_VERSION = 1, 2
MAX_PAYLOAD_BYTES = 8 << 20
MAX_PACKET_BYTES = 15 << 20
"""A packet has a payload and control information, and may carry further messages."""
MAX_FRAME_BYTES = 16 << 20
BATCH_BYTES = 60_000
"""Small packets share a frame up to this size, which still fits into a UDP datagram."""
INSTANCE_BYTES = 4
_HEADER_BYTES = 5
_LONG_ARRAY = b"\xdc\x00\x0b"
"""MessagePack's `array 16` for the eleven fields before `report`."""


class Report(NamedTuple):
    """What the sender of a frame knows for a later hand-over."""

    delivered: int
    """The highest number of the receiver's messages that it has delivered."""
    baseline: int
    """As `stamps` explains; -1 while it has none."""
    stable: tuple[int, ...]
    """By rank: up to which number that process has the sender's messages for it."""
    last: tuple[int, ...]
    """By rank: the highest number among those messages."""


class Frame(NamedTuple):
    """The packets that `sender` transmits to `to`, and the status of both directions between them.

    Packets are numbered from 1 in each direction. `released` counts a packet as 1, and 1 more for each full 4 KiB.
    """

    configuration: int
    """A hash of the algorithm, the group's name and its members."""
    sender: int
    to: int
    instances: bytes
    """For each process, the random number that it drew when its state was created; zeros if it is not known."""
    received: int
    """The sender has stored all packets from `to` up to this number."""
    released: int
    """The total weight of those packets that no longer wait at the sender, nor count against the limit of `to`."""
    is_busy: bool
    """The sender has reached a limit, and asks for no new messages."""
    wants_status: bool
    acknowledged: int
    """The largest `received` that the sender has seen from `to`."""
    first: int
    """The number of the first of `packets`. Without packets: 1 more than the number of the last message of `to` that
    the sender has delivered, if the model is not direct, or else 1."""
    packets: tuple[bytes, ...]
    report: Report | tuple[()] = ()
    """Empty while the sender has none."""


Header = tuple[int, int, int, bytes]
"""The first four fields of a `Frame`: configuration, sender, to and instances."""
_FIELD_TYPES = (int, int, int, bytes, int, int, bool, bool, int, int, tuple)


def encode_frame(frame: Frame) -> bytes:
    """Return the bytes of a frame."""
    body = msgpack.packb(frame if frame.report else frame[:-1], buf_size=4096)
    return _add_header(WIRE_VERSION, body if frame.report else _LONG_ARRAY + body[1:])


def _add_header(version: int, body: bytes) -> bytes:
    """Return an array with its version and checksum before it."""
    return bytes([version]) + crc32(body).to_bytes(4) + body


def _unpack_checked(version: int, data: bytes) -> Any:
    """Return the array behind the header. Raises FrameError."""
    if not _HEADER_BYTES < len(data) <= MAX_FRAME_BYTES:
        raise FrameError(f"a frame has {_HEADER_BYTES + 1} to {MAX_FRAME_BYTES:,} bytes, not {len(data):,}")
    body = data[_HEADER_BYTES:]
    if crc32(body).to_bytes(4) != data[1:_HEADER_BYTES]:
        raise FrameError("a frame has a wrong checksum")
    if data[0] != version:
        raise PeerRefused(f"a peer uses version {data[0]} of the wire format, which this node does not know")
    require_shallow(body)
    return unpack(body)


def decode_frame(data: bytes) -> Frame:
    """Return the frame in `data`; its packets stay encoded. Raises FrameError."""
    fields = _unpack_checked(WIRE_VERSION, data)
    report: Report | tuple[()] = ()
    if type(fields) is tuple and len(fields) == len(Frame._fields):
        _require_types(fields[-1], (int, int, tuple, tuple))
        fields, report = fields[:-1], Report(*fields[-1])
        _require({int}.issuperset(map(type, report.stable + report.last)))
    _require_types(fields, _FIELD_TYPES)
    if not report and not data.startswith(_LONG_ARRAY, _HEADER_BYTES):
        raise PeerRefused(f"a peer {OLD_RELEASE}")
    frame = Frame._make((*fields, report))
    counters = frame.received, frame.released, frame.acknowledged, frame.first - 1
    _require(min(counters) >= 0 and {bytes}.issuperset(map(type, frame.packets)))
    return frame


class Progress(NamedTuple):
    """How far a member has come with a change; `transition` explains the steps. The highest `serial` is the latest."""

    change: Change
    serial: int = 0
    round: int = 0
    last_active_round: int = 0
    """The last round before which its model had transmitted a packet, or had a step left."""
    last_useful_round: int = 0
    """The last round before which its model had buffered, delivered or first transmitted a message."""
    is_frozen: bool = False
    is_ready: bool = False
    packets: int = 0
    """How many packets it has made for the receiver in this epoch."""


class Envelope(NamedTuple):
    """What `sender`, which is in `epoch`, tells `to`."""

    group: int
    """The checksum of the group's identity."""
    epoch: int
    sender: int
    to: int
    instance: bytes
    """The random number that the sender drew when its state was created."""
    frame: bytes
    """A frame of version 1; empty if `to` is no member."""
    beginning: Change | None = None
    """The change that has begun this epoch, for a receiver that may still be in an earlier one."""
    progress: Progress | None = None


def encode_envelope(envelope: Envelope) -> bytes:
    """Return the bytes of an envelope."""
    return _add_header(ENVELOPE_VERSION, msgpack.packb(envelope, buf_size=4096))


def decode_envelope(data: bytes) -> Envelope | None:
    """Return the envelope in `data`, or None if that has another version. Raises FrameError."""
    if not data or data[0] != ENVELOPE_VERSION:
        return None
    fields = _unpack_checked(ENVELOPE_VERSION, data)
    _require(type(fields) is tuple and len(fields) == len(Envelope._fields))
    _require_types(fields[:-2], (int, int, int, int, bytes, bytes))  # all but `beginning` and `progress`
    envelope = Envelope(*fields)
    if envelope.beginning is not None:
        envelope = envelope._replace(beginning=read_change(envelope.beginning))
    if envelope.progress is not None:
        envelope = envelope._replace(progress=read_progress(envelope.progress))
    return envelope


def read_change(fields: Any) -> Change:
    """Return the change in a decoded array. Raises FrameError."""
    _require_types(fields, (int, tuple, tuple, str))
    change = Change(*fields)
    _require(all(type(number) is int and 0 < number <= MAX_NUMBER for number in change.members + change.replaced))
    _require(change.addresses.isprintable())
    return change


def read_progress(fields: Any) -> Progress:
    """Return the progress in a decoded array. Raises FrameError."""
    _require_types(fields, (tuple, int, int, int, int, bool, bool, int))
    return Progress(read_change(fields[0]), *fields[1:])


def _require_types(fields: Any, types: tuple[type, ...]) -> None:
    _require(type(fields) is tuple and tuple(map(type, fields)) == types)


def _require(condition: bool) -> None:
    if not condition:
        raise FrameError("a frame has the wrong fields")
