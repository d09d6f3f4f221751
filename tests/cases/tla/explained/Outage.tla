---- MODULE Outage ----
\* b works on the first message. It loses the second, which is alone in its queue, when its power goes off.
EXTENDS Integers, Sequences
VARIABLES inbox, n
Init == inbox = [p \in {"a", "b"} |-> <<>>] /\ n = [p \in {"a", "b"} |-> 0]
Post == n["a"] = n["b"] /\ inbox' = [inbox EXCEPT !["b"] = Append(@, "ask")] /\ n' = [n EXCEPT !["a"] = @ + 1]
Work == /\ n["b"] = 0 /\ inbox["b"] # <<>>
        /\ inbox' = [inbox EXCEPT !["b"] = Tail(@)] /\ n' = [n EXCEPT !["b"] = 1]
PowerOff == n["a"] = 2 /\ inbox' = [inbox EXCEPT !["b"] = <<>>] /\ n' = [n EXCEPT !["b"] = -1]
Next == Post \/ Work \/ PowerOff
Inv == n["b"] >= 0
====
