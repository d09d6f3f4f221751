"""Mutation tests of the manual proofs: omitting or miswriting a step of the algorithm must break some condition.

Z3 must find a counterexample to a condition; a solver that gives up fails the test. The exceptions are listed by name,
in `UNDECIDED_OMISSIONS` and `UNDECIDED_MUTANTS`.

A proof is a list of verification conditions for Z3. A label, such as SND(4), names a step of an algorithm's
pseudo-code, and an omission leaves that step out of the proof's transition system. A mutant is a proof module with one
edit; it survives if the proof still succeeds. `BROKEN` lists edits that must be caught, `EQUIVALENT` harmless ones, and
`SURVIVORS` the harmless ones among generated mutants. Claim ids are listed in proofs/catalog.py.
"""

import random
from itertools import islice

import pytest

from precede.proofs.catalog import THEOREMS
from precede.proofs.framework.steps import ALL_STEPS
from tests.common.fixtures.proof_mutations import (
    BROKEN,
    EQUIVALENT,
    SURVEYED,
    SURVIVORS,
    UNDECIDED_MUTANTS,
    UNSAFE_READINGS,
)
from tests.common.support.broken_conditions import check_mutant, collect_obligations, is_omission_refuted
from tests.common.support.finite_counterexamples import ATTEMPTS, has_counterexample
from tests.common.support.mutated_modules import FILES, install_mutant, mutant_from_edit, mutants
from tests.common.support.sampling import SEED, scale_budget
from tests.common.support.slow_cases import sweep_except


def group_omissions():
    """Return the claims that name each step, by (first such claim, step). Claims with equal inductions share a case."""
    groups = {}
    for claim in THEOREMS:
        for label in claim.steps:
            groups.setdefault((*(one.name for one in claim.rests_on), label), []).append(claim)
    return {(claims[0].id, label): claims for (*_, label), claims in groups.items()}


OMISSIONS = group_omissions()
QUICK_OMISSIONS = {
    "C-KS-T4": "SND(4)",
    "C-KS-L8": "s1, d3",
    "C-SA-L2": "u1",
    "C-B-1-BSS": "s1, s2",
    "C-B-1-BSS-groups": "s1",
    "C-B-1-KimKim": "s2",
    "C-B-1-PSYNC": "s2, d2",
    "C-KS-SC-BROADCAST": "SND(4)",
    "C-KS-SC-SERIAL-BROADCAST": "s1",
    "C-KS-SC-SERIAL-MULTICAST": "s1",
    "C-KS-SC-SYNC": "d1",
    "C-KS-V4": "removed, told",
    "H-EXACT": "1, 2, 4, front",
}
"""The omissions that are tested by default, by claim. The first row says: without the step SND(4) of Kshemkalyani and
Singhal's algorithm, Z3 must refute a condition in the proof of their Theorem 4."""
UNDECIDED_OMISSIONS = {
    "C-GK-T1": ("E1", "R1", "R8"),
    "C-GK-T1-unordered": ("E1", "R1", "R8"),
    "C-GK-L2": ("E5", "R8"),
    "C-GK-L3": ("R8",),
}
"""The omissions for which the first two `ATTEMPTS` find no counterexample, and the others take too long."""
MUTATIONS = [(system, number) for system, edits in BROKEN.items() for number in range(len(edits))]
QUICK_CASES = [(id, label) for id, labels in QUICK_OMISSIONS.items() for label in labels.split(", ")]


def test_the_quick_omissions_name_existing_steps():
    assert set(QUICK_CASES) <= set(OMISSIONS)


def test_every_listed_mutation_matches_its_source():
    for system, edits in (*BROKEN.items(), *EQUIVALENT.items()):
        source = FILES[system].read_text()
        assert [old for old, *_ in edits if source.count(old) != 1] == [], system


def test_no_condition_depends_on_the_code_of_an_unsafe_reading():
    for system, readings in UNSAFE_READINGS.items():
        for reading, code in readings.items():
            with install_mutant(mutant_from_edit(system, code, "1 // 0")):
                assert collect_obligations(system).conditions, reading


def test_the_conditions_of_a_correct_proof_have_no_counterexample():
    claim = claim_of("C-B-1-BSS")
    conditions = [condition for part in (*claim.rests_on, claim) for condition in part.conditions(ALL_STEPS)]
    assert not has_counterexample(conditions, ATTEMPTS[:1])


@pytest.mark.sample(30)
@pytest.mark.parametrize(("id", "label"), sweep_except(OMISSIONS, QUICK_CASES))
def test_omitting_a_step_that_a_claim_names_gives_a_counterexample(id, label):
    if label in UNDECIDED_OMISSIONS.get(id, ()):
        pytest.xfail("a short search finds no counterexample among three processes and three events")
    assert [claim.id for claim in OMISSIONS[id, label] if not is_omission_refuted(claim, label)] == []


@pytest.mark.sample(24)
@pytest.mark.parametrize(("system", "number"), sweep_except(MUTATIONS, {("bss", 0)}))
def test_a_mutated_transition_has_a_counterexample(system, number):
    old, new = BROKEN[system][number]
    assert check_mutant(mutant_from_edit(system, old, new)) == "refuted", (old, new)


@pytest.mark.slow
@pytest.mark.parametrize("system", EQUIVALENT)
def test_an_equivalent_mutant_breaks_nothing(system):
    for old, new, _ in EQUIVALENT[system]:
        assert check_mutant(mutant_from_edit(system, old, new), attempts=()) == "survives", (old, new)


@pytest.mark.slow
@pytest.mark.parametrize("system", SURVEYED)
def test_a_generated_mutant_has_a_counterexample(system):
    """A mutant may instead break the proof by making a run impossible that refutes one of the claims."""
    listed, unsafe = {*SURVIVORS, *UNDECIDED_MUTANTS}, UNSAFE_READINGS.get(system, {}).values()
    drawn = [one for one in mutants(system) if one.name not in listed and all(code in one.source for code in unsafe)]
    random.Random(SEED).shuffle(drawn)
    fates = ((mutant.name, check_mutant(mutant)) for mutant in drawn)
    effective = ((name, fate) for name, fate in fates if fate not in ("ill-formed", "unchanged"))
    checked = 0
    for name, fate in islice(effective, scale_budget(25)):
        assert fate in ("refuted", "loses a refutation"), name
        checked += 1
    assert checked >= min(scale_budget(25), len(drawn) // 4) > 0


@pytest.mark.slow
@pytest.mark.parametrize("name", SURVIVORS)
def test_a_known_survivor_is_proved(name):
    (mutant,) = (one for one in mutants(name.partition(".")[0]) if one.name == name)
    assert check_mutant(mutant, attempts=()) == "survives"


def claim_of(id):
    return next(claim for claim in THEOREMS if claim.id == id)
