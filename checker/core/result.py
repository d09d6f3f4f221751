"""Events, counterexamples and the result of a model-checking run, shared by all engines and output formats."""

__lazy_modules__ = ["precede.checker.support.formats"]

from collections.abc import Collection, Iterable
from dataclasses import dataclass, field, replace
from enum import Enum, auto
from typing import Any, NamedTuple, Self

from precede.checker.support.errors import ModelError
from precede.checker.support.formats import RESULT
from precede.checker.support.hooks import html_renderers
from precede.checker.support.progress import counted, join_with_and
from precede.checker.support.stop_reason import StopReason, reason_of
from precede.checker.support.verdicts import Verdict, combine_verdicts
from .bounds import Bounds, ReplicaBounds
from .causal_past import MessageId
from .departures import describe_departures
from .job_result import Judgement
from .property_records import CAUSAL_ORDER, DELIVERY, INTEGRITY, MINIMALITY, SEND_PROGRESS, violation_exit_code

ASSUMED_SYMMETRY = "assuming process symmetry"
ASSUMED_VARIABLES = "assuming that the program has no state outside the variables that were read"


class SendEvent(NamedTuple):
    """Process `process` sends its next message to `dests`; `alternative` selects among the model's steps."""

    process: int
    dests: frozenset[int]
    alternative: int = 0


class ReceiveEvent(NamedTuple):
    """Process `process` receives its copy of `message` (sender, number); None means a signal (control message).

    If that is ambiguous (with duplicates, or a model that is not direct), `sender` is the transmitting process and
    `place` the packet's index, from 0, among those in transit from there, in order of transmission.
    """

    process: int
    message: MessageId | None
    alternative: int = 0
    sender: int | None = None
    place: int = 0


class InternalEvent(NamedTuple):
    """Process `process` takes a spontaneous step."""

    process: int
    alternative: int = 0


class JointEvent(NamedTuple):
    """All processes take a step together."""

    alternative: int = 0


class FaultEvent(NamedTuple):
    """A fault: "duplicate" or "lose" a packet, or "crash" or "restart" `process`. The packet has index `place` among
    those in transit from `sender` to `process`; a duplicate joins the end of the channel. For a crash, `place` is a bit
    mask of the packets of the process's last step that it cuts off (--partial-sends)."""

    kind: str
    process: int
    sender: int | None = None
    place: int = 0


Event = SendEvent | ReceiveEvent | InternalEvent | JointEvent | FaultEvent
Schedule = tuple[Event, ...]
"""The events of one run from the initial state, enough to execute it again."""


@dataclass(frozen=True)
class Counterexample:
    """The shortest violating run that was found, with an explanation of the violation.

    `process` is where the violation occurs; `message` is the offending message (delivered too early, held needlessly,
    or the subject of a missing or redundant fact); `before` is the message that it should have waited for, if any.
    """

    schedule: Schedule
    explanation: str
    process: int | None = None
    message: MessageId | None = None
    before: MessageId | None = None
    loop: int | None = None
    """For a lasso: the number of steps before the loop that repeats for ever."""


def describe_unchecked(checked: Collection[str], defaults: Iterable[str]) -> list[str]:
    """Return a clause of a verdict that names those of the `defaults` that were not `checked`, if there are any."""
    names = [name for name in defaults if name not in checked]
    return [f"{join_with_and(names)} {'were' if names[1:] else 'was'} not checked"] if names else []


class Detail(str):
    """A note on how the engine worked. It does not limit the verdict, so it is printed only with --verbose."""


class RestrictionKind(Enum):
    """How a restriction limits a verdict."""

    SCOPE = auto()
    """Like a bound, it says which runs were searched: "timers that fire only when no packet is in transit"."""
    COVERAGE = auto()
    """Something was not tried or compared: "the search has one seed of random numbers". A violation stands anyway."""


class Restriction(NamedTuple):
    """A clause of a verdict, which says what the search has left out or assumed."""

    kind: RestrictionKind
    clause: str


class EventCounts(NamedTuple):
    """Counts of the events in the explored runs, used to detect vacuous verdicts.

    `sends`: distinct messages with the causal past of their senders; `deliveries`: pairs of such a message and a
    process that delivers it; `steps`: distinct process states, each with its causal past, to which a step led.
    """

    sends: int
    deliveries: int
    steps: int


class SendingReport(NamedTuple):
    """Whether the algorithm blocks the application's sends. None means undecided, for the reason in `stopped`.

    `allowed`: the most sends that the bound permits in one run; `reached`: the most sends in any run; `blocked`:
    whether SendProgress is violated, as `explanation` describes.
    """

    allowed: int
    reached: int | None
    blocked: bool | None
    explanation: str | None = None
    stopped: str | None = None

    @property
    def warnings(self) -> list[str]:
        """A line to print under the verdict, if no run may have all the sends that the bound allows."""
        sends = counted(self.allowed, "send")
        if self.reached is None:
            return [f"it is not known whether any run reaches {sends}"]
        return [f"no run reaches {sends}: the most in any run is {self.reached}"] if self.reached < self.allowed else []


@dataclass(frozen=True)
class PropertyResult:
    """The verdict on one property: "holds", "violated", "incomplete" or "not applicable".

    `witness` is the counterexample. `counts` holds named counters (None if the search ended before they were complete).
    `empty` marks a verdict that is incomplete because it would be vacuous (`downgrade_vacuous`). `evaluated` counts
    the instances on which the property was evaluated, such as packets or deliveries; None if they were not counted.
    """

    name: str
    verdict: str
    witness: Counterexample | None = None
    counts: dict[str, int | None] = field(default_factory=dict)
    note: str = ""
    empty: bool = False
    evaluated: int | None = None
    violated_parts: tuple[str, ...] = field(default=(), compare=False)
    """For Minimality, which can be violated in four ways: those that the `note` describes. Not in JSON."""
    restriction: str | None = None
    """A clause on the runs that a "holds" says nothing about. In JSON it is among the result's `restrictions`."""

    @property
    def is_lasso(self) -> bool:
        """Whether there is a counterexample that ends in a loop."""
        return self.witness is not None and self.witness.loop is not None

    @property
    def trace_length(self) -> int | None:
        """The number of steps of the counterexample; None without one."""
        return len(self.witness.schedule) if self.witness else None


NO_FACTS_RESULT = PropertyResult(
    MINIMALITY.name,
    Verdict.NOT_APPLICABLE,
    note="the model states no facts, so its information cannot be compared with what is required",
)


@dataclass(frozen=True)
class LabelCount:
    """Coverage counts of one labelled statement of the model, over all distinct calls.

    `fired`: calls that executed it; `changed`: executions that changed the variable it updates (None if it updates
    none), so non-zero if a pruning step ever prunes; `waited`: calls in which it returned None, the paper's "wait".
    """

    label: str
    fired: int
    changed: int | None = None
    waited: int | None = None


@dataclass(frozen=True)
class InheritedLabelCount(LabelCount):
    """A labelled statement in the file of a base class. Its calls are not counted: `fired` is 1 if it ever ran."""

    is_model_file_labelled: bool = False
    """Whether the model's own file has any label, if only in another class. It then has counts, perhaps none."""


@dataclass(frozen=True)
class Result(Judgement):
    """The result of one model-checking run. Counts that were not computed are None.

    `distinct_states` and `transitions` count global states and the steps between them; `local_states` distinct pairs of
    process state and causal past; `packets` distinct packets in transit; `depth` the steps to the farthest state. With
    symmetry reduction, `orbits` counts the stored representatives, and the other counts refer to the unreduced space.
    `omission_probability` bounds the probability that a fingerprint collision hid a state. `shortest` says that no run
    within the bound violates a property in fewer steps than its reported counterexample.
    """

    engine: str
    search: str
    """The order of the search, such as "bfs"."""
    model: str
    readings: dict[str, str]
    """The selected interpretation of each ambiguous step of the model's paper, such as {"KS-2": "b"}."""
    bounds: Bounds
    complete: bool
    """Whether the search has covered all runs within the bounds, as "holds" requires."""
    stopped: str | None
    """Why the search ended early; None if it did not."""
    properties: tuple[PropertyResult, ...]
    distinct_states: int | None
    transitions: int | None
    depth: int | None
    local_states: int | None
    packets: int | None
    seconds: float
    peak_memory_bytes: int
    labels: tuple[LabelCount, ...] | None = None
    """How often each statement ran that a comment labels with its step number in the paper."""
    scenario: str | None = None
    """The name of the script of sends to which the runs were restricted."""
    pairs: int | None = None
    """For histories: the number of pairs of a process state and a packet that can meet."""
    pasts: str | None = None
    """For histories: "full" if causal pasts were stored exactly, "light" if with fewer details."""
    orbits: int | None = None
    omission_probability: float | None = None
    shortest: bool = False
    notes: tuple[str, ...] = ()
    judged: EventCounts | None = None
    """The numbers of events on which the properties were checked."""
    order: str = "causal"
    """The order that the model enforces: "causal", or "semantic" if only dependent messages are ordered."""
    settings: tuple[str, ...] = ()
    """The parameters of the model that were set, such as K=5."""
    check_defaults: tuple[str, ...] = ()
    """Those of the settings and readings that precede chose, as options such as "--set K=3"."""
    program: str | None = None
    """The command of the program that was checked; None for a model."""
    digest: str | None = None
    """The digest of the model's code (`loading.digest`)."""
    exhaustive: bool = False
    """Whether every run was covered, even if a property is left undecided. Not in JSON."""
    refuses_sends: bool = False
    """Whether the model may have refused a send in the runs covered. Not in JSON."""
    sending: SendingReport | None = None
    """Blocked senders and unreached sends (`add_sending_report`); None if they were not checked."""
    symmetry: str | None = None
    """With symmetry reduction: `established` from the source, `verified` on every call, or `assumed` after some."""
    recorded_restrictions: tuple[Restriction, ...] = ()
    """The restrictions that the search has reported. `restrictions` adds those that follow from other fields."""
    recorded_warnings: tuple[str, ...] = ()
    """The warnings that the search has reported, such as an uncontrolled clock. `warnings` adds the others."""
    completed: Result | None = None
    """After a limit or Ctrl-C: the result for the largest smaller number of sends that was explored in full."""
    auto_stopped: str | None = None
    """With `--sends auto`: why no larger bound was completed."""
    reduced: bool = False
    """Whether `distinct_states`, `transitions` and `depth` are those of a search with partial-order reduction."""
    read_states: int | None = None
    """If the verdict assumes that a program's variables are all its state: in how many states they were read."""

    def __post_init__(self) -> None:
        """Reset `shortest` if any counterexample is a lasso."""
        if any(p.is_lasso for p in self.properties):
            object.__setattr__(self, "shortest", False)  # no search minimises a lasso

    @property
    def warnings(self) -> list[str]:
        """The lines below the verdict, each about a possible problem, such as a clock that was not controlled."""
        sending = None if self.verdict == Verdict.VIOLATED else self.sending
        return [*self.recorded_warnings, *(sending.warnings if sending else ())]

    @property
    def restrictions(self) -> list[str]:
        """The clauses of the verdict on what the search has left out or assumed, apart from its bounds."""
        return [*self.describe_scope(), *self.describe_coverage()]

    def with_restrictions(self, kind: RestrictionKind, clauses: Iterable[str]) -> Self:
        """Return a copy whose recorded restrictions of this kind are `clauses`."""
        others = [restriction for restriction in self.recorded_restrictions if restriction.kind != kind]
        return replace(self, recorded_restrictions=(*others, *(Restriction(kind, clause) for clause in clauses)))

    def list_recorded(self, kind: RestrictionKind) -> list[str]:
        """Return the clauses of the recorded restrictions of one kind."""
        return [restriction.clause for restriction in self.recorded_restrictions if restriction.kind == kind]

    def describe_scope(self) -> list[str]:
        """Return the restrictions that say which runs were searched. Every verdict states them with its bounds."""
        clauses = self.list_recorded(RestrictionKind.SCOPE)
        if self.symmetry == "assumed":
            clauses.append(ASSUMED_SYMMETRY)
        if self.read_states is not None:
            clauses.append(ASSUMED_VARIABLES)
        return clauses

    def describe_coverage(self) -> list[str]:
        """Return the restrictions that say what was not tried or checked. They end the sentence of the verdict."""
        if self.verdict == Verdict.VIOLATED:  # a counterexample stands, whatever else was left out
            return []
        clauses = self.list_recorded(RestrictionKind.COVERAGE) + self.describe_endless_runs()
        if self.verdict == Verdict.HOLDS:
            clauses += self.describe_unexecuted()
            clauses += describe_unchecked([p.name for p in self.properties], self.list_defaults())
        return clauses

    def list_defaults(self) -> list[str]:
        """Return the properties that "holds" is taken to cover. SendProgress matters only if a send was refused."""
        if isinstance(self.bounds, ReplicaBounds):
            return ["Convergence"]
        return [CAUSAL_ORDER.name, DELIVERY.name, INTEGRITY.name, *([SEND_PROGRESS.name] if self.refuses_sends else [])]

    def describe_endless_runs(self) -> list[str]:
        """Return a clause for each property that holds at the end of every run, although some runs have no end."""
        return [p.restriction for p in self.properties if p.restriction and p.verdict == Verdict.HOLDS]

    def describe_unexecuted(self) -> list[str]:
        """Return a clause that counts the `unexecuted_steps`, if there are any."""
        count = len(self.unexecuted_steps)
        verb = "was" if count == 1 else "were"
        return [f"{counted(count, 'step')} of the model {verb} never executed"] if count else []

    @property
    def counted_labels(self) -> list[LabelCount] | None:
        """The labels of the model's own file, whose calls were counted; None if that file has no labels."""
        inherited = [count for count in self.labels or () if isinstance(count, InheritedLabelCount)]
        if self.labels is None or not all(count.is_model_file_labelled for count in inherited):
            return None
        return [count for count in self.labels if not isinstance(count, InheritedLabelCount)]

    @property
    def unexecuted_steps(self) -> list[str]:
        """The labels of the steps that no explored run executed. The verdict says nothing about these steps."""
        return [count.label for count in self.labels or () if not count.fired]

    @property
    def departures(self) -> list[str]:
        """A sentence for each selected reading that repairs or omits what the algorithm's source prints."""
        return describe_departures(self.model, self.readings)

    @property
    def verdict(self) -> Verdict:
        """The overall verdict, from those on the properties (`combine_verdicts`)."""
        return combine_verdicts((p.verdict for p in self.properties), self.complete)

    @property
    def stop_reason(self) -> StopReason | None:
        """Why the search ended early; None if it did not."""
        return reason_of(self.stopped)

    @property
    def failure_codes(self) -> list[int]:
        """As in TLC: 12 for safety, 11 for a stuck run, 13 for a cycle."""
        violated = [p for p in self.properties if p.verdict == Verdict.VIOLATED]
        # A program that fails has a counterexample, but its code is that of a model that raises.
        if self.program is not None and any(p.name == "NoFailure" for p in violated):
            return [ModelError.exit_code]
        return [violation_exit_code(p.name, p.is_lasso) for p in violated]

    def _repr_html_(self) -> str:
        return html_renderers[-1](self)

    def summarize(self) -> dict[str, Any]:
        """Return the number of sends, the verdicts and the warnings, as in the JSON field `completed`."""
        verdicts = {p.name: p.verdict for p in self.properties}
        read = {} if self.read_states is None else {"read_states": self.read_states}
        summary = {"sends": self.bounds.sends, "verdict": self.verdict, "properties": verdicts}
        return {**summary, "warnings": self.warnings, **read}

    def as_json(self) -> dict[str, Any]:
        """Return the versioned JSON object of `--json`; the package `formats` describes its fields."""
        properties = {
            p.name: {
                "verdict": p.verdict,
                "trace_length": p.trace_length,
                "counts": p.counts,
                "explanation": p.witness.explanation if p.witness else None,
                "note": p.note or None,
                "evaluated": p.evaluated,
                "skipped": 0,
            }
            for p in self.properties
        }
        labels = None if self.counted_labels is None else [vars(count) for count in self.counted_labels]
        return RESULT.document_from(
            self,
            completed=self.completed and self.completed.summarize(),
            beyond=None,
            bounds=self.bounds.as_json(),
            channel=self.bounds.channel,
            properties=properties,
            judged=None if self.judged is None else self.judged._asdict(),
            seconds=round(self.seconds, 3),
            labels=labels,
            unexecuted_steps=None if self.labels is None else self.unexecuted_steps,
            sending=self.sending and self.sending._asdict(),
        )
