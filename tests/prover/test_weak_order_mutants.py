"""Mutation tests of the prover for orders weaker than causal order.

A mutant is the model with one small change to its source. If it violates a property in some run, one of its
verification conditions must have a counterexample, given the invariant of the original.

C-KS-L8 (Lemma 8 of Kshemkalyani and Singhal) is the property that causal chains of two messages are delivered in order.
"""

import pytest

from precede.checker.prover.invariants.weak_order.strategy import WeakOrderStrategy
from precede.models.catalog import CATALOG
from tests.common.support.model_mutants import (
    comprehensions,
    dual_quantifiers,
    find_surviving_mutants,
    negated_tests,
    rewrite,
    source_of,
    write_model,
)
from tests.common.support.mutant_verdicts import PROVED, Proof

pytestmark = pytest.mark.slow
CHECKED_PROPERTIES = {
    "gk": ["CausalOrder", "Delivery"],
    "gk-ks": ["CausalOrder", "Delivery"],
    "chains-two": ["C-KS-L8", "Delivery"],
}


@pytest.mark.sample(1)
@pytest.mark.parametrize("name", CHECKED_PROPERTIES)
def test_wrong_mutants_are_killed(name, tmp_path):
    proof = Proof(name, WeakOrderStrategy, properties=CHECKED_PROPERTIES[name])
    assert proof.verdict_on(name) == PROVED
    assert find_surviving_mutants(proof, CATALOG[name], tmp_path, 4) == {}


@pytest.mark.sample(1)
@pytest.mark.parametrize("name", ["gk-ks", "chains-two"])
def test_a_model_that_is_written_differently_is_proved(name, tmp_path):
    source = source_of(CATALOG[name])
    for form in (dual_quantifiers, negated_tests, comprehensions):
        source = rewrite(source, form)
    proof = Proof(write_model(tmp_path, source, CATALOG[name]), properties=CHECKED_PROPERTIES[name])
    assert proof.outcome.proved == CHECKED_PROPERTIES[name]
