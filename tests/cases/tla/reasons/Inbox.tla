---- MODULE Inbox ----
VARIABLES box, n
Init == box = [p \in {"a","b"} |-> {}] /\ n = 0
FillA == n = 0 /\ n' = 1 /\ box' = [box EXCEPT !["a"] = {1}]
FillB == n = 1 /\ n' = 2 /\ box' = [box EXCEPT !["b"] = {2}]
Use == n = 2 /\ {1} \subseteq box["a"] /\ n' = 3 /\ UNCHANGED box
Next == FillA \/ FillB \/ Use
Inv == n # 3
====
