"""Tests that TLC's counterexamples to faulty readings are as short as the engine's and replay on the Python model.

One case runs by default, a sample of the rest with `pytest -m sweep`.
"""

import pytest

from precede.checker.core.bounds import Bounds
from precede.checker.core.semantics import Run
from precede.checker.support.errors import SpecificationError
from precede.checker.tlc.cross_check.comparison import compare_results
from precede.checker.tlc.cross_check.replay import trace_to_schedule
from tests.common.support.slow_cases import sweep_except
from tests.common.support.tla_runs import calls_of, engine, needs_java, tlc

pytestmark = needs_java

THREE_SENDS = Bounds(processes=3, sends=3)

BROKEN = [
    ("rst", "RST-1b", THREE_SENDS, "CausalOrder", 4),
    ("rst", "RST-1c", THREE_SENDS, "CausalOrder", 4),
    ("rst", "RST-2b", THREE_SENDS, "CausalOrder", 6),
    ("ks", "KS-2a", THREE_SENDS, "Minimality", 5),
    ("ks", "KS-10b", THREE_SENDS, "Minimality", 4),
    ("jang", "J-1b", THREE_SENDS, "Minimality", 2),
    ("jang", "J-2c", THREE_SENDS, "Minimality", 2),
    ("jang", "J-7b", THREE_SENDS, "Minimality", 4),
]
"""The columns are: model, faulty reading, bounds, violated property, and steps of a shortest counterexample."""


def is_quick(broken):
    return broken[1] == "J-7b"


@pytest.mark.sample(3)
@pytest.mark.parametrize(
    ("model", "readings", "bounds", "property", "length"), sweep_except(BROKEN, is_quick, mark=pytest.mark.external)
)
def test_both_find_the_same_violation_and_the_run_of_tlc_replays(model, readings, bounds, property, length):
    tlc_result, engine_result = tlc(model, bounds, readings), engine(model, bounds, readings)
    assert (tlc_result.violated_property, tlc_result.trace_length) == (property, length)
    rows = {row.what: row for row in compare_results(engine_result, tlc_result)}
    assert rows["trace length"].equal and rows["violated first"].equal and rows["verdict"].equal
    calls = calls_of(model, readings, bounds)
    schedule = trace_to_schedule(calls, bounds, tlc_result.trace)
    run = Run(calls, bounds)
    for event in schedule:
        run.apply(event)
    assert len(schedule) == length


def test_a_trace_of_another_reading_is_no_run_of_the_model():
    trace = tlc("jang", THREE_SENDS, "J-7b").trace
    with pytest.raises(SpecificationError, match=r"step \d of TLC's counterexample is no step of the Python model"):
        trace_to_schedule(calls_of("jang", "J-7c", THREE_SENDS), THREE_SENDS, trace)
