"""The tree of a program's states. A `Node` is one input with its reply, and its parent has the inputs before it."""

import json
from collections.abc import Iterable, Iterator
from itertools import takewhile
from typing import Any, NamedTuple

from precede.checker.core.external import Exchange, ProgramState
from precede.checker.core.identity import identified_by_equality
from precede.checker.support.environment import hide_in_json
from precede.models import Message, Packet, Signal
from .protocol import (
    INPUT_MILLISECONDS,
    JUMP_MILLISECONDS,
    JUMP_NAMES,
    START_TIME,
    TIMER_MILLISECONDS,
    Reply,
    read_time,
    remove_stamp,
)

Input = Message | Packet | Signal | None
"""An input to a process: a message to send, an arriving packet or signal, or its timer firing (None)."""


class Jump(NamedTuple):
    """An input before which the clock of the process jumps ahead."""

    event: Input
    milliseconds: int = JUMP_MILLISECONDS


def time_of_input(me: int, before: Node | None, event: Input, jump: int = 0) -> int:
    """Return the virtual time of an input, in milliseconds. Up to ten processes never see the same time."""
    if before is None:
        return START_TIME + me
    return before.time + (TIMER_MILLISECONDS if event is None else INPUT_MILLISECONDS) + jump


def _measure_jump(me: int, before: Node | None, event: Input, line: bytes) -> int:
    """Return the milliseconds by which the clock jumps before the input `line`; 0 if it does not."""
    is_jump = b'"jump":true' in line and remove_stamp(line)[1]
    return read_time(line) - time_of_input(me, before, event) if is_jump else 0


@identified_by_equality
class Node(ProgramState):
    """The state of a process after its last input, `event`, which was sent as `line` and answered with `reply`.

    `timer`: whether its timer is set. `fired`: how often the timer has fired since the process sent or delivered a new
    message. `time`: its virtual clock, which has made `jumps`, in milliseconds. `reads_clock`: whether the reply may
    depend on it. `multicasts`: the messages that it may have heard of. Different input sequences are different states.
    """

    __slots__ = (
        "_script", "event", "fired", "jumps", "line", "me", "multicasts", "parent", "processes", "reads_clock", "reply",
        "time", "timer",
    )  # fmt: skip

    def __init__(self, me: int, processes: int, parent: Node | None, event: Input, line: bytes, reply: Reply) -> None:
        self.me, self.processes, self.parent = me, processes, parent
        self.event, self.line, self.reply = event, line, reply
        # A timer stays set until it fires, unless the reply says otherwise.
        self.timer: bool = parent is not None and event is not None and parent.timer
        if reply.timer is not None:
            self.timer = reply.timer
        self.fired: int = parent.fired if parent else 0
        self.multicasts: frozenset[Message] = parent.multicasts if parent else frozenset()
        jump = _measure_jump(me, parent, event, line)
        self.jumps: tuple[int, ...] = (parent.jumps if parent else ()) + ((jump,) if jump else ())
        self.time: int = time_of_input(me, parent, event, jump)
        self.reads_clock = reply.clock
        self._script: tuple[bytes, list[bytes]] | None = None

    @property
    def failure(self) -> str | None:
        """The error with which the process has failed; None if it has not."""
        return self.reply.error

    @property
    def reported_state(self) -> str | None:
        """The `state` of the last reply, as a JSON string; None if the reply had none."""
        return self.reply.state

    @property
    def jump(self) -> int:
        """The milliseconds by which the clock jumped before the last input; 0 if it did not."""
        return self.jumps[-1] if self.parent is not None and self.jumps != self.parent.jumps else 0

    @property
    def root(self) -> Node:
        """The state after `init`, whose reply has the program's declarations."""
        node = self
        while node.parent is not None:
            node = node.parent
        return node

    def ancestors(self) -> Iterator[Node]:
        """Yield this node and its ancestors, back to `init`."""
        node: Node | None = self
        while node is not None:
            yield node
            node = node.parent

    def path(self) -> list[Node]:
        """Return the nodes from `init` to this one."""
        return list(self.ancestors())[::-1]

    def script(self) -> tuple[bytes, list[bytes]]:
        """Return the input bytes that drive a program into this state, and the lines that it first replied with."""
        if self._script is None:
            path = self.path()
            self._script = b"".join([node.line + b"\n" for node in path]), [node.reply.line for node in path]
        return self._script

    def shown(self) -> dict[str, Any]:
        """Return the fields for a trace: the messages sent, received and delivered, and the program's own `state`."""
        path = self.path()
        sent = [format_id(node.event) for node in path if isinstance(node.event, Message)]
        received = [format_id(node.event.message) for node in path if isinstance(node.event, Packet)]
        delivered = [format_id(message) for node in path for message in node.reply.delivered]
        fields: dict[str, Any] = {"sent": sent, "received": received, "delivered": delivered}
        if any(node.timer for node in path):
            fields["timer"] = "set" if self.timer else "not set"
        if self.jumps:
            fields["time"] = f"{describe_jumps(*self.jumps)} later"
        if self.reply.error is not None:
            fields["failure"] = self.reply.error
        if self.reply.state is not None:
            state = json.loads(self.reply.state)
            own = state if isinstance(state, dict) else {"state": state}
            fields |= {f"state.{name}" if name in fields else name: value for name, value in sorted(own.items())}
        return fields


@identified_by_equality
class MergingNode(Node):
    """A node that equals every other node of its process in which the program reports the same `state`."""

    __slots__ = ()

    def _key(self) -> tuple[object, ...]:
        own = self.reply.state, self.reply.error
        return own, self.me, self.processes, self.timer, self.fired, self.jumps, self.multicasts

    def __eq__(self, other: object) -> bool:
        return isinstance(other, MergingNode) and self._key() == other._key()

    def __hash__(self) -> int:
        return hash(self._key())


def collect_exchanges(states: Iterable[Iterable[object]]) -> Iterator[Exchange]:
    """Yield, step by step, the exchanges that led each process from its previous state to its new one."""
    latest: dict[int, Node] = {}
    for number, step_states in enumerate(states):
        for node in step_states:
            if isinstance(node, Node):
                new = list(takewhile(lambda each: each is not latest.get(each.me), node.ancestors())) or [node]
                for each in reversed(new):
                    yield Exchange(
                        number, each.me, hide_in_json(each.line.decode()), hide_in_json(each.reply.line.decode())
                    )
                latest[node.me] = node


def describe_input(event: Input) -> str:
    """Describe an input in a few words, such as "receive 2.1 from 2"."""
    if isinstance(event, Message):
        return f"send {format_id(event)}"
    if event is None:
        return "timer"
    return f"receive {format_id(event.message) if isinstance(event, Packet) else 'a packet'} from {event.sender}"


def format_id(message: Message | tuple[int, int]) -> str:
    """Return the name of a message, such as "2.1"."""
    sender, number, *_ = message
    return f"{sender}.{number}"


class Request(NamedTuple):
    """One input for process `me` in the state `before`; `before` is None for `init`."""

    me: int
    before: Node | None
    event: Input
    line: bytes

    @classmethod
    def leading_to(cls, node: Node) -> Request:
        """Return the request whose reply created `node`."""
        return cls(node.me, node.parent, node.event, node.line)

    def lines(self) -> list[bytes]:
        """Return all input lines from `init` on, including this one."""
        return [*(node.line for node in (self.before.path() if self.before else ())), self.line]

    def describe(self, limit: int = 8) -> str:
        """Describe the last `limit` inputs up to this one, such as "init as process 1, send 1.1"."""
        inputs = [*map(Request.leading_to, self.before.path()[1:]), self] if self.before else []
        events = []
        for request in inputs:
            jump = _measure_jump(*request)
            events.append(describe_input(request.event) + (f" {describe_jumps(jump)} later" if jump else ""))
        skipped = [f"{len(events) - limit} more inputs"] if len(events) > limit else []
        return ", ".join([f"init as process {self.me}", *skipped, *events[-limit:]])


def describe_jumps(*jumps: int) -> str:
    """Name the time that passes in clock jumps of these lengths: "a year and 3 seconds"."""
    return " and ".join(JUMP_NAMES[jump] for jump in jumps)
