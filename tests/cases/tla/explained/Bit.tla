---- MODULE Bit ----
\* Two parties whose actions have no role in their names. Offer reads what Note writes, and Echo what Accept writes.
EXTENDS Sequences
VARIABLES east, west, offered, confirmed, accepted
Init == east = <<>> /\ west = <<>> /\ offered = FALSE /\ confirmed = 0 /\ accepted = 0
Offer == confirmed = 0 /\ ~offered /\ offered' = TRUE /\ east' = <<1>> /\ UNCHANGED <<west, confirmed, accepted>>
Accept == east # <<>> /\ accepted' = Head(east) /\ east' = <<>> /\ UNCHANGED <<west, offered, confirmed>>
Echo == accepted = 1 /\ west' = <<"ok">> /\ UNCHANGED <<east, offered, confirmed, accepted>>
Note == west # <<>> /\ confirmed' = 1 /\ west' = <<>> /\ UNCHANGED <<east, offered, accepted>>
Next == Offer \/ Accept \/ Echo \/ Note
Inv == confirmed = 0
====
