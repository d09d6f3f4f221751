------------------------------- MODULE Network --------------------------------
(***************************************************************************)
(* What the four algorithms share: a network that delays and reorders      *)
(* packets but loses none, and the definition of causal order.             *)
(*                                                                         *)
(* A message is [sender, number, dests].  A packet is a record with the    *)
(* field `to', the field `msg' for its message, and whatever else the      *)
(* algorithm attaches.                                                     *)
(***************************************************************************)
EXTENDS Naturals, FiniteSets, TLC

CONSTANTS
    N,          \* the number of processes
    MaxSends    \* the number of messages that they send in all

ASSUME N \in Nat /\ MaxSends \in Nat

VARIABLES
    network,    \* the set of packets in transit
    before,     \* before[m]: the messages that precede the sent message m
    delivered   \* delivered[i]: the messages that process i has delivered

(* before and delivered only record the history.  No algorithm reads them. *)
networkVars == <<network, before, delivered>>

Proc == 1..N

Sent == DOMAIN before

SentBy(i) == {m \in Sent : m.sender = i}

Message == [sender : Proc, number : 1..MaxSends, dests : SUBSET Proc]

(* The algorithm supplies the set of all its packets. *)
NetworkTypeOK(Packet) ==
    /\ network \subseteq Packet
    /\ Sent \subseteq Message
    /\ before \in [Sent -> SUBSET Sent]
    /\ delivered \in [Proc -> SUBSET Sent]

NetworkInit ==
    /\ network = {}
    /\ before = [m \in {} |-> {}]
    /\ delivered = [i \in Proc |-> {}]

-------------------------------------------------------------------------------
(* The messages that the application at i may send next: to any others. *)
Multicasts(i) ==
    IF Cardinality(Sent) = MaxSends
    THEN {}
    ELSE [sender : {i},
          number : {Cardinality(SentBy(i)) + 1},
          dests  : (SUBSET (Proc \ {i})) \ {{}}]

Unicasts(i) == {m \in Multicasts(i) : Cardinality(m.dests) = 1}

(* These messages, and all that precede them. *)
WithPredecessors(messages) == messages \cup UNION {before[m] : m \in messages}

(* m is sent in these packets.  Its causes precede it, and so do theirs. *)
SendAfter(causes, m, packets) ==
    /\ network' = network \cup packets
    /\ before' = before @@ (m :> WithPredecessors(causes))
    /\ UNCHANGED delivered

(* Happened-before: all that the sender has sent or delivered is a cause. *)
Send(m, packets) ==
    SendAfter(SentBy(m.sender) \cup delivered[m.sender], m, packets)

(* The message of the packet is delivered, and its receiver sends packets. *)
DeliverAndSend(packet, packets) ==
    /\ Assert(packet.msg \notin delivered[packet.to], "delivered twice")
    /\ network' = (network \ {packet}) \cup packets
    /\ delivered' = [delivered EXCEPT ![packet.to] = @ \cup {packet.msg}]
    /\ UNCHANGED before

Deliver(packet) == DeliverAndSend(packet, {})

(* A packet without a message is received.  The application sees nothing. *)
Consume(packet) ==
    /\ network' = network \ {packet}
    /\ UNCHANGED <<before, delivered>>

(* No older message of its sender is on the way to the packet's receiver. *)
FirstInChannel(packet) ==
    \A other \in network :
        other.msg.sender = packet.msg.sender /\ other.to = packet.to
            => packet.msg.number <= other.msg.number

(* All is sent and received.  To stop earlier is a deadlock: an algorithm  *)
(* that cannot send would otherwise satisfy both properties.               *)
Quiescent == Cardinality(Sent) = MaxSends /\ network = {}

-------------------------------------------------------------------------------
(* With m, a process has delivered all messages to it that precede m. *)
CausalOrder ==
    \A i \in Proc : \A m \in delivered[i] : \A earlier \in before[m] :
        i \in earlier.dests => earlier \in delivered[i]

(* In the end, every message is delivered at all its destinations. *)
Delivery == <>[](\A m \in Sent : \A i \in m.dests : m \in delivered[i])
===============================================================================
