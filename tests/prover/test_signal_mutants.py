"""Mutation test of the prover on models with extra control messages or a token.

A mutant is the model with one small change to its source. If `check` finds a run in which a mutant violates a property,
Z3 must not prove that property from the invariant of the original model.
"""

from collections import Counter

import pytest

from precede import check, prove
from precede.checker.core.problem_options import build_problem
from precede.checker.prover.trusted.symexec.errors import Unsupported
from precede.checker.prover.trusted.symexec.translation.prompt_protocol import translate_prompt
from precede.checker.prover.trusted.theories.ghost_counters.conditions import GhostConditions
from precede.checker.support.errors import ModelError
from tests.prover.test_model_mutants import is_implied, mutants, source_of, with_bounded_loops, write_mutant


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "settings"), [("sa", ["K=1"]), ("serialised-multicast", []), ("serialised-broadcast", [])]
)
def test_no_mutant_is_proved_that_a_run_refutes(name, settings, tmp_path):
    found, counts, uses = prove(name, sends=2, seeds=1, set=settings).result, Counter(), {}
    conjuncts, bounds = found.invariant, found.question.bounds
    for condition, used in found.uses.items():
        uses.setdefault((condition.step, condition.text), []).append(used)

    def is_proved(model, wanted="Delivery"):
        """Return whether the original's invariant is inductive for `model` and implies the property `wanted`."""
        conditions = GhostConditions(
            translate_prompt(build_problem(model, settings=settings).calls.model, bounds.dests), bounds
        )
        goals = [goal for each in dict.fromkeys(["CausalOrder", wanted]) for goal in conditions.goals[each]]
        return all(
            any(is_implied(conditions, one, some) for some in (*uses.get((one.step, one.text), ()), conjuncts))
            for one in [
                *goals,
                *(kept for conjunct in conjuncts for kept in conditions.preservation_conditions(conjunct)),
            ]
        )

    assert found.verdict == "proved" and is_proved(name)
    for number, (change, source) in enumerate(mutants(source_of(name))):
        terminating_source = with_bounded_loops(source)
        try:
            model = write_mutant(tmp_path, f"{number}e", terminating_source, name)
            result = check(model, sends=3, engine="states", max_states=20_000, set=settings)
            for wanted in [each for each, one in result.properties.items() if one.verdict == "violated"][:1]:
                assert not is_proved(write_mutant(tmp_path, number, source, name), wanted), change
                counts["refuted and not proved"] += 1
        except (ModelError, Unsupported) as error:
            counts[type(error).__name__] += 1
    print(name, dict(counts))
    assert counts["refuted and not proved"] > 0
