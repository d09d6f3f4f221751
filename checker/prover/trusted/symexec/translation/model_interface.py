"""The symbolic arguments on which the methods of a model are executed, and checks that all translations share.

A method is translated once, for arbitrary arguments. They are built from a few SMT variables and functions, by which
the rest of the prover reads the formulas:

    receive(state, packet)    state.clock[k - 1] is the function state.clock(k)
                              packet is Packet(SENDER, ME, Message(SENDER, NUMBER, dests), control)
                              `d in dests` is DEST(SENDER, NUMBER, d)
"""

from dataclasses import replace

from precede.checker.core.model_hooks import find_hooks
from precede.models import Message, Model, Packet, Signal
from ...smt import terms as smt
from ...smt.terms import DEST, INT, PROCESS, RANK, Term
from .. import values as sym
from ..encoding import shapes
from ..encoding.shapes import Shape
from ..errors import NO_REWRITE, Unsupported, locate_errors, source_location
from ..evaluator import Evaluator
from ..introspection.classes import is_struct
from ..values import Branch, SymCollection, SymTuple, Value
from ..values.sites import Sharing

ME, SENDER, TO = (smt.variable(name, PROCESS) for name in ("me", "sender", "to"))
NUMBER = smt.variable("number", INT)
"""ME takes the step. A copy is that of message NUMBER of SENDER to TO. ME is the sender, or else the destination."""
DEPENDS_ON = smt.variable("depends_on", INT)
"""Under semantic order a step has one alternative for each value of this variable that passes its guard."""
FROM = smt.variable("from", PROCESS)
"""The process that transmitted the signal, or the relayed copy, that ME takes."""
SIGNAL = "signal"
"""The name of the model's method for signals, and the prefix of the SMT functions for the contents of one."""
PROCESS_CONSTANTS = (RANK(ME), smt.plus(RANK(ME), -1), smt.PROCESS_COUNT)
"""The numbers that a state may store without ever changing them."""
STATE, CONTROL = "state", "control"
"""The prefixes of the SMT functions for a process's state, and for the control information on a copy."""
MAX_WIDENINGS = 10
"""How often the methods are translated to infer the shapes. Each round can find one more level of nesting."""


def symbolic_message(sender: Term, number: Term) -> SymTuple:
    """Return the symbolic Message of this sender, a PROCESS. It goes to all d with DEST(sender, number, d)."""
    d = smt.fresh(PROCESS)
    dests = SymCollection(frozenset, (Branch((d,), DEST(sender, number, d), RANK(d)),), distinct=True)
    return SymTuple(Message, (RANK(sender), number, dests))


def symbolic_packet(control: Shape, to: Term) -> SymTuple:
    """Return an arbitrary symbolic copy to the process `to`, whose control information has the shape `control`."""
    metadata = shapes.arbitrary_value(control, CONTROL)
    return SymTuple(Packet, (RANK(SENDER), RANK(to), symbolic_message(SENDER, NUMBER), metadata))


def overrides(model: Model, name: str) -> bool:
    """Return whether the model overrides the default method of this name."""
    return getattr(getattr(model, name), "__func__", None) is not getattr(Model, name)


def require_supported_model(model: Model) -> None:
    """Raise Unsupported for the kinds of models that no proof covers."""
    with locate_errors(source_location(model.receive)):
        for kind in (Message, Packet, Signal):  # the methods get these without calling their classes
            is_struct(kind)
    # `hooks` has the names of the further methods that the model defines, such as those for crashes.
    hooks = find_hooks(model)
    has_internal = overrides(model, "internal")
    for applies, name, what in (
        (model.semantic and not model.direct, "receive", "the model has a semantic order and is not direct"),
        (overrides(model, "joint"), "joint", "all processes take a step together"),
        ("optional" in hooks, "optional", "the model has optional steps"),
        ("recover" in hooks, "recover", "the model recovers from crashes"),
        ("peer_crashed" in hooks, "peer_crashed", "the model is told of crashes"),
        (has_internal and model.direct and not model.semantic, "internal", "a direct model has internal steps"),
    ):
        if applies:
            raise Unsupported(what, NO_REWRITE).at(source_location(getattr(model, name)))


def widen_sharing(sharing: Sharing, guard: Term, stored: dict[str, Value]) -> Sharing:
    """Return `sharing` with the places at which a step, under its `guard`, stores one object twice.

    `stored` has the new state or control information by its prefix. Each of these values is copied on its own when it
    is stored or transmitted, so aliases between two of them do not count.
    """
    for name, value in stored.items():
        sharing = sharing.widen({name: value}, guard, overlaps=False)
    return sharing


def track_inputs(evaluator: Evaluator, arguments: list[Value], sharing: Sharing) -> list[Value]:
    """Return the state, and the packet or signal if there is one, as objects that the method may change."""
    state, *others = arguments
    for i, packet in enumerate(others):
        if sym.is_a(packet, Packet, Signal):
            *header, control = packet.items
            control = evaluator.track_input(control_prefix(packet), control, sharing)
            others[i] = SymTuple(packet.kind, (*header, control))
    return [evaluator.track_input(STATE, state, sharing), *others]


def control_prefix(packet: SymTuple) -> str:
    """Return the prefix of the SMT functions for the contents of a Packet or a Signal."""
    return CONTROL if packet.kind is Packet else SIGNAL


def step_sequences(packets: Value, delivered: Value) -> tuple[Value, Value]:
    """Return the packets and the messages of a Step as tuples. Raises Unsupported unless they are tuples or lists."""
    if not sym.is_a(packets, tuple, list) or not sym.is_a(delivered, tuple, list):
        what = f"the step has {sym.describe(packets)} as its packets, and {sym.describe(delivered)} as its messages"
        if sym.is_a(delivered, *sym.SETS):
            raise Unsupported("the step delivers a set of messages atomically")
        raise Unsupported(what)
    return replace(packets, kind=tuple), replace(delivered, kind=tuple)
