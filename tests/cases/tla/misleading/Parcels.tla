---- MODULE Parcels ----
\* Printing a bag exchanges the numbers of its members.
EXTENDS Naturals, Bags, TLC
VARIABLE net
Init == net = SetToBag({2})
Next == /\ net' = IF BagCardinality(net) = 1 THEN net (+) SetToBag({1}) (+) SetToBag({1}) ELSE net
        /\ PrintT(net')
Once == CopiesIn(1, net) <= 1
====
