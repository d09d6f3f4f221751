"""Conformance test: the Z3 transition system in the manual proof of PRS matches the Python model.

Guards, counters, causal barriers, packets and causal pasts must agree on every step of random runs and of all small
runs. Omitting a pseudo-code step from the Z3 system must be detected.

PRS is the algorithm of Prakash, Raynal and Singhal. The causal barrier CB[d] lists the (sender, number) pairs that the
next message to d must wait for; CBM is its value on a packet. DELIV is the matrix of known deliveries.
"""

import pytest

from precede.checker.core.bounds import Bounds
from precede.proofs.framework.steps import Steps
from precede.proofs.papers.baselines import prs
from tests.common.oracles.past_relations import numbers
from tests.common.oracles.step_conformance import (
    SMALL_BOUNDS,
    StepMapping,
    all_moves,
    first_difference,
    initial_run,
    random_moves,
)


def barrier_count(CB, d, a):
    """Return the count for process a in the causal barrier CB[d], or 0. A process has at most one pair."""
    found = [y for k, y in CB[d - 1] if k == a] or [0]
    assert len(found) == 1
    return found[0]


MAPPING = StepMapping(
    "prs", prs.S, prs.snd, prs.rcv,
    stored={"DELIV": lambda s, a, d: s.DELIV[a - 1][d - 1], "CB": lambda s, d, a: barrier_count(s.CB, d, a)},
    carried={"CBM": barrier_count},
    given=numbers,
)  # fmt: skip


@pytest.mark.slow
@pytest.mark.parametrize("bounds", [Bounds(processes=3, sends=5), Bounds(processes=4, sends=4)], ids=str)
def test_the_system_conforms_to_the_model_on_random_runs(bounds):
    difference, seen = first_difference(MAPPING, random_moves(initial_run(MAPPING.model, bounds), 25))
    assert difference is None and min(seen["send"], seen["receive"], seen["waits"]) > 50


@pytest.mark.slow("processes=3, sends=3, dests=unicast")
@pytest.mark.parametrize("bounds", SMALL_BOUNDS)
def test_the_system_conforms_to_the_model_on_all_small_runs(bounds):
    difference, seen = first_difference(MAPPING, all_moves(initial_run(MAPPING.model, bounds)))
    assert difference is None and (seen["send"], seen["receive"]) == SMALL_BOUNDS[bounds]


@pytest.mark.parametrize("label", prs.LABELS)
def test_omitting_a_pseudo_code_step_is_detected(label):
    moves = random_moves(initial_run(MAPPING.model, Bounds(processes=4, sends=4)), 25)
    assert first_difference(MAPPING, moves, Steps(frozenset({label})))[0] is not None
