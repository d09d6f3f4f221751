---- MODULE Line ----
\* Serve should count the customer. The queue is empty in the step that forgets it, so Head(queue) is undefined there.
EXTENDS Naturals, Sequences
VARIABLES queue, desk, served
Init == queue = <<7>> /\ desk = 0 /\ served = 0
Call == queue # <<>> /\ desk' = Head(queue) /\ queue' = Tail(queue) /\ UNCHANGED served
Serve == /\ desk # 0
         /\ desk' = 0
         /\ served' = served + 1
         /\ UNCHANGED queue
Abstract == [][Call \/ Serve]_<<queue, desk, served>>
Idle == ~ENABLED Call
Leave == /\ Idle
         /\ IF desk > 5 THEN desk' = 0 ELSE desk' = 1
         /\ UNCHANGED <<queue, served>>
         /\ desk' <= 1
Next == Call \/ Leave
====
