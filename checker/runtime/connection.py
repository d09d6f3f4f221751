"""One TCP connection between two nodes: records with a length, optional authentication, and the handshake.

Each side first writes a *preamble*: `MAGIC`, the wire version, whether it has a secret, and a nonce. Then come
*wire records*: four bytes of length and the contents. With a secret, the contents end in an HMAC-SHA256 of the record's
number and its data, under a key that depends on the secret, both nonces and the direction. So records cannot be forged,
replayed or reordered. They are not encrypted; TLS does that.

The first record of each side is a `Hello`. The others are frames, which carry packets and acknowledgements.

The nonce begins with `_LIFE_MARK` and the node's life; the rest is drawn for each connection. Releases up to 0.8 draw
all of it, and so accept any. A side that names its life also takes the records `QUESTION` and `ANSWER` among frames.
"""

from __future__ import annotations

import asyncio
import hmac
import secrets
import ssl
from collections.abc import Callable
from typing import NamedTuple

import msgpack

from .codec import require_shallow, unpack
from .errors import FrameError, PeerRefused, StateLost
from .frames import MAX_FRAME_BYTES, WIRE_VERSION
from .tls import TlsSession

MAGIC = b"precede"
NONCE_BYTES = 16
LIFE_BYTES = 4
_LIFE_MARK = b"\xf1\x1f\xe5"
_SECOND_LIFE = b"second life"
"""The record that takes the place of a `Hello` to stop a node."""
QUESTION, ANSWER = b"?", b"!"
"""The first byte of a record that asks whether a node still runs, and of the answer. In both, the life of the newcomer
that wants its place follows, if that has named one. No frame begins like this."""
MAC_BYTES = 32
MAX_HELLO_BYTES = 1 << 17
OTHER_SECRET = "it has another secret: give all members the same secret="
_TLS_STARTS = (b"\x15\x03", b"\x16\x03")
"""An alert and a handshake."""


class Hello(NamedTuple):
    """Who a node is and what it runs. `greeting` is a frame for the peer, from `Core.build_greeting`."""

    process: int
    description: str  # of its algorithm; this and the next must be equal on both sides
    members: str  # its list of peers
    greeting: bytes


class Connection:
    """A stream of records. Reading raises FrameError for bad data, and EOFError or OSError when the stream breaks."""

    def __init__(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self._reader, self.writer = reader, writer
        self._tls: TlsSession | None = None
        self._write_key = self._read_key = b""  # the HMAC key of each direction; empty without a secret
        self._written = self._read = 0  # the number of the last signed record in each direction
        self.life: bytes | None = None
        """The life of the other side, after `open`; None for an earlier release."""
        self.on_data: Callable[[], None] = lambda: None
        """Called when any bytes have arrived, so that a slow link does not pass for a silent one."""

    async def start_tls(self, context: ssl.SSLContext, host: str | None = None) -> None:
        """Make the TLS handshake, as the client of `host` or else as the server."""
        self._tls = TlsSession(context, host, self._receive, self._transmit)
        await self._tls.shake_hands()

    async def _receive(self, max_bytes: int) -> bytes:
        if not (data := await self._reader.read(max_bytes)):
            raise EOFError
        self.on_data()
        return data

    def _transmit(self, data: bytes) -> None:
        if not self.writer.is_closing():  # uvloop would raise
            self.writer.write(data)

    async def _read_exactly(self, count: int) -> bytes:
        read, data = self._tls.read if self._tls else self._receive, bytearray()
        while len(data) < count:
            data += await read(count - len(data))
        return bytes(data)

    def _write_bytes(self, data: bytes) -> None:
        try:
            (self._tls.write if self._tls else self._transmit)(data)
        except ssl.SSLError:  # as with a broken socket, it is the reader that learns of it
            self.abort()

    def close(self) -> None:
        """Close the connection after what has been written."""
        self.writer.close()

    def abort(self) -> None:
        """Close the connection at once."""
        self.writer.transport.abort()

    async def open(self, secret: bytes | None, is_client: bool, life: bytes = b"") -> None:
        """Exchange the preambles. Raises PeerRefused for another version, or if only one side has a secret."""
        nonce_start = _LIFE_MARK + life if life else b""
        nonce = nonce_start + secrets.token_bytes(NONCE_BYTES - len(nonce_start))
        own = MAGIC + bytes([WIRE_VERSION, secret is not None]) + nonce
        self._write_bytes(own)
        other = await self._read_preamble(has_secret=secret is not None)
        if secret:
            preambles = own + other if is_client else other + own
            from_client, from_server = (hmac.digest(secret, role + preambles, "sha256") for role in (b"C", b"S"))
            self._write_key, self._read_key = (from_client, from_server) if is_client else (from_server, from_client)

    async def _read_preamble(self, has_secret: bool) -> bytes:
        """Check the other side's preamble, note its `life`, and return it."""
        start = await self._read_exactly(len(MAGIC))
        if start.startswith(_TLS_STARTS):
            raise PeerRefused("only that process was given ssl")
        if start != MAGIC:
            raise FrameError("it is no node of precede")
        (version,) = await self._read_exactly(1)
        if version != WIRE_VERSION:
            raise PeerRefused(f"it uses version {version} of the wire format, and this node version {WIRE_VERSION}")
        (secret_flag,) = await self._read_exactly(1)
        nonce = await self._read_exactly(NONCE_BYTES)
        if bool(secret_flag) != has_secret:
            holder = "this node" if has_secret else "that process"
            raise PeerRefused(f"only {holder} was given a secret: give all members the same secret=")
        if nonce.startswith(_LIFE_MARK):
            self.life = nonce.removeprefix(_LIFE_MARK)[:LIFE_BYTES]
        return MAGIC + bytes([version, secret_flag]) + nonce

    def write(self, data: bytes) -> None:
        """Write a record."""
        if self._write_key:
            self._written += 1
            data += _sign(self._write_key, self._written, data)
        self._write_bytes(len(data).to_bytes(4) + data)

    async def read(self, max_bytes: int = MAX_FRAME_BYTES) -> bytes:
        """Return the data of the next record."""
        length = int.from_bytes(await self._read_exactly(4))
        if length > max_bytes + MAC_BYTES:
            raise FrameError(f"a record has {length:,} bytes; the limit is {max_bytes:,}")
        data = await self._read_exactly(length)
        if not self._read_key:
            return data
        self._read += 1
        data, signature = data[:-MAC_BYTES], data[-MAC_BYTES:]
        if not hmac.compare_digest(signature, _sign(self._read_key, self._read, data)):
            raise PeerRefused(OTHER_SECRET) if self._read == 1 else FrameError("a record is not authentic")
        return data

    def write_hello(self, hello: Hello) -> None:
        """Write the first record."""
        self.write(msgpack.packb(hello))

    def refuse_secret(self) -> None:
        """Answer a wrong secret with a record that tells nothing, and that fails the other side's test as well."""
        self._write_bytes(bytes(4))

    def refuse_life(self) -> None:
        """Tell the other side that another node runs in its place."""
        self.write(_SECOND_LIFE)

    async def read_hello(self) -> Hello:
        """Read the first record. Raises StateLost after `refuse_life`."""
        data = await self.read(MAX_HELLO_BYTES)
        if data == _SECOND_LIFE:
            raise StateLost(
                "a peer has met another node that runs as this process at the same time, such as a restored copy "
                "beside its original. That one goes on; never start a copy while the original may be running"
            )
        require_shallow(data)
        fields = unpack(data)
        if type(fields) is not tuple or tuple(map(type, fields)) != (int, str, str, bytes):
            raise FrameError("its greeting has the wrong fields")
        return Hello(*fields)


def _sign(key: bytes, number: int, data: bytes) -> bytes:
    return hmac.digest(key, number.to_bytes(8) + data, "sha256")
