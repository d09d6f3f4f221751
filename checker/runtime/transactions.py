"""Lets an application handle a delivery, reply and confirm in one commit of its node's file."""

import asyncio
from collections.abc import AsyncIterator, Iterable, Iterator
from contextlib import asynccontextmanager, contextmanager
from contextvars import ContextVar
from typing import Any

from .application_sql import Parameters
from .blocked_sends import Route
from .core import PREVIOUS, Dependency, Outgoing
from .driver import Driver
from .errors import SetupError, StorageError, UnhandledDelivery, log
from .events import Delivery, NewEpoch


class Transaction:
    """What `async with node.transaction(delivery)` gives. Its effects happen together when the block ends."""

    def __init__(self, driver: Driver, read_only: bool = False) -> None:
        self._driver, self._is_read_only = driver, read_only
        self._messages: list[Outgoing] = []
        self._is_open = True

    def send(self, payload: bytes, to: int | Iterable[int] | None = None, *, depends_on: Dependency = PREVIOUS) -> None:
        """Send a message when the transaction commits. The arguments are those of `Node.send`. Raises SetupError.

        If `to` names the sender of the transaction's delivery, the message never goes to a member that replaces it.
        """
        self._require_open()
        if self._is_read_only:
            raise SetupError("a transaction with read_only=True cannot send")
        self._messages.append(self._driver.core.prepare(payload, to, depends_on))

    def execute(self, sql: str, parameters: Parameters = ()) -> list[tuple[Any, ...]]:
        """Run one SQL statement on the application's own tables in the node's file, and return its rows.

        Raises sqlite3.Error, SetupError if the node has no `path`, or StorageError if the disk is full or fails.
        """
        self._require_open()
        storage = self._driver.require_storage("execute")
        try:
            return storage.query(sql, parameters) if self._is_read_only else storage.execute(sql, parameters)
        except StorageError as error:
            self._driver.fail(error)
            raise

    def _require_open(self) -> None:
        self._driver.require_running()
        if not self._is_open:
            raise SetupError("this transaction has ended: use it only inside its `async with`")


_enclosing: ContextVar[tuple[Transaction, ...]] = ContextVar("enclosing", default=())
"""The transactions inside whose blocks the current task runs, or has been created."""


def _locate(item: Delivery | NewEpoch) -> tuple[int, int]:
    """Return a key that sorts deliveries and the beginnings of epochs as the application gets them."""
    return item.position, item.epoch if isinstance(item, NewEpoch) else 0


def _describe(item: Delivery | NewEpoch) -> str:
    return f"the beginning of epoch {item.epoch}" if isinstance(item, NewEpoch) else f"delivery {item.position}"


class Transactions:
    """Runs the transactions of one node, one at a time. `current` is the open one.

    One that stays open for `patience` seconds is reported.
    """

    def __init__(self, driver: Driver, patience: float) -> None:
        self._driver, self._patience, self._lock = driver, patience, asyncio.Lock()
        self.current: Transaction | None = None
        self._last_delivery: Delivery | NewEpoch | None = None
        self._routes: set[Route] = set()
        """The routes of committed messages that may be beyond their limit."""
        self.failed: dict[Delivery | NewEpoch, BaseException] = {}
        """The items whose last transaction has raised, and that are not confirmed, each with the exception."""

    def require_handled(self, before: Delivery | NewEpoch | None = None) -> None:
        """Raise UnhandledDelivery if the transaction of an item has failed: of any, or of one `before` this."""
        first = min(self.failed, key=_locate, default=None)
        if first and (before is None or _locate(first) < _locate(before)):
            raise UnhandledDelivery(
                f"the transaction of {_describe(first)} has failed, and going on would drop it: retry it, or give it "
                "up with `await node.confirm(...)`"
            ) from self.failed[first]

    def require_outside(self) -> None:
        """Raise SetupError if the caller is inside the open transaction, and so would wait for itself."""
        if self.current in _enclosing.get():
            raise SetupError(
                "inside a transaction, use its own send and execute: the node's methods would wait for it to end"
            )

    @asynccontextmanager
    async def open(self, delivery: Delivery | NewEpoch | None, read_only: bool = False) -> AsyncIterator[Transaction]:
        """Yield a transaction, and commit it unless the block raises."""
        if delivery is not None and not isinstance(delivery, Delivery | NewEpoch):
            raise SetupError(f"a transaction takes a delivery or nothing, not {type(delivery).__name__}")
        try:
            await self._wait_for_turn(delivery, read_only)
            async with self._lock:
                if read_only:  # it must not show what a power failure could still undo
                    await self._driver.wait_for_disk()
                with self._run(delivery, read_only) as transaction:
                    yield transaction
        except BaseException as error:
            if delivery and not self._is_confirmed(delivery):
                self.failed[delivery] = error
            raise
        if not read_only:
            await self._outlast_cancellation()

    async def _wait_for_turn(self, delivery: Delivery | NewEpoch | None, read_only: bool) -> None:
        if not read_only:
            await self._driver.wait_until_verified()
        elif delivery is not None:
            raise SetupError("a transaction with read_only=True cannot confirm a delivery")
        self.require_outside()
        # A loop of transactions must let other tasks run, and can be cancelled there. After the commit, that would hide
        # its success, and between `receive` and the block it would skip the delivery. So `receive` pauses if it can.
        if delivery is None or delivery is self._last_delivery:
            await asyncio.sleep(0)
        self._last_delivery = delivery
        self._driver.pause_at_next_call()
        if not read_only:
            await self._wait_for_room(is_reply=delivery is not None)

    @contextmanager
    def _run(self, delivery: Delivery | NewEpoch | None, read_only: bool) -> Iterator[Transaction]:
        self._require_next(delivery)
        self.current = transaction = Transaction(self._driver, read_only)
        token = _enclosing.set((*_enclosing.get(), transaction))
        warning = asyncio.get_running_loop().call_later(self._patience, self._warn)
        try:
            yield transaction
            if not read_only:
                self._commit(transaction, delivery)
        finally:
            warning.cancel()
            self.current, transaction._is_open = None, False
            self._driver.roll_back()
            _enclosing.reset(token)

    async def _outlast_cancellation(self) -> None:
        """Wait for the disk. A cancellation is put off, since it would make a committed transaction look undone."""
        try:
            await self._driver.wait_for_disk()
        except asyncio.CancelledError:
            self._driver.finish_syncs()
            asyncio.get_running_loop().call_soon(_cancel_again, asyncio.current_task())

    def _warn(self) -> None:
        log.warning(
            "process %d: a transaction is still open, and holds up the node until it ends", self._driver.core.me
        )

    async def _wait_for_room(self, is_reply: bool) -> None:
        """Apply back-pressure before a transaction, for the messages of earlier ones: a commit itself must not wait."""
        for route in [route for route in self._routes if route.is_reply == is_reply]:
            if self._driver.blocked.explain_limit(route):
                await self._driver.blocked.wait(route, None)
            self._routes.discard(route)

    def _is_confirmed(self, item: Delivery | NewEpoch) -> bool:
        if not self._driver.storage or not self._driver.is_running:
            return False
        core = self._driver.core
        return item not in core.new_epochs if isinstance(item, NewEpoch) else item.position not in core.unconfirmed

    def _require_next(self, delivery: Delivery | NewEpoch | None) -> None:
        self._driver.require_running()
        if delivery and self._is_confirmed(delivery):
            raise SetupError(f"{_describe(delivery)} is confirmed already, so it would be handled twice")
        if delivery and self.failed:
            self.require_handled(before=delivery)

    def _commit(self, transaction: Transaction, delivery: Delivery | NewEpoch | None) -> None:
        driver = self._driver
        self._require_next(delivery)
        if driver.storage:
            driver.storage.require_intact()
            if delivery:
                driver.core.confirm(delivery)
        if delivery:
            self.failed.pop(delivery, None)
        for message in transaction._messages:
            driver.core.enqueue(message, reply_to=delivery if isinstance(delivery, Delivery) else None)
            self._routes.add(Route(message.to, delivery is not None))
        driver.flush(ends_transaction=True)
        driver.require_running()


def _cancel_again(task: asyncio.Task[Any] | None) -> None:
    if task and task.cancelling():  # `asyncio.timeout` withdraws its request when its block ends
        task.uncancel()
        task.cancel()
