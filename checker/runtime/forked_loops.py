"""Lets a child that a task has forked end as any program does, and without harm to its parent's event loop."""

import asyncio
import selectors
from asyncio.selector_events import BaseSelectorEventLoop
from typing import Any


def detach_loop(loop: asyncio.AbstractEventLoop) -> None:
    """In a forked child: prepare the inherited loop for the child's exit, which unwinds and closes it."""
    if not loop.is_running():
        return
    previous = loop.get_exception_handler()

    def handle(_: object, context: dict[str, Any]) -> None:
        # asyncio forgets the running loop at a fork. Since Python 3.14 a task then cannot end without an error, which
        # takes the place of `sys.exit`, and the loop would run for ever.
        cause = getattr(context.get("exception"), "__context__", None)
        if isinstance(cause, SystemExit | KeyboardInterrupt):
            raise cause
        if previous:
            previous(loop, context)
        else:
            loop.default_exception_handler(context)

    loop.set_exception_handler(handle)
    if isinstance(loop, BaseSelectorEventLoop):
        _renew_selector(loop)


def _renew_selector(loop: Any) -> None:
    """Both processes share the selector, from which the child would remove the pipe that wakes the parent."""
    for inherited in (loop._selector, loop._ssock, loop._csock):
        inherited.close()
    loop._selector = selectors.DefaultSelector()
    loop._make_self_pipe()
