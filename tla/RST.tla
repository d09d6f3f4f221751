--------------------------------- MODULE RST ---------------------------------
(***************************************************************************)
(* M. Raynal, A. Schiper, S. Toueg, The causal ordering abstraction and a  *)
(* simple way to implement it, Information Processing Letters 39, 1991.    *)
(* Multicast form; the labels are those of models/pseudocode.md.           *)
(*                                                                         *)
(* Assumes reliable asynchronous channels; FIFO is not assumed.            *)
(* Checked: TypeOK, CausalOrder, NoNeedlessDelay, NotStuck.                *)
(***************************************************************************)
EXTENDS CausalSystem, RSTReadings

VARIABLES
    SENT,  \* SENT[i][k][l]: how many messages from k to l are known at i to be sent
    DELIV  \* DELIV[i][k]: how many messages of k are delivered at i

vars == <<SENT, DELIV, systemVars>>

Max(A, B) ==
    [k \in Procs |-> [l \in Procs |-> IF A[k][l] > B[k][l] THEN A[k][l] ELSE B[k][l]]]

(* One more message from i to every process in Dests. *)
Counted(A, i, Dests) ==
    [A EXCEPT ![i] = [l \in Procs |-> IF l \in Dests THEN @[l] + 1 ELSE @[l]]]

RSTInit ==
    /\ SystemInit
    /\ SENT = [i \in Procs |-> [k \in Procs |-> [l \in Procs |-> 0]]]
    /\ DELIV = [i \in Procs |-> [k \in Procs |-> 0]]

(* Every copy carries the sender's matrix from before the send. *)
RSTSend(i, Dests) ==
    /\ MaySend(i) /\ i \notin Dests
    /\ Transmit(NextMessage(i, Dests), LAMBDA d : SENT[i])                  \* s1
    /\ SENT' = [SENT EXCEPT ![i] = Counted(@, i, Dests)]                    \* s2
    /\ UNCHANGED DELIV

(* A copy waits for all that its matrix ST counts as sent to j. *)
RSTReady(packet) ==
    LET j  == packet.to
        ST == packet.control
    IN  \A k \in Procs : ST[k][j] <= DELIV[j][k]

RSTReceive(packet) ==
    LET i  == packet.msg.sender
        j  == packet.to
        ST == Counted(packet.control, i, packet.msg.dests)                  \* d4
    IN  /\ RSTReady(packet) /\ ChannelAllows(packet, RSTReady)              \* d1
        /\ Deliver(packet)                                                  \* d2
        /\ DELIV' = [DELIV EXCEPT ![j][i] = @ + 1]                          \* d3
        /\ SENT' = [SENT EXCEPT ![j] = Max(@, ST)]                          \* d5

Matrix == [Procs -> [Procs -> Nat]]

RSTTypeOK ==
    /\ SystemTypeOK
    /\ SENT \in [Procs -> Matrix]
    /\ DELIV \in [Procs -> [Procs -> Nat]]
    /\ \A packet \in network : packet.control \in Matrix

-------------------------------------------------------------------------------
(***************************************************************************)
(* That is the whole algorithm, and TLC checks it as it stands.  Only a    *)
(* configuration that chooses another reading of an ambiguous step gets    *)
(* the variant in RSTReadings.tla instead.                                 *)
(***************************************************************************)
Variant == INSTANCE RSTVariant

TypeOK           == IF DefaultReadings THEN RSTTypeOK ELSE Variant!TypeOK
Init             == IF DefaultReadings THEN RSTInit ELSE Variant!Init
Send(i, Dests)   == IF DefaultReadings THEN RSTSend(i, Dests) ELSE Variant!Send(i, Dests)
Ready(p)         == IF DefaultReadings THEN RSTReady(p) ELSE Variant!Ready(p)
ReceivePacket(p) == IF DefaultReadings THEN RSTReceive(p) ELSE Variant!ReceivePacket(p)

SendAndDeliverOwn(i, Dests) == ~DefaultReadings /\ Variant!SendAndDeliverOwn(i, Dests)

-------------------------------------------------------------------------------
Receive(j) == \E packet \in network : packet.to = j /\ ReceivePacket(packet)

Next ==
    \/ \E i \in Procs : \E Dests \in DestinationSets(i) : Send(i, Dests)
    \/ \E i \in Procs : \E Dests \in DestinationSets(i) : SendAndDeliverOwn(i, Dests)
    \/ \E j \in Procs : Receive(j)

Fairness ==
    \A i \in Procs, d \in Procs, number \in 1..MaxSendsPerProcess :
        WF_vars(\E packet \in Copies(i, number, d) : ReceivePacket(packet))

Spec == Init /\ [][Next]_vars /\ Fairness

-------------------------------------------------------------------------------
NoNeedlessDelay == NeverHeldNeedlessly(Ready)

NotStuck == NeverStuck(Ready)
===============================================================================
