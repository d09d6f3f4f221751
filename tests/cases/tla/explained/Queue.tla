---- MODULE Queue ----
EXTENDS Naturals, Sequences
VARIABLE items
LOCAL Before(a, b) == a.n < b.n
Sorted == \A i, j \in DOMAIN items : i < j => Before(items[i], items[j])
====
