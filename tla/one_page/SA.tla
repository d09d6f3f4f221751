---------------------------------- MODULE SA ----------------------------------
\* precede tlc SA.tla
\* It needs SA.cfg and Network.tla in the same folder.
(***************************************************************************)
(* Sanchez and Alvarez, "A lightweight asynchronous algorithm for causal   *)
(* delivery using extra message insertion", DISC 2000, Section 3.  The     *)
(* paper gives its steps in prose; the labels u1 to x3 are ours.           *)
(*                                                                         *)
(* The entry [x, y] of a matrix is the constraint that P_y has delivered   *)
(* so many messages from P_x, extra ones included.                         *)
(***************************************************************************)
EXTENDS Network

ASSUME N >= 2  \* no process sends to itself

CONSTANT k  \* the threshold: how many non-zero entries a process allows

(* Differs: the paper has N < k <= N^2, but with three processes a matrix  *)
(* never has more than four non-zero entries, so no extra message would be *)
(* sent.  With k = 1, four sends try every step.                           *)
ASSUME k \in Nat

VARIABLES
    M,      \* M[i]: the matrix of P_i
    DELIV   \* DELIV[i][x] counts the messages from x delivered to i

vars == <<M, DELIV, networkVars>>

Max(a, b) == IF a > b THEN a ELSE b

Column(matrix, j) == [x \in Proc |-> matrix[x, j]]

NonZeros(f) == Cardinality({e \in DOMAIN f : f[e] # 0})

Satisfies(j, column) == \A x \in Proc : DELIV[j][x] >= column[x]

Counts == [Proc -> Nat]
Matrix == [Proc \X Proc -> Nat]

TypeOK ==
    /\ NetworkTypeOK(
          [type : {"user"}, from : Proc, to : Proc, msg : Message, matrix : Matrix]
          \cup [type : {"extra"}, from : Proc, to : Proc, column : Counts])
    /\ M \in [Proc -> Matrix]
    /\ DELIV \in [Proc -> Counts]

Init ==
    /\ NetworkInit
    /\ M = [i \in Proc |-> [x, y \in Proc |-> 0]]
    /\ DELIV = [i \in Proc |-> [x \in Proc |-> 0]]

(* After P_i has sent any message to P_j, column j only counts that message. *)
ReplaceColumn(matrix, i, j) ==
    [x, y \in Proc |-> CASE y # j          -> matrix[x, y]
                         [] y = j /\ x # i -> 0
                         [] y = j /\ x = i -> matrix[i, j] + 1]

(* The column with the most non-zero entries; of several, the first. *)
Fullest(matrix) ==
    LET Size(y) == NonZeros(Column(matrix, y))
    IN  CHOOSE j \in Proc : \A y \in Proc : \/ Size(j) > Size(y)
                                            \/ Size(j) = Size(y) /\ j <= y

(* P_i makes its matrix small enough.  The result has the new matrix, and  *)
(* the extra messages that this takes.                                     *)
(*                                                                         *)
(* Differs: the paper does not say when or how often to test; here after   *)
(* each user message, until the matrix is small.  Its definition of k      *)
(* allows k entries, as here, but its example acts already at k.  We also  *)
(* stop if nothing can be saved, which happens only for k < N - 1.         *)
RECURSIVE ClearEntries(_, _)
ClearEntries(matrix, i) ==
    LET Extra(j) == [type |-> "extra", from |-> i, to |-> j,              \* x2
                     column |-> Column(matrix, j)]
        \* A function, so that TLC computes its argument only once.
        clear[j \in Proc] ==
            IF NonZeros(Column(matrix, j)) < 2
            THEN [matrix |-> matrix, extras |-> {}]
            ELSE [ClearEntries(ReplaceColumn(matrix, i, j), i)
                     EXCEPT !.extras = @ \cup {Extra(j)}]
    IN  IF NonZeros(matrix) > k                                           \* x1
        THEN clear[Fullest(matrix)]
        ELSE [matrix |-> matrix, extras |-> {}]

-------------------------------------------------------------------------------
(* P_i sends the user message m to P_j. *)
SendUser(i, m) ==
    \E j \in m.dests :
        LET packet  == [type |-> "user", from |-> i, to |-> j,            \* u1
                        msg |-> m, matrix |-> M[i]]
            cleared == ClearEntries(ReplaceColumn(M[i], i, j), i)         \* u2
        IN  /\ Send(m, {packet} \cup cleared.extras)
            /\ M' = [M EXCEPT ![i] = cleared.matrix]
            /\ UNCHANGED DELIV

(* P_j receives a user message from P_i.  Its own column is always zero. *)
ReceiveUser(packet) ==
    LET j   == packet.to
        i   == packet.from
        M_m == packet.matrix
    IN  /\ Satisfies(j, Column(M_m, j))                                   \* d1
        /\ LET merged == [x, y \in Proc |->                               \* d2
                             IF y = j THEN 0 ELSE Max(M_m[x, y], M[j][x, y])]
               cleared == ClearEntries(merged, j)
           IN  /\ DeliverAndSend(packet, cleared.extras)
               /\ M' = [M EXCEPT ![j] = cleared.matrix]
        /\ DELIV' = [DELIV EXCEPT ![j][i] = @ + 1]

(* P_j receives an extra message.  Its matrix stays as it is (Lemma 2). *)
ReceiveExtra(packet) ==
    /\ Satisfies(packet.to, packet.column)                                \* x3
    /\ Consume(packet)
    /\ DELIV' = [DELIV EXCEPT ![packet.to][packet.from] = @ + 1]
    /\ UNCHANGED M

-------------------------------------------------------------------------------
Receive ==
    \E packet \in network : \/ packet.type = "user" /\ ReceiveUser(packet)
                            \/ packet.type = "extra" /\ ReceiveExtra(packet)

Next ==
    \/ \E i \in Proc : \E m \in Unicasts(i) : SendUser(i, m)
    \/ Receive
    \/ Quiescent /\ UNCHANGED vars

Spec == Init /\ [][Next]_vars /\ WF_vars(Receive)

THEOREM Spec => [](TypeOK /\ CausalOrder) /\ Delivery

(* False, as SA-waits.cfg shows: a message may wait for another sender. *)
NoMessageWaits ==
    \A packet \in network :
        LET channel == {p \in network : p.from = packet.from /\ p.to = packet.to}
        IN  packet.type = "user" /\ channel = {packet} => ENABLED ReceiveUser(packet)
===============================================================================
