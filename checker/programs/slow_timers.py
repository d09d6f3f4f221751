"""Restricts a program to the runs in which timers are slower than packets: they fire only when none is in transit.

Timers that fire at any moment make a program with retries and acknowledgements too large to search, even for one
broadcast. But a step of one process cannot see the network. So a timer fires in two steps. First a joint step counts
the packets in transit and marks one process as `Expired`. Then that process gives the timer's input to the program.
Without the joint steps, each run is a run of the program itself.
"""

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from functools import cached_property

from precede.checker.core.identity import identified_by_equality
from precede.models import Joint, Message, Step
from .model import Program
from .nodes import Input, Node
from .reply_cache import ReplyCache


@identified_by_equality
class Expired(Node):
    """The state `node` when its timer has expired. Its only step is the timer's."""

    __slots__ = ("node",)

    def __init__(self, node: Node) -> None:
        super().__init__(node.me, node.processes, node.parent, node.event, node.line, node.reply)
        self.node = node

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Expired) and self.node is other.node

    def __hash__(self) -> int:
        return id(self.node)


@dataclass(frozen=True, eq=False, kw_only=True)
class SlowTimerProgram(Program):
    """The `original` program with slow timers, in a system without crashes that may lose `losses` packets.

    Processes cannot tell a lost packet from a late one, so a timer also fires while that many are in transit.
    """

    original: Program
    losses: int

    @cached_property
    def answers(self) -> ReplyCache:
        """The replies of the original program."""
        return self.original.answers

    def internal(self, state: Node) -> tuple[Step, ...]:
        """Return the step of an expired timer."""
        return self.original.internal(state.node) if isinstance(state, Expired) else ()

    def joint(self, states: tuple[Node, ...]) -> Iterable[Joint]:
        """Return one step for each timer that may expire now."""
        if any(isinstance(state, Expired) for state in states) or sum(map(_count_net_packets, states)) > self.losses:
            return ()
        return tuple(
            Joint("a timer expires", (*states[:index], Expired(state), *states[index + 1 :]))
            for index, state in enumerate(states)
            if self.original.internal(state)
        )

    def ask_ahead(self, wanted: Sequence[tuple[Node, Input]], interrupted: Callable[[], bool]) -> None:
        """Prefetch the replies to the inputs other than timers."""
        pairs = [(node, event) for node, event in wanted if event is not None and not isinstance(node, Expired)]
        super().ask_ahead(pairs, interrupted)

    def _take(self, state: Node, event: Input) -> tuple[Step, ...]:
        return () if isinstance(state, Expired) else super()._take(state, event)


def _count_net_packets(node: Node) -> int:
    """Return how many more packets the process has transmitted than it has received."""
    path = node.path()
    received = sum(each.event is not None and not isinstance(each.event, Message) for each in path)
    return sum(len(each.reply.packets) for each in path) - received
