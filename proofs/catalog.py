"""Catalogue of all hand-written theorems, the arguments that are not mechanised, and the claims that remain open.

`precede prove ID` and `precede claims` look theorems up here, by ids such as C-KS-T4 (Theorem 4 of Kshemkalyani and
Singhal). Each module of `MODULES` lists its own in `THEOREMS`. They are ordered by paper, followed by those that
justify the histories engine, one of precede's model checkers.
"""

from .framework.theorem import Theorem
from .papers.baselines import bss, bss_groups, kimkim, prs, psync, rst, ses
from .papers.gk import gk_definitions, gk_ks, gk_liveness, gk_theorems, semantic_waits
from .papers.jang import jang_sizes, jang_theorems
from .papers.ks import (
    acknowledged,
    centralised,
    hierarchical,
    ks_broadcast,
    ks_chains,
    ks_constraints,
    ks_differences,
    ks_fact_bound,
    ks_fixed_points,
    ks_hardware,
    ks_paths,
    ks_readings,
    ks_safety,
    ks_sequence,
    ks_serialised_broadcast,
    ks_serialised_multicast,
    ks_short_chains,
    ks_sizes,
    synchronous,
)
from .papers.sa import sa_size, sa_theorems
from .papers.sender_side import isolated_buffers, permission, permits
from .reduction import histories, histories_exact

MODULES = (
    ks_constraints, ks_safety, ks_paths, ks_fixed_points, ks_sizes, ks_hardware, ks_chains, ks_fact_bound,
    ks_short_chains, ks_readings,
    jang_theorems, jang_sizes,
    gk_definitions, gk_theorems, gk_liveness, gk_ks, semantic_waits,
    sa_theorems, sa_size,
    rst, ses, bss, bss_groups, prs, kimkim, psync,
    ks_broadcast, ks_serialised_broadcast, ks_serialised_multicast, synchronous, acknowledged, centralised,
    hierarchical, ks_sequence, ks_differences,
    permission, permits, isolated_buffers,
    histories, histories_exact,
)  # fmt: skip

THEOREMS: tuple[Theorem, ...] = tuple(claim for module in MODULES for claim in module.THEOREMS)

NOT_MECHANISED = {
    "minimal": "a finite, non-empty set of messages has one that no other of them happened before",
    "maximal": "a finite, non-empty set of messages has one that happened before no other of them",
    "fairness": "a copy that can be received from some point on is received (weak fairness)",
    "paths": "what holds along every edge of the computation graph holds along every path",
    "one path": "a process that only one path leads to from a send knows of that send just what this path has carried, "
    "so a fact that is needed at its end has to travel along all of it",
    "closure": "what is true of the first elements of a closure, and kept by its rules, is true of all its elements",
    "injection": "a set whose elements can be given different elements of another set is no larger than it",
    "cut": "the past of an event is itself a run",
    "script": "a run can take finitely many steps one after another if each is possible when its turn comes",
    "subsets": "k things have 2^k subsets, and to tell so many apart takes k bits",
}
"""The arguments that Z3 does not check, by the names used in `Theorem.on_paper`. "minimal" and "fairness" give
liveness: with finitely many sends the undelivered copies have a minimal one, so a copy that is ready whenever its
predecessors are delivered is eventually delivered."""

OPEN: tuple[tuple[str, str], ...] = (
    ("C-GK-FC", "counts of pairs of events: functions of the checker (checker/papers/properties/gk_events.py) only"),
    ("C-GK-SZ", "a count of the fields of a copy; sizes are measured by `precede check --sizes`"),
    (
        "C-KS-T8-any",
        "Theorem 8 for protocols that send no messages of their own, but do not name the messages a copy waits for: "
        "the runs of its proof need one number for each destination",
    ),
)
"""Claims about any number of processes that are neither proved nor refuted here, each with the reason."""


def by_id(ids: tuple[str, ...]) -> tuple[Theorem, ...]:
    """Return the theorems with these ids, or all if `ids` is empty. Raises KeyError for an unknown id."""
    known = {claim.id.lower(): claim for claim in THEOREMS}
    return tuple(known[id.lower()] for id in ids) if ids else THEOREMS
