"""The interface through which the semantics and traces see an external program that is checked like a model.

With `--program COMMAND`, each process of the algorithm is a child process, in any language. precede sends it one line
of JSON for each event, and reads one line with its packets and deliveries. The package `programs` does that, in a
higher layer, and implements the abstract classes here. The other classes are the data that a trace stores of it.

Maelstrom is Jepsen's workbench for distributed algorithms; an adapter lets precede check the nodes written for it.
"""

from __future__ import annotations

import json
from abc import abstractmethod
from collections.abc import Iterable
from typing import Any, NamedTuple

from precede.models import Message, Model

PROGRAM_MODEL_NAME = "program"
"""The model name that results and traces use for a program."""
MAX_TIMERS = 1000
"""The largest value of `--timers`."""
NO_FAILURE = "NoFailure"
"""The property that a program neither ends nor answers with an "error". It is always checked."""
MAELSTROM_PROPERTIES, MAELSTROM_SENDS = ("Delivery", "Integrity"), 1
"""The defaults for a Maelstrom node, whose acknowledgements and timers make many runs of each broadcast."""
BATCH_RULES = ("none", "mentioned", "known")
"""A program's packet names one message, but its body may hold others (a *batch*), and precede must guess which. "none":
only those in the causal past of the named one. "mentioned": also those whose names occur in the body. "known": all that
its sender knows. Each rule makes more states than the one before it, so a search moves on to the next only when the
program delivers a message that cannot have reached it."""


class Body(NamedTuple):
    """The control information of a program's packet: its body as a JSON string.

    `multicasts` are the messages known to its sender, except broadcasts. The program never sees them. They tell precede
    the destinations of an earlier message that is piggybacked inside the body. If the program sends batches (see
    `BATCH_RULES`), they include the broadcasts that the packet carries.
    """

    text: str
    multicasts: frozenset[Message] = frozenset()

    def shown(self) -> Any:
        """Decode the body into Python values, with sorted keys."""
        return json.loads(self.text, object_hook=lambda fields: dict(sorted(fields.items())))


class Exchange(NamedTuple):
    """One input and its reply, both as lines of JSON, in the step with this number (0: before the first)."""

    step: int
    process: int
    input: str
    answer: str


class Recording(NamedTuple):
    """A program's command and options, and all its exchanges in one run.

    With `merge_states`, processes that report the same `state` count as equal. `timers` is the bound `--timers`.
    With `atomic`, the messages that one reply delivers count as a set. `batches` is one of the `BATCH_RULES`.
    """

    command: str
    merge_states: bool
    timers: int
    exchanges: tuple[Exchange, ...]
    atomic: bool = False
    batches: str = BATCH_RULES[0]


class ProgramState:
    """The state of one process of a program. `timer` says whether its timer is set."""

    __slots__ = ()
    timer: bool

    @property
    @abstractmethod
    def failure(self) -> str | None:
        """The error with which the process has failed; None if it has not."""

    @property
    @abstractmethod
    def reported_state(self) -> str | None:
        """The `state` of the last reply, as a JSON string; None if the reply had none."""

    @abstractmethod
    def shown(self) -> dict[str, Any]:
        """Return the fields that a trace stores."""


class ExternalProgram(Model):
    """A model whose steps are the replies of the program that `command` starts. Its states are `ProgramState`s."""

    command: str

    @property
    @abstractmethod
    def digest(self) -> str:
        """Sixteen hexadecimal digits that change with the command and with the files that it names."""

    @abstractmethod
    def __enter__(self) -> ExternalProgram: ...

    @abstractmethod
    def __exit__(self, *raised: object) -> None:
        """Terminate the program's processes."""

    @abstractmethod
    def is_maelstrom(self, processes: int) -> bool:
        """Return whether the program is the adapter for Maelstrom's nodes."""

    @abstractmethod
    def record(self, states: Iterable[Iterable[object]]) -> Recording:
        """Build the recording of a run. `states` has the initial states, and then the new states of each step."""

    @abstractmethod
    def prepare_replay(self, recording: Recording, expects_failure: bool) -> ExternalProgram:
        """Return this program with the options of a recording. With `expects_failure`, failing is a step of a run."""


def excerpt(line: bytes | str, max_length: int = 120) -> str:
    """Shorten a program's line to `max_length` characters for an error message, without control characters."""
    text = line.decode(errors="replace") if isinstance(line, bytes) else line
    text = text if len(text) <= max_length else text[: max_length - 3] + "..."
    return "".join(c if c.isprintable() else " " for c in text)
