---- MODULE RunsInner ----
EXTENDS Naturals, TLC
CONSTANT Most
VARIABLE v
same == v
vars == <<v>>
Choose == v \in 1..Most /\ v # 1
Key == RandomElement(1..Most)
====
