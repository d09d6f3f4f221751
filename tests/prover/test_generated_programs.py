"""The symbolic executor agrees with CPython on the results, effects and errors of generated programs, or refuses them.

A longer run: `PRECEDE_TEST_EFFORT=30 PRECEDE_TEST_SEED=1 pytest -n 0 -m sweep` with this file.
"""

from collections import Counter
from random import Random

import pytest
from hypothesis import note

from precede.checker.prover.trusted.symexec.errors import Unsupported
from tests.common.fixtures.loop_programs import short_loops
from tests.common.fixtures.python_programs import (
    PRELUDE,
    buffer_models,
    function_source,
    functions,
    sized_functions,
    with_literal_size,
)
from tests.common.oracles.cpython_comparison import compare_function, compare_model
from tests.common.support.fuzzing import check_examples

GENERATORS = {
    "functions": (functions(), compare_function),
    "models": (buffer_models(), compare_model),
    "loops": (short_loops(), compare_function),
    "sized": (sized_functions(), compare_function),
    "literal size": (functions().map(with_literal_size), compare_function),
}
MIN_SHARE = 0.3
"""The share of the functions that must be translated and compared, so that refusing everything does not pass."""


def compare_programs(kind, examples, random_seed, **options):
    """Count the distinct programs, those that are accepted, and the outcomes of their inputs."""
    (programs, compare), counts, seen = GENERATORS[kind], Counter(), set()

    def agrees(source):
        if source in seen:
            return
        note(source.removeprefix(PRELUDE))
        try:
            outcomes = compare(source, Random(f"{random_seed}{source}"), **options)
        except Unsupported:
            counts.update(programs=1)
        else:
            compared = outcomes["equal"] + outcomes["error predicted"] > 0
            counts.update(programs=1, accepted=1, compared=int(compared))
            counts.update({f"inputs: {name}": number for name, number in outcomes.items()})
        seen.add(source)

    check_examples(programs, agrees, examples, random_seed)
    return counts


@pytest.mark.every_change
def test_a_few_generated_functions_agree_with_cpython():
    counts = sum((compare_programs("functions", 10, seed, inputs=2) for seed in (1, 2, 3)), Counter())
    assert counts["compared"] >= MIN_SHARE * counts["programs"], counts


def test_an_obligation_fails_on_each_input_on_which_a_loop_never_ends():
    source = function_source("while k < n:\n for k in [1]:\n  pass\n k += 1\nreturn [k]")
    outcomes = compare_function(source, Random(1), inputs=6, by_paths=True)
    assert outcomes == {"equal": 2, "error predicted": 4}  # the loop ends only if n is at most 2


@pytest.mark.fuzz
def test_generated_functions_agree_with_cpython():
    counts = compare_programs("functions", 300, 4, inputs=6)
    assert counts["compared"] >= MIN_SHARE * counts["programs"] and counts["inputs: error predicted"], counts


@pytest.mark.fuzz
@pytest.mark.every_change
@pytest.mark.parametrize(("kind", "examples", "size"), [("sized", 200, 3), ("sized", 40, 2), ("literal size", 40, 3)])
def test_programs_that_are_translated_for_one_size_agree_with_cpython(kind, examples, size):
    counts = compare_programs(kind, examples, 6, inputs=3, size=size)
    assert counts["compared"] >= MIN_SHARE / 2 * counts["programs"] and counts["inputs: equal"], counts


@pytest.mark.parametrize("rows", ["[[0] * 3] * 3", "[[0, 0, 0]] * 3", "[row, row, row]", "{0: row, 1: row, 2: row}"])
def test_rows_that_are_one_list_stay_one_in_a_translation_for_one_size(rows):
    source = function_source(f"row = [0, 0, 0]\nrows = {rows}\nrows[i - 1][-1] = 7\nreturn [row, rows]")
    assert compare_function(source, Random(1), inputs=3, size=3) == {"equal": 3}


@pytest.mark.fuzz
@pytest.mark.every_change
def test_generated_loops_over_a_buffer_agree_with_cpython():
    assert compare_programs("models", 6, 0)["compared"]


@pytest.mark.fuzz
@pytest.mark.parametrize(("kind", "examples"), [("loops", 150), ("functions", 100)])
@pytest.mark.every_change("functions-100")
def test_programs_that_are_executed_path_by_path_agree_with_cpython(kind, examples):
    counts = compare_programs(kind, examples, 5, inputs=8, by_paths=True)
    assert counts["compared"] >= MIN_SHARE * counts["programs"] and counts["inputs: error predicted"], counts
