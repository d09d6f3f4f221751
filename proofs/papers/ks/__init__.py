"""Proofs for the algorithm of Kshemkalyani and Singhal, its variants and the algorithms that it is compared with."""
