"""One TCP connection between two nodes: records with a length, optional authentication, and the handshake.

Each side first writes a *preamble*: `MAGIC`, the wire version, the `SecretKind` that it demands, and a nonce. Then
come *wire records*: four bytes of length and the contents. With a secret, the contents end in an HMAC-SHA256 of the
record's number and its data, under a key that depends on the secret, both preambles and the direction. So records
cannot be forged, replayed or reordered. They are not encrypted; TLS does that.

If one side demands the account secret and the other none, the latter may write a second preamble, with that secret. So
the members of a group can give up `insecure=True` one at a time.

The first record of each side is a `Hello`. The others are frames, which carry packets and acknowledgements, and the
records `QUESTION` and `ANSWER`.

The nonce begins with `_LIFE_MARK` and the node's life; the rest is drawn for each connection.
"""

import asyncio
import hmac
import secrets
import ssl
from collections.abc import Callable
from contextlib import suppress
from typing import NamedTuple

import msgpack

from .codec import require_shallow, unpack
from .errors import OLD_RELEASE, OLD_RELEASE_REMEDY, FrameError, PeerRefused, StateLost
from .frames import MAX_FRAME_BYTES, WIRE_VERSION
from .secret import Secret, SecretKind
from .tls import TlsSession

MAGIC = b"precede"
NONCE_BYTES = 16
LIFE_BYTES = 4
_LIFE_MARK = b"\xf1\x1f\xe5"
_SECOND_LIFE = b"second life"
"""The record that takes the place of a `Hello` to stop a node."""
QUESTION, ANSWER = b"?", b"!"
"""The first byte of a record that asks whether a node still runs, and of the answer. In both, the life of the newcomer
that wants its place follows. No frame begins like this."""
MAC_BYTES = 32
MAX_HELLO_BYTES = 1 << 17
OTHER_SECRET = "it has another secret"
_SAME_SECRET_REMEDY = "give all members the same secret="
_TLS_STARTS = (b"\x15\x03", b"\x16\x03")
"""An alert and a handshake."""


class Hello(NamedTuple):
    """Who a node is and what it runs. `greeting` is a frame for the peer, from `Core.build_greeting`."""

    process: int
    description: str  # of its algorithm; this and the next must be equal on both sides
    members: str  # its list of peers
    greeting: bytes


class _Preamble(NamedTuple):
    secret_kind: int
    nonce: bytes

    def encode(self) -> bytes:
        return MAGIC + bytes([WIRE_VERSION, self.secret_kind]) + self.nonce


class Connection:
    """A stream of records. Reading raises FrameError for bad data, and EOFError or OSError when the stream breaks."""

    def __init__(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self._reader, self.writer = reader, writer
        self._tls: TlsSession | None = None
        self._write_key = self._read_key = b""  # the HMAC key of each direction; empty without a secret
        self._written = self._read = 0  # the number of the last signed record in each direction
        self._secret = Secret(SecretKind.NONE)
        self.life = b""
        """The life of the other side, after `open`."""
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

    async def open(self, secret: Secret, is_client: bool, life: bytes) -> None:
        """Exchange the preambles. Raises PeerRefused for another version, or another kind of secret."""
        self._secret = secret
        own = self._write_preamble(secret.kind, life)
        other = await self._read_preamble()
        kinds = own.secret_kind, other.secret_kind
        if kinds == (SecretKind.NONE, SecretKind.ACCOUNT) and secret.key:
            own = self._write_preamble(SecretKind.ACCOUNT, life)
        elif kinds == (SecretKind.ACCOUNT, SecretKind.NONE):
            with suppress(EOFError, ConnectionError):  # a node without that secret closes the connection
                other = await self._read_preamble()
        if own.secret_kind != other.secret_kind:
            raise PeerRefused(_explain_secret_kinds(own.secret_kind, other.secret_kind))
        self.life = other.nonce.removeprefix(_LIFE_MARK)[:LIFE_BYTES]
        if own.secret_kind != SecretKind.NONE:
            preambles = own.encode() + other.encode() if is_client else other.encode() + own.encode()
            from_client, from_server = (hmac.digest(secret.key, role + preambles, "sha256") for role in (b"C", b"S"))
            self._write_key, self._read_key = (from_client, from_server) if is_client else (from_server, from_client)

    def _write_preamble(self, kind: SecretKind, life: bytes) -> _Preamble:
        start = _LIFE_MARK + life
        preamble = _Preamble(kind, start + secrets.token_bytes(NONCE_BYTES - len(start)))
        self._write_bytes(preamble.encode())
        return preamble

    async def _read_preamble(self) -> _Preamble:
        start = await self._read_exactly(len(MAGIC))
        if start.startswith(_TLS_STARTS):
            raise PeerRefused("only that process was given ssl")
        if start != MAGIC:
            raise FrameError("it is no node of precede")
        (version,) = await self._read_exactly(1)
        if version != WIRE_VERSION:
            raise PeerRefused(f"it uses version {version} of the wire format, and this node version {WIRE_VERSION}")
        (secret_kind,) = await self._read_exactly(1)
        nonce = await self._read_exactly(NONCE_BYTES)
        if not nonce.startswith(_LIFE_MARK):
            raise PeerRefused(f"it {OLD_RELEASE}")
        return _Preamble(secret_kind, nonce)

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
            raise self._refuse_other_secret() if self._read == 1 else FrameError("a record is not authentic")
        return data

    def _refuse_other_secret(self) -> PeerRefused:
        if file := self._secret.file:
            return PeerRefused(
                f"{OTHER_SECRET} than that in {file}, as a node of another account or machine has. If it is a member, "
                + _SAME_SECRET_REMEDY
            )
        return PeerRefused(f"{OTHER_SECRET}: {_SAME_SECRET_REMEDY}")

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


def _explain_secret_kinds(own: int, other: int) -> str:
    if SecretKind.GIVEN in (own, other):
        holder = "this node" if own == SecretKind.GIVEN else "that process"
        return f"only {holder} was given a secret: {_SAME_SECRET_REMEDY}"
    if own == SecretKind.NONE:
        return f"it demands the secret of its account, which this node does not have: {_SAME_SECRET_REMEDY}"
    return f"it has no secret. If it runs a release before precede 0.16, {OLD_RELEASE_REMEDY}"


def _sign(key: bytes, number: int, data: bytes) -> bytes:
    return hmac.digest(key, number.to_bytes(8) + data, "sha256")
