--------------------------------- MODULE Cykas ---------------------------------
(***************************************************************************)
(* Y. Tong, N. Liittschwager, L. Kuper, Can you keep a secret?  A new      *)
(* protocol for sender-side enforcement of causal message delivery, arXiv  *)
(* 2603.14690, 2026.  Reconstructed; the labels are those of               *)
(* models/pseudocode.md.                                                   *)
(*                                                                         *)
(* Assumes reliable asynchronous channels.                                 *)
(* Checked: TypeOK, CausalOrder and NotStuck.                              *)
(***************************************************************************)
EXTENDS Permits

CONSTANTS
    CY_1, \* order on a channel by a: the channel  b: numbers  c: one unacknowledged message
    CY_2, \* a permit waits for a: the message before  b: all before  c: all before, and its own
    CY_3, \* a permit before its message is a: forgotten  b: remembered  c: counted
    CY_4  \* during a secret a: the application waits  b: its messages are queued

ASSUME /\ CY_1 \in {"a", "b", "c"}
       /\ CY_2 \in {"a", "b", "c"}
       /\ CY_3 \in {"a", "b", "c"}
       /\ CY_4 \in {"a", "b"}

VARIABLES
    ls, ld,  \* ls[i][d], ld[i][s]: the last number sent to d, delivered from s (CY-1b)
    SB,      \* SB[i]: the queue of messages that wait to be transmitted (CY-4b)
    U,       \* U[i]: unacknowledged copies <<number, destination>>
    E,       \* E[i]: the sequence of eager messages whose permits are not sent
    secrets, \* secrets[i]: delivered eager messages <<sender, number>> without a permit
    early    \* early[i]: permits that came before their message

vars == <<ls, ld, SB, U, E, secrets, early, transportVars>>

TypeOK ==
    /\ TransportTypeOK
    /\ {ls, ld} \subseteq [Procs -> [Procs -> Nat]]
    /\ \A i \in Procs : U[i] \subseteq Nat \X Procs /\ secrets[i] \cup early[i] \subseteq Procs \X Nat

Init ==
    /\ TransportInit
    /\ ls = Everywhere(Everywhere(0)) /\ ld = Everywhere(Everywhere(0))
    /\ SB = Everywhere(<<>>) /\ E = Everywhere(<<>>)
    /\ U = Everywhere({}) /\ secrets = Everywhere({}) /\ early = Everywhere({})

-------------------------------------------------------------------------------
(* The variables of process i during a step, and the packets of that step. *)
Local(i) ==
    [ls |-> ls[i], SB |-> SB[i], U |-> U[i], E |-> E[i],
     secrets |-> secrets[i], early |-> early[i], out |-> <<>>]

MayTransmit(here, M) ==
    /\ Cardinality(here.secrets) <= IF CY_3 = "c" THEN Cardinality(here.early) ELSE 0    \* e1
    /\ CY_1 = "c" => \A copy \in here.U : copy[2] \notin M.dests

RECURSIVE Flushed(_)
Flushed(here) ==
    IF here.SB = <<>> \/ ~MayTransmit(here, Head(here.SB))
    THEN here
    ELSE LET M == Head(here.SB)
             eager == here.U # {} \/ Cardinality(M.dests) > 1                            \* e2
             copies == {Copy(M, d, [predecessor |-> here.ls[d], eager |-> eager]) : d \in M.dests}
         IN  Flushed([here EXCEPT
                !.SB = Tail(@),
                !.ls = [d \in Procs |-> IF CY_1 = "b" /\ d \in M.dests THEN M.number ELSE @[d]],
                !.U = @ \cup ({M.number} \X M.dests),
                !.E = IF eager THEN Append(@, M) ELSE @,
                !.out = @ \o Listed(copies)])

(* The permit for the eager message M waits for the acknowledgements of message t. *)
Awaits(M, t) ==
    IF t = M.number THEN CY_2 = "c" \/ Cardinality(M.dests) > 1
    ELSE IF CY_2 = "a" THEN t = M.number - 1 ELSE t < M.number

(* Process i transmits what it may, and then sends the permits that are due. *)
Flush(net, i, here) ==
    LET after == Flushed(here)
        Waits(M) == \E copy \in after.U : Awaits(M, copy[1])
        Out(d) == SelectSeq(after.out, LAMBDA packet : packet.to = d)
                    \o Map(SelectSeq(after.E, LAMBDA M : d \in M.dests /\ ~Waits(M)),
                           LAMBDA M : Notice(i, d, "permit", M.number))                  \* e4
    IN  /\ ls' = [ls EXCEPT ![i] = after.ls]
        /\ SB' = [SB EXCEPT ![i] = after.SB]
        /\ U' = [U EXCEPT ![i] = after.U]
        /\ E' = [E EXCEPT ![i] = SelectSeq(after.E, Waits)]
        /\ secrets' = [secrets EXCEPT ![i] = after.secrets]
        /\ early' = [early EXCEPT ![i] = after.early]
        /\ network' = With(net, i, Out)

Ready(packet) == IsSignal(packet) \/ packet.control.predecessor = ld[packet.to][packet.from] \* e5

-------------------------------------------------------------------------------
Send(i, Dests) ==
    LET M == NextMessage(i, Dests)
    IN  /\ MaySend(i)
        /\ CY_4 = "a" => MayTransmit(Local(i), M)
        /\ Flush(network, i, [Local(i) EXCEPT !.SB = Append(@, M)])
        /\ NoteSend(M)
        /\ UNCHANGED ld

ReceivePacket(packet) ==
    LET i == packet.to
        M == packet.msg
    IN  /\ Ready(packet) /\ ChannelAllows(packet, Ready)
        /\ ld' = [ld EXCEPT ![i][M.sender] = IF CY_1 = "b" THEN M.number ELSE @]
        /\ secrets' = [secrets EXCEPT ![i] =                                             \* e3
                IF packet.control.eager THEN @ \cup ({Id(M)} \ early[i]) ELSE @]
        /\ early' = [early EXCEPT ![i] = @ \ {Id(M)}]
        /\ Emit(Without(packet), i, <<Notice(i, M.sender, "ack", M.number)>>)
        /\ NoteArrival(packet, {M})
        /\ UNCHANGED <<ls, SB, U, E>>

TakeSignal(signal) ==
    LET i == signal.to
        s == signal.from
        t == signal.control.t
        here == IF signal.control.kind = "ack" THEN [Local(i) EXCEPT !.U = @ \ {<<t, s>>}]
                ELSE IF <<s, t>> \in secrets[i] \/ CY_3 = "a"
                     THEN [Local(i) EXCEPT !.secrets = @ \ {<<s, t>>}]                   \* e6
                     ELSE [Local(i) EXCEPT !.early = @ \cup {<<s, t>>}]
    IN  /\ ChannelAllows(signal, Ready)
        /\ Flush(Without(signal), i, here)
        /\ UNCHANGED <<ld, past, held>>

Receive(j) == \E packet \in PacketsTo(j) : ReceivePacket(packet)

ReceiveSignal(j) == \E signal \in SignalsTo(j) : TakeSignal(signal)

Move ==
    \/ \E j \in Procs : Receive(j)
    \/ \E j \in Procs : ReceiveSignal(j)

Next ==
    \/ \E i \in Procs : \E Dests \in DestinationSets(i) : Send(i, Dests)
    \/ Move

(* Every run within the bound is finite, so one fairness condition is enough. *)
Spec == Init /\ [][Next]_vars /\ WF_vars(Move)

-------------------------------------------------------------------------------
NotStuck == AllDelivered \/ ENABLED Move

NoNeedlessDelay == NeverHeldNeedlessly(Ready, LAMBDA i, s : FALSE)
===============================================================================
