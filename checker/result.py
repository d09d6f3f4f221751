"""What an exploration found. One shape for the command line, for JSON and for the tests."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from .bounds import Bounds
from .errors import HOLDS, INCOMPLETE, STUCK, UNFAIR_CYCLE, VIOLATED
from .formats import RESULT
from .history import MessageId
from .notebook import shown
from .stop_reason import StopReason, reason_of


class SendEvent(NamedTuple):
    """Process `process` sends its next message to `dests`; `alternative` selects among the model's steps."""

    process: int
    dests: frozenset[int]
    alternative: int = 0


class ReceiveEvent(NamedTuple):
    """Process `process` receives its copy of `message` (sender, number); None: a packet of the protocol itself.

    Where more than one packet may be meant (a model that is not direct, or duplicates), `sender` is who transmitted it
    and `place` its place, from 0, among what is in transit from there, in the order of transmission.
    """

    process: int
    message: MessageId | None
    alternative: int = 0
    sender: int | None = None
    place: int = 0


class InternalEvent(NamedTuple):
    """Process `process` takes a step by itself."""

    process: int
    alternative: int = 0


class JointEvent(NamedTuple):
    """All processes take a step together."""

    alternative: int = 0


class FaultEvent(NamedTuple):
    """A fault: duplicate | lose a packet, or crash | restart `process`. A packet is the one at `place` of those in
    transit from `sender` to `process`; its duplicate is the youngest of its channel."""

    kind: str
    process: int
    sender: int | None = None
    place: int = 0


Event = SendEvent | ReceiveEvent | InternalEvent | JointEvent | FaultEvent
Schedule = tuple[Event, ...]
"""One interleaving, from the initial state on: enough to re-execute a run."""


@dataclass(frozen=True)
class Witness:
    """A shortest run found to a violation, and what is wrong at its end.

    `process` is where it shows; `message` is the offending message (delivered too early, held needlessly, or the
    subject of a missing or redundant fact); `before` is the message it should have waited for, where there is one.
    """

    schedule: Schedule
    explanation: str
    process: int | None = None
    message: MessageId | None = None
    before: MessageId | None = None
    loop: int | None = None
    """Where the run is a lasso: how many steps lead to the state that the rest of them returns to, for ever."""


class Judged(NamedTuple):
    """How much there was to judge in the runs explored.

    `sends`: distinct messages with the causal past of their senders; `deliveries`: each of them with a process that
    delivers it; `steps`: distinct process states, each with its causal past, to which a step led.
    """

    sends: int
    deliveries: int
    steps: int


class Sending(NamedTuple):
    """How far the algorithm lets the application send. None means undecided, for the reason in `stopped`.

    `allowed`: the most sends that the bound permits in one run; `reached`: the most that a run has; `blocked`: whether
    SendProgress is violated, as `explanation` describes.
    """

    allowed: int
    reached: int | None
    blocked: bool | None
    explanation: str | None = None
    stopped: str | None = None

    @property
    def warnings(self) -> list[str]:
        """The lines to print under the verdict."""
        found = []
        if self.blocked:
            found.append(f"a sender can be blocked for ever (SendProgress): {self.explanation}")
        elif self.blocked is None:
            found.append(
                f"the algorithm delays sends, and the search for a blocked sender is incomplete ({self.stopped}); "
                "`precede check --property SendProgress` decides it"
            )
        sends = f"{self.allowed} send{'s' * (self.allowed != 1)}"
        if self.reached is None:
            found.append(f"it is not known whether any run reaches {sends}")
        elif self.reached < self.allowed:
            found.append(f"no run reaches {sends}: the most in any run is {self.reached}")
        return found


@dataclass(frozen=True)
class PropertyResult:
    """The verdict on one property: holds | violated | incomplete | not applicable.

    `counts` holds named numbers of occurrences (null in JSON when the search ended before they were complete). `empty`:
    it is incomplete because nothing that it speaks of happened in any run (`coverage.settled`).
    """

    name: str
    verdict: str
    witness: Witness | None = None
    counts: dict[str, int | None] = field(default_factory=dict)
    note: str = ""
    empty: bool = False

    @property
    def trace_length(self) -> int | None:
        """The number of steps of the witness; None without one."""
        return len(self.witness.schedule) if self.witness else None


@dataclass(frozen=True)
class LabelCount:
    """How a labelled statement of the model behaved over all distinct calls.

    `fired`: calls that executed it; `changed`: executions that changed the variable it rewrites (None where it rewrites
    none): a pruning step prunes when this is not 0; `waited`: calls that it ended with None, the paper's wait.
    """

    label: str
    fired: int
    changed: int | None = None
    waited: int | None = None


@dataclass(frozen=True)
class Result:
    """The outcome of one exploration. Counts that were not computed are None.

    `distinct_states` and `transitions` count global states and steps between them (initial state not among the
    transitions); `local_states` distinct (process state, past) pairs reached; `packets` distinct packets that were in
    transit; `depth` the largest number of steps to a state. `orbits` counts the states kept where each stands for all
    that differ from it in the numbers of processes only; the other counts are of what they stand for.
    `omission_probability` is at most how likely it is that a state was taken for another and left out. `shortest` says
    that no run within the bound shows a violation in fewer steps than the counterexample that is given for it.
    """

    engine: str
    search: str
    model: str
    readings: dict[str, str]
    bounds: Bounds
    complete: bool
    stopped: str | None
    properties: tuple[PropertyResult, ...]
    distinct_states: int | None
    transitions: int | None
    depth: int | None
    local_states: int | None
    packets: int | None
    seconds: float
    peak_memory_bytes: int
    labels: tuple[LabelCount, ...] | None = None
    scenario: str | None = None
    pairs: int | None = None
    pasts: str | None = None
    orbits: int | None = None
    omission_probability: float | None = None
    shortest: bool = False
    notes: tuple[str, ...] = ()
    judged: Judged | None = None
    order: str = "causal"
    """What a model orders: `causal`, or `semantic` where only messages that depend on each other are ordered."""
    settings: tuple[str, ...] = ()
    """The parameters of the model that were set, such as K=5."""
    program: str | None = None
    """The command of the program that was checked; None for a model."""
    digest: str | None = None
    """The digest of the model's source (`loading.digest`)."""
    effort: int = 0
    """Of a closure of transmissions: about how many global states can be searched in the same time. Not in JSON."""
    exhaustive: bool = False
    """Whether every run was covered, even if a property is left undecided. Not in JSON."""
    refuses_sends: bool = False
    """Whether the model may have refused a send in the runs covered. Not in JSON."""
    sending: Sending | None = None
    """Blocked senders and unreached sends (`vacuity.add_sending`); None if they were not looked for."""

    def __post_init__(self) -> None:
        if any(p.witness is not None and p.witness.loop is not None for p in self.properties):
            object.__setattr__(self, "shortest", False)  # no search minimises a lasso

    @property
    def warnings(self) -> list[str]:
        """The reasons why the verdict may mean less than it seems to."""
        return self.sending.warnings if self.sending else []

    symmetry: str | None = None
    """With symmetry reduction: `verified` on every call, or `assumed` after a test of some calls."""

    @property
    def verdict(self) -> str:
        """A violation beats incomplete; `holds` only when the whole bound was explored.

        A property that is not applicable decides nothing; without any other one the verdict is `not applicable`.
        """
        verdicts = {p.verdict for p in self.properties} - {"not applicable"}
        if "violated" in verdicts:
            return "violated"
        if not verdicts:
            return "not applicable"
        return "holds" if self.complete and "incomplete" not in verdicts else "incomplete"

    @property
    def stop_reason(self) -> StopReason | None:
        """Why the search ended early; None if it did not."""
        return reason_of(self.stopped)

    @property
    def exit_code(self) -> int:
        """TLC's codes where it has one: 12 before 11 before 13, a violation before incomplete."""
        violated = {p.name: p for p in self.properties if p.verdict == "violated"}
        if violated.keys() - {"Delivery"}:
            return VIOLATED
        if violated:
            witness = violated["Delivery"].witness
            return UNFAIR_CYCLE if witness and witness.loop is not None else STUCK
        return HOLDS if self.verdict == "holds" else INCOMPLETE

    def _repr_html_(self) -> str:
        """The result in a notebook: its verdicts, and the page of its first counterexample."""
        return shown("result_in_notebook", self)

    def as_json(self) -> dict[str, Any]:
        """The versioned JSON object of `--json`; `checker.formats` describes its fields."""
        properties = {
            p.name: {
                "verdict": p.verdict,
                "trace_length": p.trace_length,
                "counts": p.counts,
                "explanation": p.witness.explanation if p.witness else None,
                "note": p.note or None,
            }
            for p in self.properties
        }
        labels = None if self.labels is None else [vars(count) for count in self.labels]
        return RESULT.document(
            engine=self.engine,
            search=self.search,
            complete=self.complete,
            stopped=self.stopped,
            model=self.model,
            program=self.program,
            readings=self.readings,
            settings=list(self.settings),
            digest=self.digest,
            bounds=self.bounds.as_json(),
            channel=self.bounds.channel,
            scenario=self.scenario,
            verdict=self.verdict,
            exit_code=self.exit_code,
            shortest=self.shortest,
            properties=properties,
            distinct_states=self.distinct_states,
            transitions=self.transitions,
            depth=self.depth,
            local_states=self.local_states,
            packets=self.packets,
            judged=None if self.judged is None else self.judged._asdict(),
            order=self.order,
            pairs=self.pairs,
            pasts=self.pasts,
            orbits=self.orbits,
            symmetry=self.symmetry,
            omission_probability=self.omission_probability,
            seconds=round(self.seconds, 3),
            peak_memory_bytes=self.peak_memory_bytes,
            labels=labels,
            notes=list(self.notes),
            sending=self.sending and self.sending._asdict(),
            warnings=self.warnings,
        )


class JobResult(ABC):
    """The base of the results of `tlc`, `audit`, `simulate` and `query`. As a string it is the command's output."""

    @abstractmethod
    def lines(self) -> Iterable[object]:
        """Return the text for people, as strings or rich text."""

    @abstractmethod
    def as_json(self) -> dict[str, Any]:
        """Return the versioned document of `--json`."""

    @property
    def exit_code(self) -> int:
        """The exit code of the command."""
        return HOLDS

    def __repr__(self) -> str:
        return "\n".join(map(str, self.lines()))
