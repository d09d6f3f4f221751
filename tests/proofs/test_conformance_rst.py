"""Conformance test: the Z3 transition system in the manual proof of RST matches the Python model.

Guards, counters, packets and causal pasts must agree on every step of random runs and of all small runs. Omitting a
pseudo-code step from the Z3 system must be detected.

RST is the algorithm of Raynal, Schiper and Toueg. The matrix SENT counts the known messages on each channel, ST is its
value on a packet, and DELIV counts the deliveries from each sender.
"""

import pytest

from precede.checker.core.bounds import Bounds
from precede.proofs.framework.steps import Steps
from precede.proofs.papers.baselines import rst
from tests.common.oracles.past_relations import indices
from tests.common.oracles.step_conformance import (
    SMALL_BOUNDS,
    StepMapping,
    all_moves,
    first_difference,
    initial_run,
    random_moves,
)

MAPPING = StepMapping(
    "rst", rst.S, rst.snd, rst.rcv,
    stored={"SENT": lambda s, a, d: s.SENT[a - 1][d - 1], "DELIV": lambda s, a: s.DELIV[a - 1]},
    carried={"ST": lambda ST, a, d: ST[a - 1][d - 1]},
    given=indices,
)  # fmt: skip


@pytest.mark.parametrize(
    "bounds",
    [Bounds(processes=3, sends=5), pytest.param(Bounds(processes=4, sends=4), marks=pytest.mark.fuzz)],
    ids=str,
)
def test_the_system_conforms_to_the_model_on_random_runs(bounds):
    difference, seen = first_difference(MAPPING, random_moves(initial_run(MAPPING.model, bounds), 25))
    assert difference is None and min(seen["send"], seen["receive"], seen["waits"]) > 50


@pytest.mark.slow("processes=3, sends=3, dests=unicast")
@pytest.mark.parametrize("bounds", SMALL_BOUNDS)
def test_the_system_conforms_to_the_model_on_all_small_runs(bounds):
    difference, seen = first_difference(MAPPING, all_moves(initial_run(MAPPING.model, bounds)))
    assert difference is None and (seen["send"], seen["receive"]) == SMALL_BOUNDS[bounds]


@pytest.mark.parametrize("label", rst.LABELS)
def test_omitting_a_pseudo_code_step_is_detected(label):
    moves = random_moves(initial_run(MAPPING.model, Bounds(processes=4, sends=4)), 25)
    assert first_difference(MAPPING, moves, Steps(frozenset({label})))[0] is not None
