"""The sends of a node that have to wait: for a limit, for the algorithm, or for a change of the members.

A task `wait`s in a queue, and the driver calls `retry` whenever the node's state may have changed. An *inline reply* is
a send by a task that reads no further delivery until its send has returned:

    async for request in node:
        await node.send(answer)      # while this waits, nobody reads

A reply may exceed the limit on messages in transit, or else two such nodes could wait for each other for ever.
"""

import asyncio
from collections import deque
from contextlib import suppress
from contextvars import ContextVar
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from .core import PREVIOUS, Core, Dependency
from .errors import Deadlock, NodeError, log
from .events import Sent


class Route(NamedTuple):
    """The sends that wait in one queue. `to` is None for all others, whoever those are when the message is sent.

    Replies have queues of their own, since they may pass a limit that holds back other messages.
    """

    to: frozenset[int] | None
    is_reply: bool


@dataclass(eq=False)
class _Request:
    payload: bytes | None
    """None for a task that only waits for room, as a transaction does before it begins."""
    depends_on: Dependency
    accepted: asyncio.Future[Sent | None]
    timer: asyncio.TimerHandle = field(init=False)
    is_reported: bool = False


class BlockedSends:
    """Queues of sends for the node's state machine `core`. One that is stuck for `patience` seconds is reported."""

    def __init__(self, core: Core, patience: float) -> None:
        self._core, self._patience = core, patience
        self.queues: dict[Route, deque[_Request]] = {}

    async def wait(self, route: Route, payload: bytes | None, depends_on: Dependency = PREVIOUS) -> Sent | None:
        """Wait until `retry` has sent the payload; without one, until no limit holds the route back.

        Raises what `Core.send` does, or Deadlock.
        """
        request = _Request(payload, depends_on, asyncio.get_running_loop().create_future())
        queue = self.queues.setdefault(route, deque())
        queue.append(request)
        self._start_timer(route, request)
        try:
            return await request.accepted
        except asyncio.CancelledError:
            with suppress(ValueError):  # else its payload would stay until the limit is lifted
                queue.remove(request)
            raise
        finally:
            request.timer.cancel()

    def _start_timer(self, route: Route, request: _Request) -> None:
        loop = request.accepted.get_loop()
        request.timer = loop.call_later(self._patience, self._examine, route, request, self._core.unconfirmed.start)

    def _examine(self, route: Route, request: _Request, first_unconfirmed: int) -> None:
        """Reject or report a stuck send. `first_unconfirmed` is the delivery that was next `patience` seconds ago."""
        if (queue := self.queues.get(route)) and queue[0] is request:
            has_stopped_reading = first_unconfirmed == self._core.unconfirmed.start
            is_rejected = has_stopped_reading and self._break_deadlock(route)
            if not is_rejected and not request.is_reported:
                self._warn(route, request)
                request.is_reported = True
        self._start_timer(route, request)

    def explain_limit(self, route: Route) -> str | None:
        """Return which limit holds a route back, if any."""
        return self._core.explain_limit(self._list_members(route), route.is_reply)

    def explain(self) -> str | None:
        """Return what the waiting sends wait for, those of committed transactions included; None if there are none."""
        reasons = [self._explain_wait(route) for route, queue in self.queues.items() if queue]
        if self._core.has_outbox:
            reasons.append(self._explain_wait(Route(None, is_reply=True)))
        return "; ".join(dict.fromkeys(reasons)) or None

    def _explain_wait(self, route: Route) -> str:
        return self.explain_limit(route) or "the algorithm does not let this process send now"

    def _list_members(self, route: Route) -> frozenset[int]:
        members = frozenset(self._core.members)
        return members & route.to if route.to else self._core.everybody

    def _break_deadlock(self, route: Route) -> bool:
        """Reject the sends of a route if they can never go on, and return whether that was so."""
        members = self._core.list_deadlocked(self._list_members(route)) if route.is_reply else []
        if members:
            error = Deadlock(
                f"process {self._core.me} reads nothing while it waits to send a reply, and process {members[0]} has "
                "no room for that reply until this node reads: the replies are many times more or larger than the "
                "requests. Send fewer requests at a time, or send the replies from a task that does not read"
            )
            self._reject(route, error)
        return bool(members)

    def _warn(self, route: Route, request: _Request) -> None:
        reason = self._explain_wait(route)
        if route.is_reply:
            reason += "; the task that sends also reads the deliveries, so this node holds back its peers in turn"
        elif request.payload is None:
            reason += "; transactions wait too, except those with read_only=True"
        log.warning("process %d: a send is waiting: %s", self._core.me, reason)

    def retry(self) -> None:
        """Send what can be sent now, in the order of each queue."""
        for route, queue in list(self.queues.items()):
            while queue and self._try_again(queue[0], route):
                queue.popleft()
            if not queue:
                del self.queues[route]

    def _try_again(self, request: _Request, route: Route) -> bool:
        """Try a send again, and return whether it is finished."""
        if request.accepted.done():
            return True
        try:
            if request.payload is None:
                if not self.explain_limit(route):
                    request.accepted.set_result(None)
            elif sent := self._core.send(request.payload, route.to, request.depends_on, route.is_reply):
                request.accepted.set_result(sent)
        except NodeError as error:
            request.accepted.set_exception(error)
        return request.accepted.done()

    def reject_all(self, error: Exception) -> None:
        """Let every waiting send raise `error`."""
        for route in reversed(list(self.queues)):
            self._reject(route, error)

    def _reject(self, route: Route, error: Exception) -> None:
        for request in self.queues.pop(route):
            if not request.accepted.done():
                request.accepted.set_exception(error)


@dataclass
class _Helper:
    task: asyncio.Task[Any] | None
    """The task that has last read a delivery for the owner of this object."""


_read_by: ContextVar[Readers | None] = ContextVar("read_by", default=None)
_helper: ContextVar[_Helper | None] = ContextVar("helper", default=None)


class Readers:
    """The tasks that read the deliveries of one node, and whose sends therefore are replies.

    A context variable marks the task that asks for deliveries, and so also the tasks that it creates. That fails for
    `await asyncio.create_task(node.receive())`, which reads in a helper task, whose variables the caller never sees. So
    a task whose send has to wait puts a `_Helper` into its own context. Its next helper task inherits that object, and
    enters itself there.
    """

    def __init__(self) -> None:
        self._latest_reader: asyncio.Task[Any] | None = None

    def add_current_task(self) -> None:
        """Note that the current task asks for a delivery."""
        if _read_by.get() is not self:
            with suppress(RuntimeError):  # another thread may make the call, for `run_coroutine_threadsafe`
                self._latest_reader = asyncio.current_task()
                _read_by.set(self)
                if helper := _helper.get():
                    helper.task = self._latest_reader

    def has_current_task(self) -> bool:
        """Return whether the current task, or one that has created it, has asked for a delivery."""
        return _read_by.get() is self

    def has_delegated(self) -> bool:
        """Return whether the current task may have let another one read the last delivery for it, which has ended."""
        reader = self._latest_reader
        ended = reader if reader and reader.done() else None
        if (helper := _helper.get()) is None:  # nothing is known of this task yet
            _helper.set(helper := _Helper(ended))
        return ended is not None and helper.task is ended
