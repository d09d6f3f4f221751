"""The interface of the two kinds of closure, through which a check confirms and reports what they have found."""

from abc import ABC, abstractmethod

import numpy as np

from precede.checker.core.limits import LimitMonitor
from ..explicit.checks.property_monitors import PropertyMonitor
from ..explicit.state_space import StateSpace
from ..explicit.storage.tables import Array
from .tables import SendScript
from .violations import new_violation_log


class BaseClosure(ABC):
    """A closure. Its local states and packets are in `space`, which must be empty at first.

    The properties and methods other than `run` describe what `run` has found.
    """

    def __init__(self, space: StateSpace, monitor: PropertyMonitor, watch: LimitMonitor) -> None:
        self.space = space
        self.monitor = monitor
        self.watch = watch
        self.violations = new_violation_log()
        """The violating steps found: candidates, which a real run must still confirm."""
        self.pairs = 0
        """How often a packet was offered to a local state, other than only to test the model's symmetry."""
        self.rounds = 0
        self.complete = False
        """Whether a round has added nothing."""

    @abstractmethod
    def run(self) -> None:
        """Run rounds until nothing new appears or a limit is reached."""

    @property
    @abstractmethod
    def retained(self) -> Array:
        """A mask of the local states of `space` that belong to the closure."""

    @property
    def local_states(self) -> int:
        """The number of retained local states."""
        return int(np.count_nonzero(self.retained))

    @property
    @abstractmethod
    def is_exact(self) -> bool:
        """Whether everything in the closure occurs in some run."""

    @property
    def may_miss_runs(self) -> bool:
        """Whether this kind of closure has turned out not to cover the problem, although it is complete."""
        return False

    def passes_symmetry_test(self) -> bool:
        """Return whether symmetry reduction, if the closure has used it, has met no asymmetry."""
        return True

    @property
    def has_exact_costs(self) -> bool:
        """Whether the cost of each violation is the length of the shortest run to it."""
        return False

    @property
    @abstractmethod
    def notes(self) -> tuple[str, ...]:
        """For the result of a complete closure: how its counts relate to real runs."""

    @abstractmethod
    def extract_script(self, local: int, packet: int, after: int) -> SendScript:
        """Return the sends that lead to a step, given as in the log of violations."""

    def get_violated_bits(self, mask: int) -> list[int]:
        """Return those bits of a mask of properties, each as a mask, for which there is a violating step."""
        counts = self.violations.met.tolist()
        return [1 << position for position, count in enumerate(counts) if count and mask >> position & 1]

    def _list_destinations(self, event: int) -> tuple[frozenset[int], ...]:
        """Return the destinations of a send event and of its process's earlier ones, the oldest first."""
        space, dests = self.space, []
        while event:
            dests.append(space.sets[int(space.sends.dests[event])])
            event = int(space.pasts.newest[space.sends.past[event], space.sends.sender[event]])
        return tuple(reversed(dests))
