"""A node for asyncio: a `Core` with TCP connections, and optionally with an SQLite file and a log.

This is what an application uses to exchange messages in causal order: `connect`, and then `send` and `receive`. The
core runs the algorithm, and the `Driver` does its input and output.
"""

import asyncio
import os
import socket
import sys
from collections.abc import AsyncIterator, Awaitable, Callable, Coroutine, Generator, Iterable, Mapping
from contextlib import AbstractAsyncContextManager, suppress
from typing import Any, Self, TypeVar

from .algorithms import AnyModel, load_model
from .blocked_sends import Readers, Route
from .core import DEFAULT_LIMIT, PREVIOUS, Core, Dependency, Statistics
from .driver import BACKUP_KEY, AnyPath, Driver, Settings
from .endpoints import AnyAddress, AnyTls, Endpoints, build_endpoints
from .errors import ChangeConflict, MessagesLost, NodeClosed, NodeError, PeerRefused, SetupError, log
from .event_log import DEFAULT_STEP_BYTES, LogFields
from .events import Delivery, NewEpoch, Sent, Status, Undeliverable, Waiting
from .files import SQLITE_SUFFIXES
from .peers import CHECKS_PER_TIMEOUT
from .roster import require_numbers
from .transactions import Transaction, Transactions

_REUSABLE_DESTINATIONS = (frozenset, set, int)
"""Unlike an iterator, these can be read a second time if a send has to wait."""

_Item = TypeVar("_Item", bound=Delivery | NewEpoch)


def connect(
    model: AnyModel,
    *,
    me: int,
    peers: Mapping[int, AnyAddress],
    path: AnyPath | None = None,
    fsync: bool = True,
    secret: bytes | str | None = None,
    ssl: AnyTls | None = None,
    insecure: bool = False,
    listen: AnyAddress | socket.socket | None = None,
    via: Mapping[int, AnyAddress] | None = None,
    log: AnyPath | None = None,
    log_fields: LogFields | None = None,
    log_steps: float = DEFAULT_STEP_BYTES,
    limit: int = DEFAULT_LIMIT,
    linger: float = 5.0,
    self_addressed: bool | None = None,
    group: str | None = None,
    epoch: int = 1,
    last_position: int = 0,
    timeout: float = 10.0,
) -> Node:
    """Return process `me` of a group that delivers messages in the order of `model`. Start it with `async with`.

    Args:
        model: A built-in name such as "ks", a subclass of Model, an instance of one, or "file.py:Class".
        me: The number of this process.
        peers: The address "host:port" of every process 1, 2, ..., this one included. It must be the same at all
            nodes, which may start in any order. After `change_members`, the members in the node's file replace it,
            with a warning, unless it has the same members at new addresses or `epoch` is the present one.
        path: An SQLite file for the state, from which the node goes on after a crash.
        fsync: Wait for the disk, so that the state in `path` also survives a power failure. With False, the node
            starts after one as from a backup.
        secret: At least 16 bytes that all members share. They authenticate every frame, but do not encrypt it.
            Without `secret` and `ssl`, the node uses the secret of this account, and admits no node of another.
        ssl: Contexts for mutual TLS, as `load_tls` returns them. Addresses beyond loopback need them.
        insecure: Allow addresses beyond loopback without `ssl`. Without `secret` and `ssl`, also admit anybody.
        listen: The address or socket to listen on, if it is not this process's entry in `peers`.
        via: Other addresses by which to reach some peers, such as those of tunnels.
        log: A file for this node's sends and deliveries, which `precede audit` reads. It must be new, empty, or a
            log of this process. That of an earlier run is moved aside, unless `path` continues that run.
        log_fields: A function from a payload to further fields of its lines in the log.
        log_steps: Up to how many bytes the model's steps are recorded beside the log, for `precede audit --model`.
        limit: How many packets may be on their way to one peer or wait there, and how many deliveries may be
            unconfirmed, before `send` waits. Each counts once more for every full 4 KiB.
        linger: For how many seconds closing waits until the peers have acknowledged all that was sent.
            Without `path` it then raises MessagesLost for messages that are not sent or not read, unless this is 0.
        self_addressed: Let messages go to their own sender, through the algorithm. None: as the model declares.
        group: A name for this life of the group. Peers and files with another name, or with none, are refused.
        epoch: For a member that joins or replaces another: the epoch that `change_members` begins with it.
        last_position: The highest position of a delivery that the application has stored. A new node counts on from
            there, and one whose file ends before it is refused.
        timeout: After how many seconds of silence a connection is opened anew, and a waiting send is reported.

    Raises:
        SetupError: An argument is wrong, or the model cannot run over a network.
    """
    is_first_epoch = epoch == 1 and (path is None or not os.path.exists(path))
    endpoints = build_endpoints(me, peers, listen, via, secret, ssl, insecure, is_first_epoch)
    own_files = [os.path.realpath(path) + suffix for suffix in ("", *SQLITE_SUFFIXES)] if path is not None else []
    if log is not None and os.path.realpath(log) in own_files:
        raise SetupError("path and log must be different files")
    if not isinstance(linger, int | float) or not linger >= 0:
        raise SetupError(f"linger={linger!r}: give a number of seconds")
    if not isinstance(timeout, int | float) or not timeout > 0:
        raise SetupError(f"timeout={timeout!r}: give a positive number of seconds")
    if not isinstance(log_steps, int | float) or not log_steps >= 0:
        raise SetupError(f"log_steps={log_steps!r}: give a number of bytes, 0 or math.inf")
    settings = Settings(
        path=path, fsync=fsync, log=log, log_fields=log_fields, log_steps=log_steps, limit=limit, linger=linger,
        self_addressed=self_addressed, group=group, epoch=epoch, last_position=last_position, timeout=timeout,
    )  # fmt: skip
    return Node(load_model(model), endpoints, settings)


class Node:
    """One member of a group, as `connect` returns it. Use it from one event loop; any number of tasks may share it.

    Once the node has failed, all methods that can wait raise that error: PeerRefused, StateLost, AlgorithmError or
    StorageError. Before its start and after its end they raise NodeClosed.
    """

    def __init__(self, model: AnyModel, endpoints: Endpoints, settings: Settings) -> None:
        self.me, self._settings = endpoints.me, settings
        self._driver = Driver(model, endpoints, settings)
        self._transactions = Transactions(self._driver, settings.timeout)
        self._has_started = False
        self._exception_at_start: BaseException | None = None
        """The exception whose handler has started the node, if any. It is not on its way when the node closes."""
        self._seen_undeliverable: set[Undeliverable] = set()
        self._readers = Readers()  # the tasks that read deliveries; a send of such a task counts as a reply

    @property
    def _core(self) -> Core:
        if not hasattr(self._driver, "network"):  # the node has not been started, so this raises
            self._driver.require_running()
        return self._driver.core

    def _require_usable(self) -> None:
        if self._driver.failure or not self._driver.is_running:  # this saves a call for each message
            self._driver.require_running()
        if self._transactions.current:
            self._transactions.require_outside()

    async def start(self) -> Self:
        """Open the files and the port, without waiting for any peer. Raises SetupError or StorageError."""
        if self._has_started:
            if self._driver.is_running:
                return self
            raise NodeClosed("a node cannot be started again: call connect for a new one")
        self._has_started, self._exception_at_start = True, sys.exception()
        try:
            await self._driver.start()
        except BaseException:
            await self._driver.stop()
            raise
        return self

    async def close(self) -> None:
        """Stop the node, after waiting up to `linger` seconds for the peers to acknowledge all that it has sent.

        Without `path`, raises MessagesLost if messages end with the node, unless `linger` is 0. While an exception is
        being handled, as in a `finally`, it only logs that, so as not to replace the exception.
        """
        is_unwinding = sys.exception() not in (None, self._exception_at_start)
        await self._stop(self._settings.linger, raises=not is_unwinding)

    async def _stop(self, linger: float, raises: bool) -> None:
        driver = self._driver
        was_running = driver.is_running
        try:
            if linger and driver.is_running and not driver.failure:
                with suppress(TimeoutError) if raises else suppress(TimeoutError, NodeError):
                    async with asyncio.timeout(linger):
                        await driver.wait_until(lambda: driver.core.is_flushed)
        finally:
            await driver.stop()
        if was_running and not driver.storage and (loss := self._explain_loss()):
            if raises and self._settings.linger:
                raise MessagesLost(f"process {self.me} has closed without path=, and {loss}") from driver.failure
            log.warning("process %d has closed without path=, and %s", self.me, loss)

    def _explain_loss(self) -> str | None:
        """Return which messages end with a node that has no file, if any."""
        core = self._core
        if unflushed := core.explain_unflushed(self._driver.network.departed):
            return f"{unflushed}: `await node.flush()` first, or give linger=0 to drop them"
        if any(isinstance(error, Exception) for error in self._transactions.failed.values()):  # not just cancelled
            return "the transaction of a delivery has failed: retry it, or give it up with `await node.confirm(...)`"
        if not self._seen_undeliverable.issuperset(core.undeliverable):
            return "it has undeliverable messages: read them first, with node.undeliverable()"
        if unread := len(self._driver.deliveries) + len(core.waiting()):
            return f"{unread:,} of the messages to it were never read: read them first, or give linger=0 to drop them"
        return None

    def __await__(self) -> Generator[Any, None, Self]:
        return self.start().__await__()

    async def __aenter__(self) -> Self:
        return await self.start()

    async def __aexit__(self, kind: type[BaseException] | None, *_: object) -> None:
        if kind is not None:
            return await self._stop(linger=0, raises=False)
        try:
            await self._stop(self._settings.linger, raises=True)
        except MessagesLost:
            if not self._driver.failure:  # or else that is the cause
                raise
        if self._driver.failure:
            raise self._driver.failure

    async def send(
        self, payload: bytes, to: int | Iterable[int] | None = None, *, depends_on: Dependency = PREVIOUS
    ) -> Sent:
        """Send `payload` to one process, several, or by default all others; `depends_on` is as in `Core.send`.

        It returns when the node has accepted the message and, with `path`, stored it. It waits while a limit is reached
        or the algorithm does not let this process send. If it is cancelled, the message may or may not be sent.

        Raises SetupError for a wrong argument, AlgorithmError if the model fails, or Deadlock for a reply that can
        never be sent; nothing is sent then.
        """
        self._require_usable()
        driver = self._driver
        is_reply = self._readers.has_current_task()  # the task also reads deliveries, and reads none while it waits
        if driver.is_unverified:
            await driver.wait_until_verified()
        if to is not None and type(to) not in _REUSABLE_DESTINATIONS:
            to = driver.core.require_destinations(to)
        # A send queues up behind the waiting ones to the same destinations. Otherwise the core takes it, or gives None.
        is_behind = driver.blocked.queues and self._find_route(to, is_reply) in driver.blocked.queues
        sent = None if is_behind else driver.core.send(payload, to, depends_on, is_reply)
        driver.schedule_flush()
        if sent is None:
            route = self._find_route(to, is_reply or self._readers.has_delegated())
            return await self._send_later(route, payload, depends_on)
        if driver.storage:
            await driver.store_send(sent, depends_on)
        if driver.count_call():
            await asyncio.sleep(0)
        return sent

    def _find_route(self, to: int | Iterable[int] | None, is_reply: bool) -> Route:
        """Return the key of the queue in which such a send waits."""
        return Route(None if to is None else self._core.require_destinations(to), is_reply)

    async def _send_later(self, route: Route, payload: bytes, depends_on: Dependency) -> Sent:
        payload = self._core.prepare(payload, route.to, depends_on).payload
        sent = await self._driver.blocked.wait(route, payload, depends_on)
        await self._driver.wait_for_disk()
        assert sent is not None
        return sent

    def receive(self) -> Coroutine[Any, Any, Delivery]:
        """Await this for the next delivery. With `path`, it is repeated after a restart until you `confirm` it.

        Raises UnhandledDelivery if an earlier one's transaction has failed, and is neither retried nor given up.
        """
        self._readers.add_current_task()  # now, since another task may run the coroutine
        return self._receive()

    async def _receive(self) -> Delivery:
        driver = self._driver
        if driver.count_call():
            await asyncio.sleep(0)
        self._require_usable()
        failed = self._transactions.failed
        if not driver.deliveries:
            await driver.wait_until(lambda: driver.deliveries or failed)
        if failed:
            self._transactions.require_handled()
        delivery = driver.deliveries.popleft()
        if not driver.storage:
            if driver.last_read is None:
                driver.schedule_flush()
            driver.last_read = delivery  # the flush confirms it
        return delivery

    async def confirm(self, delivery: Delivery | NewEpoch) -> None:
        """Say that this delivery and all before it must not be repeated. Without `path`, this is needed only to give up
        a delivery whose transaction has failed. Raises UnhandledDelivery if that of an earlier one has."""
        self._require_usable()
        driver = self._driver
        if self._transactions.failed:
            self._transactions.require_handled(before=delivery)
            self._transactions.failed.pop(delivery, None)
        if isinstance(delivery, NewEpoch):
            if delivery in driver.core.new_epochs:
                driver.core.confirm(delivery)
                await driver.commit()
        elif driver.storage and delivery.position > driver.confirmed:
            driver.core.confirm(delivery)
            await driver.store_confirmation(delivery.position)

    def __aiter__(self) -> AsyncIterator[Delivery]:
        """Yield deliveries until the node is closed. Asking for the next one confirms the last, or raises
        UnhandledDelivery if its transaction has failed."""
        self._readers.add_current_task()
        return self._iterate(self.receive)

    def with_epochs(self) -> AsyncIterator[Delivery | NewEpoch]:
        """Yield the same as `async for`, and a `NewEpoch` between the deliveries of one epoch and those of the next.

        It is confirmed as a delivery is, also by a transaction, and until then is repeated after a restart.
        """
        self._readers.add_current_task()
        return self._iterate(self._receive_or_find_epoch)

    async def _iterate(self, receive: Callable[[], Awaitable[_Item]]) -> AsyncIterator[_Item]:
        with suppress(NodeClosed):
            if not self._has_started:
                raise SetupError("the node has not been started: write `async with connect(...) as node`")
            while True:
                item = await receive()
                yield item
                if self._transactions.failed:
                    self._require_usable()
                    self._transactions.require_handled()
                # Without a file, reading has confirmed a delivery. An atomic set is confirmed as a whole.
                if not isinstance(item, Delivery) or (self._driver.storage and not item.has_more):
                    await self.confirm(item)

    async def _receive_or_find_epoch(self) -> Delivery | NewEpoch:
        self._require_usable()
        self._readers.add_current_task()
        driver, new_epochs = self._driver, self._core.new_epochs
        failed = self._transactions.failed
        await driver.wait_until(lambda: driver.deliveries or failed or (new_epochs and not driver.is_unverified))
        self._transactions.require_handled()
        if new_epoch := next(iter(new_epochs), None):
            is_delivery_first = driver.deliveries and driver.deliveries[0].position <= new_epoch.position
            if not is_delivery_first:
                return new_epoch
        return await self._receive()

    def has_left(self, delivery: Delivery) -> bool:
        """Return whether the sender of a delivery has been removed or replaced since."""
        return self._core.has_left(delivery)

    def transaction(
        self, delivery: Delivery | NewEpoch | None = None, *, read_only: bool = False
    ) -> AbstractAsyncContextManager[Transaction]:
        """Return a transaction for `async with`. Its SQL, its sends and the confirmation of `delivery` are stored in
        one commit when the block ends; none of them if it raises, or if the process is killed.

        Entering waits while the messages of an earlier transaction are beyond a limit. With `read_only` it waits only
        for an open transaction, and the block can neither write nor send. Raises SetupError or Deadlock, or
        UnhandledDelivery if the transaction of an earlier delivery has failed.
        """
        return self._transactions.open(delivery, read_only)

    async def change_members(
        self,
        peers: Mapping[int, AnyAddress],
        *,
        epoch: int,
        replace: int | Iterable[int] = (),
        via: Mapping[int, AnyAddress] | None = None,
    ) -> list[Undeliverable]:
        """Remove, add or replace members, and return `undeliverable()` once the change is made.

        Call it with the same arguments at every member that remains; sends wait meanwhile. The request stands even if
        the call is cancelled or the process killed. It may be repeated, until the next change is made.

        Args:
            peers: The addresses of all members after the change.
            epoch: The number of the epoch that the change begins: one more than `node.epoch`.
            replace: The members that keep their number, but come with a new state.
            via: As in `connect`, for new members. The node's file keeps it.

        Raises:
            SetupError: An argument is wrong; nothing has changed.
            ChangeConflict: Another member asks for another change, or one has been made.
        """
        self._require_usable()
        driver, core, replaced = self._driver, self._core, require_numbers(replace, "replace")
        wanted = driver.endpoints.with_members(peers, via)
        for member, address in driver.endpoints.members.items():
            if epoch == core.epoch + 1 and member not in replaced and wanted.members.get(member, address) != address:
                raise SetupError(
                    f"process {member} is at {address}: keep that, or give replace={member} for a new node"
                )

        def request() -> None:
            core.change_members(wanted.members, epoch=epoch, replace=replaced, addresses=wanted.describe_members())

        request()
        driver.reroute(wanted)
        await driver.commit()
        await self._wait_for_epoch(epoch)
        request()  # this raises if the epoch has begun with another change
        return self.undeliverable()

    async def _wait_for_epoch(self, epoch: int) -> None:
        core = self._core
        while core.epoch < epoch:
            await self._driver.wait_until(lambda: core.epoch >= epoch or core.explain_conflict())
            try:  # members that revise their requests do not do so at the same instant
                async with asyncio.timeout(self._settings.timeout / CHECKS_PER_TIMEOUT):
                    await self._driver.wait_until(lambda: not core.explain_conflict())
            except TimeoutError:
                if conflict := core.explain_conflict():
                    raise ChangeConflict(conflict) from None

    def undeliverable(self) -> list[Undeliverable]:
        """Return the messages that will never be delivered, in causal order. They are stored until `dismiss`."""
        self._seen_undeliverable = set(self._core.undeliverable)
        return list(self._core.undeliverable)

    async def dismiss(self, messages: Iterable[Undeliverable]) -> None:
        """Forget these undeliverable messages, since the application has dealt with them."""
        self._require_usable()
        await self._driver.wait_until_verified()
        self._core.dismiss([messages] if isinstance(messages, Undeliverable) else messages)
        await self._driver.commit()

    async def backup(self, target: AnyPath) -> None:
        """Copy the node's state, with the application's tables, to the one file `target`. The node pauses meanwhile.

        It replaces only an earlier backup of this node. Raises SetupError without `path`, or StorageError; the node
        goes on, and `target` is unchanged.
        """
        self._require_usable()
        storage = self._driver.require_storage("backup")
        if self._settings.log is not None and os.path.realpath(target) == os.path.realpath(self._settings.log):
            raise SetupError("the backup and the log must be different files")
        await self._driver.wait_until(lambda: not storage.in_transaction)
        self._driver.flush()
        self._driver.require_running()
        storage.backup(target, {BACKUP_KEY: b"1"})

    async def wait_connected(self) -> None:
        """Wait until there is a connection with every peer. Raises PeerRefused if one is refused."""
        self._require_usable()
        await self._driver.wait_until(lambda: self.refused or len(self.connected) == len(self._driver.network.peers))
        for error in self.refused.values():
            raise error

    async def flush(self) -> None:
        """Wait until the peers have acknowledged all that this node has sent before this call."""
        self._require_usable()
        await self._driver.wait_until(self._core.watch_flush())

    def waiting(self) -> list[Waiting]:
        """Return the messages that have arrived here and are held back."""
        return self._core.waiting()

    def status(self) -> Status:
        """Return the state, backlog and last contact of each peer, and what waits at this node."""
        core, failure = self._core, self._driver.failure
        peers = {p: peer.read_status(core.read_backlog(p)) for p, peer in sorted(self._driver.network.peers.items())}
        status = Status(
            core.epoch, peers, held_back=len(core.waiting()), unconfirmed=len(core.unconfirmed),
            undeliverable=len(core.undeliverable), change=core.explain_change(),
            failure=str(failure) if failure else None,
        )  # fmt: skip
        status.blocked = self._driver.explain_blocked()
        status.retained, status.no_handover = core.retained, core.explain_no_handover()
        return status

    @property
    def epoch(self) -> int:
        """1, and 1 more for each change of the members."""
        return self._core.epoch

    @property
    def members(self) -> dict[int, str]:
        """The address of each present member, this one included."""
        return {member: str(address) for member, address in sorted(self._driver.endpoints.members.items())}

    @property
    def connected(self) -> set[int]:
        """The peers with which there is a connection now."""
        return self._driver.network.connected

    @property
    def refused(self) -> dict[int, PeerRefused]:
        """The peers whose handshake was refused, each with the reason."""
        return {number: peer.refusal for number, peer in self._driver.network.peers.items() if peer.refusal}

    @property
    def statistics(self) -> Statistics:
        """Counts of this node. After a restart, `sends` says how many messages had been accepted."""
        return self._core.statistics
