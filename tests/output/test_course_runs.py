"""The course replays stored runs for its step switches. These tests search for them anew."""

import pytest

from precede.checker.analyses.ablation import Ablation, default_properties
from precede.checker.core.bounds import Bounds
from precede.checker.core.limits import Limits
from precede.checker.core.model_calls import ModelCalls
from precede.checker.output.course.pages import FAILURES, ablation_documents, load_lesson_model, read_course

ALGORITHMS = {name: algorithm for name, algorithm in read_course()[1].items() if algorithm.switches}


@pytest.mark.slow
@pytest.mark.every_change
@pytest.mark.parametrize("name", ALGORITHMS)
def test_each_switch_shows_a_shortest_run_to_the_most_severe_failure(name):
    algorithm = ALGORITHMS[name]
    model, bounds = load_lesson_model(name, algorithm.settings), Bounds(**algorithm.bounds)
    calls = ModelCalls(model, bounds)
    ablation = Ablation(calls, bounds, tuple(p for p in default_properties(calls) if p in FAILURES), Limits())
    assert ablation.run_baseline().verdict == "holds"
    found = {}
    for step in ablation.steps:
        if step.label in algorithm.switches:
            lengths = {result.name: result.trace_length for result in ablation.ablate(step).properties}
            found[step.label] = next((worst, lengths[worst]) for worst in FAILURES if lengths.get(worst))
    assert {label: (worst, len(run)) for label, (worst, *run) in algorithm.failures.items()} == found
    assert len(list(ablation_documents(algorithm, model))) == len(found)  # it asserts that each run fails
