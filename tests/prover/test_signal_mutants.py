"""Mutation test of the prover on models with extra control messages or a token.

A mutant is the model with one small change to its source. If it violates a property in some run, one of its
verification conditions must have a counterexample, given the invariant of the original.
"""

import pytest

from precede.checker.prover.invariants.ghost_counters.strategy import GhostCounterStrategy
from precede.models.catalog import CATALOG
from tests.common.support.model_mutants import find_surviving_mutants
from tests.common.support.mutant_verdicts import PROVED, Proof

SETTINGS = {"sa": ["K=1"], "serialised-multicast": [], "serialised-broadcast": []}


@pytest.mark.slow
@pytest.mark.sample(1)
@pytest.mark.parametrize("name", SETTINGS)
def test_wrong_mutants_are_killed(name, tmp_path):
    proof = Proof(name, GhostCounterStrategy, settings=SETTINGS[name])
    assert proof.verdict_on(name) == PROVED
    assert find_surviving_mutants(proof, CATALOG[name], tmp_path, 5) == {}
