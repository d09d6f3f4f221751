---- MODULE Member ----
\* The test for a sequence ignores the EXCEPT.
EXTENDS Naturals, Sequences
VARIABLE n
Sum[i \in 1..2] == IF i = 1 THEN 0 ELSE Sum[i - 1]
Init == n = 0
Next == n' = IF [Sum EXCEPT ![2] = 9] \in Seq({0}) THEN 0 ELSE 9
NoNine == n # 9
====
