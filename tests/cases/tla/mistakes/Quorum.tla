---- MODULE Quorum ----
EXTENDS Naturals, FiniteSets
VARIABLES votes, open
Init == votes = {} /\ open = FALSE
Vote == \E v \in {1, 2} \ votes : votes' = votes \cup {v} /\ UNCHANGED open
Open == \E Q \in SUBSET votes : Cardinality(Q) >= 3 /\ open' = TRUE /\ UNCHANGED votes
Next == Vote \/ Open
====
