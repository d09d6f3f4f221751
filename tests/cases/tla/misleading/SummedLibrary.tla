---- MODULE SummedLibrary ----
\* Its local definitions have the names of the variables of Summed.
EXTENDS Naturals, Sequences
Total(s) == LET sum[i \in 0..Len(s)] == IF i = 0 THEN 0 ELSE sum[i - 1] + s[i] IN sum[Len(s)]
Twice(n) == LET count == 2 * n IN count
====
