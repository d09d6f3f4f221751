---- MODULE Dial ----
EXTENDS Naturals, TLC
VARIABLES n, turns
Init == n = 0 /\ turns = 0
Turn == n' = (n + 1) % 3 /\ UNCHANGED turns
Climb == n < 2 /\ n' = n + 1 /\ UNCHANGED turns
Count == turns' = turns + 1 /\ UNCHANGED n
Asserting == Turn /\ Assert(n < 2, "too far")
Dividing == Turn /\ 1 \div (2 - n) < 2
Printing == Turn /\ PrintT(<<"at", n>>)
Spec == Init /\ [][Turn]_n /\ WF_n(Turn)
Small == n < 3
Low == n < 2
Moved == n > 0
Typed == n < 2 \/ n.field
Rests == <>[](n = 0)
Returns == []<>(n = 0)
Never == TLCGet("distinct") = 0
Shown == [n |-> 10 * n]
====
