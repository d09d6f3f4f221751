"""Proofs for the semantic-order algorithms of Gambhire and Kshemkalyani."""
