"""The theory of token and permit algorithms, whose numbers count packets or all the messages of the system.

`axioms` defines such counts as ghost variables, which exist only in the proof. `token` says what follows if there is
only one token, and `conditions` has what Z3 must prove.
"""
