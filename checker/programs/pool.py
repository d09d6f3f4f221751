"""A pool of running instances of a program, which answers batches of requests.

A program cannot be reset to an earlier state. So each request is sent with all inputs before it, from `init` on, and
the replies to those are compared with the original ones. Requests are pipelined, without waiting for replies.
"""

import time
from collections import deque
from collections.abc import Callable, Sequence
from typing import NamedTuple

from precede.checker.support import portable
from .child import ChildProcess, ProgramExited, wait_for_any
from .failures import NondeterministicReply, diagnose_failure, extra_line_violation
from .nodes import Request
from .protocol import ProtocolViolation, ReportedFailure, error_line, is_same_json, parse_reply

MAX_CHILDREN = 8
REQUESTS_PER_CHILD = 1000
"""One more instance of the program is started for this many requests in a batch."""
MAX_PENDING = 400
"""The maximum number of unanswered requests for each instance."""
BATCH_WAIT_SECONDS = 0.001
"""The time to let replies accumulate in the pipes; waking up for every line costs more than the program's work."""
HISTORY_LENGTH = 2000
"""The number of latest requests kept for each instance, to reproduce a failure that depends on them."""

ReplyHandler = Callable[[Request, bytes], object]
"""A callback that receives a request and its reply line; it may raise `ProtocolViolation`."""


class _Pending(NamedTuple):
    """A request that was written, and the original replies to the inputs that precede it."""

    request: Request
    earlier_replies: list[bytes]


class _Instance:
    """One instance of the program, with its pending and its answered requests."""

    def __init__(self, child: ChildProcess) -> None:
        self.child = child
        self.pending: deque[_Pending] = deque()
        self.done: deque[Request] = deque(maxlen=HISTORY_LENGTH)


class Pool:
    """Starts instances of a program on demand. `repeated` counts the replies that were compared with earlier ones.

    `command` gives the command for error messages. With `survives_exits`, an exit is a reply with an "error".
    """

    def __init__(self, command: Callable[[], str], start: Callable[[], ChildProcess]) -> None:
        self.command, self._start = command, start
        self.survives_exits = False
        self.requests_per_child = REQUESTS_PER_CHILD
        self._instances: list[_Instance] = []
        self.repeated = 0

    def close(self) -> None:
        """Terminate all instances. A later request starts a new one."""
        while self._instances:
            self._instances.pop().child.close()

    def run_requests(
        self, requests: Sequence[Request], on_reply: ReplyHandler, interrupted: Callable[[], bool] = lambda: False
    ) -> None:
        """Pass the reply to each request to `on_reply`, in any order, until `interrupted`. Raises ProgramError."""
        target = min(1 + len(requests) // self.requests_per_child, MAX_CHILDREN, portable.worker_count())
        while requests and len(self._instances) < target:
            self._instances.append(_Instance(self._start()))
        index = 0
        try:
            while index < len(requests) or any(instance.pending for instance in self._instances):
                if interrupted():
                    self.close()
                    return
                for instance in self._instances:
                    batch = requests[index : index + min(MAX_PENDING, self.requests_per_child) - len(instance.pending)]
                    index += len(batch)
                    self._write(instance, batch)
                busy = [instance for instance in self._instances if instance.pending]
                if all(len(instance.pending) > MAX_PENDING // 8 for instance in busy):  # all stay busy meanwhile
                    time.sleep(BATCH_WAIT_SECONDS)
                wait_for_any([instance.child for instance in busy])
                for instance in busy:
                    self._read(instance, on_reply)
        except BaseException:
            self.close()  # pending replies would be mistaken for replies to later requests
            raise

    def _write(self, instance: _Instance, requests: Sequence[Request]) -> None:
        parts: list[bytes] = []
        for request in requests:
            inputs, answers = request.before.script() if request.before else (b"", [])
            parts += inputs, request.line, b"\n"
            instance.pending.append(_Pending(request, answers))
        instance.child.write(b"".join(parts))

    def _read(self, instance: _Instance, on_reply: ReplyHandler) -> None:
        """Handle the complete replies of one instance, and check the repeated ones against the originals."""
        has_new_lines = instance.child.read()
        lines, start = instance.child.lines, 0
        blamed, expected = instance.pending[0]  # the request to which a violation is put down
        try:
            while instance.pending:
                request, expected = instance.pending[0]
                # The lines from `start` to `end` repeat known replies; the line at `end` answers the request.
                end = start + len(expected)
                if lines[start:end] != expected and request.before:
                    for node, line in zip(request.before.path(), lines[start:end], strict=False):
                        blamed = Request.leading_to(node)
                        require_same_reply(node.reply.line, line)
                blamed = request
                if end >= len(lines):
                    break
                on_reply(request, lines[end])
                instance.done.append(instance.pending.popleft().request)
                self.repeated += len(expected)
                start = end + 1
            del lines[:start]
            if lines and not instance.pending:
                raise extra_line_violation(lines[0])
            if not has_new_lines:
                instance.child.require_alive()
        except ProtocolViolation as violation:
            has_answered_only_earlier_inputs = len(lines) == len(expected) > 0
            if self.survives_exits and isinstance(violation, ProgramExited) and has_answered_only_earlier_inputs:
                on_reply(instance.pending.popleft().request, error_line(f"it {violation.what}; {violation.advice}"))
                self._replace_child(instance)
                return
            self.close()
            raise diagnose_failure(self.command(), self._start, violation, blamed, list(instance.done)) from None

    def _replace_child(self, instance: _Instance) -> None:
        """Give the pending requests of an instance that has ended to a new process."""
        requests = [request for request, _ in instance.pending]
        instance.child.close()
        instance.child, instance.pending = self._start(), deque()
        instance.done.clear()
        self._write(instance, requests)


def require_same_reply(first: bytes, again: bytes) -> None:
    """Raise `ProtocolViolation` unless the line `again` is the same reply as `first`."""
    if first == again or is_same_json(first, parse_reply(again).line):
        return
    first_error, error = parse_reply(first).error, parse_reply(again).error
    if first_error is None or error is None:  # two errors count as the same, since they may name addresses
        raise ReportedFailure(error) if error else NondeterministicReply(first, again)
