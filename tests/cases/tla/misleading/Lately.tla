---- MODULE Lately ----
\* Each invariant is false, and a TLC before a fix of 2026 finds no error.
EXTENDS Naturals
VARIABLES n, kept
Init == n = 0 /\ kept = {}
Next == UNCHANGED <<n, kept>>

SomePairFits == {<<a, b>> \in {<<n + 1, 2, 3>>} : a + b = 3} # {}
HasNoKey == \A key \in DOMAIN [x, y \in {n}, <<a, b>> \in {<<3, 4>>} |-> a] : FALSE

IsAt == [k \in {1} |-> k = n]
Arrive == (n' = 1 /\ IsAt'[1] /\ UNCHANGED kept) \/ Next
StaysHome == n = 0

\* The first step leads to more states than TLC keeps in memory.
Spread == \/ n = 0 /\ n' \in 1..30000 /\ kept' = {s \in SUBSET {1, 2} : 1 \in s}
          \/ n = 12000 /\ {} \notin kept /\ n' = 99999 /\ UNCHANGED kept
Counter == n
StaysLow == n < 99999
====
