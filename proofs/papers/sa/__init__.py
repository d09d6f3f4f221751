"""Proofs for the algorithm of Sanchez and Alvarez."""
