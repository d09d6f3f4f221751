"""The data classes of a trace: one recorded run, with its parameters, every step, every state, and the violation.

A trace holds no object of the model: states and packet contents are `Value`s, encoded as JSON data. So the same classes
serve for runs of a model, of a program, of replicas (each state is then a view), and for excerpts of logs.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from typing import NamedTuple

from precede.checker.support.errors import UsageError
from precede.checker.support.hooks import html_renderers
from precede.checker.support.progress import counted
from precede.models import Message
from precede.models.catalog import CATALOG
from ..bounds import Bounds, ReplicaBounds
from ..causal_past import MessageId
from ..external import NO_FAILURE, Recording
from ..property_records import SEND_PROGRESS, find_culprit
from ..property_records.record import Culprit
from ..result import Event, FaultEvent, JointEvent, Schedule
from ..semantics.event_text import NO_NAMES, DisplayNames, describe, event_kind
from .explanation_data import Listing, LostDependency, Reason
from .failure import Failure
from .plan import Plan
from .replica_errors import is_comparison, is_panic
from .value_changes import diff_values, diff_views
from .values import Value, format_value, stored_classes

MAX_STEPS = 5000
"""The maximum length of a trace. The causal pasts of a run grow with the square of its length."""

LOG_SOURCE = "precede audit"
"""The `source` of a trace that is an excerpt of an audited log."""
BEYOND_SOURCE = "precede check, beyond its bound"
"""The source of a sampled run that lies outside the bound within which its model holds."""
COMPARE_SOURCE = "precede compare"
"""The `source` of a trace in which two models take the same steps."""
TLA_SOURCE = "a TLA+ model checker"
"""The `source` of a trace that has just the messages of a TLA+ run, for diagrams."""

Delivery = tuple[MessageId, int]
"""(message, process)."""


@dataclass(frozen=True)
class TracePacket:
    """A packet that a step transmitted, or a signal (control message) if `message` is None.

    `number` counts the packets of the run from 1, in order of transmission. `units` and `bytes` are its sizes, if the
    model defines them. `met` says that the same step also received it, as in a rendezvous. `carries` are the messages
    inside its control information. `inferred` occurs only in the diagram of a TLA+ run, and is not stored: the states
    do not show the packet's receipt or, if it is lost, show only that it is gone.
    """

    number: int
    sender: int
    to: int
    message: MessageId | None
    control: Value
    units: int | None = None
    bytes: int | None = None
    met: bool = False
    carries: tuple[MessageId, ...] = ()
    inferred: bool = False


class Waiting(NamedTuple):
    """A packet that its receiver refuses for now: its number, its message (None for a signal), and the receiver."""

    packet: int
    message: MessageId | None
    at: int


@dataclass(frozen=True)
class TraceState:
    """The complete new state of a process that took part in a step; None if the process is down."""

    process: int
    state: Value
    down: bool = False


@dataclass(frozen=True)
class TraceStep:
    """One step. `message` was sent, or is carried by the packet number `taken` (received, duplicated or lost).

    `called` is the model's name for an internal or joint step. After the step, `waiting` are the packets that their
    receivers refuse, and `held` the messages that have arrived at a process but are not delivered there. `cut` has the
    numbers of the packets that a crash cuts off. If `atomic`, the messages are delivered as a set.
    """

    event: Event
    message: Message | None = None
    taken: int | None = None
    called: str = ""
    packets: tuple[TracePacket, ...] = ()
    delivered: tuple[Delivery, ...] = ()
    waiting: tuple[Waiting, ...] = ()
    held: tuple[Delivery, ...] = ()
    states: tuple[TraceState, ...] = ()
    cut: tuple[int, ...] = ()
    atomic: bool = False

    @property
    def kind(self) -> str:
        """send | receive | internal | joint | duplicate | lose | crash | restart."""
        return event_kind(self.event)

    @property
    def process(self) -> int | None:
        """The acting process, or the destination of a lost or duplicated packet; None for a joint step."""
        return None if isinstance(self.event, JointEvent) else self.event.process

    @property
    def processes(self) -> tuple[int, ...]:
        """The processes that the step involves."""
        changed = {state.process for state in self.states}
        return tuple(sorted(changed if self.process is None else changed | {self.process}))

    @property
    def id(self) -> MessageId | None:
        """The id of the message sent, received, duplicated or lost."""
        return None if self.message is None else (self.message.sender, self.message.number)

    @property
    def is_send(self) -> bool:
        """Whether the step is a send."""
        return self.kind == "send"

    @property
    def alternative(self) -> int:
        """The index, from 0, of this step among the alternatives that the model returned; 0 for a fault."""
        return 0 if isinstance(self.event, FaultEvent) else self.event.alternative

    @property
    def label(self) -> str:
        """A description such as "send 1.2 to 2,3" or "receive 1.2 at 3"; 1.2 is the second message of process 1."""
        return describe(self.event, self.message, self.called)


class FailingStep(NamedTuple):
    """A step in which the model raises an exception: its label, the message that it receives, and its process.

    `event` is enough to take the step again. Traces before 0.11 lack it.
    """

    label: str
    message: MessageId | None = None
    process: int | None = None
    event: Event | None = None


@dataclass(frozen=True)
class Violation:
    """The violated property with an explanation.

    `process` is where it is violated, `message` the offending message, and `before` the one that this should have
    waited for. If the run repeats for ever, `loop` is the number of steps before the repeated part. `step` is the
    number of the violating step if the run continues after it; None if it is the last step.

    The last three fields hold as values what the explanation says in words.
    """

    property: str
    explanation: str
    process: int | None = None
    message: MessageId | None = None
    before: MessageId | None = None
    loop: int | None = None
    step: int | None = None
    failing_step: FailingStep | None = field(default=None, compare=False)
    replica_error: str | None = field(default=None, compare=False)
    about_last_step: bool | None = field(default=None, compare=False)


class Example(NamedTuple):
    """The `question` of `--possible` that is true at the end of a run, and a sentence that says where."""

    question: str
    explanation: str


@dataclass(frozen=True)
class Trace:
    """One complete run, enough to replay it, check it again and print any of its states.

    `settings` are the model's encoded parameters; `scenario` is the name and text of the script, if any. `initial`
    holds the initial state of every process, process 1 first. `digest` is the hash of the model's source at the time of
    recording, or None. `names` are the display names from the log or the scenario.
    """

    tool: str
    """The name and version of the tool that wrote the trace."""
    source: str
    """What produced the run, such as "precede check"."""
    model: str
    """The model as the user named it: "ks", "ks@oldest" (with a wrapper), or "path/to/file.py:Class"."""
    title: str
    readings: dict[str, str]
    """The selected interpretation of each ambiguous step of the paper: id -> variant letter."""
    bounds: Bounds
    scenario: tuple[str, str] | None
    violation: Violation | None
    initial: tuple[Value, ...]
    steps: tuple[TraceStep, ...]
    settings: Mapping[str, Value] = field(default_factory=dict)
    digest: str | None = None
    names: DisplayNames = NO_NAMES
    program: Recording | None = None
    """The command and the replies, if this is a run of an external program."""
    compared: tuple[int, ...] = ()
    """The two replicas whose views violate Convergence."""
    reasons: tuple[Reason, ...] = field(default=(), compare=False)
    """For a user's model: why messages are stuck, or were delivered wrongly."""
    removed_step: str | None = field(default=None, compare=False)
    """The label of the step that `precede ablate` has removed from the model."""
    sides: tuple[str, str] | None = field(default=None, compare=False)
    """The names of the two models of `precede compare`."""
    lost_dependency: LostDependency | None = field(default=None, compare=False)
    """For a user's model that violates causal order: the step that experiments have singled out, if any."""
    listing: Listing | None = field(default=None, compare=False)
    """For a counterexample of a user's model: its source, and what each step ran. Older traces lack it."""
    explanation_error: str | None = field(default=None, compare=False)
    """The exception that kept precede from finding `reasons`, `lost_dependency` and `listing`, if any."""
    failure: Failure | None = field(default=None, compare=False)
    """The error of the model or of a property with which the run ends, if any. Traces before 0.11 lack it."""
    example: Example | None = None
    """What the run shows to be possible, if it answers a question. It then has no `violation`."""
    plan: Plan | None = None
    """The phases of a long sampled run."""
    whole_steps: int | None = None
    """If the trace is only an excerpt of the run of its `plan`: the steps of that run."""

    @property
    def is_excerpt(self) -> bool:
        """Whether most steps are left out. A joint step stands for each stretch of them."""
        return self.whole_steps is not None

    @property
    def is_ablated(self) -> bool:
        """Whether this is a run of a model with a step removed."""
        return self.removed_step is not None

    @property
    def is_of_built_in(self) -> bool:
        """Whether this is a run of a model that comes with precede."""
        return self.model.partition("@")[0] in CATALOG and not self.is_of_log and self.program is None

    @property
    def first_index(self) -> int:
        """The index of the first item of a sequence: 1 in a built-in model, as in its paper; else 0, as in Python."""
        return 1 if self.is_of_built_in else 0

    @property
    def wrong_delivery(self) -> Delivery | None:
        """The delivery that is the violation, if it is one."""
        violation = self.violation
        if violation is None or not self.steps:
            return None
        if find_culprit(violation.property) not in (Culprit.EARLY_DELIVERY, Culprit.DELIVERY):
            return None
        delivered = self.steps[self.violated_after - 1].delivered
        named = [copy for copy in delivered if copy == (violation.message, violation.process)]
        # If the violation does not name one of the step's deliveries, there must be only one to choose from.
        choices = set(named or delivered)
        return choices.pop() if len(choices) == 1 else None

    @property
    def is_of_replicas(self) -> bool:
        """Whether this is a run of replicas: its states are views, its messages updates, and it has no deliveries."""
        return isinstance(self.bounds, ReplicaBounds)

    @property
    def is_of_log(self) -> bool:
        """Whether the run is an excerpt of a log or a TLA+ run: it has no model, states or bounds of its own."""
        return self.source in (LOG_SOURCE, TLA_SOURCE)

    def require_all_steps(self) -> None:
        """Raise UsageError if the trace is an excerpt."""
        if self.is_excerpt:
            raise UsageError(
                f"this needs every step, but the trace is an excerpt of a run of {self.whole_steps:,} steps"
            )

    def count_steps(self) -> int:
        """Count the steps of the whole run."""
        return len(self.steps) if self.whole_steps is None else self.whole_steps

    def count_sends(self) -> int:
        """Count the sends of the whole run, with one in which the model fails."""
        if self.is_excerpt:  # its bound has room for a refused send
            return self.bounds.sends - (self.property_label == SEND_PROGRESS.name)
        fails_in_send = self.failing_step is not None and self.failing_step.label.startswith("send")
        return sum(step.is_send for step in self.steps) + fails_in_send

    def describe_size(self) -> str:
        """Return a phrase such as "3 processes and 256 sends"."""
        return f"{self.bounds.processes} processes and {counted(self.count_sends(), 'send')}"

    def stored_classes(self) -> frozenset[str]:
        """Return the class names that the values of the trace carry. A replay encodes its values with these."""
        states = [state.state for step in self.steps for state in step.states]
        return stored_classes([*self.initial, *states, *(p.control for step in self.steps for p in step.packets)])

    def label(self, step: TraceStep) -> str:
        """Describe a step using the trace's display names: "send order 17 to billing,mail"."""
        if self.is_of_replicas and step.is_send:
            return f"{self.names.process(step.processes[0])}: {self.names.message(step.id)}"
        return describe(step.event, step.message, step.called, self.names)

    @property
    def schedule(self) -> Schedule:
        """The events of the run, enough to execute it again."""
        return tuple(step.event for step in self.steps)

    @property
    def loop(self) -> int | None:
        """For a lasso, the number of steps before the loop that repeats for ever; None for a finite run."""
        return self.violation.loop if self.violation else None

    @property
    def violated_after(self) -> int:
        """The number of steps up to the violation: all of them, unless the run continued after it."""
        return len(self.steps) if self.violation is None or self.violation.step is None else self.violation.step

    @property
    def ends_in_program_failure(self) -> bool:
        """Whether the last step is the one in which an external program fails."""
        if self.violation is None or self.program is None or self.is_of_replicas or not self.steps:
            return False
        is_last = self.violated_after == len(self.steps)
        return is_last and self.violation.property == NO_FAILURE and self.violation.process is not None

    @property
    def failing_step(self) -> FailingStep | None:
        """The step after the last one, if the model raises an exception in it. It has no outcome to record."""
        return self.violation.failing_step if self.violation else None

    @property
    def failing_next_step(self) -> str | None:
        """The `failing_step` as text: "step 3: receive 1.2 at 2"."""
        step = self.failing_step
        return None if step is None else f"step {len(self.steps) + 1}: {step.label}"

    @property
    def failing_place(self) -> tuple[MessageId | None, int | None]:
        """The message that the `failing_step` receives and its process, as far as they are known."""
        step = self.failing_step
        return (None, None) if step is None else (step.message, step.process)

    @property
    def replica_error(self) -> str:
        """The error with which a replica fails, such as "KeyError: 1"; "" if none fails."""
        return (self.violation.replica_error or "") if self.violation else ""

    @property
    def property_label(self) -> str:
        """The violated property as reports name it; "" if there is none.

        A wrong result violates NoFailure only because the replica's check reports it by an exception.
        """
        if is_comparison(self.replica_error) and not is_panic(self.replica_error):
            return "the replica's own check"
        return self.violation.property if self.violation else ""

    @property
    def is_about_last_step(self) -> bool:
        """Whether the violated property of replicas compares the views before and after the last step."""
        return self.violation is not None and bool(self.violation.about_last_step)

    def without_waits_of_failure(self) -> Trace:
        """Return the trace as it is to be shown. A program that has failed takes no more packets. That is no decision
        of its algorithm, so its last step is shown with no new waiting or held messages."""
        if not self.ends_in_program_failure:
            return self
        *earlier, last = self.steps
        waited, held = (earlier[-1].waiting, earlier[-1].held) if earlier else ((), ())
        last = replace(last, waiting=tuple(one for one in last.waiting if one in waited), held=held)
        return replace(self, steps=(*earlier, last))

    def _repr_html_(self) -> str:
        return html_renderers[-1](self)

    def list_changes(self, number: int, new: TraceState) -> list[tuple[str, str]]:
        """Return (field, description) for each change by which step `number` (from 0) leads to the state `new`."""
        old = self.state_before(number, new.process)
        if self.is_of_replicas and new.state == {"error": self.replica_error}:  # a failed step has no view
            return [("error", format_value(self.replica_error))]
        return diff_views(old, new.state) if self.is_of_replicas else diff_values(old, new.state, self.first_index)

    def state_before(self, number: int, process: int) -> Value:
        """Return the state of a process just before step `number` (counted from 0)."""
        for index in range(number - 1, -1, -1):
            for new in self.steps[index].states:
                if new.process == process:
                    return new.state
        return self.initial[process - 1]
