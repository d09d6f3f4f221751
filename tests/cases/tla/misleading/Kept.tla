---- MODULE Kept ----
\* The conjunct []P comes from an operator.
EXTENDS Naturals
VARIABLE x
Keep(P) == []P
Init == x = 0
Next == x' = (x + 1) % 5
Spec == Init /\ [][Next]_x /\ Keep(x < 3)
Small == x < 4
====
