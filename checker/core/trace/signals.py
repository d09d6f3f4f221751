"""Chooses a short name for a signal in a printed or drawn trace, such as "ack" or "permit".

A signal has no message to name it after. So the *signal kind* is guessed from its content, as `values` encodes it:
`{"type": "ack"}`, `Ack(number=1)` and `("ack", 1)` all state one. A batch is named by its messages.
"""

from collections.abc import Iterable
from dataclasses import is_dataclass

from precede.models import Message
from .data import Trace, TracePacket
from .values import CLASS, Value, class_name, encode, is_map, printable, unwrap_list

KIND_FIELDS = ("kind", "type", "tag", "op")
MAX_KIND_LENGTH = 24
BUILT_IN_KINDS = {
    "birman-joseph-stable": "ack",
    "lamport": "ack",
    "mostefaoui-raynal": "null",
    "psync-requests": "request",
    "sa": "extra",
    "sa-mixed": "extra",
    "sa-phases": "extra",
    "serialised-broadcast": "token",
    "serialised-multicast": "token",
    "synchronous": "ack",
}
"""For the built-in models whose signals do not name their kind."""


def stated_kind(control: Value) -> str | None:
    """Return the kind that a signal's content states: in a field such as `kind`, as its class, or as a first string."""
    control = unwrap_list(control)
    if isinstance(control, dict):
        pairs = control["map"] if is_map(control) else control.items()
        fields = {str(name).lower(): value for name, value in pairs}
        control = next((fields[name] for name in (*KIND_FIELDS, CLASS) if isinstance(fields.get(name), str)), None)
    kind = control[0] if isinstance(control, list) and control else control
    if kind in ("set", "dict"):  # the class of a container says nothing
        return None
    return printable(kind) if isinstance(kind, str) and 0 < len(kind) <= MAX_KIND_LENGTH else None


def usual_kind(trace: Trace) -> str | None:
    """Return the kind of those signals of a trace that state none; None if it is unknown."""
    return BUILT_IN_KINDS.get(trace.model.partition("@")[0])


def name_packet(trace: Trace, packet: TracePacket) -> str:
    """Name a packet by its message or, for a signal, by its kind or batch: "1.2", "ack", "[1.1 1.2]", "signal"."""
    if packet.message is not None:
        return trace.names.message(packet.message)
    batch = f"[{' '.join(map(trace.names.message, packet.carries))}]" if packet.carries else None
    return stated_kind(packet.control) or batch or usual_kind(trace) or "signal"


def classes_as_kinds(controls: Iterable[object]) -> frozenset[str]:
    """Return the names of the classes that alone tell the kind of these signals' contents, as in `Ack(number=1)`."""
    structs = (control for control in controls if is_dataclass(control) or hasattr(control, "_fields"))
    kinds = {type(struct) for struct in structs if stated_kind(encode(struct)) is None}
    return frozenset(class_name(kind) for kind in kinds if not issubclass(kind, Message))
