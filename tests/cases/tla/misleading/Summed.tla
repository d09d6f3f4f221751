---- MODULE Summed ----
\* The variables have the names of a recursive function and of a definition in the library.
EXTENDS Naturals, SummedLibrary
VARIABLES sum, count
Init == sum = 0 /\ count = 1
Next == sum' = Total(<<1, 2>>) /\ count' = IF count < 4 THEN Twice(count) ELSE count
Small == sum + count < 7
====
