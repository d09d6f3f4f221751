"""The TLA+ text that is the same in all generated modules of direct models, which deliver each packet as they take it.

It connects the actions that are generated from the model with CausalSystem in tla/. That module has the variables
`network` (the packets in transit) and `past` (each process's causal past), and the properties. A packet is Ready if its
receiver would accept it. An item `s_` of `past[i].sent` is a sent message, `s_.msg`.

Bound names end in an underscore, so that they cannot clash with the model's variables.
"""

import re
from collections.abc import Container

TAGGED_LINE = re.compile(r"(?m)^(?P<tag>\w+)\|(?P<text>.*\n)")
"""A line that only some modules get: those of causal or semantic order, or of a model with a certain method."""

SYSTEM = r"""Receive(i) == \E packet \in network : packet.to = i /\ ReceivePacket(packet)

Next ==
    \/ \E i \in Procs : \E Dests \in DestinationSets(i) : Send(i, Dests)
    \/ \E i \in Procs : Receive(i)
internal|    \/ \E i \in Procs : Internal(i)

Fairness ==
    /\ \A i \in Procs, to \in Procs, number \in 1..MaxSendsPerProcess :
        WF_vars(\E packet \in Copies(i, number, to) : ReceivePacket(packet))
internal|    /\ \A i \in Procs : WF_vars(Internal(i))

Spec == Init /\ [][Next]_vars /\ Fairness

causal|TypeOK == SystemTypeOK
causal|NoNeedlessDelay == NeverHeldNeedlessly(Ready)
semantic|TypeOK == SystemTypeOK /\ AreEvents(events, Procs)
semantic|
semantic|MayBeDelivered(msg, i) == MustPrecede(events, msg, i) \subseteq DeliveredAt(past[i], i)
semantic|
semantic|\* It takes the place of CausalOrder.
semantic|SemanticOrder ==
semantic|    \A i \in Procs : \A s_ \in past[i].sent : IsDelivered(s_, i) => MayBeDelivered(s_.msg, i)
semantic|
semantic|Semantic == INSTANCE SemanticMulticast
semantic|ImplementsSemanticMulticast == Semantic!SafeSpec
semantic|
semantic|NoNeedlessDelay == \A packet \in network : MayBeDelivered(packet.msg, packet.to) => Ready(packet)
NotStuck == NeverStuck(Ready)
internal|    \/ \E i \in Procs : OnInternal(StateOf(i)) # {}
"""
# The four parts of Minimality: no state and no packet lacks metadata that causal order needs, or stores any beyond it.
# StateFacts and PacketFacts are generated from the model, and say what its metadata means.
MINIMALITY = """MissingInState == NothingMissingInState(StateFacts)
RedundantInState == NothingRedundantInState(StateFacts)
MissingInPacket == NothingMissingInPacket(PacketFacts)
RedundantInPacket == NothingRedundantInPacket(PacketFacts)"""


def select_lines(text: str, tags: Container[str]) -> str:
    """Return a text with those of its tagged lines that have one of these tags."""
    return TAGGED_LINE.sub(lambda line: line["text"] if line["tag"] in tags else "", text).rstrip()
