"""The result of translating a model that buffers or relays messages, or sends signals: guarded steps as SMT formulas.

SymbolicProtocol    the model, with the types of its state and its packets
  Handler           one method, such as `receive`, or one of its loops
    Move            one Step that the method can return: a guard, the new state, and the deliveries
      Transmission  packets that the step sends
"""

from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from precede.models import Message
from ...smt import terms as smt
from ...smt.terms import Term
from .. import values as sym
from ..context import Translation
from ..encoding import shapes
from ..encoding.cells import Cell
from ..encoding.shape_inference import infer_shape, join_shapes
from ..encoding.shapes import Fields, Fixed, Shape
from ..errors import Location, Unsupported
from ..state import Obligation
from ..values import Branch, Value
from ..values.queue_heads import HeadChoice
from ..values.sites import Sharing
from .model_interface import ME

ITERATION = "a turn of the loop"
"""The name of a handler whose moves are single iterations of a loop."""


class Transmission(NamedTuple):
    """Packets that a step sends: one for each assignment to the variables of `branch` that satisfies its test.

    Each goes to the process `to`, and `cells` define the control information on it. If `kind` is None, it is a copy of
    the message `number` of the process `origin`. Otherwise it is a signal, and `kind` indexes
    `SymbolicProtocol.signals`.
    """

    branch: Branch
    to: Term
    cells: list[Cell]
    number: Term = smt.ZERO
    origin: Term = ME
    kind: int | None = None

    @property
    def scalars(self) -> list[Cell]:
        """The symbol cells of its single numbers and Booleans, as opposed to its vectors and sets."""
        return [cell for cell in self.cells if not cell.symbol.takes]


@dataclass
class Move:
    """One Step that a method returns, for each assignment to the `bound` variables that satisfies the `guard`.

    `state`, `packets` and `delivered` are the symbolic values in that Step. Once all shapes are known, the same three
    are encoded as `cells`, `transmissions` and `deliveries`. The items of `deliveries` are pairs (sender, number).
    """

    bound: tuple[Term, ...]
    guard: Term
    state: Value
    packets: Value = sym.tuple_of()  # noqa: RUF009 (immutable)
    delivered: Value = sym.tuple_of()  # noqa: RUF009
    cells: list[Cell] = field(default_factory=list)
    transmissions: list[Transmission] = field(default_factory=list)
    deliveries: list[Branch] = field(default_factory=list)
    next_loop: Handler | None = None
    """The loop with which the same call of the method continues (see `buffer_loops`)."""

    @property
    def copies(self) -> list[Transmission]:
        """The transmissions of copies of messages."""
        return [packet for packet in self.transmissions if packet.kind is None]

    @property
    def signals(self) -> list[Transmission]:
        """The transmissions of signals."""
        return [packet for packet in self.transmissions if packet.kind is not None]


@dataclass(eq=False)
class Handler:
    """One translated method or loop, with its file and line. It is exact provided that the `obligations` hold.

    The method `signal` gets one handler for each `kind` of signal; `kind` is None for all others. `choices` introduce
    the variables that stand for the first items of queues, each with the formula that defines it.
    """

    name: str
    kind: int | None
    location: Location
    moves: list[Move] = field(default_factory=list)
    choices: list[HeadChoice] = field(default_factory=list)
    obligations: list[Obligation] = field(default_factory=list)

    @property
    def line(self) -> int:
        """The line at which the method or the loop begins."""
        _, line = self.location
        return line

    @property
    def head_constraints(self) -> list[Term]:
        """The formulas that define the variables for each `queue[0]`."""
        return [choice.formula for choice in self.choices]

    @property
    def enabled(self) -> Term:
        """The formula "the method returns a step"."""
        return smt.or_(*(smt.exists(move.bound, move.guard) for move in self.moves))


class Traffic(NamedTuple):
    """How messages travel, beyond one packet for each destination. The prover finds that out from random runs."""

    second_copies: bool = False
    """Whether a message may go to one process in several packets, and be passed on by any step."""
    batches: bool = False
    """Whether `receive` also delivers messages from the control information. This implies `second_copies`."""
    in_order: bool = False
    """Whether each sender's messages arrive in the order of their numbers."""
    key_offset: int = 0
    """The key of a broadcast in its sender's dict, less its number: -1 if the keys count from 0."""


SINGLE_COPIES = Traffic()
MAX_SIGNAL_KINDS = 12
"""Each kind gets a handler of its own, and a signal that wraps the one received would make ever new kinds."""


@dataclass
class SymbolicProtocol:
    """A translated model, with the shapes of its state, of the control information, and of each kind of signal.

    Signals are of one kind if they have the same strings and the same layout, as ("ack", 1) and ("ack", 2) do.
    """

    state: Any = None
    """The shape of a process's state; None until it is inferred."""
    control: Any = None
    """Likewise for the control information: the data that the algorithm adds to a message."""
    signals: list[Shape] = field(default_factory=list)
    handlers: list[Handler] = field(default_factory=list)
    relays: bool = False
    """Whether `receive` passes messages on. A copy may then go to a process that is no destination."""
    traffic: Traffic = SINGLE_COPIES
    is_prompt: bool = False
    """Whether the formulas assume that no process sends to itself, as `translate_prompt` makes them."""
    is_stepwise: bool = False
    """Whether loop iterations are separate steps, as `translate_with_loops` makes them."""
    sharing: Sharing = field(default_factory=Sharing)
    """The places in states and packets at which one mutable object may occur twice."""
    written_heap_vars: dict[Location, set[str]] = field(default_factory=dict)
    """For the loop at each location, the names of the mutable collections and fields that it is known to change."""
    load: str = "multicast"
    """To whom a message may be addressed: "unicast", "multicast" or "broadcast"."""
    translation: Translation = field(default_factory=Translation, compare=False, repr=False)
    """Further facts from the translation, such as the hypotheses that the proof must report."""

    def summary(self) -> object:
        """Return the inferred facts on which the translation of a method depends, to detect when they stop changing."""
        return self.state, self.control, list(self.signals), self.relays, self.sharing, self.translation.summary()

    def handler(self, name: str, kind: int | None = None) -> Handler:
        """Return the handler of a method."""
        return next(handler for handler in self.handlers if (handler.name, handler.kind) == (name, kind))

    @property
    def loops(self) -> list[Handler]:
        """The handlers whose moves are single iterations of a loop."""
        return [handler for handler in self.handlers if handler.name == ITERATION]

    def register_signal(self, control: Value) -> int:
        """Return the kind of a signal. Add a new kind, or widen the shape of a known one, as needed."""
        shape = infer_shape(control)
        # It is of a known kind if one shape covers both without a varying length (a queue) or a varying string or None.
        for kind, known in enumerate(self.signals):
            with suppress(Unsupported):
                if not shapes.has_queue(joined := join_shapes(known, shape)) and not shapes.has_optional(joined):
                    self.signals[kind] = joined
                    return kind
        if shapes.has_queue(shape):
            raise Unsupported("a signal carries a list of varying length")
        if shapes.has_optional(shape):
            raise Unsupported("a string in a signal varies")
        if len(self.signals) == MAX_SIGNAL_KINDS:
            raise Unsupported(f"signals have more than {MAX_SIGNAL_KINDS} layouts")
        self.signals.append(shape)
        return len(self.signals) - 1


def format_shape(shape: Shape, numbers: Iterator[str]) -> str:
    """Format a kind of signal, such as ("ack", t), with these names for its numbers.

    A Message is shown as `sender.number`, and a collection as "...".
    """
    if isinstance(shape, Fields):
        parts = [format_shape(part, numbers) for part in shape.parts]
        while parts[-2:] == ["...", "..."]:
            parts.pop()
        return ".".join(parts[:2]) if shape.kind is Message else f"({', '.join(parts)})"
    if isinstance(shape, shapes.Scalar) and shape.is_key:
        return next(numbers)
    return repr(shape.value) if isinstance(shape, Fixed) else "..."
