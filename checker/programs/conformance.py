"""Tests that a program gives the expected replies on all input sequences of an acyclic automaton.

A search that merges states on a guess is right only if the program behaves as guessed. The automaton is that guess for
one process: each path is a sequence of inputs, and each edge has the expected reply. Paths may join, so a small
automaton can stand for very many sequences.

A program cannot be reset to an earlier state, so each *longest* sequence, one that cannot be extended, is sent whole,
from `init` on. That tests its prefixes too: for the paths a, ab and ac, the program gets "init a b init a c". The
sequences are streamed in chunks to one program instance for each worker, and nothing is kept of them.
"""

import time
from collections import deque
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack
from functools import lru_cache
from itertools import chain
from operator import attrgetter
from random import Random
from typing import NamedTuple

from precede.checker.support import portable
from .child import ChildProcess, wait_for_any
from .nodes import Node, time_of_input
from .pool import BATCH_WAIT_SECONDS, MAX_CHILDREN
from .protocol import ProtocolViolation, add_stamp, parse_reply, remove_stamp
from .reply_cache import ReplyCache, node_of

CHUNK_SEQUENCES = 100
"""The most sequences in one chunk."""
PENDING_LINES = 4000
"""An instance gets another chunk when it owes fewer replies than this."""


class Continuations(NamedTuple):
    """A state of the automaton."""

    inputs: tuple[tuple[Node, Continuations], ...]  # its edges: (a node with the input and expected reply, next state)
    sequences: int  # how many non-empty sequences start here
    longest: int  # how many longest ones do

    @classmethod
    def join(cls, inputs: Sequence[tuple[Node, Continuations]]) -> Continuations:
        """Return the state with these inputs."""
        longest = sum(rest.longest for _, rest in inputs)
        return cls(tuple(inputs), sum(1 + rest.sequences for _, rest in inputs), longest or 1)


class Chunk(NamedTuple):
    """Input `lines`, and for each the node with the expected reply."""

    lines: bytes
    nodes: list[Node]


class _Prefix(NamedTuple):
    """Input `lines` with their `nodes`, after which the automaton is in `state`, and the virtual time is `now`."""

    lines: bytes
    nodes: list[Node]
    state: Continuations
    now: int

    @classmethod
    def begin(cls, root: Node, automaton: Continuations) -> _Prefix:
        return cls(root.line + b"\n", [root], automaton, root.time)

    def extend(self, node: Node, state: Continuations, has_stamps: bool) -> _Prefix:
        """Follow an edge. With `has_stamps`, its input gets the virtual time that it has on this path."""
        assert node.parent is not None
        now = self.now + time_of_input(node.me, node.parent, node.event) - node.parent.time
        line = add_stamp(remove_stamp(node.line)[0], now) if has_stamps else node.line
        return _Prefix(self.lines + line + b"\n", [*self.nodes, node], state, now)


def find_difference(
    chunks: Iterator[Chunk], start: Callable[[], ChildProcess], must_stop: Callable[[int], bool]
) -> list[Node] | None:
    """Return a sequence, from its root on, whose last reply is missing or not the expected one; None if there is none.

    `start` starts an instance of the program. `must_stop` gets the number of longest sequences sent, and ends the test
    early.
    """
    with ExitStack() as stack:
        pending: dict[ChildProcess, deque[list[Node]]] = {}  # the nodes of the chunks that each has yet to answer
        for _ in range(min(MAX_CHILDREN, portable.worker_count())):
            pending[child := start()] = deque()
            stack.callback(child.close)
        sent = 0
        while not must_stop(sent):
            for child, queue in pending.items():
                while sum(map(len, queue)) < PENDING_LINES and (chunk := next(chunks, None)):
                    child.write(chunk.lines)
                    queue.append(chunk.nodes)
                    sent += chunk.nodes.count(chunk.nodes[0])  # each sequence starts at the root
                child.write(b"")
            busy = [child for child, queue in pending.items() if queue]
            if not busy:
                break
            wait_for_replies(busy)
            for child in busy:
                try:
                    if not child.read():
                        child.require_alive()
                except ProtocolViolation:
                    # It has ended or hangs. Empty lines stand for its missing replies, and show as a difference.
                    child.lines += [b""] * len(pending[child][0])
                if difference := _compare_replies(child.lines, pending[child]):
                    return difference
    return None


def list_chunks(root: Node, automaton: Continuations, has_stamps: bool) -> Iterator[Chunk]:
    """Yield the longest input sequences of the process that starts in `root`.

    It descends until a state has at most `CHUNK_SEQUENCES` longest sequences, and yields those as one chunk.
    """
    cached: dict[tuple[int, int], list[Chunk]] = {}  # paths join, so a state is met again

    def list_endings(state: Continuations, now: int) -> list[Chunk]:
        """Return each longest sequence from a state."""
        if (id(state), now) not in cached:
            steps = (_Prefix(b"", [], state, now).extend(*edge, has_stamps) for edge in state.inputs)
            cached[id(state), now] = [
                Chunk(step.lines + rest.lines, step.nodes + rest.nodes)
                for step in steps
                for rest in list_endings(step.state, step.now)
            ] or [Chunk(b"", [])]
        return cached[id(state), now]

    stack = [_Prefix.begin(root, automaton)]
    while stack:
        prefix = stack.pop()
        if prefix.state.longest > CHUNK_SEQUENCES:
            stack += [prefix.extend(*edge, has_stamps) for edge in prefix.state.inputs]
        else:
            endings = list_endings(prefix.state, prefix.now)
            lines = b"".join([prefix.lines + ending.lines for ending in endings])
            yield Chunk(lines, [*chain.from_iterable(prefix.nodes + ending.nodes for ending in endings)])


def sample_chunks(root: Node, automaton: Continuations, has_stamps: bool, count: int) -> Iterator[Chunk]:
    """Like `list_chunks`, for about `count` longest sequences, each a random walk. Every call yields the same ones."""
    random = Random(root.me)

    def draw_walk() -> _Prefix:
        walk = _Prefix.begin(root, automaton)
        while walk.state.inputs:
            walk = walk.extend(*random.choice(walk.state.inputs), has_stamps)
        return walk

    for _ in range(max(1, count // CHUNK_SEQUENCES)):
        walks = [draw_walk() for _ in range(CHUNK_SEQUENCES)]
        yield Chunk(b"".join(walk.lines for walk in walks), [node for walk in walks for node in walk.nodes])


def wait_for_replies(children: list[ChildProcess]) -> None:
    """Let replies accumulate, and then wait briefly until one of these instances can go on."""
    time.sleep(BATCH_WAIT_SECONDS)
    wait_for_any(children)


def agrees_by_states(root: Node, automaton: Continuations, answers: ReplyCache, must_stop: Callable[[], bool]) -> bool:
    """Return whether a program that reports its state (--merge-states) gives the expected replies on all sequences.

    Sequences that lead to the same state of the automaton and the same reported state are continued only once. The
    result means nothing once `must_stop` returns True. Raises ProgramError.
    """
    first_nodes = {root: root}  # by their reported state, which decides the equality of these nodes
    # A breadth-first search of pairs (state of the automaton, state of the program), each under its two ids.
    level = {(id(automaton), id(root)): (automaton, root)}
    while level and not must_stop():
        edges = [(node, expected, rest) for state, node in level.values() for expected, rest in state.inputs]
        answers.prefetch(list(dict.fromkeys((node, expected.event) for node, expected, _ in edges)), must_stop)
        if must_stop():
            break
        level = {}
        for node, expected, rest in edges:
            after = node_of(answers.step(node, expected.event))
            if not has_same_effect(after.reply.line, expected.reply.line):
                return False
            after = first_nodes.setdefault(after, after)
            level[id(rest), id(after)] = rest, after
    return True


def _compare_replies(lines: list[bytes], queue: deque[list[Node]]) -> list[Node] | None:
    """Remove the chunks whose replies are all in `lines`, with these. Return the sequence to a wrong reply, if any."""
    while queue and len(lines) >= len(queue[0]):
        nodes = queue.popleft()
        if lines[: len(nodes)] != [*map(attrgetter("reply.line"), nodes)]:
            for index, (node, line) in enumerate(zip(nodes, lines, strict=False)):
                if line != node.reply.line and not has_same_effect(line, node.reply.line):
                    root_index = max(i for i in range(index + 1) if nodes[i].parent is None)
                    return nodes[root_index : index + 1]
        del lines[: len(nodes)]
        if lines and not queue:  # more replies than inputs
            return nodes[:1]
    return None


@lru_cache(maxsize=10_000)
def has_same_effect(one: bytes, other: bytes) -> bool:
    """Return whether two replies differ at most in their layout and in the "state" that they report."""
    try:
        first, second = (parse_reply(line)._replace(line=b"", state=None) for line in (one, other))
    except ProtocolViolation:
        return False
    return first == second
