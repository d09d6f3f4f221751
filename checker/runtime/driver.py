"""Does the input and output of a node's `Core`: its TCP connections, its SQLite file, its log and its timer.

After the core's inputs, the driver *flushes* it: it stores what has changed, and only then writes the frames and hands
out the deliveries. All inputs of one turn of the event loop share that commit. While the core has work that depends on
time, such as internal steps of the algorithm, the driver ticks it.

With `fsync`, a thread waits for the disk between the commit and its effects. The inputs that come meanwhile share the
next commit.

A send or a confirmation must be durable when its call returns. In a loop of such calls, a flush for each would take
most of the time, so they are appended to the redo log. A node that starts from a backup, or from a file that may lack
commits, is *unverified*, and does nothing until it has met all its peers.
"""

import asyncio
import os
import time
from collections import deque
from collections.abc import Callable
from contextlib import ExitStack, closing, suppress
from dataclasses import replace
from functools import partial
from typing import NamedTuple
from weakref import WeakSet

from .algorithms import AnyModel, explain_missing_source
from .blocked_sends import BlockedSends
from .core import Core, Dependency
from .endpoints import Detours, Endpoints
from .errors import NodeClosed, SetupError, StorageError, log
from .event_log import DEFAULT_STEP_BYTES, EventLog, LogFields
from .events import Delivery, Sent
from .forked_loops import detach_loop
from .group_commit import GroupCommit
from .journal import Changes
from .network import Network
from .peers import CHECKS_PER_TIMEOUT
from .redo_log import RedoEncoder, redo
from .roster import join_numbers
from .storage import Storage

TICK_SECONDS = 0.005
CALLS_BETWEEN_PAUSES, SECONDS_BETWEEN_PAUSES = 256, 0.05
"""A loop of sends or receipts that never has to wait still lets the flush and other tasks run, this often."""
SYNCS_BEFORE_LOOP, SYNCS_PER_FLUSH = 4, 64
"""If the application is back with a send or confirmation after each of a few syncs in a row, it counts as being in a
loop. Frames then leave only after so many syncs or `SECONDS_BETWEEN_PAUSES`, whichever comes first."""
STEP_TIME_PER_FLUSH_TIME = 4
"""In one turn of the event loop, the model's steps may take `SECONDS_BETWEEN_PAUSES`, or this many times as long as the
last flush. A flush stores the model's whole state, and must not take up most of the time."""
MAX_REDO_BYTES = 4096
"""A larger payload is committed at once: writing it twice would cost more than the commit."""
BACKUP_KEY = "backup"
"""A record that marks a backup, until every peer has shown that it is not too old."""

AnyPath = str | os.PathLike[str]


class Settings(NamedTuple):
    """The arguments of `connect` that have these names."""

    path: AnyPath | None
    fsync: bool
    log: AnyPath | None
    log_fields: LogFields | None
    limit: int
    linger: float
    self_addressed: bool | None
    group: str | None
    epoch: int
    last_position: int
    timeout: float
    log_steps: float = DEFAULT_STEP_BYTES


class _TurnBudget:
    """Limits the time of the model's steps in one turn of the event loop, so that heartbeats can go on."""

    def __init__(self, max_seconds: float) -> None:
        self._max_seconds, self._loop = max_seconds, asyncio.get_running_loop()
        self.flush_seconds = 0.0
        """How long the last flush that stored something has taken."""
        self._deadline: float | None = None
        """When the steps must pause; None until the first step of this turn."""

    def is_overdue(self) -> bool:
        now = time.monotonic()
        if self._deadline is None:
            share = max(SECONDS_BETWEEN_PAUSES, STEP_TIME_PER_FLUSH_TIME * self.flush_seconds)
            self._deadline = now + min(self._max_seconds, share)
            self._loop.call_soon(self._end_turn)
        return now > self._deadline

    def _end_turn(self) -> None:
        self._deadline = None


class _Watchdog:
    """Every `interval` seconds, checks the connections, and warns once of a change of the members that is stuck."""

    def __init__(self, core: Core, check_peers: Callable[[], None], interval: float) -> None:
        self._core, self._check_peers, self._interval = core, check_peers, interval
        self._last_report: str | None = None
        """What a change was waiting for at the last check."""
        self._has_warned = False
        self.timer = asyncio.get_running_loop().call_later(interval, self._check)

    def _check(self) -> None:
        self._check_peers()
        report = self._core.explain_change()
        if report != self._last_report:
            self._last_report, self._has_warned = report, False
        elif report and not self._has_warned:
            log.warning("process %d: %s", self._core.me, report)
            self._has_warned = True
        self.timer = asyncio.get_running_loop().call_later(self._interval, self._check)


class Driver:
    """Runs a core from `start` to `stop`. After a `failure` it stores, transmits and delivers nothing more."""

    core: Core
    network: Network
    blocked: BlockedSends
    _detours: Detours
    """Keeps `via`: the addresses to dial in place of the members' own, such as those of tunnels."""
    _addresses: str
    """The core's `addresses` that the network uses."""

    def __init__(self, model: AnyModel, endpoints: Endpoints, settings: Settings) -> None:
        self._model, self.endpoints, self._settings = model, endpoints, settings
        self.is_running = False
        self._is_abandoned = False
        self.failure: Exception | None = None
        self.is_unverified = False
        """Whether the state may be an old one, and some peer has yet to confirm that it knows no later one."""
        self._calls_awaiting_verification = 0
        # The files
        self._files = ExitStack()
        self.storage: Storage | None = None
        self._log: EventLog | None = None
        self._redo = RedoEncoder()
        self._group_commit: GroupCommit | None = None
        # The application's side
        self.deliveries: deque[Delivery] = deque()
        """The deliveries that the application has not read yet."""
        self.last_read: Delivery | None = None
        """Without storage: the last delivery that was read and is not yet confirmed to the core."""
        self.confirmed = 0
        """The last position whose confirmation is committed."""
        self._reported_undeliverable = 0
        # The next flush
        self._is_flush_due, self._flush_deadline = False, 0.0
        self._flush_waiters: list[asyncio.Future[None]] = []
        self._commit_waiters: list[asyncio.Future[None]] = []
        self._entries: list[bytes] = []
        """With `fsync`: the entries for the redo log of the calls that wait in `_commit_waiters`, if they have any."""
        self._syncs_in_a_row, self._loop_flush_deadline = 0, 0.0
        self._has_unstored_input = False
        """Whether the core has had an input that is neither committed nor in the redo log."""
        self._own_changes: Changes = {}
        """The unstored changes to the driver's own records: `via`, and the mark of a backup."""
        # Sharing the event loop
        self._application_calls = 0
        self._ticker: asyncio.TimerHandle | None = None
        self._watchdog: _Watchdog | None = None

    # Starting and stopping

    async def start(self) -> None:
        """Open the files and the port. Raises SetupError, StateLost or StorageError; call `stop` even then."""
        settings, stored = self._settings, None
        _started.add(self)
        if settings.path is not None:
            self.storage = self._files.enter_context(closing(Storage(settings.path, settings.fsync)))
            stored = self.storage.read()
            self.is_unverified = BACKUP_KEY in stored or self.storage.may_lack_commits
            if settings.fsync:
                group_commit = GroupCommit(self.storage.sync, self.fail, self._schedule_flush_after_sync)
                self._group_commit = self._files.enter_context(closing(group_commit))
        self._loop = asyncio.get_running_loop()
        self._turn_budget = _TurnBudget(settings.timeout / CHECKS_PER_TIMEOUT)
        self.core = Core(
            self._model,
            me=self.endpoints.me,
            processes=self.endpoints.members.keys(),
            limit=settings.limit,
            resend_after=None,
            stored=stored,
            confirms=True,
            self_addressed=settings.self_addressed,
            group=settings.group,
            epoch=settings.epoch,
            addresses=self.endpoints.describe_members(),
            last_position=settings.last_position,
            records_steps=settings.log is not None,
            is_overdue=self._turn_budget.is_overdue,
        )
        if self.storage:
            redo(self.core, self.storage.read_appended())
        self._adopt_stored_addresses(stored or {})
        self.blocked = BlockedSends(self.core, settings.timeout)
        self.network = Network(
            self.core, self.endpoints, settings.timeout, self.note_input, self.fail, self.finish_syncs
        )
        self.network.is_paused = self.is_unverified
        await self.network.start()  # first, so that a node that is started twice leaves the other's log alone
        if self.is_unverified:
            self._warn(
                f"{self._explain_doubt()}. It sends and delivers nothing until all peers have confirmed that they know "
                "no later state"
            )
        else:
            self._open_log(stored)
        if self.storage and (warning := explain_missing_source(self.core.model)):
            self._warn(warning)
        self.is_running = True
        self._watchdog = _Watchdog(self.core, self._check_peers, settings.timeout / CHECKS_PER_TIMEOUT)
        self.flush()
        self.finish_syncs()  # the repeated deliveries come before a stored beginning of an epoch
        self.require_running()

    def _explain_doubt(self) -> str:
        if self.storage and self.storage.may_lack_commits:
            return "the node's file may have lost its last commits"
        return "the node's state is a backup, which lacks what it did later"

    def _check_peers(self) -> None:
        heartbeats = self.network.check_peers()  # they acknowledge all that is committed
        self._after_commits(partial(self._write_frames, heartbeats))

    def _adopt_stored_addresses(self, stored: dict[str, bytes]) -> None:
        """Use the members that the core has, which may be those of its file, and the stored `via`."""
        given = self.endpoints
        self._addresses, self._detours = self.core.addresses, Detours(given.via, stored)
        self.endpoints = replace(given, via=self._detours.via).adopt(self._addresses)
        if self.core.ignored_addresses:
            text = f"peers= is ignored, since its file has the members {self._addresses}"
            if given.members.keys() == self.endpoints.members.keys() and not self.core.requested_change:
                text += f". To move the group to the given addresses, also give epoch={self.core.epoch}"
            self._warn(text)

    def reroute(self, wanted: Endpoints) -> None:
        """Take over the `via` of a change of the members, at once and for later starts."""
        members = {*self.endpoints.members.values(), *wanted.members.values()}
        self._own_changes |= self._detours.update(wanted.via, members)
        self.endpoints = replace(self.endpoints, via=self._detours.via)
        self.network.change_peers(self.endpoints, replaced=())

    def _open_log(self, stored: dict[str, bytes] | None) -> None:
        settings = self._settings
        if settings.log is not None:
            event_log = EventLog(
                settings.log,
                self.core.me,
                settings.log_fields,
                stored,
                settings.log_steps,
                fsync=self._group_commit is not None,
            )
            self._log = self._files.enter_context(closing(event_log))

    async def stop(self) -> None:
        """Store what is left, undo an open transaction, and close the connections and the files."""
        if self._is_abandoned:
            return
        self.roll_back()
        self.flush()
        self.finish_syncs()
        self.is_running = False
        self._wake_all()
        try:
            if hasattr(self, "network"):
                await self.network.close()
        finally:
            self._files.close()
            _started.discard(self)

    def abandon(self) -> None:
        """In a forked child: end this copy of the node, without a change to the parent's files and connections."""
        self.is_running, self._is_abandoned = False, True
        if self.storage:
            self.storage.abandon()
        if hasattr(self, "network"):
            self.network.abandon()
        if hasattr(self, "_loop"):
            detach_loop(self._loop)

    def require_running(self) -> None:
        """Raise the failure, or NodeClosed."""
        if self.failure:
            raise self.failure
        if not self.is_running:
            if self._is_abandoned:
                raise NodeClosed("a forked child cannot use the node of its parent")
            raise NodeClosed("the node is not running: use it inside `async with connect(...) as node`")

    def require_storage(self, purpose: str) -> Storage:
        """Return the storage. Raises SetupError if the node has none."""
        if self.storage is None:
            raise SetupError(f"{purpose} needs a node with a file: give path= to connect")
        return self.storage

    def roll_back(self) -> None:
        """Undo the application's SQL since the last commit, and make up for the flushes that it has put off."""
        if self.storage and self.storage.in_transaction:
            try:
                self.storage.rollback()
            except StorageError as error:
                self.fail(error)
            self.schedule_flush()

    # Waiting

    async def wait_until(self, condition: Callable[[], object]) -> None:
        """Wait until `condition` is true, now or after a flush. Raises as `require_running`."""
        self.require_running()
        while not condition():
            await self.wait_for_flush()
            self.require_running()

    async def wait_until_verified(self) -> None:
        """Wait while the state may be an old one, which a peer may yet refuse."""
        self._calls_awaiting_verification += 1
        try:
            await self.wait_until(lambda: not self.is_unverified)
        finally:
            self._calls_awaiting_verification -= 1

    def explain_blocked(self) -> str | None:
        """Return what the sends of this node wait for, if any do."""
        if self.is_unverified and self._calls_awaiting_verification:
            return f"{self._explain_doubt()}, and it has not met all its peers"
        return self.blocked.explain()

    def pause_at_next_call(self) -> None:
        """Make the next send or receipt let the event loop run."""
        self._application_calls = CALLS_BETWEEN_PAUSES - 1

    def count_call(self) -> bool:
        """Count a send or receipt, and return whether its task must now let the event loop run."""
        self._application_calls += 1
        if self._application_calls % CALLS_BETWEEN_PAUSES == 0:
            return True
        return self._is_flush_due and time.monotonic() > self._flush_deadline

    async def wait_for_flush(self) -> None:
        """Wait for the next flush, or for the end of the node."""
        waiter = self._loop.create_future()
        self._flush_waiters.append(waiter)
        try:
            await waiter
        except asyncio.CancelledError:
            with suppress(ValueError):
                self._flush_waiters.remove(waiter)
            raise

    # Storing and flushing

    async def commit(self, entry: bytes | None = None) -> None:
        """Wait until the core's inputs so far are durable. Raises the failure.

        With the caller's `entry` for the redo log, that may be stored in place of the inputs.
        """
        if entry is None:
            self._has_unstored_input = True
        else:
            self._entries.append(entry)
        self.schedule_flush()
        self._commit_waiters.append(waiter := self._loop.create_future())
        await waiter
        if self.failure:
            raise self.failure

    async def wait_for_disk(self) -> None:
        """Wait until the commits so far are durable. Raises the failure."""
        if self._group_commit and self._group_commit.covered:
            waiter = self._loop.create_future()
            self._group_commit.follow(partial(_wake, [waiter]))
            await waiter
        if self.failure:
            raise self.failure

    async def store_send(self, sent: Sent, depends_on: Dependency) -> None:
        """Make a send durable. Raises the failure."""
        assert self.storage is not None
        if self.storage.in_transaction or len(sent.payload) > MAX_REDO_BYTES:
            await self.commit()
        elif self._group_commit:  # the redo log cannot repeat a send that follows other input
            await self.commit(None if self._has_unstored_input else self._redo.encode_send(sent, depends_on))
        elif self._has_unstored_input:
            self.flush()
            self.require_running()
        else:
            self._append(self.storage, self._redo.encode_send(sent, depends_on))

    async def store_confirmation(self, position: int) -> None:
        """Make a confirmation durable. Raises the failure."""
        assert self.storage is not None
        entry = self._redo.encode_confirmation(position)
        if self._group_commit or self.storage.in_transaction:
            await self.commit(entry)
        else:
            self._append(self.storage, entry)
        self.confirmed = max(self.confirmed, position)

    def _append(self, storage: Storage, entry: bytes) -> None:
        try:
            storage.append(entry)
        except StorageError as error:
            self.fail(error)
            raise
        self.schedule_flush()

    def note_input(self) -> None:
        """Schedule a flush after an input of the core that the redo log does not have."""
        self._has_unstored_input = True
        self.schedule_flush()

    def schedule_flush(self) -> None:
        """Flush once all tasks that are ready have run, so that their work shares one commit and one frame."""
        if not self._is_flush_due:
            self._is_flush_due, self._flush_deadline = True, time.monotonic() + SECONDS_BETWEEN_PAUSES
            self._loop.call_soon(self._flush_if_due)

    def _flush_if_due(self) -> None:
        if self._is_flush_due and not (self._group_commit and self._group_commit.covered):
            self._syncs_in_a_row = 0
            self.flush()

    def _schedule_flush_after_sync(self) -> None:
        self._flush_deadline = time.monotonic() + SECONDS_BETWEEN_PAUSES  # the sync has been a pause
        self._loop.call_soon(self._flush_after_sync)  # the tasks that the sync has woken run first

    def _flush_after_sync(self) -> None:
        """Store the input that has come during a sync, and the next calls of the tasks that have waited for it."""
        assert self.storage is not None and self._group_commit is not None
        if not self._is_flush_due or self._group_commit.covered:
            return
        self._syncs_in_a_row = self._syncs_in_a_row + 1 if self._commit_waiters else 0
        is_in_loop = self._syncs_in_a_row >= SYNCS_BEFORE_LOOP and time.monotonic() < self._loop_flush_deadline
        is_turn_of_frames = self._syncs_in_a_row % SYNCS_PER_FLUSH == 0
        if not is_in_loop or is_turn_of_frames or self.storage.in_transaction or self.core.requested_change:
            self.flush()
        elif len(self._entries) < len(self._commit_waiters):
            self.flush(holds_frames=True)
        else:
            try:
                self.storage.append(b"".join(self._entries))
            except StorageError as error:
                return self.fail(error)
            self._group_commit.add(partial(_wake, self._take_commit_waiters()))

    def _take_commit_waiters(self) -> list[asyncio.Future[None]]:
        waiters, self._commit_waiters, self._entries = self._commit_waiters, [], []
        return waiters

    def flush(self, ends_transaction: bool = False, holds_frames: bool = False) -> None:
        """Store what the core has done. Once that is durable, let peers and the application see it.

        While the application's SQL is open, this is put off until the call that `ends_transaction`. If it
        `holds_frames`, another flush stays due, and the end of a sync brings it about.
        """
        self._is_flush_due = holds_frames
        if not self.is_running or self.failure:
            return
        if self.storage and self.storage.in_transaction and not ends_transaction:
            return
        if self.is_unverified and not self._has_met_all_peers():
            _wake(self._take_commit_waiters())
            return self._wake_waiters()
        epoch, was_unverified, started = self.core.epoch, self.is_unverified, time.monotonic()
        if not holds_frames:
            self._loop_flush_deadline = started + SECONDS_BETWEEN_PAUSES
        try:
            if self.is_unverified:
                self._adopt_backup()
            if self.last_read:
                self.core.confirm(self.last_read)
                self.last_read = None
            self.blocked.retry()
            changes, frames, deliveries, history = self.core.take_output(() if holds_frames else self.network.writable)
            changes.update(self._own_changes)
            self._own_changes.clear()
            has_committed = self._store(changes, history, epoch)
            release = partial(self._release, frames, deliveries, self.core.unconfirmed.start - 1)
            if self.storage and self._group_commit and (has_committed or holds_frames):
                self._group_commit.add(partial(self._note_synced, self.storage, self.storage.writes))
            self._after_commits(release)
            self._after_commits(partial(_wake, self._take_commit_waiters()))
            if was_unverified:  # as at the start
                self.finish_syncs()
            if self.core.epoch != epoch:
                self._enter_epoch()
            elif self.core.addresses != self._addresses:
                self._follow_addresses(replaced=())
        except Exception as error:  # the user's `log_fields` may raise anything
            return self.fail(error)
        if changes:
            self._turn_budget.flush_seconds = time.monotonic() - started
        self._report_undeliverable()
        if self._ticker is None and self.core.needs_tick and not self.failure:
            self._ticker = self._loop.call_later(TICK_SECONDS, self._tick)

    def _store(self, changes: Changes, history: list[Sent | Delivery], epoch: int) -> bool:
        """Write the log and commit, and return whether there was anything to commit."""
        if self._log and ((steps := self.core.take_step_records()) or changes):
            changes.update(self._log.write(history, steps, epoch))
        self._has_unstored_input = False
        if self.storage and (changes or self.storage.in_transaction):
            self.storage.commit(changes)
            return True
        return False

    def _after_commits(self, action: Callable[[], None]) -> None:
        """Run `action` once the commits so far are durable, or have failed."""
        if self._group_commit:
            self._group_commit.follow(action)
        else:
            action()

    def finish_syncs(self) -> None:
        """Block until the commits so far are durable. This is for rare events, which cannot wait in the event loop."""
        if self._group_commit:
            self._group_commit.finish()

    def _note_synced(self, storage: Storage, writes: int) -> None:
        try:
            if not self.failure:
                storage.note_synced(writes)
        except StorageError as error:
            self.fail(error)

    def _release(self, frames: list[tuple[int, bytes]], deliveries: list[Delivery], confirmed: int) -> None:
        """Let peers and the application see the output of a flush."""
        if self.failure:
            return
        self._write_frames(frames)
        self.deliveries.extend(deliveries)
        self.confirmed = max(self.confirmed, confirmed)
        self._wake_waiters()

    def _write_frames(self, frames: list[tuple[int, bytes]]) -> None:
        for peer, frame in frames:
            if not self.failure and self.network.peers[peer].connections:  # or else the next connection resends
                self.network.write(peer, frame)

    def _adopt_backup(self) -> None:
        """Go on from a state that no peer has refused, and remove the mark of a backup."""
        assert self.storage is not None
        self._open_log(self.storage.read())
        self.is_unverified = False
        self.network.resume()
        self._own_changes[BACKUP_KEY] = None

    def _has_met_all_peers(self) -> bool:
        change = self.core.requested_change
        return all(peer.is_met for number, peer in self.network.peers.items() if not change or change.keeps(number))

    def _enter_epoch(self) -> None:
        assert self.core.last_change is not None
        self._follow_addresses(self.core.last_change.replaced)
        log.info("process %d: epoch %d begins with %s", self.core.me, self.core.epoch, join_numbers(self.core.members))
        self.note_input()

    def _follow_addresses(self, replaced: tuple[int, ...]) -> None:
        self.finish_syncs()  # the last frames are for the former peers
        self._addresses = self.core.addresses
        self.endpoints = self.endpoints.adopt(self._addresses)
        self.network.change_peers(self.endpoints, replaced)

    def _report_undeliverable(self) -> None:
        count = len(self.core.undeliverable)
        if count > self._reported_undeliverable:
            self._warn(f"undeliverable messages: {count:,}. Read them with node.undeliverable(), and then dismiss them")
        self._reported_undeliverable = count

    def _tick(self) -> None:
        self._ticker = None
        self.flush()  # retry blocked sends first: the tick may pass on a token for which they have waited
        if self.is_running and not self.failure:
            self.core.tick(self._loop.time())
            self._has_unstored_input = True
            self.flush()

    def _warn(self, text: str) -> None:
        log.warning("process %d: %s", self.core.me, text)

    def fail(self, error: Exception) -> None:
        """Stop working because of `error`, unless the node has failed already."""
        if self.failure is None:
            self.failure = error
            log.error("process %d has stopped: %s", self.core.me, error)
            self.network.stop_reading()
            self._wake_all()

    def _wake_waiters(self) -> None:
        waiters, self._flush_waiters = self._flush_waiters, []
        _wake(waiters)

    def _wake_all(self) -> None:
        """End all waiting, since the node has stopped or failed."""
        if self._ticker:
            self._ticker.cancel()
        if self._watchdog:
            self._watchdog.timer.cancel()
        self._wake_waiters()
        _wake(self._take_commit_waiters())
        if hasattr(self, "blocked"):
            self.blocked.reject_all(self.failure or NodeClosed("the node was closed before the send"))


def _wake(waiters: list[asyncio.Future[None]]) -> None:
    for waiter in waiters:
        if not waiter.done():
            waiter.set_result(None)


_started: WeakSet[Driver] = WeakSet()


def _abandon_started() -> None:
    while _started:
        _started.pop().abandon()


if hasattr(os, "register_at_fork"):  # Windows cannot fork
    os.register_at_fork(after_in_child=_abandon_started)
