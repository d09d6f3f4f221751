"""Conformance test: the Z3 transition system in the manual proof of Jang's algorithm matches the Python model.

Guards, control tuples, packets and causal pasts must agree on every step of random runs and of all small runs. Omitting
a pseudo-code step from the Z3 system must be detected.

CI is the log of tuples (sender, number, D), where D holds the destinations that may still lack the message; CI_m is the
log on a packet. DC lists the messages that a packet waits for, and DLV the last one delivered from each sender.
"""

import pytest

from precede.checker.core.bounds import Bounds
from precede.proofs.framework.steps import Steps
from precede.proofs.framework.symbols import arbitrary
from precede.proofs.papers.jang import jang
from tests.common.oracles.step_conformance import (
    SMALL_BOUNDS,
    StepMapping,
    all_moves,
    first_difference,
    initial_run,
    random_moves,
)


def has_tuple(CI, m):
    return any((k, t) == m for k, t, _ in CI)


def D(CI, m, d):
    """Whether the tuple of m, if any, lists d. There are never two tuples of one message."""
    found = [D for k, t, D in CI if (k, t) == m]
    assert len(found) <= 1
    return any(d in D for D in found)


MAPPING = StepMapping(
    "jang", arbitrary(jang.Jang), jang.send, jang.receive,
    stored={
        "tuple": lambda s, m: has_tuple(s.CI, m),
        "D": lambda s, m, d: D(s.CI, m, d),
        "has_DLV": lambda s, k: s.DLV[k - 1] > 0,
        "DLV": lambda s, k: (k, s.DLV[k - 1]),
    },
    carried={
        "CI_m": lambda c, m: has_tuple(c.CI, m),
        "D_m": lambda c, m, d: D(c.CI, m, d),
        "DC": lambda c, m: m in c.DC,
    },
    per_copy=("DC",),
    where={"D": "tuple", "D_m": "CI_m", "DLV": "has_DLV"},
)  # fmt: skip


LONG = Bounds(processes=3, sends=9)
"""Steps R5 and R6 change CI_m only in runs this long."""
REDUNDANT_STEPS = ("R8",)
"""R8 never removes anything: no two tuples of one sender name the same destination (claim J-I5)."""


@pytest.mark.parametrize(
    "bounds",
    [Bounds(processes=3, sends=5), Bounds(processes=4, sends=4), pytest.param(LONG, marks=pytest.mark.fuzz)],
    ids=str,
)
def test_the_system_conforms_to_the_model_on_random_runs(bounds):
    difference, seen = first_difference(MAPPING, random_moves(initial_run(MAPPING.model, bounds), 15))
    assert difference is None and min(seen["send"], seen["receive"], seen["waits"]) > 50


@pytest.mark.slow("processes=3, sends=3, dests=unicast")
@pytest.mark.parametrize("bounds", SMALL_BOUNDS)
def test_the_system_conforms_to_the_model_on_all_small_runs(bounds):
    difference, seen = first_difference(MAPPING, all_moves(initial_run(MAPPING.model, bounds)))
    assert difference is None and (seen["send"], seen["receive"]) == SMALL_BOUNDS[bounds]


@pytest.mark.slow("R5 CI_m")
@pytest.mark.parametrize("label", [label for label in jang.LABELS if label not in REDUNDANT_STEPS])
def test_omitting_a_pseudo_code_step_is_detected(label):
    moves = random_moves(initial_run(MAPPING.model, LONG), 15)
    assert first_difference(MAPPING, moves, Steps(frozenset({label})))[0] is not None
