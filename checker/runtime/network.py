"""Keeps a TCP connection with each peer of a core, and passes frames between the two.

A node listens, and dials every peer with which it has no connection, so members may start in any order and it is enough
if one of two can reach the other. If both dial at once, they keep both connections, and each writes to its newer one.
Heartbeats keep a healthy connection from being silent.

A connection begins with a handshake, in `_dial` at one end and `_answer` at the other, and `_serve` then reads its
frames. In the handshake each side sends a `Hello`, with its algorithm and its list of members, and names its life.

Two lives may claim the same process number: after a restart, or if a copy of a node runs beside its original. The
newcomer is turned away while the connected life is sent a QUESTION. If that sends an ANSWER, it still runs, and the
newcomer is a *rival*, which is told to stop. `peers` keeps track of this.
"""

import asyncio
import logging
import os
import random
import secrets
import socket
import ssl
from collections.abc import Callable, Container, Coroutine, Iterable
from contextlib import suppress
from typing import Any

from .algorithms import advise_on_code
from .connection import ANSWER, LIFE_BYTES, OTHER_SECRET, QUESTION, Connection, Hello
from .core import Core
from .dialling import open_stream
from .endpoints import Address, Endpoints, read_members
from .errors import REVISED_CHANGE_REMEDY, FrameError, PeerRefused, SetupError, StateLost, log
from .frames import decode_envelope
from .peers import Peer, Received
from .secret import choose_secret
from .tls import explain_certificate_alert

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


class Network:
    """The connections of one node. It calls `on_change` when the core has had an input or a connection has changed, and
    `on_failure` with an error after which the node cannot go on. A peer may be silent for `timeout` seconds.
    `finish_syncs` makes the core's stored state durable, before a handshake reveals it.

    Raises SetupError if it needs the account secret, and cannot use that.
    """

    def __init__(
        self,
        core: Core,
        endpoints: Endpoints,
        timeout: float,
        on_change: Callable[[], None],
        on_failure: Callable[[Exception], None],
        finish_syncs: Callable[[], None],
    ) -> None:
        self._core, self._endpoints, self._on_change, self._on_failure = core, endpoints, on_change, on_failure
        self._timeout, self._secret = timeout, choose_secret(endpoints)
        self._finish_syncs = finish_syncs
        self.peers: dict[int, Peer] = {}
        self.departed: set[int] = set()
        """The peers that have ended a connection themselves, and have opened none since."""
        self._life = secrets.token_bytes(LIFE_BYTES)
        self._handshakes: dict[Connection, asyncio.Task[None]] = {}
        """The accepted connections that are not established yet, oldest first."""
        self._draining: set[Connection] = set()
        """The connections with so much unwritten data that they get no more frames for now."""
        self._tasks: set[asyncio.Task[None]] = set()
        self._server: asyncio.Server | None = None
        self._is_closed = False
        self._problems = _ProblemLog(endpoints.me)
        self.is_paused = False
        """Whether the core gets only the greetings of handshakes, until `resume`."""

    @property
    def connected(self) -> set[int]:
        """The peers with which there is a connection."""
        return {number for number, peer in self.peers.items() if peer.connections}

    @property
    def writable(self) -> set[int]:
        """The connected peers that keep up with reading."""
        newest = {number: peer.connections[-1] for number, peer in self.peers.items() if peer.connections}
        return {peer for peer, each in newest.items() if each not in self._draining and not each.writer.is_closing()}

    async def start(self) -> None:
        """Listen, and begin to dial. Raises SetupError if the address cannot be used."""
        listen = self._endpoints.listen
        where: dict[str, Any] = {"sock": listen} if isinstance(listen, socket.socket) else listen._asdict()
        try:
            self._server = await asyncio.start_server(self._accept, start_serving=False, **where)
            await self._server.start_serving()  # if this is cancelled, `close` knows the server
        except (OSError, UnicodeError) as error:
            raise SetupError(f"process {self._endpoints.me} cannot listen on {listen}: {error}") from error
        if isinstance(listen, Address) and not listen.is_loopback:
            self._warn_of_loopback(listen, [Address(*each.getsockname()[:2]) for each in self._server.sockets])
        self.change_peers(self._endpoints, replaced=())

    def _warn_of_loopback(self, name: Address, bound: list[Address]) -> None:
        """Warn if a name stands only for loopback, as a machine's own does on Debian, and a peer is on another host."""
        is_local = all(route.is_loopback or route.host == name.host for route in self._endpoints.routes.values())
        if not is_local and all(address.is_loopback for address in bound):
            log.warning(
                "process %d: %s is %s on this machine, where no other machine can reach it. "
                'To listen on all IPv4 addresses, give listen="0.0.0.0:%d"',
                self._endpoints.me, name.host, bound[0].host, name.port,
            )  # fmt: skip

    def change_peers(self, endpoints: Endpoints, replaced: Container[int]) -> None:
        """Drop the peers that have left or are `replaced`, and dial the new ones."""
        self._endpoints = endpoints
        for number in [number for number in self.peers if number in replaced or number not in endpoints.routes]:
            for connection in self.peers.pop(number).connections:
                connection.close()  # the last frame tells it that it is removed
                asyncio.get_running_loop().call_later(CLOSING_SECONDS, connection.abort)
        for number, address in endpoints.routes.items():
            if number not in self.peers:
                self.peers[number] = Peer(number, address)
                self._spawn(self._keep_connected(self.peers[number]))
            self.peers[number].address = address

    def resume(self) -> None:
        """End a pause. The connections are opened anew, so that the peers send again what was ignored."""
        self.is_paused = False
        for peer in self.peers.values():
            peer.disconnect()

    def check_peers(self) -> list[tuple[int, bytes]]:
        """Close silent connections, report absent peers, and return heartbeats to write. Call this at regular times."""
        change = self._core.requested_change
        for peer in self.peers.values():
            if (warning := peer.check(self._timeout)) and (not change or change.keeps(peer.number)):
                log.warning("process %d: %s", self._endpoints.me, warning)
        return [(number, self._core.build_greeting(number, wants_answer=True)) for number in self.writable]

    def write(self, peer: int, frame: bytes) -> None:
        """Write a frame to a peer that was `writable` when the frame was taken."""
        connection = self.peers[peer].connections[-1]
        if connection.writer.is_closing():  # the next connection resends
            return
        connection.write(frame)
        is_slow = connection.writer.transport.get_write_buffer_size() > MAX_UNWRITTEN_BYTES
        if is_slow and connection not in self._draining:
            self._draining.add(connection)
            self._spawn(self._drain(connection))

    def stop_reading(self) -> None:
        """Give the core no more frames, and make no more connections."""
        self._is_closed = True
        if self._server:
            self._server.close()

    def abandon(self) -> None:
        """In a forked child: put an unconnected socket in the place of each of the node's.

        Whatever the child's copy of the event loop then reads, closes or unregisters, the parent is not affected.
        """
        self._is_closed = True
        connections = [connection for peer in self.peers.values() for connection in peer.connections]
        writers = [each.writer for each in (*connections, *self._handshakes) if not each.writer.is_closing()]
        sockets = [writer.get_extra_info("socket") for writer in writers]
        sockets += self._server.sockets if self._server else ()
        with socket.socket() as unconnected:
            for each in sockets:
                if each is not None and each.fileno() >= 0:
                    os.dup2(unconnected.fileno(), each.fileno(), inheritable=False)

    async def close(self) -> None:
        """Close all connections, after a moment in which the peers can read what was written."""
        self.stop_reading()
        connections = [connection for peer in self.peers.values() for connection in peer.connections]
        try:
            # Closing a socket with unread input resets it, and the peer may lose our last acknowledgement. So say that
            # nothing more will come, and wait for the peer to close.
            for connection in connections:
                with suppress(OSError, RuntimeError):
                    connection.writer.write_eof()
            with suppress(TimeoutError):
                async with asyncio.timeout(CLOSING_SECONDS):
                    for connection in connections:
                        with suppress(OSError):
                            await connection.writer.wait_closed()
        finally:
            for connection in (*connections, *self._handshakes):
                connection.abort()
            for task in self._tasks:
                task.cancel()
            await asyncio.gather(*self._tasks, return_exceptions=True)

    def _spawn(self, work: Coroutine[Any, Any, None]) -> asyncio.Task[None]:
        task = asyncio.create_task(work)
        self._tasks.add(task)
        task.add_done_callback(self._finish_task)
        return task

    def _finish_task(self, task: asyncio.Task[None]) -> None:
        self._tasks.discard(task)
        if not task.cancelled() and isinstance(error := task.exception(), Exception):
            self._on_failure(error)

    async def _drain(self, connection: Connection) -> None:
        with suppress(OSError):
            await connection.writer.drain()
        self._draining.discard(connection)
        self._on_change()

    # The handshake

    def _accept(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        if self._is_closed:
            writer.transport.abort()
            return
        if len(self._handshakes) >= MAX_HANDSHAKES:
            oldest = next(iter(self._handshakes))
            self._handshakes.pop(oldest).cancel()
            oldest.abort()
        with suppress(OSError):  # asyncio omits this if the listening socket names no protocol, as an application's may
            writer.get_extra_info("socket").setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        connection = Connection(reader, writer)
        self._handshakes[connection] = self._spawn(self._answer(connection))

    async def _answer(self, connection: Connection) -> None:
        host = (connection.writer.get_extra_info("peername") or "?")[0]
        try:
            async with asyncio.timeout(HANDSHAKE_SECONDS):
                if self._endpoints.tls:
                    await connection.start_tls(self._endpoints.tls.server)
                await connection.open(self._secret, is_client=False, life=self._life)
                try:
                    hello = await connection.read_hello()
                except PeerRefused:
                    connection.refuse_secret()
                    raise
            self._require_only_life(hello, connection)
            connection.write_hello(self._build_hello(hello.process))
            self._check_hello(hello, hello.process)
            self._handshakes.pop(connection, None)
            self._establish(self.peers[hello.process], connection)
            await self._serve(self.peers[hello.process], connection)
        except FrameError as error:
            self._problems.report_stranger(host, str(error), self.peers.values())
        except (OSError, EOFError) as error:
            if problem := explain_certificate_alert(error):
                self._problems.report_stranger(host, problem, self.peers.values())
            log.debug("a connection broke during its handshake: %r", error)
        finally:
            self._handshakes.pop(connection, None)
            connection.close()

    def _is_wanted(self, peer: Peer) -> bool:
        return not self._is_closed and self.peers.get(peer.number) is peer

    async def _keep_connected(self, peer: Peer) -> None:
        pause = MIN_REDIAL_SECONDS
        while self._is_wanted(peer):
            if peer.connections:
                await peer.lost.wait()
                pause = MIN_REDIAL_SECONDS
            else:
                await self._dial(peer)
                pause = min(2 * pause, MAX_REDIAL_SECONDS)
            await asyncio.sleep(pause * random.uniform(0.5, 1))  # the jitter keeps two peers from dialling in step

    async def _dial(self, peer: Peer) -> None:
        address, tls = peer.address, self._endpoints.tls
        connection = None
        try:
            async with asyncio.timeout(self._timeout):
                connection = Connection(*await open_stream(address))
                if connection.writer.get_extra_info("sockname") == connection.writer.get_extra_info("peername"):
                    return  # while nobody listens on a port of this machine, TCP may connect that port with itself
                if tls:
                    await connection.start_tls(tls.client, address.host)
                await connection.open(self._secret, is_client=True, life=self._life)
                if self._is_wanted(peer):
                    self._refuse_if_superseded(peer, connection)
                connection.write_hello(self._build_hello(peer.number))
                hello = await connection.read_hello()
            if not self._is_wanted(peer):
                return
            self._require_only_life(hello, connection)
            self._check_hello(hello, peer.number)
            self._establish(peer, connection)
            self._spawn(self._serve(peer, connection))
            connection = None
        except (PeerRefused, ssl.SSLCertVerificationError) as error:
            self._refuse(peer, str(error))
        except (FrameError, ssl.SSLError, socket.gaierror, UnicodeError) as error:
            if getattr(error, "reason", None) in _WITHOUT_TLS:
                self._refuse(peer, "only this node was given ssl")
            elif problem := explain_certificate_alert(error):
                peer.problem, peer.is_reported = problem, True  # no warning that the peer is gone
                self._problems.report_peer(peer, f"process {peer.number} at {address}", problem)
            else:
                peer.problem = str(error)
        except (OSError, EOFError) as error:
            peer.problem = _describe_failure(error)
        finally:
            if connection:
                connection.close()

    def _require_only_life(self, hello: Hello, connection: Connection) -> None:
        """Raise ConnectionError if another life has the place of the node that has sent `hello`."""
        peer = self.peers.get(hello.process)
        # The description names the epoch, so a successor may wait beside the member that it is to replace.
        if hello.description != self._core.description or peer is None:
            return
        if peer.is_taken(connection.life) and peer.retire_if_rival(connection.life):
            self._problems.report_peer(
                peer, f"process {peer.number}", "two nodes run as this process; the later one is refused"
            )
        self._refuse_if_superseded(peer, connection)
        if peer.is_taken(connection.life):
            # Ask the connected life whether it still runs. That also ends the connection with a restarted host.
            self._write_if_possible(peer, QUESTION + connection.life)
            raise ConnectionError("another node is connected in its place")

    def _write_if_possible(self, peer: Peer, record: bytes) -> None:
        """Write a record that may be left out, since a newcomer's next attempt causes it again."""
        if not self._is_closed and peer.number in self.writable:
            self.write(peer.number, record)

    def _refuse_if_superseded(self, peer: Peer, connection: Connection) -> None:
        if peer.must_stop(connection.life, self._count_received(peer)):
            connection.refuse_life()
            raise ConnectionError("another node has taken its place")

    def _count_received(self, peer: Peer) -> Received:
        return self._core.epoch, self._core.count_received(peer.number)

    def _refuse(self, peer: Peer, cause: str) -> None:
        """A node that has met no peer yet is probably the one with the mistake, and stops. Any other goes on, so that
        one wrongly started member cannot stop the group."""
        source = f"process {peer.number} at {peer.address}"
        peer.refusal, peer.problem, peer.is_reported = PeerRefused(f"{source}: {cause}"), cause, True
        if not self._core.knows_a_peer:
            raise peer.refusal
        self._problems.report_peer(peer, source, cause)
        self._on_change()

    def _build_hello(self, peer: int) -> Hello:
        self._finish_syncs()
        if self._is_closed:  # after a failed commit, the greeting would acknowledge packets that are not stored
            raise ConnectionAbortedError("the node has stopped")
        if self._core.has_unstored_packets(peer):  # a peer that has forgotten them would take its state for complete
            raise ConnectionAbortedError("this node has yet to store its last packets")
        greeting = self._core.build_greeting(peer)
        return Hello(self._endpoints.me, self._core.description, self._endpoints.describe_members(), greeting)

    def _check_hello(self, hello: Hello, peer: int) -> None:
        """Raise FrameError unless `hello` is that of `peer`, in this group; StateLost if it knows us better."""
        self._require_same_epoch(hello, peer)
        has_moved = self._confirms_move(hello)
        if not has_moved:
            self._require_same_addresses(hello, peer)
        if hello.description != self._core.description:
            advice = advise_on_code(self._core.description, hello.description)
            raise PeerRefused(f"it runs {hello.description!r:.500}, and this node {self._core.description!r}{advice}")
        if hello.process != peer or peer not in self.peers:
            raise PeerRefused(f"it says that it is process {hello.process}")
        self._receive(peer, hello.greeting)
        if has_moved:
            self._core.move(hello.members)

    def _require_same_epoch(self, hello: Hello, peer: int) -> None:
        envelope = decode_envelope(hello.greeting)
        epoch = envelope.epoch if envelope else 1
        if epoch == self._core.epoch:
            return
        if hello.greeting:  # it may lead this node into the next epoch, or show that one of the two is removed
            self._receive(peer, hello.greeting)
        if self.is_paused and envelope and envelope.beginning and envelope.beginning == self._core.requested_change:
            raise StateLost(
                f"process {peer} has begun epoch {epoch} since this backup was made. Start the node with its "
                "latest state, or let the others replace it with change_members"
            )
        # This is no refusal: it passes when both have made the change.
        raise ConnectionError(f"it is in epoch {epoch}, and this node in epoch {self._core.epoch}")

    def _require_same_addresses(self, hello: Hello, peer: int) -> None:
        members, change = self._endpoints.describe_members(), self._core.requested_change
        # During a change, a member may have been restarted with the new addresses. The requests are compared instead.
        may_differ = change and (self._core.knows(peer) or change.addresses in (hello.members, members))
        if hello.members != members and not may_differ:
            cause = f"its list of peers is {hello.members!r:.500}, and that of this node {members!r}"
            is_joining = self._core.epoch > 1 and not self._core.knows_a_peer
            raise PeerRefused(f"{cause}. {REVISED_CHANGE_REMEDY}" if is_joining else cause)

    def _confirms_move(self, hello: Hello) -> bool:
        """Return whether a peer uses the addresses that this node was given, and has ignored as outdated."""
        if self._core.requested_change or hello.members != self._core.ignored_addresses:
            return False
        return read_members(hello.members).keys() == self._endpoints.members.keys()

    # Established connections

    def _receive(self, peer: int, frame: bytes) -> None:
        if self._is_closed:
            return
        try:
            self._core.receive(frame, sender=peer)
        finally:
            self._on_change()

    def _establish(self, peer: Peer, connection: Connection) -> None:
        if len(peer.connections) >= MAX_CONNECTIONS_PER_PEER:
            peer.remove(peer.connections[0])
        if peer.is_reported:
            log.info("process %d: process %d is connected", self._endpoints.me, peer.number)
        peer.add(connection, self._count_received(peer))
        self.departed.discard(peer.number)
        connection.on_data = peer.note_contact
        self._core.resend(peer.number)
        self._on_change()

    async def _serve(self, peer: Peer, connection: Connection) -> None:
        """Read the frames of an established connection until it breaks."""
        try:
            while self.peers.get(peer.number) is peer:
                record = await connection.read()
                if record[:1] == QUESTION:
                    self._write_if_possible(peer, ANSWER + record[1 : 1 + LIFE_BYTES])
                elif record[:1] == ANSWER:
                    peer.note_answer(connection, record[1 : 1 + LIFE_BYTES])
                elif not self.is_paused:
                    self._receive(peer.number, record)
        except FrameError as error:
            self._problems.report_peer(peer, f"the connection with process {peer.number} is closed", str(error))
        except (OSError, EOFError) as error:
            log.debug("the connection with process %d broke: %r", peer.number, error)
            if peer.connections == [connection] and not self._is_closed:
                self.departed.add(peer.number)
        finally:
            peer.remove(connection)
            self._core.resend(peer.number)
            self._on_change()


class _ProblemLog:
    """Warns only once of each problem with a connection, since the other side tries again every second."""

    def __init__(self, me: int) -> None:
        self._me = me
        self._of_strangers: set[str] = set()
        self._hosts_with_other_secret: set[str] = set()

    def report_peer(self, peer: Peer, source: str, problem: str) -> None:
        self._log(source, problem, _add_new(peer.reported, problem))

    def report_stranger(self, host: str, problem: str, peers: Iterable[Peer]) -> None:
        """Report an accepted connection whose handshake has failed, unless dialling a peer has shown the same."""
        if any(problem == peer.problem for peer in peers):
            is_new = False
        elif problem.startswith(OTHER_SECRET):
            is_new = _add_new(self._hosts_with_other_secret, host)
        else:
            is_new = _add_new(self._of_strangers, problem)
        self._log(f"a connection from {host}", problem, is_new)

    def _log(self, source: str, problem: str, is_new: bool) -> None:
        log.log(logging.WARNING if is_new else logging.DEBUG, "process %d: %s: %s", self._me, source, problem)


def _add_new(reported: set[str], text: str) -> bool:
    """Add a text if it is new and there is room, and return whether that was so."""
    is_new = text not in reported and len(reported) < MAX_REPORTED
    if is_new:
        reported.add(text)
    return is_new


def _describe_failure(error: OSError | EOFError) -> str:
    if isinstance(error, EOFError):
        return "it closes the connection during the handshake"
    return os.strerror(error.errno).lower() if error.errno else str(error) or "it does not answer"
