"""Tests a Python program on all input sequences of an automaton (`conformance`) by reading its state.

Sending each path to the program takes long. So injected/precede_state.py computes a *state digest* of all that the
program remembers. Sequences with the same digest have the same future, so each input is tried only once on each digest.
Billions of sequences then take some thousand requests. Unlike the "state" that a program reports for --merge-states, a
digest leaves nothing out; where it would have to, the program is *opaque* and there is none.
"""

from collections import deque
from collections.abc import Callable, Iterator
from typing import NamedTuple

from precede.checker.core.external import excerpt
from precede.checker.support import portable
from .child import ChildProcess
from .conformance import PENDING_LINES, Continuations, has_same_effect, wait_for_replies
from .control import OPAQUE_PREFIX, STATE_REQUEST
from .nodes import Input, Node
from .pool import MAX_CHILDREN
from .protocol import ProtocolViolation

MAX_READ_STATES = 100_000
"""The reading is given up after this many different states: a program that keeps a log has one for each sequence."""

Inputs = tuple[Node, ...]
"""A sequence of inputs from `init` on, each as the node that has the expected reply."""


class OpaqueProgram(Exception):
    """The state of the program cannot be read. The text completes the sentence "the program ..."."""


class UnexpectedReply(Exception):
    """The reply to the last of the `inputs` is missing, or not the expected one."""

    def __init__(self, inputs: Inputs) -> None:
        super().__init__()
        self.inputs = inputs


class _Outcome(NamedTuple):
    """The reply to an input, and the digest after it."""

    reply: bytes
    digest: bytes


class _Pair(NamedTuple):
    """A `state` of the automaton and a `digest` of the program, with some `inputs` that lead to both."""

    state: Continuations
    digest: bytes
    inputs: Inputs


class StateReader:
    """Asks instances of a program for its replies and digests. `close` ends them.

    `start` starts an instance that reads states. `must_stop` gets the number of states so far, and ends the test early.
    """

    def __init__(self, start: Callable[[], ChildProcess], must_stop: Callable[[int], bool]) -> None:
        self._start, self._must_stop = start, must_stop
        self._pending: dict[ChildProcess, deque[Inputs]] = {}
        """Each running instance, with the sequences that it has yet to answer."""
        self._paths: dict[bytes, Inputs] = {}
        """For each digest, the first inputs that led to it."""
        self._outcomes: dict[tuple[bytes, Input], _Outcome] = {}
        """What the program does on an input in the state with a digest."""

    def close(self) -> None:
        """Terminate the instances."""
        for child in self._pending:
            child.close()

    @property
    def states(self) -> int:
        """The number of different states that were read."""
        return len(self._paths)

    def test(self, root: Node, automaton: Continuations) -> None:
        """Test all sequences of the process that starts in `root`. Raises UnexpectedReply and OpaqueProgram.

        This is a breadth-first search of `_Pair`s.
        """
        level = [_Pair(automaton, outcome.digest, inputs) for inputs, outcome in self._ask(iter([(root,)]))]
        seen: set[tuple[int, bytes]] = set()  # the id of each pair's state, and its digest
        while level:
            self._fetch_outcomes(level)
            if self._must_stop(self.states):
                return
            level = [following for pair in level for following in self._follow(pair, seen)]

    def _fetch_outcomes(self, pairs: list[_Pair]) -> None:
        """Try each next input of these pairs on their digest, after the first sequence that led to that digest."""
        wanted = {(pair.digest, node.event): node for pair in pairs for node, _ in pair.state.inputs}
        requests = {
            (digest, event): (*self._paths[digest], node)
            for (digest, event), node in wanted.items()
            if (digest, event) not in self._outcomes
        }
        keys = {id(inputs): key for key, inputs in requests.items()}
        self._outcomes |= {keys[id(inputs)]: outcome for inputs, outcome in self._ask(iter(requests.values()))}

    def _follow(self, pair: _Pair, seen: set[tuple[int, bytes]]) -> Iterator[_Pair]:
        """Compare the replies in one pair with the expected ones, and yield the new pairs after it."""
        for node, rest in pair.state.inputs:
            reply, digest = self._outcomes[pair.digest, node.event]
            if reply != node.reply.line and not has_same_effect(reply, node.reply.line):
                raise UnexpectedReply((*pair.inputs, node))
            if (id(rest), digest) not in seen:
                seen.add((id(rest), digest))
                yield _Pair(rest, digest, (*pair.inputs, node))

    def _ask(self, requests: Iterator[Inputs]) -> Iterator[tuple[Inputs, _Outcome]]:
        """Yield each sequence with the outcome of its last input, in any order."""
        while len(self._pending) < min(MAX_CHILDREN, portable.worker_count()):
            self._pending[self._start()] = deque()
        while not self._must_stop(self.states):
            for child, queue in self._pending.items():
                lines: list[bytes] = []
                room = PENDING_LINES // 4 - sum(map(len, queue))  # a digest takes longer than a reply
                while len(lines) < room and (inputs := next(requests, None)):
                    lines += [*(node.line for node in inputs), STATE_REQUEST]
                    queue.append(inputs)
                child.write(b"\n".join([*lines, b""]))
            busy = [child for child, queue in self._pending.items() if queue]
            if not busy:
                return
            wait_for_replies(busy)
            for child in busy:
                yield from self._take_outcomes(child, self._pending[child])

    def _take_outcomes(self, child: ChildProcess, queue: deque[Inputs]) -> Iterator[tuple[Inputs, _Outcome]]:
        """Remove from the queue of an instance the sequences that it has answered, and yield them."""
        has_new_lines = child.read()
        reason = next((line for line in child.lines if line.startswith(OPAQUE_PREFIX)), None)
        if reason:
            raise OpaqueProgram(excerpt(reason.removeprefix(OPAQUE_PREFIX), 200))
        while queue and len(child.lines) > len(queue[0]):
            inputs = queue.popleft()
            *earlier, reply, digest = child.lines[: len(inputs) + 1]
            del child.lines[: len(inputs) + 1]
            for index, (node, line) in enumerate(zip(inputs, earlier, strict=False)):
                if line != node.reply.line and not has_same_effect(line, node.reply.line):
                    raise UnexpectedReply(inputs[: index + 1])
            if not digest.startswith(STATE_REQUEST):
                raise OpaqueProgram("is not a Python program that reads its input line by line")
            self._paths.setdefault(digest, inputs)
            if self.states > MAX_READ_STATES:
                raise OpaqueProgram(f"has more than {MAX_READ_STATES:,} states")
            yield inputs, _Outcome(reply, digest)
        if queue and not has_new_lines:
            try:
                child.require_alive()
            except ProtocolViolation:
                raise UnexpectedReply(queue[0]) from None
