---- MODULE Forgot ----
VARIABLES jobs, done
Init == jobs = {1, 2} /\ done = {}
Finish(j) == jobs' = jobs \ {j} /\ done' = done \cup {j}
Drop(j) == jobs' = jobs \ {j}
Next == \E j \in jobs : Finish(j) \/ Drop(j)
====
