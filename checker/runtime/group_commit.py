"""Waits for the disk in a thread, so that the event loop goes on, and the commits of that time share the next sync."""

import asyncio
import threading
from collections.abc import Callable
from contextlib import suppress
from queue import SimpleQueue

from .errors import StorageError


class GroupCommit:
    """Runs actions in the event loop, in their order, each after a call of `sync` that began after it was added.

    If `sync` raises StorageError, `on_failure` gets that before the actions run. `on_idle` is called whenever the
    thread has finished with all actions.
    """

    def __init__(
        self, sync: Callable[[], None], on_failure: Callable[[Exception], None], on_idle: Callable[[], None]
    ) -> None:
        self._sync, self._on_failure, self._on_idle = sync, on_failure, on_idle
        self._loop = asyncio.get_running_loop()
        self.covered: list[Callable[[], None]] = []
        """The actions that wait for the running sync; empty if none runs."""
        self._next: list[Callable[[], None]] = []
        # An executor's futures would add a fifth to the processor time of a delivery.
        self._requests: SimpleQueue[bool] = SimpleQueue()
        self._results: SimpleQueue[StorageError | None] = SimpleQueue()
        threading.Thread(target=self._serve, name="precede-sync", daemon=True).start()

    def add(self, action: Callable[[], None]) -> None:
        """Run `action` once all that has been written so far is on the disk."""
        if self.covered:
            self._next.append(action)
        else:
            self.covered.append(action)
            self._requests.put(True)

    def follow(self, action: Callable[[], None]) -> None:
        """Run `action` after those that were added, without a sync of its own."""
        if self.covered:
            (self._next or self.covered).append(action)
        else:
            action()

    def finish(self) -> None:
        """Block until all actions have run."""
        while self.covered:
            self._complete_sync()

    def close(self) -> None:
        """Run the remaining actions, and end the thread."""
        self.finish()
        self._requests.put(False)

    def _serve(self) -> None:
        while self._requests.get():
            try:
                self._sync()
            except StorageError as error:
                self._results.put(error)
            else:
                self._results.put(None)
            with suppress(RuntimeError):  # the event loop has been closed
                self._loop.call_soon_threadsafe(self._collect)

    def _collect(self) -> None:
        if not self._results.empty():  # or else `finish` has taken it
            self._complete_sync()

    def _complete_sync(self) -> None:
        if error := self._results.get():
            self._on_failure(error)
        actions, self.covered, self._next = self.covered, self._next, []
        if self.covered:
            self._requests.put(True)
        for action in actions:
            action()
        if not self.covered:
            self._on_idle()
