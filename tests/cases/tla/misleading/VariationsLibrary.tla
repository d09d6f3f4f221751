---- MODULE VariationsLibrary ----
EXTENDS Naturals
Double(k) == LET total(j) == j + j IN total(k)
LOCAL spare(k) == k + 1
Spare(k) == spare(k)
Cut(f, S) == [i \in S |-> f[i]]
====
