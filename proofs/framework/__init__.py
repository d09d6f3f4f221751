"""Transition systems, verification conditions and the Z3 driver that the hand-written proofs share."""
