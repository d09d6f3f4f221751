"""The code that a proof trusts: a bug here can make a wrong model "proved". It imports no other part of the prover.

In the order in which a proof uses them:

- `smt/`: first-order terms, and the calls of Z3.
- `symexec/`: translates the model's Python methods into terms, by symbolic execution.
- `requirements`: refuses problems that no theory covers, and translates the user's properties.
- `theories/`: axioms about channels and causal pasts, and the verification conditions of each property.
- `condition_solver`, `proof_checker`: check a proposed invariant with Z3. Start reading at `proof_checker`.
- `verdict`, `assumptions`: the verdict, and the words for what Z3 has not checked.

docs/internals/trusted-base.md gives the size of this package, and lists what a proof trusts outside it.
"""
