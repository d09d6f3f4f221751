---- MODULE Batch ----
\* b answers the first message in its queue, and throws the second away.
EXTENDS Integers, Sequences
VARIABLES inbox, n
Init == inbox = [p \in {"a", "b"} |-> <<>>] /\ n = [p \in {"a", "b"} |-> 0]
Post == n["a"] = 0 /\ inbox' = [inbox EXCEPT !["b"] = <<"ask", "news">>] /\ n' = [n EXCEPT !["a"] = 1]
Work == /\ inbox["b"] # <<>> /\ Head(inbox["b"]) = "ask"
        /\ inbox' = [inbox EXCEPT !["a"] = <<"yes">>, !["b"] = <<>>] /\ n' = [n EXCEPT !["b"] = 1]
Next == Post \/ Work
Inv == n["b"] = 0
====
