"""Mutation tests of the prover for orders weaker than causal order.

A mutant is the model with one small change to its source. With the original's proof plan and invariant, Z3 must prove
no mutant that `check` refutes. Equivalent rewritings of a model must still be proved. C-KS-L8 (Lemma 8 of Kshemkalyani
and Singhal) is the property that causal chains of two messages are delivered in order.
"""

import ast
from collections import Counter
from functools import cache

import pytest

from precede import check
from precede.checker.core.problem_options import build_problem
from precede.checker.prover.invariants import theorem
from precede.checker.prover.invariants.base import houdini
from precede.checker.prover.invariants.outcome import Outcome
from precede.checker.prover.invariants.strategies import choose_strategies
from precede.checker.prover.trusted.symexec.errors import Unsupported
from precede.checker.prover.trusted.symexec.translation.algorithm import translate_direct
from precede.checker.prover.trusted.theories.weak_order.conditions import WeakConditions
from precede.checker.support.errors import ModelError
from tests.prover import test_model_mutants as changes

pytestmark = pytest.mark.slow
CHECKED_PROPERTIES = {
    "gk": ["CausalOrder", "Delivery"],
    "gk-ks": ["CausalOrder", "Delivery"],
    "chains-two": ["C-KS-L8", "Delivery"],
}


@cache
def proof_of(name):
    """Prove the unchanged model. Return the plan of the proof (what messages wait for) and its invariant."""
    found = Outcome(build_problem(name, sends=2, properties=CHECKED_PROPERTIES[name]), 1)
    strategy = next(choose_strategies(found.question, (), lambda text: None))
    theorem._ProofAttempt(found, (), 1, None, strategy.on_progress)._try_strategy(strategy)
    assert found.verdict == "proved"
    return strategy.weak_search.plan, found.invariant


def is_proved(model, name, properties):
    """Return whether the plan and invariant of the built-in model `name` prove `properties` for `model`."""
    (plan, conjuncts), problem = proof_of(name), build_problem(model)
    conditions = WeakConditions(translate_direct(problem.calls.model), problem.bounds, plan, properties)
    prover = houdini.InvariantSearch(conditions, [], conjuncts, lambda text: None)
    prover._minimise_core = lambda condition, used: used  # every conjunct is proved here anyway
    return not prover.find_invariant([goal for each in properties for goal in conditions.goals[each]], conjuncts).failed


@pytest.mark.parametrize("name", CHECKED_PROPERTIES)
def test_no_mutant_is_proved_that_a_run_refutes(name, tmp_path, monkeypatch):
    counts, _ = Counter(), proof_of(name)
    monkeypatch.setattr(houdini, "RESOURCE_LIMITS", houdini.RESOURCE_LIMITS[: None if name == "gk-ks" else 2])
    assert is_proved(name, name, CHECKED_PROPERTIES[name])
    for number, (change, source) in enumerate(changes.mutants(changes.source_of(name))):
        model = changes.write_mutant(tmp_path, number, source, name)
        try:
            found = check(model, sends=3, property=CHECKED_PROPERTIES[name], max_states=40_000).properties
            if violated := [each for each, one in found.items() if one.verdict == "violated"]:
                assert not is_proved(model, name, violated[:1]), change
                counts["refuted and not proved"] += 1
        except (ModelError, Unsupported) as error:
            counts[type(error).__name__] += 1
    print(name, dict(counts))
    assert counts["refuted and not proved"] > 0


@pytest.mark.parametrize("name", ["gk-ks", "chains-two"])
@pytest.mark.parametrize("form", ["dual_quantifiers", "negated_tests", "comprehensions"])
def test_a_model_that_is_written_differently_is_proved(name, form, tmp_path):
    class Rewriter(ast.NodeTransformer):
        def visit(self, node):
            other = getattr(changes, form)(self.generic_visit(node))
            return ast.parse(other, mode="eval").body if other else node

    model = changes.write_mutant(tmp_path, 0, ast.unparse(Rewriter().visit(ast.parse(changes.source_of(name)))), name)
    found = theorem.prove_model(build_problem(model, sends=2, properties=CHECKED_PROPERTIES[name]))
    assert found.verdict == "proved", (found.reasons, found.outside)
