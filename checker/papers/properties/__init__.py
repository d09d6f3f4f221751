"""The lemmas and theorems of the papers ("claims") as predicates that the model checker evaluates in every state.

Importing the modules below registers each predicate in `CLAIMS` under its id, such as C-KS-L1 for Lemma 1 of
Kshemkalyani and Singhal. `precede check ks --property C-KS-L1` then checks it.

The checker passes a predicate the arguments that it names: a `state`, a `packet`, or the states `before` and `after` an
`event`, which is a Message for a send and a Packet for a delivery. `past` is the true causal past (`core.causal_past`):
`past.sent` has its messages, each with the `past` of its own send, and `past.to(d)` the ids of those to process d.
A claim whose id ends in "-msg" is about what a packet carries. Some claims are expected to fail: the counterexample is
then the evidence against a reading. The module of each paper (`ks`, `jang`, `gk`, `sa`) explains its variables.
"""

from . import (
    baselines,
    chains,
    gk,
    gk_readings,
    gk_waits,
    jang,
    jang_proofs,
    jang_removals,
    jang_sizes,
    ks,
    ks_conditions,
    ks_entries,
    ks_quantities,
    ks_steps,
    relations,
    sa,
    sa_merge,
    sa_sizes,
)
from .registry import CLAIMS
