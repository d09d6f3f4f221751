"""Conformance test: the Z3 transition system for KS on hardware multicast matches the Python model.

Guards, logs, packets and causal pasts must agree on every step of random runs and of all small runs. Omitting a
pseudo-code step from the Z3 system must be detected.

KS is Kshemkalyani and Singhal's algorithm. With hardware multicast all destinations get the same packet, and each
receiver does the work of the sender's step SND(2).
"""

from dataclasses import replace

import pytest

from precede.checker.core.bounds import Bounds
from precede.proofs.framework.steps import Steps
from precede.proofs.papers.ks import ks, ks_hardware
from tests.common.oracles.step_conformance import SMALL_BOUNDS, all_moves, first_difference, initial_run, random_moves
from tests.proofs.test_conformance_ks import MAPPING as KS

MAPPING = replace(KS, model="ks-hardware", send=ks_hardware.snd, receive=ks_hardware.rcv)
REDUNDANT_STEPS = ("SND(2) keep", "SND(2) purge")
"""Omitting these has no effect: RCV(3) deletes what the first keeps, and RCV(5) purges what the second purges."""


@pytest.mark.slow
@pytest.mark.parametrize("bounds", [Bounds(processes=3, sends=5), Bounds(processes=4, sends=4)], ids=str)
def test_the_system_conforms_to_the_model_on_random_runs(bounds):
    difference, seen = first_difference(MAPPING, random_moves(initial_run(MAPPING.model, bounds), 15))
    assert difference is None and min(seen["send"], seen["receive"], seen["waits"]) > 50


@pytest.mark.slow("processes=3, sends=3, dests=unicast")
@pytest.mark.parametrize("bounds", SMALL_BOUNDS)
def test_the_system_conforms_to_the_model_on_all_small_runs(bounds):
    difference, seen = first_difference(MAPPING, all_moves(initial_run(MAPPING.model, bounds)))
    assert difference is None and (seen["send"], seen["receive"]) == SMALL_BOUNDS[bounds]


@pytest.mark.slow("RCV(4) first test")
@pytest.mark.parametrize("label", [label for label in ks.LABELS if label not in REDUNDANT_STEPS])
def test_omitting_a_pseudo_code_step_is_detected(label):
    moves = random_moves(initial_run(MAPPING.model, Bounds(processes=4, sends=6)), 40)
    assert first_difference(MAPPING, moves, Steps(frozenset({label})))[0] is not None
