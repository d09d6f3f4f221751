---- MODULE Runs ----
\* Variations of the defects of TLC that concern its search. A configuration selects one.
EXTENDS Naturals, Sequences, TLC
VARIABLE x
I == INSTANCE RunsInner WITH v <- x, Most <- 999999
Of(y) == INSTANCE RunsInner WITH v <- y, Most <- 3
Init == x = 0
Count == x' = x + 1
Step == x' = (x + 1) % 6
Cycling == Init /\ [][Step]_x /\ WF_x(Step)
Small == x < 3
AtMostThree == x <= 3
NotTwo == x # 2
NotNine == x # 9
ReachesNine == <>(x = 9)

NextIsShallow == TLCGet("level")' <= 3
IsLevel == x + 1 = TLCGet("level")
AlwaysLevel == []IsLevel

Faulty == {}
IsOne == x = 1
Is(p, q) == p = q
NoneFaulty == <>IsOne /\ ((\E p \in Faulty : x = p) ~> (x = 9))
Watched == <>Is(x, 1) /\ \A w \in {1, 2} : Is(w, 3) ~> (x = 9)
SwitchedOff == <>(x = 2) /\ (IsOne ~> (x = 9))
AllRecover == <>IsOne /\ [](IsOne => \A p \in Faulty : <>(x = p))

IsCapped == TRUE
Avoiding == Init /\ [][Step]_x /\ ~<>(x = 3)
Optional == Init /\ [][Step]_x /\ (IsCapped => []Small)
Assuming == Init /\ [][Step]_x /\ (<>[](x = 0) => []<>(x = 1)) /\ (IsOne ~> x = 2)
Noticing == Init /\ [][Step]_x /\ (<>IsOne => ReachesNine \/ \A i \in 1..2 : []<>(x = i))
Spelled == Init /\ [][Step]_x /\ \A i \in 1..40 : []<>(x = i) => []<>(x = i + 1)

Keep(y) == UNCHANGED y
Kept == Keep(I!vars)
Through == I!same = 0
Assigned == I!same' = 1

Chosen == Of(x)!Choose
Pick(y) == x' \in 1..3 /\ y # 1
Pass(y) == Pick(y)
CanPick == ENABLED Pass(x')

Drawn == x = I!Key
IsDrawn == x = I!Key

Parity == x % 2
Edited == Tail([[i \in 1..2 |-> 8] EXCEPT ![2] = 9])[1]
Hidden == x' = IF x < 4 THEN x + 1 ELSE Edited
====
