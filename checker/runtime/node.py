"""A node for asyncio: a `Core` with TCP connections, and optionally with an SQLite file and a log.

This is what an application uses to exchange messages in causal order: `connect`, and then `send` and `receive`. The
core runs the algorithm, and does no input or output. After each of its inputs, the node *flushes* it (`_flush`): it
stores what has changed, and only then writes the *frames* (the bytes for its peers) and hands out the deliveries. While
the core has work that depends on time, such as internal steps of the algorithm, the node *ticks* it with a timer.
"""

from __future__ import annotations

import asyncio
import os
import socket
from collections import deque
from collections.abc import AsyncIterator, Callable, Generator, Iterable, Mapping
from contextlib import ExitStack, closing, suppress
from typing import Any, NamedTuple, Self

from .algorithms import AnyModel, load_model
from .core import DEFAULT_LIMIT, PREVIOUS, Core, Dependency, Statistics
from .endpoints import AnyAddress, AnyTls, Endpoints, build_endpoints
from .errors import NodeClosed, NodeError, PeerRefused, SetupError
from .event_log import EventLog, LogFields
from .events import Delivery, Sent, Waiting
from .network import Network, log
from .storage import Storage

TICK_SECONDS = 0.005
CALLS_BETWEEN_PAUSES = 256
"""A loop of sends or receipts that never has to wait still lets other tasks run, after so many calls."""
WARNING_SECONDS = 10.0
_REUSABLE_DESTINATIONS = (frozenset, set, int)
"""Unlike an iterator, these can be read a second time if a send has to wait."""

AnyPath = str | os.PathLike[str]


def connect(
    model: AnyModel,
    *,
    me: int,
    peers: Mapping[int, AnyAddress],
    path: AnyPath | None = None,
    fsync: bool = False,
    secret: bytes | str | None = None,
    ssl: AnyTls | None = None,
    insecure: bool = False,
    listen: AnyAddress | socket.socket | None = None,
    via: Mapping[int, AnyAddress] | None = None,
    log: AnyPath | None = None,
    log_fields: LogFields | None = None,
    limit: int = DEFAULT_LIMIT,
    linger: float = 5.0,
    self_addressed: bool = False,
) -> Node:
    """Return process `me` of a group that delivers messages in the order of `model`. Start it with `async with`.

    Args:
        model: A built-in name such as "ks", a subclass of Model, an instance of one, or "file.py:Class".
        me: The number of this process.
        peers: The address "host:port" of every process 1, 2, ..., this one included. It must be the same at all
            nodes, and members cannot be added or removed later. They may start in any order.
        path: An SQLite file for the state, from which the node goes on after a crash.
        fsync: Wait for the disk at each commit, so that the state also survives a power failure.
        secret: At least 16 bytes that all members share. They authenticate every frame, but do not encrypt it.
        ssl: Contexts for mutual TLS, as `load_tls` returns them.
        insecure: Allow addresses beyond loopback without `secret` or `ssl`.
        listen: The address or socket to listen on, if it is not this process's entry in `peers`.
        via: Other addresses by which to reach some peers, such as those of tunnels.
        log: A file for this node's sends and deliveries, which `precede audit` reads.
        log_fields: A function from a payload to further fields of its lines in the log.
        limit: How many packets may be on their way to one peer or wait there, and how many deliveries may be
            unconfirmed, before `send` waits. Each counts once more for every full 4 KiB.
        linger: For how many seconds closing waits until the peers have acknowledged all that was sent.
        self_addressed: Let messages go to their own sender, through the algorithm.

    Raises:
        SetupError: An argument is wrong, or the model cannot run over a network.
    """
    endpoints = build_endpoints(me, peers, listen, via, secret, ssl, insecure)
    if path is not None and log is not None and os.path.abspath(path) == os.path.abspath(log):
        raise SetupError("path and log must be different files")
    if not isinstance(linger, int | float) or not linger >= 0:
        raise SetupError(f"linger={linger!r}: give a number of seconds")
    return Node(load_model(model), endpoints, _Settings(path, fsync, log, log_fields, limit, linger, self_addressed))


class _Settings(NamedTuple):
    """The arguments of `connect` that have these names."""

    path: AnyPath | None
    fsync: bool
    log: AnyPath | None
    log_fields: LogFields | None
    limit: int
    linger: float
    self_addressed: bool


class _BlockedSend(NamedTuple):
    """A send that has to wait. `accepted` gets its result."""

    payload: bytes
    depends_on: Dependency
    accepted: asyncio.Future[Sent]


class Node:
    """One member of a group, as `connect` returns it. Use it from one event loop; any number of tasks may share it.

    Once the node has failed, all methods that can wait raise that error: PeerRefused, StateLost, AlgorithmError or
    StorageError. Before its start and after its end they raise NodeClosed.
    """

    _core: Core
    _network: Network

    def __init__(self, model: AnyModel, endpoints: Endpoints, settings: _Settings) -> None:
        self.me = endpoints.me
        self._model, self._endpoints, self._settings = model, endpoints, settings
        self._files = ExitStack()
        self._storage: Storage | None = None
        self._log: EventLog | None = None
        self._deliveries: deque[Delivery] = deque()
        """The deliveries that the application has not read yet."""
        self._blocked: dict[frozenset[int], deque[_BlockedSend]] = {}
        """The sends that must wait, by their destinations."""
        self._waiters: list[asyncio.Future[None]] = []
        """Tasks that wait for the next call of `_flush`."""
        self._is_flush_due = False
        self._timer: asyncio.TimerHandle | None = None
        """The next tick of the core, if one is scheduled."""
        self._calls = 0  # of `send` and `receive`, for `CALLS_BETWEEN_PAUSES`
        self._last_read: Delivery | None = None
        """Without storage: the last delivery that was read and is not yet confirmed to the core."""
        self._has_started = self._is_running = False
        self._failure: Exception | None = None

    async def start(self) -> Self:
        """Open the files and the port, without waiting for any peer. Raises SetupError or StorageError."""
        if self._has_started:
            if self._is_running:
                return self
            raise NodeClosed("a node cannot be started again: call connect for a new one")
        self._has_started = True
        try:
            await self._open()
        except BaseException:
            await self._stop()
            raise
        return self

    async def _open(self) -> None:
        settings, stored = self._settings, None
        if settings.path is not None:
            self._storage = self._files.enter_context(closing(Storage(settings.path, settings.fsync)))
            stored = self._storage.read()
        self._core = Core(
            self._model,
            me=self.me,
            processes=len(self._endpoints.members),
            limit=settings.limit,
            resend_after=None,
            stored=stored,
            confirms=True,
            self_addressed=settings.self_addressed,
            records_steps=settings.log is not None,
        )
        self._loop = asyncio.get_running_loop()
        self._network = Network(self._core, self._endpoints, self._schedule_flush, self._fail)
        await self._network.start()  # first, so that a node that is started twice leaves the other's log alone
        if settings.log is not None:
            self._log = self._files.enter_context(closing(EventLog(settings.log, self.me, settings.log_fields, stored)))
        self._is_running = True
        self._flush()
        self._require_running()

    async def close(self) -> None:
        """Stop the node, after waiting up to `linger` seconds for the peers to acknowledge all that it has sent."""
        try:
            if self._is_running and not self._failure:
                with suppress(TimeoutError):
                    async with asyncio.timeout(self._settings.linger):
                        await self._wait_until(lambda: self._core.is_flushed)
                if not self._core.is_flushed and not self._storage:
                    peers = ", ".join(map(str, self._core.unacknowledged())) or "its peers"
                    log.warning("process %d stops with packets that %s may never get", self.me, peers)
        finally:
            await self._stop()

    async def _stop(self) -> None:
        self._flush()
        self._is_running = False
        self._wake_all()
        try:
            if hasattr(self, "_network"):
                await self._network.close()
        finally:
            self._files.close()

    def __await__(self) -> Generator[Any, None, Self]:
        return self.start().__await__()

    async def __aenter__(self) -> Self:
        return await self.start()

    async def __aexit__(self, kind: type[BaseException] | None, *_: object) -> None:
        if kind is not None:
            return await self._stop()
        await self.close()
        if self._failure:
            raise self._failure

    async def send(
        self, payload: bytes, to: int | Iterable[int] | None = None, *, depends_on: Dependency = PREVIOUS
    ) -> Sent:
        """Send `payload` to one process, several, or by default all others; `depends_on` is as in `Core.send`.

        It returns when the node has accepted the message and, with `path`, stored it. It waits while a limit is reached
        or the algorithm does not let this process send. If it is cancelled, the message may or may not be sent.

        Raises SetupError for a wrong argument, or AlgorithmError if the model fails; nothing is sent then.
        """
        self._require_running()
        # A send queues up behind the waiting ones to the same destinations. Otherwise the core takes it, or gives None.
        if self._blocked or type(to) not in _REUSABLE_DESTINATIONS:
            to = self._core.require_destinations(to)
        sent = None if self._blocked and to in self._blocked else self._core.send(payload, to, depends_on)
        self._schedule_flush()
        if sent is None:
            return await self._send_later(payload, self._core.require_destinations(to), depends_on)
        if self._storage:
            await self._wait_for_flush()
            if self._failure:
                raise self._failure
        self._calls += 1
        if self._calls % CALLS_BETWEEN_PAUSES == 0:
            await asyncio.sleep(0)
        return sent

    async def _send_later(self, payload: bytes, dests: frozenset[int], depends_on: Dependency) -> Sent:
        if isinstance(payload, bytearray | memoryview):
            payload = bytes(payload)
        blocked = _BlockedSend(payload, depends_on, self._loop.create_future())
        queue = self._blocked.setdefault(dests, deque())
        queue.append(blocked)
        warning = self._loop.call_later(WARNING_SECONDS, self._warn_of_wait, queue, blocked, dests)
        try:
            sent = await blocked.accepted
        except asyncio.CancelledError:
            with suppress(ValueError):  # else its payload would stay until the limit is lifted
                queue.remove(blocked)
            raise
        finally:
            warning.cancel()
        if self._failure:  # the send was accepted, but could not be stored
            raise self._failure
        return sent

    def _warn_of_wait(self, queue: deque[_BlockedSend], blocked: _BlockedSend, dests: frozenset[int]) -> None:
        if queue and queue[0] is blocked:
            log.warning("process %d: a send is waiting: %s", self.me, self._core.explain_wait(dests))

    async def receive(self) -> Delivery:
        """Return the next delivery. With `path`, it is repeated after a restart until you `confirm` it."""
        self._calls += 1
        if self._calls % CALLS_BETWEEN_PAUSES == 0:
            await asyncio.sleep(0)
        self._require_running()
        while not self._deliveries:
            await self._wait_for_flush()
            self._require_running()
        delivery = self._deliveries.popleft()
        if not self._storage:
            if self._last_read is None:
                self._schedule_flush()
            self._last_read = delivery  # `_flush` confirms it
        return delivery

    async def confirm(self, delivery: Delivery) -> None:
        """Say that this delivery and all before it must not be repeated. Without `path` there is no need to."""
        self._require_running()
        if self._storage:
            self._core.confirm(delivery)
            self._flush()
            self._require_running()

    async def __aiter__(self) -> AsyncIterator[Delivery]:
        """Yield deliveries until the node is closed. Asking for the next one confirms the last."""
        with suppress(NodeClosed):
            if not self._has_started:
                raise SetupError("the node has not been started: write `async with connect(...) as node`")
            while True:
                delivery = await self.receive()
                yield delivery
                if self._storage and not delivery.has_more:
                    await self.confirm(delivery)

    async def wait_connected(self) -> None:
        """Wait until there is a connection with every peer. Raises PeerRefused if one is refused."""
        await self._wait_until(lambda: bool(self.refused) or len(self.connected) == len(self._endpoints.routes))
        for error in self.refused.values():
            raise error

    async def flush(self) -> None:
        """Wait until the peers have acknowledged all that this node has sent."""
        await self._wait_until(lambda: self._core.is_flushed)

    def waiting(self) -> list[Waiting]:
        """Return the messages that have arrived here and are held back."""
        return self._core.waiting()

    @property
    def connected(self) -> set[int]:
        """The peers with which there is a connection now."""
        return self._network.connected

    @property
    def refused(self) -> dict[int, PeerRefused]:
        """The peers whose handshake was refused, each with the reason."""
        return dict(self._network.refused)

    @property
    def statistics(self) -> Statistics:
        """Counts of this node. After a restart, `sends` says how many messages had been accepted."""
        return self._core.statistics

    def _require_running(self) -> None:
        if self._failure:
            raise self._failure
        if not self._is_running:
            raise NodeClosed("the node is not running: use it inside `async with connect(...) as node`")

    async def _wait_until(self, condition: Callable[[], bool]) -> None:
        self._require_running()
        while not condition():
            await self._wait_for_flush()
            self._require_running()

    async def _wait_for_flush(self) -> None:
        waiter = self._loop.create_future()
        self._waiters.append(waiter)
        try:
            await waiter
        except asyncio.CancelledError:
            with suppress(ValueError):
                self._waiters.remove(waiter)
            raise

    def _schedule_flush(self) -> None:
        """Flush once all tasks that are ready have run, so that their work shares one commit and one frame."""
        if not self._is_flush_due:
            self._is_flush_due = True
            self._loop.call_soon(self._flush)

    def _flush(self) -> None:
        """Store what the core has done, and only then let peers and the application see it."""
        self._is_flush_due = False
        if not self._is_running or self._failure:
            return
        try:
            if self._last_read:
                self._core.confirm(self._last_read)
                self._last_read = None
            self._retry_blocked_sends()
            changes, frames, deliveries, history = self._core.take_output(self._network.writable)
            if self._log and ((steps := self._core.take_step_records()) or changes):
                changes.update(self._log.write(history, steps))
            if self._storage and changes:
                self._storage.commit(changes)
        except Exception as error:  # the user's `log_fields` may raise anything
            return self._fail(error)
        for peer, frame in frames:
            self._network.write(peer, frame)
        self._deliveries.extend(deliveries)
        self._wake_waiters()
        if self._timer is None and self._core.needs_tick:
            self._timer = self._loop.call_later(TICK_SECONDS, self._tick)

    def _retry_blocked_sends(self) -> None:
        for dests, queue in list(self._blocked.items()):
            while queue and self._retry(queue[0], dests):
                queue.popleft()
            if not queue:
                del self._blocked[dests]

    def _retry(self, blocked: _BlockedSend, dests: frozenset[int]) -> bool:
        """Try a send again, and return whether it is finished."""
        if not blocked.accepted.cancelled():
            try:
                if sent := self._core.send(blocked.payload, dests, blocked.depends_on):
                    blocked.accepted.set_result(sent)
            except NodeError as error:
                blocked.accepted.set_exception(error)
        return blocked.accepted.done()

    def _tick(self) -> None:
        self._timer = None
        self._flush()  # retry blocked sends first: the tick may pass on a token for which they have waited
        if self._is_running and not self._failure:
            self._core.tick(self._loop.time())
            self._flush()

    def _fail(self, error: Exception) -> None:
        if self._failure is None:
            self._failure = error
            self._network.stop_reading()
            self._wake_all()

    def _wake_waiters(self) -> None:
        waiters, self._waiters = self._waiters, []
        for waiter in waiters:
            if not waiter.done():
                waiter.set_result(None)

    def _wake_all(self) -> None:
        """End all waiting, since the node has stopped or failed."""
        if self._timer:
            self._timer.cancel()
        self._wake_waiters()
        for queue in self._blocked.values():
            for blocked in queue:
                if not blocked.accepted.done():
                    blocked.accepted.set_exception(self._failure or NodeClosed("the node was closed before the send"))
        self._blocked.clear()
