"""The fixed parts of a generated TLA+ module for semantic order: each step is an event that names its dependency."""

from __future__ import annotations

from typing import NamedTuple

EVENTS_VARIABLE = r"VARIABLE events \* events[i]: the events of process i, with their dependencies"
EVENTS_INIT = "\n    /\\ events = [i \\in Procs |-> <<>>]"
SEMANTIC_NUMBERS = r"""(* The numbers that an entry of a set can have: those of messages and of events. *)
Numbers == (0..MaxSends) \cup UNION {0..(Len(events[i]) + 1) : i \in Procs}"""
EVENT_OPERATORS = r"""(* The events on which the next event of i may depend; 0 stands for none. *)
Earlier(i) == 0..Len(events[i])

Happens(i, event_) == events' = [events EXCEPT ![i] = Append(@, event_)]"""


class ActionText(NamedTuple):
    """An action's comment, the name of its guard, its parameters, the acting process, and its first lines."""

    comment: str
    guard: str
    parameters: str
    me: str
    text: str


SEMANTIC_ACTIONS = {
    "send": ActionText(
        "process i sends msg, and the copy to `to' carries Control.", "CanSend", "i, msg, dependsOn", "i",
        r"""Send(i, Dests) ==
    LET msg == NextMessage(i, Dests) IN \E dependsOn \in Earlier(i) :
    /\ MaySend(i) /\ CanSend(i, msg, dependsOn)
    /\ Transmit(msg, LAMBDA to : Control(i, msg, dependsOn, to))
    /\ Happens(i, SendEvent(msg, dependsOn))""",
    ),
    "receive": ActionText(
        "a packet waits until it is Ready, and is delivered then.", "CanReceive", "packet, dependsOn", "packet.to",
        r"""Ready(packet) == \E dependsOn \in Earlier(packet.to) : CanReceive(packet, dependsOn)

ReceivePacket(packet) == \E dependsOn \in Earlier(packet.to) :
    /\ CanReceive(packet, dependsOn) /\ ChannelAllows(packet, Ready)
    /\ Deliver(packet)
    /\ Happens(packet.to, DeliveryEvent(packet.msg, dependsOn))""",
    ),
    "internal": ActionText(
        "an event of process i that sends and delivers nothing.", "CanHappen", "i, dependsOn", "i",
        r"""Internal(i) == \E dependsOn \in Earlier(i) :
    /\ CanHappen(i, dependsOn)
    /\ Happens(i, InternalEvent(dependsOn))
    /\ UNCHANGED systemVars""",
    ),
}  # fmt: skip
SEMANTIC_PROPERTIES = r"""TypeOK == SystemTypeOK /\ AreEvents(events, Procs)

MayBeDelivered(msg, i) == MustPrecede(events, msg, i) \subseteq DeliveredAt(past[i], i)

(* It takes the place of CausalOrder. *)
SemanticOrder ==
    \A i \in Procs : \A s_ \in past[i].sent : IsDelivered(s_, i) => MayBeDelivered(s_.msg, i)

Semantic == INSTANCE SemanticMulticast
ImplementsSemanticMulticast == Semantic!SafeSpec

NoNeedlessDelay == \A packet \in network : MayBeDelivered(packet.msg, packet.to) => Ready(packet)
NotStuck == NeverStuck(Ready)"""


def _semantic_specification(causal: str, has_internal: bool) -> str:
    """Adapt Next, fairness and the properties from causal order to semantic order."""
    text = causal.partition("TypeOK ==")[0] + SEMANTIC_PROPERTIES
    if not has_internal:
        return text
    text = text.replace("\n\nFairness ==", "\n    \\/ \\E i \\in Procs : Internal(i)\n\nFairness ==")
    text = text.replace("/\\ Fairness", "/\\ Fairness /\\ \\A i \\in Procs : WF_vars(Internal(i))")
    return text + " \\/ \\E i \\in Procs : ENABLED Internal(i)"
