"""Keeps a TCP connection with each peer of a core, and passes frames between the two.

The *core* is the part of a node that orders messages, without any input or output. *Frames* are the bytes that it
exchanges with the cores of its peers.

A node listens, and dials every peer with which it has no connection, so members may start in any order and it is
enough if one of two can reach the other. If both dial at once, they keep both connections, and each writes to its
newer one.
"""

from __future__ import annotations

import asyncio
import logging
import random
import socket
import ssl
from collections.abc import Callable, Coroutine
from contextlib import suppress
from typing import Any

from .connection import Connection, Hello
from .core import Core
from .endpoints import Endpoints
from .errors import FrameError, PeerRefused, SetupError

log = logging.getLogger("precede.runtime")

HANDSHAKE_SECONDS = 10.0
MIN_REDIAL_SECONDS, MAX_REDIAL_SECONDS = 0.02, 1.0
MAX_HANDSHAKES = 256
"""Beyond so many unfinished handshakes the oldest is dropped, so that silent strangers cannot keep a member out."""
MAX_CONNECTIONS_PER_PEER = 2
MAX_UNWRITTEN_BYTES = 1 << 20
CLOSING_SECONDS = 1.0
MAX_REPORTED = 100
_WITHOUT_TLS = ("WRONG_VERSION_NUMBER", "RECORD_LAYER_FAILURE")
"""What OpenSSL says when the other side answers in plain text."""
_KEEPALIVE_OPTIONS = {"TCP_KEEPIDLE": 10, "TCP_KEEPINTVL": 5, "TCP_KEEPCNT": 4, "TCP_USER_TIMEOUT": 30_000}
"""A peer whose machine has vanished is dialled again after half a minute."""


class Network:
    """The connections of one node. It calls `on_change` when the core has had an input or a connection has changed, and
    `on_failure` with an error after which the node cannot go on."""

    def __init__(
        self, core: Core, endpoints: Endpoints, on_change: Callable[[], None], on_failure: Callable[[Exception], None]
    ) -> None:
        self._core, self._endpoints, self._on_change, self._on_failure = core, endpoints, on_change, on_failure
        self._connections: dict[int, list[Connection]] = {peer: [] for peer in endpoints.routes}
        """The established connections with each peer, the newest last."""
        self._lost = {peer: asyncio.Event() for peer in endpoints.routes}
        """For each peer, an event that is set when its last connection ends."""
        self._handshakes: dict[Connection, None] = {}
        """The accepted connections that are not established yet, as an ordered set."""
        self._draining: set[Connection] = set()
        """The connections with so much unwritten data that they get no more frames for now."""
        self._tasks: set[asyncio.Task[None]] = set()
        self._server: asyncio.Server | None = None
        self._is_closed = False
        self._reported: set[str] = set()
        self.refused: dict[int, PeerRefused] = {}
        """Why the last attempt to connect with a peer was refused, until one succeeds."""
        self.written_bytes = 0

    @property
    def connected(self) -> set[int]:
        """The peers with which there is a connection."""
        return {peer for peer, connections in self._connections.items() if connections}

    @property
    def writable(self) -> set[int]:
        """The connected peers that keep up with reading."""
        current = {peer: connections[-1] for peer, connections in self._connections.items() if connections}
        return {peer for peer, c in current.items() if c not in self._draining and not c.writer.is_closing()}

    async def start(self) -> None:
        """Listen, and begin to dial. Raises SetupError if the address cannot be used."""
        listen, tls = self._endpoints.listen, self._endpoints.tls
        where: dict[str, Any] = {"sock": listen} if isinstance(listen, socket.socket) else listen._asdict()
        if tls:
            where |= {"ssl": tls.server, "ssl_handshake_timeout": HANDSHAKE_SECONDS}
        try:
            self._server = await asyncio.start_server(self._accept, start_serving=False, **where)
            await self._server.start_serving()  # if this is cancelled, `close` knows the server
        except (OSError, UnicodeError) as error:
            raise SetupError(f"process {self._endpoints.me} cannot listen on {listen}: {error}") from error
        for peer in self._connections:
            self._spawn(self._keep_connected(peer))

    def write(self, peer: int, frame: bytes) -> None:
        """Write a frame to a peer that was `writable` when the frame was taken."""
        connection = self._connections[peer][-1]
        if connection.writer.is_closing():  # the next connection resends
            return
        connection.write(frame)
        self.written_bytes += len(frame)
        is_slow = connection.writer.transport.get_write_buffer_size() > MAX_UNWRITTEN_BYTES
        if is_slow and connection not in self._draining:
            self._draining.add(connection)
            self._spawn(self._drain(connection))

    def stop_reading(self) -> None:
        """Give the core no more frames, and make no more connections."""
        self._is_closed = True
        if self._server:
            self._server.close()

    async def close(self) -> None:
        """Close all connections, after a moment in which the peers can read what was written."""
        self.stop_reading()
        connections = [connection for listed in self._connections.values() for connection in listed]
        try:
            # Closing a socket with unread input resets it, and the peer may lose our last acknowledgement. So say that
            # nothing more will come, and wait for the peer to close.
            for writer in (connection.writer for connection in connections):
                with suppress(OSError, RuntimeError):
                    writer.write_eof() if writer.can_write_eof() else writer.close()
            with suppress(TimeoutError):
                async with asyncio.timeout(CLOSING_SECONDS):
                    for connection in connections:
                        with suppress(OSError):
                            await connection.writer.wait_closed()
        finally:
            for connection in (*connections, *self._handshakes):
                connection.writer.transport.abort()
            for task in self._tasks:
                task.cancel()
            await asyncio.gather(*self._tasks, return_exceptions=True)

    def _spawn(self, work: Coroutine[Any, Any, None]) -> None:
        task = asyncio.create_task(work)
        self._tasks.add(task)
        task.add_done_callback(self._finish_task)

    def _finish_task(self, task: asyncio.Task[None]) -> None:
        self._tasks.discard(task)
        if not task.cancelled() and isinstance(error := task.exception(), Exception):
            self._on_failure(error)

    async def _drain(self, connection: Connection) -> None:
        with suppress(OSError):
            await connection.writer.drain()
        self._draining.discard(connection)
        self._on_change()

    def _accept(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        if self._is_closed:
            writer.transport.abort()
            return
        if len(self._handshakes) >= MAX_HANDSHAKES:
            oldest = next(iter(self._handshakes))
            del self._handshakes[oldest]
            oldest.writer.transport.abort()
        connection = Connection(reader, writer)
        self._handshakes[connection] = None
        self._spawn(self._answer(connection))

    async def _answer(self, connection: Connection) -> None:
        try:
            async with asyncio.timeout(HANDSHAKE_SECONDS):
                await connection.open(self._endpoints.secret, is_client=False)
                try:
                    hello = await connection.read_hello()
                except PeerRefused:
                    connection.refuse_secret()
                    raise
            connection.write_hello(self._build_hello(hello.process))
            self._check_hello(hello, hello.process)
            self._handshakes.pop(connection, None)
            await self._serve(hello.process, connection)
        except FrameError as error:
            self._report(f"a connection from {(connection.writer.get_extra_info('peername') or '?')[0]}: {error}")
        except (OSError, EOFError) as error:
            log.debug("a connection broke during its handshake: %r", error)
        finally:
            self._handshakes.pop(connection, None)
            connection.writer.close()

    async def _keep_connected(self, peer: int) -> None:
        pause = MIN_REDIAL_SECONDS
        while not self._is_closed:
            if self._connections[peer]:
                await self._lost[peer].wait()
                pause = MIN_REDIAL_SECONDS
            else:
                await self._dial(peer)
                pause = min(2 * pause, MAX_REDIAL_SECONDS)
            await asyncio.sleep(pause * random.uniform(0.5, 1))  # the jitter keeps two peers from dialling in step

    async def _dial(self, peer: int) -> None:
        address, tls = self._endpoints.routes[peer], self._endpoints.tls
        connection = None
        try:
            async with asyncio.timeout(HANDSHAKE_SECONDS):
                connection = Connection(*await asyncio.open_connection(*address, ssl=tls.client if tls else None))
                if connection.writer.get_extra_info("sockname") == connection.writer.get_extra_info("peername"):
                    return  # while nobody listens on a port of this machine, TCP may connect that port with itself
                await connection.open(self._endpoints.secret, is_client=True)
                connection.write_hello(self._build_hello(peer))
                hello = await connection.read_hello()
            self._check_hello(hello, peer)
            self._spawn(self._serve(peer, connection))
            connection = None
            await asyncio.sleep(0)  # `_serve` registers the connection
        except (PeerRefused, ssl.SSLCertVerificationError) as error:
            self._refuse(peer, PeerRefused(f"process {peer} at {address}: {error}"))
        except (FrameError, ssl.SSLError, socket.gaierror, UnicodeError) as error:
            if getattr(error, "reason", None) in _WITHOUT_TLS:
                self._refuse(peer, PeerRefused(f"process {peer} at {address}: only this node was given ssl"))
            else:
                self._report(f"process {peer} at {address}: {error}")
        except (OSError, EOFError) as error:
            log.debug("no connection with process %d at %s: %r", peer, address, error)
        finally:
            if connection:
                connection.writer.close()

    def _refuse(self, peer: int, error: PeerRefused) -> None:
        """A node that has met no peer yet is probably the one with the mistake, and stops. Any other goes on, so that
        one wrongly started member cannot stop the group."""
        self.refused[peer] = error
        if not self._core.knows_a_peer:
            raise error
        self._report(str(error))
        self._on_change()

    def _build_hello(self, peer: int) -> Hello:
        if self._is_closed:  # after a failed commit, the greeting would acknowledge packets that are not stored
            raise ConnectionAbortedError("the node has stopped")
        greeting = self._core.build_greeting(peer) if peer in self._connections else b""
        return Hello(self._endpoints.me, self._core.description, self._endpoints.describe_members(), greeting)

    def _check_hello(self, hello: Hello, peer: int) -> None:
        """Raise FrameError unless `hello` is that of `peer`, in this group; StateLost if it knows us better."""
        members = self._endpoints.describe_members()
        if hello.members != members:
            raise PeerRefused(f"its list of peers is {hello.members!r:.500}, and that of this node {members!r}")
        if hello.description != self._core.description:
            raise PeerRefused(f"it runs {hello.description!r:.500}, and this node {self._core.description!r}")
        if hello.process != peer or peer not in self._connections:
            raise PeerRefused(f"it says that it is process {hello.process}")
        self._receive(peer, hello.greeting)

    def _receive(self, peer: int, frame: bytes) -> None:
        if self._is_closed:
            return
        try:
            self._core.receive(frame, sender=peer)
        finally:
            self._on_change()

    async def _serve(self, peer: int, connection: Connection) -> None:
        """Read the frames of an established connection until it breaks."""
        connections = self._connections[peer]
        if len(connections) >= MAX_CONNECTIONS_PER_PEER:
            connections.pop(0).writer.transport.abort()
        connections.append(connection)
        self.refused.pop(peer, None)
        self._lost[peer].clear()
        _detect_dead_peer(connection)
        self._core.resend(peer)
        self._on_change()
        try:
            while True:
                self._receive(peer, await connection.read())
        except FrameError as error:
            self._report(f"the connection with process {peer} is closed: {error}")
        except (OSError, EOFError) as error:
            log.debug("the connection with process %d broke: %r", peer, error)
        finally:
            connection.writer.transport.abort()
            if connection in connections:
                connections.remove(connection)
            if not connections:
                self._lost[peer].set()
            self._core.resend(peer)
            self._on_change()

    def _report(self, problem: str) -> None:
        """Warn once of each problem, since a peer tries again every second."""
        level = logging.DEBUG if problem in self._reported or len(self._reported) >= MAX_REPORTED else logging.WARNING
        if level == logging.WARNING:
            self._reported.add(problem)
        log.log(level, "process %d: %s", self._endpoints.me, problem)


def _detect_dead_peer(connection: Connection) -> None:
    sock = connection.writer.get_extra_info("socket")
    with suppress(OSError, AttributeError):  # the connection may be gone already
        sock.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
        for name, value in _KEEPALIVE_OPTIONS.items():
            if hasattr(socket, name):
                sock.setsockopt(socket.IPPROTO_TCP, getattr(socket, name), value)
