"""What an algorithm is: functions from a state and an event to a step.

A model says what one process does when its application sends and when a packet is offered to it. It knows
nothing of channels, of other processes' states, of the causal past or of the checker.

States and control information are ordinary Python values: numbers, strings, tuples, lists, dicts, sets and objects.
Each call gets its own copy of the state and may change it in place; only a returned step takes effect. A packet is a
snapshot taken when the step is returned.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Sequence
from dataclasses import Field, dataclass, field, fields
from typing import TYPE_CHECKING, Any, ClassVar, Literal, NamedTuple

State = Any
Fact = tuple[tuple[int, int], int]
"""((sender, number), destination): the destination must still get that message."""
Load = Literal["unicast", "multicast", "broadcast", "groups"]
Channel = Literal["unordered", "fifo", "fifo-delivery", "fifo-arrival", "rendezvous"]
SelfMessages = Literal["forbidden", "network", "at-send"]


class Message(NamedTuple):
    """An application message. Its identity is (sender, number).

    Attributes:
        sender: The process that sends it. Processes are numbered from 1.
        number: 1 for the sender's first message, 2 for its second, and so on.
        dests: The processes that must deliver it.
    """

    sender: int
    number: int
    dests: frozenset[int]


class Packet(NamedTuple):
    """The copy of a message addressed to one destination, with its control information, while in transit.

    Attributes:
        sender: The process that transmits it: the message's sender, or a process that passes the message on.
        to: The process that receives it.
        message: The application's message.
        control: Any value. The packet also carries every Message inside it, which the receiver may deliver or pass on.
    """

    sender: int
    to: int
    message: Message
    control: Any


class Signal(NamedTuple):
    """A packet of the protocol itself, such as an acknowledgement, a token or a batch. Its receipt does not order
    messages (SA-12a).

    Attributes:
        sender: The process that transmits it.
        to: The process that receives it.
        control: Any value. The signal carries every Message inside it, which the receiver may deliver or pass on.
    """

    sender: int
    to: int
    control: Any


class Step(NamedTuple):
    """What a process does in one atomic step.

    Attributes:
        state: The new state of the process.
        packets: The packets and signals that it transmits, as a list or a tuple.
        delivered: The messages that it delivers: a list or a tuple in that order, a set atomically.
        depends_on: Only for `Model.semantic`: the latest earlier event of this process on which this event depends,
            counted from 1, or 0 for none. The application chooses it, so give one alternative for each choice.
        name: What an internal step is called in a trace, such as "pass the token to 2".
    """

    state: State
    packets: Sequence[Packet | Signal] = ()
    delivered: Collection[Message] = ()
    depends_on: int | None = None
    name: str = ""


class Joint(NamedTuple):
    """A step of all processes at once, such as a change of the view.

    Attributes:
        name: What the step is called in a trace.
        states: The new state of every process, that of process 1 first.
    """

    name: str
    states: tuple[State, ...] | Any


def _document_fields(*classes: type) -> None:
    """Give each field its text from the docstring of its class, which `help` shows in place of "Alias for field"."""
    for cls in classes:
        attributes = (cls.__doc__ or "").partition("Attributes:")[2]
        for _, name, text in re.findall(r"^( +)(\w+): (.*(?:\n\1 +.*)*)", attributes, re.MULTILINE):
            getattr(cls, name).__doc__ = " ".join(text.split())


_document_fields(Message, Packet, Signal, Step, Joint)

Steps = Step | Iterable[Step] | None
"""One step, several alternatives, or None: sending is not enabled, or the paper's "wait until" does not hold yet."""


@dataclass(frozen=True)
class Reading:
    """A place where the source can be read in more than one way (`id` is the name of the question)."""

    id: str
    question: str
    variants: dict[str, str]


@dataclass(frozen=True)
class Parameter:
    """A number that the algorithm leaves open, such as a threshold."""

    description: str


Sets = tuple[frozenset[int], ...]
"""Sets of processes: groups or zones."""


def parameter(default: int | Sets, description: str) -> Any:
    """A field of a model that the user may set (`--set name=value`): a whole number, or sets of processes."""
    return field(default=default, metadata={"parameter": Parameter(description)})


def reading(id: str, question: str, default: str, **variants: str) -> Any:
    """A field of a model that selects one reading: its value is the letter of the variant."""
    return field(default=default, metadata={"reading": Reading(id, question, variants)})


@dataclass(frozen=True)
class Model:
    """Base of all models: a frozen, hashable description of one algorithm.

    A subclass defines `start`, `send` and `receive`. Their results depend only on their arguments. Minimality is judged
    on `state_facts` and `packet_facts`; without them it is "not applicable".

    It may also define the hooks `optional`, `recover` and `peer_crashed`. A method of such a name that the model uses
    itself is taken for a helper, unless the class lists its hooks: `hooks = ("recover",)`.

    Attributes:
        load: The widest destinations that the algorithm is made for: "unicast", "multicast", "broadcast" or "groups".
        channel: The weakest channel that it is made for: "unordered", "fifo", "fifo-delivery", "fifo-arrival" or
            "rendezvous".
        self_messages: The default of --self. With "network" or "at-send", a broadcast includes its sender, as in most
            textbooks.
        direct: True if `send` transmits one packet to each destination, and `receive` delivers its message at once.
            The only other steps allowed are the internal events of a semantic order. Set it to False if the model has
            signals, buffers, relays, joint steps or other internal steps.
        semantic: Whether only messages that depend on each other are ordered (Gambhire-Kshemkalyani). Every Step then
            says what it `depends_on`.
        claims: The names of the properties that the paper claims. precede checks these unless the user names others.
            It adds CausalOrder to the claims of a built-in model, also where a subclass inherits them.
        waives: Those of Integrity and SendProgress that the algorithm does not promise. precede checks both beside
            the claims, unless they are listed here.
        title: One line that names the algorithm, for `precede list`.
        source: Where it is published.
        status: How we know it: "read in full"; "found" in public text or code; or "reconstructed" from other authors'
            summaries.
        assumes: What it assumes of the system, in words.
        size: The size of the control information of one packet, as a formula.
    """

    title: ClassVar[str] = ""
    source: ClassVar[str] = ""
    status: ClassVar[str] = ""
    assumes: ClassVar[str] = "reliable, asynchronous channels"
    load: ClassVar[Load] = "multicast"
    size: ClassVar[str] = ""
    claims: ClassVar[tuple[str, ...]] = ("CausalOrder", "Delivery")
    waives: ClassVar[tuple[str, ...]] = ()
    channel: ClassVar[Channel] = "unordered"
    self_messages: ClassVar[SelfMessages] = "forbidden"
    direct: ClassVar[bool] = True
    semantic: ClassVar[bool] = False

    @property
    def self_addressed(self) -> bool:
        """Whether messages may be addressed to their own sender, when the system allows it."""
        return True

    @property
    def own_copy_modes(self) -> tuple[str, ...]:
        """How its own copy may come to a sender (--self): through the network, at the send, or both."""
        return ("network", "at-send") if self.self_addressed else ()

    def for_losses(self, losses: int) -> Model:
        """The model to check when up to `losses` packets are lost (--lose). A model that retransmits only a limited
        number of times, to keep its states finite, raises that limit here."""
        return self

    def start(self, me: int, processes: int) -> State:
        """The initial state of process `me` of 1..processes."""
        raise NotImplementedError

    def send(self, state: Any, message: Message) -> Steps:
        """The step in which the process sends `message`, with one packet for each destination."""
        raise NotImplementedError

    def receive(self, state: Any, packet: Packet) -> Steps:
        """The step in which the process takes `packet`; None while the delivery condition does not hold."""
        raise NotImplementedError

    def signal(self, state: Any, signal: Signal) -> Steps:
        """The step in which the process takes a packet of the protocol itself; None while it has to wait."""
        raise NotImplementedError

    def internal(self, state: Any) -> Steps:
        """The steps that the process may take by itself now, each with a `name`."""
        return None

    def joint(self, states: tuple[Any, ...]) -> Iterable[Joint]:
        """The steps that all processes may take together now; process 1 first in `states`."""
        return ()

    if TYPE_CHECKING:  # the hooks have no defaults, which could hide the helpers of a model's other base classes

        def optional(self, state: Any) -> Steps:
            """Like `internal`, but fairness does not force these steps: a link may come up, a timeout may fire."""

        def recover(self, state: Any) -> State:
            """The state in which the process restarts if it crashes in `state`. Its message numbers then go on."""

        def peer_crashed(self, state: Any, process: int) -> Steps:
            """The step in which a perfect failure detector reports the crash of `process`; None to be told later."""

    def state_facts(self, state: Any) -> frozenset[Fact]:
        """All facts "d must still get message m" that `state` holds, explicitly or implicitly."""
        raise NotImplementedError

    def packet_facts(self, packet: Packet) -> frozenset[Fact]:
        """All facts "d must still get message m" that the packet carries about messages other than its own."""
        raise NotImplementedError

    def control_units(self, packet: Packet) -> int:
        """The size of the packet's control information in the paper's own unit."""
        raise NotImplementedError

    def control_bytes(self, packet: Packet) -> int:
        """The same size in bytes, counted as by Jang et al.: 4 for a counter and 2 for a process id."""
        raise NotImplementedError

    def signal_units(self, signal: Signal) -> int:
        """The size of a packet of the protocol itself in the paper's own unit."""
        raise NotImplementedError

    def signal_bytes(self, signal: Signal) -> int:
        """The same in bytes."""
        raise NotImplementedError

    @classmethod
    def readings(cls) -> dict[str, tuple[Field[Any], Reading]]:
        """The readings of this model: id -> (the field that selects it, its description)."""
        found = [(f, f.metadata["reading"]) for f in fields(cls) if "reading" in f.metadata]
        return {r.id: (f, r) for f, r in found}

    @classmethod
    def parameters(cls) -> dict[str, tuple[Field[Any], Parameter]]:
        """The parameters of this model: name of the field -> (the field, its description)."""
        return {f.name: (f, f.metadata["parameter"]) for f in fields(cls) if "parameter" in f.metadata}
