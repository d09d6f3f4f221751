---- MODULE Steps ----
\* An action property whose conjuncts all fail in step 2, and an invariant that a careless explanation gets wrong.
EXTENDS Integers
VARIABLES level, tank, names
Init == level = 0 /\ tank = <<5, 5>> /\ names = {"zoe", "abe"}
Next == level < 2 /\ level' = level + 1 /\ tank' = [tank EXCEPT ![2] = 7 - 4 * level] /\ UNCHANGED names
Second == INSTANCE Gauge WITH level <- tank[2]
Full == \A i \in 1..2 : tank[i] >= 5
Grows == [][/\ \A i \in 1..2 : tank'[i] >= tank[i]
            /\ Full'
            /\ level = 1 => UNCHANGED <<names, level>>
            /\ LET sum == tank[1] + tank[2] IN sum' > sum]_tank
Refines == Second!Rises
Inv == /\ Second!High
       /\ level = 2 => (CHOOSE name \in names : TRUE) = "abe"
====
