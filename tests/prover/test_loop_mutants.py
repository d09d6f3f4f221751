"""Mutation test of the prover on models whose loops deliver or send several messages in one step.

A mutant is the model with one small change to its source. If `check` finds a run in which a mutant violates a property,
Z3 must not prove that property from the invariant of the original model.
"""

import inspect
from collections import Counter, defaultdict

import pytest

from precede import check, prove
from precede.checker.core.problem_options import build_problem
from precede.checker.prover.trusted.symexec.errors import Unsupported
from precede.checker.prover.trusted.symexec.loops.buffer_loops import translate_with_loops
from precede.checker.prover.trusted.theories.network.conditions import NetworkConditions
from precede.checker.support.errors import ModelError
from precede.models.catalog import CATALOG
from tests.common.fixtures import provable_loops
from tests.prover.test_model_mutants import is_implied, mutants, source_of, with_bounded_loops

RARE_BUGS = {
    "isolated-buffers": [
        ("CausalOrder", "if j != entry.d):", "if j != entry.d and j < 50):"),
        ("CausalOrder", "entry.d != d for entry in U", "entry.d != d and d < 50 for entry in U"),
        ("CausalOrder", "entry.msg.number <= t:", "entry.msg.number % 256 <= t:"),
        ("Delivery", "< t <= state.ld[s - 1]:", "< t <= state.ld[s - 1] < 1000:"),
    ],
    "hybrid-buffering": [
        ("CausalOrder", "next_index + 1  #", "(next_index + 1) % 256  #"),
        ("CausalOrder", "entry.predecessor == ld[s - 1]", "entry.predecessor % 256 == ld[s - 1] % 256"),
        ("Delivery", "step = self.flush(state)  # p2", "if t != 1000: step = self.flush(state)"),
        ("Delivery", "if missing.repeated < repeats)", "if missing.repeated < repeats and missing.t != 1000)"),
        ("Delivery", "if d not in entry.waiting:", "if d not in entry.waiting or d == 50:"),
    ],
    "Chained": [("Delivery", "    early -= {due[0]}", "    if packet.to == 50: break\n            early -= {due[0]}")],
    "Window": [("CausalOrder", "waits = True", "waits |= letter.to < 50")],
}
"""By model, (property, old code, new code): mutations that break it only with 50 processes or hundreds of messages."""


@pytest.mark.slow
@pytest.mark.parametrize("name", ["Walrus", "Helpers", "Matrix", *RARE_BUGS])
def test_no_mutant_is_proved_that_a_run_refutes(name, tmp_path):
    original = CATALOG.get(name) or getattr(provable_loops, name)
    source = source_of(name) if name in CATALOG else inspect.getsource(provable_loops)
    found, uses, counts = prove(original, sends=2, seeds=1).result, defaultdict(dict), Counter()
    assert found.verdict == "proved"
    for condition, used in found.uses.items():
        uses[condition.step, condition.text][used] = None

    def write_model(text):
        (file := tmp_path / f"changed{len(list(tmp_path.iterdir()))}.py").write_text(text)
        return f"{file}:{original.__name__}"

    def is_proved(text, wanted):
        """Return whether the original's invariant is inductive for the source `text` and implies the property
        `wanted`."""
        bounds = found.question.bounds
        conditions = NetworkConditions(
            translate_with_loops(build_problem(write_model(text)).calls.model, bounds.dests), bounds
        )
        goals = [goal for each in dict.fromkeys([wanted, "CausalOrder"]) for goal in conditions.goals[each]]
        return all(
            any(is_implied(conditions, one, some) for some in uses.get((one.step, one.text), [found.invariant]))
            for one in [
                *goals,
                *(kept for conjunct in found.invariant for kept in conditions.preservation_conditions(conjunct)),
            ]
        )

    assert is_proved(source, "Delivery")
    for wanted, old, new in RARE_BUGS.get(name, ()):
        assert source.count(old) == 1 and not is_proved(source.replace(old, new), wanted), new
    for change, text in mutants(source):
        if inspect.getsource(original) not in text:
            terminating_source = with_bounded_loops(text)
            try:
                result = check(write_model(terminating_source), sends=3, engine="states", max_states=20_000)
                for wanted in [each for each, one in result.properties.items() if one.verdict == "violated"][:1]:
                    assert not is_proved(text, wanted), change
                    counts["refuted and not proved"] += 1
            except (ModelError, Unsupported) as error:
                counts[type(error).__name__] += 1
    print(name, dict(counts))
    assert counts["refuted and not proved"] > 0
