"""Verification with the Z3 solver: proofs of models for any number of processes, and checks within a bound.

`precede prove MODEL` translates the model's Python code into formulas, guesses an inductive invariant, and has Z3 check
it. README.md in this folder describes the stages.

- `trusted/`: everything in which a bug could give a false proof: the translation, the axioms, and the final check.
- `invariants/`: the search for the invariant, which only guesses, and the driver `theorem.prove_model`.
- `notation/`: the formulas as text and LaTeX, in the model's own names.
- `tla_notation/`, `smtlib`, `readable_script`: exports of the formulas to TLA+ and to SMT-LIB.
- `claim_proofs`, `refutations`: run the proofs of the papers' theorems, which are written out in `precede.proofs`.
- `bmc`: bounded model checking with Z3.
- `minimality`, `minimality_result`, `past_cuts`: `precede minimal`, which tests that no metadata is superfluous.
"""
