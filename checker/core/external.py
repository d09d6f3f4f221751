"""The interface between the base of precede and an external program that is checked like a model.

With `--program COMMAND`, each process of the algorithm is a child process, in any language. The package `programs`
implements `ExternalProgram` and `ProgramState`, and nothing in `core`, `search`, `render` or `simulation` knows more of
it than this module says. The other classes are the data that a trace stores of it.
"""

import json
from abc import abstractmethod
from collections.abc import Callable, Iterable, Sequence
from pathlib import Path
from typing import Any, NamedTuple, TypeVar

from precede.checker.support.environment import hide_environment
from precede.checker.support.errors import ModelError, PrecedeError
from precede.models import Message, Model, Step
from .bounds import Bounds
from .property_records import DELIVERY, INTEGRITY

Found = TypeVar("Found")

PROGRAM_MODEL_NAME = "program"
"""The model name that results and traces use for a program."""
MAX_TIMERS = 1000
"""The largest value of `--timers`."""
NO_FAILURE = "NoFailure"
"""The property that a program neither ends nor answers with an "error". It is always checked."""
MAELSTROM_PROPERTIES, MAELSTROM_SENDS = (DELIVERY.name, INTEGRITY.name), 1
"""The defaults for a Maelstrom node, whose acknowledgements and timers make many runs of each broadcast."""
BATCH_RULES = ("none", "mentioned", "known")
"""A program's packet names one message, but its body may hold others (a batch; see `core.protocols`), and precede must
guess which. "none": only those in the causal past of the named one. "mentioned": also those whose names occur in the
body. "known": all that its sender knows. Each rule makes more states than the one before it, so a search moves on to
the next only when the program delivers a message that cannot have reached it."""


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


class ProgramError(PrecedeError):
    """A program hung, exited or broke the protocol. `inputs` is the file that reproduces it, if one was written."""

    exit_code = ModelError.exit_code
    inputs: Path | None = None
    is_rejection = False
    """Whether the program may have misread its input: it ended, reported an error, or printed no valid reply."""
    is_step_failure = False
    """Whether it ended or reported an error after `init`, in a step of a run."""
    is_unknown_message = False
    """Whether the program used a message that no packet has brought it, unless packets are batches."""
    is_guessed = False
    """Whether the inputs came from a guess of the program's states, so that perhaps no run has them."""
    is_nondeterministic = False
    """Whether a replica gave two different replies to the same inputs."""

    def discard_inputs(self) -> None:
        """Delete the file that reproduces the error, since the error will not be reported."""
        if self.inputs:
            self.inputs.unlink()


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
    """A model whose steps are the replies of the program that `command` starts. Its states are `ProgramState`s.

    Every method that needs a reply raises ProgramError.
    """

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

    # For searches.

    @abstractmethod
    def copy(self) -> ExternalProgram:
        """Return the program with processes and replies of its own. It leaves the test of determinism to this one."""

    @abstractmethod
    def set_seed(self, seed: int) -> None:
        """Give other random numbers to the processes that start from now on. The search has the seed 0."""

    @property
    @abstractmethod
    def sets_timers(self) -> bool:
        """Whether any reply so far has set a timer."""

    @property
    @abstractmethod
    def sends_extra_packets(self) -> bool:
        """Whether the program has so far transmitted in reply to an input other than a send."""

    @abstractmethod
    def ask_ahead(self, wanted: Sequence[tuple[Any, Any]], interrupted: Callable[[], bool]) -> None:
        """Prefetch the replies to these (state, input) pairs, which is much faster than asking one by one."""

    @abstractmethod
    def retry(self, search: Callable[[], Found]) -> Found:
        """Run `search`, and start again whenever it fails because precede has assumed too much about the program."""

    @abstractmethod
    def require_known_messages(self) -> None:
        """Raise ProgramError, with its inputs, for the first delivery of a message that no packet can have brought."""

    @abstractmethod
    def recheck_determinism(self) -> None:
        """Ask a fresh instance for a sample of the cached replies, and raise ProgramError if one differs."""

    @abstractmethod
    def list_omissions(self, bounds: Bounds) -> Iterable[str]:
        """Return a clause of the verdict for each thing that the program has done, and the search has not covered."""

    @abstractmethod
    def list_timing_doubts(self) -> list[str]:
        """Return the reasons why the program might still act in a run that seems to be stuck."""

    # For simulations.

    @abstractmethod
    def prepare_simulation(self) -> ExternalProgram:
        """Return the program for one simulated run at a time, in which each state gets only one next input."""

    @abstractmethod
    def fire_timer(self, state: Any) -> Step:
        """Return the step in which the timer fires, whatever the bound on timers."""

    @abstractmethod
    def forget_replies(self) -> None:
        """Drop all states and replies, so that a new run can begin."""

    # For traces.

    @abstractmethod
    def record(self, states: Iterable[Iterable[object]]) -> Recording:
        """Build the recording of a run. `states` has the initial states, and then the new states of each step."""

    @abstractmethod
    def prepare_replay(self, recording: Recording, expects_failure: bool) -> ExternalProgram:
        """Return this program with the options of a recording. With `expects_failure`, failing is a step of a run."""


def excerpt(line: bytes | str, max_length: int = 120) -> str:
    """Shorten a program's line to `max_length` characters for an error message, without control characters."""
    text = hide_environment(line.decode(errors="replace") if isinstance(line, bytes) else line)
    text = text if len(text) <= max_length else text[: max_length - 3] + "..."
    return "".join(c if c.isprintable() else " " for c in escape_invisible(text))


def escape_invisible(text: str) -> str:
    """Replace each invisible character outside ASCII, such as a zero-width joiner, by its escape in JSON."""
    return "".join(c if c.isascii() or c.isprintable() else json.dumps(c)[1:-1] for c in text)
