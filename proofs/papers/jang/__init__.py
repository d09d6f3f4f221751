"""Proofs for the algorithm of Jang, Park, Cho and Yoon."""
