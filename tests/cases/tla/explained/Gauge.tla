---- MODULE Gauge ----
EXTENDS Integers
VARIABLE level
High == level >= 5
Rises == High /\ [][level' > level]_level
====
