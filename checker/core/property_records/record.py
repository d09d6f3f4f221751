"""The type of a built-in property, `PropertyRecord`, and the types of its parts."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, fields
from enum import Enum, StrEnum, auto
from typing import Any, Literal, NamedTuple

from precede.checker.support.errors import STUCK, VIOLATED
from ..bounds import Bounds
from ..causal_past import MessageId

STATE_PARAMETERS = frozenset({"deliveries", "simultaneous", "delivered", "pasts", "down"})
"""What a meaning may read of a global state, by naming it as a parameter. Sequences have process 1 first.

- `deliveries`: for each process, the `Message`s that it has delivered, in order;
- `simultaneous`: (process, index in its `deliveries`) of each one that is atomic with the delivery before it;
- `delivered`: as `deliveries`, but in no particular order, so that a search need not tell the orders apart;
- `pasts`: the causal `Past` of each process;
- `down`: the numbers of the processes that have crashed and not restarted.
"""
STEP_PARAMETERS = frozenset({"acting", "latest"})
"""The process that took the last step, and that step's deliveries as (message, process). They only choose among several
violations the one to report, and are None where the last step is unknown."""
RUN_PARAMETERS = frozenset({"undelivered", "refused_sends", "needless_delays", "wrong_facts"})
"""What only a single run offers (`semantics.violations`). For a meaning that reads one, a search needs its own code."""


class Kind(Enum):
    """The states in which a `Finding` violates the property."""

    INVARIANT = auto()
    """Every state."""
    AT_QUIESCENCE = auto()
    """The states in which only new sends can change anything. A run that goes on for ever does not violate it."""
    LIVENESS = auto()
    """The quiescent states, and those of a fair cycle if all of them have the finding."""


class Culprit(StrEnum):
    """What the process and the message of a `Finding` stand for, and so what a diagram marks. Most specific first."""

    EARLY_DELIVERY = "early delivery"
    """The process delivers the message while `before` is still missing there."""
    DELIVERY = "delivery"
    """The process delivers the message in the last step."""
    WAIT = "wait"
    """The process does not deliver the message."""
    MESSAGE = "message"
    """The message as a whole, if there is one."""

    @property
    def is_one_copy(self) -> bool:
        """Whether only the copy to the process is at fault, rather than all copies of the message."""
        return self in (Culprit.EARLY_DELIVERY, Culprit.WAIT)


class Finding(NamedTuple):
    """What is wrong in a state: a sentence, the process and the message at fault, and one that was due `before` it."""

    explanation: str
    process: int
    message: MessageId | None = None
    before: MessageId | None = None


class Obstacle(NamedTuple):
    """Why nothing could violate a property, and what the user can do about it."""

    reason: str
    remedy: str


class Precondition(NamedTuple):
    """A test, with `STATE_PARAMETERS`, of whether a state could violate the property under some algorithm.

    Unless the state engine evaluates the property on such a state, its verdict is "incomplete", because of `obstacle`.
    """

    is_met: Callable[..., bool]
    obstacle: Obstacle


class DefaultBounds(NamedTuple):
    """The smallest useful bounds. `processes` applies only if senders may not address themselves."""

    processes: int
    sends: int


@dataclass(frozen=True, kw_only=True)
class PropertyRecord:
    """All that is known of a built-in property. No part has a default: one that is left out raises TypeError."""

    name: str
    """For `--property`, `claims` and JSON."""
    synonyms: tuple[str, ...]
    """Other terms, for which precede answers "did you mean"."""
    kind: Kind
    find: Callable[..., Finding | None]
    """The meaning: returns what is wrong in a state, or None. The names of its parameters say what it reads."""
    culprit: Culprit
    required_events: Literal["sends", "deliveries"]
    """Some run must have such an event before the property can be said to hold."""
    precondition: Precondition | None
    """None only for a property that the engines check with code of their own."""
    explain_small_bounds: Callable[[Bounds], Obstacle | None] | None
    """Says, without a search, why no algorithm can violate it within some bounds. None if there is no such rule."""
    default_bounds: DefaultBounds | None
    """None for the usual ones. Others replace these for all properties of a check that includes this one."""
    exit_code: int
    """VIOLATED, or STUCK, which a counterexample with a loop turns into UNFAIR_CYCLE."""
    description: str
    """What it demands, in one sentence."""
    headline: str
    """The title of a run that violates it."""
    caption: str
    """What the legend of a diagram says of the message at fault."""

    def __post_init__(self) -> None:
        may_be_empty = ("synonyms", "precondition", "explain_small_bounds", "default_bounds")
        empty = [f.name for f in fields(self) if f.name not in may_be_empty and not getattr(self, f.name)]
        if empty:
            raise TypeError(f"the record of {self.name} has no {empty[0]}")
        if self.required_events not in ("sends", "deliveries") or self.exit_code not in (VIOLATED, STUCK):
            raise TypeError(f"the record of {self.name} has a wrong required_events or exit_code")
        if not self.needs or not self.needs <= STATE_PARAMETERS | RUN_PARAMETERS:
            raise TypeError(f"the functions of {self.name} must take some of {', '.join(sorted(STATE_PARAMETERS))}")

    @property
    def needs(self) -> frozenset[str]:
        """What the meaning and the precondition read of a state or a run."""
        tested = list_parameters(self.precondition.is_met) if self.precondition else ()
        return frozenset((*list_parameters(self.find), *tested)) - STEP_PARAMETERS


def list_parameters(function: Callable[..., Any]) -> tuple[str, ...]:
    """Return the names of the parameters of a plain function."""
    return function.__code__.co_varnames[: function.__code__.co_argcount]


def call_by_name(function: Callable[..., Any], readers: Mapping[str, Callable[..., Any]], *source: Any) -> Any:
    """Call a meaning or a precondition. The value of its parameter `name` is `readers[name](*source)`."""
    return function(*[readers[name](*source) for name in list_parameters(function)])
