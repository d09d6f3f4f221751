---------------------------------- MODULE KS ----------------------------------
\* precede tlc KS.tla
\* It needs KS.cfg and Network.tla in the same folder.
(***************************************************************************)
(* Kshemkalyani and Singhal, "Necessary and sufficient conditions on       *)
(* information for causal message ordering and their optimal               *)
(* implementation", Distributed Computing 11(2), 1998, Section 4.3.        *)
(*                                                                         *)
(* An entry [s, t, Dests] says that the nodes in Dests must still get      *)
(* message t of sender s.                                                  *)
(*                                                                         *)
(* Differs: the paper assumes FIFO channels (Section 2.1).  These reorder, *)
(* since the algorithm allows it.                                          *)
(***************************************************************************)
EXTENDS Network

ASSUME N >= 2  \* no process sends to itself

VARIABLES
    clock,  \* clock[j] counts the messages that j has sent
    SR,     \* SR[j][i]: the timestamp of the last message from i delivered to j
    LOG     \* LOG[j]: a set of entries

vars == <<clock, SR, LOG, networkVars>>

Entry(s, t, Dests) == [s |-> s, t |-> t, Dests |-> Dests]

Has(L, s, t) == \E l \in L : l.s = s /\ l.t = t

Log == SUBSET [s : Proc, t : Nat, Dests : SUBSET Proc]

TypeOK ==
    /\ NetworkTypeOK([to : Proc, k : Proc, t_k : Nat, msg : Message, O_M : Log])
    /\ clock \in [Proc -> Nat]
    /\ SR \in [Proc -> [Proc -> Nat]]
    /\ LOG \in [Proc -> Log]

Init ==
    /\ NetworkInit
    /\ clock = [j \in Proc |-> 0]
    /\ SR = [j \in Proc |-> [i \in Proc |-> 0]]
    /\ LOG = [j \in Proc |-> {Entry(i, 0, {}) : i \in Proc}]

(* The paper's last procedure comes first, since the others use it. *)
PURGE_NULL_ENTRIES(L) ==
    L \ {l \in L : l.Dests = {} /\ \E x \in L : x.s = l.s /\ l.t < x.t}

-------------------------------------------------------------------------------
(* j sends a message M to Dests.  LOG3 is LOG[j] after step 3, and so on. *)
SND(j, M) ==
    LET Dests == M.dests
        t_j   == clock[j] + 1
        \* The two inner loops of SND(2).  The second is the same as a purge.
        Modified(o, d) ==
            IF d \notin o.Dests THEN [o EXCEPT !.Dests = @ \ Dests]
                                ELSE [o EXCEPT !.Dests = (@ \ Dests) \cup {d}]
        O_M(d) == PURGE_NULL_ENTRIES({Modified(o, d) : o \in LOG[j]})
    IN  /\ clock' = [clock EXCEPT ![j] = t_j]                         \* SND(1)
        /\ Send(M, {[to |-> d, k |-> j, t_k |-> t_j,                  \* SND(2)
                     msg |-> M, O_M |-> O_M(d)] : d \in Dests})
        /\ LET LOG3 == {[l EXCEPT !.Dests = @ \ Dests] :              \* SND(3)
                           l \in LOG[j]}
               LOG4 == LOG3 \cup {Entry(j, t_j, Dests)}               \* SND(4)
           IN  LOG' = [LOG EXCEPT ![j] = PURGE_NULL_ENTRIES(LOG4)]    \* SND(5)
        /\ UNCHANGED SR

(* Step 4 of RCV: merge O_M and the log L, without the redundant entries. *)
Merge(O_M, L) ==
    LET \* The first loop marks entries for deletion.
        \* Differs: the first test is printed with l_{s,t'}, which is always
        \* in the log.  The comment below it has l_{s,t}.
        MarkedO == {o \in O_M : \E l \in L :
                       l.s = o.s /\ o.t < l.t /\ ~Has(L, l.s, o.t)}
        MarkedL == {l \in L : \E o \in O_M :
                       l.s = o.s /\ l.t < o.t /\ ~Has(O_M, o.s, l.t)}
        KeptO == O_M \ MarkedO
        KeptL == L \ MarkedL
        \* The second loop, over the entries that both have.
        Intersected(l) ==
            [l EXCEPT !.Dests = {d \in @ : \A o \in KeptO :
                                    o.s = l.s /\ o.t = l.t => d \in o.Dests}]
    IN  {Intersected(l) : l \in KeptL} \cup {o \in KeptO : ~Has(KeptL, o.s, o.t)}

(* j receives a message (k, t_k, M, Dests, O_M) from k. *)
RCV(packet) ==
    LET j     == packet.to
        k     == packet.k
        t_k   == packet.t_k
        Dests == packet.msg.dests
    IN  /\ \A o \in packet.O_M : j \in o.Dests => o.t <= SR[j][o.s]   \* RCV(1)
        /\ Deliver(packet)                                            \* RCV(2)
        /\ SR' = [SR EXCEPT ![j][k] = t_k]
        /\ LET O_M  == {[o EXCEPT !.Dests = @ \ {j}] :                \* RCV(3)
                           o \in {Entry(k, t_k, Dests)} \cup packet.O_M}
               LOG4 == Merge(O_M, LOG[j])                             \* RCV(4)
           IN  LOG' = [LOG EXCEPT ![j] = PURGE_NULL_ENTRIES(LOG4)]    \* RCV(5)
        /\ UNCHANGED clock

-------------------------------------------------------------------------------
Receive == \E packet \in network : RCV(packet)

Next ==
    \/ \E j \in Proc : \E M \in Multicasts(j) : SND(j, M)
    \/ Receive
    \/ Quiescent /\ UNCHANGED vars

Spec == Init /\ [][Next]_vars /\ WF_vars(Receive)

-------------------------------------------------------------------------------
(* The fact <<s, t, d>> says that d must still get message t of sender s. *)
Facts(L) == UNION {{<<l.s, l.t, d>> : d \in l.Dests} : l \in L}

(* The facts that the Propagation Constraints (Section 3.4) require at j,  *)
(* whose causal past has these messages.  By CausalOrder, m is known       *)
(* to be delivered at j itself, and at the sender of any later message.    *)
Required(j, past) ==
    LET Later(m)     == {x \in past : m \in before[x]}
        Delivered(m) == {j} \cup {x.sender : x \in Later(m)}    \* PC1
        Covered(m)   == UNION {x.dests : x \in Later(m)}        \* PC2
    IN  UNION {{<<m.sender, m.number, d>> :
                   d \in m.dests \ (Delivered(m) \cup Covered(m))} : m \in past}

(* Theorem 7: logs and packets hold the required facts, and no others.     *)
(* A message itself covers the facts about its other destinations.         *)
Minimality ==
    /\ \A j \in Proc :
          Facts(LOG[j]) = Required(j, WithPredecessors(SentBy(j) \cup delivered[j]))
    /\ \A p \in network :
          Facts(p.O_M) = {<<s, t, d>> \in Required(p.k, before[p.msg]) :
                             d \notin p.msg.dests \ {p.to}}

THEOREM Spec => [](TypeOK /\ CausalOrder /\ Minimality) /\ Delivery

(* False, as KS-waits.cfg shows: a message may wait for another sender. *)
NoMessageWaits ==
    \A packet \in network : FirstInChannel(packet) => ENABLED RCV(packet)
===============================================================================
