"""What the player of a plan needs of a run. There are two kinds: `FastRun`, and `ReferenceRun` for all the rest."""

from abc import ABC, abstractmethod
from collections import Counter
from collections.abc import Callable, Hashable, Sequence
from typing import Self

from precede.checker.core.properties import UserProperty, property_name
from precede.checker.core.property_records.record import Finding
from precede.checker.core.trace.plan import Send
from precede.models import Packet, Signal
from .calls import PlainCalls

Choose = Callable[[Sequence[int]], int]
"""Picks one of the numbers of several alternatives."""
Properties = Sequence[str | UserProperty]


class Violated(Exception):
    """The run violates the property `name`. If it does so by an endless cycle, `loop` steps precede that."""

    def __init__(self, name: str, finding: Finding | None = None, loop: int | None = None) -> None:
        super().__init__(name)
        self.name, self.finding, self.loop = name, finding, loop


class PlanRun(ABC):
    """A run in progress. A `try_*` method takes a step if it can, and returns whether it did.

    All methods raise Violated, OutOfWork, and the errors of the model and the properties.
    """

    def __init__(self, calls: PlainCalls, properties: Properties) -> None:
        self.calls, self.bounds = calls, calls.bounds
        self.names = frozenset(map(property_name, properties))
        self.in_transit: dict[int, Packet | Signal] = {}
        """By their numbers, which count the packets of the run from 1."""
        self.packet_count = self.steps = self.sends = self.deliveries = 0
        self.backlog = 0
        """The most messages of one sender that one process has awaited."""
        self.down: frozenset[int] = frozenset()
        self.evaluated = Counter[str]()
        """For each property that is a function, how often it has given a verdict. All forks share this."""
        self.is_skimmed = False
        """Whether the properties that read causal pasts may be left out at present."""

    @abstractmethod
    def start(self) -> None:
        """Judge the initial states."""

    @abstractmethod
    def fork(self) -> Self:
        """Return a run that goes on independently. It is invalid once this one takes a further step."""

    @abstractmethod
    def may_send(self, process: int) -> bool:
        """Return whether the process is up, and the bounds allow it a further send."""

    @abstractmethod
    def would_send(self, send: Send) -> bool:
        """Return whether the model would take this send now."""

    @abstractmethod
    def try_send(self, send: Send, choose: Choose) -> bool:
        """Send a message, which `may_send` must allow."""

    @abstractmethod
    def try_receive(self, number: int, choose: Choose) -> bool:
        """Offer a packet to its receiver. The caller keeps the order of the channel."""

    @abstractmethod
    def try_internal(self, process: int, choose: Choose) -> bool:
        """Take a forced internal step."""

    @abstractmethod
    def try_optional(self, process: int, choose: Choose) -> bool:
        """Take an optional internal step."""

    @abstractmethod
    def try_joint(self, choose: Choose) -> bool:
        """Take a step of all processes."""

    @abstractmethod
    def try_packet_fault(self, kind: str, number: int) -> bool:
        """Lose or duplicate a packet. The caller keeps the bounds on faults."""

    @abstractmethod
    def try_crash(self, process: int, last: Sequence[int], cut: Sequence[int]) -> bool:
        """Crash a process, and cut off some of the packets of its `last` step."""

    @abstractmethod
    def restart(self, process: int) -> None:
        """Restart a process that is down."""

    @abstractmethod
    def is_waiting(self) -> bool:
        """Return whether a property of liveness would be violated if nothing more happened."""

    @abstractmethod
    def has_final_properties(self) -> bool:
        """Return whether the user has a property of the states in which a run has ended."""

    @abstractmethod
    def judge_rest(self, refused: Send | None, loop: int | None = None) -> None:
        """Judge a state that is quiescent, or else the fair cycle after `loop` steps, with a send that it refuses."""

    @abstractmethod
    def freeze(self) -> Hashable:
        """Return a value that is equal only for equal states of the processes and the channels."""
