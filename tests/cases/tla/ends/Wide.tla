---- MODULE Wide ----
\* The run simply ends. Each guard is false for many long records.
EXTENDS Naturals
VARIABLES open, n
Orders == [customer : {"the customer, with a long name"}, article : {"an article, with a long name"}, number : 1..36]
IsOpen(table, order, kind) == order.number % 6 = kind /\ table[order] /\ order.number = n
Handle(kind) == \E order \in Orders : IsOpen(open, order, kind) /\ open' = [open EXCEPT ![order] = FALSE] /\ n' = n + 1
Reopen == \E order \in Orders : n > 1 /\ IsOpen(open, order, 6) /\ UNCHANGED <<open, n>>
Refund == \E order \in Orders : n > 1 /\ IsOpen(open, order, 7) /\ UNCHANGED <<open, n>>
Init == open = [order \in Orders |-> TRUE] /\ n = 1
Next == Reopen \/ Refund \/ \E kind \in 0..5 : Handle(kind)
====
