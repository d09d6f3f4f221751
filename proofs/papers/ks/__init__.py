"""Proofs for the algorithm of Kshemkalyani and Singhal, its variants and the algorithms that it is compared with.

`ks` describes the algorithm. In its state, entry(p, m) says that LOG of p has a KS entry for m, and D(p, m, d) that
this entry lists d. O(x, e, m) and OD(x, e, m, d) say the same of O_M on the copy of x to e. `snd` and `rcv` are its
actions. `precede.proofs.papers` has the other notation, such as `steps(label, new, old)` and the sorts of the letters.
"""
