"""Verification with the Z3 solver: bounded model checking, inductive proofs of models, and minimality of metadata.

The Python model replays every counterexample that Z3 finds. The proofs written by hand are in `precede.proofs`.
"""
