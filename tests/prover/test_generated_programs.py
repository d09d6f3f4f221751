"""The symbolic executor agrees with CPython on the results, effects and errors of generated programs, or refuses them.

A longer run: `PRECEDE_FUZZ_SECONDS=900 PRECEDE_FUZZ_SEED=1 pytest -n 0 -m sweep` with this file.
"""

import os
import time
from collections import Counter
from itertools import count
from random import Random

import pytest
from hypothesis import note

from precede.checker.prover.trusted.symexec.errors import Unsupported
from tests.common.fixtures.python_programs import PRELUDE, buffer_models, functions
from tests.common.oracles.cpython_comparison import compare_function, compare_model
from tests.common.support.fuzzing import check_examples

GENERATORS = {
    "functions": (functions(), compare_function),
    "models": (buffer_models(), compare_model),
}
MIN_SHARE = 0.3
"""The share of the functions that must be translated and compared, so that refusing everything does not pass."""


def compare_programs(kind, examples, random_seed, seen, **options):
    """Count the programs that are not in `seen`, those that are accepted, and the outcomes of their inputs."""
    (programs, compare), counts = GENERATORS[kind], Counter()

    def agrees(source):
        if source in seen:
            return
        note(source.removeprefix(PRELUDE))
        try:
            outcomes = compare(source, Random(random_seed + source), **options)
        except Unsupported:
            counts.update(programs=1)
        else:
            compared = outcomes["equal"] + outcomes["error predicted"] > 0
            counts.update(programs=1, accepted=1, compared=int(compared))
            counts.update({f"inputs: {name}": number for name, number in outcomes.items()})
        seen.add(source)

    check_examples(programs, agrees, examples, random_seed)
    return counts


def test_a_few_generated_functions_agree_with_cpython():
    counts = sum((compare_programs("functions", 10, seed, set(), inputs=2) for seed in "123"), Counter())
    assert counts["compared"] >= MIN_SHARE * counts["programs"], counts


@pytest.mark.slow
def test_generated_functions_agree_with_cpython():
    counts = compare_programs("functions", 100, "4", set(), inputs=4)
    assert counts["compared"] >= MIN_SHARE * counts["programs"] and counts["inputs: error predicted"], counts


@pytest.mark.slow
def test_generated_loops_over_a_buffer_agree_with_cpython():
    assert compare_programs("models", 3, "0", set())["compared"]


@pytest.mark.fuzz
def test_many_generated_programs_agree_with_cpython(capsys):
    end = time.monotonic() + float(os.environ.get("PRECEDE_FUZZ_SECONDS", "30"))
    first, totals, seen = os.environ.get("PRECEDE_FUZZ_SEED", "1"), {kind: Counter() for kind in GENERATORS}, set()
    for batch in count():
        for kind, examples in (("functions", 400), ("models", 8)):
            totals[kind] += compare_programs(kind, examples, f"{first}.{batch}", seen)
        if time.monotonic() >= end:
            break
    with capsys.disabled():
        for kind, counts in totals.items():
            print(f"\n{kind}, seed {first}:", "; ".join(f"{name} {number:,}" for name, number in counts.items()))
    assert totals["models"]["compared"]
    assert totals["functions"]["compared"] >= MIN_SHARE * totals["functions"]["programs"]
