"""A pool of running instances of an external program, which answers batches of requests.

A program cannot be reset to an earlier state. So each request is sent with all inputs before it, from `init` on, and
the replies to those are compared with the original ones. Requests are pipelined, without waiting for replies.
"""

from __future__ import annotations

import time
from collections import deque
from collections.abc import Callable, Sequence

from .. import portable
from .child import Child
from .failures import Different, diagnosed, surplus
from .nodes import Request
from .protocol import Breach, parse_reply, same_json

MOST_CHILDREN = 8
REQUESTS_PER_CHILD = 1000
"""One more instance of the program is started for this many requests in a batch."""
AHEAD = 400
"""The maximum number of unanswered requests for each instance."""
GATHERING = 0.001
"""The time to let replies accumulate in the pipes; waking up for every line costs more than the program's work."""
REMEMBERED = 2000
"""The number of latest requests kept for each instance, to reproduce a failure that depends on them."""

Take = Callable[[Request, bytes], object]
"""A callback that receives a request and its reply line; it may raise `ProtocolViolation`."""

_NO_SCRIPT: tuple[bytes, list[bytes]] = b"", []


class _Lane:
    """One instance of the program, with its pending and its answered requests."""

    def __init__(self, child: Child) -> None:
        self.child = child
        self.open: deque[tuple[Request, list[bytes]]] = deque()
        self.done: deque[Request] = deque(maxlen=REMEMBERED)


class Pool:
    """Starts instances of a program on demand. `repeated` counts the replies that were compared with earlier ones."""

    def __init__(self, command: str, start: Callable[[], Child]) -> None:
        self._command, self._start = command, start
        self._lanes: list[_Lane] = []
        self.repeated = 0

    def close(self) -> None:
        """Terminate all instances. A later request starts a new one."""
        while self._lanes:
            self._lanes.pop().child.close()

    def ask(self, requests: Sequence[Request], take: Take, interrupted: Callable[[], bool] = lambda: False) -> None:
        """Pass the reply to each request to `on_reply`, in any order, until `interrupted`. Raises ProgramError."""
        wanted = 1 + len(requests) // REQUESTS_PER_CHILD
        while requests and len(self._lanes) < wanted and len(self._lanes) < min(MOST_CHILDREN, portable.processors()):
            self._lanes.append(_Lane(self._start()))
        place = 0
        try:
            while place < len(requests) or any(lane.open for lane in self._lanes):
                if interrupted():
                    self.close()
                    return
                for lane in self._lanes:
                    more = requests[place : place + AHEAD - len(lane.open)]
                    place += len(more)
                    self._write(lane, more)
                busy = [lane for lane in self._lanes if lane.open]
                self._wait(busy)
                for lane in busy:
                    self._read(lane, take)
        except BaseException:
            self.close()  # pending replies would be mistaken for replies to later requests
            raise

    def _write(self, lane: _Lane, requests: Sequence[Request]) -> None:
        parts: list[bytes] = []
        for request in requests:
            inputs, answers = request.before.script() if request.before else _NO_SCRIPT
            parts += inputs, request.line, b"\n"
            lane.open.append((request, answers))
        lane.child.write(b"".join(parts))

    def _wait(self, lanes: list[_Lane]) -> None:
        if all(len(lane.open) > AHEAD // 8 for lane in lanes):
            time.sleep(GATHERING)
        readable = [pipe for lane in lanes for pipe in lane.child.readable]
        portable.wait_for_pipes(readable, [pipe for lane in lanes for pipe in lane.child.writable], 0.05)

    def _read(self, lane: _Lane, take: Take) -> None:
        """Handle the complete replies of one instance, and check the repeated ones against the originals."""
        has_news = lane.child.read()
        lines, place = lane.child.lines, 0
        request = lane.open[0][0]
        try:
            while lane.open:
                request, expected = lane.open[0]
                end = place + len(expected)
                if lines[place:end] != expected and request.before:
                    for node, line in zip(request.before.path(), lines[place:end], strict=False):
                        if line != node.reply.line:
                            request = Request.leading_to(node)
                            require_same(node.reply.line, line)
                    request = lane.open[0][0]
                if end >= len(lines):
                    break
                take(request, lines[end])
                lane.done.append(lane.open.popleft()[0])
                self.repeated += len(expected)
                place = end + 1
            del lines[:place]
            if lines and not lane.open:
                raise surplus(lines[0])
            if not has_news:
                lane.child.require_alive()
        except Breach as breach:
            self.close()
            raise diagnosed(self._command, self._start, breach, request, list(lane.done)) from None


def require_same(first: bytes, again: bytes) -> None:
    """Raise `ProtocolViolation` unless the line `again` is the same reply as `first`."""
    if first != again and not same_json(first, parse_reply(again).line):
        raise Different(first, again)
