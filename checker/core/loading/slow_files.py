"""Tells the user which file is still loading. The limit on a model's calls does not cover the code outside methods."""

import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from precede.checker.support.hooks import notice_handlers, notify
from precede.checker.support.signals import deadline, every_cpu_seconds

BUSY_SECONDS, WAITING_SECONDS = 3.0, 10.0
"""The notice comes after this much processor time, or this much time in all."""
POLL_SECONDS = 0.5


@contextmanager
def announce_slow_load(path: Path) -> Iterator[None]:
    """Give one notice if the block, which loads `path`, takes long. Python programs get none, and keep their timers."""
    if not notice_handlers:
        yield
        return
    notices = [f"{path} is still loading; does its code outside the methods end?"]
    started = time.process_time()

    def announce(frame: object) -> None:
        if notices:
            notify(notices.pop())

    def poll(frame: object) -> None:
        if time.process_time() - started >= BUSY_SECONDS:
            announce(frame)

    # A browser has no deadlines, and code that sleeps uses no processor time.
    with every_cpu_seconds(POLL_SECONDS, poll), deadline(announce) as waiting:
        waiting.set(WAITING_SECONDS)
        yield
