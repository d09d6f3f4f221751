---- MODULE Vote ----
VARIABLES msgs, voted
Voters == {"v1", "v2", "v3"}
Init == msgs = {} /\ voted = [v \in Voters |-> FALSE]
Send(m) == msgs' = msgs \cup {m}
HasVoted(v) == [type |-> "yes", voter |-> v] \in msgs
LeaderCalls == Send([type |-> "call"]) /\ UNCHANGED voted
Answer(v) == /\ [type |-> "call"] \in msgs /\ Send([type |-> "yes", voter |-> v])
             /\ voted' = [voted EXCEPT ![v] = TRUE]
LeaderDecides == /\ \E v, w \in Voters : v # w /\ HasVoted(v) /\ HasVoted(w)
                 /\ Send([type |-> "decided"]) /\ UNCHANGED voted
Next == LeaderCalls \/ LeaderDecides \/ \E v \in Voters : Answer(v)
Undecided == [type |-> "decided"] \notin msgs
====
