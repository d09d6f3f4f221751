------------------------------ MODULE ModelValues ------------------------------
(***************************************************************************)
(* The values of a Python model and their operations, for the modules that *)
(* precede generates.                                                      *)
(*                                                                         *)
(* A list, tuple or deque is a sequence, counted from 1.  An object is a   *)
(* record.  A dict is a function, or, where its order matters, the         *)
(* sequence of its pairs <<key, value>>.                                   *)
(***************************************************************************)
EXTENDS CausalWorkload, Integers, Sequences

CONSTANT None \* a model value, which TLC can compare with any other value

N == Cardinality(Procs)

(* Only({e : x \in {v}}) is LET x == v IN e, with v computed once. *)
Only(S) == CHOOSE x \in S : TRUE

-------------------------------------------------------------------------------
(* Numbers. *)

Max(a, b) == IF a >= b THEN a ELSE b
Min(a, b) == IF a <= b THEN a ELSE b
Abs(a) == Max(a, -a)

RECURSIVE BitAnd(_, _)
BitAnd(a, b) ==
    IF a = 0 \/ b = -1 THEN a
    ELSE IF b = 0 \/ a = -1 THEN b
    ELSE (a % 2) * (b % 2) + 2 * BitAnd(a \div 2, b \div 2)
BitOr(a, b) == (a + b) - BitAnd(a, b)
BitXor(a, b) == BitOr(a, b) - BitAnd(a, b)

-------------------------------------------------------------------------------
(* Values whose type varies.  TLC compares only like with like, so their text decides. *)

KindOf(x) ==
    LET first == SubSeq(ToString(x), 1, 1)
    IN  CASE first \in {"<", "("} -> "sequence"
          [] first = "["          -> "record"
          [] first = "{"          -> "set"
          [] first = "\""         -> "str"
          [] first \in {"T", "F"} -> "bool"
          [] OTHER                -> "int"

IsTrue(x) == ToString(x) \notin {ToString(FALSE), ToString(0), ToString(""), ToString({}), ToString(<<>>)}

-------------------------------------------------------------------------------
(* Sequences. *)

Items(s) == {s[k] : k \in DOMAIN s}

(* TLCEval(f) is f.  Without it, old versions of TLC can ignore an EXCEPT on f. *)
Map(s, F(_)) == TLCEval([k \in 1..Len(s) |-> F(s[k])])

(* value = start; for x in s: value = Body(x, value) *)
ForEach(s, start, Body(_, _)) ==
    LET RECURSIVE After(_)
        After(k) == IF k = 0 THEN start ELSE Only({Body(x, old) : x \in {s[k]}, old \in {After(k - 1)}})
    IN  After(Len(s))

Sum(s) == ForEach(s, 0, LAMBDA x, total : total + x)
Flatten(s) == ForEach(s, <<>>, LAMBDA part, whole : whole \o part)
Reversed(s) == TLCEval([k \in 1..Len(s) |-> s[(Len(s) + 1) - k]])
Rotated(s, steps) == TLCEval([k \in 1..Len(s) |-> s[(((k - 1) - steps) % Len(s)) + 1]])
Transposed(rows) == IF rows = <<>> THEN <<>> ELSE TLCEval([k \in 1..Len(rows[1]) |-> Map(rows, LAMBDA row : row[k])])
CommonPart(S, Others) == {x \in S : \A T \in Others : x \in T}
Occurrences(s, x) == Cardinality({k \in DOMAIN s : s[k] = x})
PositionOf(s, x) == CHOOSE k \in DOMAIN s : s[k] = x /\ \A j \in 1..(k - 1) : s[j] # x

(* s[low:high], with the indexes of Python. *)
Slice(s, low, high) ==
    LET Clipped(k) == IF k < 0 THEN Max(Len(s) + k, 0) ELSE Min(k, Len(s))
    IN  SubSeq(s, Clipped(low) + 1, Clipped(high))

InsertAfter(s, k, x) == Append(Slice(s, 0, k), x) \o Slice(s, k, Len(s))
RemoveAt(s, k) == SubSeq(s, 1, k - 1) \o SubSeq(s, k + 1, Len(s))
RemoveFirst(s, x) == RemoveAt(s, PositionOf(s, x))

-------------------------------------------------------------------------------
(* Order. *)

(* The members of a set, in some order. *)
RECURSIVE Listed(_)
Listed(S) == IF S = {} THEN <<>> ELSE LET x == CHOOSE y \in S : TRUE IN <<x>> \o Listed(S \ {x})

Ascending(S) == SortSeq(Listed(S), LAMBDA a, b : a < b)

InsertSorted(s, x, Less(_, _)) == InsertAfter(s, Cardinality({k \in DOMAIN s : ~Less(x, s[k])}), x)

(* Equal items keep their order. *)
SortedBy(s, Less(_, _)) == ForEach(s, <<>>, LAMBDA x, sorted : InsertSorted(sorted, x, Less))

LexLess(s, t, Less(_, _)) ==
    \E k \in 1..Min(Len(s) + 1, Len(t)) :
        /\ \A j \in 1..(k - 1) : s[j] = t[j]
        /\ k > Len(s) \/ (s[k] # t[k] /\ Less(s[k], t[k]))

TextLess(s, t) ==
    LET ascii == " !\"#$%&'()*+,-./0123456789:;<=>?@ABCDEFGHIJKLMNOPQRSTUVWXYZ[\\]^_abcdefghijklmnopqrstuvwxyz{|}~"
        Letters(text) == TLCEval([k \in 1..Len(text) |-> SubSeq(text, k, k)])
        Code(letter)  == CHOOSE k \in 1..Len(ascii) : SubSeq(ascii, k, k) = letter
    IN  LexLess(Letters(s), Letters(t), LAMBDA a, b : Code(a) < Code(b))

(* Binary heaps, arranged as by Python's heapq.  Sinking lets the item at top *)
(* follow the lesser children to a leaf, and rise again from there.           *)
Swapped(s, j, k) == [s EXCEPT ![j] = s[k], ![k] = s[j]]

HeapRise(heap, top, from, Less(_, _)) ==
    LET RECURSIVE Rise(_, _)
        Rise(h, k) == IF k > top /\ Less(h[k], h[k \div 2]) THEN Rise(Swapped(h, k, k \div 2), k \div 2) ELSE h
    IN  Rise(heap, from)

HeapSink(heap, top, Less(_, _)) ==
    LET RECURSIVE Sink(_, _)
        Sink(h, k) ==
            IF 2 * k > Len(h) THEN HeapRise(h, top, k, Less)
            ELSE LET child == IF 2 * k < Len(h) /\ ~Less(h[2 * k], h[2 * k + 1]) THEN 2 * k + 1 ELSE 2 * k
                 IN  Sink(Swapped(h, k, child), child)
    IN  Sink(heap, top)

HeapPush(heap, x, Less(_, _)) == HeapRise(Append(heap, x), 1, Len(heap) + 1, Less)
HeapPop(heap, Less(_, _)) == HeapSink(RemoveAt(Swapped(heap, 1, Len(heap)), Len(heap)), 1, Less)
Heapify(s, Less(_, _)) ==
    ForEach(Reversed(Ascending(1..(Len(s) \div 2))), s, LAMBDA k, heap : HeapSink(heap, k, Less))

-------------------------------------------------------------------------------
(* Dicts as functions. *)

Get(f, key, default) == IF key \in DOMAIN f THEN f[key] ELSE default
Put(f, key, value) == (key :> value) @@ f
PutDefault(f, key, value) == f @@ (key :> value)
RemoveKey(f, key) == TLCEval([k \in DOMAIN f \ {key} |-> f[k]])
Replace(f, old, new) == TLCEval([k \in DOMAIN f |-> IF f[k] = old THEN new ELSE f[k]])
ToFunction(pairs) == ForEach(pairs, <<>>, LAMBDA pair, f : Put(f, pair[1], pair[2]))

(* f <= g and f | g of two Counters. *)
CountsAtMost(f, g) == \A k \in DOMAIN f \cup DOMAIN g : Get(f, k, 0) <= Get(g, k, 0)
MaxCounts(f, g) ==
    LET Larger(k) == Max(Get(f, k, 0), Get(g, k, 0))
    IN  TLCEval([k \in {j \in DOMAIN f \cup DOMAIN g : Larger(j) > 0} |-> Larger(k)])

-------------------------------------------------------------------------------
(* Dicts as sequences of pairs, in the order of insertion. *)

KeyList(d) == Map(d, LAMBDA pair : pair[1])
Keys(d) == Items(KeyList(d))
Lookup(d, key) == d[CHOOSE k \in DOMAIN d : d[k][1] = key][2]
StoreIfPresent(d, key, value) == Map(d, LAMBDA pair : IF pair[1] = key THEN <<key, value>> ELSE pair)
StoreDefault(d, key, value) == IF key \in Keys(d) THEN d ELSE Append(d, <<key, value>>)
Store(d, key, value) == IF key \in Keys(d) THEN StoreIfPresent(d, key, value) ELSE Append(d, <<key, value>>)
RemovePair(d, key) == SelectSeq(d, LAMBDA pair : pair[1] # key)
ReplaceInPairs(d, old, new) == Map(d, LAMBDA pair : IF pair[2] = old THEN <<pair[1], new>> ELSE pair)
ToDict(pairs) == ForEach(pairs, <<>>, LAMBDA pair, d : Store(d, pair[1], pair[2]))

-------------------------------------------------------------------------------
(* Packet, Signal and Step of the model interface. *)

NewPacket(sender, to, message, control) == [sender |-> sender, to |-> to, message |-> message, control |-> control]
NewSignal(sender, to, control) == [sender |-> sender, to |-> to, control |-> control]
Step(state, packets, delivered) == [state |-> state, packets |-> packets, delivered |-> delivered]

(* A Step that delivers a set, whose members need no order among themselves. *)
AtomicStep(state, packets, delivered) == Step(state, packets, delivered) @@ [atomic |-> TRUE]

(* A Step of semantic order, which depends on this earlier event of its process. *)
DependentOn(step, event) == [depends_on |-> event] @@ step

PacketsTo(step, to) == SelectSeq(step.packets, LAMBDA packet : packet.to = to)

(* The set for None, a step, or a sequence of steps. *)
StepsOf(x) == IF x = None THEN {} ELSE IF KindOf(x) = "record" THEN {x} ELSE Items(x)

(* A past as a property of the user reads it. *)
RECURSIVE PastOf(_)
PastOf(h) == [h EXCEPT !.sent = {[message |-> s.msg, past |-> PastOf(s.past)] : s \in @}]
================================================================================
