---- MODULE PrimedSpec ----
EXTENDS Naturals
VARIABLES round, last
Init == /\ round = 0
        /\ last' = "start"
Next == round < 2 /\ round' = round + 1 /\ last' = "tick"
Spec == Init /\ [][Next]_<<round, last>>
====
