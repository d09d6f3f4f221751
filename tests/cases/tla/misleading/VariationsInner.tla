---- MODULE VariationsInner ----
EXTENDS Naturals, Sequences
VARIABLES cur, next, queue
total == Len(queue) + cur
Twice == total + total
Move == cur' = 1 /\ next' = 7
IsOther(t) == t # cur'
Without(q, v) == SelectSeq(q, LAMBDA t : t # v)
Remaining == SelectSeq(queue, LAMBDA t : t # cur)
CanServeByName == ENABLED (Move /\ queue' = SelectSeq(queue, IsOther) /\ Len(queue') = 1)
CanServeByArgument == ENABLED (Move /\ queue' = Without(queue, cur') /\ Len(queue') = 1)
CanServeRemaining == ENABLED (Move /\ queue' = queue /\ Len(Remaining') = 1)
====
