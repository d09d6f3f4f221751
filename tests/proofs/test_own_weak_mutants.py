"""Mutation tests of the prover for orders weaker than causal order.

With the original's proof plan and invariant, Z3 must prove no mutant that `check` refutes. Equivalent rewritings of a
model must still be proved.
"""

import ast
from collections import Counter
from functools import cache

import pytest
import test_own_mutants as changes

from precede import check
from precede.checker.errors import ModelError
from precede.checker.question import ask
from precede.checker.symbolic.induction import search, theorem
from precede.checker.symbolic.induction.approaches import approaches
from precede.checker.symbolic.induction.outcome import Outcome
from precede.checker.symbolic.induction.weak_conditions import WeakConditions
from precede.checker.symbolic.lifting.algorithm import lift
from precede.checker.symbolic.lifting.values import Outside

pytestmark = pytest.mark.sweep
JUDGED = {
    "gk": ["CausalOrder", "Delivery"],
    "gk-ks": ["CausalOrder", "Delivery"],
    "chains-two": ["C-KS-L8", "Delivery"],
}


@cache
def proof_of(name):
    found = Outcome(ask(name, sends=2, properties=JUDGED[name]), 1)
    (way,) = approaches(found.question, (), lambda text: None)
    theorem._Attempt(found, (), 1, None, way.tick)._follow(way)
    assert found.verdict == "proved"
    return way.weak.plan, found.invariant


def is_proved(model, name, properties):
    (plan, facts), question = proof_of(name), ask(model)
    conditions = WeakConditions(lift(question.calls.model), question.bounds, plan, properties)
    prover = search.Search(conditions, [], facts, lambda text: None)
    prover._fewer = lambda condition, used: used  # every conjunct is proved here anyway
    return not prover.argue([goal for each in properties for goal in conditions.goals[each]], facts).failed


@pytest.mark.parametrize("name", JUDGED)
def test_no_mutant_is_proved_that_a_run_refutes(name, tmp_path, monkeypatch):
    counts, _ = Counter(), proof_of(name)
    monkeypatch.setattr(search, "ATTEMPTS", search.ATTEMPTS[: None if name == "gk-ks" else 2])
    assert is_proved(name, name, JUDGED[name])
    for number, (change, source) in enumerate(changes.mutants(changes.source_of(name))):
        model = changes.written(tmp_path, number, source, name)
        try:
            found = check(model, sends=3, property=JUDGED[name], max_states=40_000).properties
            if violated := [each for each, one in found.items() if one.verdict == "violated"]:
                assert not is_proved(model, name, violated[:1]), change
                counts["refuted and not proved"] += 1
        except (ModelError, Outside) as error:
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

    model = changes.written(tmp_path, 0, ast.unparse(Rewriter().visit(ast.parse(changes.source_of(name)))), name)
    found = theorem.prove_model(ask(model, sends=2, properties=JUDGED[name]))
    assert found.verdict == "proved", (found.reasons, found.outside)
