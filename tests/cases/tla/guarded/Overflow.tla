---- MODULE Overflow ----
EXTENDS Naturals, TLC
VARIABLES on, n
Init == on = FALSE /\ n = 0
Next == on' = ~on /\ n' = IF n < 4 THEN n + 1 ELSE Assert(FALSE, "overflow")
Inv == on \in BOOLEAN
V == on
====
