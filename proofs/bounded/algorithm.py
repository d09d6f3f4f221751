"""Interface of the Boolean encodings of algorithms for bounded model checking.

An encoding follows the model of the same name in `precede.models`, step by step.

Example: the key ("D", 1, 3) in a state of `ks` holds the formula for "the message of step 1 must still reach process
3". A method does not know which process acts or which message arrives; the solver chooses that. So it computes, from
the formulas before the step and those of the `Event`, the formulas after it for all choices at once.

A `Bit` is a Python bool or a Z3 formula, and `Bits` maps keys to them. A message is named by its origin (see
`bounded`).
"""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from typing import ClassVar, Protocol

from .booleans import Bit, Bits, both, disj


class Messages(Protocol):
    """A symbolic view of the messages sent so far."""

    @property
    def processes(self) -> range:
        """The process numbers, 1 to n."""

    @property
    def origins(self) -> Iterable[int]:
        """The numbers of the steps so far, each of which may have sent a message."""

    def to(self, origin: int, d: int) -> Bit:
        """Return whether the message of this step is addressed to d."""

    def acts(self, origin: int, p: int) -> Bit:
        """Return whether process p takes this step."""

    def same_sender(self, origin: int, other: int) -> Bit:
        """Return whether both steps are sends of the same process."""


def has_later(messages: Messages, is_listed: Mapping[int, Bit], origin: int) -> Bit:
    """Return whether a later message of the same sender is listed. `is_listed` has a bit for each step."""
    return disj(both(bit, messages.same_sender(origin, later)) for later, bit in is_listed.items() if origin < later)


@dataclass(frozen=True)
class Event:
    """A send or receipt whose details the solver chooses. `at` = {1: x, 2: y} means: process 1 acts if x, 2 if y."""

    step: int  # the number of this step
    at: Mapping[int, Bit]  # [p]: process p acts
    sender: Mapping[int, Bit]  # [p]: the message is from p
    dests: Mapping[int, Bit]  # [d]: it is addressed to d
    message: Mapping[int, Bit]  # [origin]: it was sent in that step
    depends_on: Mapping[int, Bit] = field(default_factory=dict)  # [origin]: a send semantically depends on that step


Emitted = Mapping[int, tuple[Bit, Bits]]
"""For each destination: whether a signal is sent there, and its contents."""


@dataclass(frozen=True)
class StepResult:
    """The result of a step: the new state, the contents of the copies by destination, and the signals sent."""

    state: Bits
    copies: Mapping[int, Bits] = field(default_factory=dict)
    emitted: Emitted = field(default_factory=dict)


@dataclass(frozen=True)
class Algorithm:
    """Base class of the encodings. `settings` holds the parameters of the algorithm.

    `readings` maps each ambiguous step of the paper to the letter of the chosen interpretation, its reading.
    """

    readings: Mapping[str, str]
    settings: Mapping[str, int]

    name: ClassVar[str]
    encoded: ClassVar[Mapping[str, str]]
    """The supported readings of each ambiguous step, as in {"RST-1": "abc"}. Other steps do not matter here."""
    parameters: ClassVar[frozenset[str]] = frozenset()
    """The names of the supported parameters."""
    semantic: ClassVar[bool] = False  # a message waits only for those on which its send depends
    has_facts: ClassVar[bool] = False  # implements `state_fact` and `copy_fact`, so that Minimality can be checked
    has_signals: ClassVar[bool] = False  # implements `receive_signal` and `signal_is_ready`

    def __post_init__(self) -> None:
        """Raise ValueError for an unsupported reading or parameter."""
        for id, letters in self.encoded.items():
            if self.readings[id] not in letters:
                raise ValueError(f"reading {id}{self.readings[id]} is not encoded, of {id} only {', '.join(letters)}")
        for name, value in self.settings.items():
            if name not in self.parameters and value:
                raise ValueError(f"parameter {name} is not encoded")

    @property
    def is_symmetric(self) -> bool:
        """Whether renaming the processes of a run always gives another run."""
        raise NotImplementedError

    @property
    def signals_first(self) -> bool:
        """Whether a send transmits its signals before its copies."""
        return False

    def start(self, messages: Messages) -> Bits:
        """Return the initial state of a process."""
        return {}

    def send(self, messages: Messages, event: Event, before: Bits) -> StepResult:
        """Encode the step that sends a message."""
        raise NotImplementedError

    def receive(self, messages: Messages, event: Event, before: Bits, copy: Bits) -> StepResult:
        """Encode the step that delivers a message."""
        raise NotImplementedError

    def receive_signal(self, messages: Messages, event: Event, before: Bits, signal: Bits) -> StepResult:
        """Encode the step that receives a signal."""
        raise NotImplementedError

    def is_ready(self, messages: Messages, state: Bits, at: int, copy: Bits, sender: Mapping[int, Bit]) -> Bit:
        """Return the delivery condition: whether process `at` accepts the copy."""
        raise NotImplementedError

    def signal_is_ready(self, messages: Messages, state: Bits, at: int, signal: Bits) -> Bit:
        """Return whether process `at` accepts the signal."""
        raise NotImplementedError

    def delivery_dependency(self, messages: Messages, step: int, on: int, is_last: Bit) -> Bit | None:
        """Return whether a delivery depends on the earlier event `on` of its process, or None if either is allowed.
        `is_last` says whether `on` is the event just before the delivery."""
        return False

    def state_fact(self, messages: Messages, state: Bits, slot: int, d: int) -> Bit:
        """Return whether the state asserts that the message of step `slot` must still reach d."""
        raise NotImplementedError

    def copy_fact(self, messages: Messages, copy: Bits, to: int, slot: int, d: int) -> Bit:
        """Return whether a copy addressed to `to` asserts that the message of step `slot` must still reach d."""
        raise NotImplementedError
