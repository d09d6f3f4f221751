"""Finds the part of a manual proof that a mutant of its transition system breaks.

A mutant is a proof module with one small edit. A proof has verification conditions, which must be valid; refutations of
claims as printed in a paper, which must have a counterexample; and non-vacuity checks (witnesses), which must be
satisfiable. Z3 checks only those whose formulas differ from the original module's.
"""

import importlib
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from functools import cache

import z3

from precede.proofs.framework.conditions import Condition, decide
from precede.proofs.framework.steps import ALL_STEPS, Steps
from precede.proofs.framework.theorem import Induction, Theorem
from tests.common.support.finite_counterexamples import ATTEMPTS, Attempt, has_counterexample
from tests.common.support.mutated_modules import Mutant, full_name, install_mutant

Part = Callable[[Steps], Iterable[Condition]]
"""Builds the conditions of an induction, or a theorem's own, for the enabled steps."""

ILL_FORMED = (z3.Z3Exception, TypeError, AttributeError, AssertionError, NameError, IndexError, ValueError)
"""What a mutant raises if it gives a function the wrong arguments, such as a message for a process."""


THEOREM_MODULES = {
    "ks": ("ks_safety",),
    "jang": ("jang_theorems",),
    "gk": ("gk_theorems", "gk_liveness"),
    "sa": ("sa_theorems", "sa_size"),
}
"""The modules with the theorems about a transition system, if its own module has none."""


@dataclass(frozen=True)
class Obligations:
    """The verification conditions, refutations and non-vacuity checks of a module's theorems."""

    conditions: dict[str, Condition]
    printed: Callable[[], dict[str, list[Condition]]]
    """Returns, by claim id, the conditions that refute the claim as the paper prints it."""
    witnesses: Callable[[], dict[str, tuple[z3.BoolRef, ...]]]


def collect_obligations(module: str) -> Obligations:
    """Collect the obligations of the theorems about a module, as it is currently loaded."""
    files = [importlib.import_module(full_name(name)) for name in THEOREM_MODULES.get(module, (module,))]
    claims = [claim for file in files for claim in file.THEOREMS]
    inductions = {one.name: one for claim in claims for one in claim.rests_on}
    conditions = {c.name: c for one in inductions.values() for c in one.conditions()}
    conditions |= {c.name: c for claim in claims for c in claim.conditions(ALL_STEPS)}
    return Obligations(
        conditions,
        cache(lambda: {c.id: list(c.refutation.conditions()) for c in claims if c.refutation}),
        cache(lambda: dict(w for some in (*inductions.values(), *claims) for w in _vacuity_checks(some))),
    )


def _vacuity_checks(some: Theorem | Induction) -> Iterable[tuple[str, tuple[z3.BoolRef, ...]]]:
    return some.witness() if isinstance(some, Theorem) else some.witnesses()


ORIGINAL_OBLIGATIONS = cache(collect_obligations)


def is_omission_refuted(claim: Theorem, label: str, attempts: Iterable[Attempt] = ATTEMPTS) -> bool:
    """Return whether a verification condition has a counterexample once the algorithm omits this step."""
    # The last induction is usually the algorithm's; earlier ones are about all runs.
    parts = [*(one.conditions for one in reversed(claim.rests_on)), claim.conditions]
    return any(_is_part_refuted(part, label, attempt) for attempt in attempts for part in parts)


@cache
def _is_part_refuted(part: Part, label: str, attempt: Attempt) -> bool:
    """Claims that rest on the same induction share this result."""
    return has_counterexample(_changed_by_omission(part, label), [attempt])


@cache
def _changed_by_omission(part: Part, label: str) -> list[Condition]:
    return _changed(_original_conditions(part), part(Steps(frozenset({label}))))


@cache
def _original_conditions(part: Part) -> dict[str, Condition]:
    return _by_name(part(ALL_STEPS))


def _changed(before: dict[str, Condition], after: Iterable[Condition]) -> list[Condition]:
    return [one for one in after if not _same_condition(before.get(one.name), one)]


def check_mutant(mutant: Mutant, attempts: Iterable[Attempt] = ATTEMPTS) -> str:
    """Return what becomes of the proof. The `attempts` look for a small counterexample, before Z3 tries to prove it.

    - "refuted": a verification condition has a counterexample.
    - "loses a refutation": a run that refuted a reading is shown to be impossible, or harmless.
    - "vacuous": the formulas of a non-vacuity check are shown to be contradictory.
    - "survives": the whole proof succeeds. "unchanged": it has the same formulas. "ill-formed": it has none.
    - "undecided": Z3 gave up, which says nothing about the mutant.
    """
    before = ORIGINAL_OBLIGATIONS(mutant.module)
    try:
        with install_mutant(mutant):
            after = collect_obligations(mutant.module)
    except ILL_FORMED:
        return "ill-formed"
    changed = _changed(before.conditions, after.conditions.values())
    if has_counterexample(changed, attempts):
        return "refuted"
    try:
        printed, witnesses = after.printed(), after.witnesses()
    except ILL_FORMED:
        return "ill-formed"
    to_refute = [one for id in printed for one in _changed(_by_name(before.printed()[id]), printed[id])]
    to_satisfy = [
        Condition(name, formulas, z3.BoolVal(False))
        for name, formulas in witnesses.items()
        if not _same_formulas(before.witnesses()[name], formulas)
    ]
    for conditions, expected, otherwise in (
        (changed, "proved", "refuted"),
        (to_refute, "refuted", "loses a refutation"),
        (to_satisfy, "refuted", "vacuous"),
    ):
        for condition in conditions:
            if (verdict := decide(condition).verdict) != expected:
                return "undecided" if verdict == "open" else otherwise
    return "survives" if changed or to_refute or to_satisfy else "unchanged"


def _by_name(conditions: Iterable[Condition]) -> dict[str, Condition]:
    return {one.name: one for one in conditions}


def _same_condition(before: Condition | None, after: Condition) -> bool:
    return before is not None and _same_formulas((*before.hypotheses, before.goal), (*after.hypotheses, after.goal))


def _same_formulas(before: tuple[z3.BoolRef, ...], after: tuple[z3.BoolRef, ...]) -> bool:
    return len(before) == len(after) and all(one.eq(other) for one, other in zip(before, after, strict=True))
