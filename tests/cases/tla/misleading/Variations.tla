---- MODULE Variations ----
\* Each predicate is true in every state, and is a variation of a known defect of TLC.
EXTENDS Naturals, Sequences, FiniteSets, Bags, TLC, VariationsLibrary
VARIABLES n, line, total, next, spare
Init == n = 0 /\ line = <<1, 2>> /\ total = 7 /\ next = 0 /\ spare = 0
Next == UNCHANGED <<n, line, total, next, spare>>
I == INSTANCE VariationsInner WITH cur <- next, next <- spare, queue <- line
Of(v) == INSTANCE VariationsInner WITH cur <- v, next <- spare, queue <- line

ClashInInstance == I!Twice = 4
ClashWithArgument == Of(n)!Twice = 4
ClashInLet == Double(n) = 0
ClashOfLocal == Spare(n) = 1

Zeros == [i \in 1..2 |-> n]
Sums[i \in 1..2] == IF i = 1 THEN n ELSE Sums[i - 1]
EditCompared == LET f == [i \in 1..2 |-> n] IN f[1] = 0 /\ <<0, 9>> = [f EXCEPT ![2] = 9]
EditSorted == SortSeq([[i \in 1..2 |-> n] EXCEPT ![1] = 9], <)[2] = 9
EditInProduct == LET f == [i \in 1..2 |-> n] IN f[1] = 0 /\ [f EXCEPT ![2] = 9] \in {0} \X {9}
EditOfField == Tail([[log |-> [i \in 1..2 |-> n]] EXCEPT !.log[2] = 9].log)[1] = 9
EditOfRow == Tail([<<[i \in 1..2 |-> n]>> EXCEPT ![1] = [@ EXCEPT ![2] = 9]][1])[1] = 9
EditOfUnion == <<0, 9>> = [[i \in UNION {1..1, 2..2} |-> n] EXCEPT ![2] = 9]
EditOfRecursive == <<0, 9>> = [Sums EXCEPT ![2] = 9]
EditInRecursion == LET f[k \in 0..1] == IF k = 0 THEN <<0, 9>> = [[i \in 1..2 |-> n] EXCEPT ![2] = 9] ELSE f[0] IN f[1]
EditTwice == LET f == [[l \in {1} \X {1, 2} |-> [a |-> n]] EXCEPT ![<<1, 1>>] = [a |-> 1]]
                 g == [f EXCEPT ![<<1, 2>>] = [a |-> 2]]
             IN  g # f /\ {f[l].a : l \in DOMAIN f} = {0, 1} /\ {g[l].a : l \in DOMAIN g} = {1, 2}
EditPrinted == LET f == [[l \in {1} \X {1, 2} |-> Zeros] EXCEPT ![<<1, 1>>] = <<5, 5>>]
               IN  PrintT(f) /\ f = (<<1, 1>> :> <<5, 5>>) @@ (<<1, 2>> :> <<0, 0>>)

PrintedResult == Print("sent", (2 :> n) @@ (1 :> 5))[1] = 5
PrintedField == LET m == [body |-> (2 :> n) @@ (1 :> 5)] IN PrintT(<<"sent", m>>) /\ m.body[1] = 5
PrintedQueue == LET q == Append(<<>>, (2 :> n) @@ (1 :> 5)) IN PrintT(q) /\ Head(q)[1] = 5
PrintedBag == LET b == BagOfAll(LAMBDA k : 9 - k, (n :> 1) @@ (1 :> 2)) IN PrintT(b) /\ CopiesIn(8, b) = 2
PrintedLazy == LET f == TLCEval([k \in UNION {5..6, n..n} |-> k]) IN PrintT(f) /\ f[5] = 5

EnabledByName == I!CanServeByName
EnabledByArgument == I!CanServeByArgument
EnabledPrimedCall == I!CanServeRemaining

ASSUME Tail([[i \in 1..2 |-> 0] EXCEPT ![2] = 9])[1] = 9

None == 1..n
SetsInRecords == [a |-> [None -> {1}]] = [a |-> [None -> {2}]]
SetsOfSubsets == SUBSET [None -> {1}] = SUBSET [None -> {2}]
SetsWithoutValues == [{1} -> None] \in {[{2} -> None]}
SetsUnchanged == ENABLED (n' = 1 /\ UNCHANGED [{} -> {n}])

Window(low) == [i \in low + 1..low |-> 0]
WindowsInRecords == Cardinality({[w |-> Window(n + 1)], [w |-> Window(n + 2)]}) = 1
WindowsRestricted == Cardinality({Cut(line, n + 3..2), <<>>}) = 1
WindowsAsDomains == Cardinality([n + 2..1 -> {1}] \cup {<<>>}) = 1
====
