"""Mutation tests of the manual proofs: omitting or miswriting a step of the algorithm must break some condition.

By default only the omissions in `QUICK_OMISSIONS` run. The other omissions, the listed mutations and all generated
mutants run with `pytest -m sweep tests/proofs/test_mutations.py`.
"""

from __future__ import annotations

import pytest

from broken_conditions import check_mutant
from mutated_modules import mutant_from_edit, mutants
from precede.proofs.catalog import MODULES, THEOREMS
from precede.proofs.framework.conditions import decide
from precede.proofs.framework.steps import Steps
from proof_mutations import BROKEN, EQUIVALENT, SURVEYED
from slow_cases import sweep_except

OMISSIONS = [
    (claim.id, label)
    for file in MODULES
    for claim in [c for c in file.THEOREMS if c.steps][:1]
    for label in claim.steps
]
"""Pairs (claim, step), for the first claim of each file that names the steps it needs."""
QUICK_OMISSIONS = {
    "C-KS-T4": "SND(4)",
    "C-KS-L8": "s1, d3",
    "C-SA-L2": "u1",
    "C-SA-SZ": "u1",
    "C-B-1-RST": "s2",
    "C-B-1-BSS": "s1, s2",
    "C-B-1-BSS-groups": "s1",
    "C-B-1-KimKim": "s2",
    "C-B-1-PSYNC": "s2, d2",
    "C-KS-SC-BROADCAST": "SND(4)",
    "C-KS-SC-SERIAL-BROADCAST": "s1",
    "C-KS-SC-SERIAL-MULTICAST": "s1",
    "C-KS-SC-SYNC": "d1",
    "C-KS-SC-ACKS": "s2",
    "C-KS-V4": "removed, told",
    "H-COVER": "copies",
    "H-EXACT": "1, 2, 4, front",
}
"""The steps that are omitted by default, by claim: without them a condition fails quickly."""
MUTATIONS = [(system, number) for system, slips in BROKEN.items() for number in range(len(slips))]


def is_quick_omission(step):
    id, label = step
    return label in QUICK_OMISSIONS.get(id, "").split(", ")


def is_quick_mutation(slip):
    system, number = slip
    return number == 0 and system not in ("prs", "sa", "jang", "ks", "ks_hardware", "gk")


def test_the_quick_omissions_name_existing_steps():
    assert {(id, label) for id in QUICK_OMISSIONS for label in QUICK_OMISSIONS[id].split(", ")} <= set(OMISSIONS)


@pytest.mark.sweep("H-COVER-copies", "C-B-1-RST-s2", "C-KS-SC-ACKS-s2")
@pytest.mark.parametrize(("id", "label"), sweep_except(OMISSIONS, is_quick_omission))
def test_omitting_a_step_of_the_algorithm_breaks_a_condition(id, label):
    conditions = claim_of(id).all_conditions(Steps(frozenset({label})))
    assert any(decide(condition, seconds=2).verdict != "proved" for condition in conditions)


@pytest.mark.sweep
@pytest.mark.parametrize(("id", "label"), [(claim.id, label) for claim in THEOREMS for label in claim.steps])
def test_every_claim_needs_every_step_that_it_names(id, label):
    conditions = claim_of(id).all_conditions(Steps(frozenset({label})))
    assert any(decide(condition, seconds=5).verdict != "proved" for condition in conditions)


@pytest.mark.sweep("kimkim-0", "rst-0", "histories-0", "bss-0", "histories_exact-0", "bss_groups-0", "ses-0")
@pytest.mark.parametrize(("system", "number"), sweep_except(MUTATIONS, is_quick_mutation))
def test_a_mutated_transition_breaks_a_condition(system, number):
    old, new = BROKEN[system][number]
    assert check_mutant(mutant_from_edit(system, old, new), seconds=0.5).kind == "condition", (old, new)


@pytest.mark.sweep
@pytest.mark.parametrize("system", EQUIVALENT)
def test_an_equivalent_mutant_breaks_nothing(system):
    for old, new, _ in EQUIVALENT[system]:
        assert check_mutant(mutant_from_edit(system, old, new)).kind == "survives", (old, new)


@pytest.mark.sweep
@pytest.mark.parametrize("system", SURVEYED)
def test_only_the_known_generated_mutants_survive(system):
    known = {change for changes, _ in SURVEYED[system] for change in changes}
    fates = [(str(mutant), check_mutant(mutant).kind) for mutant in mutants(system)]
    assert {mutant for mutant, kind in fates if kind in ("survives", "witness")} == known


def claim_of(id):
    return next(claim for claim in THEOREMS if claim.id == id)
