---------------------------------- MODULE GK ----------------------------------
\* precede tlc GK.tla
\* It needs GK.cfg and Network.tla in the same folder.
(***************************************************************************)
(* Gambhire and Kshemkalyani, "Reducing false causality in causal message  *)
(* ordering", HiPC 2000, Figure 3.                                         *)
(*                                                                         *)
(* The application chooses the earlier event p of its process on which a   *)
(* send depends, or 0 for none.  A delivery depends only on its send.      *)
(* CausalOrder is about these dependencies, not all of happened-before.    *)
(*                                                                         *)
(* Differs: the paper also has internal events, and an event may depend on *)
(* several earlier ones of its process, of which p is the latest.  Here    *)
(* there are no internal events, and a send depends directly on p alone.   *)
(***************************************************************************)
EXTENDS Network, Sequences

ASSUME N >= 2  \* no process sends to itself

VARIABLES
    DELIV,      \* D1: DELIV[i][k] counts the messages from k delivered to i
    SENT_PREV,  \* D2: SENT_PREV[i][k, l] counts those from k to l up to MCV,
    SENT_CONC,  \* D3: and SENT_CONC[i][k, l] those after it, as far as i knows
    \* Differs: Figure 3 omits the inputs of the test in E1.  Of the vectors
    \* ECV and MCV of process i, we keep only component i.
    ECV,        \* ECV[i]: the number of the latest send or delivery of i
    MCV,        \* MCV[i]: the number of its latest send whose test was true
    events      \* history: events[i][p] is the message of event p of i

vars == <<DELIV, SENT_PREV, SENT_CONC, ECV, MCV, events, networkVars>>

Max(a, b) == IF a > b THEN a ELSE b

Zeros == [k, l \in Proc |-> 0]

(* Differs: Figure 3 shows one destination j.  Here E6, E7 and R3 take all *)
(* destinations of a multicast.                                            *)
Incremented(matrix, i, dests) ==
    [k, l \in Proc |-> matrix[k, l] + IF k = i /\ l \in dests THEN 1 ELSE 0]

Matrix == [Proc \X Proc -> Nat]

TypeOK ==
    /\ NetworkTypeOK([to : Proc, from : Proc, msg : Message,
                      SP : Matrix, SC : Matrix])
    /\ DELIV \in [Proc -> [Proc -> Nat]]
    /\ SENT_PREV \in [Proc -> Matrix]
    /\ SENT_CONC \in [Proc -> Matrix]
    /\ ECV \in [Proc -> Nat]
    /\ MCV \in [Proc -> Nat]
    /\ events \in [Proc -> Seq(Sent)]

Init ==
    /\ NetworkInit
    /\ DELIV = [i \in Proc |-> [k \in Proc |-> 0]]
    /\ SENT_PREV = [i \in Proc |-> Zeros]
    /\ SENT_CONC = [i \in Proc |-> Zeros]
    /\ ECV = [i \in Proc |-> 0]
    /\ MCV = [i \in Proc |-> 0]
    /\ events = [i \in Proc |-> <<>>]

(* The causes of a send that depends on event p of i, for CausalOrder. *)
Causes(i, p) == IF p = 0 THEN {} ELSE {events[i][p]}

-------------------------------------------------------------------------------
(* Emission of message M from P_i, as an event that depends on event p. *)
Emission(i, M, p) ==
    LET \* Differs: Figure 3 leaves the test, and the steps for ECV and MCV,
        \* to Section 3.2 and Definition 5.2.
        ShouldSemanticallyPrecede == p > MCV[i]
        Sum  == [k, l \in Proc |->                                    \* E2, E3
                    SENT_PREV[i][k, l] + SENT_CONC[i][k, l]]
        PREV == IF ShouldSemanticallyPrecede                          \* E1
                THEN Sum ELSE SENT_PREV[i]                            \* E4
        CONC == IF ShouldSemanticallyPrecede
                THEN Zeros ELSE SENT_CONC[i]                          \* E5
    IN  /\ SENT_PREV' = [SENT_PREV EXCEPT ![i] = PREV]
        /\ SendAfter(Causes(i, p), M,                                 \* E6
                     {[to |-> j, from |-> i, msg |-> M,
                       SP |-> PREV, SC |-> CONC] : j \in M.dests})
        /\ SENT_CONC' = [SENT_CONC EXCEPT                             \* E7
                            ![i] = Incremented(CONC, i, M.dests)]
        /\ ECV' = [ECV EXCEPT ![i] = @ + 1]
        /\ MCV' = [MCV EXCEPT ![i] = IF ShouldSemanticallyPrecede
                                     THEN ECV'[i] ELSE @]
        /\ events' = [events EXCEPT ![i] = Append(@, M)]
        /\ UNCHANGED DELIV

(* FirstInChannel gives the paper's FIFO channels (Section 2).  It is not  *)
(* enough that packets arrive in order: they must be delivered in it too.  *)
(* Reception of (M, SP, SC) at P_j from P_i. *)
Reception(packet) ==
    LET j  == packet.to
        i  == packet.from
        SP == packet.SP
    IN  /\ FirstInChannel(packet)
        /\ \A k \in Proc : SP[k, j] <= DELIV[j][k]                    \* R1
        /\ Deliver(packet)                                            \* R2
        /\ LET SC == Incremented(packet.SC, i, packet.msg.dests)      \* R3
           IN  /\ DELIV' = [DELIV EXCEPT ![j][i] = @ + 1]             \* R4
               /\ SENT_CONC' = [SENT_CONC EXCEPT ![j] =
                    [k, l \in Proc |->                                \* R5, R6
                       Max(SENT_CONC[j][k, l] + SENT_PREV[j][k, l],   \* R7
                           SP[k, l] + SC[k, l])
                       - Max(SENT_PREV[j][k, l], SP[k, l])]]
               /\ SENT_PREV' = [SENT_PREV EXCEPT ![j] =
                    [k, l \in Proc |->
                       Max(SENT_PREV[j][k, l], SP[k, l])]]            \* R8
        /\ ECV' = [ECV EXCEPT ![j] = @ + 1]
        /\ events' = [events EXCEPT ![j] = Append(@, packet.msg)]
        \* Differs: Definition 5.3 also merges the sender's MCV.  Figure 3
        \* does not send it, so MCV stays as it is.
        /\ UNCHANGED MCV

-------------------------------------------------------------------------------
Receive == \E packet \in network : Reception(packet)

Next ==
    \/ \E i \in Proc : \E M \in Multicasts(i), p \in 0..ECV[i] : Emission(i, M, p)
    \/ Receive
    \/ Quiescent /\ UNCHANGED vars

Spec == Init /\ [][Next]_vars /\ WF_vars(Receive)

THEOREM Spec => [](TypeOK /\ CausalOrder) /\ Delivery

(* False, as GK-waits.cfg shows: a message may wait for another sender. *)
NoMessageWaits ==
    \A packet \in network : FirstInChannel(packet) => ENABLED Reception(packet)
===============================================================================
