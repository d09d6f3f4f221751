---------------------------- MODULE IsolatedBuffers ----------------------------
(***************************************************************************)
(* Patel, Kshemkalyani, Byzantine-Tolerant Causal Unicast with Constant    *)
(* Message Space Overhead, arXiv 2610.07368, 2026, Algorithm 2.            *)
(* Reconstructed; the labels are those of pseudocode.md.  The queues of    *)
(* all destinations are kept in one sequence, oldest first.                *)
(*                                                                         *)
(* Assumes reliable FIFO channels and the load "unicast".                  *)
(* Checked: TypeOK, CausalOrder and NotStuck.                              *)
(***************************************************************************)
EXTENDS Permits

CONSTANTS
    IB_1, \* after it receives a message, a process a: does not flush  b: flushes
    IB_2, \* each queue holds a: any number of entries  b: one  c: two
    IB_3  \* process 1 a: is correct  b: never acknowledges  c: acknowledges before it delivers

ASSUME /\ IB_1 \in {"a", "b"}
       /\ IB_2 \in {"a", "b", "c"}
       /\ IB_3 \in {"a", "b", "c"}

ASSUME IB_3 \in {"b", "c"} => Procs = 1..Cardinality(Procs)

VARIABLES
    ls, ld,  \* ls[i][d], ld[i][s]: the last number sent to d, delivered from s
    lp,      \* lp[i][s]: the last message of s on which i may build
    U,       \* U[i]: unacknowledged messages
    Q,       \* Q[i]: messages whose permit is not sent
    withheld \* withheld[i]: messages acknowledged and not delivered (IB-3c)

vars == <<ls, ld, lp, U, Q, withheld, transportVars>>

TypeOK ==
    /\ TransportTypeOK
    /\ {ls, ld, lp} \subseteq [Procs -> [Procs -> Nat]]
    /\ \A i \in Procs : \A entry \in Range(U[i] \o Q[i]) : entry.msg.dests = {entry.d}

Init ==
    /\ TransportInit
    /\ ls = Everywhere(Everywhere(0)) /\ ld = Everywhere(Everywhere(0)) /\ lp = Everywhere(Everywhere(0))
    /\ U = Everywhere(<<>>) /\ Q = Everywhere(<<>>) /\ withheld = Everywhere(<<>>)

-------------------------------------------------------------------------------
(* The queues of process i during a step, and the packets of that step. *)
Local(i) == [U |-> U[i], Q |-> Q[i], out |-> <<>>]

Finish(net, i, here) ==
    /\ U' = [U EXCEPT ![i] = here.U]
    /\ Q' = [Q EXCEPT ![i] = here.Q]
    /\ Emit(net, i, here.out)

PacketOf(entry) == Copy(entry.msg, entry.d, [needs |-> entry.needs])

PermitOf(entry) == Notice(entry.msg.sender, entry.d, "permit", entry.msg.number)

Except(queues, entries) == SelectSeq(queues, LAMBDA entry : entry \notin Range(entries))

(* The oldest entry for d if its queue is full, as a sequence of one entry or none. *)
Overflow(queues, d) ==
    LET queue == SelectSeq(queues, LAMBDA entry : entry.d = d)
    IN  IF <<IB_2, Len(queue)>> \in {<<"b", 1>>, <<"c", 2>>} THEN <<Head(queue)>> ELSE <<>>

(* The entries leave U, and join Q if they need a permit. *)
RECURSIVE MovedToQ(_, _)
MovedToQ(here, entries) ==
    IF entries = <<>> THEN here
    ELSE LET entry == Head(entries)
             evicted == IF entry.needs THEN Overflow(here.Q, entry.d) ELSE <<>>
             joining == IF entry.needs THEN <<[entry EXCEPT !.gone = TRUE]>> ELSE <<>>
         IN  MovedToQ([U |-> Except(here.U, <<entry>>),
                       Q |-> Except(here.Q, evicted) \o joining,
                       out |-> here.out \o Map(evicted, PermitOf)], Tail(entries))       \* i10

(* i5.  Since dv only grows along a queue, the entries that may go are at its front. *)
Flushed(here, permitted) ==
    LET Goes(entry) == ~entry.gone /\ \A j \in Procs \ {entry.d} : entry.dv[j] <= permitted[j]
    IN  [here EXCEPT !.U = Map(here.U, LAMBDA entry : [entry EXCEPT !.gone = entry.gone \/ Goes(entry)]),
                     !.out = @ \o Map(SelectSeq(here.U, Goes), PacketOf)]

(* i8 *)
WithPermits(here) ==
    LET due == SelectSeq(here.Q, LAMBDA q : \A u \in Range(here.U) : u.d = q.d \/ u.msg.number > q.lm[u.d])
    IN  [here EXCEPT !.Q = Except(@, due), !.out = @ \o Map(due, PermitOf)]

Ready(packet) == TRUE

-------------------------------------------------------------------------------
Send(i, Dests) ==
    LET M == NextMessage(i, Dests)
        d == CHOOSE one \in Dests : TRUE
        evicted == Overflow(U[i], d)                                                     \* i1
        forced == Map(SelectSeq(evicted, LAMBDA e : ~e.gone), PacketOf)                  \* i10
        here == MovedToQ([Local(i) EXCEPT !.out = forced], evicted)
        entry == [msg |-> M, d |-> d, dv |-> ld[i], lm |-> ls[i], gone |-> FALSE,
                  needs |-> \E u \in Range(U[i]) : u.d # d]                              \* i2
    IN  /\ MaySend(i) /\ Cardinality(Dests) = 1
        /\ ls' = [ls EXCEPT ![i][d] = M.number]                                          \* i3
        /\ Finish(network, i, WithPermits(Flushed([here EXCEPT !.U = Append(@, entry)], lp[i]))) \* i4
        /\ NoteSend(M)
        /\ UNCHANGED <<ld, lp, withheld>>

ReceivePacket(packet) ==
    LET i == packet.to
        s == packet.from
        t == packet.msg.number
        permitted == [lp[i] EXCEPT ![s] = IF packet.control.needs THEN @ ELSE t]
        here == [Local(i) EXCEPT !.out = IF IB_3 = "b" /\ i = 1 THEN <<>> ELSE <<Notice(i, s, "ack", t)>>]
        withholds == IB_3 = "c" /\ i = 1
    IN  /\ ChannelAllows(packet, Ready)
        /\ IF t <= ld[i][s]                                                              \* i11
           THEN /\ Finish(Without(packet), i, Local(i))
                /\ NoteArrival(packet, {})
                /\ UNCHANGED <<ld, lp, withheld>>
           ELSE /\ ld' = [ld EXCEPT ![i][s] = t]                                         \* i6
                /\ lp' = [lp EXCEPT ![i] = permitted]
                /\ withheld' = [withheld EXCEPT ![i] = IF withholds THEN Append(@, packet.msg) ELSE @]
                /\ Finish(Without(packet), i, IF IB_1 = "b" THEN Flushed(here, permitted) ELSE here)
                /\ NoteArrival(packet, IF withholds THEN {} ELSE {packet.msg})
        /\ UNCHANGED ls

TakeSignal(signal) ==
    LET i == signal.to
        s == signal.from
        t == signal.control.t
        acknowledged == SelectSeq(U[i], LAMBDA u : u.d = s /\ u.msg.number <= t)
        permits == signal.control.kind = "permit" /\ lp[i][s] < t /\ t <= ld[i][s]
        permitted == [lp[i] EXCEPT ![s] = IF permits THEN t ELSE @]
    IN  /\ ChannelAllows(signal, Ready)
        /\ lp' = [lp EXCEPT ![i] = permitted]
        /\ Finish(Without(signal), i,
                  CASE signal.control.kind = "ack" -> WithPermits(MovedToQ(Local(i), acknowledged)) \* i7
                    [] permits -> Flushed(Local(i), permitted)                           \* i9
                    [] OTHER -> Local(i))
        /\ UNCHANGED <<ls, ld, withheld, past, held>>

(* IB-3c: the faulty process delivers the oldest message that it has withheld. *)
Internal(i) ==
    /\ withheld[i] # <<>>
    /\ withheld' = [withheld EXCEPT ![i] = Tail(@)]
    /\ DeliverFrom(i, past[i], held[i], {Head(withheld[i])})
    /\ UNCHANGED <<ls, ld, lp, U, Q, network>>

Receive(j) == \E packet \in PacketsTo(j) : ReceivePacket(packet)

ReceiveSignal(j) == \E signal \in SignalsTo(j) : TakeSignal(signal)

Move ==
    \/ \E j \in Procs : Receive(j)
    \/ \E j \in Procs : ReceiveSignal(j)
    \/ \E i \in Procs : Internal(i)

Next ==
    \/ \E i \in Procs : \E Dests \in DestinationSets(i) : Send(i, Dests)
    \/ Move

(* Every run within the bound is finite, so one fairness condition is enough. *)
Spec == Init /\ [][Next]_vars /\ WF_vars(Move)

-------------------------------------------------------------------------------
NotStuck == AllDelivered \/ ENABLED Move

NoNeedlessDelay == NeverHeldNeedlessly(Ready, LAMBDA i, s : withheld[i] # <<>> /\ Head(withheld[i]) = s.msg)
===============================================================================
