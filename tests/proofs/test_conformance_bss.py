"""Conformance test: the Z3 transition system in the manual proof of BSS matches the Python model.

Guards, vector clocks, packets and causal pasts must agree on every step of random runs and of all small runs. Omitting
a pseudo-code step from the Z3 system must be detected.

BSS is the vector-clock broadcast of Birman, Schiper and Stephenson: V is a process's clock, and T a packet's.
"""

import pytest

from precede.checker.core.bounds import Bounds
from precede.proofs.framework.steps import Steps
from precede.proofs.papers.baselines import bss
from tests.common.oracles.past_relations import numbers
from tests.common.oracles.step_conformance import StepMapping, all_moves, first_difference, initial_run, random_moves

MAPPING = StepMapping(
    "bss", bss.S, bss.snd, bss.rcv,
    stored={"V": lambda s, a: s.V[a - 1]},
    carried={"T": lambda T, a: T[a - 1]},
    given=numbers,
)  # fmt: skip
BOUNDS = Bounds(processes=3, sends=5, dests="broadcast"), Bounds(processes=4, sends=4, dests="broadcast")


@pytest.mark.fuzz("processes=4, sends=4, dests=broadcast")
@pytest.mark.parametrize("bounds", BOUNDS)
def test_the_system_conforms_to_the_model_on_random_runs(bounds):
    difference, seen = first_difference(MAPPING, random_moves(initial_run(MAPPING.model, bounds), 25))
    assert difference is None and min(seen["send"], seen["receive"], seen["waits"]) > 50


def test_the_system_conforms_to_the_model_on_all_small_runs():
    moves = all_moves(initial_run(MAPPING.model, Bounds(processes=3, sends=3, dests="broadcast")))
    difference, seen = first_difference(MAPPING, moves)
    assert difference is None and (seen["send"], seen["receive"]) == (99, 396)


@pytest.mark.parametrize("label", bss.LABELS)
def test_omitting_a_pseudo_code_step_is_detected(label):
    moves = random_moves(initial_run(MAPPING.model, BOUNDS[1]), 25)
    assert first_difference(MAPPING, moves, Steps(frozenset({label})))[0] is not None
