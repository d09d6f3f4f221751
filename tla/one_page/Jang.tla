--------------------------------- MODULE Jang ---------------------------------
\* precede tlc Jang.tla
\* It needs Jang.cfg and Network.tla in the same folder.
(***************************************************************************)
(* Jang, Park, Cho and Yoon, "An efficient causal order algorithm for      *)
(* message delivery in distributed system", IEEE FTDCS 1997, Section 4.2.  *)
(*                                                                         *)
(* The tuple [k, t, D] is the paper's m_k^tau, with t for tau: the         *)
(* processes in D must still get message t of process k.                   *)
(***************************************************************************)
EXTENDS Network

ASSUME N >= 2  \* no process sends to itself

VARIABLES
    tau,    \* tau[i] counts the messages that i has sent
    CI,     \* CI[i]: the control information of i, a set of tuples
    DLV     \* DLV[i][j]: the timestamp of the latest message from j delivered to i

vars == <<tau, CI, DLV, networkVars>>

Tuple(k, t, D) == [k |-> k, t |-> t, D |-> D]

(* The tuples of C that are about the same message as a, or about a later  *)
(* message of the same sender.                                             *)
Same(a, C)  == {b \in C : b.k = a.k /\ b.t = a.t}
Later(a, C) == {b \in C : b.k = a.k /\ b.t > a.t}

Tuples == SUBSET [k : Proc, t : Nat, D : SUBSET Proc]

TypeOK ==
    /\ NetworkTypeOK([to : Proc, from : Proc, tau : Nat, msg : Message,
                      CI : Tuples, DC : SUBSET (Proc \X Nat)])
    /\ tau \in [Proc -> Nat]
    /\ CI \in [Proc -> Tuples]
    /\ DLV \in [Proc -> [Proc -> Nat]]

Init ==
    /\ NetworkInit
    /\ tau = [i \in Proc |-> 0]
    /\ CI = [i \in Proc |-> {}]
    /\ DLV = [i \in Proc |-> [j \in Proc |-> 0]]

(* The loop of S3 and of R9. *)
DeleteEmptyTuples(C) == C \ {a \in C : a.D = {} /\ Later(a, C) # {}}

-------------------------------------------------------------------------------
(* p_i multicasts m to D.  CI2 is CI[i] after step S2, and so on. *)
SEND(i, m) ==
    LET D     == m.dests
        tau_m == tau[i] + 1                                               \* S1
        DC(j) == {<<a.k, a.t>> : a \in {b \in CI[i] : j \in b.D}}         \* S2
        \* At each destination, m now replaces those messages (Section 4.1).
        CI2   == {[a EXCEPT !.D = @ \ D] : a \in CI[i]}
        CI3   == DeleteEmptyTuples(CI2)                                   \* S3
    IN  /\ tau' = [tau EXCEPT ![i] = tau_m]
        /\ Send(m, {[to |-> j, from |-> i, tau |-> tau_m, msg |-> m,      \* S4
                     CI |-> CI3, DC |-> DC(j)] : j \in D})
        /\ CI' = [CI EXCEPT ![i] = CI3 \cup {Tuple(i, tau_m, D)}]         \* S5
        /\ UNCHANGED DLV

(* p_i receives m from p_j.  CI_m4 is the packet's CI after R4, and so on. *)
RECEIVE(packet) ==
    LET i == packet.to
        j == packet.from
        D == packet.msg.dests
    IN  \* Differs: R1 and R3 misprint DLV as DVL.
        /\ \A <<k, t>> \in packet.DC : t <= DLV[i][k]                     \* R1
        /\ Deliver(packet)                                                \* R2
        /\ DLV' = [DLV EXCEPT ![i][j] = packet.tau]                       \* R3
        /\ LET CI_m4 == packet.CI \cup {Tuple(j, packet.tau, D \ {i})}    \* R4
               \* Differs: the paper deletes inside the loop of R5, in no
               \* stated order.  Here all tests come before the deletions.
               Redundant(a, C) == Same(a, C) = {} /\ Later(a, C) # {}     \* R5
               CI5   == {a \in CI[i] : ~Redundant(a, CI_m4)}
               CI_m5 == {b \in CI_m4 : ~Redundant(b, CI[i])}
               Common(a) == {l \in a.D : \A b \in Same(a, CI_m5) : l \in b.D}
               CI6   == {[a EXCEPT !.D = Common(a)] : a \in CI5}          \* R6
               CI_m6 == {b \in CI_m5 : Same(b, CI5) = {}}
               CI7   == CI6 \cup CI_m6                                    \* R7
               Replaced(a) == UNION {b.D : b \in Later(a, CI7)}
               CI8   == {[a EXCEPT !.D = @ \ Replaced(a)] : a \in CI7}    \* R8
           IN  CI' = [CI EXCEPT ![i] = DeleteEmptyTuples(CI8)]            \* R9
        /\ UNCHANGED tau

-------------------------------------------------------------------------------
Receive == \E packet \in network : RECEIVE(packet)

Next ==
    \/ \E i \in Proc : \E m \in Multicasts(i) : SEND(i, m)
    \/ Receive
    \/ Quiescent /\ UNCHANGED vars

Spec == Init /\ [][Next]_vars /\ WF_vars(Receive)

THEOREM Spec => [](TypeOK /\ CausalOrder) /\ Delivery

(* False, as Jang-waits.cfg shows: a message may wait for another sender. *)
NoMessageWaits ==
    \A packet \in network : FirstInChannel(packet) => ENABLED RECEIVE(packet)
===============================================================================
