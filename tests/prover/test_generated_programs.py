"""The symbolic executor agrees with CPython on generated programs, or refuses them.

A longer run: `PRECEDE_FUZZ_SECONDS=900 PRECEDE_FUZZ_SEED=1 pytest -n 0 -m sweep` with this file.
"""

import os
import time
from collections import Counter
from itertools import count
from random import Random

import pytest
from hypothesis import note

from precede.checker.prover.symexec.values import Unsupported
from tests.common.fixtures.python_programs import PRELUDE, buffer_models, function_source, functions
from tests.common.oracles.cpython_comparison import compare_function, compare_model
from tests.common.support.fuzzing import check_examples

GENERATORS = {
    "functions": (functions().map(function_source), compare_function),
    "models": (buffer_models(), compare_model),
}


def compare_programs(kind, examples, random_seed, seen):
    """Count the programs that are not in `seen`, those that are accepted, and the outcomes of their inputs."""
    (programs, compare), counts = GENERATORS[kind], Counter()

    def agrees(source):
        if source in seen:
            return
        note(source.removeprefix(PRELUDE))
        try:
            outcomes = compare(source, Random(random_seed + source))
        except Unsupported:
            counts.update(programs=1)
        else:
            compared = outcomes["equal"] + outcomes["error predicted"] > 0
            counts.update(programs=1, accepted=1, compared=int(compared))
            counts.update({f"inputs: {name}": number for name, number in outcomes.items()})
        seen.add(source)

    check_examples(programs, agrees, examples, random_seed)
    return counts


@pytest.mark.slow
def test_generated_functions_agree_with_cpython():
    counts = compare_programs("functions", 100, "0", set())
    assert counts["compared"] >= 20 and counts["inputs: error predicted"], counts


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
    assert all(counts["compared"] for counts in totals.values())
