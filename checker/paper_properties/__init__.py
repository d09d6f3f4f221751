"""The lemmas and theorems of the papers ("claims") as checkable properties, registered by id in `CLAIMS`.

An id such as C-KS-L1 is a claim (Lemma 1 of Kshemkalyani and Singhal). An id such as KS-2b is a reading. `precede
claims ID` explains either; see also models/papers/README.md.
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
from .registry import CLAIMS, Claim, claim

__all__ = [
    "CLAIMS",
    "Claim",
    "baselines",
    "chains",
    "claim",
    "gk",
    "gk_readings",
    "gk_waits",
    "jang",
    "jang_proofs",
    "jang_removals",
    "jang_sizes",
    "ks",
    "ks_conditions",
    "ks_entries",
    "ks_quantities",
    "ks_steps",
    "relations",
    "sa",
    "sa_merge",
    "sa_sizes",
]
