---- MODULE Forms ----
\* Each conjunct of Broken is false after step 3, and uses another part of the language.
EXTENDS Naturals, Sequences, TLC
CONSTANT Nodes
VARIABLES got, pairs, clock
Q(p) == INSTANCE Queue WITH items <- got[p]
First == CHOOSE p \in Nodes : TRUE
Init == got = [p \in Nodes |-> <<>>] /\ pairs = {} /\ clock = 0
Get == /\ clock < 2 /\ clock' = clock + 1 /\ pairs' = pairs \cup {<<clock, "a::b">>}
       /\ got' = [got EXCEPT ![First] = Append(@, [n |-> 2 - clock])]
Tick == clock = 2 /\ clock' = 3 /\ UNCHANGED <<got, pairs>>
Next == Get \/ Tick
Entry == [n : 2..5]
RECURSIVE Sum(_)
Sum(s) == IF s = <<>> THEN 0 ELSE Head(s).n + Sum(Tail(s))
Size(p) == Len(got[p])
All(Test(_)) == \A p \in Nodes : Test(p)
Early == clock < 3
Broken ==
  /\ Early \/ \A p \in Nodes : Q(p)!Sorted
  /\ Early \/ got \in [Nodes -> Seq(Entry)]
  /\ Early \/ pairs \subseteq {1} \X STRING
  /\ Early \/ \A <<k, text>> \in pairs : here(k, text) :: text = "a::b" => k = 0
  /\ Early \/ \E p \in Nodes : /\ got[p] # <<>>  \* guards Head
                               /\ \/ Head(got[p]).n = 7
                                  \/ FALSE
  /\ LET small == Sum(got[First]) < 3
	 Either(a) == IF a THEN TRUE ELSE small
     IN Either(Early)
  /\ CASE Early -> TRUE [] OTHER -> (Size(First) = 2 <=> ENABLED Tick)
  /\ Early \/ All(LAMBDA p : got[p] = <<>>)
Guarded == Early /\ <<1, 2, 3>>[clock + 1] > 0
Always == [](Guarded!1)
Shallow == TLCGet("level") < 3 \/ clock = 0
====
